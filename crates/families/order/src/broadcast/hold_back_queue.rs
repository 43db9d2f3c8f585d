//! The hold-back queue: received messages that are not delivered yet, and each guarantee's rule for choosing the next delivery.

use super::message::Envelope;
use super::node::{Ctx, Process};
use super::options::{Guarantee, Mistake};
use crate::MessageId;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct HoldBackQueue {
    /// (Lamport timestamp, id), sorted by timestamp, origin and message number. The timestamp is 0 except under total order.
    queue: ChunkSet<(u64, MessageId)>,
    /// Number of delivered messages per origin (the process that broadcast them).
    delivered_counts: ChunkMap<NodeId, u32>,
    /// Per origin: a timestamp such that all of the origin's messages up to it, past or future, have already arrived.
    complete_upto: ChunkMap<NodeId, u64>,
    /// Each origin's latest announcement. Once all announced messages have arrived, the timestamp moves to `complete_upto`.
    pending_announcements: ChunkMap<NodeId, Announcement>,
}

/// A promise: the process has broadcast `broadcast_count` messages, and its future timestamps exceed `timestamp` (Lamport 1978).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Announcement {
    pub(super) timestamp: u64,
    pub(super) broadcast_count: u32,
}

impl HoldBackQueue {
    pub(super) fn insert(&mut self, envelope: &Envelope) {
        self.queue.insert((envelope.timestamp, envelope.id));
    }

    pub(super) fn remove_delivered(&mut self, envelope: &Envelope) {
        self.queue.remove(&(envelope.timestamp, envelope.id));
        *self.delivered_counts.entry(envelope.id.origin).or_default() += 1;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(super) fn contains(&self, envelope: &Envelope) -> bool {
        self.queue.contains(&(envelope.timestamp, envelope.id))
    }

    /// The vector clock for a new broadcast: how many messages from each process have been delivered locally.
    pub(super) fn vector_clock(&self, node_count: u32) -> Vec<u32> {
        (0..node_count).map(NodeId).map(|node| self.delivered_count(node)).collect()
    }

    fn delivered_count(&self, origin: NodeId) -> u32 {
        self.delivered_counts.get(&origin).copied().unwrap_or(0)
    }

    /// Records an announcement by `from`. The first `contiguous_count` messages of `from` have arrived without a gap.
    pub(super) fn record_announcement(&mut self, from: NodeId, announcement: Announcement, contiguous_count: u32) {
        let latest = self.pending_announcements.entry(from).or_default();
        if announcement.timestamp > latest.timestamp {
            *latest = announcement;
        }
        let Announcement { timestamp, broadcast_count } = *latest;
        if contiguous_count >= broadcast_count {
            let complete_upto = self.complete_upto.entry(from).or_default();
            *complete_upto = timestamp.max(*complete_upto);
            self.pending_announcements.remove(&from);
        }
    }

    /// The waiting message with the lowest timestamp.
    pub(super) fn oldest(&self) -> Option<(u64, MessageId)> {
        self.queue.first().copied()
    }

    pub(super) fn complete_upto(&self, node: NodeId) -> Option<u64> {
        self.complete_upto.get(&node).copied()
    }

    pub(super) fn is_complete_upto(&self, node: NodeId, timestamp: u64) -> bool {
        self.complete_upto.get(&node).is_some_and(|complete_upto| *complete_upto >= timestamp)
    }
}

impl Process {
    /// The next message that the guarantee allows this process to deliver, if any.
    pub(super) fn next_delivery(&self, ctx: &Ctx<'_>) -> Option<MessageId> {
        let (held_back, mistake) = (&self.hold_back_queue, ctx.options().mistake);
        let all_nodes = || (0..ctx.nodes()).map(NodeId);
        let mut ids = held_back.queue.iter().map(|(_, id)| *id);
        match (ctx.options().guarantee, mistake) {
            (Guarantee::BestEffort | Guarantee::Reliable, _)
            | (Guarantee::Uniform, Some(Mistake::DeliversBeforeMajority))
            | (Guarantee::Fifo, Some(Mistake::FifoSkipsHoldBack))
            | (Guarantee::Total, Some(Mistake::LamportSkipsWait)) => ids.next(),
            // The `1 +` counts this process, which also has the message.
            (Guarantee::Uniform, _) => ids.find(|id| 1 + self.ack_tracker.holder_count(*id) >= majority(ctx.nodes())),
            (Guarantee::Fifo, _) => ids.find(|id| id.number == held_back.delivered_count(id.origin) + 1),
            (Guarantee::Causal, _) => ids.find(|id| {
                let is_compared = |node: &NodeId| *node == id.origin || mistake != Some(Mistake::CausalIgnoresOtherSenders);
                let vector_clock = &self.logged_messages[id].vector_clock;
                all_nodes().filter(is_compared).all(|node| held_back.delivered_count(node) >= vector_clock[node.index()])
            }),
            (Guarantee::Total, _) => {
                let &(timestamp, id) = held_back.queue.first()?;
                // Once all other processes have announced this timestamp or a higher one, no earlier message can arrive.
                all_nodes().all(|node| node == ctx.node() || held_back.is_complete_upto(node, timestamp)).then_some(id)
            }
        }
    }
}
