//! Disk faults (full disks, bit flips, wipes and replacements) and the recovery that detects the damage.

use super::{Damage, Disk, Reclaimed, frame, frame_bytes};
use crate::base::collections::ChunkMap;
use crate::base::wire::Wire;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct DiskFaults {
    /// The number of records wiped since the node last started, which is also the number of the first remaining record.
    pub(super) wiped_records: u64,
    /// The slots (positions in the log) whose bytes on disk differ from the record that was appended, by index.
    pub(super) corrupted: ChunkMap<u32, CorruptedSlot>,
    /// Whether a fault has made the disk full.
    pub(super) full: bool,
    /// Whether an append exceeded the capacity, and no space has been freed since.
    pub(super) out_of_space: bool,
    /// Whether the node stopped because the disk was full.
    pub(super) has_stopped_node: bool,
    /// Bytes that do not count against the capacity.
    pub(super) exempt_bytes: u64,
    pub(super) replacement: ReplacementStatus,
    /// What recovery found at the node's last start.
    pub(super) damage: Option<Damage>,
}

/// Tracks whether a disk is a fresh replacement that the node has not written to yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum ReplacementStatus {
    /// The disk is the original, or the node has written to the replacement since starting with it.
    #[default]
    Established,
    /// The disk is a replacement, and the node has not started with it yet.
    AwaitingStart,
    /// The node has started with the replacement, but has not written to it yet.
    AwaitingWrite,
}

/// The actual bytes of a slot that no longer matches its record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct CorruptedSlot {
    pub(super) bytes: Vec<u8>,
    /// The index of the fault that corrupted the slot, if known.
    pub(super) fault: Option<usize>,
}

/// The damage that one recovery found, for the statistics of the run.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct RecoveryReport {
    pub(crate) damage: Option<Damage>,
    /// The number of records torn by a crash: 0 or 1.
    pub(crate) torn: u64,
    /// The number of other unreadable records.
    pub(crate) corrupt: u64,
    /// The number of durable records removed, from the first unreadable record to the end of the log. A torn record is excluded,
    /// because the crash already counted it as lost.
    pub(crate) lost: u64,
    /// The index of the fault that caused the loss of these records.
    pub(crate) fault: Option<usize>,
}

impl<R: Wire> Disk<R> {
    /// Returns the end offset of each durable slot, in bytes.
    pub(crate) fn slot_ends(&self) -> Vec<u64> {
        let corrupted = self.faults.as_ref().map(|faults| &faults.corrupted);
        let mut end = 0;
        let slot_end = |(index, record)| {
            let slot = corrupted.and_then(|corrupted| corrupted.get(&index));
            end += slot.map_or_else(|| frame_bytes(record, self.value_size), |slot| slot.bytes.len() as u64);
            end
        };
        (0..).zip(&self.records[..self.durable_count as usize]).map(slot_end).collect()
    }

    /// Flips the bit at offset `bit` of the durable log. `ends` must come from [`Disk::slot_ends`].
    pub(crate) fn flip_bit(&mut self, bit: u64, ends: &[u64], fault: Option<usize>) {
        let byte = bit / 8;
        let slot = ends.partition_point(|&end| end <= byte);
        let slot_start = if slot == 0 { 0 } else { ends[slot - 1] };
        let record = &self.records[slot];
        let corrupted = &mut self.faults.get_or_insert_default().corrupted;
        let encode_intact = || CorruptedSlot { bytes: frame::encode_frame(record, self.value_size), fault };
        corrupted.entry(slot as u32).or_insert_with(encode_intact).bytes[(byte - slot_start) as usize] ^= 1 << (bit % 8);
    }

    /// Returns the index of the next random draw for a fault of this disk.
    pub(crate) fn next_fault_draw(&mut self) -> u32 {
        self.fault_draw_count = self.fault_draw_count.wrapping_add(1);
        self.fault_draw_count.wrapping_sub(1)
    }

    /// Removes all records. Returns the number removed, excluding a torn record, or `None` if the disk was empty. A running
    /// node's record numbers do not restart at 0.
    pub(crate) fn wipe(&mut self) -> Option<u64> {
        let (appended, slots) = (self.appended_count(), self.records.len() as u64);
        let untorn_count = slots - u64::from(self.has_torn_tail());
        let faults = self.faults.get_or_insert_default();
        faults.wiped_records = appended;
        faults.replacement = ReplacementStatus::AwaitingStart;
        faults.corrupted.clear();
        (faults.out_of_space, faults.exempt_bytes, faults.damage) = (false, 0, None);
        self.records.clear();
        self.reclaimed = None;
        (self.durable_count, self.bytes) = (0, 0);
        (slots > 0).then_some(untorn_count)
    }

