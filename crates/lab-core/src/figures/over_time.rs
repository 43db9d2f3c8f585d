//! Plots metrics over time, one panel each, with the faults and with the thresholds and firings of alerts.

use super::group::{captioned_curve, panels};
use super::labels::signal_label;
use super::{Group, band_of_runs, fault_lane, format_seed_count};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_figure::{Axis, Bound, Caption, Chart, Curve, Lane, Mark, Plot, Point, Scale, Unit};
use quorate_run::run::RunReport;
use quorate_scenario::arithmetic::list::split_list;
use quorate_scenario::monitoring::{Alert, Dashboard, SampledRun, Signal, SignalParser};
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::statistics::{Quantile, sorted};

/// The panels for a scenario that names no metric and has no alert.
const DEFAULT_METRICS: [&str; 4] = ["ops.goodput", "op.latency_p99", "rate(messages.total)", "replication.lag"];

/// A figure of metrics over time, before the runs.
pub struct MetricsFigure {
    scenario: String,
    interval: Nanos,
    panels: Vec<MetricPanel>,
    /// Whether the user chose the panels, so that an empty one is an error.
    is_chosen: bool,
}

struct MetricPanel {
    label: String,
    signal: Signal,
    alert: Option<Alert>,
}

/// The data of one run for a [`MetricsFigure`].
pub struct MetricsRun {
    /// The end of each interval.
    times: Vec<Time>,
    faults: Vec<Lane>,
    panels: Vec<PanelData>,
}

#[derive(Default)]
struct PanelData {
    /// By role; the empty name stands for all nodes.
    lines: ChunkMap<String, Vec<Option<f64>>>,
    bound: Option<Bound>,
    firings: Vec<(f64, f64)>,
}

impl MetricsFigure {
    /// Makes the plan's runs take samples. Each of `chosen` is a metric over time or the name of an alert.
    ///
    /// # Errors
    /// Fails if one of them is neither.
    pub fn new(plan: &mut Plan, chosen: &[String]) -> Result<MetricsFigure, String> {
        plan.take_samples();
        let Dashboard { interval, metrics, alerts } = Dashboard::of(plan).ok_or("the scenario's monitoring is invalid")?;
        let scope = PlanScope::of(plan);
        let parser = SignalParser { scope: scope.scope(), defined: metrics };
        let find = |text: &str| MetricPanel::find(text.trim(), &parser, &alerts);
        let panels = if !chosen.is_empty() {
            chosen.iter().flat_map(|list| split_list(list)).map(find).collect::<Result<_, _>>()?
        } else if alerts.is_empty() && parser.defined.is_empty() {
            DEFAULT_METRICS.into_iter().map(find).collect::<Result<_, _>>()?
        } else {
            let metrics = parser.defined.iter().map(|(name, signal)| MetricPanel::of_metric(name.clone(), signal.clone()));
            alerts.iter().map(MetricPanel::of_alert).chain(metrics).collect()
        };
        Ok(MetricsFigure { scenario: plan.name.clone(), interval, panels, is_chosen: !chosen.is_empty() })
    }

    pub fn measure(&self, report: &RunReport<'_>) -> MetricsRun {
        let run = report.sampled();
        MetricsRun {
            times: run.samples().iter().map(|sample| sample.until).collect(),
            faults: run.faults().iter().map(fault_lane).collect(),
            panels: self.panels.iter().map(|panel| panel.measure(run, self.interval)).collect(),
        }
    }

    /// Whether the runs of both figures can share their panels.
    pub fn has_same_panels(&self, other: &MetricsFigure) -> bool {
        self.panels.iter().map(|panel| &panel.label).eq(other.panels.iter().map(|panel| &panel.label))
    }

    /// Draws a line for each named group of runs, and for each role.
    ///
    /// # Errors
    /// Fails if a chosen metric has no value, or if no metric has one.
    pub fn draw(&self, groups: &[Group<Vec<MetricsRun>>]) -> Result<Chart, String> {
        let runs = runs_of(groups);
        let end = runs.iter().filter_map(|run| run.times.last()).max().map(|end| end.seconds());
        let (mut plots, mut line_names, mut empty) = (Vec::new(), Vec::new(), Vec::new());
        for (index, panel) in self.panels.iter().enumerate() {
            let axes_index = index - empty.len();
            let row = Vec::from_iter(panels(groups).map(|(caption, groups)| {
                panel.plot(curves(groups, index, &mut line_names), &runs_of(groups), index, end).in_panel(caption, axes_index)
            }));
            match row.iter().all(|plot| plot.curves.is_empty()) {
                true => empty.push(panel.label.as_str()),
                false => plots.extend(row),
            }
        }
        if plots.is_empty() || (self.is_chosen && !empty.is_empty()) {
            return Err(format!("no interval has a value of {}; choose other metrics or roles with --y", empty.join(", ")));
        }
        let seeds = groups[0].runs.len() as u64;
        let mut note = format!("Scenario {}, {}", self.scenario, format_seed_count(seeds));
        if runs.iter().all(|run| run.times.first() == Some(&Time(self.interval))) {
            note += &format!(", intervals of {}", format_duration(self.interval));
        }
        note += if seeds > 1 { ". Line: median. Band: 90 % of the runs." } else { "." };
        if panels(groups).any(|(_, groups)| common_faults(&runs_of(groups)).is_none()) {
            note += " Faults are not shown: they differ between runs.";
        }
        if !empty.is_empty() {
            note += &format!(" No values: {}.", empty.join(", "));
        }
        Ok(Chart::new("Metrics over time".to_string(), note, plots))
    }
}

