//! The tree of HotStuff blocks that a replica has stored, and its decided (committed) branch.

use super::message::{Block, GENESIS};
use crate::vote::Digest;
use quorate_engine::collections::ChunkMap;
use std::iter::successors;

/// All blocks that a replica knows. Invariant: the tree contains the ancestors of every block in it, so a replica that voted for
/// a block can supply that block's whole branch.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct BlockTree {
    /// Each block with its height; the children of genesis have height 1.
    blocks: ChunkMap<Digest, (u32, Block)>,
    /// The digests of the decided blocks, oldest first. The block of height h is at index h - 1.
    decided_digests: Vec<Digest>,
}

impl BlockTree {
    pub(super) fn contains(&self, digest: Digest) -> bool {
        digest == GENESIS || self.blocks.contains_key(&digest)
    }

    /// Adds a block if it is new and its parent is known. Returns whether the block was added.
    pub(super) fn insert(&mut self, block: &Block) -> bool {
        let can_insert = self.contains(block.parent) && !self.contains(Digest::of(block));
        if can_insert {
            let height = self.blocks.get(&block.parent).map_or(0, |(height, _)| *height) + 1;
            self.blocks.insert(Digest::of(block), (height, block.clone()));
        }
        can_insert
    }

    /// Iterates over (height, block) from `tip` back to, but not including, genesis. Empty if `tip` is unknown.
    pub(super) fn branch(&self, tip: Digest) -> impl Iterator<Item = &(u32, Block)> {
        successors(self.blocks.get(&tip), |(_, block)| self.blocks.get(&block.parent))
    }

    /// Like [`BlockTree::branch`], but stops before the first decided block.
    pub(super) fn undecided_branch(&self, tip: Digest) -> impl Iterator<Item = &(u32, Block)> {
        self.branch(tip).take_while(|(height, block)| self.decided_digests.get(*height as usize - 1) != Some(&Digest::of(block)))
    }

    /// Appends a block to the decided branch. Returns `false` if a different block was decided at that height, which violates
    /// agreement.
    pub(super) fn decide(&mut self, height: u32, block: &Block) -> bool {
        let extends_decided_branch = height == self.decided_height() + 1;
        if extends_decided_branch {
            self.decided_digests.push(Digest::of(block));
        }
        extends_decided_branch
    }

    pub(super) fn decided_height(&self) -> u32 {
        self.decided_digests.len() as u32
    }

    pub(super) fn decided_view(&self) -> u32 {
        self.decided_digests.last().map_or(0, |digest| self.blocks[digest].1.view)
    }
}
