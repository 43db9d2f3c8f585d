//! The fast path for sending. It handles a message that its link only delays, and that no trace, script or fault trigger needs to
//! see. [`super::send`] handles all other messages, and would give the same result for these.

use super::{Node, World};
use crate::base::chain::Chain;
use crate::base::id::NodeId;
use crate::base::link::LinkClass;
use crate::base::message::Message;
use crate::base::queue::Key;
use crate::base::random::StreamKey;
use crate::base::time::{Nanos, Time};
use crate::base::wire::Wire;
use crate::config::partitions::BlockedRecipients;
use crate::devices::network::tcp::Path;
use crate::devices::network::{FastPath, Links};
use crate::measure::headlines::TrafficMeter;
use crate::measure::ledger::Observer;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::protocol::context::Effect;
use crate::world::schedule::Schedule;

/// The parts of the world that one replica needs for sending. They are looked up once for all the messages of a handler.
pub(super) struct FastSender<'w, A: Actor, O: Observer, S> {
    id: NodeId,
    node: &'w mut Node<A, O>,
    replica_count: usize,
    now: Time,
    /// The chain that ends with a message of this sender.
    chain: Chain,
    traffic: Option<&'w mut TrafficMeter>,
    link: &'w FastPath,
    stream_key: &'w StreamKey,
    blocked: BlockedRecipients<'w>,
    partition_epoch: u8,
    /// Bit `kind % 64` is set if a message of that kind may be a retry.
    inspected_kinds: u64,
    schedule: &'w mut S,
    observer: &'w mut O,
}

/// When and where a message will arrive.
pub(super) struct Arrival {
    to: NodeId,
    key: Key,
    delay: Nanos,
}

/// A sender, and the effects of the running handler, from which it takes its messages.
type SenderAndEffects<'w, A, O, S> = (FastSender<'w, A, O, S>, &'w mut [Effect<A>]);

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    /// `None` if no message can take the fast path now.
    #[inline(always)]
    pub(super) fn fast_sender(&mut self, id: NodeId, chain: Chain) -> Option<SenderAndEffects<'_, A, O, S>> {
        self.sender_on(Links::fast_path, id, chain)
    }

    /// Sends a message on the fast path if it can also take the shortcut of its TCP connection. Otherwise returns it.
    #[inline]
    pub(super) fn stream_fast(&mut self, from: NodeId, to: NodeId, chain: Chain, message: A::Message) -> Option<A::Message> {
        let path = Path::between_replicas((from, to));
        let latency =
            self.sender_on(Links::streamed_fast_path, from, chain).and_then(|(sender, _)| sender.peek_delay(to, message.kind()));
        let small = latency.and_then(|latency| self.links.small_message_on_fast_path(self.now, message.wire_len(), latency));
        let Some(arrival) = small.and_then(|small| self.take_shortcut(path, small)) else { return Some(message) };
        let (delay, header_bytes) = (arrival - self.now, self.links.segments_on(&path).header_bytes);
        let (mut sender, _) =
            self.sender_on(Links::streamed_fast_path, from, chain).expect("the fast path has given the latency");
        match sender.take_arrival(to, delay) {
            Some(arrival) => sender.send_with_header(arrival, message, header_bytes.into()),
            None => self.fail(RunError::SequenceOverflow(from)),
        }
        None
    }

    #[inline(always)]
    fn sender_on(
        &mut self,
        path: impl FnOnce(&Links) -> Option<&FastPath>,
        id: NodeId,
        chain: Chain,
    ) -> Option<SenderAndEffects<'_, A, O, S>> {
        let sender = FastSender {
            id,
            link: path(&self.links)?,
            replica_count: self.nodes.len(),
            node: &mut self.nodes[id.index()],
            now: self.now,
            chain,
            traffic: self.headlines.as_mut().map(|headlines| &mut headlines.traffic),
            stream_key: &self.stream_keys.network,
            blocked: self.partitions.blocked_from(id),
            partition_epoch: self.partitions.epoch(),
            inspected_kinds: self.retries.inspected_kinds,
            schedule: &mut self.schedule,
            observer: &mut self.observer,
        };
        Some((sender, &mut self.effects))
    }
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> FastSender<'_, A, O, S> {
    /// Draws the arrival of the next message, which the caller must then [send](Self::send). Returns `None` and changes nothing
    /// if the message needs the slow path.
    #[inline(always)]
    pub(super) fn draw_arrival(&mut self, to: NodeId, kind: usize) -> Option<Arrival> {
        self.take_arrival(to, self.peek_delay(to, kind)?)
    }

    #[inline(always)]
    fn peek_delay(&self, to: NodeId, kind: usize) -> Option<Nanos> {
        let may_be_retry = self.inspected_kinds >> (kind % 64) & 1 != 0;
        if may_be_retry || to == self.id || to.index() >= self.replica_count || self.blocked.contains(to) {
            return None;
        }
        self.link.delay(self.stream_key.draw(self.id.0, self.node.sent))
    }

    #[inline(always)]
    fn take_arrival(&mut self, to: NodeId, delay: Nanos) -> Option<Arrival> {
        let sequence = self.node.take_sequence()?;
        self.node.sent = self.node.sent.wrapping_add(1);
        // Untimed drivers (exploration, replay) choose the order of arrivals themselves.
        let delay = if S::TIMED { delay } else { 0 };
        Some(Arrival { to, key: Key::new((self.now + delay).0, self.node.rank, sequence), delay })
    }

    #[inline(always)]
    pub(super) fn send(&mut self, arrival: Arrival, message: A::Message) {
        self.send_with_header(arrival, message, 0);
    }

    #[inline(always)]
    fn send_with_header(&mut self, Arrival { to, key, delay }: Arrival, message: A::Message, header_bytes: u64) {
        let (kind, bytes) = (message.kind(), message.wire_len() + header_bytes);
        let mut chain = self.chain;
        if let Some(traffic) = &mut self.traffic {
            chain = chain.with_work(traffic.classify(chain, Some(kind)));
            traffic.count_message(self.now, chain, kind, self.id, bytes);
        }
        // The queue comes first, because the processor can overlap its chain of loads with the observer's work.
        self.schedule.push_unblocked_message(key, to, chain, self.partition_epoch, message);
        self.observer.on_send(&mut self.node.observer_state, kind, LinkClass::FIRST, || bytes, Some(delay));
    }
}
