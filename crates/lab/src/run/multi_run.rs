//! Combines the results of many seeds: summarises each metric, and counts how often each check and expectation failed.

use super::{SeedResult, combine_statuses, status_of_check};
use crate::expect::{Claim, ExpectationVerdict, MetricRef, RunResults, StoppingRule, VerdictStatus};
use crate::metrics::{self, Unit, is_censored};
use crate::plan::Plan;
use crate::statistics::{Interval, Latencies, PooledLatencies, Quantile, Summary};
use quorate_check::Verdict;
use quorate_engine::outcome::Digest;
use quorate_engine::random::mix;
use quorate_harness::registry::MetricInfo;

/// The combined results of several runs of one plan.
#[derive(Clone, Debug)]
pub struct MultiRunReport<'p> {
    /// The plan that was run.
    pub plan: &'p Plan,
    /// Number of seeds, at least 1.
    pub seeds: u64,
    /// The first seed; the others follow consecutively.
    pub first_seed: u64,
    /// Combines the digests of the runs, in seed order.
    pub digest: Digest,
    /// The overall verdict on expectations and checks.
    pub verdict: VerdictStatus,
    /// The verdict on each expectation, in the plan's order.
    pub expectations: Vec<ExpectationVerdict>,
    /// The result of each check over all runs.
    pub checks: Vec<CheckSummary>,
    /// The summary of each metric, in the order of [`metrics::for_protocol`]; `None` if no run has a value for it.
    pub metrics: Vec<(&'static str, Option<Summary>)>,
    /// The summary of each filtered message count, such as `messages(kind = append)`, in the order of [`Plan::slices`].
    pub slices: Vec<Option<Summary>>,
    /// Latencies of the operations of all runs; `None` if none was answered.
    pub operations: Option<OperationLatencies>,
    /// The lowest seed whose run violates a check or an expectation that failed overall.
    pub first_failed_seed: Option<u64>,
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

/// The result of one check over many runs.
#[derive(Clone, PartialEq, Debug)]
pub struct CheckSummary {
    /// The name of the check.
    pub name: &'static str,
    /// Failed if any run failed, otherwise undecided if any run is undecided.
    pub standing: VerdictStatus,
    /// Number of runs with a violation.
    pub failed: u64,
    /// Number of runs in which the check was undecided.
    pub undecided: u64,
    /// Number of runs in which the check was skipped, because the protocol does not guarantee the property under the faults
    /// of that run.
    pub not_judged: u64,
    /// The first seed with a violation.
    pub first_failed_seed: Option<u64>,
    /// The evidence of the first violation. Without violations, the reason given by the first undecided run; if all runs were
    /// skipped, the reason for skipping.
    pub evidence: String,
    /// The 95 % upper confidence bound on the failure rate. `None` unless the check was evaluated and always held.
    pub failures_below: Option<f64>,
}

/// Read access to the result of one seed, whether it is stored as a [`SeedResult`] or as a row of [`super::ResultColumns`].
pub(crate) trait NumberedRun: RunResults {
    fn seed(&self) -> u64;
    fn digest(&self) -> Digest;
    fn checks(&self) -> &[(&'static str, Verdict)];
    /// Returns the metric at this position in [`metrics::for_protocol`].
    fn metric_at(&self, index: usize) -> Option<f64>;
    /// Returns the filtered message count at this position in [`Plan::slices`].
    fn slice_at(&self, index: usize) -> Option<f64>;
    fn stored_latencies(&self) -> &Latencies;
}

impl NumberedRun for SeedResult {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn digest(&self) -> Digest {
        self.digest
    }

    fn checks(&self) -> &[(&'static str, Verdict)] {
        &self.checks
    }

    fn metric_at(&self, index: usize) -> Option<f64> {
        self.metrics[index].1
    }

    fn slice_at(&self, index: usize) -> Option<f64> {
        self.slices[index].1
    }

    fn stored_latencies(&self) -> &Latencies {
        &self.latencies
    }
}

/// Combines the results of consecutive seeds.
///
/// # Panics
/// If there are no results.
pub fn summarise<'p>(plan: &'p Plan, runs: &[SeedResult], rule: StoppingRule) -> MultiRunReport<'p> {
    summarise_runs(plan, runs, rule)
}

pub(super) fn summarise_runs<'p>(plan: &'p Plan, runs: &[impl NumberedRun], rule: StoppingRule) -> MultiRunReport<'p> {
    let first = runs.first().expect("there must be at least one run to summarise");
    let expectations: Vec<_> = plan.expectations.iter().map(|expectation| expectation.judge_many(runs, rule)).collect();
    let checks = summarise_checks(runs);
    // If the scenario only bounds how often a check holds, an individual violation does not fail the scenario.
    let required_checks = || checks.iter().filter(|check| !has_only_rate_expectations(plan, check.name));
    let statuses = expectations.iter().map(|verdict| verdict.standing);
    let verdict = combine_statuses(statuses.chain(required_checks().map(|check| check.standing)));
    let check_failure_seeds = required_checks().filter_map(|check| check.first_failed_seed);
    let failed = expectations.iter().filter(|verdict| verdict.standing == VerdictStatus::Failed);
    let expectation_failure_seeds = failed.filter_map(|verdict| verdict.first_failed).map(|index| runs[index].seed());
    let first_failed_seed = check_failure_seeds.chain(expectation_failure_seeds).min();
    let summarise_slice = |(index, slice): (usize, &MetricRef)| {
        let values = runs.iter().map(|run| run.slice_at(index));
        summarise_values(values, &slice.name, slice.unit)
    };
    let summarise_metric = |(index, metric): (usize, &MetricInfo)| {
        let values = runs.iter().map(|run| run.metric_at(index));
        (metric.name, summarise_values(values, metric.name, Unit::of_metric(metric)))
    };
    let metrics = metrics::for_protocol(plan.protocol.0).enumerate();
    MultiRunReport {
        plan,
        seeds: runs.len() as u64,
        first_seed: first.seed(),
        digest: digest_of_runs(runs),
        verdict,
        checks,
        metrics: metrics.map(summarise_metric).collect(),
        slices: plan.slices.iter().enumerate().map(summarise_slice).collect(),
        operations: OperationLatencies::of(runs),
        first_failed_seed,
        expectations,
    }
}

