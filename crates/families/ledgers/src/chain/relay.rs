//! Spreads blocks and transactions, and fetches the blocks that a node has missed.

use super::options::Relay;
use super::{Block, ChainActor, Replica};
use crate::common::{BlockId, Encoded, Transaction, neighbour_in_turn};
use quorate::prelude::*;

/// A resync repeats those of this many oldest transactions of the node's clients that are in no block yet.
const REPEATED_TRANSACTIONS_MAX: usize = 16;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge_signed = crate::proof_of_work::forge)]
pub(crate) enum Message {
    Announce(BlockId),
    /// Asks for the chain from the highest `known` block up to `last`.
    GetBlocks {
        last: BlockId,
        known: Vec<BlockId>,
    },
    /// Consecutive blocks, the lowest first.
    Blocks(Vec<Block>),
    Transaction(Encoded<Transaction>),
    #[kind(heartbeat)]
    Tip(BlockId),
}

impl Replica {
    /// Handles a message. Returns its new blocks for the protocol to validate, if they connect to a stored one.
    pub(crate) fn receive<A: ChainActor>(&mut self, ctx: &mut Context<'_, A>, from: NodeId, message: Message) -> Vec<Block> {
        match message {
            Message::Announce(last) | Message::Tip(last) => {
                if !self.has(last) && self.requested.insert(last) {
                    ctx.send(from, Message::GetBlocks { last, known: vec![self.tip.id] }.into());
                }
            }
            Message::GetBlocks { last, known } => {
                if let Some(last) = self.find(last) {
                    let common = known.iter().copied().find(|id| last.extends(*id)).unwrap_or(last.parent().id);
                    let mut blocks: Vec<Block> = last.chain().take_while(|block| block.id != common).cloned().collect();
                    blocks.reverse();
                    ctx.send(from, Message::Blocks(blocks).into());
                }
            }
            // After a gap, a node would accept a block without having validated its parent.
            Message::Blocks(blocks) if !blocks.is_sorted_by(|lower, upper| upper.parent() == lower) => {}
            Message::Blocks(mut blocks) => {
                blocks.retain(|block| !self.has(block.id));
                if !self.is_orphaned(&blocks) {
                    return blocks;
                }
                ctx.send(from, Message::GetBlocks { last: blocks[blocks.len() - 1].id, known: self.locator() }.into());
            }
            Message::Transaction(transaction) => self.submit(ctx, Some(from), transaction.value),
        }
        Vec::new()
    }

    pub(crate) fn is_orphaned(&self, blocks: &[Block]) -> bool {
        blocks.first().is_some_and(|first| !self.has(first.parent().id))
    }

    /// Blocks of the chain at doubling distances from the tip, down to the genesis block.
    fn locator(&self) -> Vec<BlockId> {
        let depths = (0..u32::BITS).map(|bit| 1 << bit).take_while(|depth| *depth <= self.tip.height());
        depths.map(|depth| self.tip.buried(depth).id).chain([BlockId::default()]).collect()
    }

    /// Adds a transaction to the pool, and passes it on if it is new.
    pub(crate) fn submit<A: ChainActor>(&mut self, ctx: &mut Context<'_, A>, from: Option<NodeId>, value: Transaction) {
        if self.add_to_pool(value) {
            let bytes = A::chain_options(ctx.options()).transaction_bytes;
            Replica::spread(ctx, from, Message::Transaction(Encoded { value, bytes }));
        }
    }

    pub(crate) fn relay_tip<A: ChainActor>(&self, ctx: &mut Context<'_, A>, from: Option<NodeId>) {
        let message = match A::chain_options(ctx.options()).relay {
            Relay::Announce => Message::Announce(self.tip.id),
            Relay::Flood | Relay::Direct => Message::Blocks(vec![self.tip.clone()]),
        };
        Replica::spread(ctx, from, message);
    }

    /// Passes news on. `from` is `None` at the node where they originate.
    pub(crate) fn spread<A: ChainActor>(ctx: &mut Context<'_, A>, from: Option<NodeId>, message: Message) {
        if A::chain_options(ctx.options()).relay != Relay::Direct {
            for neighbour in ctx.neighbours().iter().filter(|neighbour| Some(*neighbour) != from) {
                ctx.send(neighbour, message.clone().into());
            }
        } else if from.is_none() {
            ctx.broadcast(message.into());
        }
    }

    pub(crate) fn resync<A: ChainActor>(&mut self, ctx: &mut Context<'_, A>) {
        self.requested.clear();
        self.resync_count += 1;
        let Some(neighbour) = neighbour_in_turn(ctx, self.resync_count) else { return };
        ctx.send(neighbour, Message::Tip(self.tip.id).into());
        let bytes = A::chain_options(ctx.options()).transaction_bytes;
        let oldest = self.waiting.iter().take(REPEATED_TRANSACTIONS_MAX).map(|operation| Transaction::Client(*operation));
        for value in oldest.filter(|transaction| self.pool.contains(transaction)) {
            ctx.send(neighbour, Message::Transaction(Encoded { value, bytes }).into());
        }
    }
}
