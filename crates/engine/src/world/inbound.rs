//! Leads messages through the network's inbound queues. When such a message is due, the driver puts its entry
//! back with a later time. Untimed drivers see only the final arrival.

use super::World;
use super::stream::WorldEvent;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints, LinkClass};
use crate::base::meter::InboundQueue;
use crate::base::queue::Key;
use crate::base::time::{Nanos, Time};
use crate::measure::events::Occurrence;
use crate::measure::ledger::Observer;
use crate::measure::retries::RetryCause;
use crate::protocol::actor::Actor;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::{MessageHeader, MessageKey};
use crate::world::schedule::Schedule;

/// A message that has an inbound queue ahead of it.
#[derive(Clone, Copy, Debug)]
pub(super) struct InboundMessage {
    pub(super) queue: InboundQueue,
    pub(super) endpoints: Endpoints,
    pub(super) bytes: u64,
    pub(super) kind: usize,
    pub(super) class: LinkClass,
    pub(super) trace_key: MessageKey,
    /// In the queues so far.
    pub(super) waited: Nanos,
}

/// The circumstances of sending, by which measures select the message once its latency is known.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sending {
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

    /// Remembers a message that is being sent, under the key of its scheduled arrival.
    #[cold]
    pub(super) fn track_inbound(&mut self, arrival: Key, message: InboundMessage) {
        let sending = Sending { at: self.now, leader: self.leaders.leader(), retry: self.retries.outgoing_cause() };
        self.inbound.insert(arrival, (message, sending));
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
        let Some((message, sending)) = self.inbound.remove(&key) else { return Admission::Due };
        let InboundMessage { queue, endpoints, bytes, kind, class, trace_key, waited } = message;
        let to = endpoints.1;
        let Some((start, end)) = self.links.enqueue_inbound(self.now, queue, endpoints, bytes) else {
            let header = MessageHeader::new(trace_key, endpoints, kind);
            self.emit(WorldEvent::Dropped { header, class: Some(class), cause: DropCause::Queue, arrival: Some(key) });
            return Admission::Lost;
        };
        let stages = match queue {
            InboundQueue::SharedLink(_) => [(Delay::SharedLinkQueue, start), (Delay::Transmission, end)],
            InboundQueue::Ingress => [(Delay::IngressQueue, start), (Delay::Reception, end)],
        };
        self.recorder.waits(|waits| waits.postpone(to, trace_key, stages));
        self.recorder.log(|log| log.postpone(trace_key, end));
        let later = Key::new(end.0, key.rank(), key.sequence());
        let waited = waited.saturating_add(start.since(self.now));
        if let Some(queue) = self.links.first_inbound_queue(None, to).filter(|next| *next != queue) {
            self.inbound.insert(later, (InboundMessage { queue, waited, ..message }, sending));
        } else {
            self.links.record_total_wait(waited);
            if class.joins_replicas() {
                self.record_latency(later, message, sending);
            }
        }
        Admission::Postponed(later)
    }

    fn record_latency(&mut self, arrival: Key, message: InboundMessage, Sending { at, leader, retry }: Sending) {
        let InboundMessage { endpoints: (from, to), bytes, kind, class, .. } = message;
        let delay = arrival.time() - at.0;
        if let Some(ledger) = self.observer.ledger_mut() {
            ledger.delays_mut(class).record(delay);
        }
        let is_duplicate = arrival.sequence() & 1 == 1;
        if let Some(gatherer) = self.gatherer.as_mut().filter(|_| !is_duplicate) {
            let event = Occurrence::Message { kind, retry, from, to, class, bytes, delay: Some(delay) };
            gatherer.add_latency(at, leader, &event, &mut self.convergence);
        }
    }
}
