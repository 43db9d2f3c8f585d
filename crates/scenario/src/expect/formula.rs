//! A *formula* is the tree of a measure or of an expectation. Its leaves are metrics of one run, or statistics over many.

use super::{DURATION, ExpressionError, MetricRef, Statistic, dimension_of, dimension_per_second};
use crate::arithmetic::{Binary, Dimension, Expression, Node};
use crate::metrics::{Range, Unit, Value};
use crate::statistics::{LatencyScope, Quantile, Support};

pub type Formula = Expression<Term>;

#[derive(Clone, PartialEq, Debug)]
pub enum Term {
    /// A metric, or the verdict of a check ([`MetricRef::of_check`]).
    Metric(MetricRef),
    OverRuns(Aggregate, Formula),
}

/// How the values of many runs become one number.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Aggregate {
    Statistic(Statistic),
    /// The share of the runs in which a condition holds.
    Share,
    /// A latency quantile over the operations of all runs.
    Pooled(Quantile, LatencyScope),
    /// All events divided by all simulated time, per hour. The formula is the metric `NAME/h`.
    EventRate,
    /// The formula combines statistics, as `max(x) - min(x)` does.
    Combined,
}

/// A formula over more shares than this is not tested for being a share itself.
const SHARES_MAX: usize = 6;

impl Formula {
    pub fn of_metric(metric: &MetricRef) -> Formula {
        let dimension = if metric.is_per_second() { dimension_per_second(metric.unit) } else { dimension_of(metric.unit) };
        let leaf = Formula::of_leaf(Term::Metric(metric.clone()), dimension);
        Formula { is_condition: metric.is_truth(), text: metric.name.to_string(), ..leaf }
    }

    /// The mean latency of a run.
    pub fn of_latency(scope: LatencyScope) -> Formula {
        Formula::of_metric(&MetricRef::of_latency(scope))
    }

    pub fn metric(&self) -> Option<&MetricRef> {
        if let Term::Metric(metric) = self.leaf()? { Some(metric) } else { None }
    }

    pub fn over_runs(&self) -> Option<(Aggregate, &Formula)> {
        if let Term::OverRuns(aggregate, formula) = self.leaf()? { Some((*aggregate, formula)) } else { None }
    }

    /// The distinct metrics that the formula reads.
    pub fn inputs(&self) -> Vec<MetricRef> {
        let all = self.leaves().flat_map(|term| match term {
            Term::Metric(metric) => vec![metric.clone()],
            Term::OverRuns(_, formula) => formula.inputs(),
        });
        let mut inputs = Vec::new();
        for metric in all {
            if !inputs.contains(&metric) {
                inputs.push(metric);
            }
        }
        inputs
    }

    /// The number of operands and operators.
    pub(super) fn size(&self) -> usize {
        self.parts().map(|part| 1 + part.over_runs().map_or(0, |(_, formula)| formula.size())).sum()
    }

    /// Fails unless each run has its own value.
    pub fn require_value_of_run(&self) -> Result<(), ExpressionError> {
        if self.constant().is_some() {
            return Err(self.error("the measure uses no metric; write one, such as messages.total"));
        }
        let Some(statistic) = self.parts().find(|part| part.over_runs().is_some()) else { return Ok(()) };
        let rule = "a statistic must enclose the whole expression, as in p99(messages.total / nodes)";
        let error = statistic.error(format!("{} is not a metric of one run; {rule}", statistic.text));
        Err(error.with_help("an expectation compares one statistic with a bound that uses no metric"))
    }

