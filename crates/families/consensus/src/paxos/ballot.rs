//! Ballot numbers, and proposals with their ballots.

use super::options::Mistake;
pub use crate::ballot::{Ballot, Proposal};
use quorate_engine::NodeId;

impl Ballot {
    /// Returns the ballot of `proposer` in round `round + 1`. The planted mistake `BallotReuse` sets the proposer id to 0.
    pub fn after_round(round: u64, proposer: NodeId, mistake: Option<Mistake>) -> Ballot {
        let proposer = if mistake == Some(Mistake::BallotReuse) { 0 } else { proposer.0 };
        Ballot { round: round + 1, proposer }
    }
}
