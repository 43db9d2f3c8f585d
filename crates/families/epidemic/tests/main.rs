//! Tests the family's protocols through the registry, as users run them.

mod costs;
mod repairs;
mod reports;
mod rounds;
mod rumors;

use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options_for_mistakes: &[("newest-first", &[("max-deltas", OptionValue::Integer(1))])],
    slow_scenarios: &["gossip/million.toml", "gossip/waku.toml"],
    ..Suite::of(&quorate_epidemic::FAMILY)
};

family_tests!(SUITE);

#[test]
fn byzantine_messages_do_not_make_other_nodes_panic() {
    quorate_testkit::conformance::assert_survives_byzantine_messages(&SUITE, "gossip");
}

#[test]
fn a_promise_without_its_record_is_caught() {
    quorate_testkit::conformance::assert_mistakes_violate(
        &SUITE,
        "durable-promises",
        &[("rumor-mongering", "tells-before-force")],
    );
}
