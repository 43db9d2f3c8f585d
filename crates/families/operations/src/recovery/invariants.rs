//! The invariants of `recovery`. They assume that no node lies, and that a node which loses records notices it.

use super::chunk::{Config, Write};
use super::messages::{Message, Record, RoundId};
use super::options::Options;
use super::{CONTROLLER, Node, chunk_of};
use crate::verdicts::require;
use quorate::invariants::{Input, NeverFalls, Reply, Step, Unique};
use quorate::prelude::*;

pub(super) const ROUNDS_CONFIRMED: ActionCheck<Node> = ActionCheck::invariant::<Rounds>(
    "rounds-confirmed",
    "a server never returns to an earlier epoch; with fencing, a primary answers or activates an epoch only when all members have confirmed a round that began after the request",
);
pub(super) const COPIES_COMPLETE: ActionCheck<Node> = ActionCheck::invariant::<Copies>(
    "copies-complete",
    "the members of an epoch have the same log, an epoch counts as complete only copies that were complete before, and a restore uses the whole backup",
);

/// Tells whether the assumptions have held so far. A corrupt last record looks like a torn write, so a node may miss a loss.
#[derive(Default)]
struct Assumptions {
    /// The nodes that have lost records, and have not yet logged that.
    unaware: ChunkSet<NodeId>,
    are_broken: bool,
}

impl Assumptions {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            Input::Restart { has_lost_records: true } => _ = self.unaware.insert(step.node),
            Input::Durable(Record::NewDisk(_)) => _ = self.unaware.remove(&step.node),
            Input::Durable(_) => _ = self.hold_for(step),
            _ => {}
        }
    }

    /// Call this for each action of a node.
    fn hold_for(&mut self, step: &Step<'_, Node>) -> bool {
        self.are_broken |= self.unaware.contains(&step.node) || !step.byzantine.is_empty();
        !self.are_broken
    }
}

/// A node's messages and replies leave in order, so the last round that it has sent is the one that a reply relies on.
#[derive(Default)]
struct Rounds {
    assumptions: Assumptions,
    /// Counts the arrivals of requests, to order them among other events.
    request_count: u64,
    first_arrivals: ChunkMap<(NodeId, OpId), u64>,
    /// These three are by server and chunk.
    epochs: NeverFalls<(NodeId, u32), u32>,
    last_rounds: ChunkMap<(NodeId, u32), Round>,
    /// The last request that arrived while the server was the only member, and so needed no round.
    alone_until: ChunkMap<(NodeId, u32), u64>,
    /// By chunk: the epochs that all their members have joined.
    confirmed: ChunkSet<(u32, u32)>,
}

struct Round {
    id: RoundId,
    epoch: u32,
    request_count: u64,
    awaited: Vec<NodeId>,
}

