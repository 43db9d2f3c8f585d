//! Finds the shortest schedule in which three-phase commit violates atomicity under Skeen's termination protocol, which has no
//! quorums. Also shows that no schedule of that length violates atomicity when the termination protocol uses quorums.

use crate::SUITE;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::SearchResult;
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::setup::{Link, Network, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{Key, ToNode, job, write_at};

const PROTOCOL: &str = "three-phase-commit";

/// Explores all schedules of one transaction with two participants; the first participant is also the coordinator. No message is
/// lost and no node crashes, but any message may arrive after any timeout, as in a partition. `termination` selects the
/// termination protocol: "quorum" or "skeen".
fn explore_transaction(termination: &'static str, depth: u32) -> SearchResult {
    // Declare the links lossy, because the check `commit-when-calm` forbids aborts in a run without faults.
    let loss = Probability::from_f64(0.01).expect("0.01 is a valid probability");
    let latency = Distribution::Constant { ns: MILLISECOND };
    let network = Network::mesh(Link { loss, ..Link::faultless(latency.clone()) });
    let setup = Setup { clients: 1, network, ..Setup::plain(1, 2, 20 * SECOND, latency) };
    let options =
        SUITE.options_with(PROTOCOL, &[("termination", OptionValue::Choice(termination)), ("retries", OptionValue::Integer(0))]);
    // An update is a transfer between two accounts on neighbouring nodes, so both nodes participate.
    let workload = [write_at(0, ToNode(0), Key(0))];
    let bounds = SearchBounds { depth, states: 2_000_000, losses: 0, duplications: 0, crashes: 0 };
    let result =
        (SUITE.protocol_named(PROTOCOL).explore)(&job(&setup, &options, &workload), &bounds).expect("the job must be valid");
    let SearchResult { states, transitions, complete, .. } = result;
    println!("{termination}: {states} states, {transitions} transitions, complete {complete}");
    for step in result.violation.iter().flat_map(|(_, path)| path) {
        println!("    {step}");
    }
    result
}

/// The length of the shortest violating schedule, which is as follows. Both participants vote yes. The coordinator suspects that
/// the other participant has crashed, and precommits and commits alone. The other participant, still prepared, asks for the
/// outcome, times out and aborts.
const SHORTEST_VIOLATION_STEPS: u32 = 12;

#[test]
#[ignore = "slow: no shallower search reaches the violation"]
fn without_quorums_late_messages_violate_atomicity() {
    let result = explore_transaction("skeen", SHORTEST_VIOLATION_STEPS + 1);
    let (violation, path) = result.violation.expect("late messages must violate atomicity");
    assert_eq!((violation.broken.property, path.len()), ("atomic-agreement", SHORTEST_VIOLATION_STEPS as usize));
}

#[test]
fn with_quorums_no_short_schedule_violates_atomicity() {
    let result = explore_transaction("quorum", effort(8, SHORTEST_VIOLATION_STEPS + 1));
    assert_eq!(result.violation, None);
    assert!(result.complete);
}
