//! Tests the paths and the promises of `tao`, in two regions of three nodes: a database, a leader and a follower.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::{Link, Sites};
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{Report, ScheduledOperation};
use quorate_harness::options::OptionValue::{Flag, Integer};
use quorate_testkit::script::*;

/// A message takes 2 ms within a region and 50 ms between them. A forced write takes 1 ms.
fn run(options: &Overrides, faults: &[ScheduledFault], workload: &[ScheduledOperation]) -> Report {
    let mut setup = setup_with_faults(6, faults.to_vec());
    setup.network.clients_at_sites = true;
    setup.network.classes = vec!["in-region".into(), "between-regions".into()];
    setup.network.links.push(Link { class: 1, ..Link::faultless(Distribution::Constant { ns: 50 * MILLISECOND }) });
    setup.network.sites = Sites { members: vec![NodeSet::range(0, 3), NodeSet::range(3, 6)], between: vec![0, 1, 1, 0] };
    let report = SUITE.run_protocol("tao", options, &setup, workload);
    assert_no_violation(&report);
    report
}

#[test]
fn only_writes_to_a_remote_master_leave_the_region() {
    let workload = [read_at(100, ToNode(5), Key(0)), write_at(200, ToNode(5), Key(0)), write_at(400, ToNode(5), Key(1))];
    let cases = [
        (("master", Integer(0)), [8, 110, 110]),
        (("master", Integer(4)), [8, 10, 10]),
        (("spread-masters", Flag(true)), [8, 110, 10]),
    ];
    for (option, expected_ms) in cases {
        let operations = run(&[option], &[], &workload).outcome.operations;
        let latencies_ms = operations.iter().map(|op| (op.completed().unwrap() - op.invoked().unwrap()) / MILLISECOND);
        assert_eq!(latencies_ms.collect::<Vec<_>>(), expected_ms);
    }
}

#[test]
fn an_evicted_write_is_read_only_at_the_follower_that_tracks_it() {
    let lag = LinkFault { id: 0, from: 0, to: 3, during_ms: 0..5_000 }.drop_messages();
    for (tracks, follower, expected) in [(true, 5, "ok: "), (false, 5, "track-writes is off"), (true, 4, "changed its follower")]
    {
        let options = [("track-writes", Flag(tracks)), ("follower-capacity", Integer(0)), ("leader-capacity", Integer(0))];
        let report = run(&options, &lag, &[write_at(100, ToNode(5), Key(0)), read_at(400, ToNode(follower), Key(0))]);
        assert_eq!(statuses(&report), [OperationStatus::Ok; 2]);
        assert!(verdict(&report, "read-your-writes").contains(expected), "{}", verdict(&report, "read-your-writes"));
        assert_eq!(verdict(&report, "coherent"), "ok: ");
    }
}

#[test]
fn a_region_reads_without_the_master() {
    let report = run(&[], &[crash_at(50, 0)], &[write_at(100, ToNode(5), Key(0)), read_at(200, ToNode(5), Key(0))]);
    assert_eq!(statuses(&report), [OperationStatus::Unknown, OperationStatus::Ok]);
}
