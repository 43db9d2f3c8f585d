//! The invariants of `multi-region`: those of its update log, and those of the register of Attiya, Bar-Noy and Dolev.

use super::actor::Replica;
use super::message::{Change, Message, Update};
use super::options::{Merge, Reads, Writes};
use crate::log_claims::LogClaims;
use crate::steps::require;
use quorate::invariants::{Input, NeverFalls, Reply, Step};
use quorate::machine::{Request, Response};
use quorate::prelude::*;

pub(super) const QUORUMS_HEARD: CheckInfo = CheckInfo::new(
    "quorums-heard",
    "a replica answers only when its quorum has the write or the value read, and its reads and timestamps never fall behind \
     what it or its quorum has acknowledged",
);

impl Invariant<Replica> for LogClaims<Change> {
    fn note(&mut self, step: &Step<'_, Replica>, input: &Input<'_, Replica>) {
        match *input {
            Input::Durable(update) => self.add_record(step.node, *update, step.at),
            Input::Message(_, Message::Pull(version)) => self.note_pull(version),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Replica>, _: NodeId, message: &Message) -> Result<(), String> {
        match message {
            Message::Version(version) | Message::Pull(version) => self.check_version(step.node, version),
            Message::Missed(updates) => self.check_missed(step.node, updates),
            _ => Ok(()),
        }
    }
}

/// The timestamp and the value of a write, by which writes are ordered. `None` for a register without a write.
type Rank = Option<(i64, u64)>;

fn rank_of(update: &Update) -> Rank {
    if let Change::Set { timestamp, value } = update.change { Some((timestamp, value)) } else { None }
}

#[derive(Default)]
pub(super) struct QuorumsHeard {
    updates: ChunkMap<UpdateId, Update>,
    /// By value: the highest rank. A client that retries can give a value several.
    ranks: NeverFalls<u64, Rank>,
    /// By replica and key: the highest rank that it has acknowledged or reported.
    shown: NeverFalls<(NodeId, u32), Rank>,
    /// By replica and operation. The entry of a read ends with its reply.
    operations: ChunkMap<(NodeId, OpId), Heard>,
}

#[derive(Default)]
struct Heard {
    /// For a write: the replica's rank of the key at the first request.
    shown: Rank,
    found: Vec<(NodeId, Rank)>,
    stored: Vec<NodeId>,
}

fn require_nodes(nodes: impl Iterator<Item = NodeId>, needed: u32, have: &str) -> Result<(), String> {
    let count = nodes.collect::<ChunkSet<NodeId>>().len();
    require(count >= needed as usize, format_args!("only {count} of the {needed} replicas that it needs have {have}"))
}

impl Heard {
    fn found_by(&self, is_meant: impl Fn(Rank) -> bool) -> impl Iterator<Item = NodeId> {
        self.found.iter().filter(move |(_, rank)| is_meant(*rank)).map(|(node, _)| *node)
    }
}

impl QuorumsHeard {
    fn shown(&self, node: NodeId, key: u32) -> Rank {
        self.shown.highest(&(node, key)).copied().flatten()
    }

    fn check_timestamp(&self, step: &Step<'_, Replica>, update: &Update) -> Result<(), String> {
        let Some(heard) = self.operations.get(&(step.node, update.operation)) else { return Ok(()) };
        let is_earlier = |other: Rank| other.map(|(timestamp, _)| timestamp) < rank_of(update).map(|(timestamp, _)| timestamp);
        require(is_earlier(heard.shown), "it had acknowledged a write with no lower timestamp before the request")?;
        let needed = if step.options.is_linearizable() { majority(step.nodes) } else { 0 };
        require_nodes(heard.found_by(is_earlier), needed, "reported a lower timestamp")
    }

    fn check_read(&mut self, step: &Step<'_, Replica>, operation: OpId, key: u32, response: &Response) -> Result<(), String> {
        let value = if let Response::Value(value) = *response { value } else { None };
        let rank = value.and_then(|value| *self.ranks.highest(&value)?);
        if step.options.reads == Reads::Local {
            return require(rank >= self.shown(step.node, key), "it has acknowledged or reported a newer value");
        }
        let (heard, needed) = (self.operations.remove(&(step.node, operation)).unwrap_or_default(), majority(step.nodes));
        require_nodes(heard.found_by(|found| found <= rank), needed, "reported nothing newer")?;
        let holders = heard.found_by(|found| found.map(|(_, value)| value) == value);
        require_nodes(holders.chain(heard.stored.iter().copied()), needed, "the value")
    }
}

impl Invariant<Replica> for QuorumsHeard {
    fn note(&mut self, step: &Step<'_, Replica>, input: &Input<'_, Replica>) {
        let node = step.node;
        match *input {
            Input::Durable(update) => {
                self.updates.insert(update.id, *update);
                if let Some((_, value)) = rank_of(update) {
                    self.ranks.raise(value, rank_of(update), step.at);
                }
            }
            Input::Request(operation, &Request::Write(key, _)) => {
                let shown = self.shown(node, key);
                self.operations.entry((node, operation)).or_insert(Heard { shown, ..Heard::default() });
            }
            Input::Message(from, Message::Found { updates, operation }) => {
                self.operations.entry((node, *operation)).or_default().found.push((from, updates.first().and_then(rank_of)));
            }
            Input::Message(from, Message::Stored { operation, .. }) => {
                self.operations.entry((node, *operation)).or_default().stored.push(from);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Replica>, _: NodeId, message: &Message) -> Result<(), String> {
        let update = match message {
            Message::Replicate(update) => update,
            Message::Store { update, operation } if update.operation == *operation => update,
            Message::Stored { id, .. } => {
                if let Some(update) = self.updates.get(id) {
                    self.shown.raise((step.node, update.key), rank_of(update), step.at);
                }
                return Ok(());
            }
            Message::Found { updates, .. } => {
                let mut writes = updates.iter().filter(|update| rank_of(update).is_some());
                return writes
                    .try_for_each(|write| self.shown.check((step.node, write.key), rank_of(write), step.at, "its write"));
            }
            _ => return Ok(()),
        };
        self.shown.raise((step.node, update.key), rank_of(update), step.at);
        if update.id.origin == step.node && step.options.merge == Merge::Lww {
            self.check_timestamp(step, update)
        } else {
            Ok(())
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Replica>, reply: &Reply<'_, Replica>) -> Result<(), String> {
        let needed = match (reply.request, step.options.writes) {
            (&Request::Read(key), _) => return self.check_read(step, reply.operation, key, reply.response),
            (_, Writes::Local) => return Ok(()),
            (_, Writes::Quorum) => majority(step.nodes),
            (_, Writes::All) => step.nodes,
        };
        let heard = self.operations.get(&(step.node, reply.operation));
        require_nodes(heard.into_iter().flat_map(|heard| heard.stored.iter().copied()), needed, "the write")
    }
}
