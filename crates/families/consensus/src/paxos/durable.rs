//! An acceptor's state on disk, for the check of durable promises: "an acceptor records its intended response in stable storage
//! before actually sending the response" (Lamport, "Paxos made simple", §2.5).

use super::ballot::Ballot;
use quorate_engine::actions::{PromiseResult, require_durable};
use quorate_engine::collections::ChunkMap;

/// The highest ballots that one acceptor has durably promised and accepted. One promise covers all its instances.
#[derive(Clone, Default, Debug)]
pub struct DurableBallots {
    promised: Ballot,
    accepted_by_instance: ChunkMap<u64, Ballot>,
}

impl DurableBallots {
    pub fn add_promise(&mut self, ballot: Ballot) {
        self.promised = self.promised.max(ballot);
    }

    /// Accepting a ballot also promises it.
    pub fn add_acceptance(&mut self, instance: u64, ballot: Ballot) {
        self.add_promise(ballot);
        let accepted = self.accepted_by_instance.entry(instance).or_default();
        *accepted = ballot.max(*accepted);
    }

    /// Forgets the instances below `first`, which a snapshot has replaced.
    pub fn remove_below(&mut self, first: u64) {
        self.accepted_by_instance = self.accepted_by_instance.split_off(&first);
    }

    /// # Errors
    /// If neither `ballot` nor a higher one is promised.
    pub fn require_promise(&self, ballot: Ballot) -> PromiseResult {
        require_durable(self.promised >= ballot, format_args!("a promise of ballot {ballot}"))
    }

    /// # Errors
    /// If neither `ballot` nor a higher one is accepted in `instance`.
    pub fn require_acceptance(&self, instance: u64, ballot: Ballot) -> PromiseResult {
        let is_durable = self.accepted_by_instance.get(&instance).is_some_and(|accepted| *accepted >= ballot);
        require_durable(is_durable, format_args!("the acceptance of ballot {ballot}"))
    }
}
