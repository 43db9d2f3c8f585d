//! The acceptor of Lamport's "Paxos made simple", §2.2. It stores the accepted proposals and one promise, which covers either a
//! single instance or a whole log. The caller persists the state and sends the replies. A [`Mistake`] is a deliberate bug that a
//! scenario can enable.

use super::ballot::{Ballot, Proposal};
use super::options::{Mistake, STATE_TTL_NS};
use quorate_engine::collections::ChunkMap;
use std::ops::RangeBounds;

/// The acceptance time of a proposal that is replayed from the log, which does not store times.
pub(super) const NO_TIMESTAMP: i64 = 0;

/// Acceptor state. `I` identifies an instance, and `V` is the value type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Acceptor<I: Ord, V> {
    /// The highest ballot promised. Invariant: no accepted ballot is higher.
    promised_ballot: Ballot,
    accepted_proposals: ChunkMap<I, Accepted<V>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Accepted<V> {
    proposal: Proposal<V>,
    /// Wall-clock time of acceptance, in ns. Always 0 except with [`Mistake::StateTtl`].
    accepted_at: i64,
}

impl<I: Ord, V> Default for Acceptor<I, V> {
    fn default() -> Acceptor<I, V> {
        Acceptor { promised_ballot: Ballot::default(), accepted_proposals: ChunkMap::new() }
    }
}

impl<I: Ord + Copy, V: Clone> Acceptor<I, V> {
    pub fn promised_ballot(&self) -> Ballot {
        self.promised_ballot
    }

    /// Phase 1b. Returns whether `ballot` is promised: "If an acceptor receives a prepare request with number n greater than that
    /// of any prepare request to which it has already responded, then it responds to the request with a promise". A repeated
    /// request is promised again, because the first response may have been lost.
    pub fn prepare(&mut self, ballot: Ballot) -> bool {
        let is_promised = ballot >= self.promised_ballot;
        if is_promised {
            self.promised_ballot = ballot;
        }
        is_promised
    }

    /// Phase 2b. Returns whether the proposal is accepted: "It accepts the proposal unless it has already responded to a prepare
    /// request having a number greater than n". Accepting a ballot also promises it. `accepted_at` is the wall-clock time with
    /// [`Mistake::StateTtl`], and otherwise 0.
    pub fn accept(&mut self, instance: I, proposal: Proposal<V>, accepted_at: i64, mistake: Option<Mistake>) -> bool {
        let is_accepted = proposal.ballot >= self.promised_ballot;
        if is_accepted {
            if mistake != Some(Mistake::AcceptNoPromise) {
                self.promised_ballot = proposal.ballot;
            }
            self.accepted_proposals.insert(instance, Accepted { proposal, accepted_at });
        }
        is_accepted
    }

    /// Stores a proposal regardless of the promise, for values that are known to be chosen or are replayed from disk. Also
    /// promises the proposal's ballot, so that a delayed request from a lower ballot cannot replace the value.
    pub fn force_accept(&mut self, instance: I, proposal: Proposal<V>) {
        self.prepare(proposal.ballot);
        self.accepted_proposals.insert(instance, Accepted { proposal, accepted_at: 0 });
    }

    pub fn accepted_proposal(&self, instance: I) -> Option<&Proposal<V>> {
        self.accepted_proposals.get(&instance).map(|accepted| &accepted.proposal)
    }

    /// Returns the accepted proposals in the range `instances`. With [`Mistake::StateTtl`], pass the wall-clock time as `now` to
    /// omit expired proposals; otherwise pass `None`.
    pub fn accepted_in_range(&self, instances: impl RangeBounds<I>, now: Option<i64>) -> impl Iterator<Item = (I, Proposal<V>)> {
        let is_unexpired =
            move |accepted: &Accepted<V>| now.is_none_or(|now| now.saturating_sub(accepted.accepted_at) < STATE_TTL_NS);
        let unexpired = self.accepted_proposals.range(instances).filter(move |(_, accepted)| is_unexpired(accepted));
        unexpired.map(|(instance, accepted)| (*instance, accepted.proposal.clone()))
    }

    /// Removes the proposals of all instances below `first`.
    pub fn remove_below(&mut self, first: I) {
        self.accepted_proposals = self.accepted_proposals.split_off(&first);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ballot(round: u64) -> Ballot {
        Ballot { round, proposer: 0 }
    }

    #[test]
    fn accepting_a_ballot_promises_it() {
        for (mistake, promises_lower_ballot) in [(None, false), (Some(Mistake::AcceptNoPromise), true)] {
            let mut acceptor = Acceptor::<u32, char>::default();
            assert!(acceptor.prepare(ballot(2)) && acceptor.prepare(ballot(2)) && !acceptor.prepare(ballot(1)));
            assert!(!acceptor.accept(7, Proposal { ballot: ballot(1), value: 'a' }, 0, mistake));
            assert!(acceptor.accept(7, Proposal { ballot: ballot(4), value: 'b' }, 0, mistake));
            assert_eq!(acceptor.prepare(ballot(3)), promises_lower_ballot);
        }
    }

    #[test]
    fn a_lower_ballot_does_not_replace_a_chosen_value() {
        let mut acceptor = Acceptor::<u32, char>::default();
        let chosen = Proposal { ballot: ballot(2), value: 'b' };
        acceptor.force_accept(7, chosen.clone());
        assert!(!acceptor.accept(7, Proposal { ballot: ballot(1), value: 'a' }, 0, None));
        assert_eq!(acceptor.accepted_proposal(7), Some(&chosen));
    }

    #[test]
    fn expired_proposals_are_not_reported() {
        let mut acceptor = Acceptor::<u32, char>::default();
        acceptor.accept(1, Proposal { ballot: ballot(1), value: 'a' }, 0, None);
        acceptor.accept(2, Proposal { ballot: ballot(1), value: 'b' }, STATE_TTL_NS, None);
        let reported = |now| acceptor.accepted_in_range(.., now).map(|(instance, _)| instance).collect::<Vec<u32>>();
        assert_eq!([reported(None), reported(Some(0)), reported(Some(STATE_TTL_NS))], [vec![1, 2], vec![1, 2], vec![2]]);
    }
}
