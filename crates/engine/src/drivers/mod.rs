//! Drivers decide which pending event happens next. The simulator follows simulated time, exploration tries every order, replay
//! follows a recording, and `bench` lets a scripted test decide.

pub mod bench;
pub mod erased;
pub mod explore;
mod livelock;
pub mod replay;
mod rest;
mod run;
pub mod simulate;
pub mod stepper;

use crate::base::id::NodeId;
use crate::measure::ledger::NullObserver;
use crate::protocol::actor::Actor;
use crate::world::World;
use crate::world::schedule::{Event, SentMessage, UnorderedSchedule};

/// A world without timing, for drivers that choose the next event themselves.
type UntimedWorld<A> = World<A, NullObserver, UnorderedSchedule<<A as Actor>::Message>>;

impl<A: Actor> UntimedWorld<A> {
    /// Delivers a message that was in flight.
    fn deliver_sent(&mut self, sent: SentMessage<A::Message>) {
        let (to, chain) = (sent.to, sent.chain);
        self.handle_arrival(sent.into_envelope(), to, chain);
    }

    /// Drops the events that do not survive a node's crash: its messages to itself and its pending forced writes.
    fn drop_pending_events(&mut self, node: NodeId) {
        self.schedule.messages.retain(|(from, _), sent| (*from, sent.to) != (node, node));
        self.schedule.events.retain(|(to, event), _| *to != node || !matches!(event, Event::Synced(..)));
    }
}
