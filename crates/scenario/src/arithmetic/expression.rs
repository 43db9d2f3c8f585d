//! The typed tree of an expression. Its leaves are the values that are unknown while parsing, such as the metrics of a run.

use super::{Binary, Comparator, Dimension, ExpressionError, Number, Unary};
use std::ops::Range;

#[derive(Clone, PartialEq, Debug)]
pub struct Expression<L> {
    pub node: Node<L>,
    pub dimension: Dimension,
    /// A condition is the plain number 1 if it holds, and 0 otherwise.
    pub is_condition: bool,
    /// The source, with single spaces and without enclosing parentheses.
    pub text: String,
    pub span: Range<usize>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Node<L> {
    /// The parser reduces each subtree without a leaf to its value.
    Constant(Number, Origin),
    Leaf(Box<L>),
    Unary(Unary, Box<Expression<L>>),
    Binary(Binary, Box<[Expression<L>; 2]>),
}

/// How a constant is written. A formula may have another value in the next scenario of a sweep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    Literals,
    Name,
    Formula,
}

impl<L> Expression<L> {
    /// The parser fills in the text and the span.
    pub(super) fn new(node: Node<L>, dimension: Dimension) -> Expression<L> {
        Expression { node, dimension, is_condition: false, text: String::new(), span: 0..0 }
    }

    pub(crate) fn of_leaf(leaf: L, dimension: Dimension) -> Expression<L> {
        Expression::new(Node::Leaf(Box::new(leaf)), dimension)
    }

    pub(crate) fn error(&self, message: impl Into<String>) -> ExpressionError {
        ExpressionError::new(message, self.span.clone())
    }

    pub(crate) fn constant(&self) -> Option<Number> {
        if let Node::Constant(value, _) = self.node { Some(value) } else { None }
    }

    pub fn leaf(&self) -> Option<&L> {
        if let Node::Leaf(leaf) = &self.node { Some(leaf) } else { None }
    }

    /// If this compares something with a constant: the subject, the comparator and the bound, as if written in that order.
    pub fn as_bound(&self) -> Option<(&Expression<L>, Comparator, &Expression<L>)> {
        let Node::Binary(Binary::Compare(comparator), sides) = &self.node else { return None };
        match &**sides {
            [subject, bound] if bound.constant().is_some() => Some((subject, *comparator, bound)),
            [bound, subject] if bound.constant().is_some() => Some((subject, comparator.mirrored(), bound)),
            _ => None,
        }
    }

    /// This expression and all its subexpressions, from left to right.
    pub fn parts(&self) -> impl Iterator<Item = &Expression<L>> {
        let mut pending = vec![self];
        std::iter::from_fn(move || {
            let part = pending.pop()?;
            match &part.node {
                Node::Constant(..) | Node::Leaf(_) => {}
                Node::Unary(_, operand) => pending.push(operand),
                Node::Binary(_, sides) => pending.extend(sides.iter().rev()),
            }
            Some(part)
        })
    }

    pub(crate) fn leaves(&self) -> impl Iterator<Item = &L> {
        self.parts().filter_map(Expression::leaf)
    }

    pub(crate) fn change_leaves(&mut self, change: &dyn Fn(&mut L)) {
        match &mut self.node {
            Node::Constant(..) => {}
            Node::Leaf(leaf) => change(leaf),
            Node::Unary(_, operand) => operand.change_leaves(change),
            Node::Binary(_, sides) => sides.iter_mut().for_each(|side| side.change_leaves(change)),
        }
    }

    /// Evaluates the tree, with times in seconds and rates per second. `value_of` is called once for each leaf, from left to right.
    /// An infinite leaf counts only within a comparison, and is otherwise missing. Returns `None` if the result depends on a missing
    /// leaf or is undefined.
    pub(crate) fn evaluate(&self, value_of: &mut dyn FnMut(&L) -> Option<f64>) -> Option<f64> {
        match &self.node {
            Node::Leaf(leaf) => value_of(leaf),
            _ => self.number(value_of, false).map(|number| number.to_measured(self.dimension)),
        }
    }

    /// Like [`Expression::evaluate`], but an infinite leaf counts everywhere.
    pub fn evaluate_with_infinity(&self, value_of: &mut dyn FnMut(&L) -> Option<f64>) -> Option<f64> {
        self.number(value_of, true).map(|number| number.to_measured(self.dimension))
    }

    fn number(&self, value_of: &mut dyn FnMut(&L) -> Option<f64>, is_compared: bool) -> Option<Number> {
        let is_compared = is_compared || self.is_condition;
        match &self.node {
            Node::Constant(value, _) => Some(*value),
            Node::Leaf(leaf) => {
                Number::measured(value_of(leaf)?, self.dimension).filter(|value| is_compared || value.is_finite())
            }
            Node::Unary(operator, operand) => operator.apply(operand.number(value_of, is_compared)?, self.dimension),
            Node::Binary(operator, sides) => {
                operator.apply(sides[0].number(value_of, is_compared), sides[1].number(value_of, is_compared))
            }
        }
    }

    /// Returns false only if no values of the leaves can make the result negative.
    pub(crate) fn may_be_negative(&self, is_signed: &dyn Fn(&L) -> bool) -> bool {
        match &self.node {
            _ if self.is_condition => false,
            Node::Constant(value, _) => value.is_negative(),
            Node::Leaf(leaf) => is_signed(leaf),
            Node::Unary(Unary::Abs | Unary::Exp | Unary::Sqrt, _) => false,
            Node::Unary(Unary::Floor | Unary::Ceil, operand) => operand.may_be_negative(is_signed),
            Node::Unary(..) | Node::Binary(Binary::Subtract, _) => true,
            Node::Binary(_, sides) => sides[0].may_be_negative(is_signed) || sides[1].may_be_negative(is_signed),
        }
    }
}
