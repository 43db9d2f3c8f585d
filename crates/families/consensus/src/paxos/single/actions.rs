//! What the messages of single-decree Paxos promise to be on disk.

use super::message::{Message, Record};
use super::node::Paxos;
use super::options::Options;
use crate::paxos::durable::DurableBallots;
use quorate::prelude::*;

/// Each key has an acceptor of its own, with this one instance.
const INSTANCE: u64 = 0;

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    by_key: ChunkMap<u32, DurableBallots>,
}

impl DurableState<Paxos> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Promised(key, ballot) => self.by_key.entry(*key).or_default().add_promise(*ballot),
            Record::Accepted(key, proposal) => self.by_key.entry(*key).or_default().add_acceptance(INSTANCE, proposal.ballot),
            Record::Chosen(..) | Record::DiskLost => {}
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let blank = DurableBallots::default();
        let acceptor = |key| self.by_key.get(key).unwrap_or(&blank);
        match message {
            // A proposer's own promise keeps it from reusing the ballot after a restart.
            Message::Prepare(key, ballot) | Message::Promise(key, ballot, _) => acceptor(key).require_promise(*ballot),
            Message::Accept(key, proposal) => acceptor(key).require_promise(proposal.ballot),
            Message::Accepted(key, ballot) => acceptor(key).require_acceptance(INSTANCE, *ballot),
            Message::Refuse { .. } | Message::Chosen(..) | Message::CatchUpRequest(_) | Message::CatchUpResponse(_) => Ok(()),
        }
    }
}
