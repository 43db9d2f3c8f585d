//! What the messages of `sharded-store` promise to be on disk.

use super::actor::Node;
use super::invariants::{COMMITS_UNANIMOUS, CommitsUnanimous, KEYS_HELD_ONCE, KeysHeldOnce};
use super::message::{Attempt, ControllerRecord, Message, Record, ShardRecord, Step, StepId};
use super::options::Settings;
use quorate::machine::Response;
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::invariant::<KeysHeldOnce>(KEYS_HELD_ONCE.name, KEYS_HELD_ONCE.summary),
    ActionCheck::invariant::<CommitsUnanimous>(COMMITS_UNANIMOUS.name, COMMITS_UNANIMOUS.summary),
];

#[derive(Clone, Default)]
struct OnDisk {
    /// The writes that the shard has executed or imported.
    writes: ChunkSet<OpId>,
    prepared: ChunkSet<(Attempt, u32)>,
    committed: ChunkSet<Attempt>,
    planned_epoch: u32,
    exported: StepId,
    acknowledged: StepId,
    imported: StepId,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Shard(ShardRecord::Executed(operation, _)) => _ = self.writes.insert(*operation),
            Record::Shard(ShardRecord::Prepared(id, _)) => _ = self.prepared.insert((id.attempt, id.slot)),
            Record::Shard(ShardRecord::Exported(id, _)) => self.exported = *id,
            Record::Shard(ShardRecord::ExportAcknowledged) => self.acknowledged = self.exported,
            Record::Shard(ShardRecord::Imported(id, step)) => {
                self.imported = self.imported.max(*id);
                if let Step::Keys(entries) = step {
                    self.writes.extend(entries.values().flat_map(|entry| entry.responses.keys()));
                }
            }
            Record::Committed(attempt, _) => _ = self.committed.insert(*attempt),
            Record::Controller(ControllerRecord::Planned { moves, .. }) => self.planned_epoch += moves.len() as u32,
            Record::Shard(ShardRecord::Resolved(..)) | Record::Controller(ControllerRecord::Finished) => {}
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match message {
            Message::Result { response: Response::Done | Response::Swapped, id } => {
                require_durable(self.writes.contains(&id.attempt.operation), "the write")
            }
            Message::Prepared { id, .. } => require_durable(self.prepared.contains(&(id.attempt, id.slot)), "the vote"),
            Message::Commit { attempt, .. } => require_durable(self.committed.contains(attempt), "the decision"),
            Message::Migrate(plan) => require_durable(plan.epoch <= self.planned_epoch, "the plan"),
            Message::Import { id, .. } => require_durable(*id <= self.exported, "the step"),
            Message::Imported(id) => require_durable(*id <= self.imported, "the step"),
            Message::Ask { epoch, .. } => require_durable(*epoch <= self.acknowledged.0, "the start of the migration"),
            Message::Migrated { epoch } => {
                require_durable(*epoch < self.exported.0 || self.acknowledged == self.exported, "the end of the migration")
            }
            _ => Ok(()),
        }
    }
}
