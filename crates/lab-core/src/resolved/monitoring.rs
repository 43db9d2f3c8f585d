//! Serializes `[monitoring]` and `[[alerts]]`.

use super::JsonTable;
use quorate_engine::monitoring::{AlertRule, Monitoring};
use quorate_engine::time::format_duration;

pub(super) fn monitoring_json(monitoring: &Monitoring) -> JsonTable {
    let metrics = monitoring.metrics.iter().map(|(name, definition)| (name, definition.as_str().into()));
    JsonTable::default().with("interval", format_duration(monitoring.interval)).with_entries("metrics", metrics)
}

pub(super) fn alert_json(rule: &AlertRule) -> JsonTable {
    JsonTable::default()
        .with("name", rule.name.as_str())
        .with("when", rule.condition.as_str())
        .with("window", format_duration(rule.window))
        .with("for", format_duration(rule.pending))
        .with("grace", format_duration(rule.grace))
}
