//! The one estimator. A [`Sample`] collects the values of a measure over runs that arrive one at a time, and gives its statistic to
//! bounds, tables, figures, comparisons and searches.

use super::Measure;
use super::columns::{Column, ColumnStore, MetricColumn};
use super::coverage::Coverage;
use super::phase::Repetitions;
use super::result::{Distribution, Estimate, Statistics};
use crate::value::{Caveats, RunRow, Unanswered};
use quorate_scenario::expect::{Aggregate, EventCounts, RunResults, Statistic, Term};
use quorate_scenario::metrics::{Range, Value};
use quorate_scenario::statistics::{
    ConfidenceSequence, End, Estimator, Interval, Latencies, MeanMethod, MergedLatencies, Moments, Quantile, Rigour, Support,
    share_interval,
};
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

pub(crate) struct Sample {
    pub(crate) measure: Measure,
    /// The number of each run that has one.
    numbers: MetricColumn,
    /// What each unfinished run exceeds.
    exceeded: MetricColumn,
    /// The low and the high ends of the ranges, if a bound judges them.
    ends: [MetricColumn; 2],
    coverage: Coverage,
    pub(crate) events: EventCounts,
    /// For a latency, the sum of each metric that counts operations.
    operations: Vec<(&'static str, f64)>,
    /// One for each of the measure's parts.
    parts: Vec<Sample>,
}

impl Sample {
    pub(crate) fn new(measure: Measure) -> Sample {
        Sample {
            numbers: MetricColumn::new(),
            exceeded: MetricColumn::new(),
            ends: [MetricColumn::new(), MetricColumn::new()],
            coverage: Coverage::default(),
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
        let value = self.count(run);
        let number = value.and_then(Value::number);
        if self.measure.aggregate == Aggregate::EventRate {
            self.events.add_run(&self.measure.inputs[0].name, run);
        }
        for (name, total) in &mut self.operations {
            *total += run.metric(name).unwrap_or(0.0);
        }
        if let Some(value) = value.filter(|value| value.is_unfinished()) {
            self.exceeded.push(value.exceeds, store)?;
        }
        self.numbers.push(number, store)
    }

    /// Adds what a run contributes to a bound.
    pub(crate) fn add_range(&mut self, range: Range, store: &mut ColumnStore) -> io::Result<()> {
        self.ends[0].push(Some(range.low), store)?;
        self.ends[1].push(Some(range.high), store)
    }

    /// Returns the value that enters the listed statistic.
    fn count(&mut self, run: &RunRow) -> Option<Value> {
        let (measure, coverage) = (&self.measure, &mut self.coverage);
        let mut value = measure.read(run);
        if measure.formula.is_condition && value.is_some_and(Value::is_unfinished) {
            coverage.undecided += 1;
            value = Some(Value::of_condition(false));
        } else if (measure.compares || run.notes.noted_metrics().next().is_some()) && value.and_then(Value::number).is_some() {
            let sources = || measure.sources.iter().filter(|source| source.check().is_none()).map(|source| run.value(source));
            let is_unfinished = sources().flatten().any(Value::is_unfinished);
            coverage.compared_never += u64::from(is_unfinished);
            coverage.incomplete += u64::from(!is_unfinished && sources().any(|source| source.is_none()));
        }
        coverage.add_run(value);
        coverage.notes.add_value(measure.sources.iter().flat_map(|source| run.notes.notes_of(&source.name)));
        value
    }

    fn coverage(&self) -> Coverage {
        if let Some(mut part) = self.parts.iter().map(Sample::coverage).max_by_key(|part| (part.never, part.undefined)) {
            // What a part exceeds says nothing about a difference or a quotient.
            part.exceeded = None;
            return part;
        }
        let mut coverage = self.coverage.clone();
        let total_of = |name: &str| self.operations.iter().find(|(known, _)| *known == name).map_or(0.0, |(_, total)| *total);
        self.measure.latency_scope.into_iter().for_each(|scope| coverage.add_operations(scope, total_of));
        // A bound counts the unanswered operations, so it omits none.
        if self.measure.is_bounded {
            coverage = coverage.without_operations();
        }
        coverage
    }

    pub(crate) fn estimate(&self, shared: Shared<'_>) -> Estimate {
        let (statistics, statistic) = (self.listed(shared, Rigour::REPORTED, None), self.measure.statistic());
        let values = self.numbers.iter(shared.store).chain(self.exceeded.iter(shared.store)).flatten();
        let mut estimate = self.measure.to_estimate(statistic, statistics, self.coverage(), shared);
        self.measure.raise_bound(&mut estimate, statistic, values);
        estimate
    }

    /// The estimate beside a verdict. It takes the verdict's interval, which has the level that the expectation asks for.
    pub(crate) fn estimate_with(&self, judged: Option<f64>, interval: Option<Interval>, shared: Shared<'_>) -> Estimate {
        let statistics = Statistics { value: judged, interval, count: self.coverage.runs, ..Statistics::default() };
        let is_pooled = matches!(self.measure.aggregate, Aggregate::Pooled(..));
        if judged.is_some() && self.measure.is_bounded && (is_pooled || self.coverage.is_complete()) {
            return self.measure.to_estimate(self.measure.statistic(), statistics, self.coverage(), shared);
        }
        let estimate = self.estimate(shared);
        let is_judged = !estimate.differs_from(judged) && estimate.number().is_some();
        if is_judged { Estimate { statistics, ..estimate } } else { estimate }
    }

    pub(crate) fn distribution(&self, shared: Shared<'_>) -> Distribution {
        let [numbers, exceeded] = [&self.numbers, &self.exceeded].map(|column| column.iter(shared.store).flatten());
        self.measure.distribution(numbers, exceeded, &self.coverage(), shared)
    }

    /// The statistic of the listed numbers. If there is a `substitute`, each run without a number counts as that.
    pub(crate) fn listed(&self, shared: Shared<'_>, rigour: Rigour, substitute: Option<f64>) -> Statistics {
        let measure = &self.measure;
        let substitute = substitute.map(|worst| if measure.formula.is_condition { worst.clamp(0.0, 1.0) } else { worst });
        let numbers = self.numbers.iter(shared.store).filter_map(move |number| number.or(substitute));
        let never = if substitute.is_some() { 0 } else { self.coverage.never };
        let of_runs = || measure.rank(measure.statistic(), numbers.clone(), never, rigour);
        let statistics = match measure.aggregate {
            Aggregate::Statistic(_) | Aggregate::Share => return of_runs(),
            Aggregate::Combined => return self.combine(|part| part.listed(shared, rigour, substitute)),
            _ if numbers.clone().next().is_none() => return of_runs(),
            Aggregate::Pooled(..) => self.pool(shared, None, rigour.level),
            Aggregate::EventRate if substitute.is_some() && !self.coverage.is_complete() => of_runs(),
            Aggregate::EventRate => {
                let (rate, interval) = self.events.estimate(rigour.level);
                let standard_error = of_runs().standard_error;
                Statistics {
                    value: Some(rate),
                    interval: Some(interval),
                    standard_error,
                    count: self.coverage.runs,
                    ..Statistics::default()
                }
            }
        };
        statistics.without_unbounded_interval()
    }

    /// The statistic of the low ends of the ranges, and that of the high ends.
    pub(crate) fn ends(&self, shared: Shared<'_>, rigour: Rigour) -> [Statistics; 2] {
        if let Aggregate::Pooled(..) = self.measure.aggregate {
            let are_all_answered = shared.latencies.into_iter().flat_map(|all| all.iter(shared.store)).all(|run| run.is_exact());
            // Operations without an answer never make a bound hold.
            let low = if self.measure.is_bounded_below { End::OfAnswers } else { End::Low };
            let low = self.pool(shared, Some(low), rigour.level);
            return [low, if are_all_answered { low } else { self.pool(shared, Some(End::High), rigour.level) }];
        }
        let [lows, highs] = self.ends.each_ref().map(|column| column.iter(shared.store).flatten());
        let statistic = self.measure.statistic();
        let low = self.measure.statistics(statistic, lows.clone(), rigour);
        if lows.eq(highs.clone()) {
            return [low; 2];
        }
        // A deviation is not monotone.
        let between = |low_end: f64, high_end: f64| [low_end, high_end].map(|end| Statistics { value: Some(end), ..low });
        if statistic == Statistic::StandardDeviation {
            between(0.0, f64::INFINITY)
        } else {
            [low, self.measure.statistics(statistic, highs, rigour)]
        }
    }

    pub(crate) fn moments_of_lows(&self, shared: Shared<'_>) -> Moments {
        Moments::in_passes(self.ends[0].iter(shared.store).flatten()).1
    }

    /// Estimates a quantile of the operations of all runs: of the answered ones, or of all at one `end`.
    fn pool(&self, shared: Shared<'_>, end: Option<End>, level: f64) -> Statistics {
        let Aggregate::Pooled(quantile, scope) = self.measure.aggregate else { unreachable!("the measure pools no operations") };
        let runs = shared.latencies.into_iter().flat_map(|column| column.iter(shared.store)).map(move |run| {
            let in_scope = Latencies::select(run, scope);
            if let Some(end) = end { Latencies::at(in_scope, end) } else { in_scope }
        });
        let merged = MergedLatencies::of(runs.clone());
        let value = merged.all.quantile(quantile);
        let interval = value.map(|_| merged.interval(runs, quantile, level));
        Statistics { value, interval, count: self.coverage.runs, operation_count: merged.all.count(), ..Statistics::default() }
    }

    /// Evaluates an expression over the statistics of its parts, which has no interval.
    fn combine(&self, statistics_of: impl Fn(&Sample) -> Statistics) -> Statistics {
        let part_of = |term: &Term| self.measure.parts.iter().position(|(known, _)| known == term);
        let value = self.measure.formula.evaluate_with_infinity(&mut |term| statistics_of(&self.parts[part_of(term)?]).value);
        Statistics { value, count: self.coverage().runs, ..Statistics::default() }
    }
}

impl Measure {
    /// A statistic over runs. Each clone of `values` is one pass.
    fn statistics(&self, statistic: Statistic, values: impl Iterator<Item = f64> + Clone, rigour: Rigour) -> Statistics {
        if values.clone().next().is_none() {
            return Statistics::default();
        }
        let (estimator, support) = (Estimator::new(values, self.support()), self.support());
        let ((value, interval), moments) = (estimator.estimate(statistic, rigour), estimator.moments);
        let statistics = Statistics { value: Some(value), interval, count: moments.count, ..Statistics::default() };
        if statistic != Statistic::Mean {
            return statistics;
        }
        let mut mean = Statistics {
            method: moments.method(support),
            // A condition that held in no run may still be rare, and the interval says how rare.
            is_constant: moments.count > 1 && moments.all_equal() && self.aggregate != Aggregate::Share,
            standard_error: moments.standard_deviation().map(|deviation| deviation / libm::sqrt(moments.count as f64)),
            is_proportion: support == Support::Share && moments.is_binary && moments.count > 1,
            ..statistics
        };
        if self.aggregate == Aggregate::Share && self.is_bounded {
            let (held, runs) = (libm::round(value * moments.count as f64) as u64, moments.count);
            mean.value = Some(held as f64 / runs as f64);
            mean.interval = Some(match rigour.sequential_bound {
                Some(bound) => ConfidenceSequence::tuned_for(bound).interval(held, runs, rigour.level),
                None => share_interval(held, runs, rigour.level),
            });
        }
        mean
    }

