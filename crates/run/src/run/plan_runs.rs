//! Summarises all metrics over any number of seeds of one plan, in bounded memory. Exact quantiles, confidence intervals and the
//! combined digest need several passes, so their inputs are kept in columns.

use super::multi_run::combined_digest_of;
use super::parts::metric_and_part;
use super::wanted::WantedMetrics;
use super::{DiagnosisTally, MarkTally, OperationLatencies, RunSummary};
use crate::estimate::columns::{Column, MetricColumn, SpillFile};
use crate::estimate::{Coverage, Distribution, Measure};
use crate::judge::{NO_IO, RunSet};
use crate::value::RunRow;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::outcome::Digest;
use quorate_harness::hosted::intern;
use quorate_scenario::expect::{MetricRef, RunResults, Statistic, StoppingRule};
use quorate_scenario::metrics;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, LatencyScope, Summary};
use std::io;
use std::sync::Arc;

/// Collects the results of consecutive seeds of one plan.
pub struct PlanRuns<'p> {
    plan: &'p Plan,
    /// Its measures are the derived metrics, whose readings may differ from their listed values.
    runs: RunSet<'p>,
    digests: Column<Digest>,
    /// The metrics, followed by the plan's slices.
    metrics: Vec<(MetricRef, MetricColumn)>,
    /// The metrics of parts, in the order of their first appearance, and the position of each. A column omits the runs without a value.
    parts: Vec<(MetricRef, MetricColumn)>,
    part_positions: ChunkMap<&'static str, usize>,
    /// Counts only the runs that have a note on the metric. The column has what the unfinished ones exceed.
    qualified: ChunkMap<Arc<str>, (Coverage, MetricColumn)>,
    of_answers: ChunkSet<Arc<str>>,
}

