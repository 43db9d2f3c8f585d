//! The hold-back queue: received messages that are not delivered yet, and each guarantee's rule for choosing the next delivery.

use super::message::Envelope;
use super::options::{Guarantee, Mistake, Options};
use crate::order::MessageId;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct HoldBackQueue {
    /// (Lamport timestamp, id), sorted by timestamp, sender and message number. The timestamp is 0 except under total order.
    queue: BTreeSet<(u64, MessageId)>,
    /// Number of delivered messages per sender.
    delivered_counts: BTreeMap<NodeId, u32>,
    /// Per process: all its messages with timestamps up to this value have arrived, and it will send no more of them.
    complete_upto: BTreeMap<NodeId, u64>,
    /// Per process: (highest announced timestamp, number of messages broadcast by then). The timestamp moves to `complete_upto`
    /// once all those messages have arrived.
    pending_announcements: BTreeMap<NodeId, (u64, u32)>,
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

    fn delivered_count(&self, sender: NodeId) -> u32 {
        self.delivered_counts.get(&sender).copied().unwrap_or(0)
    }

    /// Records `from`'s announcement that it has broadcast `broadcast_count` messages and that its future timestamps will exceed
    /// `timestamp` (Lamport 1978). `contiguous_count` of those messages have arrived without a gap.
    pub(super) fn record_clock_announcement(
        &mut self,
        from: NodeId,
        timestamp: u64,
        broadcast_count: u32,
        contiguous_count: u32,
    ) {
        let announcement = self.pending_announcements.entry(from).or_default();
        if timestamp > announcement.0 {
            *announcement = (timestamp, broadcast_count);
        }
        let (timestamp, broadcast_count) = *announcement;
        if contiguous_count >= broadcast_count {
            let complete_upto = self.complete_upto.entry(from).or_default();
            *complete_upto = timestamp.max(*complete_upto);
            self.pending_announcements.remove(&from);
        }
    }

    /// The processes that block the oldest waiting message, because they may still send a message with a lower timestamp.
    pub(super) fn blocking_processes(&self, others: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
        let Some((timestamp, _)) = self.queue.first().copied() else { return Vec::new() };
        others.filter(|node| !self.is_complete_upto(*node, timestamp)).collect()
    }

    fn is_complete_upto(&self, node: NodeId, timestamp: u64) -> bool {
        self.complete_upto.get(&node).is_some_and(|complete_upto| *complete_upto >= timestamp)
    }

    /// The next message that `me` may deliver, if any. `envelope_of` looks up a message, and `holder_count` returns how many
    /// other processes have it on disk.
    pub(super) fn next_delivery<'a>(
        &self,
        options: &Options,
        me: NodeId,
        node_count: u32,
        envelope_of: impl Fn(MessageId) -> &'a Envelope,
        holder_count: impl Fn(MessageId) -> u32,
    ) -> Option<MessageId> {
        let mut queue = self.queue.iter().map(|(_, id)| *id);
        match options.guarantee {
            Guarantee::BestEffort | Guarantee::Reliable => queue.next(),
            Guarantee::Uniform if options.mistake == Some(Mistake::DeliversBeforeMajority) => queue.next(),
            // This process counts towards the majority.
            Guarantee::Uniform => queue.find(|id| 1 + holder_count(*id) >= majority(node_count)),
            Guarantee::Fifo if options.mistake == Some(Mistake::FifoSkipsHoldBack) => queue.next(),
            Guarantee::Fifo => queue.find(|id| id.number == self.delivered_count(id.origin) + 1),
            Guarantee::Causal => queue.find(|id| {
                let is_compared =
                    |node: &NodeId| *node == id.origin || options.mistake != Some(Mistake::CausalIgnoresOtherSenders);
                let vector_clock = &envelope_of(*id).vector_clock;
                (0..node_count)
                    .map(NodeId)
                    .filter(is_compared)
                    .all(|node| self.delivered_count(node) >= vector_clock[node.index()])
            }),
            Guarantee::Total => self.queue.first().and_then(|(timestamp, id)| {
                let mut others = (0..node_count).map(NodeId).filter(|node| *node != me);
                // Once all other processes have announced this timestamp or a higher one, no earlier message can arrive.
                let is_deliverable = options.mistake == Some(Mistake::LamportSkipsWait)
                    || others.all(|node| self.is_complete_upto(node, *timestamp));
                is_deliverable.then_some(*id)
            }),
        }
    }
}
