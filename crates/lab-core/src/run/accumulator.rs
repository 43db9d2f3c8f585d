//! Summarises any number of seeds in bounded memory. Checks and the verdicts on single runs are counted as the results arrive.
//! Exact quantiles, confidence intervals and the combined digest need several passes, so their inputs are kept in columns.

use super::check_tally::CheckTallies;
use super::columns::{Column, ColumnStore, MetricColumn, SpillFile};
use super::multi_run::{combined_digest_of, overall_verdict, summarise_values};
use super::parts::metric_and_part;
use super::{MultiRunReport, OperationLatencies, SeedResult, add_latency_remarks};
use crate::expect::{ExpectationTally, StoppingRule};
use crate::metrics::{self, Unit};
use crate::plan::Plan;
use crate::statistics::{Latencies, LatencyScope};
use quorate_engine::collections::ChunkMap;
use quorate_engine::outcome::Digest;
use quorate_harness::hosted::intern;
use std::io;

/// Collects the results of consecutive seeds of one plan.
pub struct RunAccumulator<'p> {
    plan: &'p Plan,
    first_seed: u64,
    seeds: u64,
    expectations: Vec<ExpectationTally<'p>>,
    checks: CheckTallies,
    store: ColumnStore,
    digests: Column<Digest>,
    /// The metrics, followed by the filtered message counts.
    metrics: Vec<(&'p str, Unit, MetricColumn)>,
    /// The metrics of parts, in the order of their first appearance, and the position of each. A column omits the runs without a value.
    parts: Vec<(&'static str, Unit, MetricColumn)>,
    part_positions: ChunkMap<&'static str, usize>,
    latencies: Column<Latencies>,
}

impl<'p> RunAccumulator<'p> {
    /// Keeps about `memory_bytes` of results in memory and writes the rest to `file`. The report does not depend on the budget,
    /// and the file is not used until the budget is spent.
    pub fn new(plan: &'p Plan, memory_bytes: usize, file: impl SpillFile + 'static) -> RunAccumulator<'p> {
        let metrics = metrics::for_protocol(plan.protocol.0).map(|metric| (metric.name, Unit::of_metric(metric)));
        let slices = plan.slices.iter().map(|slice| (&*slice.name, slice.unit));
        RunAccumulator {
            plan,
            first_seed: 0,
            seeds: 0,
            expectations: plan.expectations.iter().map(ExpectationTally::new).collect(),
            checks: CheckTallies::default(),
            store: ColumnStore::new(memory_bytes, Box::new(file)),
            digests: Column::new(),
            metrics: metrics.chain(slices).map(|(name, unit)| (name, unit, MetricColumn::new())).collect(),
            parts: Vec::new(),
            part_positions: ChunkMap::new(),
            latencies: Column::new(),
        }
    }

    /// Adds the result of the next seed.
    ///
    /// # Errors
    /// If the file cannot be written. The accumulator must then be discarded.
    pub fn add_run(&mut self, mut run: SeedResult) -> io::Result<()> {
        if self.seeds == 0 {
            self.first_seed = run.seed;
        }
        self.seeds += 1;
        self.expectations.iter_mut().for_each(|tally| tally.add_run(&run));
        self.checks.add_run(&run);
        let values = run.metrics.iter().map(|(_, value)| *value).chain(run.slices.iter().map(|(_, value)| *value));
        for ((_, _, column), value) in self.metrics.iter_mut().zip(values) {
            column.push(value, &mut self.store)?;
        }
        for (name, value) in run.slices.iter().skip(self.plan.slices.len()).filter(|(_, value)| value.is_some()) {
            if !self.part_positions.contains_key(&**name)
                && let Some((metric, _)) = metric_and_part(self.plan, name)
            {
                let name = intern(name);
                self.part_positions.insert(name, self.parts.len());
                self.parts.push((name, Unit::of_metric(metric), MetricColumn::new()));
            }
            if let Some(position) = self.part_positions.get(&**name) {
                self.parts[*position].2.push(*value, &mut self.store)?;
            }
        }
        self.digests.push(run.digest, &mut self.store)?;
        self.latencies.push(run.take_latencies(), &mut self.store)
    }

    /// Returns the digest of one run.
    ///
    /// # Errors
    /// If the file cannot be read.
    ///
    /// # Panics
    /// If the seed was not added.
    pub fn digest_of(&self, seed: u64) -> io::Result<Digest> {
        let digest = self.store.read(|| self.digests.iter(&self.store).nth((seed - self.first_seed) as usize))?;
        Ok(*digest.expect("the seed must have been added"))
    }

    /// Combines the results so far.
    ///
    /// # Errors
    /// If the file cannot be read.
    ///
    /// # Panics
    /// If there are no results.
    pub fn summarise(&self, rule: StoppingRule) -> io::Result<MultiRunReport<'p>> {
        assert!(self.seeds > 0, "there must be at least one run to summarise");
        self.store.read(|| self.report(rule))
    }

    fn report(&self, rule: StoppingRule) -> MultiRunReport<'p> {
        let RunAccumulator { plan, first_seed, seeds, ref store, .. } = *self;
        let unmeasured = MetricColumn::missing(seeds as usize);
        let values_of = |name: &str| {
            let metric = self.metrics.iter().find(|(metric, ..)| *metric == name);
            metric.map_or(&unmeasured, |(.., column)| column).iter(store)
        };
        let latencies = self.latencies.iter(store);
        let expectations: Vec<_> = self
            .expectations
            .iter()
            .map(|tally| tally.verdict(|metric| values_of(&metric.name), latencies.clone(), rule))
            .collect();
        // The few requests of a shrunk or recorded run cannot be expected to reach every assertion.
        let checks = if plan.has_only_listed_requests() { self.checks.summaries() } else { self.checks.final_summaries() };
        let (verdict, first_failed_seed) =
            overall_verdict(&plan.expectations, |index| first_seed + index as u64, &expectations, &checks);
        let mut summaries = self.metrics.iter().map(|(name, unit, column)| summarise_values(column.iter(store), name, *unit));
        let mut report = MultiRunReport {
            plan,
            seeds,
            first_seed,
            digest: combined_digest_of(seeds, self.digests.iter(store).map(|digest| *digest)),
            verdict,
            expectations,
            checks,
            metrics: metrics::for_protocol(plan.protocol.0).map(|metric| metric.name).zip(&mut summaries).collect(),
            slices: summaries.collect(),
            operations: OperationLatencies::of(latencies.clone()),
            first_failed_seed,
        };
        let parts = self.parts.iter().map(|(name, unit, column)| (*name, summarise_values(column.iter(store), name, *unit)));
        report.metrics.extend(parts);
        if plan.window_margins().is_some()
            && let Some(window) = OperationLatencies::of(latencies.map(|run| LatencyScope::Window.select(run)))
        {
            report.add_window_latencies(&window);
        }
        add_latency_remarks(plan, LatencyScope::ALL.map(|scope| report.unanswered_in(scope)), &mut report.expectations);
        report
    }
}
