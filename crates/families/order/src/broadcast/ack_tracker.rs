//! Tracks which processes *hold* a message (have it on disk), in order to decide what to retransmit and when a majority holds the
//! message. A retransmission *round* runs each time the resend timer fires.

use crate::MessageId;
use quorate::prelude::*;

/// Maximum number of messages retransmitted to one process per round, so that a process is not flooded after a long outage.
const RETRANSMIT_BATCH_MAX: usize = 64;

/// Acknowledgement state of the messages that some process may still lack.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct AckTracker {
    tracked_by_id: ChunkMap<MessageId, TrackedMessage>,
    /// Processes that have left the protocol after losing their disk. Nothing is retransmitted to them.
    pub(super) withdrawn: ChunkSet<NodeId>,
    /// Processes heard from since the last retransmission round.
    pub(super) recently_heard_from: ChunkSet<NodeId>,
}

/// The other processes known to hold one message, and the retransmission state of that message.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct TrackedMessage {
    holders: ChunkSet<NodeId>,
    /// Whether this process retransmits the message to the processes that lack it.
    is_retransmitting: bool,
    /// Whether a round has run since `is_retransmitting` was set.
    has_waited_one_round: bool,
}

impl AckTracker {
    /// Marks the message for retransmission until all other processes hold it.
    pub(super) fn start_retransmitting(&mut self, id: MessageId) {
        self.tracked_by_id.entry(id).or_default().is_retransmitting = true;
    }

    pub(super) fn is_retransmitting(&self, id: MessageId) -> bool {
        self.tracked_by_id.get(&id).is_some_and(|tracked| tracked.is_retransmitting)
    }

    /// Starts recording which processes hold the message.
    pub(super) fn track(&mut self, id: MessageId) {
        self.tracked_by_id.entry(id).or_default();
    }

    /// Records that `node` holds the message. Does nothing if the message is not tracked.
    pub(super) fn record_holder(&mut self, id: MessageId, node: NodeId) {
        if let Some(tracked) = self.tracked_by_id.get_mut(&id) {
            tracked.holders.insert(node);
        }
    }

    /// Whether the message is tracked, and awaits an acknowledgement from `node`.
    pub(super) fn may_lack(&self, id: MessageId, node: NodeId) -> bool {
        self.tracked_by_id.get(&id).is_some_and(|tracked| !tracked.holders.contains(&node)) && !self.withdrawn.contains(&node)
    }

    /// The number of other processes known to hold the message.
    pub(super) fn holder_count(&self, id: MessageId) -> u32 {
        self.tracked_by_id.get(&id).map_or(0, |tracked| tracked.holders.len() as u32)
    }

    /// The messages that some process may lack.
    pub(super) fn tracked_ids(&self) -> Vec<MessageId> {
        self.tracked_by_id.keys().copied().collect()
    }

    /// Whether all of `others` hold the message, ignoring withdrawn processes. Returns `false` for an untracked message.
    pub(super) fn is_held_by_all(&self, id: MessageId, mut others: impl Iterator<Item = NodeId>) -> bool {
        let Some(tracked) = self.tracked_by_id.get(&id) else { return false };
        others.all(|node| tracked.holders.contains(&node) || self.withdrawn.contains(&node))
    }

    /// Stops tracking and retransmitting the message.
    pub(super) fn forget(&mut self, id: MessageId) {
        self.tracked_by_id.remove(&id);
    }

    pub(super) fn has_retransmissions(&self) -> bool {
        self.tracked_by_id.values().any(|tracked| tracked.is_retransmitting)
    }

    /// Runs one round. Returns the messages to retransmit, each with its receivers, ordered by origin and then oldest first. A
    /// process that has been silent since the last round may be down, so it gets at most one message. `try_resend` may hold
    /// a message back.
    pub(super) fn next_retransmission_round(
        &mut self,
        others: impl Iterator<Item = NodeId>,
        mut try_resend: impl FnMut(MessageId, NodeId) -> bool,
    ) -> Vec<(MessageId, Vec<NodeId>)> {
        let recently_heard_from = std::mem::take(&mut self.recently_heard_from);
        let with_budget = |node: NodeId| (node, if recently_heard_from.contains(&node) { RETRANSMIT_BATCH_MAX } else { 1 });
        // How many more messages each receiver may get in this round.
        let mut budget_by_node: Vec<(NodeId, usize)> =
            others.filter(|node| !self.withdrawn.contains(node)).map(with_budget).collect();
        let mut due = Vec::new();
        for (id, tracked) in self.tracked_by_id.iter_mut().filter(|(_, tracked)| tracked.is_retransmitting) {
            // Skip the message in its first round, because the original may have been sent only a moment ago.
            if !std::mem::replace(&mut tracked.has_waited_one_round, true) {
                continue;
            }
            let mut receivers = Vec::new();
            for (node, budget) in &mut budget_by_node {
                if *budget > 0 && !tracked.holders.contains(node) && try_resend(*id, *node) {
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
