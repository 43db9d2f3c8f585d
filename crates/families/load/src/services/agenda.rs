//! Any number of pending alarms on one timer of the engine.

use super::Ctx;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Alarm {
    Processed { task: u64 },
    Timeout { call: u64, attempt: u32 },
    Retry { call: u64 },
    Hedge { call: u64 },
    Readmit { edge: usize, replica: usize },
    Sweep { edge: usize },
    Reconnect { callee: NodeId },
    Drain,
    ReportLoad,
    ReportUsage,
    DecideScale,
    Scale { replicas: u32 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) struct Wake;

/// The time of an alarm, and a number that orders alarms of the same time.
pub(super) type AlarmId = (Nanos, u64);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Agenda {
    /// The monotonic clock in the current handler.
    pub(super) now: Nanos,
    alarms: ChunkMap<AlarmId, Alarm>,
    added_count: u64,
    armed_for: Option<Nanos>,
}

impl Agenda {
    pub(super) fn read_clock(&mut self, ctx: &mut Ctx<'_>) {
        self.now = self.now.max(ctx.monotonic_clock());
    }

    /// A timer proves that its time has come, even if rounding leaves a drifting clock just before it.
    pub(super) fn timer_fired(&mut self) {
        self.now = self.now.max(self.armed_for.take().unwrap_or(0));
    }

    pub(super) fn add(&mut self, delay: Nanos, alarm: Alarm) -> AlarmId {
        self.added_count += 1;
        let id = (self.now.saturating_add(delay), self.added_count);
        self.alarms.insert(id, alarm);
        id
    }

    pub(super) fn cancel(&mut self, id: Option<AlarmId>) {
        if let Some(id) = id {
            self.alarms.remove(&id);
        }
    }

    pub(super) fn pop_due(&mut self) -> Option<Alarm> {
        self.alarms.first_entry().filter(|first| first.key().0 <= self.now).map(|first| first.remove())
    }

    /// No alarm may be due.
    pub(super) fn arm(&mut self, ctx: &mut Ctx<'_>) {
        let next = self.alarms.first_key_value().map(|((time, _), _)| *time);
        if std::mem::replace(&mut self.armed_for, next) != next {
            match next {
                Some(time) => ctx.set_timer(Wake, time - self.now),
                None => ctx.cancel_timer(Wake),
            }
        }
    }
}
