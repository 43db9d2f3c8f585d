//! The declaration of a metric as sweeps and reports store it. The sweeps of earlier releases have only the name and the unit.

use quorate_scenario::expect::MetricRef;
use quorate_scenario::metrics::stored::{StoredMeaning, meaning_of};
use quorate_scenario::metrics::{own_metrics, parse_unit, unit_name};
use quorate_scenario::plan::Plan;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Serialize, Deserialize)]
struct StoredDeclaration {
    name: String,
    unit: String,
    meaning: Option<StoredMeaning>,
}

pub fn to_json(metric: &MetricRef) -> Value {
    let (name, unit) = (metric.name.to_string(), unit_name(metric.unit).to_string());
    json!(StoredDeclaration { name, unit, meaning: Some(metric.meaning.into()) })
}

pub fn from_json(stored: &Value) -> Option<MetricRef> {
    let StoredDeclaration { name, unit, meaning } = StoredDeclaration::deserialize(stored).ok()?;
    Some(MetricRef::stored(&name, parse_unit(&unit)?, meaning_of(&name, meaning)))
}

/// Those that a reader cannot know: of the protocol's own metrics, and of the scenario's measures.
pub(crate) fn add_to_report(plan: &Plan, report: &mut Value) {
    let own = own_metrics(plan.protocol.0).iter().map(|metric| to_json(&MetricRef::of(metric)));
    report["declarations"] = own.chain(plan.slices.iter().map(to_json)).collect();
}

/// The reports of earlier releases have none.
pub fn of_report(report: &Value) -> Vec<MetricRef> {
    report["declarations"].as_array().into_iter().flatten().filter_map(from_json).collect()
}
