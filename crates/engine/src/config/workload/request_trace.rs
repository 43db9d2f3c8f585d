//! Recorded requests that a population replays, and the service times and value sizes that they bring into a run.

use crate::base::collections::HashMap;
use crate::base::id::OpId;
use crate::base::time::Nanos;
use crate::base::wire::{Sink, ValueSize, Wire};

/// The rows of a recorded workload, stored by column. Each column is empty or has one entry for each row. The population draws
/// whatever the trace lacks, and stops after the last row.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RequestTrace {
    pub row_count: u32,
    /// Since the start of the population, at the recorded speed, in ascending order. Only an open loop uses them.
    pub times: Vec<Nanos>,
    pub operations: Vec<RecordedOperation>,
    pub keys: Vec<u32>,
    /// The sizes of the written values, in bytes.
    pub sizes: Vec<u32>,
    pub service_times: Vec<Nanos>,
    /// The speed of the replay, in millionths of the recorded speed. `None`: as recorded.
    pub speed_ppm: Option<u64>,
    /// The mean size of the written values, for log records and snapshots. `None` without `sizes`.
    pub mean_size: Option<ValueSize>,
    /// How a scenario refers to the rows if they are too many to list. The engine ignores it.
    pub reference: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecordedOperation {
    Read,
    Update,
    Remove,
}

impl RequestTrace {
    /// The time from the start of the population to this row, at the speed of the replay.
    pub fn offset(&self, row: usize) -> Option<Nanos> {
        self.times.get(row).map(|time| self.at_speed(*time))
    }

    /// The number of rows that are due within `length` of the start of the population. Rows without times count in full.
    pub fn rows_within(&self, length: Nanos) -> usize {
        match self.times.is_empty() {
            true => self.row_count as usize,
            false => self.times.partition_point(|time| self.at_speed(*time) < length),
        }
    }

    fn at_speed(&self, time: Nanos) -> Nanos {
        let scale = |speed_ppm| Nanos::try_from(u128::from(time) * 1_000_000 / u128::from(speed_ppm)).unwrap_or(Nanos::MAX);
        self.speed_ppm.map_or(time, scale)
    }
}

/// The service times and sizes of the rows that a run has replayed so far.
#[derive(Clone, Default, Debug)]
pub(crate) struct RecordedCosts {
    /// By operation, or [`NOT_RECORDED`].
    service_times: Vec<Nanos>,
    /// By the value that a row has written.
    sizes: HashMap<u64, u32>,
}

const NOT_RECORDED: Nanos = Nanos::MAX;

impl RecordedCosts {
    pub(crate) fn add_service_time(&mut self, operation: OpId, service_time: Nanos) {
        self.service_times.resize(operation.index(), NOT_RECORDED);
        self.service_times.push(service_time);
    }

    pub(crate) fn service_time(&self, operation: OpId) -> Option<Nanos> {
        self.service_times.get(operation.index()).copied().filter(|time| *time != NOT_RECORDED)
    }

    /// Gives this size to the value that the request writes.
    pub(crate) fn add_size(&mut self, request: &impl Wire, size: u32) {
        self.sizes.extend(super::written_value(request).map(|value| (value, size)));
    }

    #[inline]
    pub(crate) fn has_sizes(&self) -> bool {
        !self.sizes.is_empty()
    }

    /// The length of `content` in bytes. A value that no row has written has the size `unrecorded`, and a value within a cached
    /// encoding has the size `mean`.
    #[cold]
    #[inline(never)]
    pub(crate) fn wire_len(&self, content: &impl Wire, unrecorded: ValueSize, mean: ValueSize) -> u64 {
        let ValueFinder { values, hidden_count, .. } = ValueFinder::scan(content);
        let sizes = values.iter().map(|value| u64::from(self.sizes.get(value).copied().unwrap_or(unrecorded.bytes())));
        ValueSize::new(0).wire_len(content) + sizes.sum::<u64>() + hidden_count * u64::from(mean.bytes())
    }
}

/// Collects the clients' values in an encoding. [`Sink::count_values`] directly follows the values that it declares.
#[derive(Default)]
pub(super) struct ValueFinder {
    /// The `u64`s since the last declaration or cached encoding.
    candidates: Vec<u64>,
    pub(super) values: Vec<u64>,
    hidden_count: u64,
}

impl ValueFinder {
    pub(super) fn scan(content: &impl Wire) -> ValueFinder {
        let mut finder = ValueFinder::default();
        content.encode(&mut finder);
        finder
    }
}

impl Sink for ValueFinder {
    fn u8(&mut self, _: u8) {}

    fn u32(&mut self, _: u32) {}

    fn u64(&mut self, value: u64) {
        self.candidates.push(value);
    }

    fn bytes(&mut self, _: &[u8]) {}

    fn add_size_and_digest(&mut self, _: u64, _: u64) {
        self.candidates.clear();
    }

    fn count_values(&mut self, count: u64) {
        match self.candidates.len().checked_sub(count as usize) {
            Some(first) => self.values.extend_from_slice(&self.candidates[first..]),
            None => self.hidden_count += count,
        }
        self.candidates.clear();
    }
}
