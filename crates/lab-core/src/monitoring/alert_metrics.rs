//! The metrics `alerts.NAME.…`. They depend on the scenario, so a run keeps them beside its filtered message counts.

use super::{AlertHistory, Dashboard, SampledRun};
use crate::expect::{MetricRef, MetricSource};
use crate::metrics::Unit;
use crate::plan::Plan;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::monitoring::AlertRule;
use quorate_engine::time::seconds;
use quorate_harness::hosted::intern;
use quorate_harness::measurements::defined_metrics;

type Measure = fn(&AlertHistory) -> Option<f64>;

const MEASURES: [(&str, Unit, Measure); 5] = [
    ("fired", Unit::Count, |history| Some(history.firings.len() as f64)),
    ("false_alarms", Unit::Count, |history| Some(history.false_alarm_count() as f64)),
    ("missed", Unit::Count, |history| Some(history.missed_count() as f64)),
    ("time_to_fire", Unit::Seconds, |history| history.time_to_fire().map(seconds)),
    ("firing_time", Unit::Seconds, |history| Some(seconds(history.firing_time()))),
];

fn metric_name(rule: &AlertRule, measure: &str) -> &'static str {
    intern(&format!("alerts.{}.{measure}", rule.name))
}

/// Splits a metric's name into those of the alert and of the measure.
fn split(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix("alerts.").map(|rest| rest.split_once('.').unwrap_or((rest, "")))
}

fn rules(plan: &Plan) -> impl Iterator<Item = &AlertRule> {
    plan.monitoring().into_iter().flat_map(|monitoring| &monitoring.alerts)
}

/// Resolves a name that begins with `alerts.`. The alert need not exist; see [`check_alert_exists`].
pub(crate) fn alert_metric(name: &str) -> Option<Result<MetricRef, String>> {
    let (alert, wanted) = split(name)?;
    let found = MEASURES.iter().find(|(measure, ..)| *measure == wanted);
    Some(found.map(|(_, unit, _)| MetricRef::metric(intern(name), *unit)).ok_or_else(|| {
        format!("{} is not a metric; write alerts.{alert}.{}", quoted(name), MEASURES.map(|(measure, ..)| measure).join(", ."))
    }))
}

pub(crate) fn check_alert_exists(plan: &Plan, metric: Option<&MetricRef>) -> Result<(), String> {
    let Some(MetricRef { of: MetricSource::Metric(name), .. }) = metric else { return Ok(()) };
    let names = || rules(plan).map(|rule| rule.name.as_str());
    match split(name) {
        Some((alert, _)) if names().all(|name| name != alert) && plan.protocol.metrics.iter().all(|own| own.name != *name) => {
            Err(format!("[[alerts]] has no alert with the name {}{}", quoted(alert), did_you_mean(alert, names())))
        }
        _ => Ok(()),
    }
}

pub(crate) fn alert_metric_refs(plan: &Plan) -> Vec<MetricRef> {
    rules(plan).flat_map(|rule| MEASURES.map(|(measure, unit, _)| MetricRef::metric(metric_name(rule, measure), unit))).collect()
}

/// An alert that never had data has no values, because its silence proves nothing.
pub(crate) fn alert_metric_values(run: SampledRun<'_>) -> Vec<(&'static str, f64)> {
    let Some(dashboard) = Dashboard::of(run.plan) else { return Vec::new() };
    let mut values = Vec::new();
    for alert in &dashboard.alerts {
        let history = Some(alert.evaluate(run, dashboard.interval)).filter(AlertHistory::has_data);
        values.extend(MEASURES.map(|(name, _, measure)| (metric_name(&alert.rule, name), history.as_ref().and_then(measure))));
    }
    defined_metrics(values)
}
