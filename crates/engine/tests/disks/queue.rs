//! Tests of the duration of forced writes (`fsync`). Each disk executes its writes one at a time, in order.

use super::log_node::*;
use crate::support::{constant_ms, crash, single_node};
use quorate_engine::fault::Fault;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{DiskGroup, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_engine::*;

/// The completed forced writes of node 0, as (time in ms, number of durable records).
fn syncs_ms(run: &simulate::Run<LogNode>) -> Vec<(u64, u64)> {
    syncs(run).into_iter().map(|(at, upto)| (at / MILLISECOND, upto)).collect()
}

#[test]
fn forced_writes_are_executed_in_order() {
    let run = run_node(10, Vec::new(), &appends([100, 103, 103, 150]));
    assert_eq!(syncs_ms(&run), [(110, 1), (120, 2), (130, 3), (160, 4)]);
    assert_eq!(acknowledged(&run), [0, 1, 2, 3]);
    let outcome = &run.outcome;
    assert_eq!((outcome.ledger.forced_writes, outcome.disks.records, outcome.disks.bytes), (4, 4, 4 * ENTRY_BYTES));
    // The waiting times are 0, 7, 17 and 0 ms.
    assert_eq!(outcome.disk_waits.spread.count(), 4);
    assert_eq!((outcome.disk_waits.longest, outcome.disk_waits.total), (17 * MILLISECOND, 24 * u128::from(MILLISECOND)));
}

#[test]
fn forced_writes_take_no_time_by_default() {
    let operations = appends(100..105);
    let without_disks = Setup { disks: Vec::new(), ..cluster_setup(3, 0) };
    let options = Options { sends_messages: true, ..Options::default() };
    let baseline_run = run_checked(&without_disks, options, &operations);
    assert_eq!(syncs_ms(&baseline_run), [(100, 1), (101, 2), (102, 3), (103, 4), (104, 5)]);
    assert_eq!(baseline_run.outcome.disk_waits.spread.count(), 0);
    for instant_disks in [
        disk_groups(3, None, None),
        disk_groups(1, None, Some(u64::MAX)),
        disk_groups(3, Some(Distribution::Constant { ns: 0 }), None),
    ] {
        let run = run_checked(&Setup { disks: instant_disks, ..without_disks.clone() }, options, &operations);
        assert_eq!(run.outcome.digest, baseline_run.outcome.digest);
    }
}

#[test]
fn completion_times_match_a_queue_with_one_server() {
    let sync = Distribution::Exponential { mean_ns: 5 * MILLISECOND };
    for seed in 0..50 {
        let setup = Setup { seed, disks: disk_groups(1, Some(sync.clone()), None), ..cluster_setup(1, 0) };
        // Measure the duration of each write in a run whose writes do not overlap. A run with overlapping writes draws the same
        // durations.
        let separate_operations = appends((1..=40).map(|index| 200 * index));
        let separate_run = run_checked(&setup, Options::default(), &separate_operations);
        let durations: Vec<u64> =
            syncs(&separate_run).iter().zip(&separate_operations).map(|((at, _), operation)| at - operation.at.0).collect();
        assert_eq!(separate_run.outcome.disk_waits.total, 0, "seed {seed}");
        let overlapping_operations = appends((0..40).map(|index| 1_000 + 4 * index));
        let run = run_checked(&setup, Options::default(), &overlapping_operations);
        let (mut busy_until, mut total_wait, mut expected) = (0, 0, Vec::new());
        for (upto, (operation, duration)) in (1..).zip(overlapping_operations.iter().zip(&durations)) {
            let start = operation.at.0.max(busy_until);
            total_wait += u128::from(start - operation.at.0);
            busy_until = start + duration;
            expected.push((busy_until, upto));
        }
        assert_eq!(syncs(&run), expected, "seed {seed}");
        assert_eq!(run.outcome.disk_waits.total, total_wait);
    }
}

#[test]
fn slow_disks_take_longer_until_the_next_change() {
    let faults = vec![fault_at(150, slow_disk(2_500)), fault_at(250, slow_disk(400)), fault_at(350, slow_disk(1_000))];
    let run = run_node(10, faults, &appends([100, 200, 300, 400]));
    assert_eq!(syncs_ms(&run), [(110, 1), (225, 2), (304, 3), (410, 4)]);
    assert!(run.outcome.strikes.iter().all(|strike| strike.touched == 1));
}

#[test]
fn speed_changes_affect_pending_writes() {
    // The disk slows down a millionfold when the first write has done 5 of its 10 ms of work. The next 5 s add only 5 µs.
    let faults = [fault_at(105, slow_disk(1_000_000_000)), fault_at(5_105, slow_disk(1_000))];
    let operations = appends([100, 106, 107, 6_000]);
    let stalled_run = run_node(10, faults.to_vec(), &operations);
    let first_end = 5_109_995_000;
    let (second_end, third_end) = (first_end + 10 * MILLISECOND, first_end + 20 * MILLISECOND);
    assert_eq!(syncs(&stalled_run), [(first_end, 1), (second_end, 2), (third_end, 3), (6_010 * MILLISECOND, 4)]);
    assert_eq!(stalled_run.outcome.disk_waits.longest, second_end - 107 * MILLISECOND);
    // The first write is still pending when this run ends, and two others wait for it.
    let unfinished = Setup { duration: 1_107 * MILLISECOND, faults: faults[..1].to_vec(), ..cluster_setup(1, 10) };
    let unfinished_run = run_checked(&unfinished, Options::default(), &operations);
    assert_eq!((syncs(&unfinished_run).len(), unfinished_run.outcome.disk_waits.longest), (0, 1_001 * MILLISECOND));
    // The disk slows down twice during a write.
    let faults = vec![fault_at(104, slow_disk(3_000)), fault_at(110, slow_disk(5_000))];
    let slowed_run = run_node(10, faults, &operations[..1]);
    assert_eq!(syncs_ms(&slowed_run), [(130, 1)], "4 ms at normal speed, 2 ms of work in 6 ms, and 4 ms in 20 ms");
}

#[test]
fn disks_stay_slow_after_a_crash_or_when_they_are_wiped() {
    let faults = vec![
        fault_at(90, slow_disk(10_000)),
        fault_at(150, crash),
        fault_at(160, Fault::Restart),
        fault_at(210, Fault::Wipe),
        fault_at(250, slow_disk(1_000)),
    ];
    let run = run_node(10, faults, &appends([100, 200]));
    assert_eq!(syncs_ms(&run), [(255, 1)], "half of the second write is complete when the disk returns to normal speed");
}

#[test]
fn disks_without_write_times_cannot_be_slow() {
    let faults = vec![fault_at(50, slow_disk(9_000))];
    let run = run_checked(&Setup { faults, disks: Vec::new(), ..cluster_setup(1, 0) }, Options::default(), &[append(100, 0)]);
    assert_eq!((syncs_ms(&run), run.outcome.strikes[0].touched), (vec![(100, 1)], 0));
}

#[test]
fn crashes_cancel_pending_writes() {
    let operations = appends([100, 101, 102, 118]);
    let faults = vec![fault_at(115, crash), fault_at(116, Fault::Restart)];
    let run = run_node(10, faults, &operations);
    assert_eq!(syncs_ms(&run), [(110, 1), (128, 2)], "the new write starts at once, and its record follows the recovered one");
    assert_eq!((run.outcome.disks.writes_cut, run.outcome.disks.records_lost), (2, 2));
}

#[test]
fn writes_of_paused_nodes_complete() {
    let run_with_pause = |after_pause: fn(NodeSet) -> Fault| {
        let faults = vec![fault_at(105, Fault::Pause), fault_at(150, after_pause), fault_at(151, Fault::Restart)];
        run_node(10, faults, &appends([100]))
    };
    let resumed_run = run_with_pause(Fault::Resume);
    assert_eq!((syncs_ms(&resumed_run), acknowledged(&resumed_run)), (vec![(150, 1)], vec![0]));
    let crashed_run = run_with_pause(crash);
    assert_eq!((recoveries(&crashed_run), acknowledged(&crashed_run)), (vec![(vec![0], None)], vec![]));
    assert_eq!((crashed_run.outcome.disks.records_lost, crashed_run.outcome.disks.writes_cut), (0, 0));
}

#[test]
fn nodes_can_have_disks_of_different_speed() {
    let disk_of = |node, ms| DiskGroup { nodes: single_node(node), sync: Some(constant_ms(ms).into()), capacity_bytes: None };
    let setup = Setup { disks: vec![disk_of(2, 40), disk_of(0, 7)], ..cluster_setup(3, 0) };
    let append_at = |node| setup::PlannedOperation { to: NodeId(node), ..append(100, 0) };
    let run = run_checked(&setup, Options::default(), &[append_at(0), append_at(1), append_at(2)]);
    let completed_ms: Vec<_> =
        run.outcome.operations.iter().map(|operation| operation.completed().unwrap().0 / MILLISECOND).collect();
    assert_eq!(completed_ms, [107, 100, 140]);
}
