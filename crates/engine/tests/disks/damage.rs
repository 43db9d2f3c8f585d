//! Tests of flipped bits and wiped disks. A node notices such damage only when it recovers from its log.

use super::log_node::*;
use crate::support::crash;
use quorate_effort::effort;
use quorate_engine::disk::Damage;
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_engine::time::MILLISECOND;

#[test]
fn recovery_detects_flipped_bits() {
    // The first three entries take 16, 56 and 28 bytes. The last one is written after the restart.
    let operations = [append(100, 0), append(101, 40), append(102, 12), append(300, 0)];
    let without_fault = run_checked(&cluster_setup(1, 1), Options::default(), &operations[..3]);
    let mut damaged_counts = [0u32; 3];
    let run_count = effort(150, 5_000);
    for seed in 0..run_count {
        let corruption = fault_at(200, corrupt(1));
        let setup = Setup { seed, faults: vec![corruption.clone()], ..cluster_setup(1, 1) };
        if seed < 50 {
            let without_crash = run_checked(&setup, Options::default(), &operations[..3]);
            assert_eq!(events(&without_crash), events(&without_fault), "seed {seed}: a running node does not notice the fault");
            assert_eq!((without_crash.outcome.disks.bits_flipped, without_crash.outcome.disks.corrupt), (1, 0));
        }
        let faults = vec![corruption, fault_at(210, crash), fault_at(220, Fault::Restart)];
        let run = run_checked(&Setup { faults, ..setup }, Options::default(), &operations);
        // Recovery returns the entries before the damaged entry, and reports how many entries after it are intact.
        let (readable, damage) = recoveries(&run).remove(0);
        let damaged_index = readable.len();
        assert_eq!(readable, (0..damaged_index as u32).collect::<Vec<_>>(), "seed {seed}");
        let expected_damage = Damage { record: damaged_index as u64, readable_after: 2 - damaged_index as u64 };
        assert_eq!(damage, Some(expected_damage), "seed {seed}");
        damaged_counts[damaged_index] += 1;
        let (disks, lost_count) = (run.outcome.disks, 3 - damaged_index as u64);
        assert_eq!((disks.corrupt, disks.torn, disks.records_lost), (1, 0, lost_count), "seed {seed}");
        assert_eq!(records_lost_by_fault(&run), [lost_count, 0, 0]);
        assert_eq!(syncs(&run).last().unwrap().1, damaged_index as u64 + 1, "seed {seed}: new entries follow the readable ones");
    }
    // The probability that the flipped bit hits an entry is proportional to the entry's size. The log has 100 bytes.
    let expected = [16.0, 56.0, 28.0].map(|entry_bytes| run_count as f64 * entry_bytes / 100.0);
    let chi_square = chi_square(damaged_counts.into_iter().zip(expected));
    // The critical value for two degrees of freedom is 27.6 at a level of 1e-6.
    assert!(chi_square < 27.6, "chi-square {chi_square}: {damaged_counts:?}");
}

#[test]
fn only_durable_records_can_be_corrupted() {
    // When the bits flip, one of three entries is durable.
    let operations = appends([100, 109, 109]);
    for seed in 0..effort(20, 200) {
        let faults = vec![fault_at_ns(110 * MILLISECOND + 1, corrupt(1)), fault_at(200, crash), fault_at(201, Fault::Restart)];
        let run = run_checked(&Setup { seed, faults, ..cluster_setup(1, 10) }, Options::default(), &operations);
        assert_eq!(recoveries(&run), [(vec![], Some(Damage { record: 0, readable_after: 2 }))], "seed {seed}");
    }
    let faults = vec![fault_at(105, corrupt(5)), fault_at(200, crash), fault_at(201, Fault::Restart)];
    let run = run_node(10, faults, &operations);
    assert_eq!((recoveries(&run), run.outcome.strikes[0].touched), (vec![(vec![0, 1, 2], None)], 0));
    assert_eq!(run.outcome.disks.bits_flipped, 0);
}

#[test]
fn disks_of_crashed_nodes_can_be_corrupted() {
    let operations = appends([100, 101]);
    for seed in 0..100 {
        let faults = vec![fault_at(200, crash), fault_at(201, corrupt(1)), fault_at(202, Fault::Restart)];
        let run = run_checked(&Setup { seed, faults, ..cluster_setup(1, 1) }, Options::default(), &operations);
        assert!(recoveries(&run)[0].1.is_some(), "seed {seed}");
    }
}

