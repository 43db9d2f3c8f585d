//! What a batch of runs says about a bound on a statistic, in a form in which batches can be added up and tested.

use libm::{log, log1p, sqrt};

/// Margins are cut off at this many standard deviations of one run, so that a run without noise has a finite margin.
pub(super) const MARGIN_MAX: f64 = 1.0;

/// An outcome counts as rare if the bound allows at most this many in a run.
const RARE_PER_RUN: f64 = 0.06;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Sample {
    /// The bound holds if at most the share `allowed` of all trials are misses. `allowed` lies strictly between 0 and 1.
    Share { runs: f64, trials: f64, misses: f64, allowed: f64 },
    /// Each run has a slack, such as the bound minus the run's value. The bound holds if the mean slack is positive.
    Slack { runs: f64, sum: f64, sum_of_squares: f64 },
}

impl Sample {
    pub(super) fn of_slacks(slacks: impl Iterator<Item = f64>) -> Sample {
        let one = |slack: f64| Sample::Slack { runs: 1.0, sum: slack, sum_of_squares: slack * slack };
        slacks.map(one).fold(Sample::Slack { runs: 0.0, sum: 0.0, sum_of_squares: 0.0 }, Sample::plus)
    }

    /// Adds another batch of the same scenario.
    pub(super) fn plus(self, other: Sample) -> Sample {
        match (self, other) {
            (Sample::Share { runs, trials, misses, allowed }, Sample::Share { runs: r, trials: t, misses: m, .. }) => {
                Sample::Share { runs: runs + r, trials: trials + t, misses: misses + m, allowed }
            }
            (Sample::Slack { runs, sum, sum_of_squares }, Sample::Slack { runs: r, sum: s, sum_of_squares: q }) => {
                Sample::Slack { runs: runs + r, sum: sum + s, sum_of_squares: sum_of_squares + q }
            }
            _ => panic!("batches of one expectation differ in kind: {self:?} and {other:?}"),
        }
    }

    /// The distance from the bound, in standard deviations of one run. Positive if the bound holds.
    pub(super) fn margin(self) -> f64 {
        self.margin_with_noise_of(self)
    }

    /// The margin on a scale on which it is closer to linear in a key, and the share of the runs that count when fitting a line to
    /// it. The number of rare outcomes tends to grow faster than linearly, and runs without any say little about how far away the bound is.
    pub(super) fn linear_margin(self) -> (f64, f64) {
        let Sample::Share { runs, trials, misses, allowed } = self else { return (self.margin(), 1.0) };
        let (rare, share, sign) = if allowed <= 0.5 { (misses, allowed, 1.0) } else { (trials - misses, 1.0 - allowed, -1.0) };
        if share * trials > RARE_PER_RUN * runs {
            return (self.margin(), 1.0);
        }
        let root = sqrt((rare + 0.01) / (share * trials + 0.01));
        let margin = sign * 2.0 * (1.0 - root) * share * trials / runs / self.deviation();
        (margin.clamp(-MARGIN_MAX, MARGIN_MAX), root.min(1.0))
    }

    fn margin_with_noise_of(self, noise: Sample) -> f64 {
        let slack = match self {
            Sample::Share { runs, trials, misses, allowed } => (allowed * trials - misses) / runs,
            Sample::Slack { runs, sum, .. } => sum / runs,
        };
        let margin = slack / noise.deviation();
        // Every run meets the bound exactly. The caller has given strict bounds a negative slack in that case.
        if margin.is_nan() { MARGIN_MAX } else { margin.clamp(-MARGIN_MAX, MARGIN_MAX) }
    }

    /// The standard deviation of one run's slack. For a share, its value at the bound.
    fn deviation(self) -> f64 {
        match self {
            Sample::Share { runs, trials, allowed, .. } => sqrt(allowed * (1.0 - allowed) * trials / runs),
            Sample::Slack { runs, sum, sum_of_squares } => {
                sqrt((sum_of_squares - sum * sum / runs).max(0.0) / (runs - 1.0).max(1.0))
            }
        }
    }

    /// The log-likelihood ratio of "the true margin is `bet`" to "it is 0". If `bet` was chosen before the runs, and the true
    /// margin is 0 or has the other sign, the ratio has a mean of at most 1. That is exact for a share, and a normal approximation
    /// for slacks. `earlier` holds the batches of the same scenario before this one.
    pub(super) fn evidence(self, bet: f64, earlier: Sample) -> f64 {
        match (self, earlier) {
            (Sample::Share { trials, misses, allowed, .. }, Sample::Share { runs, trials: earlier_trials, .. }) => {
                let shift = bet * earlier.deviation() * runs / earlier_trials;
                // A bet that excluded an outcome would lose everything when that outcome occurs.
                let other = (allowed - shift).clamp(allowed / 8.0, 1.0 - (1.0 - allowed) / 8.0);
                misses * log(other / allowed) + (trials - misses) * (log1p(-other) - log1p(-allowed))
            }
            (Sample::Share { runs, .. } | Sample::Slack { runs, .. }, _) => {
                runs * bet * (self.margin_with_noise_of(self.plus(earlier)) - bet / 2.0)
            }
        }
    }
}
