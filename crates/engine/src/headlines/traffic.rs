//! Decides what each message and each forced write is for, and counts it accordingly.

use crate::actor::{MessageKind, MessagePurpose};
use crate::chain::{Chain, Work};
use crate::id::NodeId;
use crate::network::Endpoints;
use std::ops::{Add, Sub};

/// A chain with more messages than this for each node may never end, like that of a token. It is work only while something is
/// outstanding.
const DEPTH_PER_NODE_MAX: u32 = 4;

/// Messages between replicas, their size, and forced writes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Amount {
    pub messages: u64,
    pub bytes: u64,
    pub syncs: u64,
}

impl Add for Amount {
    type Output = Amount;

    fn add(self, other: Amount) -> Amount {
        Amount { messages: self.messages + other.messages, bytes: self.bytes + other.bytes, syncs: self.syncs + other.syncs }
    }
}

impl Sub for Amount {
    type Output = Amount;

    fn sub(self, other: Amount) -> Amount {
        Amount { messages: self.messages - other.messages, bytes: self.bytes - other.bytes, syncs: self.syncs - other.syncs }
    }
}

/// `updates`, `reads`, `idle` and `cut_off` add up to the totals of the ledger.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct TrafficSplit {
    pub updates: Amount,
    pub reads: Amount,
    pub idle: Amount,
    /// From, to or at a node that was not connected.
    pub cut_off: Amount,
    /// The part of `idle` with the role `heartbeat`.
    pub heartbeats: Amount,
    /// The idle traffic that may repeat work, such as that of a kind of message that requests cause too.
    pub possible_retries: Amount,
    /// The part of `updates` and `reads` that no request has caused.
    pub unrequested: Amount,
    /// For each kind, the messages for updates and for reads. Omits those that only a late update has made work.
    pub by_kind: Vec<[u64; 2]>,
}

/// The index of what is cut off, which is that of no [`Work`].
const CUT_OFF: usize = Work::SLOTS - 1;

/// What a message or a forced write is for if no work has caused it.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Unrequested {
    /// Whatever is outstanding, or else nothing.
    #[default]
    Outstanding,
    /// Nothing, even if unrequested work has caused it.
    Heartbeat,
    /// Whatever is outstanding, or else an update that has been answered.
    Work,
}

#[derive(Clone, Copy, Default)]
struct KindCounts {
    unrequested: Unrequested,
    /// No cost includes such a kind.
    is_of_clients: bool,
    is_retry: bool,
    /// The full depth of the last such message that was work.
    last_depth: u16,
    /// Messages and bytes.
    counts: [(u64, u64); Work::SLOTS],
}

impl KindCounts {
    fn is_heartbeat(&self) -> bool {
        self.unrequested == Unrequested::Heartbeat
    }

    fn may_repeat_work(&self) -> bool {
        let is_requested = [Work::UPDATE_REQUEST, Work::READ_REQUEST].iter().any(|work| self.counts[work.index()].0 > 0);
        !self.is_heartbeat() && (self.is_retry || is_requested)
    }
}

#[derive(Clone)]
pub(crate) struct TrafficMeter {
    /// For each [`Unrequested`], the work that follows from that of the parent.
    successors: [[Work; Work::SLOTS]; 3],
    /// A deeper chain is idle. While something is outstanding, none is.
    depth_max: u16,
    idle_depth_max: u16,
    kinds: Vec<KindCounts>,
    syncs: [u64; Work::SLOTS],
    is_connected: Vec<bool>,
    disconnected_count: u32,
    /// For each node, the full depth of its last message that was work. Empty unless retries have kinds of their own.
    last_depths: Vec<u16>,
}

impl TrafficMeter {
    pub(super) fn new(nodes: u32, kinds: &[MessageKind], is_quiescent: bool) -> TrafficMeter {
        let counts = |kind: &MessageKind| KindCounts {
            unrequested: match kind.role {
                MessagePurpose::Heartbeat => Unrequested::Heartbeat,
                _ if is_quiescent => Unrequested::Work,
                _ => Unrequested::Outstanding,
            },
            is_of_clients: kind.role == MessagePurpose::Client,
            is_retry: kind.role == MessagePurpose::Retry,
            ..KindCounts::default()
        };
        let inherited = std::array::from_fn(|index| Work::from_index(index as u8));
        let only_requested =
            inherited.map(|work| if matches!(work, Work::UPDATE_REQUEST | Work::READ_REQUEST) { work } else { Work::IDLE });
        let never_idle = inherited.map(|work| if work == Work::IDLE { Work::PENDING_UPDATE } else { work });
        let depth_max = u16::try_from(nodes.saturating_mul(DEPTH_PER_NODE_MAX)).unwrap_or(u16::MAX);
        let idle_depth_max = if is_quiescent { u16::MAX } else { depth_max };
        let has_retry_kind = kinds.iter().any(|kind| kind.role == MessagePurpose::Retry);
        TrafficMeter {
            successors: [inherited, only_requested, never_idle],
            depth_max: idle_depth_max,
            idle_depth_max,
            kinds: kinds.iter().map(counts).collect(),
            syncs: [0; Work::SLOTS],
            is_connected: vec![true; nodes as usize],
            disconnected_count: 0,
            last_depths: vec![0; if has_retry_kind { nodes as usize } else { 0 }],
        }
    }

