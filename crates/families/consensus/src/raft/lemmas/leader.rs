//! The lemmas of a leader.
//!
//! | a leader that | must have |
//! |---|---|
//! | commits an entry | a quorum's acknowledgements, in this term, of an entry of this term at or after it (§5.4.2) |
//! | answers a read | committed an entry of this term; a quorum's answers to a round that began after the read (§8), or within a lease and before any transfer |
//! | changes the members | committed the previous change; unless it only leaves joint consensus, also an entry of this term |

use crate::raft::config::{Configuration, Server};
use crate::raft::log::{Index, Term};
use crate::raft::server::Raft;
use crate::read_rounds::ReadRounds;
use quorate::invariants::{Step, require};
use quorate::prelude::{NodeId, OpId, Time};

/// What a server has done and received since its election.
pub(super) struct Tenure {
    me: NodeId,
    pub(super) term: Term,
    /// The index that the first entry of this term has or will have.
    first_own_index: Index,
    /// The last entry in the leader's memory.
    pub(super) last_index: Index,
    configuration: Configuration,
    configuration_index: Index,
    /// By node.
    responses: Vec<Responses>,
    pub(super) reads: ReadRounds,
}

/// The highest index and round that a node has acknowledged with its latest disk.
#[derive(Clone, Copy, Default)]
struct Responses {
    generation: u64,
    index: Index,
    round: u64,
}

impl Tenure {
    pub(super) fn new(
        step: &Step<'_, Raft>,
        term: Term,
        last_index: Index,
        configuration: Configuration,
        configuration_index: Index,
    ) -> Tenure {
        Tenure {
            me: step.node,
            term,
            first_own_index: last_index + 1,
            last_index,
            configuration,
            configuration_index,
            responses: vec![Responses::default(); step.nodes as usize],
            reads: ReadRounds::new(super::lease_terms(step)),
        }
    }

    #[inline]
    pub(super) fn note_response(&mut self, from: Server, index: Index, round: u64) {
        let known = &mut self.responses[from.node.index()];
        if from.generation > known.generation {
            *known = Responses { generation: from.generation, index, round };
        } else if from.generation == known.generation {
            known.index = known.index.max(index);
            known.round = known.round.max(round);
        }
    }

    #[inline]
    fn has_quorum(&self, counts_itself: bool, counts: impl Fn(Responses) -> bool) -> bool {
        self.configuration.is_quorum(|voter| {
            let responses = self.responses[voter.node.index()];
            if voter.node == self.me { counts_itself } else { responses.generation == voter.generation && counts(responses) }
        })
    }

    /// `stored_index` is the last entry on the leader's own disk.
    pub(super) fn check_commit(&self, index: Index, stored_index: Index) -> Result<(), String> {
        let needed = index.max(self.first_own_index);
        let has_quorum = self.has_quorum(stored_index >= needed, |responses| responses.index >= needed);
        require(has_quorum, format_args!("no majority has acknowledged an entry of term {} at or after it", self.term))
    }

    pub(super) fn check_read(&mut self, operation: OpId, now: Time, last_applied: Index) -> Result<(), String> {
        let round = self.reads.finish_read(operation, now);
        self.require_own_commit(last_applied)?;
        let is_confirmed = self.has_quorum(true, |responses| responses.round >= round);
        require(is_confirmed, "no majority has answered a heartbeat that it sent after the read arrived, or within a lease")
    }

    pub(super) fn check_change(&mut self, next: &Configuration, last_applied: Index) -> Result<(), String> {
        let previous = std::mem::replace(&mut self.configuration, next.clone());
        let previous_index = std::mem::replace(&mut self.configuration_index, self.last_index);
        require(last_applied >= previous_index, format_args!("the change in entry {previous_index} is not committed"))?;
        if previous.is_joint() { Ok(()) } else { self.require_own_commit(last_applied) }
    }

    fn require_own_commit(&self, last_applied: Index) -> Result<(), String> {
        require(last_applied >= self.first_own_index, format_args!("it has committed no entry of term {}", self.term))
    }
}