impl<'p> PlanRuns<'p> {
    /// Keeps about `memory_bytes` of results in memory and writes the rest to `file`. The summary does not depend on the budget,
    /// and the file is not used until the budget is spent.
    pub fn new(plan: &'p Plan, memory_bytes: usize, file: impl SpillFile + 'static) -> PlanRuns<'p> {
        let mut runs = RunSet::new(&plan.expectations, memory_bytes, Box::new(file));
        runs.pool_latencies();
        for metric in plan.slices.iter().filter(|metric| metric.is_derived()) {
            runs.add_measure(Measure::of_metric(Statistic::Mean, metric));
        }
        let metrics = metrics::for_protocol(plan.protocol.0).map(MetricRef::of).chain(plan.slices.iter().cloned());
        PlanRuns {
            plan,
            runs,
            digests: Column::new(),
            metrics: metrics.map(|metric| (metric, MetricColumn::new())).collect(),
            parts: Vec::new(),
            part_positions: ChunkMap::new(),
            qualified: ChunkMap::new(),
            of_answers: ChunkSet::new(),
        }
    }

    /// Expects runs that have only these metrics. The summary lacks the others.
    #[must_use]
    pub fn with_metrics(mut self, wanted: &WantedMetrics) -> PlanRuns<'p> {
        assert!(self.runs.count == 0, "the metrics must be chosen before the first run");
        let slices = self.metrics.split_off(self.metrics.len() - self.plan.slices.len());
        let kept = self.metrics.into_iter().enumerate().filter(|(index, _)| wanted.includes(*index));
        self.metrics = kept.map(|(_, metric)| metric).chain(slices).collect();
        self
    }

    /// Adds the result of the next seed. After an error of the file, the collection must be discarded.
    pub fn add_run(&mut self, run: &RunRow) -> io::Result<()> {
        self.runs.add_run(run)?;
        let store = &mut self.runs.store;
        for ((_, column), value) in self.metrics.iter_mut().zip(run.values()) {
            column.push(value, store)?;
        }
        for (name, value) in run.slices.iter().skip(self.plan.slices.len()).filter(|(_, value)| value.is_some()) {
            if !self.part_positions.contains_key(&**name)
                && let Some((metric, _)) = metric_and_part(self.plan, name)
            {
                let name = intern(name);
                self.part_positions.insert(name, self.parts.len());
                self.parts.push((MetricRef::named(name, metric), MetricColumn::new()));
            }
            if let Some(position) = self.part_positions.get(&**name) {
                self.parts[*position].1.push(*value, store)?;
            }
        }
        for name in ChunkSet::from_iter(run.notes.noted_metrics()) {
            let (coverage, bounds) =
                self.qualified.entry(name.clone()).or_insert_with(|| (Coverage::default(), MetricColumn::new()));
            if let Some(value) = run.notes.unfinished(name) {
                coverage.add_run(Some(value));
                bounds.push(value.exceeds, store)?;
            }
            coverage.notes.add_value(run.notes.notes_of(name));
        }
        for (name, _) in &run.notes.values {
            if !self.of_answers.contains(name) && run.notes.lists_only_answers(name, run.metric(name)) {
                self.of_answers.insert(name.clone());
            }
        }
        self.digests.push(run.digest, store)
    }

    /// The digest of one run, which must have been added.
    pub fn digest_of(&self, seed: u64) -> io::Result<Digest> {
        let store = &self.runs.store;
        let digest = store.read(|| self.digests.iter(store).nth((seed - self.runs.first_seed) as usize))?;
        Ok(*digest.expect("the seed must have been added"))
    }

    /// Combines the results so far, of which there must be at least one.
    pub fn summarise(&self, rule: StoppingRule) -> io::Result<RunSummary<'p>> {
        let (plan, store, seeds) = (self.plan, &self.runs.store, self.runs.count);
        assert!(seeds > 0, "there must be at least one run to summarise");
        // The few requests of a shrunk or recorded run cannot be expected to reach every assertion.
        let judgement = self.runs.judge(rule, !plan.has_only_listed_requests())?;
        let summary_of = |(metric, column): &(MetricRef, MetricColumn)| {
            let noted = self.qualified.get(&metric.name).filter(|_| metric.meaning.is_wait);
            let (numbers, unfinished) = (column.iter(store).flatten(), noted.map_or(0, |(coverage, _)| coverage.never));
            Summary::in_passes(numbers.clone(), numbers.count() as u64, unfinished, metric.support())
        };
        let mut summaries = store.read(|| Vec::from_iter(self.metrics.iter().map(summary_of)))?.into_iter();
        let names = self.metrics[..self.metrics.len() - plan.slices.len()].iter().map(|(metric, _)| intern(&metric.name));
        let mut metrics = Vec::from_iter(names.zip(&mut summaries));
        store.read(|| metrics.extend(self.parts.iter().map(|part| (intern(&part.0.name), summary_of(part)))))?;
        let operations = OperationLatencies::of_set(&self.runs, LatencyScope::Run)?;
        let window_latencies = match plan.window_margins() {
            Some(_) => OperationLatencies::of_set(&self.runs, LatencyScope::Window)?,
            None => operations.clone(),
        };
        let mut distributions = store.read(|| self.qualified_distributions())?;
        distributions.extend(self.runs.distributions()?);
        distributions.retain(|distribution| !distribution.remark().is_empty());
        let summary = RunSummary {
            plan,
            judgement,
            digest: store.read(|| combined_digest_of(seeds, self.digests.iter(store).map(|digest| *digest)))?,
            metrics,
            slices: summaries.collect(),
            operations,
            window_latencies,
            distributions,
            of_answers: self.of_answers.clone(),
            marks: MarkTally::default(),
            diagnoses: DiagnosisTally::default(),
            drawn: Vec::new(),
        };
        // A scenario that expects nothing only measures.
        Ok(if plan.expectations.is_empty() { summary } else { summary.into_test() })
    }

    /// Leaves out the derived metrics, and the checks.
    fn qualified_distributions(&self) -> Vec<Distribution> {
        let (shared, unnoted) = (self.runs.shared(), (Coverage::default(), MetricColumn::new()));
        let distribution = |(metric, column): &(MetricRef, MetricColumn)| {
            let noted = self.qualified.get(&metric.name);
            if noted.is_none() && !shared.repetitions.affect(&metric.name) || metric.is_derived() || metric.check().is_some() {
                return None;
            }
            let (coverage, bounds) = noted.unwrap_or(&unnoted);
            let mut coverage = coverage.clone();
            let [numbers, bounds] = [column, bounds].map(|column| column.iter(&self.runs.store).flatten());
            coverage.runs = self.runs.count;
            coverage.undefined = coverage.runs - coverage.never - numbers.clone().count() as u64;
            let measure = Measure::of_metric(Statistic::Mean, metric);
            let distribution = measure.distribution(numbers, bounds, &coverage, shared);
            (noted.is_some() || distribution.is_biased()).then_some(distribution)
        };
        self.metrics.iter().filter_map(distribution).collect()
    }
}

impl OperationLatencies {
    /// `None` unless the set pools latencies, and an operation of the scope was answered.
    pub fn of_set(runs: &RunSet<'_>, scope: LatencyScope) -> io::Result<Option<OperationLatencies>> {
        let shared = runs.shared();
        let runs = shared.latencies.into_iter().flat_map(|column| column.iter(shared.store));
        shared.store.read(|| OperationLatencies::of(runs.map(|run| Latencies::select(run, scope))))
    }
}

impl<'p> RunSummary<'p> {
    /// Summarises runs that are in memory already, of which there must be at least one.
    pub fn of(plan: &'p Plan, runs: &[RunRow], rule: StoppingRule) -> RunSummary<'p> {
        let mut all = PlanRuns::new(plan, usize::MAX, io::empty());
        runs.iter().try_for_each(|run| all.add_run(run)).and_then(|()| all.summarise(rule)).expect(NO_IO)
    }
}
