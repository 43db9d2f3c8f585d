//! A crashed process leaves its machine running, whose kernel resets the process's connections and refuses new ones. A protocol
//! that models this supplies the messages, with [`Actor::messages_while_down`]. The machine of an absent node is gone, and silent.

use super::World;
use crate::base::chain::{Chain, Work};
use crate::base::id::NodeId;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::monitor::Monitor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Sends the resets of a node that has just crashed.
    pub(super) fn reset_connections(&mut self, id: NodeId) {
        for (to, message) in self.nodes[id.index()].actor.messages_while_down(&self.options, id, None) {
            self.send_while_down(id, to, 1, message);
        }
    }

    /// Answers a message from `origin` that has just been dropped at the crashed node `id`.
    pub(super) fn refuse_connection(&mut self, id: NodeId, origin: NodeId, depth: u16, dropped: &A::Message) {
        for (to, message) in self.nodes[id.index()].actor.messages_while_down(&self.options, id, Some((origin, dropped))) {
            self.recorder.record(|trace| trace.answer_loss(self.now, id));
            self.send_while_down(id, to, depth.saturating_add(1), message);
        }
    }

    /// Sends without effects and without notifying the triggers, because a trigger may have caused the crash, in the middle of
    /// any node's effects.
    fn send_while_down(&mut self, from: NodeId, to: NodeId, depth: u16, message: A::Message) {
        if self.absent.contains(from) {
            return;
        }
        if A::monitor_sees_messages(&self.options) {
            self.monitor.message_sent(self.now, from, to, &message);
        }
        self.route_without_triggers(from, to, Chain::new(depth, Work::IDLE), message);
    }
}
