//! What flooding may cost: 2e - (n - 1) messages for a broadcast, as many acknowledgements, and one record at each node.

use super::message::Message;
use super::node::Node;
use crate::costs::{Neighbours, RepeatAudit, flooding_message_count, require};
use quorate::costs::no_longer;
use quorate::costs::{Budget, ForcedWrites, Repeats, at_most};
use quorate::prelude::*;
use quorate_engine::collections::{HashMap, HashSet};

pub(super) const CHECKS: CostChecks<Node> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "a node forwards an entry once to each neighbour but its source, repeats it only until it is acknowledged, and acknowledges each copy once",
    ),
    (Cost::Bytes, "an entry has 21 bytes, and an acknowledgement 9"),
    (Cost::Syncs, "a node logs each entry once, and entries that arrive during a forced write share the next"),
    (Cost::Retries, "a repeat waits for `resend`, and with `adaptive-resend` for a round trip"),
    (Cost::Waits, "a repeat waits at most twice `resend`, or with `adaptive-resend` as long as the measured round trips justify"),
]);

/// `None` if the links change during the run.
pub(super) fn closed_form(run: &RunView<'_, Node>, report: &Report) -> Option<ClosedForm> {
    let messages = 2.0 * flooding_message_count(run.job.setup)?;
    Some(ClosedForm::new("broadcast", messages, report.outcome.convergence.updates.len() as u64))
}

#[derive(Default)]
struct Model {
    neighbours: Neighbours,
    forced_writes: ForcedWrites,
    nodes: ChunkMap<NodeId, Observed>,
}

/// A node since its last start.
#[derive(Default)]
struct Observed {
    /// The entries that this node has logged.
    logged: HashSet<UpdateId>,
    /// The neighbour from which each entry came first.
    sources: HashMap<UpdateId, NodeId>,
    forwards: Repeats<(NodeId, UpdateId)>,
    unacknowledged: ChunkMap<NodeId, RepeatAudit<UpdateId>>,
    acknowledgements: Budget<(NodeId, UpdateId)>,
}

impl Observed {
    fn judge_forward(&mut self, step: &Step<'_, Node>, to: NodeId, id: UpdateId, audit: &mut Audit) {
        // A node does not know the source of an entry from before its restart.
        if self.sources.get(&id) == Some(&to) && self.logged.contains(&id) {
            audit.judge(Cost::Messages, Err(format!("the entry came from {to}")));
        }
        let (unacknowledged, interval) = (self.unacknowledged.entry(to).or_default(), step.options.resend_interval);
        let Some(has_waited) = self.forwards.check((to, id), step.at, interval, "the entry") else {
            return unacknowledged.open(id, step.at);
        };
        audit.judge(Cost::Retries, audit.has_exact_clocks().then_some(has_waited));
        unacknowledged.judge_lateness(step, id, 2 * interval, "twice resend", audit);
        unacknowledged.judge_repeat(step, id, interval, audit);
    }
}

impl CostModel<Node> for Model {
    fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, audit: &mut Audit) {
        self.forced_writes.observe(step, event, true, audit);
        let node = self.nodes.entry(step.node).or_default();
        match event {
            CostEvent::Received(from, Message::Flood { entry, .. }) => {
                node.acknowledgements.grant((from, entry.id), 1);
                if !node.logged.contains(&entry.id) {
                    node.sources.insert(entry.id, from);
                }
            }
            CostEvent::Received(from, Message::Ack { id, .. }) => node.unacknowledged.entry(from).or_default().close(*id..=*id),
            CostEvent::Sent(to, message @ Message::Flood { entry, .. }) => {
                audit.judge(Cost::Messages, self.neighbours.check(step, to));
                audit.judge(Cost::Bytes, at_most(message.wire_len(), 21, "bytes"));
                node.judge_forward(step, to, entry.id, audit);
            }
            CostEvent::Sent(to, message @ Message::Ack { id, .. }) => {
                audit.judge(Cost::Messages, node.acknowledgements.spend((to, *id), 1, 0, "acknowledgements of that entry"));
                audit.judge(Cost::Bytes, at_most(message.wire_len(), 9, "bytes"));
            }
            CostEvent::Appended(entry) => {
                let is_new = node.logged.insert(entry.id);
                audit.judge(Cost::Syncs, require(is_new, "its log has that entry"));
            }
            CostEvent::TimerSet(_, delay) => audit.judge(Cost::Waits, no_longer(delay, step.options.resend_interval, "resend")),
            CostEvent::Restart => *node = Observed::default(),
            _ => {}
        }
    }
}
