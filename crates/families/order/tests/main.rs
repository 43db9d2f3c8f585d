//! Tests the family's protocols through the registry, as users run them.

use quorate_testkit::{Suite, family_tests};

const SUITE: Suite =
    Suite { conditional_checks: &["served"], slow_scenarios: &["order/channels-load.toml"], ..Suite::of(&quorate_order::FAMILY) };

family_tests!(SUITE);

#[test]
fn a_promise_without_its_record_is_caught() {
    let mistakes = [("fixed-sequencer", "no-seal"), ("unique-ids", "counter-not-forced")];
    quorate_testkit::conformance::assert_mistakes_violate(&SUITE, "durable-promises", &mistakes);
}
