//! Compares what a node tells its clients and neighbours with the blocks on its own disk.

use super::{Block, ChainActor, Message};
use crate::common::{BlockId, Transaction, ensure};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

/// What the check must know of a protocol with a chain.
pub(crate) trait StoresChain: ChainActor {
    fn block_of(record: &Self::Record) -> Option<&Block>;
    fn chain_message(message: &Self::Message) -> Option<&Message>;
    /// The height up to which the chain that ends with `tip` is confirmed.
    fn confirmed_height(options: &Self::Options, tip: &Block) -> u32;
    /// Whether the options make the node fill its blocks by other rules.
    fn is_attacker(_: &Self::Options, _: NodeId) -> bool {
        false
    }
}

pub(crate) const fn chain_stored<A: StoresChain>() -> ActionCheck<A> {
    ActionCheck::invariant::<Disks>(
        "chain-stored",
        "a node answers only when blocks on its disk confirm the transaction, and sends only consecutive blocks within block-bytes; a miner's tip has at least the work on its disk",
    )
}

#[derive(Default)]
struct Disks {
    /// The rank of each block that has reached some disk.
    ranks: ChunkMap<BlockId, (u64, u64)>,
    /// The lowest height at which such a block holds each operation.
    heights: ChunkMap<OpId, u32>,
    nodes: Vec<Disk>,
}

#[derive(Clone, Default)]
struct Disk {
    confirmed_height: u32,
    /// A validator may refuse a better chain that conflicts with its final block, so this is only for miners.
    most_work: u64,
    has_lost_records: bool,
}

impl Disks {
    fn of<A: Actor>(&mut self, step: &Step<'_, A>) -> &mut Disk {
        self.nodes.resize(step.nodes as usize, Disk::default());
        &mut self.nodes[step.node.index()]
    }

    fn add<A: StoresChain>(&mut self, step: &Step<'_, A>, block: &Block) {
        let disk = self.of(step);
        disk.confirmed_height = disk.confirmed_height.max(A::confirmed_height(step.options, block));
        if block.proposal().is_none() {
            disk.most_work = disk.most_work.max(block.rank.1);
        }
        if self.ranks.insert(block.id, block.rank).is_some() {
            return;
        }
        for transaction in &block.transactions {
            if let Transaction::Client(operation) = transaction {
                let lowest = self.heights.entry(*operation).or_insert(u32::MAX);
                *lowest = block.height().min(*lowest);
            }
        }
    }
}

impl<A: StoresChain> Invariant<A> for Disks {
    fn note(&mut self, step: &Step<'_, A>, input: &Input<'_, A>) {
        match input {
            Input::Durable(record) => A::block_of(record).into_iter().for_each(|block| self.add(step, block)),
            Input::Restart { has_lost_records: true } => self.of(step).has_lost_records = true,
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, A>, _: NodeId, message: &A::Message) -> Result<(), String> {
        match A::chain_message(message) {
            Some(Message::Tip(id)) => {
                let Disk { most_work, has_lost_records, .. } = *self.of(step);
                let work = if id.height == 0 { Some(0) } else { self.ranks.get(id).map(|(_, work)| *work) };
                ensure(has_lost_records || work.is_none_or(|work| work >= most_work), "a chain on its disk has more work")
            }
            Some(Message::Blocks(blocks)) => {
                let options = A::chain_options(step.options);
                let bytes = |block: &Block| block.transactions.len() as u64 * u64::from(options.transaction_bytes);
                ensure(blocks.iter().all(|block| bytes(block) <= options.block_bytes.into()), "a block exceeds block-bytes")?;
                ensure(blocks.is_sorted_by(|lower, upper| upper.parent() == lower), "those blocks are not consecutive")
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, A>, reply: &Reply<'_, A>) -> Result<(), String> {
        let confirmed = self.of(step).confirmed_height;
        let is_confirmed = self.heights.get(&reply.operation).is_some_and(|height| *height <= confirmed);
        ensure(is_confirmed, format_args!("its disk confirms {confirmed} blocks, and none of them holds the transaction"))
    }
}
