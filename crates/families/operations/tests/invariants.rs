//! Each invariant catches a planted mistake.

use crate::{QUICK_SUSPICION, SUITE};
use quorate_testkit::Suite;
use quorate_testkit::conformance::assert_mistakes_violate;

#[test]
fn each_invariant_catches_a_planted_mistake() {
    let suspicious = Suite { options: QUICK_SUSPICION, ..SUITE };
    for (suite, check, protocol, mistake) in [
        (&SUITE, "steps-confirmed", "archive", "remove-before-confirm"),
        (&SUITE, "fetches-fresh", "policy-rollout", "sliding-expiry"),
        (&SUITE, "stages-sampled", "policy-rollout", "global-push"),
        (&SUITE, "rounds-confirmed", "recovery", "unfenced-reads"),
        (&suspicious, "copies-complete", "recovery", "promotes-incomplete-copy"),
    ] {
        assert_mistakes_violate(suite, check, &[(protocol, mistake)]);
    }
}
