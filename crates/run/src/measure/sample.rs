//! Collects the values of one measure over runs that arrive one at a time, and estimates its statistic.

use super::columns::{Column, ColumnStore, MetricColumn};
use super::coverage::Coverage;
use super::estimate::{Distribution, Estimate, Statistics};
use super::phase::Repetitions;
use super::{Caveats, Measure, RunRow, Unanswered};
use quorate_scenario::expect::{Aggregate, Estimator, EventCounts, Rigour, RunResults, Statistic, Term};
use quorate_scenario::reading::Reading;
use quorate_scenario::statistics::{Interval, Latencies, MeanMethod, MergedLatencies, Quantile, Support};
use std::io;
use std::iter::repeat_n;

/// What all samples of a set of runs share. Read it only within [`ColumnStore::read`].
#[derive(Clone, Copy)]
pub(crate) struct Shared<'s> {
    pub(crate) store: &'s ColumnStore,
    pub(crate) latencies: Option<&'s Column<Latencies>>,
    pub(crate) caveats: &'s Caveats,
    pub(crate) repetitions: &'s Repetitions,
}

pub struct Sample {
    pub(crate) measure: Measure,
    /// The number of each run that has one.
    pub(super) numbers: MetricColumn,
    /// What each unfinished run exceeds.
    bounds: MetricColumn,
    coverage: Coverage,
    /// The runs that are unfinished only by the declaration of the metric, because they have no notes.
    presumed_never: u64,
    events: EventCounts,
    /// For a latency, the sum of each metric that counts operations.
    operations: Vec<(&'static str, f64)>,
    /// One for each of the measure's parts.
    pub(super) parts: Vec<Sample>,
}

impl Sample {
    pub(crate) fn new(measure: Measure) -> Sample {
        Sample {
            numbers: MetricColumn::new(),
            bounds: MetricColumn::new(),
            coverage: Coverage::default(),
            presumed_never: 0,
            events: EventCounts::default(),
            operations: measure.latency_scope.into_iter().flat_map(Unanswered::metrics_behind).map(|name| (name, 0.0)).collect(),
            parts: measure.parts.iter().map(|(_, part)| Sample::new(part.clone())).collect(),
            measure,
        }
    }

    pub(crate) fn add_run(&mut self, run: &RunRow, store: &mut ColumnStore) -> io::Result<()> {
        if !self.parts.is_empty() {
            return self.parts.iter_mut().try_for_each(|part| part.add_run(run, store));
        }
        let reading = self.count(run);
        if self.measure.aggregate == Aggregate::EventRate && reading.number().is_some() {
            self.events.add_run(&self.measure.inputs[0].name, run);
        }
        for (name, total) in &mut self.operations {
            *total += run.metric(name).unwrap_or(0.0);
        }
        if let Reading::Never(exceeded) = reading {
            self.bounds.push(exceeded, store)?;
        }
        self.numbers.push(reading.number(), store)
    }

    /// Returns the reading that enters the statistic.
    fn count(&mut self, run: &RunRow) -> Reading {
        let (measure, coverage) = (&self.measure, &mut self.coverage);
        let mut reading = measure.read(run);
        if measure.formula.is_condition && reading.is_never() {
            coverage.undecided += 1;
            reading = Reading::Number(0.0);
        } else if (measure.compares || run.notes.noted_metrics().next().is_some()) && reading.number().is_some() {
            let sources = || measure.sources.iter().filter(|source| source.check().is_none()).map(|source| run.reading(source));
            let is_unfinished = sources().any(Reading::is_never);
            coverage.compared_never += u64::from(is_unfinished);
            coverage.incomplete += u64::from(!is_unfinished && sources().any(|source| source.number().is_none()));
        }
        coverage.add_run(reading);
        self.presumed_never += u64::from(reading.is_never() && run.notes.are_unknown);
        if !run.notes.omissions.is_empty() {
            coverage.add_omissions(measure.sources.iter().flat_map(|source| run.notes.omissions_of(&source.name)));
        }
        reading
    }

