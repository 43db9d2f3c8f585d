//! What the messages of Paxos Commit promise to be on disk. A decision needs no record, because the acceptors keep the votes.

use super::message::{Message, Record};
use super::node::Node;
use super::options::Options;
use crate::TxId;
use crate::durable::{DurableSteps, Step};
use quorate_consensus::paxos::durable::DurableBallots;
use quorate_engine::NodeId;
use quorate_engine::actions::{DurableState, PromiseResult};
use quorate_engine::collections::ChunkMap;

/// An acceptor accepts a later ballot for all participants at once, so one instance stands for all.
const ALL_VOTES: u64 = 0;

#[derive(Clone, Default)]
pub(crate) struct OnDisk {
    steps: DurableSteps,
    ballots: ChunkMap<TxId, DurableBallots>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Prepared(tx, _) => self.steps.add(tx, Step::Prepared),
            Record::Aborted(tx) => self.steps.add(tx, Step::Applied(false)),
            Record::Committed(_) => {}
            Record::Acceptor { tx, ref participants, promised, ref accepted } => {
                // Ballot 0, the normal case, needs no entry.
                if promised.round > 0 {
                    self.ballots.entry(tx).or_default().add_promise(promised);
                }
                if accepted.len() == participants.len() {
                    self.steps.add(tx, Step::VotesAccepted);
                    if let Some(lowest) = accepted.iter().map(|(_, proposal)| proposal.ballot).min() {
                        self.ballots.entry(tx).and_modify(|ballots| ballots.add_acceptance(ALL_VOTES, lowest));
                    }
                }
            }
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let blank = DurableBallots::default();
        let ballots = |tx| self.ballots.get(&tx).unwrap_or(&blank);
        match *message {
            Message::Vote { tx, .. } | Message::Begin { tx, .. } => self.steps.require(tx, Step::Prepared),
            Message::NoVote(tx, _) => self.steps.require(tx, Step::Applied(false)),
            Message::Accepted(tx, _) => self.steps.require(tx, Step::VotesAccepted),
            // A leader's own promise keeps it from reusing the ballot after a restart.
            Message::Phase1a(tx, ballot, _) | Message::Phase1b(tx, ballot, _) | Message::Phase2a(tx, ballot, _) => {
                ballots(tx).require_promise(ballot)
            }
            Message::Phase2b(tx, ballot) => ballots(tx).require_acceptance(ALL_VOTES, ballot),
            Message::Prepare(..) | Message::Decision { .. } | Message::Inquire(..) | Message::Preempted(..) => Ok(()),
        }
    }
}
