//! The operators and functions of expressions: the dimension and the value of each result.

use super::{Comparator, Dimension, Number, Quantity, Rational, sums};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unary {
    Negate,
    Not,
    Floor,
    Ceil,
    Abs,
    Log2,
    Ln,
    Exp,
    Sqrt,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Binary {
    Add,
    Subtract,
    Multiply,
    Divide,
    Power,
    Min,
    Max,
    Compare(Comparator),
    And,
    Or,
}

#[derive(Clone, Copy)]
pub(super) enum Function {
    Unary(Unary),
    Variadic(Binary),
    /// A function of constant plain numbers, with its usage. It returns `None` for arguments that the usage does not allow.
    Constant(fn(&[f64]) -> Option<f64>, &'static str),
}

pub(super) const FUNCTIONS: [(&str, Function); 11] = [
    ("min", Function::Variadic(Binary::Min)),
    ("max", Function::Variadic(Binary::Max)),
    ("floor", Function::Unary(Unary::Floor)),
    ("ceil", Function::Unary(Unary::Ceil)),
    ("abs", Function::Unary(Unary::Abs)),
    ("log2", Function::Unary(Unary::Log2)),
    ("ln", Function::Unary(Unary::Ln)),
    ("exp", Function::Unary(Unary::Exp)),
    ("sqrt", Function::Unary(Unary::Sqrt)),
    ("harmonic", Function::Constant(sums::harmonic, "harmonic(n), for a whole n from 0 to 1,000,000")),
    ("binomial", Function::Constant(sums::binomial, "binomial(k, n, p), for whole k and n, and p from 0 to 1")),
];

pub(crate) fn function_names() -> [&'static str; FUNCTIONS.len()] {
    FUNCTIONS.map(|(name, _)| name)
}

fn truth(holds: bool) -> Number {
    Number::whole(holds.into())
}

impl Unary {
    pub(super) fn needs_plain_number(self) -> bool {
        matches!(self, Unary::Log2 | Unary::Ln | Unary::Exp | Unary::Sqrt)
    }

    /// Returns `None` if the result is undefined.
    pub(super) fn apply(self, operand: Number, dimension: Dimension) -> Option<Number> {
        let float = |function: fn(f64) -> f64| Number::float(function(operand.to_f64()));
        let round = |exact: fn(Rational) -> Rational, inexact| match operand.rounded() {
            Number::Exact(value) => Quantity { value, dimension }.rounded(exact).map(Number::Exact),
            Number::Float(_) => float(inexact),
        };
        let result = match self {
            Unary::Negate => Some(operand.negated()),
            Unary::Not => Some(truth(operand.is_zero())),
            Unary::Floor => round(Rational::floor, libm::floor),
            Unary::Ceil => round(Rational::ceil, libm::ceil),
            Unary::Abs => Some(if operand.is_negative() { operand.negated() } else { operand }),
            Unary::Log2 => float(libm::log2),
            Unary::Ln => float(libm::log),
            Unary::Exp => float(libm::exp),
            Unary::Sqrt => float(libm::sqrt),
        };
        result.filter(|result| result.is_finite() || !operand.is_finite())
    }
}

impl Binary {
    /// The dimension of the result, or else an error message.
    pub(super) fn dimension(self, left: Dimension, right: Dimension) -> Result<Dimension, String> {
        let (first, second, common) = (left.describe(), right.describe(), (left == right).then_some(left));
        let comparable = || common.ok_or_else(|| format!("cannot compare {first} and {second}"));
        match self {
            Binary::Add | Binary::Subtract => common.ok_or_else(|| format!("cannot add or subtract {first} and {second}")),
            Binary::Multiply => left.times(right).ok_or_else(|| format!("cannot multiply {first} by {second}")),
            Binary::Divide => left.divided_by(right).ok_or_else(|| format!("cannot divide {first} by {second}")),
            Binary::Power if common == Some(Dimension::Plain) => Ok(Dimension::Plain),
            Binary::Power => Err(format!("a power takes plain numbers, not {first} and {second}; divide by a unit, such as 1s")),
            Binary::Min | Binary::Max => comparable(),
            Binary::Compare(_) | Binary::And | Binary::Or => comparable().map(|_| Dimension::Plain),
        }
    }

    /// `None` is a missing or undefined value. One side alone can decide `and` and `or`.
    pub(super) fn apply(self, left: Option<Number>, right: Option<Number>) -> Option<Number> {
        let known = || left.into_iter().chain(right);
        let result = match self {
            Binary::And if known().any(Number::is_zero) => Some(truth(false)),
            Binary::Or if !known().all(Number::is_zero) => Some(truth(true)),
            Binary::And | Binary::Or => left.and(right),
            Binary::Add => left?.plus(right?),
            Binary::Subtract => left?.minus(right?),
            Binary::Multiply => left?.times(right?),
            Binary::Divide => left?.divided_by(right?),
            Binary::Power => left?.power(right?),
            Binary::Min | Binary::Max => {
                let is_left_less = left?.minus(right?).is_some_and(Number::is_negative);
                if is_left_less == (self == Binary::Min) { left } else { right }
            }
            Binary::Compare(comparator) => Some(truth(comparator.holds(left?.significant_difference(right?)?, 0.0))),
        };
        result.filter(|result| result.is_finite() || !known().all(Number::is_finite))
    }
}