/// Whether expectations bound how often the check holds, but none requires it to hold in every run.
fn has_only_rate_expectations(plan: &Plan, check: &str) -> bool {
    let claims = plan.expectations.iter().map(|expectation| &expectation.claim);
    let mut claims = claims.filter(|claim| claim.check() == Some(check)).peekable();
    claims.peek().is_some() && claims.all(|claim| !matches!(claim, Claim::Check(_)))
}

pub(crate) fn digest_of_runs(runs: &[impl NumberedRun]) -> Digest {
    combined_digest(runs.iter().map(NumberedRun::digest))
}

/// Hashes a sequence of digests. The result depends on their order and their number.
pub(crate) fn combined_digest(digests: impl ExactSizeIterator<Item = Digest>) -> Digest {
    let add_digest = |state: u128, Digest(digest): Digest| {
        let (high, low) = ((state >> 64) as u64, state as u64);
        let low = mix(low ^ digest as u64, high ^ 0x9e37_79b9_7f4a_7c15);
        let high = mix(high ^ (digest >> 64) as u64, low ^ 0xd1b5_4a32_d192_ed03);
        u128::from(high) << 64 | u128::from(low)
    };
    let count = digests.len() as u128;
    Digest(digests.fold(count, add_digest))
}

/// Summarises a metric over the runs. For a censored metric (the time until an event that may never happen), each missing value
/// counts as infinite.
fn summarise_values(values: impl Iterator<Item = Option<f64>>, name: &str, unit: Unit) -> Option<Summary> {
    let (mut present, mut missing) = (Vec::new(), 0);
    for value in values {
        present.extend(value);
        missing += u64::from(value.is_none());
    }
    Summary::with_censored(&present, if is_censored(name) { missing } else { 0 }, metrics::support(name, unit))
}

impl OperationLatencies {
    fn of(runs: &[impl NumberedRun]) -> Option<OperationLatencies> {
        let pooled = PooledLatencies::of(runs.iter().map(NumberedRun::stored_latencies));
        let estimate = |quantile: Quantile| Some((quantile, pooled.all().quantile(quantile)?, pooled.interval(quantile, 0.95)));
        let quantiles = [Quantile::P50, Quantile::P90, Quantile::P99].into_iter().map(estimate).collect::<Option<Vec<_>>>()?;
        Some(OperationLatencies { answered: pooled.all().count(), quantiles, longest: pooled.all().longest()? })
    }
}