    pub(crate) fn coverage(&self) -> Coverage {
        if let Some(mut part) = self.parts.iter().map(Sample::coverage).max_by_key(|part| (part.never, part.undefined)) {
            // What a part exceeds says nothing about a difference or a quotient.
            part.exceeded = None;
            return part;
        }
        let mut coverage = self.coverage;
        // If no run of an earlier release has a value, the protocol may have nothing to wait for.
        if self.presumed_never == coverage.runs {
            (coverage.never, coverage.undefined) = (0, coverage.runs);
        }
        let total_of = |name: &str| self.operations.iter().find(|(known, _)| *known == name).map_or(0.0, |(_, total)| *total);
        self.measure.latency_scope.into_iter().for_each(|scope| coverage.add_operations(scope, total_of));
        // A bound counts the unanswered operations, so it omits none.
        coverage.unanswered.take_if(|_| self.measure.is_bounded);
        coverage
    }

    pub(crate) fn estimate(&self, shared: Shared<'_>) -> Estimate {
        let (statistics, coverage) = (self.unified(shared), self.coverage());
        let values = self.numbers.iter(shared.store).chain(self.bounds.iter(shared.store)).flatten();
        let mut estimate = self.measure.to_estimate(self.measure.statistic(), statistics, coverage, shared);
        self.measure.raise_bound(&mut estimate, self.measure.statistic(), values);
        estimate
    }

    /// Like [`Sample::estimate`], if the caller has computed the statistic.
    pub(crate) fn with_statistics(&self, statistics: Statistics, shared: Shared<'_>) -> Estimate {
        self.measure.to_estimate(self.measure.statistic(), statistics, self.coverage(), shared)
    }

    pub(crate) fn distribution(&self, shared: Shared<'_>) -> Distribution {
        let [numbers, bounds] = [&self.numbers, &self.bounds].map(|column| column.iter(shared.store).flatten());
        self.measure.distribution(numbers, bounds, self.coverage(), shared)
    }

    fn unified(&self, shared: Shared<'_>) -> Statistics {
        let numbers = self.numbers.iter(shared.store).flatten();
        match self.measure.aggregate {
            Aggregate::Statistic(_) | Aggregate::Share => self.measure.rank(self.measure.statistic(), numbers, &self.coverage()),
            Aggregate::Combined => self.combine(|index| self.parts[index].unified(shared)),
            _ if numbers.count() == 0 => {
                Statistics { value: (self.coverage().never > 0).then_some(f64::INFINITY), ..Statistics::default() }
            }
            _ => self.pool(shared, Rigour::REPORTED.level),
        }
    }

    /// Estimates a quantile of the operations of all runs, or a rate of their events.
    pub(super) fn pool(&self, shared: Shared<'_>, level: f64) -> Statistics {
        let (value, interval) = match self.measure.aggregate {
            Aggregate::Pooled(quantile, scope) => {
                let runs = shared.latencies.into_iter().flat_map(|column| column.iter(shared.store)).map(|run| scope.select(run));
                let merged = MergedLatencies::of(runs.clone());
                (merged.all.quantile(quantile), merged.interval(runs, quantile, level))
            }
            _ => {
                let (rate, interval) = self.events.estimate(level);
                (Some(rate), interval)
            }
        };
        let interval = Some(interval).filter(|interval| *interval != Interval::UNBOUNDED);
        Statistics { value, interval, count: self.coverage.runs, ..Statistics::default() }
    }

