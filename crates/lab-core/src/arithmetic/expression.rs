//! Parses and evaluates expressions in one pass:
//!
//! ```text
//! sum      = product { ( "+" | "-" ) product }
//! product  = factor { ( "*" | "/" ) factor }
//! factor   = NUMBER | NAME | function "(" sum { "," sum } ")" | "(" sum ")" | "-" factor
//! function = "min" | "max" | "floor" | "ceil"
//! ```
//!
//! The caller limits the length of the text, which bounds the recursion depth.

use super::token::{Cursor, Token, TokenKind};
use super::{Dimension, ExpressionError, NameResolver, Quantity, Rational};
use crate::suggest::did_you_mean;
use crate::units;
use std::ops::Range;

/// The value of a subexpression and its byte range in the text.
pub(crate) struct Operand {
    pub(crate) quantity: Quantity,
    pub(crate) span: Range<usize>,
}

/// Evaluates a sum and leaves the cursor on the first token after the sum.
pub(crate) fn evaluate_sum(cursor: &mut Cursor<'_, '_>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let mut left = evaluate_product(cursor, names)?;
    while let Some(operator) = cursor.take_if("+").or_else(|| cursor.take_if("-")) {
        let right = evaluate_product(cursor, names)?;
        let span = left.span.start..right.span.end;
        let (left_dimension, right_dimension) = (left.quantity.dimension, right.quantity.dimension);
        if left_dimension != right_dimension {
            let message = format!("cannot add or subtract {} and {}", left_dimension.describe(), right_dimension.describe());
            return Err(ExpressionError::new(message, span));
        }
        let addend = if operator.text == "+" { right.quantity.value } else { right.quantity.value.negated() };
        left = operand_or_overflow(left.quantity.value.checked_add(addend), left_dimension, span)?;
    }
    Ok(left)
}

fn evaluate_product(cursor: &mut Cursor<'_, '_>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let mut left = evaluate_factor(cursor, names)?;
    while let Some(operator) = cursor.take_if("*").or_else(|| cursor.take_if("/")) {
        let right = evaluate_factor(cursor, names)?;
        let span = left.span.start..right.span.end;
        left = if operator.text == "*" {
            multiply(left.quantity, right.quantity, span)?
        } else {
            divide(&left, &right, span, names)?
        };
    }
    Ok(left)
}

fn multiply(left: Quantity, right: Quantity, span: Range<usize>) -> Result<Operand, ExpressionError> {
    let Some(dimension) = left.dimension.times(right.dimension) else {
        let message = format!("cannot multiply {} by {}", left.dimension.describe(), right.dimension.describe());
        return Err(ExpressionError::new(message, span));
    };
    operand_or_overflow(left.value.checked_mul(right.value), dimension, span)
}

fn divide(left: &Operand, right: &Operand, span: Range<usize>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let (dividend, divisor) = (left.quantity, right.quantity);
    let Some(dimension) = dividend.dimension.divided_by(divisor.dimension) else {
        let message = format!("cannot divide {} by {}", dividend.dimension.describe(), divisor.dimension.describe());
        return Err(ExpressionError::new(message, span));
    };
    if divisor.value.is_zero() {
        return Err(ExpressionError::new(format!("division by zero; the {} is undefined", names.result_noun()), span));
    }
    operand_or_overflow(dividend.value.checked_div(divisor.value), dimension, span)
}

/// Wraps the result of a checked operation in an operand, or reports the overflow (`None`) as an error.
fn operand_or_overflow(value: Option<Rational>, dimension: Dimension, span: Range<usize>) -> Result<Operand, ExpressionError> {
    match value {
        Some(value) => Ok(Operand { quantity: Quantity { value, dimension }, span }),
        None => Err(ExpressionError::new("the result has more than 38 digits; write smaller numbers", span)),
    }
}

