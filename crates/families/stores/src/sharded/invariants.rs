//! The invariants of `sharded-store`. A node sends nothing that rests on a record before the record is durable, so the durable
//! records of all nodes form one consistent history.

use super::actor::Node;
use super::message::{Attempt, ControllerRecord, Message, Move, Record, ShardRecord, Step as MigrationStep, keys_of, writes_of};
use super::options::Settings;
use super::placement::SlotTable;
use crate::steps::{WrongRecords, require};
use quorate::invariants::{Input, Reply, Step, Unique};
use quorate::machine::{Request, Response};
use quorate::prelude::*;

pub(super) const KEYS_HELD_ONCE: CheckInfo = CheckInfo::new(
    "keys-held-once",
    "one shard at a time serves a key, and runs each write once; a key moves whole and unlocked, before its migration ends",
);
pub(super) const COMMITS_UNANIMOUS: CheckInfo = CheckInfo::new(
    "commits-unanimous",
    "an attempt at a transaction has one outcome, and commits only if all of its slots are prepared on disk",
);

#[derive(Default)]
pub(super) struct KeysHeldOnce {
    keys: ChunkMap<u32, Key>,
    /// The prepared parts, by shard and attempt.
    prepared: ChunkMap<(NodeId, Attempt), Vec<Request>>,
    /// The owners once all planned moves have finished.
    planned_owners: SlotTable,
    /// In the order of their epochs.
    moves: Vec<Move>,
    /// The epoch with which each change of the members is complete.
    last_epochs: ChunkMap<OpId, u32>,
    /// The last epoch whose target has taken over.
    finished_epoch: u32,
    wrong_records: WrongRecords,
}

struct Key {
    /// The source, while the key is in transit.
    shard: NodeId,
    is_in_transit: bool,
    lock: Option<Attempt>,
    /// The operations whose first key this is.
    operations: ChunkSet<OpId>,
}

impl KeysHeldOnce {
    fn require_usable(&self, shard: NodeId, request: &Request, attempt: Option<Attempt>) -> Result<(), String> {
        for (key, state) in keys_of(request).iter().filter_map(|key| self.keys.get_key_value(key)) {
            require(
                state.shard == shard && !state.is_in_transit,
                format_args!("it has served key {key}, which it does not hold"),
            )?;
            require(state.lock.is_none() || state.lock == attempt, format_args!("it has served key {key} despite a lock"))?;
        }
        Ok(())
    }

    fn hold(&mut self, shard: NodeId, key: u32) -> &mut Key {
        self.keys.entry(key).or_insert_with(|| Key { shard, is_in_transit: false, lock: None, operations: ChunkSet::new() })
    }

    fn execute(&mut self, shard: NodeId, operation: OpId, request: &Request) -> Result<(), String> {
        writes_of(request, None).into_keys().for_each(|key| _ = self.hold(shard, key));
        let is_new = keys_of(request).first().is_none_or(|key| self.hold(shard, *key).operations.insert(operation));
        require(is_new, format_args!("it has run operation {} for a second time", operation.0))
    }

