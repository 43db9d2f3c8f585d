//! Tries every crash point, every byte of a torn tail and every bit of a small log, and compares long random histories with a
//! simple model.

use super::faults::RecoveryReport;
use super::*;
use crate::base::random::{Hasher64, StreamKey};
use quorate_effort::sample;

fn disk_with(records: &[&str]) -> Disk<String> {
    let mut disk = Disk::new(ValueSize::default());
    append(&mut disk, records);
    disk.start_sync();
    disk.complete_sync(disk.appended_count());
    disk
}

fn append(disk: &mut Disk<String>, records: &[&str]) {
    for record in records {
        let record = record.to_string();
        let bytes = frame_bytes(&record, ValueSize::default());
        assert!(disk.append(record, bytes, None));
    }
}

fn size_in_bits(records: &[&str]) -> u64 {
    records.iter().map(|record| frame_bytes(&record.to_string(), ValueSize::default()) * 8).sum()
}

/// Returns the half-open byte range of each record.
fn byte_ranges(records: &[&str]) -> Vec<(u64, u64)> {
    let mut end = 0;
    let next_range = |record: &&str| {
        let begin = end;
        end += frame_bytes(&record.to_string(), ValueSize::default());
        (begin, end)
    };
    records.iter().map(next_range).collect()
}

const RECORDS: [&str; 4] = ["", "a", "the quick brown fox", "jumps"];

/// An arbitrary fault index, which recovery must report as the cause of the damage.
const FAULT: usize = 7;

#[test]
fn a_crash_loses_exactly_the_records_that_are_not_durable() {
    // Crash after each prefix of this sequence: append, append, sync, append, sync, both completions, append.
    // Each triple is (appended records, durable records, syncs in flight) after that prefix.
    let expected_counts = [(0, 0, 0), (1, 0, 0), (2, 0, 0), (2, 0, 1), (3, 0, 1), (3, 0, 2), (3, 2, 1), (3, 3, 0), (4, 3, 0)];
    for (crash_after, (appended, durable, interrupted_syncs)) in expected_counts.into_iter().enumerate() {
        let mut disk = Disk::new(ValueSize::default());
        let mut pending_syncs = Vec::new();
        for step in 0..crash_after {
            match step {
                0 | 1 | 3 | 7 => append(&mut disk, &[RECORDS[step % 4]]),
                2 | 4 => {
                    disk.start_sync();
                    pending_syncs.push(disk.appended_count());
                }
                _ => disk.complete_sync(pending_syncs.remove(0)),
            }
        }
        assert_eq!(disk.crash(0, None), (appended - durable, interrupted_syncs), "after step {crash_after}");
        assert_eq!(disk.recover(), RecoveryReport::default());
        let expected = ["", "a", "jumps"];
        assert_eq!(disk.records(), &expected[..durable as usize], "after step {crash_after}");
        assert_eq!(disk.appended_count(), durable);
    }
}

#[test]
fn a_torn_tail_keeps_complete_records_and_recovery_finds_the_torn_one() {
    for synced_count in 0..RECORDS.len() {
        let unsynced_records = &RECORDS[synced_count..];
        let mut disk_before_crash = disk_with(&RECORDS[..synced_count]);
        append(&mut disk_before_crash, unsynced_records);
        let unsynced = disk_before_crash.unsynced_bytes();
        assert_eq!(unsynced, size_in_bits(unsynced_records) / 8);
        for kept_bytes in 0..=unsynced {
            let mut disk = disk_before_crash.clone();
            let complete_count = byte_ranges(unsynced_records).iter().filter(|(_, end)| *end <= kept_bytes).count();
            let has_torn_record =
                byte_ranges(unsynced_records).iter().any(|(begin, end)| *begin < kept_bytes && kept_bytes < *end);
            let (lost_count, _) = disk.crash(kept_bytes, Some(FAULT));
            assert_eq!(
                lost_count,
                (unsynced_records.len() - complete_count) as u64,
                "{synced_count} synced, {kept_bytes} bytes kept"
            );
            let report = disk.recover();
            let damage = has_torn_record.then_some(Damage { record: (synced_count + complete_count) as u64, readable_after: 0 });
            let expected = RecoveryReport {
                damage,
                torn: has_torn_record.into(),
                corrupt: 0,
                lost: 0,
                fault: has_torn_record.then_some(FAULT),
            };
            assert_eq!(report, expected, "{synced_count} synced, {kept_bytes} bytes kept");
            assert_eq!(disk.records(), &RECORDS[..synced_count + complete_count]);
            assert_eq!(
                (disk.bytes, disk.durable_count as usize),
                (size_in_bits(&RECORDS[..synced_count + complete_count]) / 8, synced_count + complete_count)
            );
            let second_report = RecoveryReport { damage, ..RecoveryReport::default() };
            assert_eq!(disk.recover(), second_report, "a second recovery reports the same damage but counts no records again");
        }
    }
}

