//! The names of the metrics of alerts.

use crate::metrics::Unit;
use crate::units::quoted;

/// Each alert has the metrics `alerts.NAME.MEASURE`.
pub(crate) const ALERT_MEASURES: [(&str, Unit); 5] = [
    ("fired", Unit::Count),
    ("false_alarms", Unit::Count),
    ("missed", Unit::Count),
    ("time_to_fire", Unit::Seconds),
    ("firing_time", Unit::Seconds),
];

/// Splits a metric's name into those of the alert and of the measure.
pub fn split_alert_metric(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix("alerts.").map(|rest| rest.split_once('.').unwrap_or((rest, "")))
}

/// The unit of a metric whose name begins with `alerts.`. The alert need not exist.
pub(crate) fn alert_unit(name: &str) -> Option<Result<Unit, String>> {
    let (alert, wanted) = split_alert_metric(name)?;
    let found = ALERT_MEASURES.iter().find(|(measure, _)| *measure == wanted);
    Some(found.map(|(_, unit)| *unit).ok_or_else(|| {
        format!(
            "{} is not a metric; write alerts.{alert}.{}",
            quoted(name),
            ALERT_MEASURES.map(|(measure, _)| measure).join(", .")
        )
    }))
}
