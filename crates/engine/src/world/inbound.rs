//! Leads messages through the network's inbound queues. When the first packet of such a message is due, the
//! driver puts its entry back with a later time. Untimed drivers see only the final arrival.

use super::World;
use super::stream::WorldEvent;
use super::unsent::Departure;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints, LinkClass};
use crate::base::meter::InboundQueue;
use crate::base::queue::Key;
use crate::base::time::Time;
use crate::devices::network::Burst;
use crate::measure::events::Occurrence;
use crate::measure::ledger::Observer;
use crate::measure::retries::RetryCause;
use crate::protocol::actor::Actor;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::MessageHeader;
use crate::world::schedule::Schedule;

/// A message that has an inbound queue ahead of it.
#[derive(Clone, Copy, Debug)]
pub(super) struct InboundMessage {
    /// `None` if a queue has dropped the message. The loss is recorded when its tail arrives, since the sender may crash before.
    queue: Option<InboundQueue>,
    burst: Burst,
    sending: Sending,
}

/// A message whose latency is not known when it is sent, with the circumstances by which measures select it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sending {
    pub(super) header: MessageHeader,
    pub(super) class: LinkClass,
    pub(super) bytes: u64,
    at: Time,
    leader: Option<NodeId>,
    retry: Option<RetryCause>,
}

/// What becomes of an entry that is due.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Admission {
    Due,
    Postponed(Key),
    /// The loss has been recorded.
    Lost,
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    #[inline]
    pub(super) fn first_inbound_queue(&self, link: Option<Endpoints>, to: NodeId) -> Option<InboundQueue> {
        if S::TIMED { self.links.first_inbound_queue(link, to) } else { None }
    }

    /// Notes the circumstances of the message that is being sent.
    pub(super) fn sending(&self, header: MessageHeader, class: LinkClass, bytes: u64) -> Sending {
        Sending { header, class, bytes, at: self.now, leader: self.leaders.leader(), retry: self.retries.outgoing_cause() }
    }

    /// Remembers a message whose last packet reaches `queue` at `arrival`. Returns the key at which its first packet does.
    #[cold]
    pub(super) fn track_inbound(&mut self, arrival: Key, queue: InboundQueue, departure: Departure, sending: Sending) -> Key {
        let burst = departure.burst_at(self.now, Time(arrival.time()));
        self.inbound.insert(arrival.identity(), InboundMessage { queue: Some(queue), burst, sending });
        arrival.at(burst.head.0)
    }

    #[inline]
    pub(crate) fn admit(&mut self, key: Key) -> Admission {
        if self.take_cancellation(key) {
            Admission::Lost
        } else if self.inbound.is_empty() {
            Admission::Due
        } else {
            self.enter_inbound_queue(key)
        }
    }

    #[cold]
    #[inline(never)]
    fn enter_inbound_queue(&mut self, key: Key) -> Admission {
        let Some(message) = self.inbound.remove(&key.identity()) else { return Admission::Due };
        let InboundMessage { queue, burst: entering, sending: Sending { header, class, .. } } = message;
        let Some(queue) = queue else {
            self.emit(WorldEvent::Dropped { header, class: Some(class), cause: DropCause::Queue, arrival: Some(key) });
            return Admission::Lost;
        };
        let endpoints = (header.from, header.to);
        let Some(mut burst) = self.links.enqueue_inbound(entering, queue, endpoints) else {
            self.inbound.insert(key.identity(), InboundMessage { queue: None, ..message });
            return Admission::Postponed(key.at(entering.tail.0));
        };
        let next_queue = self.links.next_inbound_queue(queue, header.to);
        if next_queue.is_none() {
            burst.tail = self.links.arrival_after_inbound(&burst, endpoints);
        }
        // Only the time by which this stage delays the tail is on the critical path.
        let wait_end = burst.tail.min(entering.tail + (burst.waited - entering.waited));
        let stages = match queue {
            InboundQueue::SharedLink(_) => [(Delay::SharedLinkQueue, wait_end), (Delay::Transmission, burst.tail)],
            InboundQueue::Ingress => [(Delay::IngressQueue, wait_end), (Delay::Reception, burst.tail)],
        };
        self.recorder.waits(|waits| waits.postpone(header.to, header.message, stages));
        self.recorder.record(|trace| trace.reschedule(header.message, burst.tail));
        if next_queue.is_some() {
            self.inbound.insert(key.identity(), InboundMessage { queue: next_queue, burst, ..message });
            return Admission::Postponed(key.at(burst.head.0));
        }
        let arrival = key.at(burst.tail.0);
        self.links.record_total_wait(burst.waited);
        self.record_latency(arrival, message.sending);
        Admission::Postponed(arrival)
    }

    pub(super) fn record_latency(&mut self, arrival: Key, sending: Sending) {
        let Sending { header: MessageHeader { from, to, kind, .. }, class, bytes, at, leader, retry } = sending;
        if !class.joins_replicas() {
            return;
        }
        let delay = arrival.time() - at.0;
        if let Some(ledger) = self.observer.ledger_mut() {
            ledger.delays_mut(class).record(delay);
        }
        let is_duplicate = arrival.sequence() & 1 == 1;
        if let Some(gatherer) = self.gatherer.as_mut().filter(|_| !is_duplicate) {
            let event = Occurrence::Message { kind: kind.into(), retry, from, to, class, bytes, delay: Some(delay) };
            gatherer.add_latency(at, leader, &event, &mut self.convergence);
        }
    }
}
