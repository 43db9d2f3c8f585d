//! Latencies cover only the answered operations, so a protocol that answers almost none can look fastest. Whatever shows a latency
//! uses this module to show the unanswered operations with it.

use quorate_scenario::expect::RunResults;
use quorate_scenario::numbers::{count_with_noun, format_count, format_number};
use quorate_scenario::statistics::LatencyScope;
use std::fmt;

/// A smaller share is not reported. The end of a run usually cuts off a few operations.
const LARGE_SHARE: f64 = 0.05;

/// The refusals among the answers of a run, if they are many. A refusal is usually fast and cheap, so many of them make an
/// outage look like a short latency.
pub fn refused_percent(ok: f64, refused: f64) -> Option<f64> {
    let percent = libm::floor(100.0 * refused / (ok + refused));
    (percent >= 20.0 && refused >= 10.0).then_some(percent)
}

/// A large share of operations, 5 % or more, whose clients never learned the result.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Unanswered {
    count: u64,
    requested: u64,
    scope: LatencyScope,
}

impl Unanswered {
    /// The metrics from which the share is computed.
    pub const METRICS: [&'static str; 3] = ["ops.unknown", "ops.ok", "ops.refused"];

    /// The metrics that show what a latency of this scope omits, and how many refusals it includes.
    pub(crate) fn metrics_behind(scope: LatencyScope) -> impl Iterator<Item = &'static str> {
        let answers: &[&str] = if scope == LatencyScope::Window { &Unanswered::METRICS[1..] } else { &[] };
        Unanswered::metrics_of(scope).iter().chain(answers).copied()
    }

    /// Takes the totals of [`Unanswered::METRICS`] over one or more runs. Returns `None` if the share is small.
    pub fn from_totals(totals: [f64; 3]) -> Option<Unanswered> {
        let [count, ok, refused] = totals.map(|total| libm::round(total) as u64);
        Unanswered::from_counts(count, ok + refused)
    }

    /// Pools the operations of the runs. Returns `None` if the share is small.
    pub fn of_runs(runs: &[impl RunResults]) -> Option<Unanswered> {
        Unanswered::from_totals(Unanswered::METRICS.map(|name| runs.iter().filter_map(|run| run.metric(name)).sum()))
    }

    /// The share of the requested operations, between 0 and 1.
    pub fn share(self) -> f64 {
        self.count as f64 / self.requested as f64
    }

    /// The share as a percentage, rounded down so that `100 %` means all.
    pub fn percentage(self) -> String {
        format!("{} %", format_number((u128::from(self.count) * 1_000 / u128::from(self.requested)) as f64 / 10.0))
    }

    /// The metrics that count the operations of a scope: first the unanswered ones, then the answered ones.
    pub fn metrics_of(scope: LatencyScope) -> &'static [&'static str] {
        match scope {
            LatencyScope::Run => &Unanswered::METRICS,
            LatencyScope::Window => &["window.unknown", "window.answered"],
        }
    }

    /// `total_of` sums a metric over the runs. Returns `None` if the share is small.
    pub fn in_scope(scope: LatencyScope, total_of: impl Fn(&str) -> f64) -> Option<Unanswered> {
        let mut totals = Unanswered::metrics_of(scope).iter().map(|name| libm::round(total_of(name)) as u64);
        Unanswered::from_counts(totals.next()?, totals.sum()).map(|unanswered| Unanswered { scope, ..unanswered })
    }

    pub fn from_counts(count: u64, answered: u64) -> Option<Unanswered> {
        Some(Unanswered { count, requested: count + answered, scope: LatencyScope::Run })
            .filter(|unanswered| unanswered.share() >= LARGE_SHARE)
    }
}

/// A phrase that follows a latency: `excludes 90 of 100 operations (90 %), which got no answer`.
impl fmt::Display for Unanswered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (count, requested) = (format_count(self.count), count_with_noun(self.requested, "operation"));
        let scope = if self.scope == LatencyScope::Window { " of the window" } else { "" };
        write!(f, "excludes {count} of {requested}{scope} ({}), which got no answer", self.percentage())
    }
}
