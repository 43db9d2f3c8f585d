//! Tests that a crash loses exactly the records that were not synced, or leaves a torn record that recovery detects.

use super::log_node::*;
use crate::support::crash;
use quorate_effort::effort;
use quorate_engine::disk::Damage;
use quorate_engine::fault::{Fault, Trigger, TriggerEvent};
use quorate_engine::setup::Setup;
use quorate_engine::time::MILLISECOND;
use std::collections::BTreeMap;

/// Times of six operations. Some must wait for earlier ones, because each forced write takes 10 ms.
const OPERATION_TIMES_MS: [u64; 6] = [100, 101, 102, 125, 126, 200];

#[test]
fn crashes_lose_exactly_the_records_that_were_not_synced() {
    let operations = appends(OPERATION_TIMES_MS);
    // The expected completion times of the forced writes.
    let sync_times: Vec<u64> = [110, 120, 130, 140, 150, 210].iter().map(|ms| ms * MILLISECOND).collect();
    let mut crash_times: Vec<u64> = operations.iter().map(|operation| operation.at.0).chain(sync_times.clone()).collect();
    // A fault precedes other events at the same instant, so also crash 1 ns after each event.
    crash_times.extend(crash_times.clone().into_iter().map(|at| at + 1));
    crash_times.extend([1, 300 * MILLISECOND]);
    for crash_at in crash_times {
        let faults = vec![fault_at_ns(crash_at, crash), fault_at_ns(crash_at + 1, Fault::Restart)];
        let run = run_node(10, faults, &operations);
        let synced_count = sync_times.iter().filter(|at| **at < crash_at).count();
        let appended_count = operations.iter().filter(|operation| operation.at.0 < crash_at).count();
        // An operation at the time of the crash is refused without an append.
        assert_eq!(recoveries(&run)[0], ((0..synced_count as u32).collect(), None), "crash at {crash_at} ns");
        let disks = &run.outcome.disks;
        assert_eq!(disks.records_lost, (appended_count - synced_count) as u64, "crash at {crash_at} ns");
        assert_eq!((disks.writes_cut, run.outcome.strikes[0].records_lost), (disks.records_lost, disks.records_lost));
        assert_eq!(run.outcome.violations, [], "crash at {crash_at} ns");
    }
}

#[test]
fn replies_before_the_sync_are_detected() {
    let faults = vec![fault_at(105, crash), fault_at(106, Fault::Restart)];
    let options = Options { replies_early: true, ..Options::default() };
    let run = run_checked(&Setup { faults, ..cluster_setup(1, 10) }, options, &appends(OPERATION_TIMES_MS));
    assert_eq!(run.outcome.violations[0].broken.property, "durable");
}

#[test]
fn torn_writes_have_random_lengths() {
    // One entry of 16 bytes is durable. Entries of 16, 20 and 17 bytes are pending.
    let operations = [append(50, 0), append(100, 0), append(101, 4), append(102, 1), append(200, 0)];
    let faults = vec![fault_at(105, crash_with_torn_write), fault_at(106, Fault::Restart)];
    let mut counts: BTreeMap<(usize, bool), u32> = BTreeMap::new();
    let run_count = effort(400, 5_000);
    for seed in 0..run_count {
        let setup = Setup { seed, faults: faults.clone(), ..cluster_setup(1, 10) };
        let run = run_checked(&setup, Options::default(), &operations);
        let (readable, damage) = recoveries(&run).remove(0);
        assert_eq!(readable, (0..readable.len() as u32).collect::<Vec<_>>(), "seed {seed}");
        if let Some(damage) = damage {
            assert_eq!(damage, Damage { record: readable.len() as u64, readable_after: 0 }, "seed {seed}");
        }
        *counts.entry((readable.len(), damage.is_some())).or_default() += 1;
        let disks = run.outcome.disks;
        let lost_count = 4 - readable.len() as u64;
        assert_eq!((disks.records_lost, run.outcome.strikes[0].records_lost), (lost_count, lost_count), "seed {seed}");
        assert_eq!((disks.torn, disks.corrupt, disks.writes_cut), (damage.is_some().into(), 0, 3), "seed {seed}");
        // New entries follow the readable ones.
        assert_eq!(syncs(&run).last().unwrap().1, readable.len() as u64 + 1, "seed {seed}");
        assert!(run.outcome.violations.is_empty(), "seed {seed}");
    }
    // The number of surviving bytes of the pending entries is uniform from 0 to 53. Each item is ((readable entries, whether a
    // torn entry follows), how many of the 54 lengths give this outcome).
    let lengths_by_outcome =
        [((1, false), 1), ((1, true), 15), ((2, false), 1), ((2, true), 19), ((3, false), 1), ((3, true), 16), ((4, false), 1)];
    assert_eq!(lengths_by_outcome.iter().map(|(_, lengths)| lengths).sum::<u32>(), 54);
    assert_eq!(counts.len(), lengths_by_outcome.len(), "{counts:?}");
    let expected_count = |lengths: u32| run_count as f64 * f64::from(lengths) / 54.0;
    let chi_square = chi_square(lengths_by_outcome.iter().map(|(outcome, lengths)| (counts[outcome], expected_count(*lengths))));
    // The critical value for six degrees of freedom is 38.3 at a level of 1e-6.
    assert!(chi_square < 38.3, "chi-square {chi_square}: {counts:?}");
}

#[test]
fn nodes_can_crash_at_the_start_or_the_end_of_a_forced_write() {
    for (event, readable, lost_count) in [(TriggerEvent::SyncStarted, vec![], 1), (TriggerEvent::SyncCompleted, vec![0], 0)] {
        let mut triggered_crash = fault_at(0, crash);
        triggered_crash.trigger = Some(Trigger { event, nodes: None, occurrence: Some(1), delay: 0 });
        let faults = vec![triggered_crash, fault_at(500, Fault::Restart)];
        let run = run_node(10, faults, &[append(100, 0)]);
        assert_eq!((recoveries(&run), acknowledged(&run)), (vec![(readable, None)], vec![]), "{event:?}");
        assert_eq!((run.outcome.strikes[0].records_lost, run.outcome.disks.writes_cut), (lost_count, lost_count), "{event:?}");
    }
}

#[test]
fn crashes_without_pending_writes_tear_nothing() {
    let faults = vec![fault_at(300, crash_with_torn_write), fault_at(301, Fault::Restart)];
    for seed in 0..20 {
        let setup = Setup { seed, faults: faults.clone(), ..cluster_setup(1, 10) };
        let run = run_checked(&setup, Options::default(), &appends([100, 101]));
        assert_eq!(recoveries(&run), [(vec![0, 1], None)]);
    }
}