/// Evaluates a number, a name, a function call, a parenthesised sum or a negated factor.
fn evaluate_factor(cursor: &mut Cursor<'_, '_>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let token = cursor.peek();
    match (token.kind, token.text) {
        (TokenKind::Number, _) => evaluate_number(cursor.take(), names),
        (TokenKind::Name, _) if cursor.peek_second().text == "(" => evaluate_function(cursor, names),
        (TokenKind::Name, _) => {
            let token = cursor.take();
            let quantity = names.value(token.text).ok_or_else(|| names.unknown_name_error(token))?;
            Ok(Operand { quantity, span: token.span.clone() })
        }
        (TokenKind::Symbol, "(") => {
            cursor.take();
            let inner = evaluate_sum(cursor, names)?;
            let closing = cursor.expect(")")?;
            Ok(Operand { span: token.span.start..closing.span.end, ..inner })
        }
        (TokenKind::Symbol, "-") => {
            cursor.take();
            let inner = evaluate_factor(cursor, names)?;
            let quantity = Quantity { value: inner.quantity.value.negated(), ..inner.quantity };
            Ok(Operand { quantity, span: token.span.start..inner.span.end })
        }
        _ => Err(token
            .single_equals_error()
            .unwrap_or_else(|| token.error(format!("expected {}, found {}", names.operand_nouns(), token.describe())))),
    }
}

/// Evaluates a literal with its unit, if any.
fn evaluate_number(token: &Token<'_>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let quantity = units::parse_any_quantity(token.text).map_err(|message| match split_implicit_product(token.text, names) {
        Some((number, name)) => token.error(format!("missing operator in {}; write {number}*{name}", token.describe())),
        None => token.error(message),
    })?;
    Ok(Operand { quantity, span: token.span.clone() })
}

/// Splits a product without an operator, such as `3f`, into the number and the name.
pub(super) fn split_implicit_product<'t>(text: &'t str, names: &dyn NameResolver) -> Option<(&'t str, &'t str)> {
    let (number, name) = text.split_at(text.find(|c: char| !(c.is_ascii_digit() || c == '.'))?);
    (!number.is_empty() && names.is_known(name)).then_some((number, name))
}

pub(crate) const FUNCTIONS: [&str; 4] = ["min", "max", "floor", "ceil"];

/// Evaluates a call of one of [`FUNCTIONS`]. `min` and `max` take one or more values, the others take one.
fn evaluate_function(cursor: &mut Cursor<'_, '_>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let name = cursor.take();
    cursor.expect("(")?;
    if !FUNCTIONS.contains(&name.text) {
        let suggestion = did_you_mean(name.text, FUNCTIONS);
        return Err(name
            .error(format!("unknown function {}{suggestion}", name.describe()))
            .with_help(format!("functions: {}", FUNCTIONS.join(", "))));
    }
    let mut result = evaluate_sum(cursor, names)?;
    while let Some(comma) = cursor.take_if(",") {
        let next = evaluate_sum(cursor, names)?;
        // Fold the arguments of `min` or `max`, keeping the extreme value so far.
        result = match name.text {
            "min" if is_greater(&result, &next)? => next,
            "min" => result,
            "max" if is_greater(&result, &next)? => result,
            "max" => next,
            _ => return Err(comma.error(format!("{} takes one argument; remove the others", name.text))),
        };
    }
    let closing = cursor.expect(")")?;
    let span = name.span.start..closing.span.end;
    let value = match name.text {
        "floor" => result.quantity.rounded(Rational::floor),
        "ceil" => result.quantity.rounded(Rational::ceil),
        _ => Some(result.quantity.value),
    };
    operand_or_overflow(value, result.quantity.dimension, span)
}

/// Returns whether `first` is greater than `second`. Fails if their dimensions differ.
fn is_greater(first: &Operand, second: &Operand) -> Result<bool, ExpressionError> {
    let span = first.span.start..second.span.end;
    let (left_dimension, right_dimension) = (first.quantity.dimension, second.quantity.dimension);
    if left_dimension != right_dimension {
        let message = format!("cannot compare {} and {}", left_dimension.describe(), right_dimension.describe());
        return Err(ExpressionError::new(message, span));
    }
    let difference = operand_or_overflow(second.quantity.value.checked_sub(first.quantity.value), left_dimension, span)?;
    Ok(difference.quantity.value.is_negative())
}
