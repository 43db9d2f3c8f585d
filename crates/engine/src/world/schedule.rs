//! Stores the pending events. Simulation takes them in order of time from a [`TimedSchedule`]. Exploration and replay choose the
//! next event themselves from an [`UnorderedSchedule`]. The simulated world only adds events; only these drivers remove them.
//!
//! Each event carries the [`Chain`] that led to it.

use crate::base::chain::Chain;
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, OpId};
use crate::base::link::LinkClass;
use crate::base::queue::{Entry, Key, Payload, Store, Tag, Wheel};
use crate::devices::network::tcp::ConnectionEvent;
use crate::world::Envelope;

pub(crate) trait Schedule<M> {
    /// Whether events happen at their scheduled time. If `false`, links draw no delays or losses, and timers are not queued.
    const TIMED: bool;

    fn new() -> Self;
    /// Adds a message that will arrive at `to`.
    fn push_message(&mut self, key: Key, to: NodeId, chain: Chain, class: LinkClass, message: M);
    /// Adds a message from the fast path. Its link class is [`LinkClass::FIRST`], and no partition blocked it when it was sent,
    /// in `partition_epoch` (see [`crate::config::partitions::Partitions::epoch`]).
    fn push_unblocked_message(&mut self, key: Key, to: NodeId, chain: Chain, _partition_epoch: u8, message: M) {
        self.push_message(key, to, chain, LinkClass::FIRST, message);
    }
    fn push_event(&mut self, key: Key, to: NodeId, chain: Chain, event: Event);
    /// Adds a message or an event.
    fn push(&mut self, key: Key, to: NodeId, chain: Chain, event: DueEvent<M>) {
        match event {
            DueEvent::Message(class, message) => self.push_message(key, to, chain, class, message),
            DueEvent::Event(event) => self.push_event(key, to, chain, event),
        }
    }
    /// Adds an [`Event::Timer`], which starts a new causal chain.
    fn push_timer(&mut self, key: Key, node: NodeId, timer: u8) {
        self.push_event(key, node, Chain::EMPTY, Event::Timer(timer));
    }
}

/// A pending event other than the arrival of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Event {
    /// The timer with this index may be due. The event is stale if the timer was cancelled or moved.
    Timer(u8),
    /// `Synced(incarnation, upto)`: a forced write has completed, and the first `upto` records are durable. `incarnation` is the
    /// node's crash count when it requested the write.
    Synced(u16, u32),
    /// A request with this message number arrives at a replica.
    RequestArrival(OpId, u32),
    /// The response with this message number arrives at a client.
    ReplyArrival(u32),
    /// An operation's overall timeout expires.
    Timeout(OpId),
    /// A client's backoff or attempt timeout expires. The number identifies the wait; the event is stale if the client has
    /// started another wait since.
    WaitOver(OpId, u32),
    /// A client starts its next generated operation.
    NextOperation,
    /// The relayed message with this number arrives at the end of a hop.
    HopArrival(u64),
    /// A host finishes processing the first item in its inbox. The number identifies the completion; the event is stale if the
    /// host has rescheduled the completion since.
    ServiceDone(u32),
    /// A node's wall clock makes a random jump.
    ClockJump,
    /// A node sends the message with this number, which it delayed because it is byzantine or busy with signatures.
    DelayedSend(u64),
    /// A TCP connection may have to act. Only a simulation has these events.
    Connection(ConnectionEvent),
}

/// The classes of events, as stored in the tags of queue entries. Each uses the tag's other fields in its own way:
///
/// | class | timer field | incarnation field |
/// |---|---|---|
/// | fast message | partition epoch | [`Work`] |
/// | timer | index of the timer | |
/// | other | variant of [`Event`] | [`Work`] |
/// | slow message | [`Work`] | link class |
const FAST_MESSAGE_CLASS: u32 = 0;
const TIMER_CLASS: u32 = 1;
const OTHER_CLASS: u32 = 2;
const SLOW_MESSAGE_CLASS: u32 = 3;

/// The variant of [`Event::HopArrival`] in a tag.
const HOP_ARRIVAL: u32 = 3;

/// Pending events in order of time, in a timing wheel.
#[derive(Clone)]
pub(crate) struct TimedSchedule<M> {
    wheel: Wheel,
    messages: Store<M>,
    event_data: Store<u64>,
}

/// A decoded queue entry.
#[derive(Clone)]
pub(crate) enum DueEvent<M> {
    Message(LinkClass, M),
    Event(Event),
}

impl<M> Schedule<M> for TimedSchedule<M> {
    const TIMED: bool = true;

    fn new() -> TimedSchedule<M> {
        TimedSchedule { wheel: Wheel::new(), messages: Store::new(), event_data: Store::new() }
    }

    #[inline(always)]
    fn push_message(&mut self, key: Key, to: NodeId, chain: Chain, class: LinkClass, message: M) {
        let tag = Tag::new(SLOW_MESSAGE_CLASS, chain.to_bits() >> u16::BITS, class.0, chain.depth());
        let payload = self.messages.put(message);
        self.wheel.push(Entry { key, destination: to.0, tag, payload });
    }

