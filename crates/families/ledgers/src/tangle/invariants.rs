//! Compares what a node tells its clients with the blocks on its own disk.

use super::Node;
use crate::common::{BlockId, Transaction, ensure};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[ActionCheck::invariant::<Disks>(
    "tangle-stored",
    "a node stores a block only after its parents, and answers only when its disk holds the transaction and, if required, an approval of it",
)];

#[derive(Default)]
struct Disks(ChunkMap<NodeId, Disk>);

#[derive(Default)]
struct Disk {
    /// Each block with its client's operation, if it has one.
    blocks: ChunkMap<BlockId, Option<OpId>>,
    /// The operations that are stored with enough approvals, as far as one step shows.
    answerable: ChunkSet<OpId>,
    orphan: Option<BlockId>,
}

impl Invariant<Node> for Disks {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let Input::Durable(block) = input else { return };
        let disk = self.0.entry(step.node).or_default();
        for parent in block.parents.iter().filter(|parent| parent.height > 0) {
            match disk.blocks.get(parent) {
                Some(operation) => disk.answerable.extend(*operation),
                None => disk.orphan = Some(block.id),
            }
        }
        let operation = if let Some(Transaction::Client(operation)) = block.transaction { Some(operation) } else { None };
        disk.blocks.insert(block.id, operation);
        disk.answerable.extend(operation.filter(|_| step.options.approval_depth == 0));
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, _: &super::Message) -> Result<(), String> {
        let orphan = self.0.get(&step.node).and_then(|disk| disk.orphan);
        orphan.map_or(Ok(()), |id| Err(format!("it has stored {id:?} without a parent")))
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let is_stored = self.0.get(&step.node).is_some_and(|disk| disk.answerable.contains(&reply.operation));
        ensure(is_stored, "its disk lacks the transaction, or an approval of it")
    }
}
