//! Lets a world go on after its duration. See [`Extension`].

use super::{TimelineEvent, World};
use crate::base::time::Time;
use crate::config::extension::Extension;
use crate::measure::ledger::Observer;
use crate::measure::outcome::{FaultRecord, OpenWork};
use crate::protocol::actor::Actor;
use crate::world::schedule::Schedule;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(crate) fn fork(&self) -> Self
    where
        Self: Clone,
    {
        let mut world = self.clone();
        // A clone of an empty list has no capacity, on which the delivery of messages relies.
        world.effects.reserve(self.effects.capacity());
        world
    }

    /// The world must have stopped at `start`.
    pub(crate) fn extend(&mut self, extension: &Extension, start: Time) {
        assert!(extension.until >= start, "the extension ends at {}, before its start at {start}", extension.until);
        self.triggers.stop();
        self.timeline.end_schedule();
        self.sampler = None;
        self.timeline.set_next_sample(Time::NEVER);
        if let Some(meter) = &mut self.headlines {
            meter.traffic.rest.extend(extension.until);
        }
        if extension.only_measures {
            self.actions.remove_invariants();
        }
        let first_repair = self.run.faults.len();
        extension.apply(&mut self.run, start);
        if extension.lifts_losses || !extension.repairs.is_empty() {
            self.end_calm();
        }
        self.links.lossless_from = self.run.settings.lossless_links_from.unwrap_or(Time::NEVER);
        for index in first_repair..self.run.faults.len() {
            self.fault_records.push(FaultRecord::new(&self.run.faults[index]));
            self.timeline.add(start, TimelineEvent::Fault(index));
        }
        self.timeline.set_end(extension.until);
    }

    pub(crate) fn open_work(&mut self) -> OpenWork {
        let has_observed_lag = self.headlines.as_ref().is_some_and(|meter| meter.has_observed_lag);
        OpenWork {
            operation_count: self.open_operation_count,
            has_lag: has_observed_lag || self.convergence.has_lagging_replica(),
            changed_at: self.convergence.changed_at,
        }
    }
}
