//! Which direction of a metric or a formula is better, and whether it waits for something.

use super::{Formula, MetricRef, MetricSource, Term};
use crate::arithmetic::{Binary, Comparator, Node, Unary};
use crate::metrics::{self, Direction, Unit};

impl MetricRef {
    /// Whether a run has no value if a wait outlasts it.
    pub fn is_wait(&self) -> bool {
        match &self.of {
            MetricSource::Derived(derivation) => derivation.inputs.iter().any(MetricRef::is_wait),
            MetricSource::Events(call) if call.waits && self.unit == Unit::Seconds => true,
            _ => metrics::is_censored(&self.name) || metrics::headlines::is_wait(&self.name),
        }
    }

    pub fn direction(&self) -> Direction {
        match &self.of {
            MetricSource::Derived(derivation) => derivation.direction,
            MetricSource::Check(_) => Direction::HigherIsBetter,
            MetricSource::Events(call) if call.counts_unfinished || self.unit == Unit::Seconds => Direction::LowerIsBetter,
            _ => metrics::direction(&self.name),
        }
    }
}

impl Formula {
    /// The direction in which the formula moves if all its metrics improve, where its form shows that.
    pub fn direction(&self) -> Direction {
        let oriented = |part: &Formula, is_rising: bool| match part.direction() {
            Direction::LowerIsBetter if !is_rising => Direction::HigherIsBetter,
            Direction::HigherIsBetter if !is_rising => Direction::LowerIsBetter,
            direction => direction,
        };
        let (operator, [left, right]) = match &self.node {
            Node::Constant(..) | Node::Unary(Unary::Abs, _) => return Direction::Neutral,
            Node::Leaf(term) => {
                return match &**term {
                    Term::Metric(metric) => metric.direction(),
                    Term::OverRuns(_, formula) => formula.direction(),
                };
            }
            Node::Unary(operator, operand) => return oriented(operand, !matches!(operator, Unary::Negate | Unary::Not)),
            Node::Binary(operator, sides) => (operator, &**sides),
        };
        let (rises_with_left, rises_with_right) = match operator {
            Binary::Multiply | Binary::Divide if left.is_signed() || right.is_signed() => return Direction::Neutral,
            Binary::Power | Binary::Compare(Comparator::Equal) => return Direction::Neutral,
            Binary::Compare(Comparator::Less | Comparator::AtMost) => (false, true),
            Binary::Compare(_) | Binary::Subtract | Binary::Divide => (true, false),
            Binary::Add | Binary::Multiply | Binary::Min | Binary::Max | Binary::And | Binary::Or => (true, true),
        };
        match (oriented(left, rises_with_left), oriented(right, rises_with_right)) {
            (one, other) if one == other || right.constant().is_some() => one,
            (_, other) if left.constant().is_some() => other,
            _ => Direction::Neutral,
        }
    }
}
