//! A *derived metric* is a formula that each run evaluates and keeps beside its other metrics: an entry of `[measures]`, or an
//! expression that an expectation bounds.

use super::format::format_metric;
use super::judge::describe_value;
use super::{Claim, Comparison, Formula, MetricRef, RunResults, Subject};
use crate::metrics::{Meaning, Period, Value};
use crate::statistics::Support;

/// An entry of `[measures]`.
#[derive(Clone, PartialEq, Debug)]
pub struct NamedMeasure {
    pub name: String,
    pub text: String,
    /// Holds the formulas of other named measures in the place of their names.
    pub formula: Formula,
}

#[derive(Clone, PartialEq, Debug)]
pub struct DerivedMetric {
    pub metric: MetricRef,
    pub formula: Formula,
    /// Whether a comparison takes a missing time as infinite. In an expected expression, it counts against the bound instead.
    pub is_named: bool,
}

/// What a verdict needs to know of a derived metric, without its formula.
#[derive(PartialEq, Debug)]
pub struct Derivation {
    pub(crate) is_condition: bool,
    pub(crate) uses_duration: bool,
    pub(crate) inputs: Vec<MetricRef>,
}

impl NamedMeasure {
    /// `None` for a statistic, which has no value in one run.
    pub fn derived_metric(&self) -> Option<DerivedMetric> {
        self.formula.over_runs().is_none().then(|| DerivedMetric::new(&self.name, &self.formula, true))
    }
}

impl DerivedMetric {
    /// The name is the text in parentheses, so that it resembles no other metric's.
    pub(crate) fn unnamed(formula: &Formula) -> DerivedMetric {
        DerivedMetric::new(&format!("({})", formula.text), formula, false)
    }

    fn new(name: &str, formula: &Formula, is_named: bool) -> DerivedMetric {
        let inputs = formula.inputs();
        let meaning = Meaning {
            better: formula.direction(),
            per: formula.dimension.is_per_second().then_some(Period::Second),
            is_signed: formula.is_signed(),
            is_wait: inputs.iter().any(|input| input.meaning.is_wait),
            ..Meaning::PLAIN
        };
        let derivation = Derivation { is_condition: formula.is_condition, uses_duration: formula.uses_duration(), inputs };
        DerivedMetric {
            metric: MetricRef::derived(name, formula.unit(), meaning, derivation),
            formula: formula.clone(),
            is_named,
        }
    }

    pub fn value_in(&self, run: &impl RunResults) -> Option<Value> {
        self.formula.read(self.is_named, &|metric| run.value(metric))
    }
}

impl MetricRef {
    /// The text that follows a value, because [`Unit`] has no rates.
    pub fn period_suffix(&self) -> &'static str {
        if self.is_per_second() { "/s" } else { "" }
    }

    /// Lists the values of the inputs in a run.
    pub(super) fn describe_inputs(&self, run: &impl RunResults) -> String {
        let describe = |input: &MetricRef| match (input.check(), run.value(input)) {
            (Some(check), value) => match value.and_then(Value::number) {
                Some(holds) => format!("{check} {}", if holds > 0.0 { "holds" } else { "is violated" }),
                None => format!("{check} is undecided"),
            },
            (None, None) => format!("{} has no value", input.name),
            (None, Some(value)) => format!("{} is {}", input.name, describe_value(value, &|number| format_metric(number, input))),
        };
        self.inputs().iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    /// The metrics from which this one is derived, or else this one.
    pub fn inputs(&self) -> Vec<MetricRef> {
        self.derivation().map_or_else(|| vec![self.clone()], |derivation| derivation.inputs.clone())
    }

    pub fn is_condition(&self) -> bool {
        self.derivation().is_some_and(|derivation| derivation.is_condition)
    }

    /// A value of this metric, as reports show it.
    pub fn format(&self, value: f64) -> String {
        crate::numbers::format_value(value, self.unit) + self.period_suffix()
    }

    pub fn support(&self) -> Support {
        Support::of(self.unit, self.meaning.is_signed)
    }

    /// Whether this is a rate by its formula. A metric that counts per second is a plain number too.
    pub fn is_per_second(&self) -> bool {
        self.is_derived() && self.meaning.is_per_second()
    }
}

impl Claim {
    /// The text that follows the value that the claim bounds.
    pub fn period_suffix(&self) -> &'static str {
        match self {
            _ if self.event_rate().is_some() => "/h",
            Claim::Compare(Comparison { subject: Subject::EachRun(metric) | Subject::Statistic(_, metric), .. })
                if metric.meaning.is_per_second() =>
            {
                "/s"
            }
            _ => "",
        }
    }

    /// The metrics on which the claim depends.
    pub fn inputs(&self) -> Vec<MetricRef> {
        self.metric().map_or_else(Vec::new, MetricRef::inputs)
    }

    /// Whether every run must meet a condition that is no bound on one number.
    pub fn is_condition(&self) -> bool {
        self.binds_each_run() && self.metric().is_some_and(MetricRef::is_condition)
    }
}
