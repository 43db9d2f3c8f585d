//! What Plumtree may cost. It sends on the same links as flooding, but only n - 1 of those messages carry the payload.

use super::message::{Entry, Fact, Message, REPAIR_KINDS, Timer};
use super::node::Node;
use crate::costs::{flooding_message_count, require};
use crate::entry_log::Record;
use quorate::costs::{Budget, ForcedWrites, Repeats, at_most, no_longer};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Node> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "a neighbour gets an entry or its id once, and once for each graft; only a duplicate causes a prune, and only a heartbeat an exchange of ids",
    ),
    (Cost::Bytes, "a pruned link carries no payload, and a heartbeat has a constant size"),
    (Cost::Syncs, "a node logs each entry once, and entries that arrive during a forced write share the next"),
    (Cost::Retries, "a graft waits for `graft-after`, and a further one for that entry for `regraft-after`"),
    (Cost::Idle, "a neighbour gets one heartbeat per `heartbeat`"),
    (Cost::Waits, "no timer outlasts its option"),
]);

/// `None` if the links in use change during the run.
pub(super) fn closed_form(run: &RunView<'_, Node>, report: &Report) -> Option<ClosedForm> {
    if run.facts.iter().any(|(.., fact)| matches!(fact, Fact::NeighbourDown(_))) {
        return None;
    }
    let broadcast_count = report.outcome.convergence.updates.len() as u64;
    let form = ClosedForm::new("broadcast", flooding_message_count(run.job.setup)?, broadcast_count).without(REPAIR_KINDS);
    let was_sent = |name: &str| report.outcome.ledger.by_kind().any(|(kind, counts)| kind.name == name && counts.sent > 0);
    Some(if was_sent("graft") {
        form.exceeded_because("nodes rebuilt the tree, as they do after faults, overlapping broadcasts or a short `graft-after`")
    } else if was_sent("prune") {
        form.exceeded_because("nodes pruned the links of `network.topology` to a tree")
    } else {
        form
    })
}

#[derive(Default)]
struct Model {
    forced_writes: ForcedWrites,
    nodes: ChunkMap<NodeId, Observed>,
}

/// A node since its last start.
#[derive(Default)]
struct Observed {
    /// If so, the node may have entries besides those of `logged`.
    has_restarted: bool,
    logged: ChunkSet<UpdateId>,
    pruned: ChunkSet<NodeId>,
    forwards: Budget<(NodeId, UpdateId)>,
    prunes: Budget<NodeId>,
    requests_for_ids: Budget<NodeId>,
    lists_of_ids: Budget<NodeId>,
    /// When each entry was first announced, and when the first list of ids came, which may name any.
    announced: ChunkMap<UpdateId, Time>,
    first_list: Option<Time>,
    grafts: Repeats<UpdateId>,
    heartbeats: Repeats<NodeId>,
}

impl Observed {
    fn judge_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message, audit: &mut Audit) {
        match *message {
            Message::Gossip(Entry { id, .. }) | Message::Announce(id) => {
                audit.judge(Cost::Messages, self.forwards.spend((to, id), 1, 1, "messages about that entry"));
                let has_payload = matches!(message, Message::Gossip(_));
                audit.judge(Cost::Bytes, require(!has_payload || !self.pruned.contains(&to), "that link is pruned"));
            }
            Message::Prune => {
                self.pruned.insert(to);
                audit.judge(Cost::Messages, self.prunes.spend(to, 1, 0, "prunes"));
            }
            Message::Graft(id) => {
                self.pruned.remove(&to);
                audit.judge(Cost::Messages, require(!self.logged.contains(&id), "it has that entry"));
                let has_waited = self.grafts.check(id, step.at, step.options.regraft_after, "a graft for that entry");
                let heard = self.announced.get(&id).copied().into_iter().chain(self.first_list).min();
                let is_due = heard.map(|at| require(step.at.since(at) >= step.options.graft_after, "graft-after has not passed"));
                audit.judge(Cost::Retries, has_waited.or(is_due).filter(|_| audit.has_exact_clocks()));
            }
            Message::AskIds => audit.judge(Cost::Messages, self.requests_for_ids.spend(to, 1, 0, "requests for ids")),
            Message::Ids(_) => audit.judge(Cost::Messages, self.lists_of_ids.spend(to, 1, 0, "lists of ids")),
            Message::Heartbeat(_) => {
                audit.judge(Cost::Bytes, at_most(message.wire_len(), 13, "bytes"));
                let has_waited = self.heartbeats.check(to, step.at, step.options.heartbeat, "a heartbeat");
                audit.judge(Cost::Idle, has_waited.filter(|_| audit.has_exact_clocks()));
            }
        }
    }
}

impl CostModel<Node> for Model {
    fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, audit: &mut Audit) {
        self.forced_writes.observe(step, event, true, audit);
        let node = self.nodes.entry(step.node).or_default();
        let options = step.options;
        match event {
            CostEvent::Received(from, Message::Gossip(entry)) => {
                let is_duplicate = node.logged.contains(&entry.id);
                node.prunes.grant(from, u64::from(is_duplicate || node.has_restarted));
                if !is_duplicate {
                    node.pruned.remove(&from);
                }
            }
            CostEvent::Received(from, Message::Graft(id)) => {
                node.pruned.remove(&from);
                node.forwards.grant((from, *id), 1);
            }
            CostEvent::Received(_, Message::Announce(id)) => _ = node.announced.entry(*id).or_insert(step.at),
            CostEvent::Received(_, Message::Ids(_)) => _ = node.first_list.get_or_insert(step.at),
            CostEvent::Received(from, Message::Prune) => _ = node.pruned.insert(from),
            CostEvent::Received(from, Message::Heartbeat(_)) => node.requests_for_ids.grant(from, 1),
            CostEvent::Received(from, Message::AskIds) => node.lists_of_ids.grant(from, 1),
            CostEvent::Fact(Fact::NeighbourDown(peer)) => _ = node.pruned.remove(peer),
            CostEvent::Sent(to, message) => node.judge_message(step, to, message, audit),
            CostEvent::Appended(Record::Entry(entry)) => {
                audit.judge(Cost::Syncs, require(node.logged.insert(entry.id), "its log has that entry"));
            }
            CostEvent::TimerSet(Timer::Heartbeat, delay) => {
                audit.judge(Cost::Waits, no_longer(delay, options.heartbeat, "heartbeat"));
            }
            CostEvent::TimerSet(Timer::Graft, delay) => {
                let limit = options.graft_after.max(options.regraft_after);
                audit.judge(Cost::Waits, no_longer(delay, limit, "graft-after or regraft-after"));
            }
            CostEvent::Restart => *node = Observed { has_restarted: true, ..Observed::default() },
            _ => {}
        }
    }
}