    /// The value in one run, whose metrics `value_of` looks up. If `counts_missing_times`, a comparison takes a missing time as infinite.
    pub fn read(&self, counts_missing_times: bool, value_of: &dyn Fn(&MetricRef) -> Option<Value>) -> Option<Value> {
        if let Some(metric) = self.metric() {
            return value_of(metric);
        }
        let metrics = self.leaves().filter_map(|term| if let Term::Metric(metric) = term { Some(metric) } else { None });
        let operands = Vec::from_iter(metrics.map(|metric| (metric, value_of(metric))));
        let absent_count = operands.iter().filter(|(_, value)| value.is_some_and(Value::is_absent)).count();
        if absent_count > 0 {
            // An outage that never happened took no time. It must not hide the other operands.
            let as_zero =
                |metric: &MetricRef| value_of(metric).map(|value| if value.is_absent() { Value::point(0.0) } else { value });
            return if absent_count == operands.len() { Some(Value::ABSENT) } else { self.read(counts_missing_times, &as_zero) };
        }
        let missing = |metric: &MetricRef| (counts_missing_times && metric.unit == Unit::Seconds).then_some(f64::INFINITY);
        // An evaluation asks for each leaf once, from left to right.
        let evaluate = |operand: &dyn Fn(&MetricRef, Value) -> Option<f64>, counts_infinity: bool| {
            let mut numbers =
                operands.iter().map(|(metric, value)| value.map_or_else(|| missing(metric), |value| operand(metric, value)));
            let mut next = |_: &Term| numbers.next().flatten();
            if counts_infinity { self.evaluate_with_infinity(&mut next) } else { self.evaluate(&mut next) }
        };
        let listed = |metric: &MetricRef, value: Value| if metric.is_truth() { value.number() } else { value.listed };
        let number = evaluate(&listed, false);
        let values = || operands.iter().filter_map(|(_, value)| *value);
        if values().all(Value::is_exact) {
            return number.map(Value::point);
        }
        let mut ranges =
            operands.iter().map(|(metric, value)| value.map(|value| value.range).or(missing(metric).map(Range::point)));
        let range = self.evaluate_range(&mut |_| ranges.next().flatten());
        let unanswered = values().map(|value| value.unanswered).max_by_key(|unanswered| unanswered.count).unwrap_or_default();
        let listed = match number {
            None if !values().any(Value::is_unfinished) => return None,
            None if self.is_condition => range.map(|_| f64::INFINITY),
            // Such as `min(x, 5s)`, or `2 * x`, which is unfinished too.
            None => evaluate(&listed, true).filter(|limit| *limit > f64::NEG_INFINITY),
            number => number,
        };
        // The formula grows with the unfinished value, so it exceeds what it would be if the wait had ended with the run.
        let is_wait = listed == Some(f64::INFINITY) && !self.is_condition;
        let exceeds = is_wait.then(|| evaluate(&|_, value| value.number().or(value.exceeds), false)).flatten();
        let range = range.or(listed.map(|_| Range::UNBOUNDED))?;
        Some(Value { listed, exceeds, range, unanswered })
    }

    /// Whether the formula takes the scenario's `duration` for the length of a run. Comparing a time with it does not.
    pub fn uses_duration(&self) -> bool {
        let is_duration = |part: &Formula| part.constant().is_some() && mentions_duration(&part.text);
        self.parts().any(|part| match &part.node {
            Node::Constant(..) => is_duration(part) && part.dimension != Dimension::Time,
            Node::Binary(Binary::Multiply | Binary::Divide, sides) => sides.iter().any(is_duration),
            Node::Leaf(term) => match &**term {
                Term::Metric(metric) => metric.derivation().is_some_and(|derivation| derivation.uses_duration),
                Term::OverRuns(_, formula) => formula.uses_duration(),
            },
            _ => false,
        })
    }

    /// The value if each metric is this number.
    pub fn number_from(&self, number_of: &dyn Fn(&str) -> Option<f64>) -> Option<f64> {
        self.read(false, &|metric| number_of(&metric.name).map(Value::point))?.number()
    }

    pub fn unit(&self) -> Unit {
        match self.metric() {
            Some(metric) => metric.unit,
            None if self.is_condition || self.is_share() => Unit::Ratio,
            None => super::unit_of(self.dimension),
        }
    }

    pub fn is_signed(&self) -> bool {
        self.may_be_negative(&|term| matches!(term, Term::Metric(metric) if metric.support() == Support::Real))
    }

    /// Whether all inputs are shares, and the result is one too whenever each of them is 0, 1/2 or 1.
    fn is_share(&self) -> bool {
        let inputs = self.inputs();
        let is_share_at = |corner: u32| {
            let digit = |index: usize| f64::from(corner / 3_u32.pow(index as u32) % 3) / 2.0;
            let value = self.number_from(&|name| inputs.iter().position(|input| *input.name == *name).map(digit));
            value.is_some_and(|value| (0.0..=1.0).contains(&value))
        };
        self.dimension == Dimension::Plain
            && inputs.len() <= SHARES_MAX
            && inputs.iter().all(|input| input.unit == Unit::Ratio)
            && (0..3_u32.pow(inputs.len() as u32)).all(is_share_at)
    }
}

/// Whether a user's text has the name `duration`.
pub fn mentions_duration(text: &str) -> bool {
    text.split(|next: char| !next.is_alphanumeric() && !['_', '.'].contains(&next)).any(|word| word == DURATION)
}
