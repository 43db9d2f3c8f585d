//! The election timeouts of Raft and Multi-Paxos, with the options `candidate-backoff`, `keep-backoff` and `postpone-once`.

use quorate::candidate_backoff::CandidateBackoff;
use quorate::options::{Default as DefaultValue, Field, FieldKind};
use quorate_engine::collections::ChunkSet;
use quorate_engine::time::SECOND;
use quorate_engine::{Actor, Context, Nanos, NodeId};

pub(crate) const KEEP_BACKOFF: Field = Field {
    name: "keep-backoff",
    kind: FieldKind::Duration(0, 3_600 * SECOND),
    default: DefaultValue::Duration(0),
    doc: "How long a server keeps its doubled election timeouts after it has found a leader. That protects a new leader on slow \
          or lossy links, but the server notices a failure later during this time.",
};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct ElectionTimer {
    backoff: CandidateBackoff,
    /// While the server backs off: the candidates that it has supported since its own attempt failed.
    supported: Option<ChunkSet<NodeId>>,
    /// With `postpone-once`: the candidates that have restarted the timer since the server last had a leader.
    postponed_by: Option<ChunkSet<NodeId>>,
    /// The value of `keep-backoff`.
    keeping_time: Nanos,
    /// When the backoff ends, on the monotonic clock, if the server has found a leader since its last failed attempt.
    kept_until: Option<Nanos>,
}

impl ElectionTimer {
    pub(crate) fn of<A: Actor>(ctx: &Context<'_, A>) -> ElectionTimer {
        ElectionTimer { backoff: CandidateBackoff::of(ctx), ..ElectionTimer::default() }
    }

    pub(crate) fn with_postpone_once(self, is_on: bool) -> ElectionTimer {
        ElectionTimer { postponed_by: is_on.then(ChunkSet::new), ..self }
    }

    pub(crate) fn keeping_backoff(self, keeping_time: Nanos) -> ElectionTimer {
        ElectionTimer { keeping_time, ..self }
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
