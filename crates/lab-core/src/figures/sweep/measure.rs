//! A measure is one number for each point of a sweep: a statistic of a metric, or of an expression, over the point's runs.

use super::expression::{Expression, PlanAt};
use crate::expect::{Aggregate, MetricRef, Statistic};
use crate::figures::{OVERLOADED_METRIC, is_overloaded, labels};
use crate::measure::{Measure, Refusal};
use crate::metrics::{self, Unit};
use crate::run::Unanswered;
use crate::run::refused_percent;
use crate::statistics::{MeanMethod, Quantile, Support, error_bar, share_interval};
use crate::sweep::{Column, Manifest, PointSummariser, PointSummary, Rows};

/// A pseudo-metric: the fraction of runs that failed.
pub(super) const FAILED: &str = "failed";

/// A statistic of one metric of a sweep, with what the caller needs to summarise it.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepMeasure {
    /// The description of the sweep, with its metric columns reduced to the measured one, if any.
    pub manifest: Manifest,
    /// The original index of that column. `None` for the fraction of failed runs, and for an expression.
    pub column: Option<usize>,
    pub(super) statistic: Statistic,
    pub(super) expression: Option<Expression>,
}

/// A value with its 95 % interval, whose ends may be infinite.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Estimate {
    pub(super) value: f64,
    pub(super) interval: Option<(f64, f64)>,
    /// Whether this is the mean of several equal values. Its interval would depend only on their number, so it has none.
    pub(super) is_constant: bool,
    /// `None` unless this is a mean with an interval.
    pub(super) method: Option<MeanMethod>,
}

impl Estimate {
    pub(super) fn new(value: f64, interval: Option<(f64, f64)>) -> Estimate {
        Estimate { value, interval, is_constant: false, method: None }
    }
}

/// Summarises a measure at each point that is shown.
pub(super) type Read<'r, E> = &'r mut dyn FnMut(&SweepMeasure) -> Result<Vec<PointSummary>, E>;

impl SweepMeasure {
    /// Parses a text such as `p99(op.latency)`. A metric alone stands for its mean.
    pub(super) fn parse(manifest: &Manifest, text: &str, plan_at: PlanAt<'_>) -> Result<SweepMeasure, Refusal> {
        let (text, failed) = (text.trim(), manifest.columns.len());
        let mut with_failed = manifest.clone();
        with_failed.columns.push(Column { name: FAILED.to_string(), unit: Unit::Ratio });
        let expression = Expression::parse(&with_failed, text, plan_at)?;
        let (measure, statistic) = (expression.measure(), expression.measure().statistic());
        let is_stored = |metric: &MetricRef| !metric.is_derived() && matches!(measure.aggregate, Aggregate::Statistic(_));
        match (measure.formula.metric().is_some_and(is_stored), &expression.columns[..]) {
            (true, []) => Err(format!("{} is a varied key, and not a metric", measure.formula.text).into()),
            (true, [.., (_, column)]) if *column == failed => Ok(SweepMeasure::new(manifest, None, Statistic::Mean)),
            (true, [(_, column)]) => Ok(SweepMeasure::new(manifest, Some(*column), statistic)),
            (_, [.., (_, column)]) if *column == failed => Err(format!("{FAILED} cannot be part of an expression").into()),
            _ => {
                let name = if measure.aggregate == Aggregate::Share { text } else { &measure.formula.text };
                let manifest = Manifest { columns: vec![Column { name: name.to_string(), unit: measure.unit }], ..with_failed };
                Ok(SweepMeasure { manifest, column: None, statistic, expression: Some(expression) })
            }
        }
    }

    pub(super) fn parsed(&self) -> Option<&Measure> {
        self.expression.as_ref().map(Expression::measure)
    }

    /// Whether this is a statistic of one value of each run, and no rate or pooled quantile.
    pub(super) fn is_statistic(&self) -> bool {
        self.parsed().is_none_or(|measure| matches!(measure.aggregate, Aggregate::Statistic(_)))
    }

    /// The number of runs that count for or against a condition although they lack one of its metrics.
    pub(super) fn incomplete_runs<E>(&self, read: Read<'_, E>) -> Result<u64, E> {
        let mut counter = self.clone();
        match &mut counter.expression {
            Some(expression) if expression.measure().formula.parts().any(|part| part.is_condition) => {
                expression.counts_incomplete_runs = true
            }
            _ => return Ok(0),
        }
        Ok(libm::round(read(&counter)?.iter().map(total).sum()) as u64)
    }