impl Invariant<Node> for Rounds {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        self.assumptions.note(step, input);
        match *input {
            Input::Request(operation, _) => {
                self.request_count += 1;
                self.first_arrivals.entry((step.node, operation)).or_insert(self.request_count);
            }
            Input::Message(from, &Message::Appended { chunk, round: id, .. }) => {
                if let Some(round) = self.last_rounds.get_mut(&(step.node, chunk)).filter(|round| round.id == id) {
                    round.awaited.retain(|member| *member != from);
                    self.confirmed.extend(round.awaited.is_empty().then_some((chunk, round.epoch)));
                }
            }
            Input::Durable(Record::Joined(config, _)) if config.members.len() == 1 => {
                self.alone_until.insert((step.node, config.chunk), u64::MAX);
                self.confirmed.insert((config.chunk, config.epoch));
            }
            Input::Durable(Record::Joined(config, _)) => {
                let count = self.request_count;
                self.alone_until.entry((step.node, config.chunk)).and_modify(|until| *until = count.min(*until));
            }
            Input::Durable(Record::NewDisk(_)) => self.epochs.forget_all(|(server, _)| *server == step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        let (chunk, epoch) = match *message {
            _ if !self.assumptions.hold_for(step) => return Ok(()),
            Message::Append { config: Config { chunk, epoch, ref members, .. }, round: id, .. } => {
                if self.last_rounds.get(&(step.node, chunk)).is_none_or(|round| round.id != id) {
                    let awaited = members.iter().map(|member| member.node).filter(|member| *member != step.node).collect();
                    self.last_rounds.insert((step.node, chunk), Round { id, epoch, request_count: self.request_count, awaited });
                }
                (chunk, epoch)
            }
            Message::Appended { chunk, epoch, .. } => (chunk, epoch),
            Message::Activated { chunk, epoch } if step.options.fencing => {
                return require(self.confirmed.contains(&(chunk, epoch)), "not all members have confirmed a round of that epoch");
            }
            _ => return Ok(()),
        };
        self.epochs.check((step.node, chunk), epoch, step.at, format_args!("its epoch of chunk {chunk}"))
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let place = (step.node, chunk_of(step.options, *reply.request));
        let arrival = self.first_arrivals.get(&(step.node, reply.operation)).copied().unwrap_or(0);
        let was_alone = step.options.replicas == 1 || self.alone_until.get(&place).is_some_and(|until| *until >= arrival);
        if !self.assumptions.hold_for(step) || !step.options.fencing || was_alone {
            return Ok(());
        }
        match self.last_rounds.get(&place).filter(|round| round.request_count >= arrival).map(|round| round.awaited.first()) {
            None => Err("it has begun no round since the request".to_string()),
            Some(Some(member)) => Err(format!("{member} has not confirmed the round")),
            Some(None) => Ok(()),
        }
    }
}

#[derive(Default)]
struct Copies {
    assumptions: Assumptions,
    /// By server and chunk.
    logs: ChunkMap<(NodeId, u32), Log>,
    /// By chunk, epoch and length.
    digests: Unique<(u32, u32, usize), u64>,
    /// By chunk: the last decision, the controller's backup, and its length at that decision.
    configs: ChunkMap<u32, Config>,
    backups: ChunkMap<u32, Vec<Write>>,
    decided_lengths: ChunkMap<u32, (u32, usize)>,
    /// The chunks and epochs whose activation has reached the controller.
    activated: ChunkSet<(u32, u32)>,
    /// The first wrong record of each node. It counts when the node next sends.
    wrong_records: ChunkMap<NodeId, String>,
}

#[derive(Clone, Copy, Default)]
struct Log {
    epoch: u32,
    length: usize,
    digest: u64,
}

impl Copies {
    fn check_record(&mut self, step: &Step<'_, Node>, record: &Record) -> Result<(), String> {
        match record {
            Record::NewDisk(_) => self.logs.retain(|(server, _), _| *server != step.node),
            Record::Writes(chunk, writes) if step.node == CONTROLLER => self.backups.entry(*chunk).or_default().extend(writes),
            Record::Writes(chunk, writes) => return self.extend_log(step, *chunk, writes),
            Record::Joined(config, writes) => {
                let log = self.logs.entry((step.node, config.chunk)).or_default();
                *log = Log { epoch: config.epoch, ..if writes.is_some() { Log::default() } else { *log } };
                return self.extend_log(step, config.chunk, writes.as_deref().unwrap_or_default());
            }
            Record::Decided(config) => return self.check_decision(step.options, config),
            Record::Activated(_) => {}
        }
        Ok(())
    }

    fn extend_log(&mut self, step: &Step<'_, Node>, chunk: u32, writes: &[Write]) -> Result<(), String> {
        let log = self.logs.entry((step.node, chunk)).or_default();
        log.length += writes.len();
        log.digest = writes.iter().fold(log.digest, |digest, write| (digest, *write).wire_digest());
        let Log { epoch, length, digest } = *log;
        let what = format_args!("the digest of its {length} writes of chunk {chunk} in epoch {epoch}");
        self.digests.check((chunk, epoch, length), digest, step.node, step.at, what)
    }

    fn check_decision(&mut self, options: &Options, config: &Config) -> Result<(), String> {
        let (chunk, epoch) = (config.chunk, config.epoch);
        self.decided_lengths.insert(chunk, (epoch, self.backups.get(&chunk).map_or(0, Vec::len)));
        let last = self.configs.insert(chunk, config.clone()).unwrap_or_else(|| options.layout.first_config(chunk));
        require(epoch > last.epoch, format_args!("it has decided epoch {epoch} of chunk {chunk} after epoch {}", last.epoch))?;
        let complete = if self.activated.contains(&(chunk, last.epoch)) { &last.members[..] } else { last.complete_members() };
        match config.complete_members().iter().find(|member| !complete.contains(member)) {
            Some(member) => {
                Err(format!("epoch {epoch} counts the copy of chunk {chunk} on {member:?} as complete, which it was not"))
            }
            None => Ok(()),
        }
    }
}

impl Invariant<Node> for Copies {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        self.assumptions.note(step, input);
        match *input {
            _ if self.assumptions.are_broken => {}
            Input::Message(_, &Message::Activated { chunk, epoch }) => _ = self.activated.insert((chunk, epoch)),
            Input::Durable(record) => {
                if let Err(flaw) = self.check_record(step, record) {
                    self.wrong_records.entry(step.node).or_insert(flaw);
                }
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        if !self.assumptions.hold_for(step) {
            return Ok(());
        }
        self.wrong_records.remove(&step.node).map_or(Ok(()), Err)?;
        let Message::Assign { config, backup } = message else { return Ok(()) };
        require(backup.is_some() == (config.complete == 0), "a restore needs a backup, and no other epoch may have one")?;
        let Some(writes) = backup else { return Ok(()) };
        let decided = self.decided_lengths.get(&config.chunk).filter(|(epoch, _)| *epoch == config.epoch);
        let stored = self.backups.get(&config.chunk).map_or(&[][..], Vec::as_slice);
        let is_whole = stored.starts_with(writes) && decided.is_none_or(|(_, length)| writes.len() >= *length);
        require(is_whole, "that is not the backup on its disk")
    }
}
