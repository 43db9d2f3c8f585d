//! Tests that entries rejected by a full disk are never acknowledged.

use super::log_node::*;
use crate::support::{crash, single_node};
use quorate_effort::sample;
use quorate_engine::fault::Fault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::operation_status::OperationStatus::{Ok, Refused};
use quorate_engine::setup::Setup;
use quorate_engine::simulate::Run;
use quorate_engine::time::SECOND;
use quorate_engine::*;

/// Four entries that take 16, 21, 16 and 30 bytes.
fn operations() -> Vec<setup::PlannedOperation<Entry>> {
    [(100, 0), (110, 5), (120, 0), (130, 14)].map(|(at_ms, padding)| append(at_ms, padding)).to_vec()
}

const ENTRY_SIZES: [u64; 4] = [16, 21, 16, 30];

fn statuses(run: &Run<LogNode>) -> Vec<OperationStatus> {
    run.outcome.operations.iter().map(|operation| operation.status).collect()
}

#[test]
fn only_durable_entries_are_acknowledged_for_every_capacity() {
    for capacity in sample(20, (0..=ENTRY_SIZES.iter().sum()).rev()) {
        use WhenFull::{Halt, Refuse, Retry};
        for (when_full, sync_ms) in [(Halt, 0), (Halt, 25), (Refuse, 0), (Refuse, 25), (Retry, 0), (Retry, 25)] {
            let faults = vec![fault_at_ns(SECOND, crash), fault_at_ns(SECOND + 1, Fault::Restart)];
            let mut setup = Setup { faults, ..cluster_setup(1, sync_ms) };
            setup.disks[0].capacity_bytes = Some(capacity);
            let run = run_checked(&setup, Options { when_full, ..Options::default() }, &operations());
            let case = format!("{capacity} bytes, {when_full:?}, {sync_ms} ms");
            // Model the expected log. With `Refuse`, the node skips each entry that does not fit. With `Halt`, it stops at the
            // first such entry. With `Retry`, it writes the short entry 999 instead, and stops if that does not fit either.
            let (mut expected_log, mut used_bytes) = (Vec::new(), 0);
            for (number, size) in (0..).zip(ENTRY_SIZES) {
                if used_bytes + size <= capacity {
                    used_bytes += size;
                    expected_log.push(number);
                } else if when_full == WhenFull::Retry && used_bytes + ENTRY_BYTES <= capacity {
                    used_bytes += ENTRY_BYTES;
                    expected_log.push(999);
                } else if when_full != WhenFull::Refuse {
                    break;
                }
            }
            let has_stopped = when_full != WhenFull::Refuse && (expected_log.len() < 4);
            let recovered_entries = &recoveries(&run)[0].0;
            let acknowledged = acknowledged(&run);
            let are_durable = acknowledged.iter().all(|entry| recovered_entries.contains(entry));
            assert!(are_durable, "{case}: {acknowledged:?} of {recovered_entries:?}");
            assert_eq!(run.outcome.violations, [], "{case}");
            // A node that stops loses the entries that are not yet durable.
            if sync_ms == 0 || !has_stopped {
                assert_eq!(*recovered_entries, expected_log, "{case}");
            } else {
                assert!(expected_log.starts_with(recovered_entries), "{case}");
            }
            // The handler's later effects are applied if and only if its append succeeded.
            let continued_after = |number: &u32| events(&run).iter().any(|(_, event)| *event == Event::AfterAppend(*number));
            assert!((0..4).all(|number| continued_after(&number) == expected_log.contains(&number)), "{case}");
            let first_rejected =
                events(&run).into_iter().find_map(|(_, event)| if let Event::Full(from) = event { Some(from) } else { None });
            assert_eq!(first_rejected.is_some(), capacity < ENTRY_SIZES.iter().sum(), "{case}");
            assert_eq!(run.outcome.strikes[0].touched, 1, "{case}: the crash also affects a stopped node");
            assert!(run.outcome.disks.refused >= u64::from(first_rejected.is_some()));
            assert_eq!(run.outcome.disks.bytes, used_bytes, "{case}");
        }
    }
}

#[test]
fn numbers_of_rejected_records_are_reused() {
    let mut setup = cluster_setup(1, 0);
    // The first and third entries fit, with 16 bytes each.
    setup.disks[0].capacity_bytes = Some(36);
    let run = run_checked(&setup, Options { when_full: WhenFull::Refuse, ..Options::default() }, &operations());
    assert_eq!(statuses(&run), [Ok, Refused, Ok, Refused]);
    let mut log_events: Vec<_> = events(&run).into_iter().map(|(_, event)| event).collect();
    log_events.retain(|event| matches!(event, Event::Full(_) | Event::Synced(_)));
    assert_eq!(log_events, [Event::Synced(1), Event::Full(1), Event::Synced(2), Event::Full(2)]);
}

#[test]
fn freeing_space_restarts_only_nodes_that_a_full_disk_stopped() {
    // Node 0 stops because its disk is full, node 1 has crashed, and node 2 writes nothing.
    let faults = vec![
        fault_at(50, |_| Fault::FullDisk(NodeSet::range(0, 3))),
        fault_at(60, |_| crash(single_node(1))),
        fault_at(500, |_| Fault::RoomOnDisk(NodeSet::range(0, 3))),
    ];
    let operations = appends([40, 100, 200, 600]);
    let run = run_checked(&Setup { faults, ..cluster_setup(3, 1) }, Options::default(), &operations);
    // The first operation after the fault fails because the disk is full, and the next one because the node is down.
    assert_eq!(statuses(&run), [Ok, Refused, Refused, Ok]);
    assert_eq!(recoveries(&run), [(vec![0], None)]);
    assert_eq!(run.replicas.iter().map(Option::is_some).collect::<Vec<_>>(), [true, false, true]);
    assert_eq!(run.outcome.strikes.iter().map(|strike| strike.touched).collect::<Vec<_>>(), [3, 1, 3]);
    assert!(!events(&run).iter().any(|(_, event)| *event == Event::AfterAppend(1)), "the handler stops at the append");
    assert_eq!(run.outcome.disks.refused, 1);
}

#[test]
fn freeing_space_restores_the_whole_capacity() {
    let mut setup = Setup { faults: vec![fault_at(500, Fault::RoomOnDisk)], ..cluster_setup(1, 0) };
    setup.disks[0].capacity_bytes = Some(40);
    let run = run_checked(&setup, Options::default(), &appends([100, 110, 120, 600, 610, 620]));
    assert_eq!(statuses(&run), [Ok, Ok, Refused, Ok, Ok, Refused]);
    assert_eq!(recoveries(&run), [(vec![0, 1], None)]);
}

#[test]
fn freeing_space_does_not_restart_nodes_that_crashed_later() {
    let faults = vec![
        fault_at(50, Fault::FullDisk),
        fault_at(200, Fault::Restart),
        fault_at(300, crash),
        fault_at(400, Fault::RoomOnDisk),
    ];
    let run = run_node(0, faults, &[append(100, 0)]);
    assert_eq!((recoveries(&run).len(), run.replicas[0].is_some()), (1, false), "the second stop was a crash");
}

#[test]
fn full_disks_do_not_affect_nodes_that_write_nothing() {
    let faults = vec![fault_at(50, Fault::FullDisk)];
    let options = Options { sends_messages: true, ..Options::default() };
    let with_full_disk = run_checked(&Setup { faults, ..cluster_setup(3, 1) }, options, &[]);
    let without_fault = run_checked(&cluster_setup(3, 1), options, &[]);
    assert_eq!(with_full_disk.facts, without_fault.facts);
}
