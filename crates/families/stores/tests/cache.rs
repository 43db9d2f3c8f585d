//! Tests the policies of `cache` with scripted operations. A message takes 2 ms, and node 0 is the database.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{JobError, Report, ScheduledOperation};
use quorate_harness::options::OptionValue::{self, Choice, Flag, Integer};
use quorate_testkit::script::*;

fn ms(count: u64) -> OptionValue {
    OptionValue::Duration(count * MILLISECOND)
}

fn run(options: &Overrides, faults: &[ScheduledFault], workload: &[ScheduledOperation]) -> Report {
    let report = SUITE.run_protocol("cache", options, &setup_with_faults(4, faults.to_vec()), workload);
    assert_no_violation(&report);
    report
}

/// Reads of `keys` at node 2, `gap_ms` apart.
fn reads(gap_ms: u64, keys: &[u32]) -> Vec<ScheduledOperation> {
    (0..).zip(keys).map(|(index, key)| read_at(100 + index * gap_ms, ToNode(2), Key(*key))).collect()
}

fn latencies_ms(report: &Report) -> Vec<u64> {
    report.outcome.operations.iter().map(|op| (op.completed().unwrap() - op.invoked().unwrap()) / MILLISECOND).collect()
}

#[track_caller]
fn check(options: &Overrides, workload: &[ScheduledOperation], expected_ms: &[u64]) {
    assert_eq!(latencies_ms(&run(options, &[], workload)), expected_ms, "{options:?}");
}

#[test]
fn each_policy_evicts_its_own_victim() {
    for (policy, expected) in
        [("lru", [4, 4, 0, 4, 0, 4, 4, 4]), ("fifo", [4, 4, 0, 4, 4, 4, 4, 4]), ("lfu", [4, 4, 0, 4, 0, 4, 4, 0])]
    {
        check(&[("capacity", Integer(2)), ("eviction", Choice(policy))], &reads(10, &[1, 2, 1, 3, 1, 4, 5, 1]), &expected);
    }
}

#[test]
fn the_ttl_counts_from_the_fill_and_the_bound_from_the_request() {
    let workload = reads(11, &[1, 1, 1]);
    check(&[("ttl", ms(10))], &workload, &[4, 0, 4]);
    check(&[("max-staleness", ms(10))], &workload, &[4, 4, 4]);
    check(&[("ttl", ms(10)), ("stale-while-revalidate", ms(50))], &workload, &[4, 0, 0]);
    check(&[("ttl", ms(10)), ("stale-while-revalidate", ms(50)), ("max-staleness", ms(20))], &workload, &[4, 0, 4]);
}

#[test]
fn batches_leave_by_size_or_time_and_wait_for_connections() {
    let (burst, spaced) = (reads(1, &[1, 2, 3]), reads(100, &[1, 2]));
    check(&[("read-window", ms(10))], &burst, &[14, 13, 12]);
    check(&[("read-window", ms(10)), ("max-batch-size", Integer(2))], &burst, &[5, 4, 14]);
    check(&[("max-connections", Integer(1))], &burst, &[4, 7, 10]);
    check(&[("handshakes", Integer(3))], &spaced, &[16, 4]);
    check(&[("handshakes", Integer(3)), ("idle-timeout", ms(50))], &spaced, &[16, 16]);
    check(&[("handshakes", Integer(3)), ("idle-timeout", ms(50)), ("min-connections", Integer(1))], &spaced, &[16, 4]);
}

#[test]
fn the_write_policy_decides_where_the_next_reads_hit() {
    let workload = [write_at(100, ToNode(2), Key(1)), read_at(2_000, ToNode(3), Key(1)), read_at(2_100, ToNode(2), Key(1))];
    for (policy, expected) in [("look-aside", [5, 8, 4]), ("write-through", [9, 4, 0]), ("write-back", [0, 4, 0])] {
        check(&[("l2-nodes", Integer(1)), ("writes", Choice(policy))], &workload, &expected);
    }
}

#[test]
fn level_2_coalesces_the_misses_of_different_servers() {
    let workload = [2, 2, 3].map(|node| read_at(100, ToNode(node), Key(1)));
    for (l2_nodes, coalescing, expected) in [(1, false, 3), (0, true, 2), (1, true, 1)] {
        let report = run(&[("l2-nodes", Integer(l2_nodes)), ("coalescing", Flag(coalescing))], &[], &workload);
        assert_eq!((sent_count(&report, "read"), statuses(&report)), (expected, vec![OperationStatus::Ok; 3]));
    }
}

#[test]
fn without_leases_a_read_that_joins_an_overtaken_fetch_does_not_repair_the_entry() {
    let slow_answer = LinkFault { id: 0, from: 0, to: 2, during_ms: 101..110 }.delay_messages(500 * MILLISECOND);
    let read = |at_ms| read_at(at_ms, ToNode(2), Key(1));
    let workload = [read(100), write_at(200, ToNode(3), Key(1)), read(300), read(3_000)];
    for (leases, stale_count) in [(true, 0.0), (false, 2.0)] {
        let report = run(&[("leases", Flag(leases))], &slow_answer, &workload);
        assert_eq!(metric(&report, "store.stale_reads"), stale_count / 3.0);
    }
}

#[test]
fn a_miss_bypasses_a_crashed_level_2() {
    assert_eq!(latencies_ms(&run(&[("l2-nodes", Integer(1))], &[crash_at(10, 1)], &reads(0, &[1]))), [1_004]);
}

#[test]
fn write_back_outlasts_an_outage_of_the_database_but_not_of_its_server() {
    for (node, lost) in [(0, 0.0), (2, 1.0)] {
        let faults = [crash_at(500, node), restart_at(10_000, node)];
        let report = run(&[("writes", Choice("write-back"))], &faults, &[write_at(100, ToNode(2), Key(1))]);
        assert_eq!([metric(&report, "cache.lost_writes"), metric(&report, "cache.database_writes")], [lost, 1.0 - lost]);
    }
}

#[test]
fn contradictory_options_are_refused() {
    let cases = [
        ("ttl", ms(60_000)),
        ("l2-nodes", Integer(4)),
        ("read-window", ms(1_000)),
        ("stale-while-revalidate", ms(1)),
        ("min-connections", Integer(101)),
    ];
    for (name, value) in cases {
        let (setup, options) = (setup_with_faults(4, Vec::new()), SUITE.options_with("cache", &[(name, value)]));
        let result = (SUITE.protocol_named("cache").run)(&job(&setup, &options, &[]));
        assert!(matches!(result, Err(JobError::Options(error)) if error.field == name), "{name}");
    }
}
