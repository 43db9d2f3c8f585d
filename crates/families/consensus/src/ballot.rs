//! Ballot numbers, and proposals with their ballots (Lamport, "Paxos made simple", 2001, §2.2).

use quorate::machine::{Command, Request};
use quorate_derive::Wire;
use quorate_engine::state::Datum;

/// A proposal number. Ballots are ordered by round and then by proposer, so no two proposers share a ballot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Wire)]
pub struct Ballot {
    /// Starts at 1. Round 0 means "no ballot" and sorts lowest.
    pub round: u64,
    /// Id of the proposing node.
    pub proposer: u32,
}

/// A value proposed in a ballot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Proposal<V> {
    pub ballot: Ballot,
    pub value: V,
}

impl<V> Proposal<V> {
    /// Replaces `highest` if `proposal` has a higher ballot, in order to find "the value of the highest-numbered proposal among
    /// the responses" (§2.2).
    pub fn keep_higher(highest: &mut Option<Proposal<V>>, proposal: Proposal<V>) {
        if highest.as_ref().is_none_or(|highest| highest.ballot < proposal.ballot) {
            *highest = Some(proposal);
        }
    }
}

impl std::fmt::Display for Ballot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "({}, n{})", self.round, self.proposer)
    }
}

impl From<Ballot> for u128 {
    /// Encodes the ballot as an integer, preserving the order. The simulator uses this integer as the leader's term number.
    fn from(ballot: Ballot) -> u128 {
        u128::from(ballot.round) << 32 | u128::from(ballot.proposer)
    }
}

impl From<Ballot> for Datum {
    fn from(ballot: Ballot) -> Datum {
        format!("{}.{}", ballot.round, ballot.proposer).into()
    }
}

/// The value that a command writes, or else its operation.
pub(crate) fn value_of(command: &Command) -> Datum {
    match command.request {
        Request::Write(_, value) | Request::Cas { value, .. } => value.into(),
        _ => format!("operation {}", command.operation.0).into(),
    }
}
