//! The check that a replica relies only on what it can prove. It repeats the replicas' validation from outside, so that a missing
//! test shows with the first lie that passes, and not only when liars manage to exploit it.

use crate::BftActor;
use crate::vote::{Batch, Vote};
use quorate::invariants::{Invariant, Step};
use quorate::prelude::*;
use quorate_engine::ActionCheck;

pub(super) const VALID_PROOFS: &str = "valid-proofs";

pub(super) const fn check<A: BftActor, I: Invariant<A> + Default>() -> ActionCheck<A> {
    ActionCheck::invariant::<I>(VALID_PROOFS, "honest replicas store and vote for only proposals and certificates that are valid")
}

/// The error describes the flaw.
pub(super) type Validity = Result<(), &'static str>;

pub(super) fn require(condition: bool, flaw: &'static str) -> Validity {
    if condition { Ok(()) } else { Err(flaw) }
}

/// The first flaw on the disk of each replica. Only what a node sends can violate an invariant, so the flaw waits for that.
#[derive(Default)]
pub(super) struct StoredFlaws(ChunkMap<NodeId, &'static str>);

impl StoredFlaws {
    pub(super) fn note(&mut self, node: NodeId, validity: Validity) {
        if let Err(flaw) = validity {
            self.0.entry(node).or_insert(flaw);
        }
    }

    pub(super) fn check(&self, node: NodeId) -> Result<(), String> {
        self.0.get(&node).map_or(Ok(()), |flaw| Err(format!("it has stored {flaw}")))
    }
}

/// The replica that leads after this many changes of the leader.
pub(super) fn leader<A: BftActor>(step: &Step<'_, A>, turn: u32) -> NodeId {
    NodeId((turn % step.nodes + step.run.settings.first_leader.map_or(0, |node| node.0)) % step.nodes)
}

pub(super) fn check_requests<A: BftActor>(step: &Step<'_, A>, batch: &Batch) -> Validity {
    let is_by_client = batch.iter().all(|request| request.signer().0 >= step.nodes && step.verify(request));
    require(is_by_client, "a request that no client has signed")
}

pub(super) fn check_proposal<A: BftActor>(step: &Step<'_, A>, vote: &Signed<Vote>, expected: Vote, leader: NodeId) -> Validity {
    require(**vote == expected, "a proposal whose signature is for something else")?;
    require(vote.signer() == leader && step.verify(vote), "a proposal that the leader of its view has not signed")
}
