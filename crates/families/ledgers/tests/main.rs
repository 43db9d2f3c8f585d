//! Tests the family's protocols through the registry, as users run them.

mod chains;
mod tendermint;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::conformance::assert_mistakes_violate;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: &[
        ("timeout-propose", OptionValue::Duration(30 * MILLISECOND)),
        ("timeout-propose-delta", OptionValue::Duration(20 * MILLISECOND)),
        ("timeout-prevote", OptionValue::Duration(MILLISECOND)),
        ("timeout-prevote-delta", OptionValue::Duration(10 * MILLISECOND)),
        ("timeout-precommit", OptionValue::Duration(MILLISECOND)),
        ("timeout-precommit-delta", OptionValue::Duration(10 * MILLISECOND)),
        ("timeout-commit", OptionValue::Duration(600 * MILLISECOND)),
        ("pull-interval", OptionValue::Duration(80 * MILLISECOND)),
        // A partition of the worlds lasts for 30 blocks.
        ("confirmations", OptionValue::Integer(40)),
        ("slot", OptionValue::Duration(300 * MILLISECOND)),
        ("slots-per-epoch", OptionValue::Integer(4)),
    ],
    // These need more time after the last fault than the worlds have.
    conditional_checks: &["chain-growth", "finality-advances", "none-left-behind"],
    quick_scenario: Some("ledgers/work-reorg-swarm.toml"),
    ..Suite::of(&quorate_ledgers::FAMILY)
};

family_tests!(SUITE);

#[test]
fn invariants_catch_the_mistakes_of_single_steps() {
    let chains = [("proof-of-work", "confirms-early"), ("proof-of-stake", "final-when-justified")];
    assert_mistakes_violate(&SUITE, "chain-stored", &chains);
    assert_mistakes_violate(&SUITE, "messages-verified", &[("tendermint", "simple-majority")]);
}
