//! A measure is one number for each point of a sweep: a statistic of a metric over the point's runs.

use crate::expect::Statistic;
use crate::figures::{OVERLOADED_METRIC, error_bar, is_overloaded};
use crate::metrics::{self, Unit};
use crate::run::Unanswered;
use crate::statistics::{Quantile, Support, share_interval};
use crate::sweep::{Manifest, PointSummariser, PointSummary};
use crate::text::did_you_mean;

/// A pseudo-metric: the fraction of runs that failed.
pub(super) const FAILED: &str = "failed";

/// A statistic of one metric of a sweep, with what the caller needs to summarise it.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepMeasure {
    /// The description of the sweep, with its metric columns reduced to the measured one, if any.
    pub manifest: Manifest,
    /// The original index of that column. `None` for the fraction of failed runs.
    pub column: Option<usize>,
    pub(super) statistic: Statistic,
}

/// A value with its 95 % interval, whose ends may be infinite.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Estimate {
    pub(super) value: f64,
    pub(super) interval: Option<(f64, f64)>,
    /// Whether this is the mean of several equal values, not of a share. Its interval then depends only on their number.
    pub(super) is_constant: bool,
}

impl Estimate {
    pub(super) fn new(value: f64, interval: Option<(f64, f64)>) -> Estimate {
        Estimate { value, interval, is_constant: false }
    }
}

/// Summarises a measure at each point that is shown.
pub(super) type Read<'r, E> = &'r mut dyn FnMut(&SweepMeasure) -> Result<Vec<PointSummary>, E>;

impl SweepMeasure {
    /// Parses a text such as `p99(op.latency)`. A metric alone stands for its mean.
    pub(super) fn parse(manifest: &Manifest, text: &str) -> Result<SweepMeasure, String> {
        let text = text.trim();
        let find = |name: &str| manifest.columns.iter().position(|column| without_spaces(&column.name) == without_spaces(name));
        let call = text.split_once('(').and_then(|(function, rest)| Some((function.trim(), rest.strip_suffix(')')?.trim())));
        let (statistic, name) = match call {
            // Some metrics contain parentheses themselves, such as `messages(kind = append)`.
            Some((function, argument)) if find(text).is_none() => {
                let statistic = Statistic::from_name(function).ok_or(match function {
                    "rate" => "a sweep records only the rates that its scenario expects; add this one to [expect]",
                    _ => {
                        "unknown statistic; write mean, median, min, max, stddev or a quantile such as p99, as in p99(op.latency)"
                    }
                });
                (statistic?, argument)
            }
            _ => (Statistic::Mean, text),
        };
        if name == FAILED {
            return Ok(SweepMeasure::new(manifest, None, Statistic::Mean));
        }
        if without_spaces(name).ends_with(",over=operations") {
            return Err("a sweep pools only the latencies that its scenario expects; add this quantile to [expect]".to_string());
        }
        let names = || manifest.columns.iter().map(|column| column.name.as_str());
        let column = find(name).ok_or_else(|| {
            let suggestion = did_you_mean(name, names());
            let listed =
                if suggestion.is_empty() { format!("; it has {}", names().collect::<Vec<_>>().join(", ")) } else { suggestion };
            format!("the sweep has no metric {name}{listed}")
        })?;
        Ok(SweepMeasure::new(manifest, Some(column), statistic))
    }

    fn new(manifest: &Manifest, column: Option<usize>, statistic: Statistic) -> SweepMeasure {
        let columns = column.map(|index| manifest.columns[index].clone()).into_iter().collect();
        SweepMeasure { manifest: Manifest { columns, ..manifest.clone() }, column, statistic }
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
        if self.column.is_none() {
            let interval = error_bar(share_interval(summary.failed, summary.runs, 0.95), Support::Share);
            return Some(Estimate::new(summary.failed as f64 / summary.runs as f64, interval));
        }
        let (metric, support) = (summary.metrics.first()?.as_ref()?, metrics::support(self.metric(), self.unit()));
        let (value, interval) = match self.statistic {
            Statistic::Mean => (metric.mean, error_bar(metric.interval, support)),
            Statistic::Min => (metric.min, None),
            Statistic::Max => (metric.max, None),
            Statistic::StandardDeviation => (metric.stddev?, None),
            Statistic::Quantile(_) => (metric.quantiles[0].0, error_bar(metric.quantiles[0].1, support)),
        };
        let is_constant =
            self.statistic == Statistic::Mean && support != Support::Share && metric.values > 1 && metric.min == metric.max;
        Some(Estimate { value, interval, is_constant })
    }

    pub(super) fn statistic_name(&self) -> String {
        match self.statistic {
            Statistic::Mean => "mean".to_string(),
            Statistic::Min => "minimum".to_string(),
            Statistic::Max => "maximum".to_string(),
            Statistic::StandardDeviation => "standard deviation".to_string(),
            Statistic::Quantile(Quantile::P50) => "median".to_string(),
            Statistic::Quantile(quantile) => format!("{}th percentile", quantile.to_string().trim_start_matches('p')),
        }
    }
}

pub(super) fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}

/// The sum of a metric over the runs of each point. Empty if the sweep lacks the metric.
pub(super) fn totals<E>(manifest: &Manifest, metric: &str, read: Read<'_, E>) -> Result<Vec<f64>, E> {
    let Some(column) = manifest.columns.iter().position(|column| column.name == metric) else { return Ok(Vec::new()) };
    let total = |summary: &PointSummary| summary.metrics.iter().flatten().map(|metric| metric.mean * metric.values as f64).sum();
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
