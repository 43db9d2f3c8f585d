//! Tests the family's protocols through the registry, as users run them.

mod costs;
mod laws;
mod reports;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: &[("sync-interval", OptionValue::Duration(1_000 * MILLISECOND))],
    // The hybrid counter is linearizable only with linearizable reads.
    conditional_checks: &["linearizable"],
    slow_scenarios: &["crdt/million.toml", "crdt/ten-thousand.toml"],
    ..Suite::of(&quorate_crdt::FAMILY)
};

family_tests!(SUITE);

#[test]
fn byzantine_messages_do_not_make_other_nodes_panic() {
    quorate_testkit::conformance::assert_survives_byzantine_messages(&SUITE, "g-counter");
    quorate_testkit::conformance::assert_survives_byzantine_messages(&SUITE, "pn-counter");
}

#[test]
fn a_skipped_delta_is_caught_at_its_acknowledgement() {
    let options = &[("replication", OptionValue::Choice("delta"))];
    quorate_testkit::conformance::assert_mistakes_violate(
        &Suite { options, ..SUITE },
        "causal-history",
        &[("pn-counter", "delta-gap")],
    );
}