#[test]
fn recovery_finds_every_flipped_bit() {
    let original = disk_with(&RECORDS);
    let record_ends = original.slot_ends();
    assert_eq!(record_ends, byte_ranges(&RECORDS).iter().map(|span| span.1).collect::<Vec<_>>());
    for bit in 0..size_in_bits(&RECORDS) {
        let mut disk = original.clone();
        disk.flip_bit(bit, &record_ends, Some(FAULT));
        assert_eq!(disk.records(), RECORDS, "corruption is invisible until recovery");
        let damaged_record = byte_ranges(&RECORDS).iter().position(|(_, end)| bit / 8 < *end).unwrap();
        let records_after = (RECORDS.len() - damaged_record - 1) as u64;
        let damage = Some(Damage { record: damaged_record as u64, readable_after: records_after });
        assert_eq!(
            disk.recover(),
            RecoveryReport { damage, torn: 0, corrupt: 1, lost: records_after + 1, fault: Some(FAULT) },
            "bit {bit}"
        );
        assert_eq!(disk.records(), &RECORDS[..damaged_record], "recovery returns no corrupted record");
    }
}

#[test]
fn recovery_finds_every_pair_of_flipped_bits() {
    let records = ["", "ab", "c"];
    let original = disk_with(&records);
    let record_ends = original.slot_ends();
    let record_of = |bit: u64| record_ends.iter().position(|end| bit / 8 < *end).unwrap();
    for first in sample(20, 0..size_in_bits(&records)) {
        for second in 0..size_in_bits(&records) {
            let mut disk = original.clone();
            disk.flip_bit(first, &record_ends, Some(0));
            disk.flip_bit(second, &record_ends, Some(1));
            let report = disk.recover();
            if first == second {
                assert_eq!((report, disk.records().len()), (RecoveryReport::default(), 3), "bit {first} flipped back");
                continue;
            }
            let (first_record, last_record) = (record_of(first).min(record_of(second)), record_of(first).max(record_of(second)));
            let corrupt = 1 + u64::from(first_record != last_record);
            let readable_after = (records.len() - first_record) as u64 - corrupt;
            assert_eq!(report.damage, Some(Damage { record: first_record as u64, readable_after }), "bits {first} and {second}");
            assert_eq!((report.corrupt, disk.records()), (corrupt, &records.map(String::from)[..first_record]));
        }
    }
}

#[test]
fn recovery_handles_a_flipped_bit_and_a_torn_tail_together() {
    let mut original = disk_with(&RECORDS[..3]);
    append(&mut original, &RECORDS[3..]);
    // The crash tears the last record: only this many of its bytes reach the disk.
    let torn_bytes = 14;
    assert_eq!(original.crash(torn_bytes, Some(0)), (1, 0));
    let record_ends = original.slot_ends();
    assert_eq!(
        *record_ends.last().unwrap(),
        size_in_bits(&RECORDS[..3]) / 8 + torn_bytes,
        "the written part of the torn record counts, too"
    );
    for bit in 0..record_ends[3] * 8 {
        let mut disk = original.clone();
        disk.flip_bit(bit, &record_ends, Some(1));
        let damaged_record = record_ends.iter().position(|end| bit / 8 < *end).unwrap();
        let report = disk.recover();
        let intact = 3 - (damaged_record as u64).min(3);
        let expected = match damaged_record {
            // The crash already counted the torn record as lost.
            3 => {
                let damage = Some(Damage { record: 3, readable_after: 0 });
                RecoveryReport { damage, torn: 1, corrupt: 0, lost: 0, fault: Some(0) }
            }
            _ => {
                let damage = Some(Damage { record: damaged_record as u64, readable_after: intact - 1 });
                RecoveryReport { damage, torn: 1, corrupt: 1, lost: intact, fault: Some(1) }
            }
        };
        assert_eq!(report, expected, "bit {bit}");
    }
    assert_eq!(original.wipe(), Some(3), "the torn record was lost in the crash already");
}

