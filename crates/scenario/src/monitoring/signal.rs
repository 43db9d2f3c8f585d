//! Computes a metric over time from the samples of a run.

use super::SampledRun;
use super::total::{Aggregate, Total, slide};
use crate::arithmetic::{Binary, Dimension, Expression, Node};
use crate::events::has_unseen_updates;
use crate::expect::{MessageFilter, dimension_of, dimension_per_second, unit_of};
use crate::metrics::Unit;
use crate::numbers::format_value;
use quorate_engine::MessagePurpose;
use quorate_engine::collections::ChunkSet;
use quorate_engine::monitoring::Sample;
use quorate_engine::time::SECOND;

/// A metric over time. Its values are in seconds, bytes or plain numbers, or in these per second.
#[derive(Clone)]
pub struct Signal {
    formula: Formula,
    pub unit: Unit,
    pub is_per_second: bool,
}

#[derive(Clone)]
enum Formula {
    Sampled(Source, Aggregate),
    /// Unlike an expression, a quotient does not round its parts, which are never negative.
    Quotient(Box<[Signal; 2]>),
    Expression(Box<Expression<Signal>>),
}

/// A part of a sample. Durations are in ns.
#[derive(Clone)]
pub(super) enum Source {
    Field(fn(&Sample) -> u64),
    Traffic(MessageFilter),
    DroppedMessages,
    /// The facts of the kind with this index.
    Facts(usize),
    Latencies,
    Observed {
        name: &'static str,
        role: Option<String>,
    },
    NodesDown,
    ReplicationLag,
    Violations,
}

impl Signal {
    pub(super) fn new(source: Source, aggregate: Aggregate, unit: Unit) -> Signal {
        Signal { formula: Formula::Sampled(source, aggregate), unit, is_per_second: false }
    }

    pub(super) fn of_expression(expression: &Expression<Signal>) -> Signal {
        let unsigned = |side: &Expression<Signal>| side.leaf().filter(|signal| !signal.is_signed()).cloned();
        let simple = match &expression.node {
            Node::Binary(Binary::Divide, sides) => {
                unsigned(&sides[0]).and_then(|dividend| dividend.divided_by(unsigned(&sides[1])?))
            }
            _ => expression.leaf().cloned(),
        };
        let (unit, is_per_second) = (unit_of(expression.dimension), expression.dimension.is_per_second());
        simple.unwrap_or_else(|| Signal { formula: Formula::Expression(Box::new(expression.clone())), unit, is_per_second })
    }

    /// `None` if the quotient has no supported unit.
    pub(super) fn divided_by(self, divisor: Signal) -> Option<Signal> {
        let dimension = self.dimension().divided_by(divisor.dimension())?;
        let (unit, is_per_second) = (unit_of(dimension), dimension.is_per_second());
        Some(Signal { formula: Formula::Quotient(Box::new([self, divisor])), unit, is_per_second })
    }

    pub(super) fn share_of(self, whole: Signal) -> Signal {
        Signal { formula: Formula::Quotient(Box::new([self, whole])), unit: Unit::Ratio, is_per_second: false }
    }

    /// `None` unless the signal is a count or a sum.
    pub(super) fn rate(self) -> Option<Signal> {
        let Formula::Sampled(_, Aggregate::Count | Aggregate::Sum) = self.formula else { return None };
        self.divided_by(Signal::new(Source::Field(|sample| sample.until.since(sample.from)), Aggregate::Sum, Unit::Seconds))
    }

    /// Restricts the observed values that have no role yet.
    pub(super) fn for_role(&self, role: &str) -> Signal {
        let formula = match &self.formula {
            Formula::Sampled(Source::Observed { name, role: None }, aggregate) => {
                Formula::Sampled(Source::Observed { name, role: Some(role.to_string()) }, *aggregate)
            }
            Formula::Quotient(parts) => Formula::Quotient(Box::new(parts.each_ref().map(|part| part.for_role(role)))),
            Formula::Expression(expression) => {
                let mut expression = expression.clone();
                expression.change_leaves(&|signal| *signal = signal.for_role(role));
                Formula::Expression(expression)
            }
            other @ Formula::Sampled(..) => other.clone(),
        };
        Signal { formula, ..*self }
    }

    pub(super) fn sources(&self) -> Vec<&Source> {
        match &self.formula {
            Formula::Sampled(source, _) => vec![source],
            Formula::Quotient(parts) => parts.iter().flat_map(Signal::sources).collect(),
            Formula::Expression(expression) => expression.leaves().flat_map(Signal::sources).collect(),
        }
    }

