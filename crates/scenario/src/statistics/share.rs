//! Confidence intervals for a *share* (a binomial proportion): an exact interval for a number of trials fixed in advance
//! (Clopper and Pearson, Biometrika 26, 1934), and a confidence sequence, which allows a test after every trial.

use super::Interval;
use super::bisection::{bisect, bisect_integers};
use super::special::{beta_quantile, ln_beta};
use libm::{log, log1p};

/// The exact confidence interval of a share with `hits` successes in `count` trials, where `count` was fixed in advance.
///
/// # Panics
/// Panics if there are no trials, or more hits than trials.
pub fn share_interval(hits: u64, count: u64, level: f64) -> Interval {
    assert!(hits <= count && count > 0, "{hits} hits in {count} trials");
    let tail = (1.0 - level) / 2.0;
    let (k, n) = (hits as f64, count as f64);
    Interval {
        low: if hits == 0 { 0.0 } else { beta_quantile(tail, k, n - k + 1.0) },
        high: if hits == count { 1.0 } else { 1.0 - beta_quantile(tail, n - k, k + 1.0) },
    }
}

/// A confidence sequence: intervals of a share that remain valid when they are checked after every trial.
///
/// If `p` is the true share, the likelihood of the trials under a beta mixture, divided by their likelihood under `p`, is a
/// martingale with mean 1. By Ville's inequality, the probability that it ever reaches 1/x is at most x
/// (Ville 1939; Robbins, Ann. Math. Stat. 41, 1970). The sequence excludes every `p` whose ratio has reached that threshold.
///
/// The beta prior is centred on the share of interest, with a pseudo-count of 0.5 for the rarer outcome. The sequence is valid
/// whichever share is chosen, and narrowest near that share.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ConfidenceSequence {
    prior_hits: f64,
    prior_misses: f64,
}

impl ConfidenceSequence {
    /// Creates a sequence whose intervals are narrowest near `share`.
    pub fn tuned_for(share: f64) -> ConfidenceSequence {
        let rare_probability = share.min(1.0 - share).max(1e-9);
        let common_pseudo_count = 0.5 * (1.0 - rare_probability) / rare_probability;
        if share > 0.5 {
            ConfidenceSequence { prior_hits: common_pseudo_count, prior_misses: 0.5 }
        } else {
            ConfidenceSequence { prior_hits: 0.5, prior_misses: common_pseudo_count }
        }
    }

    /// Returns the log-likelihood ratio against `share`, which must lie strictly between 0 and 1.
    fn log_evidence_against(self, share: f64, hits: u64, count: u64) -> f64 {
        let (k, n) = (hits as f64, count as f64);
        ln_beta(self.prior_hits + k, self.prior_misses + (n - k))
            - ln_beta(self.prior_hits, self.prior_misses)
            - k * log(share)
            - (n - k) * log1p(-share)
    }

    /// Whether `hits` successes in `count` trials exclude `share` at this level.
    pub fn rules_out(self, share: f64, hits: u64, count: u64, level: f64) -> bool {
        match share {
            share if share <= 0.0 => hits > 0,
            share if share >= 1.0 => hits < count,
            share => self.log_evidence_against(share, hits, count) >= -log(1.0 - level),
        }
    }

    /// Returns the interval of shares that the trials do not rule out.
    pub fn interval(self, hits: u64, count: u64, level: f64) -> Interval {
        if count == 0 {
            return Interval { low: 0.0, high: 1.0 };
        }
        let observed = hits as f64 / count as f64;
        // The evidence against a share grows with its distance from the observed one, so bisection finds the ends.
        let is_excluded = |share: f64| self.rules_out(share, hits, count, level);
        let end_towards = |limit: f64| if is_excluded(limit) { bisect(limit, observed, is_excluded).0 } else { limit };
        Interval { low: end_towards(0.0), high: end_towards(1.0) }
    }

