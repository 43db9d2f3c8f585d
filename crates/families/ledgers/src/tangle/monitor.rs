//! Rebuilds the whole tangle from the blocks that nodes issue and store.

use super::graph::{Block, DOUBLE_SPEND, PAYMENT, Spends};
use super::{Fact, Node, Options};
use crate::common::BlockId;
use quorate::prelude::*;
use std::hash::{Hash, Hasher};

pub(super) const VALID_APPROVALS: CheckInfo = CheckInfo::new(
    "valid-approvals",
    "no block of an honest node approves two spends of one coin, and a confirmed block has approval-depth approvals above it",
);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Observed {
    pub(super) block: Block,
    pub(super) spends: Spends,
    pub(super) created: Time,
    /// When the first honest node stored the block.
    pub(super) stored: Option<Time>,
    pub(super) confirmed: Option<(Time, NodeId)>,
    pub(super) approved: Option<Time>,
    /// A lower bound on the longest path of approvals above the block.
    depth: u32,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct TangleMonitor {
    pub(super) blocks: ChunkMap<BlockId, Observed>,
    byzantine: ChunkSet<NodeId>,
}

/// Times stay out of the hash, so that exploration recognises states.
impl Hash for TangleMonitor {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.blocks.len().hash(state);
    }
}

impl Monitor<Node> for TangleMonitor {
    const PROPERTIES: &'static [&'static str] = &[VALID_APPROVALS.name];

    fn fact_at(&mut self, options: &Options, now: Time, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        let is_honest = options.attacker != Some(node) && !self.byzantine.contains(&node);
        let flaw = match fact {
            Fact::Issued { block } => {
                let is_conflicting = self.entry(now, block).spends == PAYMENT | DOUBLE_SPEND;
                (is_honest && is_conflicting).then(|| format!("{block:?} approves both the payment and the double spend"))
            }
            Fact::Stored { block } => {
                let observed = self.entry(now, block);
                observed.stored = observed.stored.or(is_honest.then_some(now));
                None
            }
            Fact::Confirmed { block } if is_honest => self.confirm(options.approval_depth, now, node, *block),
            _ => None,
        };
        flaw.map_or(Ok(()), |evidence| Err(PropertyViolation { property: VALID_APPROVALS.name, evidence }))
    }

    fn byzantine(&mut self, node: NodeId) {
        self.byzantine.insert(node);
    }
}

impl TangleMonitor {
    fn entry(&mut self, created: Time, block: &Block) -> &mut Observed {
        let mut spends = block.own_spends();
        if !self.blocks.contains_key(&block.id) {
            for parent in block.parents {
                self.blocks.entry(parent).and_modify(|parent| {
                    parent.approved.get_or_insert(created);
                    spends |= parent.spends;
                });
            }
        }
        let new = || Observed { block: block.clone(), spends, created, stored: None, confirmed: None, approved: None, depth: 0 };
        self.blocks.entry(block.id).or_insert_with(new)
    }

    fn confirm(&mut self, required_depth: u32, now: Time, node: NodeId, id: BlockId) -> Option<String> {
        let observed = self.blocks.get_mut(&id)?;
        observed.confirmed.get_or_insert((now, node));
        if observed.depth < required_depth {
            self.update_depths(id);
        }
        let depth = self.blocks[&id].depth;
        (depth < required_depth)
            .then(|| format!("{id:?} is confirmed with a path of {depth} approvals, instead of {required_depth}"))
    }

    /// Computes the depths of all blocks from the height of `lowest` upwards.
    fn update_depths(&mut self, lowest: BlockId) {
        let mut depths = ChunkMap::new();
        for (id, observed) in self.blocks.range_mut(BlockId { hash: 0, ..lowest }..).rev() {
            observed.depth = depths.remove(id).unwrap_or(0);
            for parent in observed.block.parents {
                let depth = depths.entry(parent).or_default();
                *depth = (observed.depth + 1).max(*depth);
            }
        }
    }
}