    #[inline(always)]
    fn push_unblocked_message(&mut self, key: Key, to: NodeId, chain: Chain, partition_epoch: u8, message: M) {
        let tag = Tag::with_low_fields(FAST_MESSAGE_CLASS, u32::from(partition_epoch), chain.to_bits());
        let payload = self.messages.put(message);
        self.wheel.push(Entry { key, destination: to.0, tag, payload });
    }

    #[inline(always)]
    fn push_timer(&mut self, key: Key, node: NodeId, timer: u8) {
        let (tag, payload) = (Tag::new(TIMER_CLASS, u32::from(timer), 0, 0), self.event_data.put(0));
        self.wheel.push(Entry { key, destination: node.0, tag, payload });
    }

    #[inline]
    fn push_event(&mut self, key: Key, to: NodeId, chain: Chain, event: Event) {
        // Within `OTHER_CLASS`, the tag's timer field identifies the variant. These numbers must match `unpack`.
        let (class, subtype, data) = match event {
            Event::Timer(timer) => (TIMER_CLASS, u32::from(timer), 0),
            Event::Synced(incarnation, upto) => (OTHER_CLASS, 9, u64::from(incarnation) << 32 | u64::from(upto)),
            Event::RequestArrival(operation, number) => (OTHER_CLASS, 0, pack(operation.0, number)),
            Event::ReplyArrival(number) => (OTHER_CLASS, 1, u64::from(number)),
            Event::Timeout(operation) => (OTHER_CLASS, 2, u64::from(operation.0)),
            Event::WaitOver(operation, number) => (OTHER_CLASS, 7, pack(operation.0, number)),
            Event::NextOperation => (OTHER_CLASS, 8, 0),
            Event::HopArrival(number) => (OTHER_CLASS, HOP_ARRIVAL, number),
            Event::ServiceDone(number) => (OTHER_CLASS, 4, u64::from(number)),
            Event::ClockJump => (OTHER_CLASS, 5, 0),
            Event::DelayedSend(number) => (OTHER_CLASS, 6, number),
            Event::Connection(ConnectionEvent::Wake(id, number)) => (OTHER_CLASS, 10, pack(id, number)),
            Event::Connection(ConnectionEvent::FlightQueues(index)) => (OTHER_CLASS, 11, u64::from(index)),
            Event::Connection(ConnectionEvent::Delivery(id, number)) => (OTHER_CLASS, 12, pack(id, number)),
        };
        let payload = self.event_data.put(data);
        self.wheel.push(Entry { key, destination: to.0, tag: Tag::with_low_fields(class, subtype, chain.to_bits()), payload });
    }
}

/// The epoch that [`Schedule::push_unblocked_message`] stored in the timer field of a message's tag. For all
/// other entries, the result is no epoch: it lies between 64 and 254.
#[inline]
pub(crate) fn partition_epoch(tag: Tag) -> u8 {
    (tag.class() << 6 | tag.timer()) as u8
}

/// The index of the timer that may be due, if the tag is that of an [`Event::Timer`]. Such an entry needs no unpacking.
#[inline]
pub(crate) fn timer_index(tag: Tag) -> Option<u8> {
    (tag.class() == TIMER_CLASS).then_some(tag.timer() as u8)
}

/// The chain of an entry that holds a message from the fast path.
#[inline(always)]
pub(crate) fn chain_of_fast_message(tag: Tag) -> Chain {
    Chain::from_bits(tag.low_fields())
}

#[inline]
pub(crate) fn chain_of(tag: Tag) -> Chain {
    if tag.class() == SLOW_MESSAGE_CLASS {
        Chain::from_bits(tag.timer() << u16::BITS | u32::from(tag.depth()))
    } else {
        Chain::from_bits(tag.low_fields())
    }
}

fn pack(low: u32, high: u32) -> u64 {
    u64::from(high) << 32 | u64::from(low)
}

impl<M> TimedSchedule<M> {
    /// Removes the next entry. Decode it with [`TimedSchedule::unpack`].
    #[inline(always)]
    pub(crate) fn pop(&mut self) -> Option<Entry> {
        self.wheel.prefetch_next();
        self.wheel.pop()
    }

    /// The key and the destination of the next entry, and its timer if it has one.
    pub(crate) fn peek(&mut self) -> Option<(Key, NodeId, Option<u8>)> {
        let Entry { key, destination, tag, payload } = self.pop()?;
        self.put_back(key, destination, tag, payload);
        Some((key, NodeId(destination), timer_index(tag)))
    }

    /// Reinserts an entry that was popped too early. Takes the fields separately, so that the main loop keeps them in registers.
    #[cold]
    #[inline(never)]
    pub(crate) fn put_back(&mut self, key: Key, destination: u32, tag: Tag, payload: Payload) {
        self.wheel.push(Entry { key, destination, tag, payload });
    }