    /// Whether this is an expression of the varied keys alone, such as a formula from a paper.
    pub(super) fn is_formula(&self) -> bool {
        self.expression.is_some() && self.source_columns().is_empty()
    }

    fn new(manifest: &Manifest, column: Option<usize>, statistic: Statistic) -> SweepMeasure {
        let columns = column.map(|index| manifest.columns[index].clone()).into_iter().collect();
        SweepMeasure { manifest: Manifest { columns, ..manifest.clone() }, column, statistic, expression: None }
    }

    /// The indices of the sweep's columns that the measure needs.
    pub fn source_columns(&self) -> Vec<usize> {
        self.expression.as_ref().map_or_else(
            || self.column.into_iter().collect(),
            |expression| expression.columns.iter().map(|(_, index)| *index).collect(),
        )
    }

    /// Turns a block of one point's rows, with the [`SweepMeasure::source_columns`], into the rows to summarise.
    pub fn evaluate(&self, point: u64, rows: Rows) -> Rows {
        let Some(expression) = &self.expression else { return rows };
        Rows { values: vec![expression.values(&self.manifest, point, &rows)], ..rows }
    }

    /// Whether this is the fraction of runs that failed.
    pub(super) fn counts_failures(&self) -> bool {
        self.manifest.columns.is_empty()
    }

    pub fn summariser(&self) -> PointSummariser {
        let point_summariser = PointSummariser::new(&self.manifest, 0);
        match self.statistic {
            Statistic::Quantile(quantile) => point_summariser.with_quantile(quantile),
            _ => point_summariser,
        }
    }

    pub(super) fn metric(&self) -> &str {
        self.manifest.columns.first().map_or(FAILED, |column| &column.name)
    }

    pub(super) fn unit(&self) -> Unit {
        self.manifest.columns.first().map_or(Unit::Ratio, |column| column.unit)
    }

    /// Returns `None` if no run has the metric.
    pub(super) fn estimate(&self, summary: &PointSummary) -> Option<Estimate> {
        if self.counts_failures() {
            let interval = error_bar(share_interval(summary.failed, summary.runs, 0.95), Support::Share);
            return Some(Estimate::new(summary.failed as f64 / summary.runs as f64, interval));
        }
        let metric = summary.metrics.first()?.as_ref()?;
        let may_be_negative =
            self.unit() != Unit::Ratio && (metric.min < 0.0 || self.parsed().is_some_and(|measure| measure.formula.is_signed()));
        let support = if may_be_negative { Support::Real } else { metrics::support(self.metric(), self.unit()) };
        let (value, interval) = match self.statistic {
            Statistic::Mean => (metric.mean, error_bar(metric.interval, support)),
            Statistic::Min => (metric.min, None),
            Statistic::Max => (metric.max, None),
            Statistic::StandardDeviation => (metric.stddev?, None),
            Statistic::Quantile(_) => (metric.quantiles[0].0, error_bar(metric.quantiles[0].1, support)),
        };
        let is_mean = self.statistic == Statistic::Mean;
        // A condition that held in no run may still be rare, and the interval says how rare.
        let is_share_of_runs = self.parsed().is_some_and(|measure| measure.aggregate == Aggregate::Share);
        let is_constant = is_mean && !is_share_of_runs && metric.values > 1 && metric.min == metric.max;
        let interval = interval.filter(|_| !is_constant);
        Some(Estimate { value, interval, is_constant, method: metric.method().filter(|_| is_mean && interval.is_some()) })
    }

    pub(super) fn statistic_name(&self) -> String {
        statistic_name(self.statistic)
    }

    /// The metric or the expression in plain words.
    pub(super) fn quantity_label(&self) -> String {
        if self.expression.is_some() { labels::expression_label(self.metric()) } else { labels::metric_label(self.metric()) }
    }

    /// Whether "mean" before the label would be misread, as in "mean 1 − availability" or "mean maximum wait".
    pub(super) fn needs_no_statistic(&self) -> bool {
        self.expression.is_some() || labels::split_statistic(self.metric()).1.is_some()
    }
}

