//! Describes the alerts and the metrics over time of monitored runs.

use super::availability::SHADES;
use crate::report::section::{Part, Section};
use crate::run::RunSummary;
use quorate_engine::time::format_duration;
use quorate_scenario::monitoring::{AlertHistory, Dashboard, SampledRun, Signal};
use quorate_scenario::numbers::{count_with_noun, format_nanos, format_number, format_seconds};

/// The short report has room for this many alerts.
const ALERTS_MAX: usize = 4;
const FIRINGS_MAX: usize = 8;
const CHART_COLUMNS_MAX: usize = 48;
const CHART_NAME_WIDTH: usize = 26;
const NO_DATA: &str = "no data in any window";

pub(super) fn alert_facts(run: SampledRun<'_>) -> Vec<(&'static str, String)> {
    let Some(Dashboard { interval, alerts, .. }) = Dashboard::of(run.plan) else { return Vec::new() };
    to_facts(alerts.iter().map(|alert| format!("{}: {}", alert.rule.name, describe(&alert.evaluate(run, interval)))).collect())
}

fn to_facts(mut sentences: Vec<String>) -> Vec<(&'static str, String)> {
    if sentences.len() > ALERTS_MAX {
        let omitted = sentences.split_off(ALERTS_MAX - 1);
        sentences.push(format!("{} more are in the full report", omitted.len()));
    }
    sentences.into_iter().map(|sentence| ("Alert", sentence)).collect()
}

fn describe(history: &AlertHistory) -> String {
    let mut parts = match history.firings.len() {
        _ if !history.has_data() => return NO_DATA.to_string(),
        0 => vec!["never fired".to_string()],
        count => vec![count_with_noun(count as u64, "firing"), count_with_noun(history.false_alarm_count(), "false alarm")],
    };
    parts.extend(history.time_to_fire().map(|time| format!("time to fire {}", format_nanos(time))));
    if history.missed_count() > 0 {
        parts.push(format!(
            "missed {} of {}",
            history.missed_count(),
            count_with_noun(history.incidents.len() as u64, "incident")
        ));
    }
    parts.join(", ")
}

impl RunSummary<'_> {
    pub(super) fn alert_facts(&self) -> Vec<(&'static str, String)> {
        let rules = self.plan.monitoring().into_iter().flat_map(|monitoring| &monitoring.alerts);
        to_facts(rules.map(|rule| format!("{}: {}", rule.name, self.describe_alert(&rule.name))).collect())
    }

    fn describe_alert(&self, name: &str) -> String {
        let mean = |measure: &str| self.summary_of(&format!("alerts.{name}.{measure}")).map(|summary| summary.mean);
        let counts = ["fired", "false_alarms", "missed"].map(|measure| mean(measure).map(format_number));
        let [Some(fired), Some(false_alarms), Some(missed)] = counts else { return NO_DATA.to_string() };
        let time = mean("time_to_fire").map_or(String::new(), |time| format!(", time to fire {}", format_seconds(time)));
        format!("on average {fired} fired, {false_alarms} false, {missed} missed{time}")
    }
}

/// The sections of the full report.
pub(super) fn sections(run: SampledRun<'_>) -> Vec<Section> {
    let Some(dashboard) = Dashboard::of(run.plan) else { return Vec::new() };
    let metrics = (!dashboard.metrics.is_empty()).then(|| metrics_section(&dashboard, run));
    metrics.into_iter().chain((!dashboard.alerts.is_empty()).then(|| alerts_section(&dashboard, run))).collect()
}

fn alerts_section(dashboard: &Dashboard, run: SampledRun<'_>) -> Section {
    let mut section = Section::new("Alerts");
    for alert in &dashboard.alerts {
        let (rule, history) = (&alert.rule, alert.evaluate(run, dashboard.interval));
        section.add_text(format!(
            "{} ({} over {}): {}",
            rule.name,
            rule.condition,
            format_duration(rule.window),
            describe(&history)
        ));
        let firings = history.firings.iter().take(FIRINGS_MAX).map(|firing| {
            let remark = if firing.is_false_alarm { ", a false alarm" } else { "" };
            format!("from {} to {}{remark}", format_nanos(firing.from.0), format_nanos(firing.until.0))
        });
        let rest = (history.firings.len() > FIRINGS_MAX).then(|| format!("and {} more", history.firings.len() - FIRINGS_MAX));
        section.parts.extend(firings.chain(rest).map(|line| Part::Paragraph("    ".to_string(), line)));
    }
    section
}

fn metrics_section(dashboard: &Dashboard, run: SampledRun<'_>) -> Section {
    let mut rows = vec![["metric", "whole run", "lowest", "highest"].map(String::from).to_vec()];
    let (mut chart, width) = (String::new(), run.samples().len().div_ceil(CHART_COLUMNS_MAX).max(1));
    for (name, signal) in dashboard.metrics.iter().flat_map(|(name, signal)| with_roles(name, signal, run)) {
        let values = signal.values(run, 1);
        let cells = [signal.over_whole_run(run), values.iter().flatten().copied().reduce(f64::min), highest(&values)];
        chart += &format!("  {name:CHART_NAME_WIDTH$.CHART_NAME_WIDTH$}  |{}|\n", shade(&values, width));
        rows.push(
            [name].into_iter().chain(cells.map(|value| value.map_or("-".to_string(), |value| signal.format(value)))).collect(),
        );
    }
    let [interval, column] = [1, width as u64].map(|count| format_duration(dashboard.interval.saturating_mul(count)));
    let caption = format!("intervals of {interval} (one column is the peak of {column}; @ is a row's highest value)");
    Section { heading: "Metrics over time", parts: vec![Part::Table(rows), Part::Drawing(caption, chart)] }
}

fn with_roles(name: &str, signal: &Signal, run: SampledRun<'_>) -> Vec<(String, Signal)> {
    let parts =
        signal.by_role(run).into_iter().map(|(role, part)| (format!("  {}", quorate_scenario::escape::one_line(&role)), part));
    [(name.to_string(), signal.clone())].into_iter().chain(parts).collect()
}

fn highest(values: &[Option<f64>]) -> Option<f64> {
    values.iter().flatten().copied().reduce(f64::max)
}

/// One character for each `width` values. Rounds up, so that only 0 and missing values are blank.
fn shade(values: &[Option<f64>], width: usize) -> String {
    let top = highest(values).filter(|top| *top > 0.0).unwrap_or(1.0);
    let level = |column: &[Option<f64>]| libm::ceil(highest(column).unwrap_or(0.0) / top * (SHADES.len() - 1) as f64) as usize;
    values.chunks(width).map(|column| SHADES[level(column)]).collect()
}
