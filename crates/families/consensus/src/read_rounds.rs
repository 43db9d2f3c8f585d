//! Which round of heartbeats can confirm a read, as the messages of a leader show it (Ongaro's thesis, §6.4). The answer to an
//! earlier round may have left a follower before the read began, and so cannot rule out a successor.

use quorate::prelude::{ChunkMap, OpId};

/// Covers one term of one leader.
#[derive(Default)]
pub(crate) struct ReadRounds {
    sent_round: u64,
    /// For each unanswered read, `sent_round` at its arrival. A read from before the election is missing, and any round confirms it.
    arrivals: ChunkMap<OpId, u64>,
}

impl ReadRounds {
    #[inline]
    pub(crate) fn note_sent(&mut self, round: u64) {
        self.sent_round = self.sent_round.max(round);
    }

    pub(crate) fn note_read(&mut self, operation: OpId) {
        self.arrivals.entry(operation).or_insert(self.sent_round);
    }

    /// Returns the first round that confirms the read, which is now answered.
    pub(crate) fn finish_read(&mut self, operation: OpId) -> u64 {
        self.arrivals.remove(&operation).unwrap_or(0) + 1
    }
}
