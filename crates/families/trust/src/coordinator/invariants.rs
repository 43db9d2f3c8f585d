//! What each stage of a round needs from the one before it.

use super::Node;
use super::certificate::{Acceptance, Certificate};
use super::ledger::Decision;
use super::messages::{Command, Deal, Message, Offer};
use crate::judging::ensure;
use quorate::invariants::{Input, Reply, Step, Support, Unique};
use quorate::objects::register::Response;
use quorate::prelude::*;

pub(super) const ROUNDS_CERTIFIED: ActionCheck<Node> = ActionCheck::invariant::<Stages>(
    "rounds-certified",
    "an offer needs a majority's bids, an acceptance an offer that suits the participant, a seal a true certificate, and an answer the coordinators' decision",
);

#[derive(Default)]
pub(super) struct Stages {
    bids: Support<Deal>,
    /// The digest of each participant's offer.
    offers: Unique<(Deal, NodeId), u64>,
    /// Each participant, with the deal and the digest of the price of an offer that it may accept.
    acceptable: ChunkSet<(NodeId, Deal, u64)>,
    /// The digests of the acceptances that participants have sent.
    accepted: ChunkSet<u64>,
    openings: Unique<OpId, Decision>,
    operations_by_round: Unique<u32, OpId>,
    /// The operations for which a coordinator has received a true certificate.
    certified: ChunkSet<OpId>,
    /// The digests of the decisions that each node has received.
    decided: ChunkSet<(NodeId, OpId, u64)>,
    has_log_lost_records: bool,
}

/// Whether the share has only what gives the participant the most value for money.
fn suits(step: &Step<'_, Node>, Offer { share, price, deal, .. }: &Offer) -> bool {
    let values = step.options.values(step.node, deal.round);
    let (cpu, memory) = (u64::from(values.cpu) * u64::from(price.memory), u64::from(values.memory) * u64::from(price.cpu));
    (share.cpus == 0 || cpu >= memory) && (share.memory == 0 || memory >= cpu)
}

impl Stages {
    /// Leaves the proof of the sums and ranges to `within-supply`, which knows the shares.
    fn is_true(&self, step: &Step<'_, Node>, certificate: &Certificate) -> bool {
        let evidence = &certificate.evidence;
        let opening = Decision::Opened { round: evidence.deal.round, previous: evidence.previous };
        let is_given = |signed: &Signed<Acceptance>| {
            let is_by_liar = || step.byzantine.contains(&signed.signer()) && step.verify(signed);
            (signed.deal, signed.price) == (evidence.deal, evidence.price)
                && (self.accepted.contains(&signed.wire_digest()) || is_by_liar())
        };
        evidence.supply == step.options.supply()
            && self.openings.get(&evidence.deal.operation).is_none_or(|agreed| *agreed == opening)
            && ChunkSet::from_iter(evidence.participants()).len() == evidence.acceptances.len()
            && 2 * evidence.acceptances.len() > step.nodes as usize
            && evidence.acceptances.iter().all(is_given)
            && evidence.root() == certificate.root
    }

    fn check_decision(&mut self, step: &Step<'_, Node>, operation: OpId, decision: Decision) -> Result<(), String> {
        // Raft tolerates neither a lying member nor a lost disk.
        if self.has_log_lost_records || step.byzantine.first().is_some_and(|liar| liar.0 < step.options.coordinators) {
            return Ok(());
        }
        match decision {
            Decision::Opened { round, .. } => {
                self.openings.check(operation, decision, step.node, step.at, "the opening of that operation")?;
                self.operations_by_round.check(round, operation, step.node, step.at, "the operation of that round")
            }
            Decision::Sealed => ensure(self.certified.contains(&operation), "no coordinator has received a true certificate"),
            Decision::InForce(_) => Ok(()),
        }
    }
}

impl Invariant<Node> for Stages {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            Input::Message(from, Message::Bid { deal, .. }) if deal.organiser == step.node => self.bids.add(*deal, *from),
            Input::Message(_, Message::Offer(offer)) if offer.deal.organiser == step.node || suits(step, offer) => {
                self.acceptable.insert((step.node, offer.deal, offer.price.wire_digest()));
            }
            Input::Message(_, Message::Submit(Command::Seal(certificate))) => {
                let operation = certificate.evidence.deal.operation;
                if !self.certified.contains(&operation) && self.is_true(step, certificate) {
                    self.certified.insert(operation);
                }
            }
            Input::Message(_, Message::Decided { decision, operation }) => {
                self.decided.insert((step.node, *operation, decision.wire_digest()));
            }
            Input::Restart { has_lost_records: true } => self.has_log_lost_records = true,
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        match message {
            Message::Offer(offer) => {
                self.bids.check(&offer.deal, step.nodes as usize / 2 + 1, "a bid")?;
                ensure(self.bids.nodes(&offer.deal).binary_search(&to).is_ok(), format_args!("{to} has given no bid"))?;
                self.offers.check((offer.deal, to), offer.wire_digest(), step.node, step.at, "the digest of that offer")
            }
            Message::Accept(signed) => {
                self.accepted.insert(signed.wire_digest());
                let is_acceptable = self.acceptable.contains(&(step.node, signed.deal, signed.price.wire_digest()));
                ensure(is_acceptable, "it has no offer that it would not trade at that price")
            }
            Message::Decided { decision, operation } => self.check_decision(step, *operation, *decision),
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let decision = if let Response::Value(value) = *reply.response { Decision::InForce(value) } else { Decision::Sealed };
        ensure(self.decided.contains(&(step.node, reply.operation, decision.wire_digest())), "no coordinator has told it so")
    }
}
