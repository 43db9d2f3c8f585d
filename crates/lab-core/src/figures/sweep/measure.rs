//! A measure is one number for each point of a sweep: a statistic of a metric, or of an expression, over the point's runs.

use super::expression::{Expression, PlanAt};
use crate::figures::labels;
use crate::sweep::point_measures::{FAILED, PointMeasures};
use crate::sweep::{Column, Manifest};
use quorate_run::estimate::{Estimate, Measure, Refusal, Statistics};
use quorate_scenario::expect::{Aggregate, MetricRef, Statistic};
use quorate_scenario::metrics::{Meaning, Unit};
use quorate_scenario::statistics::{MeanMethod, Quantile, Support, share_interval};

/// A statistic of one metric of a sweep, with what the caller needs to summarise it.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepMeasure {
    /// The description of the sweep, with its metric columns reduced to the measured one, if any.
    pub manifest: Manifest,
    /// The original index of that column. `None` for the fraction of failed runs, and for an expression.
    pub column: Option<usize>,
    pub(super) statistic: Statistic,
    /// Whether the name says what is taken over the runs, as `rate(x < 1)` and `max(x) / 2` do.
    pub(super) is_named_whole: bool,
    pub(super) expression: Option<Expression>,
}

/// Estimates measures at each point that is shown, in one pass. The result has a list for each measure.
pub(super) type Read<'r, E> = &'r mut dyn FnMut(&[&SweepMeasure]) -> Result<Vec<Vec<Estimate>>, E>;

impl PointMeasures {
    pub fn of(measures: &[&SweepMeasure], point: u64) -> PointMeasures {
        let keys = measures.iter().find_map(|measure| Some(measure.expression.as_ref()?.keys_at(&measure.manifest, point)));
        PointMeasures {
            point,
            measures: measures.iter().map(|measure| measure.at(point)).collect(),
            keys: keys.unwrap_or_default(),
        }
    }
}

