//! The [proofs](crate::proofs) of HotStuff.

use super::message::{Message, Proposal, Qc, Record, vote_for_block};
use super::replica::{Replica, views_per_leader};
use crate::proofs::{StoredFlaws, Validity, check_proposal, check_requests, leader, require};
use crate::vote::{Digest, Phase};
use quorate::invariants::{Input, Invariant};
use quorate::prelude::*;

type Step<'a> = quorate::invariants::Step<'a, Replica>;

#[derive(Default)]
pub(super) struct Proofs {
    stored_flaws: StoredFlaws,
    /// The blocks that each replica has been proposed, each with the flaw of the proposal unless one was valid.
    proposals: ChunkMap<(NodeId, Digest), Validity>,
}

impl Invariant<Replica> for Proofs {
    fn note(&mut self, step: &Step<'_>, input: &Input<'_, Replica>) {
        match input {
            Input::Message(_, message) => {
                let Message::Propose(proposal) = unwrap(message) else { return };
                let validity = check_justified(step, proposal);
                let known = self.proposals.entry((step.node, Digest::of(&proposal.block))).or_insert(validity);
                *known = known.or(validity);
            }
            Input::Durable(Record::State(state)) => self.stored_flaws.note(step.node, check_qc(step, &state.high_qc)),
            Input::Durable(Record::Decided(qc)) => self.stored_flaws.note(step.node, check_qc(step, qc)),
            // Too many liars can certify any block, and pass it on in a chain.
            Input::Durable(Record::Block(block)) if step.byzantine.len() <= step.options.faulty_max() as usize => {
                self.stored_flaws.note(step.node, check_requests(step, &block.batch));
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_>, _: NodeId, message: &Message) -> Result<(), String> {
        self.stored_flaws.check(step.node)?;
        match message {
            Message::Vote(vote) if vote.phase == Phase::Prepare => {
                let validity = self.proposals.get(&(step.node, vote.digest)).copied();
                validity.unwrap_or(Err("no proposal")).map_err(|flaw| format!("for that block it has received {flaw}"))
            }
            Message::Certified(qc) => check_qc(step, qc).map_err(|flaw| format!("that is {flaw}")),
            _ => Ok(()),
        }
    }
}

fn unwrap(message: &Message) -> &Message {
    if let Message::Retransmitted(inner) = message { unwrap(inner) } else { message }
}

fn check_qc(step: &Step<'_>, qc: &Qc) -> Validity {
    let is_valid = qc.0.as_ref().is_none_or(|certificate| step.verify_certificate(certificate, step.options.quorum()));
    require(is_valid, "a certificate that no quorum has signed")
}

fn check_justified(step: &Step<'_>, Proposal { vote, block, justify }: &Proposal) -> Validity {
    let leader = leader(step, block.view.saturating_sub(1) / views_per_leader(step.options));
    check_proposal(step, vote, vote_for_block(Phase::Proposal, block), leader)?;
    require(
        block.parent == justify.block() && block.view > justify.view(),
        "a proposal whose certificate is not for its parent",
    )?;
    check_qc(step, justify).and(check_requests(step, &block.batch))
}
