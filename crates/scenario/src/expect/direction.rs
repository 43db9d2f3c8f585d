//! Which direction of a formula is better.

use super::{Formula, Term};
use crate::arithmetic::{Binary, Comparator, Node, Unary};
use crate::metrics::Direction;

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
                    Term::Metric(metric) => metric.meaning.better,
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