    /// Ranks `never` unfinished runs above `numbers`. A mean or a deviation cannot, and leaves them out unless there are no others.
    fn rank(&self, statistic: Statistic, numbers: impl Iterator<Item = f64> + Clone, never: u64, rigour: Rigour) -> Statistics {
        let is_counted = statistic.is_rank() || numbers.clone().next().is_none();
        let unfinished = repeat_n(f64::INFINITY, if is_counted { never as usize } else { 0 });
        let mut statistics = self.statistics(statistic, numbers.chain(unfinished), rigour).without_unbounded_interval();
        // Hoeffding's interval around equal shares would suggest a variation that no run showed.
        let is_constant_share = self.support() == Support::Share && statistics.method == Some(MeanMethod::EqualValues);
        if statistics.value == Some(f64::INFINITY) || is_constant_share && !rigour.is_decisive {
            statistics.interval = None;
        }
        statistics
    }

    fn to_estimate(&self, statistic: Statistic, statistics: Statistics, mut coverage: Coverage, shared: Shared<'_>) -> Estimate {
        let faults = statistics.value.and_then(|value| shared.repetitions.bias(self, statistic, value));
        coverage.biased = faults.map(|faults| (faults, coverage.runs));
        Estimate {
            statistics,
            caveats: shared.caveats.concerning(self.concern()),
            is_ranked: coverage.never == 0 || statistic.is_rank() && !matches!(self.aggregate, Aggregate::Pooled(..)),
            coverage,
            unit: self.unit,
            period: self.period_suffix(),
            support: self.range(),
            direction: self.formula.direction(),
        }
    }