#[test]
fn damage_is_reported_until_the_node_writes() {
    let mut faults = vec![fault_at(200, corrupt(1))];
    for crash_ms in [201, 203, 210] {
        faults.extend([fault_at(crash_ms, crash), fault_at(crash_ms + 1, Fault::Restart)]);
    }
    let run = run_node(1, faults, &appends([100, 101, 206]));
    let [(first, Some(damage)), (second, Some(repeated_damage)), (third, None)] = &recoveries(&run)[..] else {
        panic!("{:?}", recoveries(&run))
    };
    assert_eq!((first, damage), (second, repeated_damage));
    assert_eq!(third.len(), first.len() + 1);
    assert_eq!(run.outcome.disks.corrupt, 1, "counted once");
}

#[test]
fn running_nodes_do_not_notice_that_their_disk_is_wiped() {
    // Two entries are written before the disk is wiped, and three after it. The node keeps counting records as before.
    let operations = appends([100, 101, 200, 201, 202, 400]);
    let faults = vec![fault_at(150, Fault::Wipe), fault_at(300, crash), fault_at(301, Fault::Restart)];
    let run = run_node(1, faults, &operations);
    assert_eq!(syncs(&run).iter().map(|(_, upto)| *upto).collect::<Vec<_>>(), [1, 2, 3, 4, 5, 4]);
    assert_eq!(recoveries(&run), [(vec![2, 3, 4], None)], "only the entries written after the wipe are recovered");
    assert_eq!(acknowledged(&run), [0, 1, 2, 3, 4, 5]);
    let disks = run.outcome.disks;
    assert_eq!((disks.wiped, disks.records_lost, run.outcome.strikes[0].records_lost), (1, 2, 2));
    assert_eq!(run.outcome.violations[0].broken.property, "durable", "the monitor detects the lost entries");
}

#[test]
fn pending_writes_do_not_restore_wiped_records() {
    // Three writes are pending when the disk is wiped. A fourth entry is appended afterwards.
    let operations = appends([100, 101, 102, 106]);
    for crash_ms in [111, 121, 131, 139] {
        let faults = vec![fault_at(105, Fault::Wipe), fault_at(crash_ms, crash), fault_at(crash_ms + 1, Fault::Restart)];
        let run = run_node(10, faults, &operations);
        assert_eq!(recoveries(&run), [(vec![], None)], "crash at {crash_ms} ms");
        assert_eq!(run.outcome.disks.records_lost, 4);
    }
    let faults = vec![fault_at(105, Fault::Wipe), fault_at(141, crash), fault_at(142, Fault::Restart)];
    let run = run_node(10, faults, &operations);
    assert_eq!(recoveries(&run), [(vec![3], None)]);
}

#[test]
fn nodes_that_join_get_a_new_disk() {
    // When the node leaves, two entries are durable and one is pending. Its old disk is slow and full, unlike the new one.
    let operations = appends([50, 70, 149, 300]);
    let faults = vec![
        fault_at(100, slow_disk(5_000)),
        fault_at(150, Fault::FullDisk),
        fault_at(160, Fault::Leave),
        fault_at(170, Fault::RoomOnDisk),
        fault_at(200, Fault::Join),
    ];
    let run = run_node(10, faults, &operations);
    assert_eq!(recoveries(&run), [(vec![], None)], "free space does not restart nodes that have left");
    assert_eq!(syncs(&run).last(), Some(&(310 * MILLISECOND, 1)));
    assert_eq!(records_lost_by_fault(&run), [0, 0, 3, 0, 0]);
    assert_eq!((run.outcome.disks.records_lost, run.outcome.disks.wiped), (3, 1));
}

#[test]
fn wiping_or_corrupting_an_empty_disk_has_no_effect() {
    let faults = vec![fault_at(50, Fault::Wipe), fault_at(60, corrupt(3))];
    let run = run_node(1, faults, &[append(100, 0)]);
    assert!(run.outcome.strikes.iter().all(|strike| strike.touched == 0 && strike.times == 1));
    assert_eq!((run.outcome.disks.wiped, acknowledged(&run)), (0, vec![0]));
}
