//! The checks of byzantine protocols must pass a correct PBFT, and must return "not-judged" for an inconclusive run.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::setup::{Link, Network, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_harness::judge::verdict_of;
use quorate_testkit::script::{FaultFree, Key, ToNode, fault_at, single_node, verdict, with_disks, write_at};

const LATENCY: Distribution = Distribution::Constant { ns: MILLISECOND };

/// Each fault is `(time in ms, fault)`.
fn build_setup(node_count: u32, duration_sec: u64, faults: &[(u64, Fault)]) -> Setup {
    let faults = faults.iter().map(|(at_ms, fault)| fault_at(*at_ms, fault.clone())).collect();
    with_disks(Setup { faults, ..FaultFree { seed: 1, node_count, duration_sec, latency_ms: 1 }.setup() }, LATENCY)
}

/// The verdict of the `termination` check for a run with a single write at 1 s.
fn termination_verdict(setup: &Setup) -> &'static str {
    let report = SUITE.run_protocol("pbft", &[], setup, &[write_at(1_000, ToNode(0), Key(0))]);
    verdict_of(report.checks.of("termination").expect("the check must be reported")).name()
}

/// The primary proposes a write that only node 1 sees, loses its log, and assigns the same sequence number to a second write.
/// The primary thus equivocates, but the `accountability` check must excuse a replica that has lost its disk.
#[test]
fn a_replica_that_lost_its_disk_is_not_accused() {
    let primary = || single_node(0);
    for disk_fault in [Fault::Wipe(primary()), Fault::Corrupt(primary(), 1)] {
        let faults = [
            (0, Fault::Crash(NodeSet::range(2, 4), UnsyncedTail::Lost)),
            (1_010, disk_fault.clone()),
            (1_020, Fault::Crash(primary(), UnsyncedTail::Lost)),
            (1_030, Fault::Restart(NodeSet::range(0, 4))),
        ];
        let workload = [1_000, 1_040].map(|at_ms| write_at(at_ms, ToNode(0), Key(0)));
        let report = SUITE.run_protocol("pbft", &[], &build_setup(4, 2, &faults), &workload);
        assert!(report.metrics.contains(&("byzantine.equivocators", 1.0)), "{disk_fault:?}: the primary must contradict itself");
        assert!(verdict(&report, "accountability").starts_with("ok"), "{disk_fault:?}");
    }
}

#[test]
fn termination_is_judged_only_if_a_request_arrived() {
    assert_eq!(termination_verdict(&build_setup(4, 7, &[])), "ok");
    let loss = Probability::from_f64(1.0).expect("1.0 is a valid probability");
    // Lose every message. Set `client_latency`, because client links are otherwise lossless.
    let network = Network { client_latency: Some(LATENCY.into()), ..Network::mesh(Link { loss, ..Link::faultless(LATENCY) }) };
    assert_eq!(termination_verdict(&Setup { network, ..build_setup(4, 7, &[]) }), "not-judged");
}

#[test]
fn termination_allows_time_for_faulty_leaders() {
    // The first five primaries are down. The check waits 7.5 s longer for their view timeouts, so a 7 s run is too short.
    let crashes = [(0, Fault::Crash(NodeSet::range(0, 5), UnsyncedTail::Lost))];
    assert_eq!(termination_verdict(&build_setup(16, 7, &crashes)), "not-judged");
    assert_eq!(termination_verdict(&build_setup(16, 14, &crashes)), "ok");
}

#[test]
fn slow_disks_do_not_excuse_termination() {
    // The argument is the slowdown in thousandths: 1,000 is normal speed.
    let slow_disks = |permille| Fault::SlowDisk(NodeSet::range(0, 4), permille);
    assert_eq!(termination_verdict(&build_setup(4, 7, &[(100, slow_disks(10_000_000))])), "violation");
    assert_eq!(termination_verdict(&build_setup(4, 7, &[(100, slow_disks(10_000_000)), (500, slow_disks(1_000))])), "ok");
}
