//! Stores an expectation with its bound already evaluated, so that a sweep can be judged without its scenario or protocol.

use super::{Claim, Comparator, Comparison, Derivation, Expectation, MetricRef, POOLED_WINDOW_LATENCY, Statistic, Subject};
use crate::events::{EventCall, FUNCTIONS};
use crate::metrics::{Direction, Unit, parse_unit, unit_name};
use crate::statistics::LatencyScope;
use quorate_harness::hosted::intern;
use serde_json::{Value, json};

impl Expectation {
    pub fn to_stored(&self) -> Value {
        json!({ "name": self.name, "text": self.text, "claim": store_claim(&self.claim) })
    }

    /// The inverse of [`Expectation::to_stored`], except that a filtered message count becomes a metric of the same name: the
    /// result can judge stored values, but cannot measure a run.
    pub fn from_stored(stored: &Value) -> Option<Expectation> {
        let text = |key: &str| stored[key].as_str().map(str::to_string);
        Some(Expectation { name: text("name")?, text: text("text")?, claim: load_claim(&stored["claim"])? })
    }
}

impl MetricRef {
    /// A column of a stored result, which has only its name and its unit.
    pub fn stored(name: &str, unit: Unit) -> MetricRef {
        let check = name.strip_prefix("rate(").and_then(|rest| rest.strip_suffix(')')).filter(|_| unit == Unit::Ratio);
        check.map_or_else(|| load_metric(name, unit), |check| MetricRef::of_check(intern(check)))
    }
}

/// Recognises a measure of events by its name.
fn load_metric(name: &str, unit: Unit) -> MetricRef {
    let text = intern(name);
    let Some((function, _)) = name.split_once('(').filter(|(function, _)| FUNCTIONS.contains(function)) else {
        return MetricRef::metric(text, unit);
    };
    let waits = matches!(function, "first" | "spread" | "arrival" | "catch_up");
    MetricRef::of_events(EventCall { text, waits, counts_unfinished: name.contains("statistic = unfinished") }, unit)
}

/// Stores numbers as their bits, because a bound that changed in its last digit could change a verdict.
fn store_claim(claim: &Claim) -> Value {
    let Comparison { subject, comparator, bound, confidence } = match claim {
        Claim::Check(name) => return Value::from(*name),
        Claim::Compare(comparison) => comparison,
    };
    let mut stored = match subject {
        Subject::EachRun(metric) => json!({ "metric": &*metric.name, "unit": unit_name(metric.unit) }),
        Subject::Statistic(statistic, metric) => {
            json!({ "metric": &*metric.name, "unit": unit_name(metric.unit), "statistic": statistic.to_string() })
        }
        Subject::Rate(condition) => json!({ "rate": store_claim(condition) }),
        Subject::Operations(quantile, LatencyScope::Run) => json!({ "statistic": quantile.to_string() }),
        Subject::Operations(quantile, LatencyScope::Window) => {
            json!({ "metric": POOLED_WINDOW_LATENCY, "unit": unit_name(Unit::Seconds), "statistic": quantile.to_string() })
        }
    };
    if let Some(derivation) = claim.metric().and_then(MetricRef::derivation) {
        store_derivation(derivation, &mut stored);
    }
    stored["comparator"] = comparator.symbol().into();
    stored["bound"] = bound.to_bits().into();
    stored["confidence"] = confidence.map(f64::to_bits).into();
    stored
}

fn load_claim(stored: &Value) -> Option<Claim> {
    if let Some(check) = stored.as_str() {
        return Some(Claim::Check(intern(check)));
    }
    let metric = |name: &str| {
        let unit = parse_unit(stored["unit"].as_str()?)?;
        Some(match stored.get("derivation") {
            Some(_) => MetricRef::derived(name, unit, load_derivation(stored)?),
            None => load_metric(name, unit),
        })
    };
    let subject = match (stored["metric"].as_str(), stored["statistic"].as_str().map(Statistic::from_name)) {
        (Some(POOLED_WINDOW_LATENCY), Some(Some(Statistic::Quantile(quantile)))) => {
            Subject::Operations(quantile, LatencyScope::Window)
        }
        (Some(name), None) => Subject::EachRun(metric(name)?),
        (Some(name), Some(statistic)) => Subject::Statistic(statistic?, metric(name)?),
        (None, Some(Some(Statistic::Quantile(quantile)))) => Subject::Operations(quantile, LatencyScope::Run),
        (None, _) => Subject::Rate(Box::new(load_claim(stored.get("rate")?)?)),
    };
    Some(Claim::Compare(Comparison {
        subject,
        comparator: Comparator::from_symbol(stored["comparator"].as_str()?)?,
        bound: f64::from_bits(stored["bound"].as_u64()?),
        confidence: stored["confidence"].as_u64().map(f64::from_bits),
    }))
}

/// The field `derivation` is a text of JSON: three flags, and the name, unit and check of each input.
type StoredDerivation = ([bool; 3], Vec<(String, String, Option<String>)>);

const DIRECTIONS: [(Direction, &str); 2] = [(Direction::LowerIsBetter, "lower"), (Direction::HigherIsBetter, "higher")];

fn store_derivation(derivation: &Derivation, stored: &mut Value) {
    let Derivation { is_condition, is_per_second, is_signed, uses_duration, direction, inputs } = derivation;
    let inputs: Vec<_> = inputs.iter().map(|input| (&*input.name, unit_name(input.unit), input.check())).collect();
    stored["derivation"] = json!([[is_condition, is_per_second, is_signed], inputs]).to_string().into();
    stored["uses_duration"] = json!(uses_duration);
    stored["better"] = json!(DIRECTIONS.iter().find(|(known, _)| known == direction).map(|(_, name)| name));
}

/// The inputs of the result can look up values, but cannot measure a run.
fn load_derivation(stored: &Value) -> Option<Derivation> {
    let ([is_condition, is_per_second, is_signed], inputs): StoredDerivation =
        serde_json::from_str(stored["derivation"].as_str()?).ok()?;
    let inputs = inputs.iter().map(|(name, unit, check)| match check {
        Some(check) => Some(MetricRef::of_check(intern(check))),
        None => Some(load_metric(name, parse_unit(unit)?)),
    });
    let direction = DIRECTIONS.iter().find(|(_, name)| stored["better"] == *name).map_or(Direction::Neutral, |(known, _)| *known);
    let uses_duration = stored["uses_duration"] == true;
    Some(Derivation { is_condition, is_per_second, is_signed, uses_duration, direction, inputs: inputs.collect::<Option<_>>()? })
}
