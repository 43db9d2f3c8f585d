//! Spreads blocks, and fetches missing ones. A block joins a node's tangle only after its parents.

use super::graph::Block;
use super::{Ctx, Fact, Node};
use crate::common::{BlockId, neighbour_in_turn};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(crate) enum Message {
    Block(Block),
    #[kind(heartbeat)]
    Tips(Vec<BlockId>),
    #[kind(recovery)]
    GetBlocks(Vec<BlockId>),
    #[kind(recovery)]
    Blocks(Vec<Block>),
}

impl Node {
    pub(super) fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            // A missing parent is probably on its way, so only the next resync asks for it.
            Message::Block(block) => self.add(ctx, block),
            Message::Tips(tips) => self.fetch(ctx, from, tips),
            Message::GetBlocks(ids) => {
                let blocks: Vec<Block> = ids.iter().filter_map(|id| Some(self.graph.entries.get(id)?.block.clone())).collect();
                if !blocks.is_empty() {
                    ctx.send(from, Message::Blocks(blocks));
                }
            }
            Message::Blocks(mut blocks) => {
                blocks.retain(|block| self.lacks(block.id));
                let parents: ChunkSet<BlockId> = blocks.iter().flat_map(|block| block.parents).collect();
                blocks.into_iter().for_each(|block| self.add(ctx, block));
                self.fetch(ctx, from, Vec::from_iter(parents));
            }
        }
    }

    fn lacks(&self, id: BlockId) -> bool {
        !self.graph.has(id) && !self.orphan_ids.contains(&id)
    }

    fn fetch(&self, ctx: &mut Ctx<'_>, from: NodeId, mut ids: Vec<BlockId>) {
        ids.retain(|id| self.lacks(*id));
        if !ids.is_empty() {
            ctx.send(from, Message::GetBlocks(ids));
        }
    }

    /// Stores the block if its parents are there, and then the blocks that waited for it.
    fn add(&mut self, ctx: &mut Ctx<'_>, block: Block) {
        let mut candidates = Vec::from_iter(self.lacks(block.id).then_some(block));
        while let Some(block) = candidates.pop() {
            if let Some(missing) = block.parents.into_iter().find(|parent| !self.graph.has(*parent)) {
                self.orphan_ids.insert(block.id);
                self.orphans.entry(missing).or_default().push(block);
                continue;
            }
            self.orphan_ids.remove(&block.id);
            candidates.extend(self.orphans.remove(&block.id).unwrap_or_default());
            self.graph.insert(&block);
            ctx.fact(Fact::Stored { block: block.clone() });
            self.outbox.append(ctx, block);
        }
    }

    pub(super) fn publish(&mut self, ctx: &mut Ctx<'_>, block: Block) {
        self.add(ctx, block.clone());
        ctx.broadcast(Message::Block(block));
    }

    pub(super) fn resync(&mut self, ctx: &mut Ctx<'_>) {
        self.tick_count += 1;
        let Some(neighbour) = neighbour_in_turn(ctx, self.tick_count) else { return };
        ctx.send(neighbour, Message::Tips(self.graph.sample(self.preferred(ctx.options()))));
        self.fetch(ctx, neighbour, self.orphans.keys().copied().collect());
    }
}