    /// Evaluates an expression over the statistics of its parts, which has no interval.
    pub(super) fn combine(&self, statistics_of_part: impl Fn(usize) -> Statistics) -> Statistics {
        let part_of = |term: &Term| self.measure.parts.iter().position(|(known, _)| known == term);
        let value = self.measure.formula.evaluate_with_infinity(&mut |term| statistics_of_part(part_of(term)?).value);
        Statistics { value, count: self.coverage().runs, ..Statistics::default() }
    }
}

impl Measure {
    /// The one estimator of a statistic over runs. Each clone of `values` is one pass.
    pub(super) fn statistics(
        &self,
        statistic: Statistic,
        values: impl Iterator<Item = f64> + Clone,
        rigour: Rigour,
    ) -> Statistics {
        if values.clone().next().is_none() {
            return Statistics::default();
        }
        let (estimator, support) = (Estimator::new(values, self.support()), self.support());
        let ((value, interval), moments) = (estimator.estimate(statistic, rigour), estimator.moments);
        let interval = interval.filter(|interval| *interval != Interval::UNBOUNDED);
        let statistics = Statistics { value: Some(value), interval, count: moments.count, ..Statistics::default() };
        if statistic != Statistic::Mean {
            return statistics;
        }
        let method = moments.method(support);
        // Hoeffding's interval around equal shares would suggest a variation that no run showed.
        let is_constant_share = support == Support::Share && method == Some(MeanMethod::EqualValues) && !rigour.is_decisive;
        Statistics {
            value: Some(moments.mean),
            interval: interval.filter(|_| !is_constant_share),
            method,
            // A condition that held in no run may still be rare, and the interval says how rare.
            is_constant: moments.count > 1 && moments.all_equal() && self.aggregate != Aggregate::Share,
            standard_error: moments.standard_deviation().map(|deviation| deviation / libm::sqrt(moments.count as f64)),
            is_proportion: support == Support::Share && moments.is_binary && moments.count > 1,
            ..statistics
        }
    }

    /// Ranks the unfinished runs above `numbers`. A mean or a deviation cannot, and leaves them out unless there are no others.
    fn rank(&self, statistic: Statistic, numbers: impl Iterator<Item = f64> + Clone, coverage: &Coverage) -> Statistics {
        let is_counted = statistic.is_rank() || coverage.never + coverage.undefined == coverage.runs;
        let unfinished = repeat_n(f64::INFINITY, if is_counted { coverage.never as usize } else { 0 });
        let statistics = self.statistics(statistic, numbers.chain(unfinished), Rigour::REPORTED);
        Statistics { interval: statistics.interval.filter(|_| statistics.value != Some(f64::INFINITY)), ..statistics }
    }

    fn to_estimate(&self, statistic: Statistic, statistics: Statistics, mut coverage: Coverage, shared: Shared<'_>) -> Estimate {
        let faults = statistics.value.and_then(|value| shared.repetitions.bias(self, statistic, value));
        coverage.biased = faults.map(|faults| (faults, coverage.runs));
        Estimate {
            statistics,
            coverage,
            caveats: shared.caveats.concerning(self.concern()),
            is_ranked: coverage.never == 0 || self.statistic().is_rank() && !matches!(self.aggregate, Aggregate::Pooled(..)),
            unit: self.unit,
            period: self.period_suffix(),
            support: self.range(),
            direction: self.formula.direction(),
        }
    }

    /// A rank that falls on an unfinished run exceeds that rank among `values`: the numbers, and what the unfinished runs exceed.
    fn raise_bound(&self, estimate: &mut Estimate, statistic: Statistic, values: impl Iterator<Item = f64> + Clone) {
        if matches!(estimate.reading(), Reading::Never(Some(_))) && statistic.is_rank() {
            estimate.coverage.exceeded = self.statistics(statistic, values, Rigour::REPORTED).value;
        }
    }

    /// The usual statistics of some runs, whatever the measure's own. `bounds` are what the unfinished ones exceed.
    pub(crate) fn distribution<I: Iterator<Item = f64> + Clone>(
        &self,
        numbers: I,
        bounds: I,
        coverage: Coverage,
        shared: Shared<'_>,
    ) -> Distribution {
        let estimate = |statistic: Statistic| {
            let statistics = self.rank(statistic, numbers.clone(), &coverage);
            let mut estimate = self.to_estimate(statistic, statistics, coverage, shared);
            estimate.is_ranked = coverage.never == 0 || statistic.is_rank();
            self.raise_bound(&mut estimate, statistic, numbers.clone().chain(bounds.clone()));
            estimate
        };
        let [p50, p90, p99] = [Quantile::P50, Quantile::P90, Quantile::P99].map(Statistic::Quantile);
        let ranks = [Statistic::Min, p50, p90, p99, Statistic::Max].map(estimate);
        Distribution { name: self.formula.text.clone(), mean: estimate(Statistic::Mean), ranks }
    }
}
