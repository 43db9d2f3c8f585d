//! The metrics over time and the alerts of one run. Each list of values has one entry for each of `times`.

use quorate_engine::time::seconds;
use quorate_scenario::metrics::Unit;
use quorate_scenario::monitoring::{Alert, AlertHistory, Dashboard, SampledRun, Signal};
use serde_json::{Map, Value, json};

/// `None` unless the run is monitored.
pub(super) fn monitoring_json(run: SampledRun<'_>) -> Option<Value> {
    let Dashboard { interval, metrics, alerts } = Dashboard::of(run.plan)?;
    let metrics: Map<_, _> = metrics.into_iter().map(|(name, signal)| (name, metric_json(&signal, run))).collect();
    let alerts = alerts.iter().map(|alert| (alert.rule.name.clone(), alert_json(alert, &alert.evaluate(run, interval))));
    let times: Vec<f64> = run.samples().iter().map(|sample| sample.until.seconds()).collect();
    Some(json!({ "times": times, "metrics": metrics, "alerts": alerts.collect::<Map<_, _>>() }))
}

fn metric_json(signal: &Signal, run: SampledRun<'_>) -> Value {
    let by_role: Map<_, _> = signal.by_role(run).into_iter().map(|(role, part)| (role, json!(part.values(run, 1)))).collect();
    json!({ "unit": unit_name(signal), "whole_run": signal.over_whole_run(run), "values": signal.values(run, 1), "by_role": by_role })
}

fn alert_json(alert: &Alert, history: &AlertHistory) -> Value {
    let firings = history.firings.iter().map(
        |firing| json!({ "from": firing.from.seconds(), "until": firing.until.seconds(), "false_alarm": firing.is_false_alarm }),
    );
    let incidents = history.incidents.iter().map(|incident| {
        let time_to_fire = incident.time_to_fire.map(seconds);
        json!({ "from": incident.from.seconds(), "until": incident.until.seconds(), "time_to_fire": time_to_fire })
    });
    json!({
        "unit": unit_name(&alert.signal),
        "threshold": alert.threshold,
        "values": history.values,
        "firings": firings.collect::<Vec<_>>(),
        "incidents": incidents.collect::<Vec<_>>(),
    })
}

fn unit_name(signal: &Signal) -> &'static str {
    match (signal.unit, signal.is_per_second) {
        (Unit::Bytes, true) => "bytes/s",
        (_, true) => "1/s",
        (Unit::Seconds, false) => "s",
        (Unit::Bytes, false) => "bytes",
        (Unit::Ratio, false) => "ratio",
        (Unit::Count, false) => "",
    }
}
