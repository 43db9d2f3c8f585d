//! Tests what each setting of `multi-region` costs, and that the checks see what it gives up.

use crate::SUITE;
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_harness::job::{Report, ScheduledOperation};
use quorate_harness::judge::Status;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

/// A round trip takes 100 ms.
fn setup() -> Setup {
    FaultFree { seed: 1, node_count: 5, duration_sec: 10, latency_ms: 50 }.setup()
}

fn run([merge, writes, reads]: [&'static str; 3], setup: &Setup, workload: &[ScheduledOperation]) -> Report {
    let options =
        [("merge", merge), ("writes", writes), ("reads", reads)].map(|(name, choice)| (name, OptionValue::Choice(choice)));
    let report = SUITE.run_protocol("multi-region", &options, setup, workload);
    assert_no_violation(&report);
    report
}

fn gives_up(report: &Report, name: &str) -> bool {
    report.checks.has(name, Status::Unpromised)
}

#[test]
fn operations_take_their_round_trips() {
    for (options, latencies_sec) in [
        (["lww", "local", "local"], [0.0, 0.0]),
        (["lww", "all", "local"], [0.1, 0.0]),
        (["lww", "quorum", "confirmed"], [0.2, 0.1]),
        (["crdt", "quorum", "confirmed"], [0.1, 0.1]),
    ] {
        let report = run(options, &setup(), &[write_at(0, ToNode(0), Key(0)), read_at(1_000, ToNode(1), Key(0))]);
        assert_eq!(
            ["region.write_latency", "region.read_latency"].map(|name| metric(&report, name)),
            latencies_sec,
            "{options:?}"
        );
    }
}

#[test]
fn a_read_that_overtakes_a_local_write_is_stale() {
    for merge in ["lww", "crdt"] {
        let workload = [write_at(0, ToNode(0), Key(0)), read_at(30, ToNode(1), Key(0)), read_at(60, ToNode(1), Key(0))];
        let report = run([merge, "local", "local"], &setup(), &workload);
        assert!(gives_up(&report, "global-reads"), "{merge}");
        assert_eq!(metric(&report, "store.stale_reads"), 0.5, "{merge}");
        assert!((metric(&report, "store.stale_age") - 0.03).abs() < 1e-8, "{merge}");
    }
}

#[test]
fn wall_clocks_lose_a_write_under_skew_despite_quorums() {
    let setup = Setup { faults: vec![fault_at(1, Fault::ClockJump(single_node(0), 5_000_000_000))], ..setup() };
    let read = |at_ms| read_at(at_ms, ToNode(1), Key(0));
    let workload = [write_at(10, ToNode(0), Key(0)), read(1_000), write_at(2_000, ToNode(1), Key(0)), read(3_000)];
    for (merge, loses) in [("lww", false), ("lww-wall-clock", true)] {
        let report = run([merge, "quorum", "confirmed"], &setup, &workload);
        assert_eq!(["regional-reads", "global-reads", "linearizable"].map(|name| gives_up(&report, name)), [loses; 3], "{merge}");
        assert_eq!(metric(&report, "region.lost_writes"), f64::from(loses), "{merge}");
    }
}

#[test]
fn a_write_reaches_all_regions_although_its_origin_is_gone() {
    let setup = Setup { faults: vec![crash_at(1, 4), crash_at(200, 0), restart_at(300, 4)], ..setup() };
    let report = run(["lww", "local", "local"], &setup, &[write_at(10, ToNode(0), Key(0)), read_at(9_000, ToNode(4), Key(0))]);
    assert_eq!(metric(&report, "store.stale_reads"), 0.0);
}