    /// A rank that falls on an unfinished run exceeds that rank among `values`: the numbers, and what the unfinished runs exceed.
    fn raise_bound(&self, estimate: &mut Estimate, statistic: Statistic, values: impl Iterator<Item = f64> + Clone) {
        if estimate.exceeds().is_some() && statistic.is_rank() {
            estimate.coverage.exceeded = self.statistics(statistic, values, Rigour::REPORTED).value;
        }
    }

    /// The usual statistics of some runs, whatever the measure's own. `exceeded` is what the unfinished ones exceed.
    pub(crate) fn distribution<I: Iterator<Item = f64> + Clone>(
        &self,
        numbers: I,
        exceeded: I,
        coverage: &Coverage,
        shared: Shared<'_>,
    ) -> Distribution {
        let estimate = |statistic: Statistic| {
            let statistics = self.rank(statistic, numbers.clone(), coverage.never, Rigour::REPORTED);
            let mut estimate = self.to_estimate(statistic, statistics, coverage.clone(), shared);
            self.raise_bound(&mut estimate, statistic, numbers.clone().chain(exceeded.clone()));
            estimate
        };
        let [p50, p90, p99] = [Quantile::P50, Quantile::P90, Quantile::P99].map(Statistic::Quantile);
        let ranks = [Statistic::Min, p50, p90, p99, Statistic::Max].map(estimate);
        Distribution { name: self.formula.text.clone(), mean: estimate(Statistic::Mean), ranks }
    }
}
