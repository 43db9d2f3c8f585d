//! Tests the family's protocols through the registry, as users run them.

mod costs;
mod lemmas;
mod three_phase;
mod two_phase;

use quorate_engine::time::MILLISECOND;
use quorate_harness::options::{OptionValue, Values};
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    options: &[
        ("prepare-timeout", OptionValue::Duration(400 * MILLISECOND)),
        ("commit-timeout", OptionValue::Duration(200 * MILLISECOND)),
        ("lock-timeout", OptionValue::Duration(100 * MILLISECOND)),
        ("backoff", OptionValue::Duration(50 * MILLISECOND)),
    ],
    options_for_two_nodes: &[("faults", OptionValue::Integer(0))],
    // The first needs registers instead of accounts, the second a run without faults.
    conditional_checks: &["linearizable", "commit-when-calm"],
    complete_variation,
    quick_scenario: Some("commit/cost-swarm.toml"),
    ..Suite::of(&quorate_commit::FAMILY)
};

family_tests!(SUITE);

fn complete_variation(options: &mut Values) -> bool {
    // Skeen's three-phase commit has no quorums and tolerates only crashes, but the worlds have partitions.
    let is_skeen = options.get("termination") == Some(OptionValue::Choice("skeen"));
    // Only centralised two-phase commit supports presumed abort or commit, so other forms need "remember" (none).
    if options.get("form").is_some_and(|form| form != OptionValue::Choice("central")) {
        options.set_value("presumption", OptionValue::Choice("remember"));
    }
    !is_skeen
}

#[test]
fn a_promise_without_its_record_is_caught() {
    let mistakes = [
        ("two-phase-commit", "coordinator-forgets"),
        ("two-phase-commit", "prepared-amnesia"),
        ("three-phase-commit", "precommit-amnesia"),
        ("paxos-commit", "acceptor-forgets"),
    ];
    quorate_testkit::conformance::assert_mistakes_violate(&SUITE, "durable-promises", &mistakes);
}