    fn add_shard_record(&mut self, options: &Settings, shard: NodeId, record: &ShardRecord) -> Result<(), String> {
        match record {
            ShardRecord::Executed(operation, request) => {
                self.require_usable(shard, request, None)?;
                self.execute(shard, *operation, request)?;
            }
            ShardRecord::Prepared(id, request) => {
                self.require_usable(shard, request, Some(id.attempt))?;
                keys_of(request).into_iter().for_each(|key| self.hold(shard, key).lock = Some(id.attempt));
                self.prepared.entry((shard, id.attempt)).or_default().push(request.clone());
            }
            ShardRecord::Resolved(attempt, response) => {
                for request in self.prepared.remove(&(shard, *attempt)).unwrap_or_default() {
                    keys_of(&request).into_iter().for_each(|key| self.hold(shard, key).lock = None);
                    if response.is_some() {
                        self.execute(shard, attempt.operation, &request)?;
                    }
                }
            }
            ShardRecord::Exported(_, MigrationStep::Keys(entries)) => {
                for (key, entry) in entries {
                    let state = self.hold(shard, *key);
                    require(state.lock.is_none(), format_args!("it has exported key {key} despite a lock"))?;
                    let is_whole = state.operations.iter().all(|operation| entry.responses.contains_key(operation));
                    require(is_whole, format_args!("it has exported key {key} without the responses to its writes"))?;
                    state.is_in_transit = true;
                }
            }
            ShardRecord::Imported(_, MigrationStep::Keys(entries)) => {
                for key in entries.keys() {
                    let state = self.hold(shard, *key);
                    require(state.is_in_transit, format_args!("it has imported key {key}, which {} holds", state.shard))?;
                    (state.shard, state.is_in_transit) = (shard, false);
                }
            }
            ShardRecord::Imported((epoch, _), MigrationStep::HandOver) => {
                self.finished_epoch = *epoch;
                let Some(plan) = self.moves.get(epoch.wrapping_sub(1) as usize) else { return Ok(()) };
                let mut elsewhere = self.keys.iter().filter(|(_, state)| state.shard == plan.from);
                if let Some((key, _)) = elsewhere.find(|(key, _)| plan.contains(options.slot_of(**key))) {
                    return Err(format!("it has taken over the slot of key {key}, which {} still holds", plan.from));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn add_plan(&mut self, options: &Settings, operation: OpId, members: NodeSet, moves: &[Move]) -> Result<(), String> {
        self.moves.extend_from_slice(moves);
        self.last_epochs.insert(operation, self.moves.len() as u32);
        for plan in moves {
            let is_owner = plan.slots().all(|slot| self.planned_owners.owner(options, slot) == plan.from);
            self.planned_owners.assign(plan.slots(), plan.to);
            require(is_owner, format_args!("it has planned to move a slot from {}, which does not own it", plan.from))?;
        }
        match self.planned_owners.owners(options).into_iter().find(|owner| !members.contains(*owner)) {
            Some(owner) => Err(format!("its plan leaves a slot to {owner}, which is no member")),
            None => Ok(()),
        }
    }

    fn require_finished(&self, epoch: u32) -> Result<(), String> {
        require(epoch <= self.finished_epoch, format_args!("the target of migration {epoch} has not taken over"))
    }
}

impl Invariant<Node> for KeysHeldOnce {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let result = match input {
            Input::Durable(Record::Shard(record)) => self.add_shard_record(step.options, step.node, record),
            Input::Durable(Record::Controller(ControllerRecord::Planned { operation, members, moves })) => {
                self.add_plan(step.options, *operation, NodeSet::from_ranges(members.iter().copied()), moves)
            }
            _ => return,
        };
        self.wrong_records.note(step.node, result);
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        self.wrong_records.check(step.node)?;
        match message {
            Message::Migrate(plan) => self.require_finished(plan.epoch.saturating_sub(1)),
            Message::Migrated { epoch } => self.require_finished(*epoch),
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, _: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let (Request::Change(_), Response::Done) = (reply.request, reply.response) else { return Ok(()) };
        self.require_finished(*self.last_epochs.get(&reply.operation).ok_or("it has no plan for the change on disk")?)
    }
}

#[derive(Default)]
pub(super) struct CommitsUnanimous {
    /// The slots of each transaction that has several.
    slots: ChunkMap<OpId, ChunkSet<u32>>,
    prepared: ChunkSet<(Attempt, u32)>,
    outcomes: Unique<Attempt, Outcome>,
    wrong_records: WrongRecords,
}

#[derive(PartialEq, Debug)]
enum Outcome {
    Commit,
    Abort,
}

impl CommitsUnanimous {
    fn check_outcome(&mut self, step: &Step<'_, Node>, attempt: Attempt, is_commit: bool) -> Result<(), String> {
        let mut slots = self.slots.get(&attempt.operation).into_iter().flatten();
        if is_commit && let Some(slot) = slots.find(|slot| !self.prepared.contains(&(attempt, **slot))) {
            return Err(format!("no shard has prepared slot {slot} for operation {} on disk", attempt.operation.0));
        }
        let outcome = if is_commit { Outcome::Commit } else { Outcome::Abort };
        self.outcomes.check(
            attempt,
            outcome,
            step.node,
            step.at,
            format_args!("the outcome of operation {}", attempt.operation.0),
        )
    }
}

impl Invariant<Node> for CommitsUnanimous {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let result = match *input {
            Input::Request(operation, request @ Request::Transaction(_)) => {
                let slots: ChunkSet<u32> = keys_of(request).into_iter().map(|key| step.options.slot_of(key)).collect();
                return self.slots.extend((slots.len() > 1).then_some((operation, slots)));
            }
            Input::Durable(Record::Shard(ShardRecord::Prepared(id, _))) => {
                self.prepared.insert((id.attempt, id.slot));
                return;
            }
            Input::Durable(Record::Committed(attempt, _)) => self.check_outcome(step, *attempt, true),
            Input::Durable(Record::Shard(ShardRecord::Resolved(attempt, response))) => {
                self.check_outcome(step, *attempt, response.is_some())
            }
            _ => return,
        };
        self.wrong_records.note(step.node, result);
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        self.wrong_records.check(step.node)?;
        match *message {
            Message::Commit { attempt, .. } => self.check_outcome(step, attempt, true),
            Message::Abort(attempt) => self.check_outcome(step, attempt, false),
            _ => Ok(()),
        }
    }
}
