//! What the messages of an election by consensus promise to be on disk.

use super::{ConsensusNode, Message, Options, Record};
use quorate::prelude::*;
use quorate_consensus::paxos::ballot::Proposal;
use quorate_consensus::paxos::durable::DurableBallots;

/// `Accepted` does not name its epoch, and a ballot is used in one epoch only, so one instance stands for all.
const ANY_EPOCH: u64 = 0;

#[derive(Clone, Default)]
pub(super) struct OnDisk(DurableBallots);

impl DurableState<ConsensusNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Promised(ballot) => self.0.add_promise(*ballot),
            Record::Accepted(_, proposal) => self.0.add_acceptance(ANY_EPOCH, proposal.ballot),
            Record::Decided(..) | Record::DiskLost => {}
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match *message {
            // A proposer's own promise keeps it from reusing the ballot after a restart.
            Message::Prepare { ballot, .. }
            | Message::Promise { ballot, .. }
            | Message::Accept { proposal: Proposal { ballot, .. }, .. } => self.0.require_promise(ballot),
            Message::Accepted { ballot } => self.0.require_acceptance(ANY_EPOCH, ballot),
            Message::Refuse { .. } | Message::Decided { .. } | Message::Heartbeat { .. } => Ok(()),
        }
    }
}
