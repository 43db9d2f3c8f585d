//! The rules of cost that the family's protocols share. Each protocol adds those of its own messages in a [`NodeCosts`].
//!
//! A rule uses only what its node has received, sent and stored, so most rules hold under faults too.

mod elections;
mod leadership;
mod snapshots;
mod storage;

pub(crate) use elections::ElectionWaits;
pub(crate) use leadership::{Leadership, LeadershipLimits};
pub(crate) use snapshots::Snapshots;
pub(crate) use storage::{Need, Storage};

use quorate::costs::{Audit, Budget, Cost, CostEvent, CostModel, ForcedWrites, Step, at_most, no_longer};
use quorate::label::Label;
pub(crate) use quorate_engine::actions::costs::starts_handler;
use quorate_engine::collections::ChunkSet;
use quorate_engine::time::format_duration;
use quorate_engine::{Actor, Message, Nanos, NodeId, OpId, Time, Wire};
use std::fmt::Display;

/// The part that a message plays. The name is the plural of the answer.
#[derive(Clone, Copy)]
pub(crate) enum Exchange {
    Request(&'static str),
    Answer(&'static str),
    Notice,
}

/// The rules for one node of a protocol, and what they remember.
pub(crate) trait NodeCosts<A: Actor>: Default + 'static {
    fn has_group_commit(options: &A::Options) -> bool;
    fn exchange(message: &A::Message) -> Exchange;
    /// The size of the fields that the protocol needs.
    fn message_bytes_max(message: &A::Message) -> u64;
    fn record_bytes_max(record: &A::Record) -> u64;
    /// Whether one handler may have two reasons to send this message to the same node.
    fn may_duplicate(&self, _message: &A::Message) -> bool {
        false
    }
    fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, judge: &mut Judge<'_>);
}

#[derive(Default)]
pub(crate) struct Model<N> {
    nodes: Vec<N>,
    forced_writes: ForcedWrites,
    /// These two are indexed by the node that owes the answer.
    answers: Vec<Budget<(NodeId, Label)>>,
    replies: Vec<Budget<OpId>>,
    /// The sender, recipient, kind and digest of the messages since the last input.
    just_sent: ChunkSet<(NodeId, NodeId, usize, u64)>,
}

impl<A: Actor, N: NodeCosts<A>> CostModel<A> for Model<N> {
    fn observe(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, audit: &mut Audit) {
        if self.nodes.is_empty() {
            self.nodes.resize_with(step.nodes as usize, N::default);
            self.answers.resize_with(step.nodes as usize, Budget::default);
            self.replies.resize_with(step.nodes as usize, Budget::default);
        }
        // Without group commit, even the answer to a duplicate gets its own forced write. `Storage` limits those.
        if N::has_group_commit(step.options) {
            self.forced_writes.observe(step, event, true, audit);
        }
        if starts_handler(event) {
            self.just_sent.clear();
        }
        let (node, judge) = (step.node, &mut Judge { now: step.at, audit });
        match event {
            CostEvent::Received(from, message) => {
                if let Exchange::Request(answers) = N::exchange(message) {
                    self.answers[node.index()].grant((from, Label(answers)), 1);
                }
            }
            CostEvent::Sent(to, message) => {
                judge.at_most(Cost::Bytes, message.wire_len(), N::message_bytes_max(message), "bytes");
                judge.require(Cost::Messages, to != node, "it needs no message to reach itself");
                if let Exchange::Answer(answers) = N::exchange(message) {
                    judge.audit.judge(Cost::Messages, self.answers[node.index()].spend((to, Label(answers)), 1, 0, answers));
                } else if !self.nodes[node.index()].may_duplicate(message) {
                    let is_new = self.just_sent.insert((node, to, message.kind(), message.wire_digest()));
                    judge.require(Cost::Messages, is_new, "it has just sent the same");
                }
            }
            CostEvent::Appended(record) => judge.at_most(Cost::Bytes, record.wire_len(), N::record_bytes_max(record), "bytes"),
            CostEvent::Request(operation, _) => self.replies[node.index()].grant(operation, 1),
            CostEvent::Replied(operation, _) => {
                judge.audit.judge(Cost::Messages, self.replies[node.index()].spend(operation, 1, 0, "replies"))
            }
            _ => {}
        }
        self.nodes[node.index()].observe(step, event, judge);
    }
}

/// Judges one event. An objection completes "n1 sends MESSAGE to n2, but …".
pub(crate) struct Judge<'a> {
    pub(crate) now: Time,
    audit: &'a mut Audit,
}

impl Judge<'_> {
    pub(crate) fn require(&mut self, cost: Cost, holds: bool, objection: impl Display) {
        self.audit.judge(cost, if holds { Ok(()) } else { Err(objection.to_string()) });
    }

    pub(crate) fn at_most(&mut self, cost: Cost, amount: u64, limit: u64, what: &str) {
        self.audit.judge(cost, at_most(amount, limit, what));
    }

    /// Requires that `wait` has passed since `event`, which happened at `since`.
    pub(crate) fn require_wait(&mut self, cost: Cost, since: Time, wait: Nanos, event: &str) {
        let age = self.now.since(since);
        let objection = || format!("{event} was only {} ago, which is less than {}", format_duration(age), format_duration(wait));
        self.audit.judge(cost, self.audit.has_exact_clocks().then(|| if age >= wait { Ok(()) } else { Err(objection()) }));
    }

    pub(crate) fn no_longer(&mut self, wait: Nanos, limit: Nanos, source: impl Display) {
        self.audit.judge(Cost::Waits, no_longer(wait, limit, source));
    }

    pub(crate) fn has_exact_clocks(&self) -> bool {
        self.audit.has_exact_clocks()
    }

    /// Judges a delay, unless a fault may explain it.
    pub(crate) fn require_prompt(&mut self, holds: bool, objection: impl Display) {
        if self.audit.is_calm() {
            self.require(Cost::Delays, holds, objection);
        }
    }
}
