//! The check that a decision cannot be overturned. `agreement` fails only after liars and the network have exploited an unsafe
//! decision. This check looks at the two lemmas behind agreement, which an unsafe decision usually breaks at once:
//!
//! 1. A quorum, counting the liars, has the decided value durably prepared (PBFT) or locked (HotStuff).
//! 2. In later views, honest replicas accept (PBFT) or see certified (HotStuff) only what is consistent with the decision.

use crate::hotstuff::message::{HardState, Record as HotStuffRecord};
use crate::pbft::message::Record as PbftRecord;
use crate::vote::{Digest, Vote};
use quorate::prelude::*;
use std::any::Any;

pub(super) const DECISIONS_LOCKED: &str = "decisions-locked";

/// What the disks of the honest replicas hold, and the first violation.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct DurableLocks {
    slots: ChunkMap<u32, Slot>,
    chain: Chain,
    pub(super) violation: Option<String>,
}

/// One sequence number of PBFT.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Slot {
    /// The replicas that have prepared each (view, digest).
    prepared: ChunkMap<(u32, Digest), ChunkSet<NodeId>>,
    accepted: ChunkSet<(u32, Digest)>,
    /// The decided digest, with the first view in which a quorum had prepared it.
    decided: Option<(u32, Digest)>,
}

/// The blocks of HotStuff.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Chain {
    /// The view and the parent of each block.
    blocks: ChunkMap<Digest, (u32, Digest)>,
    locked_views: ChunkMap<NodeId, u32>,
    /// The certified blocks, as (view, digest), from `binding_view` on.
    certified: ChunkSet<(u32, Digest)>,
    /// The decided block of the highest view.
    decided: Option<(u32, Digest)>,
    /// The view on which a quorum was locked at that decision. A block may be decided as the ancestor of a later one, and
    /// competing blocks of the views between the two are harmless.
    binding_view: u32,
}

/// Counts replicas towards a quorum. Liars may claim to hold any lock.
pub(super) struct Quorum<'a> {
    pub(super) size: u32,
    pub(super) liars: &'a ChunkSet<NodeId>,
}

impl Quorum<'_> {
    fn is_reached_by<'n>(&self, nodes: impl IntoIterator<Item = &'n NodeId>) -> bool {
        nodes.into_iter().filter(|node| !self.liars.contains(node)).count() + self.liars.len() >= self.size as usize
    }
}

impl DurableLocks {
    /// Notes a durable record of an honest replica. One monitor serves both protocols, so it does not know the type of the record.
    pub(super) fn add_record(&mut self, node: NodeId, record: &dyn Any) {
        let result = match (record.downcast_ref(), record.downcast_ref()) {
            (Some(record), _) => self.add_pbft_record(node, record),
            (_, Some(record)) => self.chain.add_record(node, record),
            _ => Ok(()),
        };
        self.keep_first(result);
    }

    fn add_pbft_record(&mut self, node: NodeId, record: &PbftRecord) -> Result<(), String> {
        match record {
            PbftRecord::Accepted(pre_prepare) => self.accept(&pre_prepare.vote),
            PbftRecord::ViewEntered(new_view) => new_view.pre_prepares.iter().try_for_each(|each| self.accept(&each.vote)),
            PbftRecord::Prepared(prepared) => {
                let Vote { view, sequence, digest, .. } = *prepared.pre_prepare.vote;
                self.slots.entry(sequence).or_default().prepared.entry((view, digest)).or_default().insert(node);
                Ok(())
            }
            PbftRecord::Committed(_) | PbftRecord::Stable(_) | PbftRecord::ViewChangeStarted(_) => Ok(()),
        }
    }

    fn accept(&mut self, vote: &Vote) -> Result<(), String> {
        let slot = self.slots.entry(vote.sequence).or_default();
        slot.accepted.insert((vote.view, vote.digest));
        slot.check_later_views(vote.sequence)
    }