    /// Decodes a popped entry and frees its payload. Call this exactly once per entry.
    #[inline(always)]
    pub(crate) fn unpack(&mut self, tag: Tag, payload: Payload) -> DueEvent<M> {
        if matches!(tag.class(), FAST_MESSAGE_CLASS | SLOW_MESSAGE_CLASS) {
            let class = if tag.class() == FAST_MESSAGE_CLASS { LinkClass::FIRST } else { LinkClass(tag.incarnation()) };
            return DueEvent::Message(class, self.messages.take(payload));
        }
        let data = self.event_data.take(payload);
        DueEvent::Event(match (tag.class(), tag.timer()) {
            (TIMER_CLASS, timer) => Event::Timer(timer as u8),
            (_, 9) => Event::Synced((data >> 32) as u16, data as u32),
            (_, 0) => Event::RequestArrival(OpId(data as u32), (data >> 32) as u32),
            (_, 1) => Event::ReplyArrival(data as u32),
            (_, 2) => Event::Timeout(OpId(data as u32)),
            (_, HOP_ARRIVAL) => Event::HopArrival(data),
            (_, 4) => Event::ServiceDone(data as u32),
            (_, 5) => Event::ClockJump,
            (_, 6) => Event::DelayedSend(data),
            (_, 7) => Event::WaitOver(OpId(data as u32), (data >> 32) as u32),
            (_, 10) => Event::Connection(ConnectionEvent::Wake(data as u32, (data >> 32) as u32)),
            (_, 11) => Event::Connection(ConnectionEvent::FlightQueues(data as u32)),
            (_, 12) => Event::Connection(ConnectionEvent::Delivery(data as u32, (data >> 32) as u32)),
            _ => Event::NextOperation,
        })
    }

    /// Like [`TimedSchedule::unpack`], for an entry that is known to hold a message.
    #[inline(always)]
    pub(crate) fn unpack_message(&mut self, payload: Payload) -> M {
        self.messages.take(payload)
    }

    /// The message of an entry that holds one and has not been unpacked.
    #[inline(always)]
    pub(crate) fn message<'a>(&'a self, payload: &'a Payload) -> &'a M {
        self.messages.get(payload)
    }

    /// Visits the messages in flight, in no particular order. `relayed` finds that of an [`Event::HopArrival`].
    pub(crate) fn visit_messages<'a>(&'a self, relayed: &dyn Fn(u64) -> Option<&'a M>, visit: &mut dyn FnMut(&M, Chain)) {
        for entry in self.wheel.iter() {
            let message = match (entry.tag.class(), entry.tag.timer()) {
                (FAST_MESSAGE_CLASS | SLOW_MESSAGE_CLASS, _) => Some(self.messages.get(&entry.payload)),
                (OTHER_CLASS, HOP_ARRIVAL) => relayed(*self.event_data.get(&entry.payload)),
                _ => None,
            };
            if let Some(message) = message {
                visit(message, chain_of(entry.tag));
            }
        }
    }

    /// See [`Wheel::prefetch_from`].
    pub(crate) fn prefetch_from<T>(&mut self, nodes: &[T]) {
        self.wheel.prefetch_from(nodes);
    }

    pub(crate) fn len(&self) -> usize {
        self.wheel.len()
    }

    pub(crate) fn footprint_bytes(&self) -> usize {
        self.wheel.footprint_bytes() + self.messages.footprint_bytes()
    }
}

/// The pending events for drivers that choose the next event themselves. Armed timers are stored in the nodes, not here.
#[derive(Clone, Debug)]
pub(crate) struct UnorderedSchedule<M> {
    /// The messages in flight, keyed by sender and sequence number.
    pub(crate) messages: ChunkMap<(NodeId, u32), SentMessage<M>>,
    /// Maps (node, event) to the event's chain. Equal events are stored only once.
    pub(crate) events: ChunkMap<(NodeId, Event), Chain>,
}

#[derive(Clone, Debug)]
pub(crate) struct SentMessage<M> {
    pub(crate) key: Key,
    pub(crate) to: NodeId,
    pub(crate) chain: Chain,
    pub(crate) class: LinkClass,
    pub(crate) message: M,
    /// The sender. [`Key`] holds only the sender's rank, its position in the tie-breaking order.
    pub(crate) from: NodeId,
}

impl<M> SentMessage<M> {
    pub(crate) fn into_envelope(self) -> Envelope<M> {
        Envelope { key: self.key, class: self.class, origin: self.from, message: self.message }
    }
}

impl<M> Schedule<M> for UnorderedSchedule<M> {
    const TIMED: bool = false;

    fn new() -> UnorderedSchedule<M> {
        UnorderedSchedule { messages: ChunkMap::new(), events: ChunkMap::new() }
    }

    fn push_message(&mut self, key: Key, to: NodeId, chain: Chain, class: LinkClass, message: M) {
        // Untimed drivers do not permute the nodes, so the rank equals the node id.
        let from = NodeId(key.rank());
        self.messages.insert((from, key.sequence()), SentMessage { key, to, chain, class, message, from });
    }

    fn push_event(&mut self, _: Key, to: NodeId, chain: Chain, event: Event) {
        self.events.insert((to, event), chain);
    }
}
