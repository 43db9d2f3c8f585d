//! Keeps the run's [`Connectivity`] up to date, which the metrics of leaders and the headline measures read.

use super::{StatusChange, WorldEvent};
use crate::config::connectivity::Connectivity;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::World;
use crate::world::schedule::Schedule;
use std::ops::Range;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Call this before the nodes start. A search measures no time, and does without.
    pub(crate) fn start_connectivity(&mut self) {
        let has_leaders = A::fact_kinds(&self.options).iter().any(|kind| kind.leads);
        if has_leaders || self.measures_headlines() {
            self.connectivity = Some(Box::new(Connectivity::at_start(&self.run.network, self.run.nodes, &self.absent)));
        }
    }

    /// Returns the nodes whose connection the event may have changed.
    #[cfg_attr(not(unoptimised), inline(always))]
    pub(super) fn follow_connections(&mut self, event: WorldEvent<'_, A>) -> Range<u32> {
        match (event, &mut self.connectivity) {
            (WorldEvent::FaultApplied { changed: Some(fault), ended }, Some(connectivity)) => {
                let changed = connectivity.apply_fault(fault, ended, self.absent.len() as u32);
                self.update_leader_availability();
                changed
            }
            (WorldEvent::Status(node, change), Some(connectivity)) => {
                connectivity.set_running(node, matches!(change, StatusChange::Restart | StatusChange::Resume))
            }
            _ => 0..0,
        }
    }
}