    /// Returns the smallest and the largest number of hits in `count` trials that would not rule out `share`.
    pub(super) fn plausible_hits(self, share: f64, count: u64, level: f64) -> (u64, u64) {
        let is_excluded = |hits: u64| self.rules_out(share, hits, count, level);
        let likeliest = (libm::round(share * count as f64) as u64).min(count);
        let end_towards = |limit: u64| if is_excluded(limit) { bisect_integers(limit, likeliest, is_excluded).1 } else { limit };
        (end_towards(0), end_towards(count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exact_intervals_match_published_values() {
        for (hits, count, low, high) in [
            (0, 10, 0.0, 0.308_5),
            (5, 10, 0.187_1, 0.812_9),
            (10, 10, 0.691_5, 1.0),
            (1, 100, 0.000_253, 0.054_46),
            (81, 263, 0.252_7, 0.367_6),
        ] {
            let interval = share_interval(hits, count, 0.95);
            assert!((interval.low - low).abs() < 1e-4 && (interval.high - high).abs() < 1e-4, "{hits} of {count}: {interval:?}");
        }
    }

    #[test]
    fn exact_intervals_cover_every_share_at_their_level() {
        // Compute the exact coverage by summing the binomial probabilities of all hit counts whose interval contains the share.
        for count in [1u64, 7, 40, 200] {
            let intervals: Vec<Interval> = (0..=count).map(|hits| share_interval(hits, count, 0.95)).collect();
            for share in [0.001, 0.02, 0.1, 0.37, 0.5, 0.9, 0.999] {
                let contains_share =
                    |hits: &u64| (intervals[*hits as usize].low..=intervals[*hits as usize].high).contains(&share);
                let covered: f64 = (0..=count)
                    .filter(contains_share)
                    .map(|hits| super::super::interval::binomial_probability(count, hits, share))
                    .sum();
                assert!(covered >= 0.95 - 1e-9, "{share} of {count}: {covered}");
            }
        }
    }

    #[test]
    fn a_confidence_sequence_rules_out_wrong_shares_early() {
        let sequence = ConfidenceSequence::tuned_for(0.99);
        let trials_to_exclude = |share: f64| (1..10_000).find(|count| sequence.rules_out(share, *count, *count, 0.95)).unwrap();
        // With a fixed number of trials, 368 without a miss would be enough. Testing after every trial needs slightly more.
        assert!((368..520).contains(&trials_to_exclude(0.99)), "{}", trials_to_exclude(0.99));
        assert!(!sequence.rules_out(0.99, 990, 1_000, 0.95), "the expected number of hits must not exclude the share");
        assert!(sequence.rules_out(0.99, 0, 4, 0.95), "four misses in four trials exclude a share of 99 %");
        assert!(
            sequence.rules_out(1.0, 9, 10, 0.95)
                && !sequence.rules_out(1.0, 10, 10, 0.95)
                && sequence.rules_out(0.0, 1, 10, 0.95)
        );
    }

    #[test]
    fn plausible_hits_and_intervals_agree() {
        for (share, count) in [(0.5, 10), (0.5, 1_000), (0.99, 1_000), (0.999, 100), (0.01, 5_000), (0.9, 1)] {
            let sequence = ConfidenceSequence::tuned_for(share);
            let (low, high) = sequence.plausible_hits(share, count, 0.95);
            for hits in 0..=count {
                let is_plausible = !sequence.rules_out(share, hits, count, 0.95);
                assert_eq!(is_plausible, (low..=high).contains(&hits), "{hits} of {count} for {share}: {low} to {high}");
                let Interval { low, high } = sequence.interval(hits, count, 0.95);
                assert_eq!(
                    is_plausible,
                    (low - 1e-9..=high + 1e-9).contains(&share),
                    "{hits} of {count} for {share}: {low} to {high}"
                );
            }
        }
        assert_eq!(ConfidenceSequence::tuned_for(0.5).interval(0, 0, 0.95), Interval { low: 0.0, high: 1.0 });
    }
}