pub(crate) fn summarise_checks(runs: &[impl NumberedRun]) -> Vec<CheckSummary> {
    check_names(runs).into_iter().map(|name| summarise_check(runs, name)).collect()
}

/// The names of the checks that appear in any run. Some checks are reported only by runs in which they failed.
fn check_names(runs: &[impl NumberedRun]) -> Vec<&'static str> {
    let mut names: Vec<&'static str> = Vec::new();
    for (name, _) in runs.iter().flat_map(NumberedRun::checks) {
        if !names.contains(name) {
            names.push(name);
        }
    }
    names
}

/// Combines the verdicts of all runs on one check. Runs that do not report the check passed it.
fn summarise_check(runs: &[impl NumberedRun], name: &'static str) -> CheckSummary {
    let verdicts: Vec<(u64, &Verdict)> = runs.iter().map(|run| (run.seed(), run.check(name).unwrap_or(&Verdict::Ok))).collect();
    let select = |is_wanted: &dyn Fn(&Verdict) -> bool| -> Vec<(u64, &Verdict)> {
        verdicts.iter().copied().filter(|(_, verdict)| is_wanted(verdict)).collect()
    };
    let failed = select(&|verdict| status_of_check(verdict) == VerdictStatus::Failed);
    let undecided = select(&|verdict| status_of_check(verdict) == VerdictStatus::Undecided);
    let not_judged = select(&|verdict| matches!(verdict, Verdict::NotJudged(_)));
    let judged_runs = (runs.len() - not_judged.len()) as u64;
    let evidence_run = failed.first().or(undecided.first()).or(not_judged.first().filter(|_| judged_runs == 0));
    CheckSummary {
        name,
        standing: combine_statuses(verdicts.iter().map(|(_, verdict)| status_of_check(verdict))),
        failed: failed.len() as u64,
        undecided: undecided.len() as u64,
        not_judged: not_judged.len() as u64,
        first_failed_seed: failed.first().map(|(seed, _)| *seed),
        evidence: evidence_run.map_or_else(String::new, |(_, verdict)| verdict.evidence().to_string()),
        failures_below: (failed.is_empty() && undecided.is_empty() && judged_runs > 0).then(|| failure_rate_bound(judged_runs)),
    }
}

/// The one-sided 95 % Clopper-Pearson upper bound on the probability of an event that never occurred in `runs` runs.
/// Approximately 3 / `runs` (the rule of three).
fn failure_rate_bound(runs: u64) -> f64 {
    -libm::expm1(libm::log(0.05) / runs as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(seed: u64, digest: u128, checks: &[(&'static str, Verdict)]) -> SeedResult {
        SeedResult {
            seed,
            digest: Digest(digest),
            verdict: VerdictStatus::Held,
            checks: checks.to_vec(),
            metrics: Vec::new(),
            slices: Vec::new(),
            latencies: Latencies::default(),
        }
    }

    #[test]
    fn the_failure_rate_bound_follows_the_rule_of_three() {
        for (runs, bound) in [(1, 0.95), (2, 0.776_393), (10, 0.258_866), (1_000, 0.002_991_2)] {
            assert!((failure_rate_bound(runs) - bound).abs() < 1e-6, "{runs}: {}", failure_rate_bound(runs));
        }
    }

    #[test]
    fn checks_reported_by_a_single_run_are_included() {
        let broken = ("rare", Verdict::Violation("evidence".to_string()));
        let runs = [run(3, 0, &[("usual", Verdict::Ok)]), run(4, 0, &[("usual", Verdict::Ok), broken])];
        let summaries = summarise_checks(&runs);
        let summaries: Vec<_> = summaries.iter().map(|check| (check.name, check.failed, check.first_failed_seed)).collect();
        assert_eq!(summaries, [("usual", 0, None), ("rare", 1, Some(4))]);
    }

    #[test]
    fn the_combined_digest_depends_on_order_and_number() {
        let combine = |digests: &[u128]| digest_of_runs(&digests.iter().map(|digest| run(0, *digest, &[])).collect::<Vec<_>>());
        let digests = [&[1, 2][..], &[2, 1], &[1], &[1, 2, 0], &[1 << 64, 2]].map(combine);
        for (index, digest) in digests.iter().enumerate() {
            assert!(!digests[..index].contains(digest), "{digest}");
        }
    }
}
