//! Plots one metric of a *sweep* (runs over a grid of values for some scenario keys) against one of the varied keys, with a line
//! for each combination of the other keys.

mod verdicts;

use super::scaling_law::ScalingLaw;
use super::{Figure, error_bar, figure, format_seed_count, labels, legend_entry};
use crate::expect::{Claim, Comparison, Expectation, Statistic, Subject};
use crate::metrics::Unit;
use crate::plan::Plan;
use crate::report::text::numbers::format_count;
use crate::statistics::{Quantile, share_interval};
use crate::sweep::{self, Column, Manifest, PointSummariser, PointSummary};
use crate::text::did_you_mean;
use crate::units::parse_duration;
use quorate_engine::time::seconds;
use quorate_figure::{Axis, Mark, Panel, Point, Scale, Series, format_value};

/// More lines than this are hard to tell apart.
const LINES_MAX: u64 = 8;
/// A pseudo-metric for `--y`: the fraction of runs that failed.
const FAILED: &str = "failed";

/// Selects what a figure of a sweep shows. Unset fields use defaults.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SweepFigureOptions {
    /// The key on the horizontal axis.
    pub x: Option<String>,
    /// The measured value, such as `p99(op.latency)`. A metric alone stands for its mean.
    pub y: Option<String>,
    /// The figure has a separate line for each combination of values of these keys.
    pub by: Vec<String>,
    /// Keys that are fixed to one value: `key=value`.
    pub at: Vec<String>,
}

/// The layout of a sweep figure. The caller summarises the listed points and passes the summaries to [`SweepFigure::figure`].
#[derive(Clone, PartialEq, Debug)]
pub struct SweepFigure {
    /// The description of the sweep, with its metric columns reduced to the one that is drawn, if any.
    pub manifest: Manifest,
    /// The original index of that column. `None` if the figure shows the fraction of failed runs.
    pub column: Option<usize>,
    /// The numbers of the grid points that the caller must summarise, in order.
    pub points: Vec<u64>,
    statistic: Statistic,
    x_axis_index: usize,
    /// The name of each line. `points` lists the points line by line, with one point per value of the horizontal axis.
    lines: Vec<String>,
    /// The name of the expectation whose value is drawn instead of a metric.
    expectation: Option<String>,
}

impl SweepFigure {
    /// Resolves `options` against the sweep's keys and metrics.
    ///
    /// # Errors
    /// Fails if a key or metric does not exist, or if the figure would have too many lines.
    pub fn new(manifest: &Manifest, options: &SweepFigureOptions) -> Result<SweepFigure, String> {
        let axes = &manifest.axes;
        if axes.is_empty() {
            return Err("this sweep varies no key, so there is no horizontal axis; run it with --vary KEY=A,B,C".to_string());
        }
        // `fixed_indices[axis]` is the index of the value that the axis is fixed to, or `None` if the axis varies in the figure.
        let mut fixed_indices: Vec<Option<usize>> = axes.iter().map(|axis| (axis.values.len() == 1).then_some(0)).collect();
        for text in &options.at {
            let (key, value) = text.split_once('=').ok_or_else(|| format!("--at {text}: write --at KEY=VALUE"))?;
            let axis = find_key(axes, "--at", key)?;
            let values = &axes[axis].values;
            let index = values.iter().position(|known| unquoted(known) == unquoted(value));
            fixed_indices[axis] = Some(index.ok_or_else(|| format!("--at {text}: {key} has the values {}", values.join(", ")))?);
        }
        let by_axes = options.by.iter().map(|key| find_key(axes, "--by", key)).collect::<Result<Vec<usize>, String>>()?;
        let is_free = |axis: &usize| fixed_indices[*axis].is_none() && !by_axes.contains(axis);
        let x = match &options.x {
            Some(key) => find_key(axes, "--x", key)?,
            None => (0..axes.len()).find(is_free).unwrap_or(0),
        };
        if by_axes.contains(&x) {
            return Err(format!("{} cannot be both --x and --by", axes[x].key));
        }
        let other_free_axes: Vec<usize> = (0..axes.len()).filter(|axis| *axis != x && is_free(axis)).collect();
        let line_axis_indices = match (by_axes.is_empty(), other_free_axes.first()) {
            (true, _) => other_free_axes,
            (false, None) => by_axes,
            (false, Some(other)) => {
                let (key, value) = (&axes[*other].key, &axes[*other].values[0]);
                return Err(format!("{key} also varies: add --by {key} for one line per value, or --at {key}={value} to fix it"));
            }
        };
        let line_axes: Vec<sweep::Axis> = line_axis_indices.iter().map(|key| axes[*key].clone()).collect();
        let line_count: u64 = line_axes.iter().map(|axis| axis.values.len() as u64).product();
        if line_count > LINES_MAX {
            let (key, value) = (&line_axes[0].key, &line_axes[0].values[0]);
            return Err(format!(
                "the figure would have {line_count} lines, but the limit is {LINES_MAX}; select one value with --at {key}={value}"
            ));
        }
        let (column, statistic) = parse_measure(manifest, options.y.as_deref())?;
        let mut value_indices: Vec<usize> = fixed_indices.iter().map(|index| index.unwrap_or(0)).collect();
        let mut points = Vec::new();
        for line in 0..line_count {
            for (key, index) in line_axis_indices.iter().zip(sweep::value_indices(&line_axes, line)) {
                value_indices[*key] = index;
            }
            for index in 0..axes[x].values.len() {
                value_indices[x] = index;
                points.push(point_number(axes, &value_indices));
            }
        }
        let lines = (0..line_count).map(|line| describe_point(&line_axes, line)).collect();
        let columns = column.map(|index| manifest.columns[index].clone()).into_iter().collect();
        Ok(SweepFigure {
            manifest: Manifest { columns, ..manifest.clone() },
            column,
            points,
            statistic,
            x_axis_index: x,
            lines,
            expectation: None,
        })
    }

