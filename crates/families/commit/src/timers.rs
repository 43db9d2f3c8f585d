//! Multiplexes any number of logical timers, such as one timeout per transaction, onto a single timer of the simulation engine.

use crate::TxId;
use quorate::deadlines::Deadlines;
use quorate::prelude::*;
use quorate_engine::waits::{name_timeout, start_timeout};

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

/// The answer that a timer waits for.
#[derive(Clone, Copy)]
pub(crate) enum Awaited {
    /// No other node takes part, so the wait says nothing about the network.
    Own,
    First,
    /// The answer to a repeat or an inquiry.
    Repeated,
}

impl Awaited {
    pub(crate) fn first(involves_peers: bool) -> Awaited {
        if involves_peers { Awaited::First } else { Awaited::Own }
    }
}

/// The pending logical timers of one node. Deadlines are in ns on the node's elapsed (monotonic) clock.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct TimerQueue {
    deadlines: Deadlines<TimerId>,
    /// Measures the time from this node's vote to the decision, which includes the waits of the slowest participant.
    decisions: Resends<TxId>,
    /// Measures the time that this node waits for the answers to a decision or a precommit.
    answers: Resends<TxId>,
}

impl TimerQueue {
    /// Schedules `timer` to fire after `delay`, replacing any earlier deadline for that timer.
    pub fn set<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, timer: TimerId, delay: Nanos) {
        let (operation, name) = operation_and_name(timer);
        start_timeout(ctx, operation, name);
        report_backoff(ctx, timer, 1);
        self.deadlines.set(ctx, timer, delay);
        self.deadlines.arm(ctx, Timer::Deadline);
    }

    /// The delay for a timer after which the node repeats a message or asks for one: `least`, or longer if `adaptive-resend` has
    /// measured longer waits. Cancelling the timer ends the measurement.
    pub(crate) fn adapt<A: Actor>(&mut self, ctx: &mut Context<'_, A>, timer: TimerId, least: Nanos, awaited: Awaited) -> Nanos {
        let Some((waits, tx)) = self.measured(timer) else { return least };
        match awaited {
            Awaited::Own => return least,
            Awaited::First => waits.sent(ctx, ctx.node(), tx, least),
            Awaited::Repeated => waits.repeated(ctx, ctx.node(), tx, least),
        }
        waits.timeout(ctx, ctx.node(), least)
    }

    pub(crate) fn set_adaptive<A: Actor<Timer = Timer>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        timer: TimerId,
        least: Nanos,
        awaited: Awaited,
    ) {
        let delay = self.adapt(ctx, timer, least, awaited);
        self.set(ctx, timer, delay);
    }

    fn measured(&mut self, timer: TimerId) -> Option<(&mut Resends<TxId>, TxId)> {
        match timer {
            TimerId::DecisionTimeout(tx) => Some((&mut self.decisions, tx)),
            TimerId::ResendDecision(tx) | TimerId::CoordinatorTimeout(tx) => Some((&mut self.answers, tx)),
            _ => None,
        }
    }

    pub fn cancel<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, timer: TimerId) {
        if let Some((waits, tx)) = self.measured(timer) {
            waits.answered(ctx, ctx.node(), tx);
        }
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
        for &timer in expired.iter().flatten() {
            name_timeout(ctx, || Some(operation_and_name(timer)));
            report_backoff(ctx, timer, 0);
        }
        expired.unwrap_or_default()
    }
}

fn report_backoff<A: Actor>(ctx: &mut Context<'_, A>, timer: TimerId, count: usize) {
    if let TimerId::Retry(operation) = timer {
        ctx.report_backoff("backoff", (ctx.node(), ctx.restarts(), operation), count);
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
