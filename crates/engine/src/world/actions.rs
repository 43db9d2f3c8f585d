//! Shows messages, replies, facts and durable records to the [checks of actions](crate::actions).

use super::World;
use super::costs::audit;
use crate::base::abridge::abridge;
use crate::base::collections::ChunkSet;
use crate::base::id::{NodeId, OpId};
use crate::base::message::Message;
use crate::base::panics::Blame;
use crate::base::violation::PropertyViolation;
use crate::config::setup::Setup;
use crate::measure::ledger::Observer;
use crate::protocol::actions::{Checker, Checkers, CostEvent, Input, Reply, Step, entry_of};
use crate::protocol::actor::Actor;
use crate::protocol::context::Effect;
use crate::protocol::monitor::Monitor;
use crate::world::schedule::Schedule;
use std::fmt::Debug;

/// Evidence shows at most this many characters of a message, which may hold a whole log.
const SHOWN_CHARS_MAX: usize = 200;

/// The current [`Step`] of a node. A method would borrow the whole world.
macro_rules! step {
    ($world:expr, $node:expr) => {
        $crate::protocol::actions::Step {
            at: $world.now,
            node: $node,
            nodes: $world.run.nodes,
            options: &$world.options,
            byzantine: $world.byzantine.ever_byzantine(),
            run: &$world.run,
        }
    };
}
pub(super) use step;

#[derive(Clone)]
pub(crate) struct Actions<A: Actor> {
    /// Whether a check or the monitor needs to see what nodes send.
    is_watched: bool,
    checkers: Checkers<A>,
    /// The checks that each node has violated. A node that breaks a rule usually breaks it with every message.
    violated: ChunkSet<(NodeId, &'static str)>,
    /// For each node, the number of its durable records. Empty without invariants.
    durable_counts: Vec<usize>,
}

impl<A: Actor> Actions<A> {
    pub(super) fn new(run: &Setup, options: &A::Options) -> Actions<A> {
        let mut checkers = A::new_checkers(options);
        if run.settings.skips_invariants {
            checkers.invariants.clear();
        }
        let has_checks = !checkers.shared.is_empty() || !checkers.invariants.is_empty();
        let is_watched = has_checks || !run.settings.expected_costs.is_empty() || A::monitor_sees_messages(options);
        Actions { is_watched, checkers, violated: ChunkSet::new(), durable_counts: Vec::new() }
    }

    /// A search cannot tell the states of invariants apart.
    pub(crate) fn remove_invariants(&mut self) {
        self.checkers.invariants.clear();
    }

    #[inline(always)]
    pub(super) fn has_invariants(&self) -> bool {
        A::MAY_WATCH_ACTIONS && !self.checkers.invariants.is_empty()
    }

    #[inline(never)]
    pub(super) fn note(&mut self, step: &Step<'_, A>, input: &Input<'_, A>) {
        let blame = Blame(step.node);
        self.checkers.invariants.iter_mut().for_each(|(_, invariant)| invariant.note(step, input));
        blame.release();
    }

    pub(super) fn note_restart(&mut self, step: &Step<'_, A>, record_count: usize) {
        self.for_each(|checker| checker.on_restart(step.node, record_count));
        if self.has_invariants() {
            let durable_count = std::mem::replace(entry_of(&mut self.durable_counts, step.node), record_count);
            self.note(step, &Input::Restart { has_lost_records: record_count < durable_count });
        }
    }

    #[inline]
    pub(crate) fn for_each(&mut self, mut notify: impl FnMut(&mut dyn Checker<A>)) {
        if A::MAY_WATCH_ACTIONS {
            self.checkers.shared.iter_mut().for_each(|(_, checker)| notify(&mut **checker));
        }
    }

    /// Adds a checker that only listens, unless the protocol has no checks of actions.
    pub(crate) fn add_listener(&mut self, listener: Box<dyn Checker<A>>) {
        if !self.checkers.shared.is_empty() {
            self.checkers.shared.push(("", listener));
        }
    }

