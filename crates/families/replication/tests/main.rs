//! Tests the family's protocols through the registry, as users run them.

mod replication;

use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: &[("failover", OptionValue::Choice("view-server"))],
    options_for_two_nodes: &[("failover", OptionValue::Choice("none"))],
    ..Suite::of(&quorate_replication::FAMILY)
};

family_tests!(SUITE);

#[test]
fn a_promise_without_its_record_is_caught() {
    let mistakes = [("register", "answer-before-sync"), ("primary-backup", "answer-before-sync")];
    quorate_testkit::conformance::assert_mistakes_violate(&SUITE, "durable-promises", &mistakes);
}