    pub fn summariser(&self) -> PointSummariser {
        let point_summariser = PointSummariser::new(&self.manifest, 0);
        match self.statistic {
            Statistic::Quantile(quantile) => point_summariser.with_quantile(quantile),
            _ => point_summariser,
        }
    }

    /// Draws the figure from the summaries of [`SweepFigure::points`].
    pub fn figure(&self, summaries: &[PointSummary]) -> Figure {
        let x_axis = &self.manifest.axes[self.x_axis_index];
        let (metric, unit) = match self.manifest.columns.first() {
            Some(Column { name, unit }) => (name.as_str(), *unit),
            None => (FAILED, Unit::Ratio),
        };
        let (statistic, metric_label) = (describe_statistic(self.statistic), labels::metric_label(metric));
        let (full_name, label) = match self.statistic {
            _ if metric == FAILED => ("the fraction of runs that fail alone".to_string(), metric_label.clone()),
            Statistic::Mean | Statistic::Quantile(Quantile::P50) => {
                (format!("{statistic} of {metric}"), format!("{statistic} {metric_label}"))
            }
            _ => (format!("{statistic} of {metric}"), format!("{statistic} of {metric_label}")),
        };
        let (x, is_ordered, positions) = self.horizontal_layout();
        let is_cost_by_nodes = x_axis.key == "nodes" && matches!(unit, Unit::Count | Unit::Bytes);
        let mut series = Vec::new();
        let mut laws = Vec::new();
        for ((line, summaries), style) in self.lines.iter().zip(summaries.chunks(x_axis.values.len())).zip(0..) {
            let point = |(position, summary): (&f64, &PointSummary)| {
                let (y, interval) = self.value(summary)?;
                y.is_finite().then_some(Point { x: *position, y, interval })
            };
            let points: Vec<Point> = positions[style * x_axis.values.len()..].iter().zip(summaries).filter_map(point).collect();
            let (name, mark) = match is_cost_by_nodes.then(|| ScalingLaw::fit(&points)).flatten() {
                Some(law) => {
                    let line = if line.is_empty() { "measured" } else { line };
                    let (name, points) = (format!("{line}, fitted law"), law.curve(&points));
                    laws.push(Series { name, in_legend: false, style, mark: Mark::Formula, points });
                    (format!("{line}: {}", law.text()), Mark::Dots)
                }
                None => (
                    if line.is_empty() { full_name.clone() } else { line.clone() },
                    if is_ordered { Mark::Line } else { Mark::Dots },
                ),
            };
            series.push(Series { name, in_legend: true, style, mark, points });
        }
        let y = if laws.is_empty() {
            Axis::new(label, unit.into(), Scale::Linear).including([0.0])
        } else {
            Axis::new(label, unit.into(), Scale::Log)
        };
        if !laws.is_empty() {
            series.push(legend_entry("fitted law", Mark::Formula));
        }
        series.extend(laws);
        let seeds = format_seed_count(self.manifest.seeds);
        let mut note = format!("Scenario {}: {full_name}, {seeds} per point; bars: 95 % intervals.", self.manifest.scenario);
        let runs: u64 = summaries.iter().map(|summary| summary.runs).sum();
        let runs_with_value: u64 =
            summaries.iter().flat_map(|summary| &summary.metrics).flatten().map(|metric| metric.values).sum();
        if self.column.is_some() && runs_with_value < runs {
            note += &format!(" {} of {} runs have no value.", format_count(runs - runs_with_value), format_count(runs));
        }
        let title = format!("{} by {}", labels::capitalise(&metric_label), x.label);
        figure(title, note, vec![Panel { x, y, series, lanes: Vec::new() }])
    }

