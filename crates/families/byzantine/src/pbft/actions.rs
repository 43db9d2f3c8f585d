//! What the messages of PBFT promise to be on disk. A replica that forgot a signed statement could contradict it.

use super::message::{Message, Record};
use super::replica::Replica;
use crate::options::Options;
use crate::vote::{Digest, Phase, Vote};
use quorate_engine::NodeId;
use quorate_engine::actions::{ActionCheck, DurableState, PromiseResult, require_durable};
use quorate_engine::collections::ChunkSet;

pub(super) const CHECKS: &[ActionCheck<Replica>] =
    &[ActionCheck::durable_promises::<OnDisk>(), crate::proofs::check::<_, super::proofs::Proofs>()];

/// A proposal: (sequence number, view, digest).
type Slot = (u32, u32, Digest);

fn slot_of(vote: &Vote) -> Slot {
    (vote.sequence, vote.view, vote.digest)
}

#[derive(Clone, Default)]
struct OnDisk {
    accepted: ChunkSet<Slot>,
    prepared: ChunkSet<Slot>,
    /// The highest view that the replica has asked for or entered.
    view: u32,
    entered_view: u32,
}

impl OnDisk {
    fn check_vote(&self, vote: &Vote) -> PromiseResult {
        let (slots, record) = match vote.phase {
            Phase::Proposal | Phase::Prepare => (&self.accepted, "the pre-prepare"),
            Phase::Commit => (&self.prepared, "the prepared certificate"),
            Phase::PreCommit | Phase::Checkpoint => return Ok(()),
        };
        require_durable(
            slots.contains(&slot_of(vote)),
            format_args!("{record} of sequence {} in view {}", vote.sequence, vote.view),
        )
    }

    /// A replica also passes on what others have signed, which promises nothing.
    fn check(&self, from: NodeId, message: &Message) -> PromiseResult {
        match message {
            Message::PrePrepare(pre_prepare) if pre_prepare.vote.signer() == from => self.check_vote(&pre_prepare.vote),
            Message::Vote(vote) if vote.signer() == from => self.check_vote(vote),
            Message::ViewChange(change) if change.signer() == from => {
                require_durable(self.view >= change.view, format_args!("the change to view {}", change.view))
            }
            Message::NewView(new_view) if new_view.signer() == from => {
                require_durable(self.entered_view >= new_view.view, format_args!("the start of view {}", new_view.view))
            }
            Message::Retransmitted(inner) => self.check(from, inner),
            _ => Ok(()),
        }
    }
}

impl DurableState<Replica> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Accepted(pre_prepare) => _ = self.accepted.insert(slot_of(&pre_prepare.vote)),
            Record::Prepared(prepared) => _ = self.prepared.insert(slot_of(&prepared.pre_prepare.vote)),
            Record::ViewChangeStarted(view) => self.view = self.view.max(*view),
            Record::ViewEntered(new_view) => {
                (self.view, self.entered_view) = (self.view.max(new_view.view), self.entered_view.max(new_view.view));
                self.accepted.extend(new_view.pre_prepares.iter().map(|pre_prepare| slot_of(&pre_prepare.vote)));
            }
            Record::Committed(_) | Record::Stable(_) => {}
        }
    }

    fn check_message(&self, _: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        self.check(from, message)
    }
}
