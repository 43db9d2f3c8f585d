//! Shows messages, replies and durable records to the [checks of actions](crate::actions).

use super::World;
use crate::actions::{Checker, Checkers, Reply};
use crate::actor::Actor;
use crate::collections::ChunkSet;
use crate::context::Effect;
use crate::id::{NodeId, OpId};
use crate::ledger::Observer;
use crate::monitor::{Monitor, PropertyViolation};
use crate::schedule::Schedule;
use std::fmt::Debug;

/// Evidence shows at most this many characters of a message, which may hold a whole log.
const SHOWN_CHARS_MAX: usize = 200;

#[derive(Clone)]
pub(crate) struct Actions<A: Actor> {
    /// Whether a check or the monitor needs to see what nodes send.
    is_watched: bool,
    checkers: Checkers<A>,
    /// The checks that each node has violated. A node that breaks a rule usually breaks it with every message.
    violated: ChunkSet<(NodeId, &'static str)>,
}

impl<A: Actor> Actions<A> {
    pub(super) fn new(options: &A::Options) -> Actions<A> {
        let checkers = A::new_checkers(options);
        Actions { is_watched: !checkers.0.is_empty() || A::monitor_sees_messages(options), checkers, violated: ChunkSet::new() }
    }

    #[inline]
    pub(crate) fn for_each(&mut self, mut notify: impl FnMut(&mut dyn Checker<A>)) {
        if A::MAY_WATCH_ACTIONS {
            self.checkers.0.iter_mut().for_each(|(_, checker)| notify(&mut **checker));
        }
    }

    /// Adds a checker that only listens, unless the protocol has no checks of actions.
    pub(crate) fn add_listener(&mut self, listener: Box<dyn Checker<A>>) {
        if !self.checkers.0.is_empty() {
            self.checkers.0.push(("", listener));
        }
    }

    pub(crate) fn hash_state(&self, hasher: &mut dyn std::hash::Hasher) {
        self.checkers.0.iter().for_each(|(_, checker)| checker.hash_state(hasher));
    }
}

/// Tells the monitor and the checks that `records` of `node` have become durable.
#[inline]
pub(super) fn report_durable<A: Actor>(monitor: &mut A::Monitor, actions: &mut Actions<A>, node: NodeId, records: &[A::Record]) {
    monitor.durable(node, records);
    actions.for_each(|checker| checker.on_durable(node, records));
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
                (0..self.setup.nodes).map(NodeId).filter(|to| *to != id).for_each(|to| self.check_message(id, to, index));
            }
            Effect::Multicast(_) => {
                let recipients = std::mem::take(&mut self.multicast_recipients);
                recipients.iter().filter(|to| **to != id).for_each(|to| self.check_message(id, *to, index));
                self.multicast_recipients = recipients;
            }
            Effect::Reply(operation, _) => self.check_reply(id, operation, index),
            _ => {}
        }
    }

    #[inline]
    fn check_message(&mut self, from: NodeId, to: NodeId, index: usize) {
        // Sending reports a recipient that does not exist.
        if to.0 >= self.setup.nodes {
            return;
        }
        for position in 0..self.actions.checkers.0.len() {
            let (property, checker) = &mut self.actions.checkers.0[position];
            let (property, message) = (*property, message_of(&self.effects[index]));
            checker.on_send(self.now, from, to);
            if let Err(reason) = checker.check_message(&self.options, from, to, message)
                && self.is_new_violation(from, property)
            {
                let evidence = format!("{from} sends {} to {to}, but {reason}", abbreviate(message_of(&self.effects[index])));
                self.record_violation(from, PropertyViolation { property, evidence });
            }
        }
        if A::monitor_sees_messages(&self.options) {
            self.monitor.message_sent(self.now, from, to, message_of(&self.effects[index]));
        }
    }

    fn check_reply(&mut self, from: NodeId, operation: OpId, index: usize) {
        for position in 0..self.actions.checkers.0.len() {
            let Effect::Reply(_, response) = &self.effects[index] else { unreachable!("the effect was matched before") };
            let request = &self.operations.exchanges[operation.index()].0;
            let invoked_at = self.operations.outcomes[operation.index()].invoked().unwrap_or(self.now);
            let (property, ref checker) = self.actions.checkers.0[position];
            let added_options = &self.setup.settings().added_options;
            let reply = Reply { from, operation, request, response, added_options, invoked_at };
            let Err(reason) = checker.check_reply(&self.options, &reply) else {
                continue;
            };
            let (request, response) = (abbreviate(request), abbreviate(response));
            if self.is_new_violation(from, property) {
                let evidence =
                    format!("{from} answers {response} to the client of operation {} {request}, but {reason}", operation.0);
                self.record_violation(from, PropertyViolation { property, evidence });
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
fn abbreviate(value: &dyn Debug) -> String {
    let mut text = format!("{value:?}");
    if let Some((end, _)) = text.char_indices().nth(SHOWN_CHARS_MAX) {
        text.replace_range(end.., "…");
    }
    text
}
