//! Judges runs whose plan is no longer at hand, such as the rows of a sweep. It feeds the same tallies as
//! [`super::RunAccumulator`], so both give the same verdicts.

use super::check_tally::CheckTallies;
use super::columns::{Column, ColumnStore, MetricColumn, SpillFile};
use super::multi_run::{has_only_rate_expectations, overall_verdict};
use super::{CheckSummary, OperationLatencies, SeedResult};
use crate::expect::{Claim, Comparison, Expectation, ExpectationTally, ExpectationVerdict, MetricRef, RunResults};
use crate::expect::{StoppingRule, Subject, VerdictStatus};
use crate::statistics::{Latencies, LatencyScope};
use std::io;

pub(crate) struct StoredRuns<'e> {
    expectations: &'e [Expectation],
    tallies: Vec<ExpectationTally<'e>>,
    checks: CheckTallies,
    store: ColumnStore,
    /// The values of the metrics over which an expectation takes a statistic.
    metrics: Vec<(&'e str, MetricColumn)>,
    /// `None` unless the latencies are pooled.
    latencies: Option<Column<Latencies>>,
    /// Whether further runs may follow, so that an assertion which these have not reached is no failure.
    pub(crate) is_sample: bool,
}

pub(crate) struct Judgement {
    pub(crate) verdict: VerdictStatus,
    pub(crate) expectations: Vec<ExpectationVerdict>,
    /// The checks that must hold in every run.
    pub(crate) checks: Vec<CheckSummary>,
    /// Those of `checks` that count as held although a run violated them.
    pub(crate) anomalies: Vec<&'static str>,
    pub(crate) window_latencies: Option<OperationLatencies>,
}

impl<'e> StoredRuns<'e> {
    pub(crate) fn new(expectations: &'e [Expectation], memory_bytes: usize, file: Box<dyn SpillFile>) -> StoredRuns<'e> {
        let mut metrics: Vec<(&str, MetricColumn)> = Vec::new();
        for expectation in expectations {
            if let Claim::Compare(Comparison { subject: Subject::Statistic(_, metric), .. }) = &expectation.claim
                && !metrics.iter().any(|(name, _)| **name == *metric.name)
            {
                metrics.push((&metric.name, MetricColumn::new()));
            }
        }
        StoredRuns {
            expectations,
            tallies: expectations.iter().map(ExpectationTally::new).collect(),
            checks: CheckTallies::default(),
            store: ColumnStore::new(memory_bytes, file),
            metrics,
            latencies: expectations.iter().any(|expectation| expectation.claim.pools_latencies()).then(Column::new),
            is_sample: false,
        }
    }

    /// Pools the latencies of the runs that follow, even if no expectation does.
    pub(crate) fn pool_latencies(&mut self) {
        self.latencies.get_or_insert_with(Column::new);
    }

    /// Adds the run of the next seed.
    pub(crate) fn add_run(&mut self, run: &SeedResult) -> io::Result<()> {
        self.tallies.iter_mut().for_each(|tally| tally.add_run(run));
        self.checks.add_run(run);
        for (name, column) in &mut self.metrics {
            column.push(run.metric(name), &mut self.store)?;
        }
        self.latencies.iter_mut().try_for_each(|column| column.push(run.clone_latencies(), &mut self.store))
    }

    pub(crate) fn judge(&self, first_seed: u64) -> io::Result<Judgement> {
        let StoredRuns { expectations, store, .. } = self;
        let values_of = |metric: &MetricRef| {
            let found = self.metrics.iter().find(|(name, _)| **name == *metric.name);
            found.expect("every metric of a statistic has a column").1.iter(store)
        };
        let latencies = self.latencies.iter().flat_map(|column| column.iter(store));
        let judge = |tally: &ExpectationTally<'_>| tally.verdict(values_of, latencies.clone(), StoppingRule::FixedSample);
        let verdicts: Vec<ExpectationVerdict> = store.read(|| self.tallies.iter().map(judge).collect())?;
        let window_latencies = store.read(|| OperationLatencies::of(latencies.map(|run| LatencyScope::Window.select(run))))?;
        let mut checks = if self.is_sample { self.checks.summaries() } else { self.checks.final_summaries() };
        let (verdict, _) = overall_verdict(expectations, |index| first_seed + index as u64, &verdicts, &checks);
        checks.retain(|check| !has_only_rate_expectations(expectations, check.name));
        let held = checks.iter().filter(|check| check.standing == VerdictStatus::Held);
        let anomalies = held.map(|check| check.name).filter(|check| self.checks.is_unpromised(check)).collect();
        Ok(Judgement { verdict, expectations: verdicts, checks, anomalies, window_latencies })
    }
}