impl MetricPanel {
    fn of_metric(label: String, signal: Signal) -> MetricPanel {
        MetricPanel { label, signal, alert: None }
    }

    fn of_alert(alert: &Alert) -> MetricPanel {
        let label = format!("alert {}: {}", alert.rule.name, alert.metric);
        MetricPanel { label, signal: alert.signal.clone(), alert: Some(alert.clone()) }
    }

    fn find(text: &str, parser: &SignalParser<'_>, alerts: &[Alert]) -> Result<MetricPanel, String> {
        if let Some(alert) = alerts.iter().find(|alert| alert.rule.name == text) {
            return Ok(MetricPanel::of_alert(alert));
        }
        let signal = parser.parse_signal(text);
        let signal = signal.map_err(|error| error.message + &error.help.map_or(String::new(), |help| format!(" ({help})")))?;
        let is_own = parser.defined.iter().any(|(name, _)| name == text);
        let label = if is_own { text.to_string() } else { signal_label(text) };
        Ok(MetricPanel::of_metric(label, signal))
    }

    fn measure(&self, run: SampledRun<'_>, interval: Nanos) -> PanelData {
        let Some(alert) = &self.alert else {
            let roles = Some(self.signal.by_role(run)).filter(|roles| !roles.is_empty());
            let signals = roles.unwrap_or_else(|| vec![(String::new(), self.signal.clone())]);
            let lines = signals.into_iter().map(|(role, signal)| (role, signal.values(run, 1))).collect();
            return PanelData { lines, ..PanelData::default() };
        };
        let history = alert.evaluate(run, interval);
        PanelData {
            bound: Some(Bound::new(alert.rule.name.clone(), alert.threshold, false)),
            firings: history.firings.iter().map(|firing| (firing.from.seconds(), firing.until.seconds())).collect(),
            lines: [(String::new(), history.values)].into(),
        }
    }

    fn plot(&self, curves: Vec<Curve>, runs: &[&MetricsRun], index: usize, end: Option<f64>) -> Plot {
        let mut x = Axis::new("time", Unit::Seconds, Scale::Linear);
        x.limits = [Some(0.0), end];
        let mut y = Axis::new(&self.label, self.signal.unit.into(), Scale::Linear).including([0.0]);
        (y.per_second, y.is_measured) = (self.signal.is_per_second.then_some(""), true);
        let mut plot = Plot::new(x, y, curves);
        plot.is_flat = true;
        plot.lanes = common_faults(runs).unwrap_or_default();
        plot.bounds = runs.iter().filter_map(|run| run.panels[index].bound.clone()).collect();
        plot.bounds.dedup();
        if let ([run], Some(_)) = (runs, &self.alert) {
            plot.lanes.push(Lane { name: "firing".to_string(), spans: run.panels[index].firings.clone() });
        }
        plot
    }
}

fn runs_of(groups: &[Group<Vec<MetricsRun>>]) -> Vec<&MetricsRun> {
    groups.iter().flat_map(|group| &group.runs).collect()
}

fn common_faults(runs: &[&MetricsRun]) -> Option<Vec<Lane>> {
    runs.iter().all(|run| run.faults == runs[0].faults).then(|| runs[0].faults.clone())
}

/// The curves of a panel. A line's position in `line_names` is its style in all panels.
fn curves(groups: &[Group<Vec<MetricsRun>>], panel: usize, line_names: &mut Vec<Caption>) -> Vec<Curve> {
    let mut curves = Vec::new();
    for Group { place, runs } in groups {
        for role in runs.iter().flat_map(|run| run.panels[panel].lines.keys()).collect::<ChunkSet<_>>() {
            let name = Caption::plain(role).join(", ", &place.line);
            let style = line_names.iter().position(|other| *other == name).unwrap_or_else(|| {
                line_names.push(name.clone());
                line_names.len() - 1
            });
            // Intervals without a value interrupt the line.
            for piece in points(runs, panel, role).split(Option::is_none).filter(|piece| !piece.is_empty()) {
                let mark = if piece.len() == 1 { Mark::Dots } else { Mark::Band };
                curves.push(captioned_curve(&name, "all", style, mark, piece.iter().flatten().copied().collect()));
            }
        }
    }
    curves
}

/// For each interval, the median of the runs that have a value.
fn points(runs: &[MetricsRun], panel: usize, role: &str) -> Vec<Option<Point>> {
    let point = |(index, time): (usize, &Time)| {
        let values = sorted(&runs.iter().filter_map(|run| *run.panels[panel].lines.get(role)?.get(index)?).collect::<Vec<_>>());
        let interval = || (runs.len() > 1).then(|| band_of_runs(&values));
        (!values.is_empty()).then(|| Point::new(time.seconds(), Quantile::P50.of(&values)).with_interval(interval()))
    };
    let longest_run = runs.iter().max_by_key(|run| run.times.last());
    longest_run.into_iter().flat_map(|run| &run.times).enumerate().map(point).collect()
}
