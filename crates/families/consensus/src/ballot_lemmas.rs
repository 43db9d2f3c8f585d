//! The steps on which the proof of Paxos relies (Lamport, "Paxos made simple", §2.2), for every protocol that is built on it. They
//! are judged by what a node has received and stored, and not by its own variables. `I` identifies an instance.

use crate::ballot::{Ballot, Proposal};
use quorate::invariants::{require, require_quorum};
use quorate::prelude::{ChunkMap, NodeId};
use std::ops::RangeBounds;

/// An acceptor's records. One promise covers all its instances.
pub struct StoredAcceptor<I: Ord, V> {
    pub promised: Ballot,
    pub accepted: ChunkMap<I, Proposal<V>>,
}

impl<I: Ord, V> Default for StoredAcceptor<I, V> {
    fn default() -> StoredAcceptor<I, V> {
        StoredAcceptor { promised: Ballot::default(), accepted: ChunkMap::new() }
    }
}

impl<I: Ord + Copy, V: PartialEq> StoredAcceptor<I, V> {
    pub fn promise(&mut self, ballot: Ballot) {
        self.promised = self.promised.max(ballot);
    }

    /// To accept a ballot is to promise it.
    pub fn accept(&mut self, instance: I, proposal: Proposal<V>) {
        self.promise(proposal.ballot);
        self.accepted.insert(instance, proposal);
    }

    /// P1a.
    ///
    /// # Errors
    /// If a higher ballot is promised.
    pub fn check_acceptance(&self, ballot: Ballot) -> Result<(), String> {
        require(ballot >= self.promised, format_args!("its disk has a promise of the higher ballot {}", self.promised))
    }

    /// Judges a promise of `ballot`. While the promise waited for the disk, the acceptor may have accepted that ballot or a
    /// higher one, but no lower one.
    ///
    /// # Errors
    /// Unless the promise reports each proposal of a lower ballot in `instances`.
    pub fn check_report<'a>(
        &self,
        ballot: Ballot,
        instances: impl RangeBounds<I>,
        reported: impl Fn(I) -> Option<&'a Proposal<V>>,
    ) -> Result<(), String>
    where
        V: 'a,
    {
        let mut earlier = self.accepted.range(instances).filter(|(_, stored)| stored.ballot < ballot);
        earlier.try_for_each(|(instance, stored)| {
            let is_reported = reported(*instance) == Some(stored);
            require(is_reported, format_args!("it does not report the proposal of ballot {} on its disk", stored.ballot))
        })
    }
}

/// The promises that a proposer has received for one ballot, with the proposals that they report.
pub struct Promises<I: Ord, V>(ChunkMap<NodeId, ChunkMap<I, Proposal<V>>>);

impl<I: Ord, V> Default for Promises<I, V> {
    fn default() -> Promises<I, V> {
        Promises(ChunkMap::new())
    }
}

impl<I: Ord + Copy, V: PartialEq> Promises<I, V> {
    /// A repeated promise counts once.
    pub fn add(&mut self, acceptor: NodeId, reported: impl IntoIterator<Item = (I, Proposal<V>)>) {
        let known = self.0.entry(acceptor).or_default();
        for (instance, proposal) in reported {
            if known.get(&instance).is_none_or(|known| known.ballot < proposal.ballot) {
                known.insert(instance, proposal);
            }
        }
    }

    pub fn last_reported_instance(&self) -> Option<I> {
        self.0.values().filter_map(|reported| reported.last_key_value()).map(|(instance, _)| *instance).max()
    }

    /// # Errors
    /// If fewer than `quorum` acceptors have promised.
    pub fn check_quorum(&self, quorum: usize) -> Result<(), String> {
        require_quorum(self.0.len(), quorum, "a promise of this ballot")
    }

    /// Whether a quorum has reported no proposal. No lower ballot can then choose a value.
    pub fn is_free(&self, instance: I, quorum: usize) -> bool {
        self.count_reports_upto(instance, None) >= quorum
    }

    /// Whether `value` is that of the highest proposal that some quorum has reported.
    pub fn is_inherited(&self, instance: I, value: &V, quorum: usize) -> bool {
        let mut proposals = self.0.values().filter_map(|reported| reported.get(&instance));
        proposals.any(|proposal| proposal.value == *value && self.count_reports_upto(instance, Some(proposal.ballot)) >= quorum)
    }

    /// P2c.
    ///
    /// # Errors
    /// If a lower ballot may choose another value than `value`.
    pub fn check_proposal(&self, instance: I, value: &V, quorum: usize) -> Result<(), String> {
        self.check_quorum(quorum)?;
        let is_safe = self.is_free(instance, quorum) || self.is_inherited(instance, value, quorum);
        require(is_safe, "that is not the value of the highest proposal that a quorum has reported")
    }

    fn count_reports_upto(&self, instance: I, highest: Option<Ballot>) -> usize {
        self.0.values().filter(|reported| reported.get(&instance).map(|proposal| proposal.ballot) <= highest).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three acceptors each report nothing, or one of two ballots. The value of a ballot is its round.
    #[test]
    fn a_value_is_safe_if_some_majority_allows_it() {
        for code in 0..27 {
            let rounds = [code % 3, code / 3 % 3, code / 9];
            let mut promises = Promises::default();
            for (acceptor, round) in (0..).map(NodeId).zip(rounds) {
                let proposal = Proposal { ballot: Ballot { round, proposer: 0 }, value: round };
                promises.add(acceptor, (round > 0).then_some(((), proposal)));
            }
            for value in 1..=3 {
                let highest_of_majorities = [(0, 1), (0, 2), (1, 2)].map(|(first, second)| rounds[first].max(rounds[second]));
                let is_allowed = highest_of_majorities.iter().any(|highest| [0, value].contains(highest));
                assert_eq!(promises.check_proposal((), &value, 2).is_ok(), is_allowed, "{value} after {rounds:?}");
            }
            assert_eq!(
                promises.check_quorum(4).unwrap_err(),
                "only 3 of the 4 nodes that it needs have given a promise of this ballot"
            );
        }
    }
}