#[test]
fn the_hash_covers_a_disks_content_but_not_its_history() {
    let hash_of = |disk: &Disk<String>| {
        let mut hasher = Hasher64::new();
        disk.hash(&mut hasher);
        hasher.finish64()
    };
    let plain = disk_with(&RECORDS);
    let mut busy = plain.clone();
    busy.start_sync();
    busy.queue().push(PendingSync {
        upto: 4,
        chain: crate::base::chain::Chain::EMPTY,
        sequence: 0,
        requested_at: Time(7),
        duration: 9,
    });
    busy.queue().set_slowdown(Time(8), 5_000);
    assert_eq!(hash_of(&plain), hash_of(&busy));
    let mut corrupted = plain.clone();
    corrupted.flip_bit(5, &corrupted.slot_ends(), None);
    let mut unsynced_disk = plain.clone();
    append(&mut unsynced_disk, &["x"]);
    let mut synced_disk = unsynced_disk.clone();
    synced_disk.start_sync();
    synced_disk.complete_sync(5);
    let mut full_disk = plain.clone();
    full_disk.fill_up();
    let hashes = [&plain, &corrupted, &unsynced_disk, &synced_disk, &full_disk].map(hash_of);
    assert_eq!(crate::base::collections::ChunkSet::from(hashes).len(), hashes.len());
}

/// A record in the reference model.
#[derive(Clone, PartialEq, Debug)]
struct ModelRecord {
    number: u64,
    text: String,
    durable: bool,
    readable: bool,
}

#[test]
fn random_histories_match_a_simple_model() {
    let key = StreamKey::new(1, 2);
    let (mut recovery_count, mut damage_count, mut wipe_count) = (0, 0, 0);
    for history in 0..4_000 {
        let mut counter = 0;
        let mut draw_below = |bound: u64| {
            counter += 1;
            key.below(history, counter, bound)
        };
        let (mut disk, mut model, mut next_number, mut pending_syncs) =
            (Disk::new(ValueSize::default()), Vec::<ModelRecord>::new(), 0u64, Vec::new());
        // What the last recovery found.
        let mut last_damage: Option<Damage> = None;
        for step in 0..60 {
            match draw_below(12) {
                // Append a record.
                0..=4 => {
                    let text = "x".repeat(draw_below(20) as usize) + &step.to_string();
                    append(&mut disk, &[&text]);
                    model.push(ModelRecord { number: next_number, text, durable: false, readable: true });
                    next_number += 1;
                }
                // Start a sync.
                5 | 6 => {
                    disk.start_sync();
                    pending_syncs.push(disk.appended_count());
                    assert_eq!(disk.appended_count(), next_number);
                }
                // Complete the oldest pending sync.
                7 | 8 if !pending_syncs.is_empty() => {
                    let upto = pending_syncs.remove(0);
                    disk.complete_sync(upto);
                    model.iter_mut().filter(|record| record.number < upto).for_each(|record| record.durable = true);
                }
                // Flip a bit of a durable record.
                9 if model.iter().any(|record| record.durable) => {
                    let record_ends = disk.slot_ends();
                    let bit = draw_below(record_ends.last().unwrap() * 8);
                    disk.flip_bit(bit, &record_ends, None);
                    // Two flipped bits of a record may cancel out, so corrupt each record only once.
                    let damaged_record = record_ends.iter().position(|end| bit / 8 < *end).unwrap();
                    if model[damaged_record].readable {
                        model[damaged_record].readable = false;
                    } else {
                        disk.flip_bit(bit, &record_ends, None);
                    }
                }
                // Wipe the disk.
                10 if draw_below(3) == 0 => {
                    assert_eq!(disk.wipe(), (!model.is_empty()).then_some(model.len() as u64));
                    model.clear();
                    last_damage = None;
                    wipe_count += 1;
                }
                // Crash, with or without a torn tail, and recover.
                11 => {
                    let unsynced_bytes: u64 = model
                        .iter()
                        .filter(|record| !record.durable)
                        .map(|record| frame_bytes(&record.text, ValueSize::default()))
                        .sum();
                    let mut kept_bytes = if draw_below(2) == 0 { 0 } else { draw_below(unsynced_bytes + 1) };
                    assert_eq!(disk.unsynced_bytes(), unsynced_bytes);
                    disk.crash(kept_bytes, None);
                    model.retain_mut(|record| {
                        let size = frame_bytes(&record.text, ValueSize::default());
                        if record.durable {
                            return true;
                        }
                        // A record survives if any of its bytes is kept, and is readable only if all are.
                        (record.durable, record.readable) = (kept_bytes > 0 || size <= kept_bytes, size <= kept_bytes);
                        kept_bytes = kept_bytes.saturating_sub(size);
                        record.durable
                    });
                    let damage = disk.recover().damage;
                    let readable = model.iter().take_while(|record| record.readable).count();
                    let readable_after = model[readable..].iter().filter(|record| record.readable).count() as u64;
                    // The previous damage is reported again unless a new record became durable.
                    let previous_damage = last_damage.filter(|previous_damage| readable as u64 <= previous_damage.record);
                    last_damage = (previous_damage.is_some() || readable < model.len()).then(|| Damage {
                        record: readable as u64,
                        readable_after: readable_after
                            + previous_damage.map_or(0, |previous_damage| previous_damage.readable_after),
                    });
                    assert_eq!(damage, last_damage, "history {history}, step {step}");
                    model.truncate(readable);
                    model.iter_mut().zip(0..).for_each(|(record, number)| record.number = number);
                    (next_number, pending_syncs) = (model.len() as u64, Vec::new());
                    recovery_count += 1;
                    damage_count += u64::from(damage.is_some());
                }
                _ => {}
            }
            assert!(disk.records().iter().eq(model.iter().map(|record| &record.text)), "history {history}, step {step}");
        }
    }
    assert!(
        recovery_count > 10_000 && damage_count > 3_000 && wipe_count > 1_000,
        "too little coverage: {recovery_count} recoveries, {damage_count} with damage, {wipe_count} wipes"
    );
}

