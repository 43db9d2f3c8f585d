//! A node's disk: an append-only log of records. A record is durable once a forced write (`fsync`) that covers it has completed.
//! A crash loses all other records, except possibly a prefix of their bytes. No other state of a node survives a crash.
//!
//! The log is an array of slots with known boundaries, like a journal of sector-aligned records, so an unreadable record does not
//! hide later records. Without a second copy, recovery cannot tell whether an unreadable last record was corrupted after it
//! became durable or was torn by the crash. A later readable record proves corruption (R. Alagappan, A. Ganesan et al.,
//! "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018; the extended version in ACM Transactions on Storage 14(3)
//! has the proof). Recovery therefore reports a [`Damage`] and leaves the decision to the actor.
//!
//! Records are encoded to bytes only if a fault affects them.

mod faults;
mod frame;
mod queue;
pub mod reclaim;
#[cfg(test)]
mod tests;

use crate::base::time::{Nanos, Time};
use crate::base::wire::{ValueSize, Wire};
use faults::{CorruptedSlot, DiskFaults};
pub use frame::FRAME_BYTES;
pub(crate) use frame::frame_bytes;
pub(crate) use queue::{PendingSync, SyncQueue};
use reclaim::Reclaimed;
pub use reclaim::Retention;
use std::hash::{Hash, Hasher};

/// The unreadable records that recovery found in a log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Damage {
    /// The zero-based index of the first record with a wrong checksum.
    pub record: u64,
    /// The number of readable records after `record`. If 0, the record is either torn or corrupted, and recovery cannot tell
    /// which. Otherwise the record is corrupted.
    pub readable_after: u64,
}

/// A node's log, and the queue of its forced writes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Disk<R> {
    records: Vec<R>,
    /// The number of durable records. Invariant: `durable_count <= records.len()`.
    durable_count: u32,
    /// The number of forced writes requested so far. Also the counter for drawing their random durations.
    syncs_requested: u32,
    /// The number of forced writes in progress.
    syncs_pending: u32,
    /// The number of random draws that faults have made for this disk.
    fault_draw_count: u32,
    /// The kind of disk: an index into the world's list of kinds, where 0 is the default.
    pub(crate) kind: u32,
    value_size: ValueSize,
    /// The size of the records, including their frames.
    bytes: u64,
    /// The pending forced writes. Allocated on first use, so disks with instant writes have no queue.
    queue: Option<Box<SyncQueue>>,
    /// Allocated on first use, so that fault-free disks stay small.
    faults: Option<Box<DiskFaults>>,
    /// Only disks with a capacity need this.
    reclaimed: Option<Box<Reclaimed>>,
}

impl<R: Wire> Disk<R> {
    /// An empty disk of the default kind.
    pub(crate) fn new(value_size: ValueSize) -> Disk<R> {
        Disk {
            records: Vec::new(),
            durable_count: 0,
            syncs_requested: 0,
            syncs_pending: 0,
            fault_draw_count: 0,
            kind: 0,
            value_size,
            bytes: 0,
            queue: None,
            faults: None,
            reclaimed: None,
        }
    }

    /// The number of the next record: the count of recovered records plus those appended since the node last started.
    pub(crate) fn appended_count(&self) -> u64 {
        self.wiped_records() + self.records.len() as u64
    }

    fn wiped_records(&self) -> u64 {
        self.faults.as_ref().map_or(0, |faults| faults.wiped_records)
    }

    /// Appends a record of `bytes` bytes, including its header. Returns `false` and appends nothing if the disk is full.
    pub(crate) fn append(&mut self, record: R, bytes: u64, capacity: Option<u64>) -> bool {
        let (is_full, exempt_bytes) = self.faults.as_ref().map_or((false, 0), |faults| (faults.full, faults.exempt_bytes));
        let bytes_after = self.bytes + bytes;
        let used_bytes = || bytes_after - self.reclaimed.as_ref().map_or(0, |reclaimed| reclaimed.bytes);
        let exceeds_capacity = capacity.is_some_and(|capacity| used_bytes() > capacity.saturating_add(exempt_bytes));
        if exceeds_capacity {
            self.faults.get_or_insert_default().out_of_space = true;
        }
        if is_full || exceeds_capacity {
            return false;
        }
        self.bytes = bytes_after;
        self.records.push(record);
        true
    }

    pub(crate) fn set_initial_records(&mut self, records: Vec<R>) {
        self.bytes = records.iter().map(|record| frame_bytes(record, self.value_size)).sum();
        self.durable_count = records.len() as u32;
        self.records = records;
    }

