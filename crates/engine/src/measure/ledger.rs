//! The ledger measures the cost of a run. The simulator reports every message, timer and forced write (`fsync`) to an
//! [`Observer`]. The [`Ledger`] is the observer that counts messages by kind and link class, tracks the causal depth (the length
//! of a chain of messages), and hashes each node's events for the run's digest. [`NullObserver`] ignores everything.

use crate::base::hint::cold_path;
use crate::base::histogram::Histogram;
use crate::base::link::{DropCause, LinkClass};
use crate::base::message::{MessageKind, MessagePurpose};
use crate::base::queue::Key;
use crate::base::random::mix;
use crate::base::time::Nanos;
use crate::config::transport::TransportCounts;
pub use crate::measure::rivals::ContestedAnswer;
use std::iter::Sum;

/// Counts for one kind of message and one link class.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct MessageCounts {
    /// Messages sent, including lost ones.
    pub sent: u64,
    /// Bytes of their wire encodings, plus packet headers if links split messages into packets.
    pub bytes: u64,
    /// Messages delivered, including duplicates.
    pub delivered: u64,
    /// Duplicates made by the network.
    pub duplicated: u64,
    /// Messages and duplicates dropped, indexed as [`DropCause::ALL`].
    pub dropped: [u64; DropCause::ALL.len()],
}

impl MessageCounts {
    pub fn add(&mut self, other: &MessageCounts) {
        self.sent += other.sent;
        self.bytes += other.bytes;
        self.delivered += other.delivered;
        self.duplicated += other.duplicated;
        for (total, count) in self.dropped.iter_mut().zip(other.dropped) {
            *total += count;
        }
    }

    /// The number of messages and duplicates dropped for any cause.
    pub fn lost(&self) -> u64 {
        self.dropped.iter().sum()
    }
}

impl Sum for MessageCounts {
    fn sum<I: Iterator<Item = MessageCounts>>(all_counts: I) -> MessageCounts {
        let mut total = MessageCounts::default();
        all_counts.for_each(|counts| total.add(&counts));
        total
    }
}

/// Is notified of every event of a run. The implementation is chosen at compile time.
pub trait Observer: Clone + 'static {
    /// The observer's per-node state, stored next to the actor.
    type Node: Clone + Default + 'static;

    /// `kinds` are the protocol's kinds of message, `classes` the names of the link classes between replicas.
    fn new(kinds: Vec<MessageKind>, classes: &[String]) -> Self;
    /// Records that a node sent a message. `delay` is `None` if the message will not arrive, or if that depends on later messages.
    fn on_send(
        &mut self,
        node: &mut Self::Node,
        kind: usize,
        class: LinkClass,
        bytes: impl FnOnce() -> u64,
        delay: Option<Nanos>,
    );
    fn on_duplicate(&mut self, kind: usize, class: LinkClass, delay: Nanos);
    /// Records that a node relays another replica's message. A call of [`Observer::on_send`] for that hop follows.
    fn on_relay(&mut self);
    fn ledger_mut(&mut self) -> Option<&mut Ledger> {
        None
    }
    fn on_drop(&mut self, kind: usize, class: LinkClass, cause: DropCause);
    /// Records that a node received a message. `content` is the digest of its encoding.
    fn on_delivery(
        &mut self,
        node: &mut Self::Node,
        kind: usize,
        class: LinkClass,
        key: Key,
        depth: u16,
        content: impl FnOnce() -> u64,
    );
    fn on_client_delivery(&mut self, kind: usize);
    /// Records any other event at a node, such as a timer, a completed write, a request or a fault. `event_id` identifies it.
    fn on_event(&mut self, node: &mut Self::Node, time: u64, event_id: u64);
    fn on_sync(&mut self, node: &mut Self::Node);
    fn ledger(&self) -> Option<&Ledger>;
    fn node_totals(node: &Self::Node) -> NodeLedger;
}

/// The ledger's per-node data.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct NodeLedger {
    /// A running hash of the node's events, in order.
    pub chain: u64,
    /// Bytes sent to other replicas.
    pub bytes: u64,
}

/// An observer that ignores everything.
#[derive(Clone, Copy, Debug)]
pub struct NullObserver;

impl Observer for NullObserver {
    type Node = ();

