//! Stores an expectation with its bound already evaluated, so that a sweep can be judged without its scenario or protocol.

use super::{Claim, Comparator, Comparison, Derivation, Expectation, MetricRef, POOLED_WINDOW_LATENCY, Statistic, Subject};
use crate::events::{EventCall, FUNCTIONS};
use crate::metrics::stored::{StoredMeaning, meaning_of};
use crate::metrics::{Direction, Meaning, Period, Unit, parse_unit, unit_name};
use crate::statistics::LatencyScope;
use quorate_harness::hosted::intern;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Serialize, Deserialize)]
struct StoredExpectation {
    name: String,
    text: String,
    claim: StoredClaim,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum StoredClaim {
    Check(String),
    Compare(Box<StoredComparison>),
}

/// Numbers are stored as their bits, because a bound that changed in its last digit could change a verdict.
#[derive(Default, Serialize, Deserialize)]
struct StoredComparison {
    #[serde(skip_serializing_if = "Option::is_none")]
    metric: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unit: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    statistic: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rate: Option<StoredClaim>,
    /// A [`StoredDerivation`], as a text of JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    derivation: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    uses_duration: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    better: Option<Direction>,
    /// That of the metric, and then those of its inputs. Earlier releases stored none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    meanings: Vec<StoredMeaning>,
    comparator: String,
    bound: u64,
    confidence: Option<u64>,
}

/// Whether it is a condition, per second and signed; and the name, unit and check of each input.
type StoredDerivation = ([bool; 3], Vec<(String, String, Option<String>)>);

impl Expectation {
    pub fn to_stored(&self) -> Value {
        json!(StoredExpectation { name: self.name.clone(), text: self.text.clone(), claim: store_claim(&self.claim) })
    }

    /// The inverse of [`Expectation::to_stored`], except that a filtered message count becomes a metric of the same name: the
    /// result can judge stored values, but cannot measure a run.
    pub fn from_stored(stored: &Value) -> Option<Expectation> {
        let StoredExpectation { name, text, claim } = StoredExpectation::deserialize(stored).ok()?;
        Some(Expectation { name, text, claim: load_claim(claim)? })
    }
}

impl MetricRef {
    /// A column of a stored result. Its name is a text in the language of measures, which shows where its values came from.
    pub fn stored(name: &str, unit: Unit, meaning: Meaning) -> MetricRef {
        let text = intern(name);
        match name.strip_suffix(')').and_then(|call| call.split_once('(')) {
            Some(("rate", check)) if unit == Unit::Ratio => MetricRef::of_check(intern(check)),
            Some((function, _)) if FUNCTIONS.contains(&function) => {
                MetricRef::of_events(EventCall { text, has_period: false }, unit, meaning)
            }
            _ => MetricRef::new(text, unit, meaning),
        }
    }
}

fn store_claim(claim: &Claim) -> StoredClaim {
    let Comparison { subject, comparator, bound, confidence } = match claim {
        Claim::Check(name) => return StoredClaim::Check(name.to_string()),
        Claim::Compare(comparison) => comparison,
    };
    let mut stored = match subject {
        Subject::EachRun(metric) => store_metric(metric),
        Subject::Statistic(statistic, metric) => {
            StoredComparison { statistic: Some(statistic.to_string()), ..store_metric(metric) }
        }
        Subject::Rate(condition) => StoredComparison { rate: Some(store_claim(condition)), ..StoredComparison::default() },
        Subject::Operations(quantile, scope) => StoredComparison {
            metric: (*scope == LatencyScope::Window).then(|| POOLED_WINDOW_LATENCY.to_string()),
            statistic: Some(quantile.to_string()),
            ..StoredComparison::default()
        },
    };
    stored.comparator = comparator.symbol().to_string();
    stored.bound = bound.to_bits();
    stored.confidence = confidence.map(f64::to_bits);
    StoredClaim::Compare(Box::new(stored))
}

fn store_metric(metric: &MetricRef) -> StoredComparison {
    let inputs = metric.derivation().map_or(&[][..], |derivation| &derivation.inputs);
    let store_derivation = |derivation: &Derivation| {
        let inputs = Vec::from_iter(inputs.iter().map(|input| (&*input.name, unit_name(input.unit), input.check())));
        json!([[derivation.is_condition, metric.meaning.is_per_second(), metric.meaning.is_signed], inputs]).to_string()
    };
    StoredComparison {
        metric: Some(metric.name.to_string()),
        unit: Some(unit_name(metric.unit).to_string()),
        derivation: metric.derivation().map(store_derivation),
        uses_duration: metric.derivation().map(|derivation| derivation.uses_duration),
        meanings: [metric].into_iter().chain(inputs).map(|metric| metric.meaning.into()).collect(),
        ..StoredComparison::default()
    }
}

fn load_claim(stored: StoredClaim) -> Option<Claim> {
    let mut stored = match stored {
        StoredClaim::Check(check) => return Some(Claim::Check(intern(&check))),
        StoredClaim::Compare(comparison) => *comparison,
    };
    let statistic = stored.statistic.as_deref().map(Statistic::from_name);
    let subject = match (stored.metric.as_deref(), statistic) {
        (Some(POOLED_WINDOW_LATENCY), Some(Some(Statistic::Quantile(quantile)))) => {
            Subject::Operations(quantile, LatencyScope::Window)
        }
        (Some(name), None) => Subject::EachRun(load_metric(name, &stored)?),
        (Some(name), Some(statistic)) => Subject::Statistic(statistic?, load_metric(name, &stored)?),
        (None, Some(Some(Statistic::Quantile(quantile)))) => Subject::Operations(quantile, LatencyScope::Run),
        (None, _) => Subject::Rate(Box::new(load_claim(stored.rate.take()?)?)),
    };
    Some(Claim::Compare(Comparison {
        subject,
        comparator: Comparator::from_symbol(&stored.comparator)?,
        bound: f64::from_bits(stored.bound),
        confidence: stored.confidence.map(f64::from_bits),
    }))
}

/// The inputs of the result can look up values, but cannot measure a run.
fn load_metric(name: &str, stored: &StoredComparison) -> Option<MetricRef> {
    let unit = parse_unit(stored.unit.as_deref()?)?;
    let meaning = |index: usize, name: &str| meaning_of(name, stored.meanings.get(index).cloned());
    let Some(derivation) = &stored.derivation else { return Some(MetricRef::stored(name, unit, meaning(0, name))) };
    let ([is_condition, is_per_second, is_signed], inputs): StoredDerivation = serde_json::from_str(derivation).ok()?;
    let load_input = |(index, (name, unit, _)): (usize, &(String, String, _))| {
        Some(MetricRef::stored(name, parse_unit(unit)?, meaning(index + 1, name)))
    };
    let inputs: Vec<MetricRef> = inputs.iter().enumerate().map(load_input).collect::<Option<_>>()?;
    let of_earlier_release = || Meaning {
        better: stored.better.unwrap_or_default(),
        per: is_per_second.then_some(Period::Second),
        is_signed,
        is_wait: inputs.iter().any(|input| input.meaning.is_wait),
        ..Meaning::PLAIN
    };
    let meaning = stored.meanings.first().cloned().map_or_else(of_earlier_release, Meaning::from);
    let derivation = Derivation { is_condition, uses_duration: stored.uses_duration == Some(true), inputs };
    Some(MetricRef::derived(name, unit, meaning, derivation))
}