pub(super) fn statistic_name(statistic: Statistic) -> String {
    match statistic {
        Statistic::Mean => "mean".to_string(),
        Statistic::Min => "minimum".to_string(),
        Statistic::Max => "maximum".to_string(),
        Statistic::StandardDeviation => "standard deviation".to_string(),
        Statistic::Quantile(Quantile::P50) => "median".to_string(),
        Statistic::Quantile(quantile) => labels::statistic_label(&quantile.to_string()).unwrap_or_else(|| quantile.to_string()),
    }
}

pub(super) fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}

fn total(summary: &PointSummary) -> f64 {
    summary.metrics.iter().flatten().map(|metric| metric.mean * metric.values as f64).sum()
}

pub(super) fn missing_count(summary: &PointSummary) -> u64 {
    summary.runs - summary.metrics.iter().flatten().map(|metric| metric.values).sum::<u64>()
}

/// The number of runs without a value of a metric.
pub(super) fn runs_without<E>(manifest: &Manifest, metric: &str, read: Read<'_, E>) -> Result<u64, E> {
    let Some(column) = manifest.columns.iter().position(|column| column.name == metric) else { return Ok(0) };
    Ok(read(&SweepMeasure::new(manifest, Some(column), Statistic::Mean))?.iter().map(missing_count).sum())
}

/// The sum of a metric over the runs of each point. Empty if the sweep lacks the metric.
pub(super) fn totals<E>(manifest: &Manifest, metric: &str, read: Read<'_, E>) -> Result<Vec<f64>, E> {
    let Some(column) = manifest.columns.iter().position(|column| column.name == metric) else { return Ok(Vec::new()) };
    Ok(read(&SweepMeasure::new(manifest, Some(column), Statistic::Mean))?.iter().map(total).collect())
}

/// Whether each point is overloaded. Empty if the sweep does not record it.
pub(super) fn overloaded_points<E>(manifest: &Manifest, read: Read<'_, E>) -> Result<Vec<bool>, E> {
    let counts = totals(manifest, OVERLOADED_METRIC, read)?;
    Ok(counts.into_iter().map(|count| is_overloaded(libm::round(count) as u64, manifest.seeds)).collect())
}

/// The operations at each point that the latencies of `metric` omit, if their share is large.
pub(super) fn unanswered_points<E>(manifest: &Manifest, metric: &str, read: Read<'_, E>) -> Result<Vec<Option<Unanswered>>, E> {
    if metric.starts_with("window.") {
        let counts = totals(manifest, "window.unknown", read)?.into_iter().zip(totals(manifest, "window.answered", read)?);
        return Ok(counts.map(|(unknown, answered)| Unanswered::from_totals([unknown, answered, 0.0])).collect());
    }
    let [unknown, ok, refused] = Unanswered::METRICS.map(|metric| totals(manifest, metric, read));
    let totals = unknown?.into_iter().zip(ok?).zip(refused?);
    Ok(totals.map(|((unknown, ok), refused)| Unanswered::from_totals([unknown, ok, refused])).collect())
}

/// The percentage of refusals among the answers at each point, if it is large.
pub(super) fn refused_points<E>(manifest: &Manifest, read: Read<'_, E>) -> Result<Vec<Option<f64>>, E> {
    let (counts, runs) =
        (totals(manifest, "ops.ok", read)?.into_iter().zip(totals(manifest, "ops.refused", read)?), manifest.seeds as f64);
    Ok(counts.map(|(ok, refused)| refused_percent(ok / runs, refused / runs)).collect())
}

/// Says which intervals are missing, rough or not Student's, as the end of a sentence about 95 % intervals.
pub(super) fn describe_methods<'e>(estimates: impl Iterator<Item = &'e Estimate> + Clone) -> String {
    let total = estimates.clone().filter(|estimate| estimate.interval.is_some()).count();
    let describe = |(method, name): (MeanMethod, &str)| match estimates.clone().filter(|one| one.method == Some(method)).count() {
        0 => None,
        count if count == total => Some(name.to_string()),
        count => Some(format!("{count} by {name}")),
    };
    let methods = [
        (MeanMethod::Student, "Student's t"),
        (MeanMethod::RoughStudent, "Student's t, rough with so few runs"),
        (MeanMethod::Exact, "Clopper-Pearson"),
        (MeanMethod::Hoeffding, "Hoeffding's bound"),
    ];
    let names: Vec<String> = methods.into_iter().filter_map(describe).collect();
    let names = if names.is_empty() { String::new() } else { format!(" ({})", names.join("; ")) };
    names + if estimates.clone().any(|estimate| estimate.is_constant) { ", unless all runs agree" } else { "" }
}
