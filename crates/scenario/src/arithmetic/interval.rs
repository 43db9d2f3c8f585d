//! Evaluates an expression whose leaves are known only to lie in ranges.

use super::comparator::Comparator;
use super::{Binary, Expression, Node, Number, Unary};
use crate::metrics::Range;

/// The ends of a range, in ascending order.
type Ends = [Number; 2];

const UNBOUNDED: Ends = [Number::Float(f64::NEG_INFINITY), Number::Float(f64::INFINITY)];

impl<L> Expression<L> {
    /// A range that contains the result for all values of the leaves. `None` if it depends on a missing leaf, or is undefined.
    pub(crate) fn evaluate_range(&self, range_of: &mut dyn FnMut(&L) -> Option<Range>) -> Option<Range> {
        let [low, high] = self.ends(range_of)?.map(|end| end.to_measured(self.dimension));
        Some(Range { low, high })
    }

    fn ends(&self, range_of: &mut dyn FnMut(&L) -> Option<Range>) -> Option<Ends> {
        match &self.node {
            Node::Constant(value, _) => Some([*value; 2]),
            Node::Leaf(leaf) => {
                let Range { low, high } = range_of(leaf)?;
                Some([Number::measured(low, self.dimension)?, Number::measured(high, self.dimension)?])
            }
            Node::Unary(operator, operand) => {
                let ends = operand.ends(range_of)?;
                let turn = (*operator == Unary::Abs && contains_zero(ends)).then_some(Number::whole(0));
                self.hull(ends.into_iter().chain(turn).map(|end| operator.apply(end, self.dimension)), is_point(ends))
            }
            Node::Binary(operator, sides) => {
                let [left, right] = [sides[0].ends(range_of), sides[1].ends(range_of)];
                let are_points = [left, right].into_iter().flatten().all(is_point);
                if !are_points && left.zip(right).is_some_and(|(left, right)| may_turn(*operator, left, right)) {
                    return Some(self.any_value());
                }
                let corner = |index: usize| operator.apply(left.map(|ends| ends[index / 2]), right.map(|ends| ends[index % 2]));
                let has_both = left.is_some() && right.is_some();
                self.hull((0..4).map(corner), are_points || !has_both && !matches!(operator, Binary::And | Binary::Or))
            }
        }
    }

    /// The range of a monotone operator, from its results at the corners. An undefined one says nothing, unless it `is_certain`.
    fn hull(&self, corners: impl Iterator<Item = Option<Number>>, is_certain: bool) -> Option<Ends> {
        let Some(corners) = corners.collect::<Option<Vec<Number>>>() else { return (!is_certain).then(|| self.any_value()) };
        let order = |one: &&Number, other: &&Number| one.to_f64().total_cmp(&other.to_f64());
        Some([*corners.iter().min_by(order)?, *corners.iter().max_by(order)?])
    }

    fn any_value(&self) -> Ends {
        if self.is_condition { [0, 1].map(Number::whole) } else { UNBOUNDED }
    }
}

/// Whether the result may have an extreme between the corners.
fn may_turn(operator: Binary, left: Ends, right: Ends) -> bool {
    match operator {
        Binary::Divide => contains_zero(right),
        Binary::Power => left[0].is_negative() || contains_zero(left) && right[0].is_negative(),
        Binary::Compare(Comparator::Equal) => left[0].to_f64() <= right[1].to_f64() && right[0].to_f64() <= left[1].to_f64(),
        _ => false,
    }
}

fn is_point([low, high]: Ends) -> bool {
    low.to_f64() == high.to_f64()
}

fn contains_zero([low, high]: Ends) -> bool {
    low.to_f64() <= 0.0 && 0.0 <= high.to_f64()
}
