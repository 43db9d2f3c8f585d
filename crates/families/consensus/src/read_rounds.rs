//! Which round of heartbeats can confirm a read, as the messages of a leader show it (Ongaro's thesis, §6.4). The answer to an
//! earlier round may have left a follower before the read began, and so rules out a successor only while a lease lasts.

use crate::lease_lemmas::{LeaseRounds, LeaseTerms};
use quorate::prelude::{ChunkMap, OpId, Time};

/// Covers one term of one leader.
#[derive(Default)]
pub(crate) struct ReadRounds {
    sent_round: u64,
    /// For each unanswered read, `sent_round` at its arrival. A read from before the election is missing, and any round confirms it.
    arrivals: ChunkMap<OpId, u64>,
    /// `None` if the leader may not rely on a lease.
    pub(crate) lease: Option<LeaseRounds>,
}

impl ReadRounds {
    pub(crate) fn new(lease: Option<LeaseTerms>) -> ReadRounds {
        ReadRounds { lease: lease.map(LeaseRounds::new), ..ReadRounds::default() }
    }

    #[inline]
    pub(crate) fn note_sent(&mut self, round: u64, now: Time) {
        if round > self.sent_round {
            self.sent_round = round;
            self.lease.iter_mut().for_each(|lease| lease.note_sent(round, now));
        }
    }

    pub(crate) fn note_read(&mut self, operation: OpId) {
        self.arrivals.entry(operation).or_insert(self.sent_round);
    }

    /// Returns the first round that confirms the read, which is now answered.
    pub(crate) fn finish_read(&mut self, operation: OpId, now: Time) -> u64 {
        let after_arrival = self.arrivals.remove(&operation).unwrap_or(0) + 1;
        self.lease.as_mut().map_or(after_arrival, |lease| lease.first_valid_round(now).min(after_arrival))
    }
}
