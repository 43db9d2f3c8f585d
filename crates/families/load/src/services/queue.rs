//! The requests that wait for a worker.

use super::options::{Discipline, ServiceOptions};
use super::server::Task;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Queue {
    /// In the order of service.
    tasks: ChunkMap<(u32, u64), Task>,
}

impl Queue {
    pub(super) fn len(&self) -> usize {
        self.tasks.len()
    }

    pub(super) fn push(&mut self, discipline: Discipline, task: Task) {
        let rank = match discipline {
            Discipline::Fifo | Discipline::Codel => (0, task.id),
            Discipline::Lifo => (0, u64::MAX - task.id),
            Discipline::Priority => (task.work.key, task.id),
        };
        self.tasks.insert(rank, task);
    }

    pub(super) fn pop(&mut self) -> Option<Task> {
        self.tasks.pop_first().map(|(_, task)| task)
    }

    pub(super) fn pop_excess(&mut self, limit: usize) -> Option<Task> {
        if self.len() > limit { self.tasks.pop_last().map(|(_, task)| task) } else { None }
    }
}

/// Controlled delay, in folly's form for servers. A burst drains within an interval; a queue that does not is overload.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Codel {
    interval_end: Nanos,
    wait_min: Nanos,
    is_overloaded: bool,
}

impl Codel {
    /// Records the wait of a request that leaves the queue, and decides whether to shed it.
    pub(super) fn sheds(&mut self, options: &ServiceOptions, now: Nanos, wait: Nanos) -> bool {
        if now > self.interval_end {
            let is_overloaded = self.wait_min > options.codel_target;
            *self = Codel { interval_end: now + options.codel_interval, wait_min: wait, is_overloaded };
            return false;
        }
        self.wait_min = self.wait_min.min(wait);
        self.is_overloaded && wait > 2 * options.codel_target
    }
}