    /// Turns an emptied disk into a fresh replacement, dropping its pending writes and its faults.
    pub(crate) fn replace(&mut self) {
        self.queue = None;
        self.faults = Some(Box::new(DiskFaults { replacement: ReplacementStatus::AwaitingStart, ..DiskFaults::default() }));
    }

    /// Whether a crash left the last record partially written.
    pub(super) fn has_torn_tail(&self) -> bool {
        let last_corrupted = self.faults.as_ref().and_then(|faults| faults.corrupted.last_key_value());
        last_corrupted
            .is_some_and(|(&index, slot)| (slot.bytes.len() as u64) < frame_bytes(&self.records[index as usize], self.value_size))
    }

    /// Makes the disk full. Returns `false` if it was already full.
    pub(crate) fn fill_up(&mut self) -> bool {
        !std::mem::replace(&mut self.faults.get_or_insert_default().full, true)
    }

    /// Records that the node stopped because the disk was full, so that it restarts when there is space again.
    pub(crate) fn record_node_stop(&mut self) {
        self.faults.get_or_insert_default().has_stopped_node = true;
    }

    /// Cancels the restart of a node that a full disk stopped. Returns whether such a restart was pending.
    pub(crate) fn cancel_restart(&mut self) -> bool {
        self.faults.as_mut().is_some_and(|faults| std::mem::take(&mut faults.has_stopped_node))
    }

    /// Frees space: the existing records no longer count against the capacity. Returns whether the disk was full.
    pub(crate) fn free_space(&mut self) -> bool {
        let Some(faults) = &mut self.faults else { return false };
        let was_out_of_space = std::mem::take(&mut faults.out_of_space);
        if was_out_of_space {
            faults.exempt_bytes = self.bytes;
            self.reclaimed.iter_mut().for_each(|reclaimed| **reclaimed = Reclaimed::starting_at(self.records.len()));
        }
        std::mem::take(&mut faults.full) || was_out_of_space
    }

    /// Prepares a restart: truncates the log at the first unreadable record and renumbers the remaining records from 0.
    pub(crate) fn recover(&mut self) -> RecoveryReport {
        debug_assert_eq!(self.durable_count as usize, self.records.len(), "a crash leaves only durable records");
        let torn = u64::from(self.has_torn_tail());
        let Some(faults) = &mut self.faults else { return RecoveryReport::default() };
        faults.wiped_records = 0;
        faults.has_stopped_node = false;
        let mut corrupted = std::mem::take(&mut faults.corrupted);
        corrupted.retain(|_, slot| !frame::is_intact(&slot.bytes));
        let intact_records = corrupted.first_key_value().map_or(self.durable_count, |(&first_unreadable, _)| first_unreadable);
        // Report the previous damage again if the node has written nothing since, because the node cannot remember it.
        let previous_damage = faults.damage.take().filter(|damage| u64::from(intact_records) <= damage.record);
        let Some((&first_unreadable, slot)) = corrupted.first_key_value() else {
            faults.damage = previous_damage;
            return RecoveryReport { damage: previous_damage, ..RecoveryReport::default() };
        };
        let removed = u64::from(self.durable_count - first_unreadable);
        let unreadable = corrupted.len() as u64;
        let readable_after = removed - unreadable + previous_damage.map_or(0, |damage| damage.readable_after);
        faults.damage = Some(Damage { record: u64::from(first_unreadable), readable_after });
        let report =
            RecoveryReport { damage: faults.damage, torn, corrupt: unreadable - torn, lost: removed - torn, fault: slot.fault };
        self.truncate_to(first_unreadable as usize);
        report
    }

    /// Ends the replacement status once the node has started with the disk and written to it.
    pub(super) fn record_write_to_replacement(&mut self) {
        if let Some(faults) = self.faults.as_mut().filter(|faults| faults.replacement == ReplacementStatus::AwaitingWrite) {
            faults.replacement = ReplacementStatus::Established;
        }
    }

    /// Called at startup. Returns whether the disk is a replacement that is unwritten since the node first started with it.
    pub(crate) fn is_new_at_start(&mut self) -> bool {
        let Some(faults) = &mut self.faults else { return false };
        if faults.replacement == ReplacementStatus::AwaitingStart {
            faults.replacement = ReplacementStatus::AwaitingWrite;
        }
        faults.replacement == ReplacementStatus::AwaitingWrite
    }
}
