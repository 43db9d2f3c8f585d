//! Messages that still wait in a queue of their sender: that of its network interface, or of a link with limited bandwidth. A
//! crash loses them, as it loses unforced records. Their arrivals are already scheduled and cannot be removed from the event
//! queue, so the driver discards them when they are due.

use super::World;
use super::stream::WorldEvent;
use crate::base::collections::{HashMap, HashSet};
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints, LinkClass};
use crate::base::queue::Key;
use crate::base::time::Time;
use crate::config::script::Fate;
use crate::devices::network::Burst;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::{MessageHeader, MessageKey};
use crate::world::schedule::{Event, Schedule};

/// When a message leaves its sender, and what it waits for on an ordered link.
#[derive(Clone, Copy, Debug)]
pub(super) struct Departure {
    /// When the last byte leaves the sender's queues.
    at: Time,
    /// The packets as they leave.
    burst: Burst,
    /// On an ordered link: when the previous message arrives.
    previous_arrival: Option<Time>,
}

impl Departure {
    /// The packets at the end of their link, if the last arrives at `tail`. On an ordered link, they follow the previous message.
    pub(super) fn burst_at(&self, now: Time, tail: Time) -> Burst {
        let earliest = self.previous_arrival.map_or(now, |previous| previous.max(now));
        let head = Time(tail.0.saturating_sub(self.burst.spread())).max(earliest);
        Burst { head, tail, ..self.burst }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct UnsentMessage {
    pub(super) departure: Departure,
    pub(super) to: NodeId,
    /// The key of the arrival at the end of the link.
    pub(super) arrival: Key,
    pub(super) trace_key: MessageKey,
    pub(super) kind: usize,
    pub(super) class: LinkClass,
}

/// Neither collection is iterated, so hash order cannot affect a run.
#[derive(Clone, Default, Debug)]
pub(super) struct UnsentMessages {
    /// In the order of sending. May still include messages that have left.
    by_sender: HashMap<NodeId, Vec<UnsentMessage>>,
    /// The messages that were lost in a crash, by [`Key::identity`].
    cancelled: HashSet<(u32, u32)>,
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// Settles the fate of a message that leaves its sender's queues as `burst`. Neither a script nor a step
    /// overrides the order of a link of an ordered `class`.
    #[inline]
    pub(super) fn depart(&mut self, link: Endpoints, class: LinkClass, mut fate: Fate, burst: Burst) -> (Fate, Departure) {
        let queueing_delay = burst.tail - self.now;
        self.recorder.waits(|waits| {
            waits.plan_departure(&[
                (Delay::LinkQueue, burst.waited),
                (Delay::Transmission, queueing_delay),
                (Delay::Flight, fate.map_or(0, |transit| transit.delay)),
            ])
        });
        let previous_arrival = match &mut fate {
            Ok(transit) if S::TIMED && self.links.order.covers(class) => {
                Some(self.links.order.hold_back(self.now, link, transit))
            }
            _ => None,
        };
        // A scripted delay may be shorter than the time in the queues.
        let at = self.now + fate.map_or(0, |transit| transit.delay.min(queueing_delay));
        (fate, Departure { at, burst, previous_arrival })
    }

    /// Remembers a message until it has left `from`.
    #[inline]
    pub(super) fn track_unsent(&mut self, from: NodeId, message: UnsentMessage) {
        if message.departure.at <= self.now || message.arrival.time() < message.departure.at.0 {
            return;
        }
        let unsent = self.unsent.by_sender.entry(from).or_default();
        if unsent.len() == unsent.capacity() {
            // Leave room for as many messages again, so that pruning takes constant time per message.
            unsent.retain(|earlier| earlier.departure.at > self.now);
            unsent.reserve(unsent.len());
        }
        unsent.push(message);
    }

    /// Empties the queues of a crashed node, and attributes the lost messages to `fault_index`, if given.
    pub(super) fn drop_unsent(&mut self, id: NodeId, fault_index: Option<usize>) {
        self.links.clear_queues(id, self.now);
        let now = self.now;
        let unsent = self.unsent.by_sender.remove(&id).unwrap_or_default();
        for message in unsent.iter().rev().filter(|message| message.departure.at > now) {
            self.unsent.cancelled.insert(message.arrival.identity());
            self.inbound.remove(&message.arrival.identity());
            self.links.forget_long_arrival((id, message.to));
            let header = MessageHeader::new(message.trace_key, (id, message.to), message.kind);
            self.emit(WorldEvent::Dropped {
                header,
                class: Some(message.class),
                cause: DropCause::Down,
                arrival: Some(message.arrival),
            });
            if let Some(index) = fault_index {
                self.fault_records[index].messages_lost += 1;
            }
            if let Some(previous) = message.departure.previous_arrival {
                self.links.order.withdraw((id, message.to), Time(message.arrival.time()), previous);
            }
        }
    }

    /// Whether the due entry with this key is the arrival of a message that was lost in its sender's crash.
    #[inline]
    pub(super) fn take_cancellation(&mut self, key: Key) -> bool {
        !self.unsent.cancelled.is_empty() && self.unsent.cancelled.remove(&key.identity())
    }

    /// Frees the message that a cancelled arrival refers to.
    pub(crate) fn discard_arrival(&mut self, event: Event) {
        match event {
            Event::HopArrival(number) => drop(self.hops_in_flight.remove(&number)),
            Event::ReplyArrival(number) => drop(self.operations.replies_in_flight.remove(&number)),
            Event::RequestArrival(_, number) => drop(self.operations.follow_up_requests.remove(&number)),
            _ => unreachable!("only messages wait in the queues of the network, not {event:?}"),
        }
    }
}
