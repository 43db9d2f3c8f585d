//! The invariants of `adaptive-store`: those of its update log, and the rules of its two paths.

use super::accounts::Decision;
use super::actor::Node;
use super::message::{Message, Record};
use crate::log_claims::LogClaims;
use crate::steps::require;
use quorate::invariants::{Input, Reply, Step, Unique};
use quorate::machine::Response;
use quorate::prelude::*;

pub(super) const PATHS_KEPT: CheckInfo = CheckInfo::new(
    "paths-kept",
    "a coordinated operation is proposed with no more deposits than are on disk, and has one decision, which the balance covers; \
     a node that hears no majority begins none, and buffers its deposits",
);

impl Invariant<Node> for LogClaims<i64> {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Durable(Record::Deposit(update)) => self.add_record(step.node, *update, step.at),
            Input::Message(_, Message::Pull(version)) => self.note_pull(version),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        match message {
            Message::Version(version) | Message::Pull(version) => self.check_version(step.node, version),
            Message::Missed(updates) => self.check_missed(step.node, updates),
            _ => Ok(()),
        }
    }
}

#[derive(Default)]
pub(super) struct PathsKept {
    contacts: ChunkMap<NodeId, Contact>,
    /// The coordinated operations that reached a node while it heard a majority.
    admitted: ChunkSet<(NodeId, OpId)>,
    proposed: ChunkSet<OpId>,
    decisions: Unique<OpId, Decision>,
    responses: Unique<OpId, Response>,
    /// The deposits on each node's disk, and their sum by key.
    deposits: ChunkSet<(NodeId, OpId)>,
    sums: ChunkMap<(NodeId, u32), i64>,
}

/// Time counts in the node's own intervals since its start. Each ends when the node sends its version vector.
#[derive(Default)]
struct Contact {
    interval_count: u64,
    /// The interval in which each peer's last version vector arrived.
    heard_in: ChunkMap<NodeId, u64>,
    is_cut_off: bool,
}

impl Contact {
    fn update(&mut self, step: &Step<'_, Node>) {
        let silence_max = step.options.unreachable_after.div_ceil(step.options.interval);
        let is_heard = |node| self.interval_count - self.heard_in.get(&node).copied().unwrap_or(0) <= silence_max;
        let count = (0..step.nodes).map(NodeId).filter(|node| *node == step.node || is_heard(*node)).count();
        self.is_cut_off = count < majority(step.nodes) as usize;
    }
}

impl PathsKept {
    fn is_cut_off(&self, node: NodeId) -> bool {
        self.contacts.get(&node).is_some_and(|contact| contact.is_cut_off)
    }
}

impl Invariant<Node> for PathsKept {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let node = step.node;
        match *input {
            Input::Request(operation, request) if step.options.is_coordinated(request) && !self.is_cut_off(node) => {
                self.admitted.insert((node, operation));
            }
            Input::Message(from, Message::Version(_)) => {
                let contact = self.contacts.entry(node).or_default();
                contact.heard_in.insert(from, contact.interval_count);
                if contact.is_cut_off {
                    contact.update(step);
                }
            }
            Input::Durable(Record::Deposit(update)) if self.deposits.insert((node, update.operation)) => {
                *self.sums.entry((node, update.key)).or_default() += update.change.max(0);
            }
            Input::Restart { .. } => _ = self.contacts.remove(&node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let node = step.node;
        match *message {
            Message::Version(_) if to.0 == (node.0 + 1) % step.nodes => {
                let contact = self.contacts.entry(node).or_default();
                contact.interval_count += 1;
                contact.update(step);
                Ok(())
            }
            Message::Deposit(_) => require(!self.is_cut_off(node), "it hears no majority"),
            Message::Propose(command) => {
                self.proposed.insert(command.operation);
                require(self.admitted.contains(&(node, command.operation)), "it heard no majority when the request arrived")?;
                let sum = self.sums.get(&(node, command.key)).copied().unwrap_or(0);
                require(command.deposits_seen <= sum, format_args!("the deposits on its disk add up to {sum}"))
            }
            Message::Decided { operation, decision } => {
                require(decision.after.balance() >= 0, "that overdraws the balance")?;
                self.decisions.check(operation, decision, node, step.at, "its decision")
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        if !step.options.is_coordinated(reply.request) {
            return Ok(());
        }
        require(self.proposed.contains(&reply.operation), "no node has proposed it to Raft's leader")?;
        self.responses.check(reply.operation, reply.response.clone(), step.node, step.at, "its answer")
    }
}
