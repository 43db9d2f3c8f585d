//! Exponential backoff between candidates that spoil each other's elections or ballots (Lamport, "Paxos made simple", §2.4).
//!
//! Silence is no reason to back off: a node that was cut off would then be slow to campaign when the partition heals.

use crate::jobs::options::{Field, OptionRules, Tuning};
use quorate_engine::Nanos;

pub const CANDIDATE_BACKOFF: Field = Field::flag(
    "candidate-backoff",
    true,
    "If true, a candidate doubles its timeouts whenever a rival or a late answer spoils an attempt, until some attempt succeeds.",
);

pub fn declare_candidate_backoff(rules: &mut OptionRules) {
    rules.tunes(CANDIDATE_BACKOFF.name, Tuning::Backoff);
}

/// The factor by which a candidate stretches its timeouts. The default is switched off.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct CandidateBackoff<const DOUBLINGS_MAX: u8 = 3> {
    is_on: bool,
    doublings: u8,
    /// Contention in earlier rounds has been counted.
    next_round: u64,
}

impl<const DOUBLINGS_MAX: u8> CandidateBackoff<DOUBLINGS_MAX> {
    pub fn new(is_on: bool) -> Self {
        CandidateBackoff { is_on, doublings: 0, next_round: 0 }
    }

    pub fn is_on(self) -> bool {
        self.is_on
    }

    /// Notes that a rival or a late answer has spoiled `round`. The timeouts double once for each round.
    pub fn note_contention(&mut self, round: u64) {
        if self.is_on && round >= self.next_round {
            self.next_round = round.saturating_add(1);
            self.doublings = DOUBLINGS_MAX.min(self.doublings + 1);
        }
    }

    /// Call this when any candidate has succeeded.
    pub fn reset(&mut self) {
        *self = Self::new(self.is_on);
    }

    pub fn scale(self, timeout: Nanos) -> Nanos {
        timeout.saturating_mul(1 << self.doublings)
    }
}

#[cfg(test)]
mod tests {
    use super::CandidateBackoff;

    #[test]
    fn timeouts_double_once_per_round_up_to_their_limit() {
        for (is_on, expected) in [(true, [20, 20, 40, 40, 80, 80]), (false, [10; 6])] {
            let mut backoff: CandidateBackoff = CandidateBackoff::new(is_on);
            let timeouts = [1, 1, 3, 2, 4, 5].map(|round| {
                backoff.note_contention(round);
                backoff.scale(10)
            });
            assert_eq!(timeouts, expected);
            backoff.reset();
            assert_eq!(backoff.scale(10), 10);
        }
    }
}
