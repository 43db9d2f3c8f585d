//! Passes the reports of replicas to the tracker of [convergence](crate::convergence).

use super::{ReplicaReport, StatusChange, WorldEvent};
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::violation::PropertyViolation;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::monitor::UNIQUE_UPDATES;
use crate::world::World;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn track_replicas(&mut self, event: WorldEvent<'_, A>) {
        let (node, report) = match event {
            WorldEvent::Reported(node, report) => (node, report),
            WorldEvent::Status(node, StatusChange::Restart) => return self.convergence.restart(self.now, node),
            _ => return,
        };
        match report {
            ReplicaReport::Published(digest) => {
                self.convergence.publish(self.now, node, digest);
                if !self.observations.sightings.is_empty() {
                    self.track_sightings();
                }
            }
            ReplicaReport::Withdrew => self.convergence.crash(self.now, node),
            ReplicaReport::Accepted(operation, update) => self.track_new_update(node, operation, update),
            ReplicaReport::Holds { origin, first, last } => {
                self.convergence.record_held_updates(self.now, node, origin, first, last);
            }
            ReplicaReport::Superseded { old, new } if self.run.settings.is_past(OpId(old.number.max(new.number))) => {
                self.convergence.supersede_with_initial(self.now, node, old, new);
            }
            ReplicaReport::Superseded { old, new } => self.convergence.supersede(self.now, node, old, new),
        }
    }

    #[cold]
    fn track_sightings(&mut self) {
        self.observations.sightings.drain(..).for_each(|sighting| self.convergence.note_sighting(self.now, sighting));
    }

    /// Reports a violation if the update already belongs to another operation.
    fn track_new_update(&mut self, id: NodeId, operation: OpId, update: UpdateId) {
        let old = match self.convergence.accept(self.now, id, operation, update) {
            Err(first_operation) => first_operation.0,
            Ok(index) => {
                let requested_at = self.operations.outcomes.get(operation.index()).and_then(|outcome| outcome.invoked());
                return requested_at.into_iter().for_each(|at| self.convergence.date_request(index, at));
            }
        };
        let new = operation.0;
        let evidence = format!("{id} assigned update {update} to operation {new}, but it already belongs to operation {old}");
        self.record_violation(id, PropertyViolation { property: UNIQUE_UPDATES, evidence });
    }
}
