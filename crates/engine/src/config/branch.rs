//! Branches: from a given moment on, a run takes its random draws from another seed. A branch is plain data, so a run that
//! branches is repeated, traced and recorded like any other.
//!
//! Whatever was drawn before the moment stays: messages in flight, armed timers, and the end of a fault that has begun. So does
//! whatever a run draws once, such as its topology and its kinds of faults.

use crate::base::id::NodeId;
use crate::base::random::{Draw, Purpose, RandomStreams, StreamKey, lane, mix};
use crate::base::time::Time;

/// A change of a run's randomness. Events before [`Branch::at`] are those of the run without the branch.
///
/// ```
/// use quorate_engine::Time;
/// use quorate_engine::setup::{Branch, Settings};
///
/// let branches = vec![Branch::new(Time(1_000), 7), Branch::new(Time(5_000), 8)];
/// let settings = Settings { branches, ..Settings::default() };
/// assert_eq!(settings.branches[1].seed, 8);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Branch {
    pub at: Time,
    /// Selects the draws from `at` on, together with the run's seed.
    pub seed: u64,
    /// Whether links have random priorities until the next branch. A link draws its latencies only from the eighth of their
    /// distribution that its priority selects.
    pub has_priorities: bool,
}

impl Branch {
    pub const fn new(at: Time, seed: u64) -> Branch {
        Branch { at, seed, has_priorities: false }
    }

    #[must_use]
    pub const fn with_priorities(self, has_priorities: bool) -> Branch {
        Branch { has_priorities, ..self }
    }

    pub(crate) fn streams(&self, run_seed: u64) -> RandomStreams {
        RandomStreams::from_seed(mix(mix(run_seed, self.seed), self.at.0))
    }
}

/// Priorities of links, after PCT (S. Burckhardt et al., "A Randomized Scheduler with Probabilistic Guarantees of Finding Bugs",
/// ASPLOS 2010). Independent draws rarely make one link slower than another for long, and priorities often do.
///
/// All priorities are equally likely, so each single message still has the latency distribution of its link.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Priorities {
    key: StreamKey,
    /// The links of a sender get new priorities after every 2^`period_bits` of its messages: the change points of PCT.
    period_bits: u32,
}

const PRIORITY_BITS: u32 = 3;

impl Priorities {
    pub(crate) fn new(streams: &RandomStreams) -> Priorities {
        let key = streams.stream(Purpose::Order);
        Priorities { key, period_bits: 3 + Draw(key.draw(u32::MAX, 0)).below(8) as u32 }
    }

    /// Moves the draw of the sender's message number `index` into the range of the link's priority.
    #[cold]
    pub(crate) fn apply(&self, from: NodeId, to: NodeId, index: u32, draw: u64) -> u64 {
        let priority = lane(self.key.draw(from.0, index >> self.period_bits), to.0);
        priority & !(u64::MAX >> PRIORITY_BITS) | draw >> PRIORITY_BITS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_keeps_its_priority_for_a_period_and_draws_stay_uniform() {
        const SEEDS: u64 = 32_000;
        let mut counts = [0_u64; 32];
        for seed in 0..SEEDS {
            let (streams, key) = (RandomStreams::from_seed(seed), StreamKey::new(seed, 1));
            let draw = |index| Priorities::new(&streams).apply(NodeId(0), NodeId(1), index, key.draw(0, index));
            assert_eq!(draw(0) >> 61, draw(7) >> 61);
            counts[(draw(0) >> 59) as usize] += 1;
        }
        // The standard deviation is 31, and the level is 1e-6 for all counts together.
        assert!(counts.iter().all(|count| count.abs_diff(SEEDS / 32) < 175), "{counts:?}");
    }
}
