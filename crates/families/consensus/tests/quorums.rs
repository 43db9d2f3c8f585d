//! Tests the sizes of the quorums of Paxos and Multi-Paxos, by counting the nodes that each step needs.

use crate::SUITE;
use quorate_engine::NodeId;
use quorate_engine::fault::{Fault, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::JobError;
use quorate_harness::options::OptionValue::{self, Choice, Integer};
use quorate_testkit::script::*;

const NODES: u32 = 4;

fn sizes(phase_1: u32, phase_2: u32) -> Vec<(&'static str, OptionValue)> {
    vec![("phase-1-quorum", Integer(phase_1.into())), ("phase-2-quorum", Integer(phase_2.into()))]
}

/// All pairs of sizes that just intersect, each with every number of live nodes.
fn cases() -> impl Iterator<Item = (u32, u32, u32)> {
    (1..=NODES).flat_map(|phase_1| (1..=NODES).map(move |live| (phase_1, NODES + 1 - phase_1, live)))
}

/// Runs with node 0 as the first leader, if the protocol has one. Returns which operations succeeded.
fn successes(protocol: &str, options: &Overrides, faults: Vec<ScheduledFault>, workload: &[(u64, bool)]) -> Vec<bool> {
    let mut setup = FaultFree { seed: 1, node_count: NODES, duration_sec: 3, latency_ms: 1 }.setup();
    setup = with_disks(setup, Distribution::Constant { ns: MILLISECOND });
    setup.faults = faults;
    setup.settings.first_leader = (protocol == "multi-paxos").then_some(NodeId(0));
    let operation = |(key, &(at_ms, is_write))| if is_write { write_at } else { read_at }(at_ms, ToNode(0), Key(key));
    let report = SUITE.run_protocol(protocol, options, &setup, &(0..).zip(workload).map(operation).collect::<Vec<_>>());
    for finding in report.checks.iter().filter(|finding| finding.check != "converges") {
        assert!(!finding.is_violated(), "{options:?}: {finding:?}");
    }
    statuses(&report).into_iter().map(|status| status == OperationStatus::Ok).collect()
}

fn crash_all_but(live: u32, at_ms: u64) -> Vec<ScheduledFault> {
    (live..NODES).map(|node| crash_at(at_ms, node)).collect()
}

#[test]
fn paxos_reads_an_unset_key_with_phase_1_and_writes_with_both_phases() {
    for (phase_1, phase_2, live) in cases() {
        let measured = successes("paxos", &sizes(phase_1, phase_2), crash_all_but(live, 10), &[(100, false), (200, true)]);
        assert_eq!(measured, [live >= phase_1, live >= phase_1.max(phase_2)], "{phase_1}, {phase_2}, {live} live");
    }
}

#[test]
fn an_election_needs_phase_1_and_a_leader_only_phase_2() {
    for ((phase_1, phase_2, live), reads) in cases().flat_map(|case| ["read-index", "lease"].map(|reads| (case, reads))) {
        let options = [sizes(phase_1, phase_2), vec![("reads", Choice(reads))]].concat();
        for (crashed_at_ms, needed) in [(0, phase_1.max(phase_2)), (500, phase_2)] {
            let measured =
                successes("multi-paxos", &options, crash_all_but(live, crashed_at_ms), &[(1_500, false), (1_600, true)]);
            assert_eq!(measured, [live >= needed; 2], "{options:?}, {live} live from {crashed_at_ms} ms");
        }
    }
}

#[test]
fn a_leader_with_a_hung_disk_stays_if_no_election_can_succeed_without_it() {
    let hang = fault_at(500, Fault::SlowDisk(single_node(0), 1_000_000_000));
    assert_eq!(successes("multi-paxos", &sizes(4, 2), vec![hang], &[(600, true), (2_000, true)]), [true; 2]);
}

#[test]
fn a_quorum_cannot_exceed_the_cluster() {
    for (protocol, name) in [("paxos", "quorum"), ("paxos", "phase-1-quorum"), ("multi-paxos", "phase-2-quorum")] {
        let (setup, options) = (setup_with_faults(3, Vec::new()), SUITE.options_with(protocol, &[(name, Integer(4))]));
        let result = (SUITE.protocol_named(protocol).run)(&job(&setup, &options, &[]));
        assert!(matches!(result, Err(JobError::Options(error)) if error.field == name), "{name}");
    }
}
