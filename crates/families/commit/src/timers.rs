//! Multiplexes any number of logical timers, such as one timeout per transaction, onto a single timer of the simulation engine.

use crate::TxId;
use quorate::deadlines::Deadlines;
use quorate::prelude::*;
use quorate_engine::internal::name_timeout;

/// The single engine timer that drives a node's [`TimerQueue`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// The earliest deadline in the queue has been reached.
    Deadline,
}

/// The logical timers of all commit protocols. Each protocol uses a subset. Simultaneous timers fire in declaration order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TimerId {
    /// The coordinator has timed out waiting for votes, for precommits, or for another node's decision.
    CoordinatorTimeout(TxId),
    /// Paxos Commit: the leader has timed out waiting for votes or acceptors, and starts a higher ballot.
    BallotTimeout(TxId),
    /// Two-phase commit: the coordinator has timed out waiting for acknowledgements.
    ResendDecision(TxId),
    /// A participant has timed out waiting for the decision, and asks other nodes for the decision.
    DecisionTimeout(TxId),
    /// Three-phase commit: the leader of a termination attempt has timed out waiting for responses.
    AttemptTimeout(TxId),
    /// A participant has timed out waiting for locks, and votes no.
    LockTimeout(TxId),
    /// Two-phase commit: a participant stops waiting for the decision and commits or aborts on its own.
    DecideHeuristically(TxId),
    /// The back-off has elapsed, and the node retries the aborted operation.
    Retry(OpId),
}

/// The pending logical timers of one node. Deadlines are in ns on the node's elapsed (monotonic) clock.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct TimerQueue {
    deadlines: Deadlines<TimerId>,
}

impl TimerQueue {
    /// Schedules `timer` to fire after `delay`, replacing any earlier deadline for that timer.
    pub fn set<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, timer: TimerId, delay: Nanos) {
        self.deadlines.set(ctx, timer, delay);
        self.deadlines.arm(ctx, Timer::Deadline);
    }

    pub fn cancel<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, timer: TimerId) {
        if self.deadlines.cancel(timer) {
            self.deadlines.arm(ctx, Timer::Deadline);
        }
    }

    pub fn cancel_participant_timers<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, tx: TxId) {
        for timer in [TimerId::DecisionTimeout(tx), TimerId::DecideHeuristically(tx), TimerId::LockTimeout(tx)] {
            self.cancel(ctx, timer);
        }
    }

    /// Removes and returns the timers with the earliest deadline. Call this when the engine timer fires.
    pub fn take_due<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>) -> Vec<TimerId> {
        let expired = self.deadlines.earliest().map(|earliest| self.deadlines.take_due(earliest));
        self.deadlines.arm(ctx, Timer::Deadline);
        expired.iter().flatten().for_each(|timer| name_timeout(ctx, || Some(operation_and_name(*timer))));
        expired.unwrap_or_default()
    }
}

fn operation_and_name(timer: TimerId) -> (OpId, &'static str) {
    match timer {
        TimerId::CoordinatorTimeout(tx) => (tx.operation, "CoordinatorTimeout"),
        TimerId::BallotTimeout(tx) => (tx.operation, "BallotTimeout"),
        TimerId::ResendDecision(tx) => (tx.operation, "ResendDecision"),
        TimerId::DecisionTimeout(tx) => (tx.operation, "DecisionTimeout"),
        TimerId::AttemptTimeout(tx) => (tx.operation, "AttemptTimeout"),
        TimerId::LockTimeout(tx) => (tx.operation, "LockTimeout"),
        TimerId::DecideHeuristically(tx) => (tx.operation, "DecideHeuristically"),
        TimerId::Retry(operation) => (operation, "Retry"),
    }
}