    #[inline(always)]
    pub(super) fn is_connected(&self, node: NodeId) -> bool {
        self.disconnected_count == 0 || self.is_connected[node.index()]
    }

    pub(super) fn set_connected(&mut self, node: NodeId, is_connected: bool) {
        assert_ne!(self.is_connected[node.index()], is_connected, "the connection of {node} has not changed");
        self.is_connected[node.index()] = is_connected;
        self.disconnected_count = if is_connected { self.disconnected_count - 1 } else { self.disconnected_count + 1 };
    }

    pub(super) fn connected_count(&self) -> u32 {
        self.is_connected.len() as u32 - self.disconnected_count
    }

    /// The work of the message of this kind, or with `None` of the forced write, with which `chain` ends.
    #[inline(always)]
    pub(crate) fn classify(&self, chain: Chain, kind: Option<usize>) -> Work {
        let unrequested = kind.map_or(Unrequested::Outstanding, |kind| self.kinds[kind].unrequested);
        if chain.depth() > self.depth_max { Work::IDLE } else { self.successors[unrequested as usize][chain.work().index()] }
    }

    /// The work of a chain that was idle so far.
    #[inline]
    pub(super) fn outstanding(&self) -> Work {
        self.successors[Unrequested::Outstanding as usize][Work::IDLE.index()]
    }

    #[inline]
    pub(super) fn set_outstanding(&mut self, work: Work) {
        let never_idle = if work == Work::IDLE { Work::PENDING_UPDATE } else { work };
        self.successors[Unrequested::Outstanding as usize][Work::IDLE.index()] = work;
        self.successors[Unrequested::Work as usize][Work::IDLE.index()] = never_idle;
        self.depth_max = if work == Work::IDLE { self.idle_depth_max } else { u16::MAX };
    }

    #[inline(always)]
    pub(crate) fn count_message(&mut self, chain: Chain, kind: usize, (from, to): Endpoints, bytes: u64) {
        let work = chain.work();
        let index = if self.is_connected(from) && self.is_connected(to) { work.index() } else { CUT_OFF };
        let counts = &mut self.kinds[kind].counts[index];
        counts.0 += 1;
        counts.1 += bytes;
        if work != Work::IDLE {
            self.kinds[kind].last_depth = chain.full_depth();
            if let Some(last_depth) = self.last_depths.get_mut(from.index()) {
                *last_depth = chain.full_depth();
            }
        }
    }

    /// The depth of the original of a retry. The engine cannot tell which message that is. It takes the last work of the same kind or,
    /// if retries have a kind of their own, of the same sender.
    pub(crate) fn depth_of_original(&self, kind: usize, from: NodeId) -> u16 {
        if self.kinds[kind].is_retry { self.last_depths[from.index()] } else { self.kinds[kind].last_depth }
    }

    #[inline]
    pub(crate) fn count_sync(&mut self, work: Work, node: NodeId) {
        self.syncs[if self.is_connected(node) { work.index() } else { CUT_OFF }] += 1;
    }

    /// The messages at this index, of the selected kinds.
    fn messages(&self, index: usize, is_selected: fn(&KindCounts) -> bool) -> Amount {
        let kinds = self.kinds.iter().filter(|kind| is_selected(kind) && !kind.is_of_clients);
        let amounts = kinds.map(|kind| Amount { messages: kind.counts[index].0, bytes: kind.counts[index].1, syncs: 0 });
        amounts.fold(Amount::default(), Amount::add)
    }

    fn amount(&self, index: usize) -> Amount {
        Amount { syncs: self.syncs[index], ..self.messages(index, |_| true) }
    }

    /// Whether no replica has sent a message to another so far.
    pub(super) fn is_silent(&self) -> bool {
        (0..Work::SLOTS).all(|index| self.amount(index).messages == 0)
    }

    pub(super) fn idle_without_heartbeats(&self) -> Amount {
        Amount { syncs: self.syncs[Work::IDLE.index()], ..self.messages(Work::IDLE.index(), |kind| !kind.is_heartbeat()) }
    }

    /// `for_late_updates` was counted as idle, but has turned out to be work.
    pub(super) fn split(&self, for_late_updates: Amount) -> TrafficSplit {
        let amount = |work: Work| self.amount(work.index());
        let of_kind = |kind: &KindCounts| {
            let count = |work: Work| kind.counts[work.index()].0;
            [count(Work::UPDATE_REQUEST) + count(Work::PENDING_UPDATE), count(Work::READ_REQUEST) + count(Work::PENDING_READ)]
        };
        TrafficSplit {
            updates: amount(Work::UPDATE_REQUEST) + amount(Work::PENDING_UPDATE) + for_late_updates,
            reads: amount(Work::READ_REQUEST) + amount(Work::PENDING_READ),
            idle: amount(Work::IDLE) - for_late_updates,
            cut_off: self.amount(CUT_OFF),
            heartbeats: self.messages(Work::IDLE.index(), KindCounts::is_heartbeat),
            possible_retries: self.messages(Work::IDLE.index(), KindCounts::may_repeat_work),
            unrequested: amount(Work::PENDING_UPDATE) + amount(Work::PENDING_READ) + for_late_updates,
            by_kind: self.kinds.iter().map(of_kind).collect(),
        }
    }
}
