//! Turns a panic of the protocol into a violation.

use super::{NodeStatus, World};
use crate::base::panics::{NO_PANICS, Panic};
use crate::base::violation::PropertyViolation;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Records the violation, and stops the node. The event is left half done, so no other may follow.
    ///
    /// # Panics
    /// If no node is to blame, which means a bug in the engine.
    #[cold]
    #[inline(never)]
    pub(crate) fn record_panic(&mut self, panic: &Panic) {
        let Some(id) = panic.node else { panic!("{panic}") };
        self.effects.clear();
        self.multicast_recipients.clear();
        self.auditor = None;
        // The actor may be half changed, so reading its state could panic again.
        let node = &mut self.nodes[id.index()];
        node.actor = A::new(id, self.run.nodes, &self.options);
        node.status = NodeStatus::Down;
        self.record_violation(id, PropertyViolation { property: NO_PANICS, evidence: panic.to_string() });
    }
}