    fn new(_: Vec<MessageKind>, _: &[String]) -> NullObserver {
        NullObserver
    }
    #[inline]
    fn on_send(&mut self, _: &mut (), _: usize, _: LinkClass, _: impl FnOnce() -> u64, _: Option<Nanos>) {}
    #[inline]
    fn on_duplicate(&mut self, _: usize, _: LinkClass, _: Nanos) {}
    fn on_relay(&mut self) {}
    #[inline]
    fn on_drop(&mut self, _: usize, _: LinkClass, _: DropCause) {}
    #[inline]
    fn on_delivery(&mut self, _: &mut (), _: usize, _: LinkClass, _: Key, _: u16, _: impl FnOnce() -> u64) {}
    #[inline]
    fn on_client_delivery(&mut self, _: usize) {}
    #[inline]
    fn on_event(&mut self, _: &mut (), _: u64, _: u64) {}
    #[inline]
    fn on_sync(&mut self, _: &mut ()) {}
    fn ledger(&self) -> Option<&Ledger> {
        None
    }
    fn node_totals(_: &()) -> NodeLedger {
        NodeLedger::default()
    }
}

/// The counts of a run's messages and forced writes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ledger {
    kinds: Vec<MessageKind>,
    /// Class names, indexed by [`LinkClass`].
    classes: Vec<String>,
    /// One row for each link class, in the order of [`Ledger::row_of`], with one entry for each kind.
    counts: Vec<MessageCounts>,
    /// Message delays in ns, for [`LinkClass::FIRST`]. Nearly all messages use that class, so it is stored apart from the others.
    first_class_delays: Histogram,
    /// Message delays in ns, by class. Empty for loopback and client links, and for the first class.
    other_delays: Vec<Histogram>,
    pub forced_writes: u64,
    /// The length of the longest causal chain of messages.
    pub depth_max: u16,
    /// The number of hops on which a node relayed another replica's message. The other counts include these hops.
    pub relayed: u64,
    /// `None` unless a link has TCP. The other counts have each message once, however often its segments were sent.
    pub transport: Option<TransportCounts>,
}

impl Ledger {
    /// The counts of each kind of message over all links except loopback.
    pub fn by_kind(&self) -> impl Iterator<Item = (MessageKind, MessageCounts)> + '_ {
        self.kinds.iter().enumerate().map(|(index, kind)| {
            let without_loopback = self.of(index).filter(|(class, _)| *class != LinkClass::LOCAL);
            (*kind, without_loopback.map(|(_, counts)| *counts).sum())
        })
    }

    /// The counts of one kind of message, by link class.
    pub fn of(&self, kind: usize) -> impl Iterator<Item = (LinkClass, &MessageCounts)> + '_ {
        self.classes().map(move |class| (class, &self.row(class)[kind]))
    }

    pub fn classes(&self) -> impl Iterator<Item = LinkClass> + use<> {
        (0..self.classes.len() as u8).map(LinkClass)
    }

    pub fn name(&self, class: LinkClass) -> &str {
        &self.classes[usize::from(class.0)]
    }

    /// The counts of all messages over one link class.
    pub fn over(&self, class: LinkClass) -> MessageCounts {
        self.row(class).iter().copied().sum()
    }

    /// Delays of messages over one link class, including queueing, in ns. Empty for links to clients.
    pub fn delays_over(&self, class: LinkClass) -> &Histogram {
        if class == LinkClass::FIRST { &self.first_class_delays } else { &self.other_delays[usize::from(class.0)] }
    }

    /// Delays of messages between replicas, including queueing, in ns. Each hop of a relayed message counts separately.
    pub fn delays(&self) -> Histogram {
        let mut total = self.first_class_delays.clone();
        self.other_delays.iter().for_each(|delays| total.add(delays));
        total
    }

    pub fn kinds(&self) -> &[MessageKind] {
        &self.kinds
    }

    /// Replaces the first kinds of the protocol, and drops its others. For a protocol that learns its kinds during the run.
    pub fn replace_kinds(&mut self, kinds: &[MessageKind]) {
        let (row_length, dropped) = (self.kinds.len(), kinds.len()..self.kinds.len() - CLIENT_KINDS.len());
        let kept = self.counts.iter().enumerate().filter(|(index, _)| !dropped.contains(&(index % row_length)));
        self.counts = kept.map(|(_, counts)| *counts).collect();
        self.kinds = [kinds, &CLIENT_KINDS].concat();
    }

    /// The counts of all messages between replicas: the protocol's cost of coordination. Excludes clients and loopback.
    pub fn between_replicas(&self) -> MessageCounts {
        self.by_kind().filter(|(kind, _)| kind.role != MessagePurpose::Client).map(|(_, counts)| counts).sum()
    }

    /// Equals `self.between_replicas().sent`, but does not sum the other counts.
    pub(crate) fn sent_between_replicas(&self) -> u64 {
        let sent = |(kind, counts): (&MessageKind, &MessageCounts)| counts.sent * u64::from(kind.role != MessagePurpose::Client);
        // The protocol's own kinds never use the links to clients.
        let classes = self.classes().skip(LinkClass::FIRST.0.into());
        classes.map(|class| self.kinds.iter().zip(self.row(class)).map(sent).sum::<u64>()).sum()
    }

    /// The classes between replicas come first, so that the most frequent class needs no multiplication.
    #[inline]
    fn row_of(&self, class: LinkClass) -> usize {
        let first = usize::from(LinkClass::FIRST.0);
        usize::from(class.0) + if class.joins_replicas() { 0 } else { self.classes.len() } - first
    }

    fn row(&self, class: LinkClass) -> &[MessageCounts] {
        &self.counts[self.row_of(class) * self.kinds.len()..][..self.kinds.len()]
    }

    #[inline(always)]
    pub(crate) fn counts_mut(&mut self, kind: usize, class: LinkClass) -> &mut MessageCounts {
        debug_assert!(kind < self.kinds.len(), "message kind {kind} is not one of the {} declared kinds", self.kinds.len());
        let index = self.row_of(class) * self.kinds.len() + kind;
        &mut self.counts[index]
    }

    #[inline]
    pub(crate) fn delays_mut(&mut self, class: LinkClass) -> &mut Histogram {
        if class == LinkClass::FIRST { &mut self.first_class_delays } else { &mut self.other_delays[usize::from(class.0)] }
    }
}