impl SweepMeasure {
    /// Parses a text such as `p99(op.latency)`. A metric alone stands for its mean.
    pub(super) fn parse(manifest: &Manifest, text: &str, plan_at: PlanAt<'_>) -> Result<SweepMeasure, Refusal> {
        let (text, failed) = (text.trim(), manifest.columns.len());
        let mut with_failed = manifest.clone();
        with_failed.columns.push(Column::plain(FAILED, Unit::Ratio));
        let expression = Expression::parse(&with_failed, text, plan_at)?;
        let (measure, statistic) = (expression.measure(), expression.measure().statistic());
        let is_stored = |metric: &MetricRef| {
            !metric.is_derived() && (matches!(measure.aggregate, Aggregate::Statistic(_)) || metric.check().is_some())
        };
        match (measure.formula.metric().is_some_and(is_stored), &expression.columns[..]) {
            (true, []) => Err(format!("{} is a varied key, and not a metric", measure.formula.text).into()),
            (true, [.., (_, column)]) if *column == failed => Ok(SweepMeasure::new(manifest, None, Statistic::Mean)),
            (true, [(_, column)]) => Ok(SweepMeasure::new(manifest, Some(*column), statistic)),
            (_, [.., (_, column)]) if *column == failed => Err(format!("{FAILED} cannot be part of an expression").into()),
            _ => {
                let is_plain_extreme = without_spaces(text) == without_spaces(&format!("{statistic}({})", measure.formula.text));
                let has_inner_extreme =
                    matches!(statistic, Statistic::Min | Statistic::Max) && text.contains('(') && !is_plain_extreme;
                let is_named_whole = has_inner_extreme || matches!(measure.aggregate, Aggregate::Share | Aggregate::Combined);
                let name = if is_named_whole { text } else { &measure.formula.text };
                let manifest = Manifest { columns: vec![Column::plain(name, measure.unit)], ..with_failed };
                Ok(SweepMeasure { manifest, column: None, statistic, is_named_whole, expression: Some(expression) })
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

    fn at(&self, point: u64) -> Measure {
        let of_metric = |name: &str| Measure::of_metric(self.statistic, &MetricRef::stored(name, self.unit(), self.meaning()));
        match &self.expression {
            // No run has a metric without a name.
            Some(expression) => expression.measure_at(point).cloned().unwrap_or_else(|| of_metric("")),
            None if self.counts_failures() => of_metric(FAILED).into_share(),
            None => of_metric(self.metric()),
        }
    }

    /// The mean of a column; `None` if the sweep lacks it.
    pub(super) fn of_column(manifest: &Manifest, name: &str) -> Option<SweepMeasure> {
        let column = manifest.columns.iter().position(|column| column.name == name)?;
        Some(SweepMeasure::new(manifest, Some(column), Statistic::Mean))
    }

    /// The condition, if this is the share of the runs in which it holds.
    pub(super) fn condition(&self) -> Option<String> {
        let measure = self.parsed().cloned().unwrap_or_else(|| self.at(0));
        let check = measure.formula.metric().and_then(MetricRef::check);
        (measure.aggregate == Aggregate::Share)
            .then(|| check.map_or(measure.formula.text.clone(), |check| format!("{check} holds")))
    }

    /// Whether this is an expression of the varied keys alone, such as a formula from a paper.
    pub(super) fn is_formula(&self) -> bool {
        self.expression.is_some() && self.source_columns().is_empty()
    }

    fn new(manifest: &Manifest, column: Option<usize>, statistic: Statistic) -> SweepMeasure {
        let columns = column.map(|index| manifest.columns[index].clone()).into_iter().collect();
        SweepMeasure {
            manifest: Manifest { columns, ..manifest.clone() },
            column,
            statistic,
            is_named_whole: false,
            expression: None,
        }
    }

    /// The indices of the sweep's columns that the measure needs.
    pub(super) fn source_columns(&self) -> Vec<usize> {
        self.expression.as_ref().map_or_else(
            || self.column.into_iter().collect(),
            |expression| expression.columns.iter().map(|(_, index)| *index).collect(),
        )
    }

    /// Whether this is the fraction of runs that failed.
    pub(super) fn counts_failures(&self) -> bool {
        self.manifest.columns.is_empty()
    }

    pub(super) fn metric(&self) -> &str {
        self.manifest.columns.first().map_or(FAILED, |column| &column.name)
    }

    pub(super) fn unit(&self) -> Unit {
        self.manifest.columns.first().map_or(Unit::Ratio, |column| column.unit)
    }

    /// That of the column. An expression has a plain one.
    pub(super) fn meaning(&self) -> Meaning {
        self.manifest.columns.first().map_or(Meaning::PLAIN, |column| column.meaning)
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

pub(super) fn share_of_runs(count: u64, runs: u64) -> Estimate {
    let (value, interval) = (Some(count as f64 / runs as f64), Some(share_interval(count, runs, 0.95)));
    Estimate::of(Statistics { value, interval, count: runs, ..Statistics::default() }, Unit::Ratio, Support::Share)
}

/// Says which intervals are missing, rough or not Student's, as the end of a sentence about 95 % intervals.
pub(super) fn describe_methods<'e>(estimates: impl Iterator<Item = &'e Estimate> + Clone) -> String {
    let with_bars = estimates.clone().filter(|estimate| estimate.error_bar().is_some());
    let total = with_bars.clone().count();
    let describe = |(method, name): (MeanMethod, &str)| match with_bars
        .clone()
        .filter(|one| one.statistics.method == Some(method))
        .count()
    {
        0 => None,
        count if count == total => Some(name.to_string()),
        count => Some(format!("{count} of {total} by {name}")),
    };
    let methods = [
        (MeanMethod::Student, "Student's t"),
        (MeanMethod::RoughStudent, "Student's t, rough with so few runs"),
        (MeanMethod::Exact, "Clopper-Pearson"),
        (MeanMethod::Hoeffding, "Hoeffding's bound"),
    ];
    let names: Vec<String> = methods.into_iter().filter_map(describe).collect();
    let names = if names.is_empty() { String::new() } else { format!(" ({})", names.join("; ")) };
    names + if estimates.clone().any(|estimate| estimate.statistics.is_constant) { ", unless all runs agree" } else { "" }
}
