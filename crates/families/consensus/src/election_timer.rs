//! The election timeouts of Raft and Multi-Paxos, with the options `candidate-backoff` and `keep-backoff`.

use quorate::candidate_backoff::CandidateBackoff;
use quorate_engine::collections::ChunkSet;
use quorate_engine::{Actor, Context, Nanos, NodeId};

/// The options that decide how long an election timer may run.
#[derive(Clone, Copy)]
pub(crate) struct ElectionTimeouts {
    /// The longest timeout without backoff.
    pub(crate) max: Nanos,
    pub(crate) has_backoff: bool,
    /// The value of `keep-backoff`.
    pub(crate) keeping_time: Nanos,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct ElectionTimer {
    backoff: CandidateBackoff,
    /// While the server backs off: the candidates that it has supported since its own attempt failed.
    supported: Option<ChunkSet<NodeId>>,
    /// In Multi-Paxos: the candidates that have restarted the timer since the server last had a leader.
    postponed_by: Option<ChunkSet<NodeId>>,
    /// The value of `keep-backoff`.
    keeping_time: Nanos,
    /// When the backoff ends, on the monotonic clock, if the server has found a leader since its last failed attempt.
    kept_until: Option<Nanos>,
}

impl ElectionTimer {
    pub(crate) fn new(timeouts: ElectionTimeouts) -> ElectionTimer {
        let ElectionTimeouts { has_backoff, keeping_time, .. } = timeouts;
        ElectionTimer { backoff: CandidateBackoff::new(has_backoff), keeping_time, ..ElectionTimer::default() }
    }

    pub(crate) fn with_postpone_once(self, is_on: bool) -> ElectionTimer {
        ElectionTimer { postponed_by: is_on.then(ChunkSet::new), ..self }
    }

    pub(crate) fn has_backoff(&self) -> bool {
        self.backoff.is_on()
    }

    #[inline]
    pub(crate) fn scale(&self, timeout: Nanos) -> Nanos {
        if self.supported.is_some() { self.backoff.scale(timeout) } else { timeout }
    }

    /// Notes that a rival or a late answer has spoiled this server's own attempt in `round`.
    pub(crate) fn note_contention(&mut self, round: u64) {
        self.backoff.note_contention(round);
        self.kept_until = None;
        self.supported = self.has_backoff().then(ChunkSet::new);
    }

    /// Notes a vote or a promise, and returns whether it restarts the timer. A candidate that hears nobody never backs off, so it
    /// could otherwise postpone the longer timeouts of all others for ever.
    pub(crate) fn support(&mut self, candidate: NodeId) -> bool {
        self.supported.as_mut().or(self.postponed_by.as_mut()).is_none_or(|candidates| candidates.insert(candidate))
    }

    /// Call this when the server leads or follows a leader.
    #[inline]
    pub(crate) fn end_backoff<A: Actor>(&mut self, ctx: &mut Context<'_, A>) {
        if let Some(candidates) = &mut self.postponed_by {
            candidates.clear();
        }
        let Some(supported) = &mut self.supported else { return };
        if self.keeping_time == 0 {
            return self.reset_backoff();
        }
        supported.clear();
        self.kept_until.get_or_insert_with(|| ctx.monotonic_clock().saturating_add(self.keeping_time));
    }

    /// With `keep-backoff`, call this before [`ElectionTimer::scale`].
    #[inline]
    pub(crate) fn expire_backoff<A: Actor>(&mut self, ctx: &mut Context<'_, A>) {
        if self.kept_until.is_some_and(|until| ctx.monotonic_clock() >= until) {
            self.reset_backoff();
        }
    }

    fn reset_backoff(&mut self) {
        self.supported = None;
        self.kept_until = None;
        self.backoff.reset();
    }
}