/// The kinds of client messages, which are numbered after the protocol's own kinds.
pub const CLIENT_KINDS: [MessageKind; 2] = [
    MessageKind { name: "request", role: MessagePurpose::Client },
    MessageKind { name: "response", role: MessagePurpose::Client },
];

impl Observer for Ledger {
    type Node = NodeLedger;

    fn new(kinds: Vec<MessageKind>, classes: &[String]) -> Ledger {
        let mut names = vec!["local".to_string(), "client".to_string()];
        names.extend_from_slice(classes);
        Ledger {
            counts: vec![MessageCounts::default(); kinds.len() * names.len()],
            first_class_delays: Histogram::new(),
            other_delays: vec![Histogram::new(); names.len()],
            classes: names,
            kinds,
            forced_writes: 0,
            depth_max: 0,
            relayed: 0,
            transport: None,
        }
    }

    #[inline(always)]
    fn on_send(
        &mut self,
        node: &mut NodeLedger,
        kind: usize,
        class: LinkClass,
        bytes: impl FnOnce() -> u64,
        delay: Option<Nanos>,
    ) {
        let bytes = bytes();
        let counts = self.counts_mut(kind, class);
        counts.sent += 1;
        counts.bytes += bytes;
        if class.joins_replicas() {
            node.bytes += bytes;
            if let Some(delay) = delay {
                self.delays_mut(class).record(delay);
            }
        }
    }

    #[inline]
    fn on_duplicate(&mut self, kind: usize, class: LinkClass, delay: Nanos) {
        self.counts_mut(kind, class).duplicated += 1;
        self.delays_mut(class).record(delay);
    }

    fn on_relay(&mut self) {
        self.relayed += 1;
    }

    fn ledger_mut(&mut self) -> Option<&mut Ledger> {
        Some(self)
    }

    #[inline]
    fn on_drop(&mut self, kind: usize, class: LinkClass, cause: DropCause) {
        self.counts_mut(kind, class).dropped[cause as usize] += 1;
    }

    #[inline]
    fn on_delivery(
        &mut self,
        node: &mut NodeLedger,
        kind: usize,
        class: LinkClass,
        key: Key,
        depth: u16,
        content: impl FnOnce() -> u64,
    ) {
        self.counts_mut(kind, class).delivered += 1;
        if depth > self.depth_max {
            cold_path();
            self.depth_max = depth;
        }
        // The time, the sender's rank (a permutation of its id) and its sequence number identify the message.
        let source = u64::from(key.rank()) << 32 | u64::from(key.sequence());
        node.chain = mix(node.chain ^ content(), key.time().wrapping_mul(TIME_MULTIPLIER) ^ source);
    }

    #[inline]
    fn on_client_delivery(&mut self, kind: usize) {
        self.counts_mut(kind, LinkClass::CLIENT).delivered += 1;
    }

    #[inline]
    fn on_event(&mut self, node: &mut NodeLedger, time: u64, event_id: u64) {
        node.chain = mix(node.chain ^ event_id, time.wrapping_mul(TIME_MULTIPLIER) ^ event_id.rotate_left(32));
    }

    #[inline]
    fn on_sync(&mut self, _: &mut NodeLedger) {
        self.forced_writes += 1;
    }

    fn ledger(&self) -> Option<&Ledger> {
        Some(self)
    }

    fn node_totals(node: &NodeLedger) -> NodeLedger {
        *node
    }
}

/// An odd multiplier that spreads a small timestamp over all 64 bits, so that XOR with a message's source cannot cancel it.
const TIME_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