    pub(crate) fn hash_state(&self, hasher: &mut dyn std::hash::Hasher) {
        self.checkers.shared.iter().for_each(|(_, checker)| checker.hash_state(hasher));
    }
}

/// Tells the monitor and the checks that `records` of the step's node have become durable. Returns the invariants that they violate.
#[inline]
#[must_use]
pub(super) fn report_durable<A: Actor>(
    monitor: &mut A::Monitor,
    actions: &mut Actions<A>,
    step: &Step<'_, A>,
    records: &[A::Record],
) -> Vec<PropertyViolation> {
    let blame = Blame(step.node);
    monitor.durable(step.node, records);
    actions.for_each(|checker| checker.on_durable(step.node, records));
    let mut violations = Vec::new();
    if actions.has_invariants() {
        *entry_of(&mut actions.durable_counts, step.node) += records.len();
        for (property, invariant) in &mut actions.checkers.invariants {
            for record in records {
                if let Err(reason) = invariant.check_record(step, record) {
                    violations.push(describe_step(property, step.node, "stores", record, &reason));
                }
                invariant.note(step, &Input::Durable(record));
            }
        }
    }
    blame.release();
    violations
}

#[cold]
fn describe_step(property: &'static str, node: NodeId, verb: &str, content: &dyn Debug, reason: &str) -> PropertyViolation {
    PropertyViolation { property, evidence: format!("{node} {verb} {}, but {reason}", abbreviate(content)) }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Whether [`World::check_action`] must see each effect. A constant `false` for a protocol without checks of actions.
    #[inline(always)]
    pub(super) fn watches_actions(&self) -> bool {
        A::MAY_WATCH_ACTIONS && self.actions.is_watched
    }

    /// Checks the effect at `index`, if it is a message or a reply. The effect must be applied next.
    #[inline(never)]
    pub(super) fn check_action(&mut self, id: NodeId, index: usize) {
        match self.effects[index] {
            Effect::Send(to, _) => self.check_message(id, to, index),
            Effect::Broadcast(_) => {
                (0..self.run.nodes).map(NodeId).filter(|to| *to != id).for_each(|to| self.check_message(id, to, index));
            }
            Effect::Multicast(_) => {
                let recipients = std::mem::take(&mut self.multicast_recipients);
                recipients.iter().filter(|to| **to != id).for_each(|to| self.check_message(id, *to, index));
                self.multicast_recipients = recipients;
            }
            Effect::Reply(operation, ref response) => {
                audit!(self, id, CostEvent::Replied(operation, response));
                self.check_reply(id, operation, index);
            }
            _ => {}
        }
    }

    #[inline(never)]
    pub(super) fn check_message(&mut self, from: NodeId, to: NodeId, index: usize) {
        // Sending reports a recipient that does not exist.
        if to.0 >= self.run.nodes {
            return;
        }
        for position in 0..self.actions.checkers.shared.len() {
            let (property, checker) = &mut self.actions.checkers.shared[position];
            let (property, message) = (*property, message_of(&self.effects[index]));
            if let Err(reason) = checker.check_message(&self.options, self.now, from, to, message) {
                self.blame_message(from, to, index, property, &reason);
            }
        }
        for position in 0..self.actions.checkers.invariants.len() {
            let (property, ref mut invariant) = self.actions.checkers.invariants[position];
            if let Err(reason) = invariant.check_message(&step!(self, from), to, message_of(&self.effects[index])) {
                self.blame_message(from, to, index, property, &reason);
            }
        }
        audit!(self, from, CostEvent::Sent(to, message_of(&self.effects[index])));
        if A::monitor_sees_messages(&self.options) {
            self.monitor.message_sent(self.now, from, to, message_of(&self.effects[index]));
        }
    }

    #[cold]
    fn blame_message(&mut self, from: NodeId, to: NodeId, index: usize, property: &'static str, reason: &str) {
        if self.is_new_violation(from, property) {
            let message = message_of(&self.effects[index]);
            let kind = A::message_kinds(&self.options)[message.kind()].name;
            let evidence = format!("{from} sends {kind} to {to}, but {reason}\ncontent: {}", abbreviate(message));
            self.record_violation(from, PropertyViolation { property, evidence });
        }
    }

    fn check_reply(&mut self, from: NodeId, operation: OpId, index: usize) {
        let Effect::Reply(_, response) = &self.effects[index] else { unreachable!("the effect was matched before") };
        let request = &self.operations.exchanges[operation.index()].0;
        let invoked_at = self.operations.outcomes[operation.index()].invoked().unwrap_or(self.now);
        let step = step!(self, from);
        let reply = Reply { from, operation, request, response, run: step.run, invoked_at };
        let Checkers { shared, invariants } = &mut self.actions.checkers;
        let shared = shared.iter().map(|(property, checker)| (*property, checker.check_reply(step.options, &reply)));
        let invariants = invariants.iter_mut().map(|(property, invariant)| (*property, invariant.check_reply(&step, &reply)));
        let mut violations = Vec::new();
        for (property, result) in shared.chain(invariants) {
            let Err(reason) = result else { continue };
            let (request, response) = (abbreviate(request), abbreviate(response));
            let evidence =
                format!("{from} answers operation {}, but {reason}\nrequest: {request}; answer: {response}", operation.0);
            violations.push(PropertyViolation { property, evidence });
        }
        self.record_new_violations(from, violations);
    }

    pub(super) fn check_fact(&mut self, node: NodeId, fact: &A::Fact) {
        for position in 0..self.actions.checkers.invariants.len() {
            let (property, ref mut invariant) = self.actions.checkers.invariants[position];
            if let Err(reason) = invariant.check_fact(&step!(self, node), fact) {
                self.record_new_violations(node, vec![describe_step(property, node, "announces", fact, &reason)]);
            }
        }
    }

    #[inline(always)]
    pub(super) fn record_new_violations(&mut self, node: NodeId, violations: Vec<PropertyViolation>) {
        if !violations.is_empty() {
            self.record_each_new_violation(node, violations);
        }
    }

    #[cold]
    fn record_each_new_violation(&mut self, node: NodeId, violations: Vec<PropertyViolation>) {
        for violation in violations {
            if self.is_new_violation(node, violation.property) {
                self.record_violation(node, violation);
            }
        }
    }

    /// Notes a violation. Returns `false` if the node is exempt, or has violated the check before.
    #[cold]
    fn is_new_violation(&mut self, node: NodeId, property: &'static str) -> bool {
        self.byzantine.ever_byzantine().binary_search(&node).is_err() && self.actions.violated.insert((node, property))
    }
}

#[inline]
fn message_of<A: Actor>(effect: &Effect<A>) -> &A::Message {
    let (Effect::Send(_, message) | Effect::Broadcast(message) | Effect::Multicast(message)) = effect else {
        unreachable!("the effect was matched before")
    };
    message
}

#[cold]
pub(super) fn abbreviate(value: &dyn Debug) -> String {
    abridge(&format!("{value:?}"), SHOWN_CHARS_MAX)
}