    pub(super) fn decide_slot(&mut self, node: NodeId, sequence: u32, digest: Digest, quorum: &Quorum<'_>) {
        let slot = self.slots.entry(sequence).or_default();
        let locked = slot.prepared.iter().find(|((_, prepared), nodes)| *prepared == digest && quorum.is_reached_by(*nodes));
        slot.decided = locked.map(|(proposal, _)| *proposal);
        let result = match slot.decided {
            Some(_) => slot.check_later_views(sequence),
            None => Err(format!(
                "{node} decides {digest:?} for sequence {sequence}, but no quorum has durably prepared it in one view"
            )),
        };
        self.keep_first(result);
    }

    pub(super) fn decide_block(&mut self, node: NodeId, block: Digest, quorum: &Quorum<'_>) {
        let result = self.chain.decide(node, block, quorum);
        self.keep_first(result);
    }

    fn keep_first(&mut self, result: Result<(), String>) {
        self.violation = self.violation.take().or(result.err());
    }
}

impl Slot {
    fn check_later_views(&self, sequence: u32) -> Result<(), String> {
        let Some((view, digest)) = self.decided else { return Ok(()) };
        match self.accepted.iter().find(|(other_view, other)| *other_view > view && *other != digest) {
            Some((other_view, other)) => Err(format!(
                "{digest:?} is decided for sequence {sequence} in view {view}, but an honest replica accepts {other:?} in view {other_view}"
            )),
            None => Ok(()),
        }
    }
}

impl Chain {
    fn add_record(&mut self, node: NodeId, record: &HotStuffRecord) -> Result<(), String> {
        match record {
            HotStuffRecord::Block(block) => _ = self.blocks.insert(Digest::of(block), (block.view, block.parent)),
            HotStuffRecord::State(HardState { locked_view, high_qc, .. }) => {
                let highest = self.locked_views.entry(node).or_default();
                *highest = (*highest).max(*locked_view);
                let certified = (high_qc.view(), high_qc.block());
                if self.certified.insert(certified) {
                    return self.check_extends_decided(certified);
                }
            }
            HotStuffRecord::Decided(_) => {}
        }
        Ok(())
    }

    fn decide(&mut self, node: NodeId, block: Digest, quorum: &Quorum<'_>) -> Result<(), String> {
        let Some(&(view, _)) = self.blocks.get(&block) else {
            return Err(format!("{node} decides {block:?}, but no honest replica has that block on its disk"));
        };
        if self.decided.is_some_and(|(decided_view, _)| decided_view >= view) {
            return Ok(());
        }
        let Some(locked_view) = self.view_locked_by(quorum).filter(|locked_view| *locked_view >= view) else {
            return Err(format!("{node} decides {block:?} of view {view}, but no quorum is durably locked on that view"));
        };
        (self.decided, self.binding_view) = (Some((view, block)), locked_view);
        self.certified = self.certified.split_off(&(locked_view, Digest(0)));
        self.certified.iter().try_for_each(|certified| self.check_extends_decided(*certified))
    }

    /// The highest view such that a quorum is locked on it or on a later one.
    fn view_locked_by(&self, quorum: &Quorum<'_>) -> Option<u32> {
        let locked_from = |view: u32| self.locked_views.iter().filter(move |(_, locked)| **locked >= view).map(|(node, _)| node);
        let views: ChunkSet<u32> = self.locked_views.values().copied().collect();
        views.into_iter().rev().find(|view| quorum.is_reached_by(locked_from(*view)))
    }

    fn check_extends_decided(&self, (view, certified): (u32, Digest)) -> Result<(), String> {
        let Some((decided_view, decided)) = self.decided.filter(|_| self.binding_view <= view) else { return Ok(()) };
        let mut ancestor = certified;
        while let Some(&(_, parent)) = self.blocks.get(&ancestor).filter(|(view, _)| *view > decided_view) {
            ancestor = parent;
        }
        if ancestor == decided {
            return Ok(());
        }
        Err(format!(
            "{decided:?} of view {decided_view} is decided, but {certified:?}, certified in view {view}, does not extend it"
        ))
    }
}
