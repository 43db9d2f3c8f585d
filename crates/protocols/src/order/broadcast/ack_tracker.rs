//! Tracks which processes hold which messages, in order to decide what to retransmit and when a majority has stored a message.

use crate::order::MessageId;
use quorate::prelude::*;

/// Maximum number of messages retransmitted to one process per round, so that a process is not flooded after a long outage.
const RETRANSMIT_BATCH_MAX: usize = 64;

/// Acknowledgement state of the messages that some process may still lack.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct AckTracker {
    holders_by_message: BTreeMap<MessageId, Holders>,
    /// Processes that have left the protocol after losing their disk. Nothing is retransmitted to them.
    pub(super) withdrawn: BTreeSet<NodeId>,
    /// Processes heard from since the last retransmission round.
    pub(super) recently_heard_from: BTreeSet<NodeId>,
}

/// The other processes known to have one message on disk.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Holders {
    nodes: BTreeSet<NodeId>,
    /// Whether this process retransmits the message to the processes that lack it.
    is_retransmitting: bool,
    /// Whether the resend timer has fired since retransmission was enabled.
    has_seen_timer_tick: bool,
}

impl AckTracker {
    /// Marks the message for retransmission until all other processes have it.
    pub(super) fn start_retransmitting(&mut self, id: MessageId) {
        self.holders_by_message.entry(id).or_default().is_retransmitting = true;
    }

    pub(super) fn is_retransmitting(&self, id: MessageId) -> bool {
        self.holders_by_message.get(&id).is_some_and(|holders| holders.is_retransmitting)
    }

    /// Starts recording which processes have the message.
    pub(super) fn track(&mut self, id: MessageId) {
        self.holders_by_message.entry(id).or_default();
    }

    /// Records that `node` has the message, if the message is tracked.
    pub(super) fn record_holder(&mut self, id: MessageId, node: NodeId) {
        if let Some(holders) = self.holders_by_message.get_mut(&id) {
            holders.nodes.insert(node);
        }
    }

    /// The number of other processes known to have the message.
    pub(super) fn holder_count(&self, id: MessageId) -> u32 {
        self.holders_by_message.get(&id).map_or(0, |holders| holders.nodes.len() as u32)
    }

    /// The messages that some process may lack.
    pub(super) fn tracked_ids(&self) -> Vec<MessageId> {
        self.holders_by_message.keys().copied().collect()
    }

    /// Whether all processes have the message, except those that have lost their disk.
    pub(super) fn is_held_by_all(&self, id: MessageId, mut others: impl Iterator<Item = NodeId>) -> bool {
        let Some(holders) = self.holders_by_message.get(&id) else { return false };
        others.all(|node| holders.nodes.contains(&node) || self.withdrawn.contains(&node))
    }

    /// Stops tracking and retransmitting the message.
    pub(super) fn forget(&mut self, id: MessageId) {
        self.holders_by_message.remove(&id);
    }

    pub(super) fn has_retransmissions(&self) -> bool {
        self.holders_by_message.values().any(|holders| holders.is_retransmitting)
    }

    /// Returns the messages to retransmit now, each with its receivers. Messages are ordered by sender and then oldest
    /// first. A process that has been silent since the last call gets only one, as a probe.
    pub(super) fn due_retransmissions(&mut self, others: impl Iterator<Item = NodeId>) -> Vec<(MessageId, Vec<NodeId>)> {
        let recently_heard_from = std::mem::take(&mut self.recently_heard_from);
        let with_budget = |node: NodeId| (node, if recently_heard_from.contains(&node) { RETRANSMIT_BATCH_MAX } else { 1 });
        // How many more messages each receiver may get in this round.
        let mut budget_by_node: Vec<(NodeId, usize)> =
            others.filter(|node| !self.withdrawn.contains(node)).map(with_budget).collect();
        let mut due = Vec::new();
        for (id, holders) in self.holders_by_message.iter_mut().filter(|(_, holders)| holders.is_retransmitting) {
            // Skip the first timer tick: the message may have been sent just before it.
            if !std::mem::replace(&mut holders.has_seen_timer_tick, true) {
                continue;
            }
            let mut receivers = Vec::new();
            for (node, budget) in &mut budget_by_node {
                if *budget > 0 && !holders.nodes.contains(node) {
                    *budget -= 1;
                    receivers.push(*node);
                }
            }
            if !receivers.is_empty() {
                due.push((*id, receivers));
            }
        }
        due
    }
}
