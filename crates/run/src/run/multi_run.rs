//! Combines the results of many seeds into one report.

use super::{DiagnosisTally, MarkTally};
use crate::estimate::Distribution;
use crate::judge::Judgement;
use crate::value::RunRow;
use crate::value::{Overloaded, Unanswered};
use quorate_engine::collections::ChunkSet;
use quorate_engine::outcome::Digest;
use quorate_engine::random::mix;
use quorate_scenario::draw::DrawnValue;
use quorate_scenario::expect::checks::TESTED;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Interval, Latencies, LatencyScope, MergedLatencies, Quantile, Summary};
use std::borrow::Cow;
use std::ops::Deref;
use std::sync::Arc;

/// The combined results of several runs of one plan.
#[derive(Clone, Debug)]
pub struct RunSummary<'p> {
    /// The plan that was run.
    pub plan: &'p Plan,
    /// Covers at least one run.
    pub judgement: Judgement,
    /// Combines the digests of the runs, in seed order.
    pub digest: Digest,
    /// The summary of each metric, in the order of [`metrics::for_protocol`]; `None` if no run has a value for it. The
    /// metrics of the runs' parts follow, such as `service.wait(db)`.
    pub metrics: Vec<(&'static str, Option<Summary>)>,
    /// The summary of each filtered message count, such as `messages(kind = append)`, in the order of [`Plan::slices`].
    pub slices: Vec<Option<Summary>>,
    /// Latencies of the operations of all runs; `None` if none was answered.
    pub operations: Option<OperationLatencies>,
    /// Those of `operations` that were requested in the measurement window.
    pub window_latencies: Option<OperationLatencies>,
    /// The metrics that are unfinished or qualified in some run.
    pub(crate) distributions: Vec<Distribution>,
    /// The metrics whose numbers leave out operations that a bound would count, in some run.
    pub(crate) of_answers: ChunkSet<Arc<str>>,
    pub marks: MarkTally,
    pub diagnoses: DiagnosisTally,
    /// What the first seeds have drawn, as far as that was kept. A report draws the others again.
    pub drawn: Vec<Vec<DrawnValue>>,
}

impl Deref for RunSummary<'_> {
    type Target = Judgement;

    fn deref(&self) -> &Judgement {
        &self.judgement
    }
}

impl<'p> RunSummary<'p> {
    /// A report counts the draws of at most this many seeds.
    pub const DRAWN_SEEDS_MAX: u64 = 400;

    /// See [`Judgement::into_test`].
    #[must_use]
    pub fn into_test(self) -> RunSummary<'p> {
        RunSummary { judgement: self.judgement.into_test(), ..self }
    }

    pub(crate) fn distribution_of(&self, metric: &str) -> Option<&Distribution> {
        self.distributions.iter().find(|distribution| distribution.name == metric)
    }

    /// Looks up the statistics of a metric or of a filtered message count by name.
    pub(crate) fn summary_of(&self, name: &str) -> Option<&Summary> {
        let metrics = self.metrics.iter().map(|(metric, summary)| (*metric, summary));
        let message_counts = self.plan.slices.iter().map(|count| &*count.name).zip(&self.slices);
        metrics.chain(message_counts).find(|(metric, _)| *metric == name)?.1.as_ref()
    }

    /// The operations of all runs that the latencies omit, if their share is large.
    pub fn unanswered(&self) -> Option<Unanswered> {
        self.unanswered_in(LatencyScope::Run)
    }

    pub(crate) fn unanswered_in(&self, scope: LatencyScope) -> Option<Unanswered> {
        Unanswered::in_scope(scope, |name| self.summary_of(name).map_or(0.0, |summary| summary.mean * summary.count as f64))
    }

    /// The number of checks that at least one run judged.
    pub fn judged_check_count(&self) -> usize {
        self.checks.iter().filter(|check| check.name != TESTED && check.not_judged < self.seeds).count()
    }

    /// The overloaded runs, if there are any.
    pub fn overloaded(&self) -> Option<Overloaded> {
        self.summary_of(Overloaded::METRIC).and_then(|summary| Overloaded::from_mean(summary.mean, summary.count))
    }
}

/// The latencies of the operations of all runs, pooled, in seconds.
#[derive(Clone, PartialEq, Debug)]
pub struct OperationLatencies {
    /// Number of answered operations.
    pub answered: u64,
    /// The median, the 90th and the 99th percentile, each with its 95 % confidence interval.
    pub quantiles: Vec<(Quantile, f64, Interval)>,
    /// The longest latency.
    pub longest: f64,
}

pub fn digest_of_runs(runs: &[RunRow]) -> Digest {
    combined_digest(runs.iter().map(|run| run.digest))
}

/// Hashes a sequence of digests. The result depends on their order and their number.
pub fn combined_digest(digests: impl ExactSizeIterator<Item = Digest>) -> Digest {
    combined_digest_of(digests.len() as u64, digests)
}

/// Like [`combined_digest`], for an iterator that does not know its length.
pub(super) fn combined_digest_of(count: u64, digests: impl Iterator<Item = Digest>) -> Digest {
    let add_digest = |state: u128, Digest(digest): Digest| {
        let (high, low) = ((state >> 64) as u64, state as u64);
        let low = mix(low ^ digest as u64, high ^ 0x9e37_79b9_7f4a_7c15);
        let high = mix(high ^ (digest >> 64) as u64, low ^ 0xd1b5_4a32_d192_ed03);
        u128::from(high) << 64 | u128::from(low)
    };
    Digest(digests.fold(u128::from(count), add_digest))
}

impl OperationLatencies {
    pub(crate) const QUANTILES: [Quantile; 3] = [Quantile::P50, Quantile::P90, Quantile::P99];

    pub(super) fn of<'r>(runs: impl Iterator<Item = Cow<'r, Latencies>> + Clone) -> Option<OperationLatencies> {
        let merged = MergedLatencies::of(runs.clone());
        let estimate =
            |quantile: Quantile| Some((quantile, merged.all.quantile(quantile)?, merged.interval(runs.clone(), quantile, 0.95)));
        let quantiles = Self::QUANTILES.into_iter().map(estimate).collect::<Option<Vec<_>>>()?;
        Some(OperationLatencies { answered: merged.all.count(), quantiles, longest: merged.all.longest()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_combined_digest_depends_on_order_and_number() {
        let combine = |digests: &[u128]| combined_digest(digests.iter().copied().map(Digest));
        let digests = [&[1, 2][..], &[2, 1], &[1], &[1, 2, 0], &[1 << 64, 2]].map(combine);
        for (index, digest) in digests.iter().enumerate() {
            assert!(!digests[..index].contains(digest), "{digest}");
        }
    }
}