    /// Registers a request for a forced write. Returns the index of its random draw.
    pub(crate) fn start_sync(&mut self) -> u32 {
        self.syncs_pending += 1;
        self.syncs_requested = self.syncs_requested.wrapping_add(1);
        self.syncs_requested.wrapping_sub(1)
    }

    /// The queue of forced writes, created if necessary.
    pub(crate) fn queue(&mut self) -> &mut SyncQueue {
        self.queue.get_or_insert_with(|| Box::new(SyncQueue::new()))
    }

    pub(crate) fn wait_times(&self, now: Time) -> impl Iterator<Item = Nanos> + '_ {
        self.queue.iter().flat_map(move |queue| queue.wait_times(now))
    }

    pub(crate) fn existing_queue(&mut self) -> Option<&mut SyncQueue> {
        self.queue.as_deref_mut()
    }

    /// Completes a forced write that covers the first `upto` records since the last start.
    pub(crate) fn complete_sync(&mut self, upto: u64) {
        self.syncs_pending -= 1;
        // Records wiped since the request stay lost.
        let covered = upto.saturating_sub(self.wiped_records());
        debug_assert!(
            covered <= self.records.len() as u64,
            "a forced write covers {covered} records, but the log has {}",
            self.records.len()
        );
        self.durable_count = self.durable_count.max(covered as u32);
        if covered > 0 {
            self.record_write_to_replacement();
        }
    }

    pub(crate) fn has_pending_syncs(&self) -> bool {
        self.syncs_pending > 0
    }

    pub(crate) fn durable_count(&self) -> usize {
        self.durable_count as usize
    }

    /// The durable records from index `start` on, excluding a torn record.
    #[inline]
    pub(crate) fn durable_since(&self, start: usize) -> &[R] {
        let intact = self.durable_count as usize - usize::from(self.has_torn_tail());
        &self.records[start.min(intact)..intact]
    }

    pub(crate) fn unsynced_bytes(&self) -> u64 {
        self.records[self.durable_count as usize..].iter().map(|record| frame_bytes(record, self.value_size)).sum()
    }

    /// Simulates a crash, in which only the first `kept_bytes` bytes of the unsynced records survive. Returns the number of lost
    /// records and the number of interrupted forced writes.
    pub(crate) fn crash(&mut self, kept_bytes: u64, fault: Option<usize>) -> (u64, u64) {
        let (mut complete_bytes, mut survivors) = (0, self.durable_count as usize);
        let partial_bytes = loop {
            let Some(record) = self.records.get(survivors) else { break 0 };
            let size = frame_bytes(record, self.value_size);
            if complete_bytes + size > kept_bytes {
                break kept_bytes - complete_bytes;
            }
            complete_bytes += size;
            survivors += 1;
        };
        let lost = self.records.len() - survivors;
        if partial_bytes > 0 {
            let mut bytes = frame::encode_frame(&self.records[survivors], self.value_size);
            bytes.truncate(partial_bytes as usize);
            self.faults.get_or_insert_default().corrupted.insert(survivors as u32, CorruptedSlot { bytes, fault });
            survivors += 1;
        }
        self.truncate_to(survivors);
        self.queue.iter_mut().for_each(|queue| queue.clear());
        (lost as u64, u64::from(std::mem::take(&mut self.syncs_pending)))
    }

    /// Truncates the log to `count` records and marks them as durable.
    fn truncate_to(&mut self, count: usize) {
        self.bytes -= self.records[count..].iter().map(|record| frame_bytes(record, self.value_size)).sum::<u64>();
        self.records.truncate(count);
        self.reclaimed.iter_mut().for_each(|reclaimed| reclaimed.truncate_to(count));
        self.durable_count = count as u32;
    }

    /// Takes the records out, or puts them back. The disk must not be used in between.
    pub(crate) fn swap_records(&mut self, records: &mut Vec<R>) {
        std::mem::swap(&mut self.records, records);
    }

    /// All records in the log, durable or not, as they were appended: corruption is not applied.
    pub(crate) fn records(&self) -> &[R] {
        &self.records
    }
}

/// Hashes the state that the model checker compares: the content, but not the disk's history, its speed or derived values.
impl<R: Hash> Hash for Disk<R> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.records, self.durable_count, &self.faults).hash(state);
    }
}

/// Sums over the forced writes that one disk has started.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct DiskLoad {
    pub writes: u64,
    pub busy: Nanos,
    pub waited: Nanos,
    /// The duration of the longest write.
    pub longest: Nanos,
}
