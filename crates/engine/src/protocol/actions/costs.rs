//! Checks of cost: what a protocol may send and force. They run only if the scenario expects them.

use super::Step;
use crate::base::id::{NodeId, OpId};
use crate::base::time::Nanos;
use crate::protocol::actor::Actor;
use crate::protocol::context::Context;
use crate::protocol::finding::Finding;

/// A check of cost. All protocols use these names, and each states its own limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cost {
    /// The number of messages, and their recipients.
    Messages,
    /// The sizes of messages and records.
    Bytes,
    /// Records and forced writes.
    Syncs,
    /// The time before a node repeats a message or an attempt.
    Retries,
    /// The rate of heartbeats and other periodic messages.
    Idle,
    /// Waits that the protocol does not need.
    Delays,
    /// How long a node may wait at most before it repeats a message or an attempt.
    Waits,
}

impl Cost {
    /// In the order of their declaration.
    pub(crate) const ALL: [Cost; 7] =
        [Cost::Messages, Cost::Bytes, Cost::Syncs, Cost::Retries, Cost::Idle, Cost::Delays, Cost::Waits];

    /// The name in scenarios and reports.
    pub const fn name(self) -> &'static str {
        match self {
            Cost::Messages => "no-extra-messages",
            Cost::Bytes => "no-extra-bytes",
            Cost::Syncs => "no-extra-syncs",
            Cost::Retries => "no-early-retries",
            Cost::Idle => "no-extra-idle-traffic",
            Cost::Delays => "no-extra-delays",
            Cost::Waits => "no-late-retries",
        }
    }
}

/// States what a protocol may cost. One value watches all nodes of a run, and no actor sees it.
pub trait CostModel<A: Actor>: 'static {
    /// Notes an event at `step.node`, and judges it with [`Audit::judge`].
    fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, audit: &mut Audit);
}

/// An input of a node, before its handler runs, or one of the handler's effects, in their order.
#[non_exhaustive]
pub enum CostEvent<'a, A: Actor> {
    /// Input: a message from this sender.
    Received(NodeId, &'a A::Message),
    /// Input: a client's request.
    Request(OpId, &'a A::Request),
    /// Input: a timer fires.
    Timer(A::Timer),
    /// Input: a forced write has made this record durable. [`CostEvent::Synced`] follows.
    Durable(&'a A::Record),
    /// Input: a forced write has ended.
    Synced,
    /// Input: the node restarts, and has forgotten all that is not on its disk.
    Restart,
    /// A message to this recipient, which may be the sender itself. It may still be lost.
    Sent(NodeId, &'a A::Message),
    /// A response to a client.
    Replied(OpId, &'a A::Response),
    /// The node appends a record to its log.
    Appended(&'a A::Record),
    /// The node requests a forced write.
    Sync,
    /// The node reports a fact.
    Fact(&'a A::Fact),
    /// The node arms a timer, which fires after at most so many ns on its own clock.
    TimerSet(A::Timer, Nanos),
    /// The run ends. This happens once, at node 0.
    End,
}

impl<A: Actor> Clone for CostEvent<'_, A> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<A: Actor> Copy for CostEvent<'_, A> {}

/// Collects the judgements of a [`CostModel`].
#[derive(Debug)]
pub struct Audit {
    pub(crate) is_calm: bool,
    pub(crate) has_exact_clocks: bool,
    pub(crate) has_punctual_timers: bool,
    /// The expected checks, each with the number of cases that it has judged.
    pub(crate) cases: Vec<(&'static str, u64)>,
    /// The index in `cases` of each of [`Cost::ALL`].
    pub(crate) positions: [Option<usize>; Cost::ALL.len()],
    /// The checks that the current event violates, each with its reason.
    pub(crate) failures: Vec<(&'static str, String)>,
}

impl Audit {
    /// Counts a case of a check, unless `result` is `None`. An error completes a sentence about the event, such as
    /// "n1 sends MESSAGE to n2, but …". A check without any case has not held.
    pub fn judge(&mut self, cost: Cost, result: impl Into<Option<Result<(), String>>>) {
        let expected = self.positions[cost as usize].map(|position| &mut self.cases[position]);
        if let (Some((name, count)), Some(result)) = (expected, result.into()) {
            *count += 1;
            if let Err(reason) = result {
                self.failures.push((*name, reason));
            }
        }
    }

    pub(crate) fn findings(&self) -> Vec<Finding> {
        let reason = match (self.is_calm, self.has_exact_clocks) {
            (false, _) => "the run has no case for this check; some rules of cost apply only without faults, loss and duplicates",
            (true, false) => "the run has no case for this check; rules about time apply only if no clock drifts",
            (true, true) => "the run has no case for this check",
        };
        let finding = |count| if count == 0 { Finding::nothing_seen(reason) } else { Finding::default() };
        self.cases.iter().map(|&(check, count)| Finding { check, cases: Some(count), ..finding(count) }).collect()
    }

    /// Whether the run has no faults, its links neither lose, duplicate nor corrupt messages, and no queue has overflowed so far.
    /// A fault with a trigger counts once that has fired. Messages may still be late, and overtake each other.
    pub fn is_calm(&self) -> bool {
        self.is_calm
    }

    /// Whether no clock drifts. Otherwise, a timer may fire early in true time.
    pub fn has_exact_clocks(&self) -> bool {
        self.has_exact_clocks
    }

    /// Whether no timer can fire late in true time: no clock drifts, and no node is paused or waits for its processor.
    pub fn has_punctual_timers(&self) -> bool {
        self.has_punctual_timers
    }
}

type NewModel<A> = fn() -> Box<dyn CostModel<A>>;

/// The value of [`Actor::COST_CHECKS`].
pub struct CostChecks<A: Actor> {
    checks: &'static [(Cost, &'static str)],
    pub(crate) new_model: Option<NewModel<A>>,
}

impl<A: Actor> CostChecks<A> {
    /// A protocol that states no costs.
    pub const NONE: CostChecks<A> = CostChecks { checks: &[], new_model: None };

    /// The checks that the model `M` judges, each with a summary of its limits for help texts.
    pub const fn of<M: CostModel<A> + Default>(checks: &'static [(Cost, &'static str)]) -> CostChecks<A> {
        CostChecks { checks, new_model: Some(|| Box::new(M::default())) }
    }

    /// The checks and their summaries.
    pub const fn checks(&self) -> &'static [(Cost, &'static str)] {
        self.checks
    }
}

/// Whether any protocol can have a check of cost with this name.
pub fn is_cost_name(name: &str) -> bool {
    Cost::ALL.iter().any(|cost| cost.name() == name)
}

/// Whether the run judges [`Cost::Waits`]. A search does not.
pub fn judges_waits<A: Actor>(ctx: &Context<'_, A>) -> bool {
    ctx.run.settings.expected_costs.contains(&Cost::Waits.name()) && !ctx.choices.is_exploring()
}

/// Counts a case of [`Cost::Waits`] that only the handler sees. An error completes a sentence that begins with the node.
pub fn judge_wait<A: Actor>(ctx: &mut Context<'_, A>, result: Result<(), String>) {
    ctx.observations.judged_waits.push((ctx.node, result));
}

/// Whether the effects that follow belong to a new call of a handler.
pub fn starts_handler<A: Actor>(event: CostEvent<'_, A>) -> bool {
    matches!(
        event,
        CostEvent::Received(..) | CostEvent::Request(..) | CostEvent::Timer(_) | CostEvent::Synced | CostEvent::Restart
    )
}
