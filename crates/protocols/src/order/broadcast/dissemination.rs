//! Tracks which processes hold which messages, in order to decide what to retransmit and when a majority has stored a message.

use quorate::prelude::*;

/// Acknowledgement state of the messages that some process may still lack.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Dissemination {
    holders_by_message: BTreeMap<Update, Holders>,
    /// Processes that have lost their disk and withdrawn. They need no messages.
    pub(super) lost_disk: BTreeSet<NodeId>,
    /// Processes heard from since the last retransmission round.
    pub(super) responsive: BTreeSet<NodeId>,
}

/// The other processes known to have one message on disk.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Holders {
    nodes: BTreeSet<NodeId>,
    /// Whether this process retransmits the message to the processes that lack it.
    is_retransmitting: bool,
    /// Whether the resend timer has fired since retransmission was enabled.
    has_waited: bool,
}

impl Dissemination {
    /// Retransmits the message from now on, until all other processes have it.
    pub(super) fn start_retransmitting(&mut self, id: Update) {
        self.holders_by_message.entry(id).or_default().is_retransmitting = true;
    }

    pub(super) fn is_retransmitting(&self, id: Update) -> bool {
        self.holders_by_message.get(&id).is_some_and(|holders| holders.is_retransmitting)
    }

    /// Starts recording which processes have the message.
    pub(super) fn track(&mut self, id: Update) {
        self.holders_by_message.entry(id).or_default();
    }

    /// Records that `node` has the message. Returns whether all processes have it now.
    pub(super) fn record_holder(&mut self, id: Update, node: NodeId, others: impl Iterator<Item = NodeId>) -> bool {
        let Some(holders) = self.holders_by_message.get_mut(&id) else { return false };
        holders.nodes.insert(node);
        self.is_held_by_all(id, others)
    }

    /// How many other processes have the message.
    pub(super) fn holder_count(&self, id: Update) -> u32 {
        self.holders_by_message.get(&id).map_or(0, |holders| holders.nodes.len() as u32)
    }

    /// The messages that some process may lack.
    pub(super) fn tracked_ids(&self) -> Vec<Update> {
        self.holders_by_message.keys().copied().collect()
    }

    /// Whether all processes have the message, except those that have lost their disk.
    pub(super) fn is_held_by_all(&self, id: Update, mut others: impl Iterator<Item = NodeId>) -> bool {
        let Some(holders) = self.holders_by_message.get(&id) else { return false };
        others.all(|node| holders.nodes.contains(&node) || self.lost_disk.contains(&node))
    }

    pub(super) fn forget(&mut self, id: Update) {
        self.holders_by_message.remove(&id);
    }

    pub(super) fn has_nothing_to_retransmit(&self) -> bool {
        !self.holders_by_message.values().any(|holders| holders.is_retransmitting)
    }

    /// Returns the messages to retransmit now, each with its receivers. A receiver gets at most `limit` messages, ordered by
    /// sender and then oldest first. A process that has been silent since the last call gets only one, as a probe.
    pub(super) fn due_retransmissions(
        &mut self,
        limit: usize,
        others: impl Iterator<Item = NodeId>,
    ) -> Vec<(Update, Vec<NodeId>)> {
        let responsive = std::mem::take(&mut self.responsive);
        if self.has_nothing_to_retransmit() {
            return Vec::new();
        }
        let with_limit = |node: NodeId| (node, if responsive.contains(&node) { limit } else { 1 });
        // Remaining message budget per receiver, in the order of `others`.
        let mut remaining_by_node: Vec<(NodeId, usize)> =
            others.filter(|node| !self.lost_disk.contains(node)).map(with_limit).collect();
        let mut due = Vec::new();
        for (id, holders) in self.holders_by_message.iter_mut().filter(|(_, holders)| holders.is_retransmitting) {
            // Skip the first timer tick: the message may have been sent just before it.
            if !std::mem::replace(&mut holders.has_waited, true) {
                continue;
            }
            let mut receivers = Vec::new();
            for (node, remaining) in &mut remaining_by_node {
                if *remaining > 0 && !holders.nodes.contains(node) {
                    *remaining -= 1;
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