    /// Returns the horizontal axis, whether its values have an order, and the position of each of [`SweepFigure::points`].
    fn horizontal_layout(&self) -> (Axis, bool, Vec<f64>) {
        let x_axis = &self.manifest.axes[self.x_axis_index];
        let (x, positions) = horizontal_axis(x_axis);
        let is_ordered =
            !matches!(x.scale, Scale::Names(_)) || x_axis.values.iter().all(|value| parse_quantity(&x_axis.key, value).is_some());
        // On a categorical axis, offset the marks of each line, so that they do not overlap.
        let offset = |line: usize| if is_ordered { 0.0 } else { (line as f64 + 0.5) / self.lines.len() as f64 * 0.6 - 0.3 };
        let of_line = |line: usize| positions.iter().map(move |position| position + offset(line));
        (x, is_ordered, (0..self.lines.len()).flat_map(of_line).collect())
    }

    /// Returns the y value of a point and its confidence interval, or `None` if no run has the metric.
    fn value(&self, summary: &PointSummary) -> Option<(f64, Option<(f64, f64)>)> {
        if self.column.is_none() {
            let interval = error_bar(share_interval(summary.failed, summary.runs, 0.95));
            return Some((summary.failed as f64 / summary.runs as f64, interval));
        }
        let metric = summary.metrics.first()?.as_ref()?;
        Some(match self.statistic {
            Statistic::Mean => (metric.mean, error_bar(metric.interval)),
            Statistic::Min => (metric.min, None),
            Statistic::Max => (metric.max, None),
            Statistic::StandardDeviation => (metric.stddev?, None),
            Statistic::Quantile(_) => (metric.quantiles[0].0, error_bar(metric.quantiles[0].1)),
        })
    }
}

fn find_key(axes: &[sweep::Axis], flag: &str, key: &str) -> Result<usize, String> {
    let keys = || axes.iter().map(|axis| axis.key.as_str());
    keys().position(|known| known == key).ok_or_else(|| {
        let listed = keys().collect::<Vec<_>>().join(", ");
        format!("{flag} {key}: this sweep does not vary that key{}; it varies {listed}", did_you_mean(key, keys()))
    })
}

fn describe_statistic(statistic: Statistic) -> String {
    match statistic {
        Statistic::Mean => "mean".to_string(),
        Statistic::Min => "minimum".to_string(),
        Statistic::Max => "maximum".to_string(),
        Statistic::StandardDeviation => "standard deviation".to_string(),
        Statistic::Quantile(Quantile::P50) => "median".to_string(),
        Statistic::Quantile(quantile) => format!("{}th percentile", quantile.to_string().trim_start_matches('p')),
    }
}

/// Parses `--y` into a column and a statistic. The column is `None` for the fraction of failed runs.
fn parse_measure(manifest: &Manifest, measure: Option<&str>) -> Result<(Option<usize>, Statistic), String> {
    let text = measure.unwrap_or("mean(messages.total)").trim();
    let without_spaces = |text: &str| text.chars().filter(|c| !c.is_whitespace()).collect::<String>();
    let find = |name: &str| manifest.columns.iter().position(|column| without_spaces(&column.name) == without_spaces(name));
    let call = text.split_once('(').and_then(|(function, rest)| Some((function.trim(), rest.strip_suffix(')')?.trim())));
    let (statistic, name) = match call {
        // Some metrics contain parentheses themselves, such as `messages(kind = append)`.
        Some((function, argument)) if find(text).is_none() => {
            let statistic = Statistic::from_name(function).ok_or(match function {
                "rate" => "a sweep records only the rates that its scenario expects; add this one to [expect]",
                _ => "unknown statistic; write mean, median, min, max, stddev or a quantile such as p99, as in p99(op.latency)",
            });
            (statistic.map_err(|reason| format!("--y {text}: {reason}"))?, argument)
        }
        _ => (Statistic::Mean, text),
    };
    if name == FAILED {
        return Ok((None, Statistic::Mean));
    }
    let names = || manifest.columns.iter().map(|column| column.name.as_str());
    let column = find(name).ok_or_else(|| {
        let suggestion = did_you_mean(name, names());
        let listed =
            if suggestion.is_empty() { format!("; it has {}", names().collect::<Vec<_>>().join(", ")) } else { suggestion };
        format!("--y {text}: the sweep has no metric {name}{listed}")
    })?;
    Ok((Some(column), statistic))
}

