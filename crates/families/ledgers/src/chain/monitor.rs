//! Follows the chains of all honest nodes. Its memory grows with the number of blocks, and only slowly with that of nodes.

use super::{Block, ChainOptions, Fact};
use crate::common::BlockId;
use quorate::prelude::*;
use quorate_engine::time::seconds;
use std::hash::{Hash, Hasher};

pub(crate) const BEST_CHAIN: CheckInfo = CheckInfo::new(
    "best-chain",
    "an honest node follows the best chain that it has: the one with the most work, or the longest with the latest justified checkpoint",
);

/// A chain must gain this part of the blocks that honest nodes can expect to produce.
pub(super) const GROWTH_DIVISOR: u32 = 4;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct ChainMonitor {
    pub(crate) blocks: ChunkMap<BlockId, Observed>,
    pub(super) nodes: Vec<NodeView>,
    byzantine: ChunkSet<NodeId>,
    last_confirmed: Option<(NodeId, Block)>,
    pub(crate) conflict: Option<Conflict>,
    pub(super) reorganisation_max: usize,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Observed {
    pub(crate) block: Block,
    pub(crate) created: Time,
    pub(crate) confirmed: Option<Time>,
    /// The first honest node that stored the block.
    pub(crate) accepted_by: Option<NodeId>,
    receipt_count: u64,
    /// The sum of the times from `created` until each receipt.
    receipt_delays: Nanos,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct NodeView {
    tip: Option<Block>,
    finalised: BlockId,
    /// The chain's height, in multiples of the growth that a window demands. A crash or a heavier branch can lower it.
    level: u32,
    /// The times at which the level rose.
    pub(super) milestones: Vec<Time>,
}

/// Two confirmed blocks on different branches, each with a node that confirmed it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Conflict {
    at: Time,
    earlier: (NodeId, Block),
    later: (NodeId, Block),
}

impl Conflict {
    /// `remark` continues the evidence.
    pub(crate) fn finding(&self, verb: &str, remark: &str) -> Finding {
        let Conflict { at, earlier: (first_node, first), later: (node, block) } = self;
        let evidence =
            format!("{first_node} had {verb} {first:?}, but at {at} {node} {verb} {block:?} on another branch{remark}");
        Finding::violated(evidence).on(*node).at(*at)
    }
}

impl Observed {
    /// The mean time of the receipts; `None` if there are fewer than `count`.
    pub(super) fn mean_receipt(&self, count: usize) -> Option<Time> {
        (self.receipt_count >= count as u64).then(|| self.created + self.receipt_delays / self.receipt_count.max(1))
    }

    pub(super) fn mean_delay_sec(&self) -> Option<f64> {
        (self.receipt_count > 0).then(|| seconds(self.receipt_delays) / self.receipt_count as f64)
    }
}

/// Times stay out of the hash, so that exploration recognises states.
impl Hash for ChainMonitor {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.blocks.len().hash(state);
    }
}

impl ChainMonitor {
    pub(crate) fn distrust(&mut self, node: NodeId) {
        self.byzantine.insert(node);
    }

    pub(crate) fn observe(
        &mut self,
        options: &ChainOptions,
        now: Time,
        node: NodeId,
        fact: &Fact,
    ) -> Result<(), PropertyViolation> {
        if self.nodes.len() <= node.index() {
            self.nodes.resize_with(node.index() + 1, NodeView::default);
        }
        let level_of = |tip: &Block| tip.height() / (options.check_window / GROWTH_DIVISOR);
        match fact {
            Fact::Produced { block } => _ = self.entry(now, block),
            _ if self.byzantine.contains(&node) => {}
            Fact::Started { tip } => {
                let view = &mut self.nodes[node.index()];
                (view.tip, view.level) = (Some(tip.clone()), level_of(tip));
            }
            Fact::Stored { block, tip } => {
                self.note_receipt(now, node, block);
                let view = &mut self.nodes[node.index()];
                view.milestones.extend((level_of(tip) > view.level).then_some(now));
                view.level = level_of(tip);
                return self.check_choice(node, block, tip);
            }
            Fact::Finalised { block } => {
                self.nodes[node.index()].finalised = block.id;
                self.confirm(now, node, block);
            }
            Fact::Reorganised { .. } | Fact::RaceEnded { .. } => {}
        }
        Ok(())
    }

    fn entry(&mut self, created: Time, block: &Block) -> &mut Observed {
        self.blocks.entry(block.id).or_insert_with(|| Observed {
            block: block.clone(),
            created,
            confirmed: None,
            accepted_by: None,
            receipt_count: 0,
            receipt_delays: 0,
        })
    }

    fn note_receipt(&mut self, now: Time, node: NodeId, block: &Block) {
        let observed = self.entry(now, block);
        observed.accepted_by.get_or_insert(node);
        if node != block.producer {
            observed.receipt_count += 1;
            observed.receipt_delays = observed.receipt_delays.saturating_add(now.since(observed.created));
        }
    }

    fn check_choice(&mut self, node: NodeId, block: &Block, tip: &Block) -> Result<(), PropertyViolation> {
        let view = &mut self.nodes[node.index()];
        let old_tip = view.tip.replace(tip.clone()).unwrap_or_else(Block::genesis);
        self.reorganisation_max = self.reorganisation_max.max(old_tip.branch_from(tip).count());
        let better = [block, &old_tip].into_iter().find(|other| other.rank > tip.rank && other.extends(view.finalised));
        better.map_or(Ok(()), |better| {
            let evidence = format!("{node} follows {tip:?}, although it has the better chain of {better:?}");
            Err(PropertyViolation { property: BEST_CHAIN.name, evidence })
        })
    }

    /// Notes that a node has confirmed a block and its ancestors.
    pub(crate) fn confirm(&mut self, now: Time, node: NodeId, block: &Block) {
        if block.height() == 0 || self.byzantine.contains(&node) || self.entry(now, block).confirmed.is_some() {
            return;
        }
        for ancestor in block.chain() {
            match &mut self.entry(now, ancestor).confirmed {
                Some(_) => break,
                unconfirmed => *unconfirmed = Some(now),
            }
        }
        let later = (node, block.clone());
        if let Some(earlier) = self.last_confirmed.replace(later.clone()).filter(|(_, earlier)| !block.extends(earlier.id)) {
            self.conflict.get_or_insert(Conflict { at: now, earlier, later });
        }
    }
}
