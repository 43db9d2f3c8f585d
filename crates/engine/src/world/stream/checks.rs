//! Shows the inputs and facts of nodes to the protocol's monitor, invariants and cost model. [`crate::world::actions`] shows them
//! the effects of a handler, before those become events.

use super::WorldEvent;
use crate::base::timers::Timer;
use crate::measure::ledger::Observer;
use crate::protocol::actions::{CostEvent, Input};
use crate::protocol::actor::Actor;
use crate::protocol::monitor::Monitor;
use crate::world::World;
use crate::world::actions::step;
use crate::world::costs::audit;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn check(&mut self, event: WorldEvent<'_, A>) {
        use WorldEvent::*;
        match event {
            Delivered { from, to, message, only_relays: false, .. } => {
                if self.actions.has_invariants() {
                    self.actions.note(&step!(self, to), &Input::Message(from, message));
                }
                audit!(self, to, CostEvent::Received(from, message));
            }
            RequestDelivered { header, operation, request, .. } => {
                audit!(self, header.to, CostEvent::Request(operation, request));
                if self.actions.has_invariants() {
                    self.actions.note(&step!(self, header.to), &Input::Request(operation, request));
                }
            }
            TimerFired(node, index) => audit!(self, node, CostEvent::Timer(A::Timer::from_index(index.into()))),
            SyncNotified { node, .. } => audit!(self, node, CostEvent::Synced),
            Fact(node, fact) => {
                if let Err(violation) = self.monitor.fact_at(&self.options, self.now, node, fact) {
                    self.record_violation(node, violation);
                }
                if self.actions.has_invariants() {
                    self.check_fact(node, fact);
                }
                audit!(self, node, CostEvent::Fact(fact));
            }
            Delivered { only_relays: true, .. }
            | Sent(_)
            | Relaying
            | Copied { .. }
            | ResponseDelivered { .. }
            | Dropped { .. } => {}
            SyncRequested { .. } | SyncCompleted { .. } | ApplyingFault(_) | FaultApplied { .. } | Status(..) => {}
            OperationStarted(_) | OperationEnded(_) | Reported(..) => {}
        }
    }
}
