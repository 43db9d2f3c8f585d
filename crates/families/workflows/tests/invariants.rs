//! Each invariant catches a planted mistake.

use crate::SUITE;
use quorate_harness::options::Value::{Flag, Integer};
use quorate_testkit::Suite;
use quorate_testkit::conformance::assert_mistakes_violate;

#[test]
fn each_invariant_catches_a_planted_mistake() {
    let with_options = Suite { options: &[("semantic-locks", Flag(true)), ("protected-keys", Integer(2))], ..SUITE };
    for (suite, check, protocol, mistake) in [
        (&SUITE, "steps-in-order", "saga", "answer-before-sync"),
        (&with_options, "services-true", "saga", "no-read-locks"),
        (&SUITE, "answers-complete", "outbox", "dual-write"),
        (&SUITE, "relay-in-order", "outbox", "mark-first"),
        (&SUITE, "versions-true", "speculation", "trusts-prediction"),
        (&SUITE, "changes-caused", "workflow", "fire-on-restart"),
        (&SUITE, "charges-in-order", "workflow", "charge-before-record"),
        (&SUITE, "steps-caused", "obligations", "waits-by-wall-clock"),
        (&SUITE, "clocks-learn", "conflict-resolution", "clock-never-learns"),
        (&with_options, "decisions-caused", "conflict-resolution", "retry-bypasses-policy"),
    ] {
        assert_mistakes_violate(suite, check, &[(protocol, mistake)]);
    }
}