/// Converts one value index per axis to the number of the grid point. The last axis varies fastest.
fn point_number(axes: &[sweep::Axis], value_indices: &[usize]) -> u64 {
    axes.iter().zip(value_indices).fold(0, |point, (axis, index)| point * axis.values.len() as u64 + *index as u64)
}

fn unquoted(value: &str) -> &str {
    value.trim().trim_matches(['"', '\''])
}

/// Parses a key's value as a plain number or a duration. Returns `None` for any other value.
fn parse_quantity(key: &str, value: &str) -> Option<(f64, Unit)> {
    if let Some(number) = sweep::parse_number(value) {
        let is_share = key == "network.loss" && (0.0..=1.0).contains(&number);
        return Some((number, if is_share { Unit::Ratio } else { Unit::Count }));
    }
    parse_duration(unquoted(value)).ok().map(|nanos| (seconds(nanos), Unit::Seconds))
}

fn describe_value(key: &str, value: &str) -> String {
    let quantity = parse_quantity(key, value).map(|(number, unit)| format_value(number, unit.into()));
    quantity.unwrap_or_else(|| unquoted(value).to_string())
}

/// Describes a point of a grid for the legend: `fanout 1, loss 10 %`.
pub fn describe_point(axes: &[sweep::Axis], point: u64) -> String {
    let settings = sweep::settings(axes, point).into_iter();
    let settings = settings.map(|(key, value)| format!("{} {}", labels::short_label(key), describe_value(key, value)));
    settings.collect::<Vec<_>>().join(", ")
}

/// Builds the horizontal axis for a key, and returns the position of each value. Ascending quantities get a linear or logarithmic
/// scale. Other values, and quantities that would crowd together, are spaced evenly as categories.
fn horizontal_axis(sweep::Axis { key, values }: &sweep::Axis) -> (Axis, Vec<f64>) {
    let label = labels::key_label(key);
    let quantities: Option<Vec<(f64, Unit)>> = values.iter().map(|value| parse_quantity(key, value)).collect();
    let ascending =
        quantities.filter(|quantities| quantities.windows(2).all(|pair| pair[0].1 == pair[1].1 && pair[0].0 < pair[1].0));
    let scale = ascending.as_ref().and_then(|quantities| {
        let (first, last) = (quantities[0].0, quantities[quantities.len() - 1].0);
        let smallest_gap = quantities.windows(2).map(|pair| pair[1].0 - pair[0].0).fold(f64::INFINITY, f64::min);
        if first > 0.0 && last >= 8.0 * first {
            Some(Scale::Log)
        } else {
            // Use a linear axis only if no two values are closer than 1/14 of its length.
            (smallest_gap * 14.0 >= last - first).then_some(Scale::Linear)
        }
    });
    let Some((quantities, scale)) = ascending.zip(scale) else {
        let names = values.iter().map(|value| describe_value(key, value)).collect();
        return (Axis::new(label, Unit::Count.into(), Scale::Names(names)), (0..).map(f64::from).take(values.len()).collect());
    };
    let mut axis = Axis::new(label, quantities[0].1.into(), scale);
    if quantities.len() <= 10 {
        axis.ticks = quantities.iter().map(|(value, unit)| (*value, format_value(*value, (*unit).into()))).collect();
    }
    (axis, quantities.into_iter().map(|(value, _)| value).collect())
}

/// Returns the default for `--y`: the first metric for which the scenario has an expectation.
pub fn default_measure(plan: &Plan) -> Option<String> {
    expected_measure(&plan.expectations)
}

/// Like [`default_measure`], for a sweep whose scenario is not at hand.
pub fn expected_measure(expectations: &[Expectation]) -> Option<String> {
    expectations.iter().find_map(|expectation| match &expectation.claim {
        Claim::Compare(Comparison { subject: Subject::Statistic(..), .. }) if expectation.claim.pools_latencies() => {
            Some("window.latency".to_string())
        }
        Claim::Compare(Comparison { subject: Subject::Statistic(statistic, metric), .. }) => {
            Some(format!("{statistic}({})", metric.name))
        }
        Claim::Compare(Comparison { subject: Subject::EachRun(metric), .. }) => Some(metric.name.to_string()),
        Claim::Compare(Comparison { subject: Subject::Operations(_), .. }) => Some("op.latency".to_string()),
        _ => None,
    })
}
