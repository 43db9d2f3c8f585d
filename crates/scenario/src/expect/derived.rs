//! A *derived metric* is a formula that each run evaluates and keeps beside its other metrics: an entry of `[measures]`, or an
//! expression that an expectation bounds.

use super::format::format_metric;
use super::{Claim, Comparison, Formula, Infinite, MetricRef, RunResults, Subject};
use crate::metrics::{self, Direction, Unit};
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
    pub infinite: Infinite,
}

/// What a verdict needs to know of a derived metric, without its formula.
#[derive(PartialEq, Debug)]
pub struct Derivation {
    pub(crate) is_condition: bool,
    pub(crate) is_per_second: bool,
    pub is_signed: bool,
    pub(crate) uses_duration: bool,
    pub(crate) direction: Direction,
    pub(crate) inputs: Vec<MetricRef>,
}

impl NamedMeasure {
    /// `None` for a statistic, which has no value in one run.
    pub fn derived_metric(&self) -> Option<DerivedMetric> {
        self.formula.over_runs().is_none().then(|| DerivedMetric::new(&self.name, &self.formula, Infinite::Times))
    }
}

impl DerivedMetric {
    /// The name is the text in parentheses, so that it resembles no other metric's.
    pub(crate) fn unnamed(formula: &Formula) -> DerivedMetric {
        DerivedMetric::new(&format!("({})", formula.text), formula, Infinite::Nothing)
    }

    fn new(name: &str, formula: &Formula, infinite: Infinite) -> DerivedMetric {
        let derivation = Derivation {
            is_condition: formula.is_condition,
            is_per_second: formula.dimension.is_per_second(),
            is_signed: formula.is_signed(),
            uses_duration: formula.uses_duration(),
            direction: formula.direction(),
            inputs: formula.inputs(),
        };
        DerivedMetric { metric: MetricRef::derived(name, formula.unit(), derivation), formula: formula.clone(), infinite }
    }
}

impl MetricRef {
    /// The text that follows a value, because [`Unit`] has no rates.
    pub(crate) fn period_suffix(&self) -> &'static str {
        if self.is_per_second() { "/s" } else { "" }
    }

    /// Lists the values of the inputs in a run.
    pub(super) fn describe_inputs(&self, run: &impl RunResults) -> String {
        let describe = |input: &MetricRef| match (input.check(), run.metric(&input.name)) {
            (Some(check), None) => format!("{check} is undecided"),
            (Some(check), Some(value)) => format!("{check} {}", if value > 0.0 { "holds" } else { "is violated" }),
            (None, None) => format!("{} has no value", input.name),
            (None, Some(value)) => format!("{} is {}", input.name, format_metric(value, input)),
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
        match self.derivation() {
            Some(Derivation { is_signed: true, .. }) if self.unit != Unit::Ratio => Support::Real,
            _ => metrics::support(&self.name, self.unit),
        }
    }

    pub fn is_per_second(&self) -> bool {
        self.derivation().is_some_and(|derivation| derivation.is_per_second)
    }
}

impl Claim {
    /// The text that follows the value that the claim bounds.
    pub fn period_suffix(&self) -> &'static str {
        match self {
            _ if self.event_rate().is_some() => "/h",
            Claim::Compare(Comparison { subject: Subject::EachRun(metric) | Subject::Statistic(_, metric), .. }) => {
                let is_rate = !metric.is_derived() && crate::metrics::is_per_second(&metric.name);
                if is_rate { "/s" } else { metric.period_suffix() }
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
