//! What exploration must know about a step, and cannot read from the world afterwards.

use super::World;
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::time::{Nanos, Time};
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::world::schedule::{Event, Schedule};
use std::ops::RangeInclusive;

#[derive(Clone, Debug)]
pub(crate) enum StepEntry {
    /// A node or a client waits for this event: for at least this true duration, and for this range on its own clock.
    Wait(NodeId, Event, Nanos, RangeInclusive<Nanos>),
    /// A node began the forced write that this event completes.
    Write(NodeId, Event),
    Accepted(OpId, UpdateId),
    /// A node answered, refused or redirected a client.
    Replied,
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Compiles to nothing in a simulation.
    #[inline(always)]
    pub(super) fn log_step(&mut self, entry: impl FnOnce(Time) -> StepEntry) {
        if !S::TIMED && self.exploration_script.is_some() {
            self.step_log.push(entry(self.now));
        }
    }
}
