//! Snowflake ids, which combine a timestamp in ms, a worker number, and a sequence number within the millisecond (Twitter,
//! "Announcing Snowflake", 2010).

use super::high_water_mark::HighWaterMark;
use super::options::{Mistake, Options};
use quorate_engine::time::MILLISECOND;

const WORKER_BITS: u32 = 10;
const SEQUENCE_BITS: u32 = 12;
/// Worker numbers are node ids, so this also limits the number of nodes.
pub(super) const WORKERS_MAX: u32 = 1 << WORKER_BITS;
/// A node can issue at most this many ids in one millisecond.
const IDS_PER_MILLISECOND: u64 = 1 << SEQUENCE_BITS;
/// Timestamps count from 24 hours before the run starts, so that they stay positive even if a node's clock is behind.
const EPOCH_MS: i64 = -86_400_000;

/// Converts a wall-clock reading to ms since `EPOCH_MS`.
pub fn to_timestamp_ms(wall_ns: i64) -> u64 {
    let elapsed_ms = wall_ns.div_euclid(MILLISECOND.cast_signed()) - EPOCH_MS;
    elapsed_ms.max(0).cast_unsigned()
}

/// Nanoseconds until the wall clock reaches `timestamp_ms`. Returns at least 1.
pub(super) fn nanos_until(wall_ns: i64, timestamp_ms: u64) -> u64 {
    let target_ns = (timestamp_ms.cast_signed() + EPOCH_MS).saturating_mul(MILLISECOND.cast_signed());
    target_ns.saturating_sub(wall_ns).max(1).cast_unsigned()
}

/// Splits an id into (millisecond, worker number, sequence number).
pub fn split_id(id: u64) -> (u64, u64, u64) {
    let worker = (id >> SEQUENCE_BITS) & (u64::from(WORKERS_MAX) - 1);
    (id >> (WORKER_BITS + SEQUENCE_BITS), worker, id & (IDS_PER_MILLISECOND - 1))
}

/// One node's generator. It remembers the timestamp and the sequence number of the last id that it issued.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct SnowflakeGenerator {
    last_timestamp_ms: u64,
    last_sequence: u64,
}

/// Why no id can be issued now.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum WaitReason {
    /// The clock must reach this millisecond first.
    Clock(u64),
    /// The clock is past the high-water mark (the bound on timestamps that is kept on disk), so a higher mark must be logged.
    Disk,
}

impl SnowflakeGenerator {
    /// Resumes after a restart. Treats every id with a timestamp up to the durable high-water mark as already issued.
    pub(super) fn recovered(high_water_mark: &HighWaterMark) -> SnowflakeGenerator {
        SnowflakeGenerator { last_timestamp_ms: high_water_mark.durable, last_sequence: IDS_PER_MILLISECOND - 1 }
    }

    /// Issues the next id at wall-clock time `now_ms`, or returns the reason to wait.
    pub(super) fn next_id(
        &mut self,
        options: &Options,
        high_water_mark: &HighWaterMark,
        worker: u32,
        now_ms: u64,
    ) -> Result<u64, WaitReason> {
        // If the clock has stepped back, wait until it has caught up.
        if now_ms < self.last_timestamp_ms && options.mistake != Some(Mistake::IgnoresBackwardClockStep) {
            return Err(WaitReason::Clock(self.last_timestamp_ms));
        }
        let is_same_millisecond = now_ms == self.last_timestamp_ms;
        // If this millisecond's sequence numbers are exhausted, wait for the next millisecond.
        if is_same_millisecond && self.last_sequence + 1 == IDS_PER_MILLISECOND {
            return Err(WaitReason::Clock(now_ms + 1));
        }
        if now_ms > high_water_mark.durable {
            return Err(WaitReason::Disk);
        }
        self.last_timestamp_ms = now_ms;
        self.last_sequence = if is_same_millisecond { self.last_sequence + 1 } else { 0 };
        let worker = if options.mistake == Some(Mistake::SharedWorkerNumber) { worker / 2 } else { worker };
        Ok(now_ms << (WORKER_BITS + SEQUENCE_BITS) | u64::from(worker) << SEQUENCE_BITS | self.last_sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_splits_into_millisecond_worker_and_sequence() {
        let id = 5 << 22 | 3 << 12 | 7;
        assert_eq!(split_id(id), (5, 3, 7));
    }

    #[test]
    fn wall_clocks_before_the_start_convert_to_positive_milliseconds() {
        assert_eq!(to_timestamp_ms(-1), 86_399_999);
        assert_eq!(to_timestamp_ms(1_999_999), 86_400_001);
        assert_eq!(to_timestamp_ms(i64::MIN), 0);
        assert_eq!(nanos_until(0, 86_400_002), 2_000_000);
        assert_eq!(nanos_until(5_000_000, 86_400_002), 1);
    }
}
