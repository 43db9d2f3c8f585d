//! Tests the family's protocols through the registry, as users run them.

mod costs;
mod elections;
mod epaxos;
mod histories;
mod leader_changes;
mod lemmas;
mod lost_promises;
mod quorums;
mod rare_seeds;

use quorate_harness::options::OptionValue;
use quorate_testkit::{Suite, family_tests};

const SUITE: Suite = Suite {
    // This mistake needs logs of different lengths. Followers fall behind if they get one entry at a time.
    options_for_mistakes: &[("vote-by-length", &[("batch", OptionValue::Integer(1)), ("pipeline", OptionValue::Integer(1))])],
    quick_scenario: Some("museum/raft-fig8.toml"),
    ..Suite::of(&quorate_consensus::FAMILY)
};

family_tests!(SUITE);

#[test]
fn a_promise_without_its_record_is_caught() {
    let mistakes = [
        ("raft", "ack-before-sync"),
        ("raft", "vote-amnesia"),
        ("paxos", "acceptor-amnesia"),
        ("multi-paxos", "acceptor-amnesia"),
    ];
    quorate_testkit::conformance::assert_mistakes_violate(&SUITE, "durable-promises", &mistakes);
}