#[test]
fn only_a_durable_snapshot_frees_what_it_replaces() {
    let freed_count = |disk: &mut Disk<String>| {
        disk.reclaim(|record| match record.as_bytes() {
            [b'e', position] => Retention::UntilSnapshot((*position).into()),
            [b's', position] => Retention::Snapshot((*position).into()),
            _ => Retention::Forever,
        });
        disk.reclaimed.as_ref().unwrap().bytes / frame_bytes(&"e1".to_string(), ValueSize::default())
    };
    let mut disk = disk_with(&["v1", "e1", "e2", "e3", "s2"]);
    append(&mut disk, &["s3"]);
    assert_eq!(freed_count(&mut disk), 2);
    disk.start_sync();
    disk.complete_sync(6);
    assert_eq!(freed_count(&mut disk), 4);
    disk.truncate_to(5);
    assert_eq!(freed_count(&mut disk), 2);
    // An operator has freed these records already.
    assert!(!disk.append("e4".to_string(), 100, Some(100)) && disk.free_space());
    assert_eq!(freed_count(&mut disk), 0);
}

#[test]
fn a_snapshot_leaves_the_latest_record_of_the_highest_rank() {
    // A letter, a position and a rank.
    let retention_of = |record: &&str| match *record.as_bytes() {
        [b'r', position, rank] => Retention::Ranked { position: position.into(), rank: rank.into() },
        [b'e', position] => Retention::UntilSnapshot(position.into()),
        [b's', position] => Retention::Snapshot(position.into()),
        _ => Retention::Forever,
    };
    for (log, kept) in [
        ("v e1 e3 s2 e2", Some("v e3 s2 e2")),
        ("r15 r27 r17 r26 r39 s2", Some("r17 r39 s2")),
        ("r17 r25 s2 r36 s3", Some("r17 s3")),
        ("r17 r25 s2 r38 s3", Some("r38 s3")),
        ("r17 e3 s2", None),
    ] {
        let records: Vec<&str> = log.split(' ').collect();
        let left = super::reclaim::without_freed(&records, retention_of).map(|records| records.join(" "));
        assert_eq!(left.as_deref(), kept, "{log}");
    }
}
