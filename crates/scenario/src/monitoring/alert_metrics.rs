//! The metrics `alerts.NAME.…`. They depend on the scenario, so a run keeps them beside its filtered message counts.

use super::{AlertHistory, Dashboard, SampledRun};
use crate::expect::alerts::{ALERT_MEASURES, split_alert_metric};
use crate::expect::{MetricRef, MetricSource};
use crate::metrics::Meaning;
use crate::plan::Plan;
use crate::suggest::did_you_mean;
use crate::units::quoted;
use quorate_engine::monitoring_settings::AlertRule;
use quorate_engine::time::seconds;
use quorate_harness::hosted::intern;
use quorate_harness::measurements::defined_metrics;

type Measure = fn(&AlertHistory) -> Option<f64>;

/// In the order of [`ALERT_MEASURES`].
const MEASURES: [Measure; ALERT_MEASURES.len()] = [
    |history| Some(history.firings.len() as f64),
    |history| Some(history.false_alarm_count() as f64),
    |history| Some(history.missed_count() as f64),
    |history| history.time_to_fire().map(seconds),
    |history| Some(seconds(history.firing_time())),
];

fn metric_name(rule: &AlertRule, measure: &str) -> &'static str {
    intern(&format!("alerts.{}.{measure}", rule.name))
}

fn rules(plan: &Plan) -> impl Iterator<Item = &AlertRule> {
    plan.monitoring().into_iter().flat_map(|monitoring| &monitoring.alerts)
}

/// Fails if an input of a formula refers to something that the scenario lacks.
pub fn check_inputs(plan: &Plan, inputs: &[MetricRef]) -> Result<(), String> {
    inputs.iter().try_for_each(|metric| match plan.event_measure(metric) {
        Some(measure) => measure.map(drop).map_err(|error| error.message),
        None => check_alert_exists(plan, metric),
    })
}

fn check_alert_exists(plan: &Plan, metric: &MetricRef) -> Result<(), String> {
    let MetricSource::Metric(name) = &metric.of else { return Ok(()) };
    let names = || rules(plan).map(|rule| rule.name.as_str());
    match split_alert_metric(name) {
        Some((alert, _)) if names().all(|name| name != alert) && plan.protocol.metrics.iter().all(|own| own.name != *name) => {
            Err(format!("[[alerts]] has no alert with the name {}{}", quoted(alert), did_you_mean(alert, names())))
        }
        _ => Ok(()),
    }
}

pub(crate) fn alert_metric_refs(plan: &Plan) -> Vec<MetricRef> {
    rules(plan)
        .flat_map(|rule| ALERT_MEASURES.map(|(measure, unit)| MetricRef::new(metric_name(rule, measure), unit, Meaning::PLAIN)))
        .collect()
}

/// An alert that never had data has no values, because its silence proves nothing.
pub fn alert_metric_values(run: SampledRun<'_>) -> Vec<(&'static str, f64)> {
    let Some(dashboard) = Dashboard::of(run.plan) else { return Vec::new() };
    let mut values = Vec::new();
    for alert in &dashboard.alerts {
        let history = Some(alert.evaluate(run, dashboard.interval)).filter(AlertHistory::has_data);
        let names = ALERT_MEASURES.map(|(name, _)| metric_name(&alert.rule, name));
        values.extend(names.into_iter().zip(MEASURES.map(|measure| history.as_ref().and_then(measure))));
    }
    defined_metrics(values)
}
