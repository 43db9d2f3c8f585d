//! Adds up the time for which a protocol's options made work wait, so that a report can name them.

use crate::base::collections::ChunkMap;
use crate::base::time::{Nanos, Time};

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Stall {
    /// The number of waits that have ended.
    pub count: u64,
    pub total_ns: u128,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Backlog {
    since: Time,
    length: u64,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Stalls {
    pub by_option: ChunkMap<&'static str, Stall>,
    /// The waits before repeats that an adaptive timeout has made longer than configured.
    pub stretched: Stall,
    /// Whether an operation has been retried after a [backoff](crate::Context::report_backoff).
    pub has_retried: bool,
    /// By the option and the hash of the queue's key. None is empty.
    backlogs: ChunkMap<(&'static str, u64), Backlog>,
}

impl Stalls {
    #[inline]
    pub(crate) fn has_backlog(&self) -> bool {
        !self.backlogs.is_empty()
    }

    /// Returns the number of waits that have ended.
    pub(crate) fn set_backlog(&mut self, option: &'static str, queue: u64, length: u64, now: Time) -> u64 {
        let previous = match length {
            0 => self.backlogs.remove(&(option, queue)),
            _ => self.backlogs.insert((option, queue), Backlog { since: now, length }),
        };
        let Some(previous) = previous else { return 0 };
        let stall = self.by_option.entry(option).or_default();
        let ended_count = previous.length.saturating_sub(length);
        stall.count += ended_count;
        stall.total_ns += u128::from(previous.length) * u128::from(now.since(previous.since));
        ended_count
    }

    pub(crate) fn add_stretched(&mut self, wait: Nanos) {
        self.stretched.count += 1;
        self.stretched.total_ns += u128::from(wait);
    }
}