    /// The observed metrics that are not restricted to a role.
    pub(super) fn names_for_all_roles(&self) -> Vec<&'static str> {
        let name_of = |source: &Source| if let Source::Observed { name, role: None } = source { Some(*name) } else { None };
        self.sources().into_iter().filter_map(name_of).collect()
    }

    /// The signal for each role that contributes to all of its observed metrics, in alphabetical order.
    pub fn by_role(&self, run: SampledRun<'_>) -> Vec<(String, Signal)> {
        let roles_of = |name: &str| -> ChunkSet<&str> {
            let observed = run.samples().iter().flat_map(|sample| &sample.observed);
            observed.filter(|values| values.name == name).map(|values| values.role.as_str()).collect()
        };
        let roles = self
            .names_for_all_roles()
            .into_iter()
            .map(roles_of)
            .reduce(|some, others| some.intersection(&others).copied().collect());
        let roles = roles.filter(|roles| roles.iter().any(|role| !role.is_empty())).unwrap_or_default();
        roles.into_iter().map(|role| (if role.is_empty() { "no role" } else { role }.to_string(), self.for_role(role))).collect()
    }

    pub(super) fn dimension(&self) -> Dimension {
        if self.is_per_second { dimension_per_second(self.unit) } else { dimension_of(self.unit) }
    }

    pub(super) fn is_signed(&self) -> bool {
        matches!(&self.formula, Formula::Expression(expression) if expression.may_be_negative(&Signal::is_signed))
    }

    /// The number of operands and operators.
    pub(super) fn size(&self) -> usize {
        match &self.formula {
            Formula::Sampled(..) => 1,
            Formula::Quotient(parts) => 1 + parts.iter().map(Signal::size).sum::<usize>(),
            Formula::Expression(expression) => expression.parts().map(|part| part.leaf().map_or(1, Signal::size)).sum(),
        }
    }

    /// For each interval, the value over the `width` intervals that end with it.
    pub fn values(&self, run: SampledRun<'_>, width: usize) -> Vec<Option<f64>> {
        // Converting only the result keeps a round rate, such as 3 in 100 ms, exact.
        let convert = |value: f64| match self.dimension() {
            Dimension::Time => value / SECOND as f64,
            _ => value,
        };
        self.values_in_ns(run, width).into_iter().map(|value| value.map(convert)).collect()
    }

    /// Like [`Signal::values`], but a duration is in ns.
    fn values_in_ns(&self, run: SampledRun<'_>, width: usize) -> Vec<Option<f64>> {
        match &self.formula {
            Formula::Sampled(source, _) if !source.exists_in(run) => vec![None; run.samples().len()],
            Formula::Sampled(source, aggregate) => {
                let intervals: Vec<Total> = run.samples().iter().map(|sample| source.read(run, sample, *aggregate)).collect();
                slide(&intervals, width, *aggregate)
            }
            Formula::Expression(expression) => {
                let leaves: Vec<_> = expression.leaves().map(|signal| signal.values(run, width)).collect();
                let value_at = |interval: usize| {
                    let mut values = leaves.iter().map(|values| values[interval]);
                    let value = expression.evaluate(&mut |_| values.next()?)?;
                    Some(if self.unit == Unit::Seconds { libm::round(value * SECOND as f64) } else { value })
                };
                (0..run.samples().len()).map(value_at).collect()
            }
            Formula::Quotient(parts) => {
                let scale = |signal: &Signal| if signal.is_per_second { SECOND as f64 } else { 1.0 };
                let factor = scale(self) * scale(&parts[1]) / scale(&parts[0]);
                let [dividends, divisors] = parts.each_ref().map(|part| part.values_in_ns(run, width));
                let pairs = dividends.into_iter().zip(divisors);
                pairs.map(|(dividend, divisor)| Some(dividend? * factor / divisor.filter(|divisor| *divisor > 0.0)?)).collect()
            }
        }
    }

    pub fn over_whole_run(&self, run: SampledRun<'_>) -> Option<f64> {
        self.values(run, run.samples().len().max(1)).pop()?
    }

    pub fn format(&self, value: f64) -> String {
        format_value(value, self.unit) + if self.is_per_second { "/s" } else { "" }
    }
}

impl Source {
    /// Whether the run can have values. A mistyped role must not read as a count of 0.
    fn exists_in(&self, run: SampledRun<'_>) -> bool {
        match self {
            Source::ReplicationLag => {
                let convergence = &run.outcome.convergence;
                convergence.replicated && !convergence.updates.is_empty() && !has_unseen_updates(run.outcome)
            }
            Source::Observed { role: Some(role), .. } => {
                let mut observed = run.samples().iter().flat_map(|sample| &sample.observed);
                run.plan.settings.roles.get(role).is_some() || observed.any(|values| values.role == *role)
            }
            _ => true,
        }
    }

    fn read(&self, run: SampledRun<'_>, sample: &Sample, aggregate: Aggregate) -> Total {
        match self {
            Source::Field(field) => Total::of_value(field(sample)),
            Source::Traffic(filter) => {
                let (kinds, retries) = (run.outcome.ledger.kinds().iter().zip(&sample.traffic), &sample.retried);
                let amounts = kinds
                    .enumerate()
                    .map(|(index, (kind, all))| filter.amount(kind, all.sent, all.bytes, retries.of_kind(index)));
                Total::of_value(amounts.sum())
            }
            Source::DroppedMessages => {
                let kinds = run.outcome.ledger.kinds().iter().zip(&sample.traffic);
                Total::of_value(kinds.filter(|(kind, _)| kind.role != MessagePurpose::Client).map(|(_, all)| all.lost).sum())
            }
            Source::Facts(kind) => Total::of_value(sample.facts.get(*kind).copied().unwrap_or(0)),
            Source::Latencies => Total::of_summary(&sample.latencies, aggregate),
            Source::Observed { name, role } => {
                let of_metric = sample.observed.iter().filter(|values| values.name == *name);
                let selected = of_metric.filter(|values| role.as_ref().is_none_or(|role| *role == values.role));
                selected.fold(Total::default(), |total, values| total.plus(&Total::of_summary(&values.summary, aggregate)))
            }
            Source::NodesDown => Total::of_value(run.plan.nodes.saturating_sub(sample.running_nodes).into()),
            Source::ReplicationLag => Total::of_value(sample.replication_lag),
            Source::Violations => Total::of_value(run.violations_in(sample)),
        }
    }
}
