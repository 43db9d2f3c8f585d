//! The parser of all expressions, by precedence climbing. It checks the dimensions, and reduces constant parts to their values.
//!
//! ```text
//! expression = operand | expression INFIX expression | ( "-" | "not" ) expression
//! operand    = NUMBER | NAME | FUNCTION "(" expression { "," expression } ")" | "(" expression ")" | leaf
//! ```
//!
//! [`Precedence`] orders the operators, and a [`Vocabulary`] supplies the leaves. The tokenizer's limits bound the recursion.

use super::operator::{FUNCTIONS, Function, function_names};
use super::{
    Binary, Comparator, Cursor, Dimension, Expression, ExpressionError, NameResolver, Node, Number, Origin, Token, TokenKind,
    Unary,
};
use crate::suggest::did_you_mean;
use crate::units::{self, quoted};

pub(crate) type Parsed<L> = Result<Expression<L>, ExpressionError>;

/// The names that an expression can use in one place.
pub trait Vocabulary {
    type Leaf;

    fn constants(&self) -> &dyn NameResolver;

    /// Parses the operand that starts with the name at the cursor. For a constant or a function, returns `None` and consumes nothing.
    fn operand(&self, cursor: &mut Cursor<'_, '_>) -> Option<Parsed<Self::Leaf>>;

    /// Explains why a subject cannot be compared with a constant of another dimension.
    fn wrong_bound(&self, subject: &Expression<Self::Leaf>, bound: &Expression<Self::Leaf>) -> ExpressionError {
        bound.error(format!("cannot compare {} and {}", subject.dimension.describe(), bound.dimension.describe()))
    }
}

/// From the loosest to the tightest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Precedence {
    Or,
    And,
    Comparison,
    Sum,
    Product,
    Power,
}

/// An operator with its precedence, and the lowest precedence within its right operand.
fn infix(text: &str) -> Option<(Binary, Precedence, Precedence)> {
    Some(match text {
        "or" => (Binary::Or, Precedence::Or, Precedence::And),
        "and" => (Binary::And, Precedence::And, Precedence::Comparison),
        "+" => (Binary::Add, Precedence::Sum, Precedence::Product),
        "-" => (Binary::Subtract, Precedence::Sum, Precedence::Product),
        "*" => (Binary::Multiply, Precedence::Product, Precedence::Power),
        "/" => (Binary::Divide, Precedence::Product, Precedence::Power),
        "^" => (Binary::Power, Precedence::Power, Precedence::Power),
        _ => (Binary::Compare(Comparator::from_symbol(text)?), Precedence::Comparison, Precedence::Sum),
    })
}

/// Parses an expression, and leaves the cursor on the first token after it.
pub fn parse<L>(cursor: &mut Cursor<'_, '_>, names: &dyn Vocabulary<Leaf = L>) -> Parsed<L> {
    parse_from(Precedence::Or, cursor, names)
}

pub(super) fn parse_from<L>(lowest: Precedence, cursor: &mut Cursor<'_, '_>, names: &dyn Vocabulary<Leaf = L>) -> Parsed<L> {
    let start = cursor.position();
    let mut left = parse_operand(cursor, names)?;
    while let Some((operator, precedence, within)) = infix(cursor.peek().text).filter(|(_, precedence, _)| *precedence >= lowest)
    {
        cursor.take();
        let right = parse_from(within, cursor, names)?;
        if precedence == Precedence::Comparison && Comparator::from_symbol(cursor.peek().text).is_some() {
            return Err(cursor.peek().error("comparisons cannot be chained; join them with \"and\""));
        }
        left = located(binary(operator, [left, right], names)?, cursor, start);
    }
    Ok(left)
}

fn located<L>(expression: Expression<L>, cursor: &Cursor<'_, '_>, start: usize) -> Expression<L> {
    Expression { text: cursor.text_since(start), span: cursor.span_since(start), ..expression }
}

fn parse_operand<L>(cursor: &mut Cursor<'_, '_>, names: &dyn Vocabulary<Leaf = L>) -> Parsed<L> {
    let (token, start) = (cursor.peek(), cursor.position());
    let operand = match (token.kind, token.text) {
        (_, "(") => return parse_parentheses(cursor, names),
        (_, "-") => parse_prefixed(Unary::Negate, Precedence::Power, cursor, names),
        (_, "not") if !names.constants().is_known("not") => parse_prefixed(Unary::Not, Precedence::Comparison, cursor, names),
        (TokenKind::Name, _) => match names.operand(cursor) {
            Some(operand) => operand,
            None if cursor.peek_second().text == "(" => parse_function(cursor, names),
            None => constant(cursor.take(), names.constants()),
        },
        _ => constant(cursor.take(), names.constants()),
    };
    operand.map(|operand| located(operand, cursor, start))
}

fn parse_parentheses<L>(cursor: &mut Cursor<'_, '_>, names: &dyn Vocabulary<Leaf = L>) -> Parsed<L> {
    let opening = cursor.take();
    let mut inner = parse(cursor, names)?;
    inner.span = opening.span.start..cursor.expect(")")?.span.end;
    if let Node::Constant(_, origin) = &mut inner.node {
        *origin = origin_of(&[*origin]);
    }
    Ok(inner)
}

fn parse_prefixed<L>(
    operator: Unary,
    within: Precedence,
    cursor: &mut Cursor<'_, '_>,
    names: &dyn Vocabulary<Leaf = L>,
) -> Parsed<L> {
    let token = cursor.take();
    parse_from(within, cursor, names).and_then(|operand| unary(operator, token.text, operand))
}

fn constant<L>(token: &Token<'_>, names: &dyn NameResolver) -> Parsed<L> {
    let explain_number = |message| match split_implicit_product(token.text, names) {
        Some((number, name)) => token.error(format!("missing operator in {}; write {number}*{name}", token.describe())),
        None => token.error(message),
    };
    let (quantity, origin) = match token.kind {
        TokenKind::Name => (names.value(token.text).ok_or_else(|| names.unknown_name_error(token))?, Origin::Name),
        TokenKind::Number if may_multiply_d(token.text, names) => {
            let number = token.text.trim_end_matches('d');
            return Err(
                token.error(format!("missing operator in {}; write {number}*d, or {number}*24h for days", token.describe()))
            );
        }
        TokenKind::Number => (units::parse_any_quantity(token.text).map_err(explain_number)?, Origin::Literals),
        TokenKind::Symbol | TokenKind::End => return Err(token.instead_of(names.operand_nouns())),
    };
    Ok(Expression::new(Node::Constant(Number::Exact(quantity.value), origin), quantity.dimension))
}

/// Whether a literal such as `2d` is ambiguous, because `d` is also a name. It is the usual one for a delay.
pub(crate) fn may_multiply_d(text: &str, names: &dyn NameResolver) -> bool {
    matches!(split_implicit_product(text, names), Some((_, "d")))
}

/// Splits a product without an operator, such as `3f`, into the number and the name.
pub(super) fn split_implicit_product<'t>(text: &'t str, names: &dyn NameResolver) -> Option<(&'t str, &'t str)> {
    let (number, name) = text.split_at(text.find(|c: char| !(c.is_ascii_digit() || c == '.'))?);
    (!number.is_empty() && names.is_known(name)).then_some((number, name))
}

fn parse_function<L>(cursor: &mut Cursor<'_, '_>, names: &dyn Vocabulary<Leaf = L>) -> Parsed<L> {
    let (start, name) = (cursor.position(), cursor.take());
    let Some((_, function)) = FUNCTIONS.into_iter().find(|(known, _)| *known == name.text) else {
        let error = name.error(format!("unknown function {}{}", name.describe(), did_you_mean(name.text, function_names())));
        return Err(error.with_help(format!("functions: {}", function_names().join(", "))));
    };
    cursor.expect("(")?;
    let mut result = parse(cursor, names)?;
    let mut further = Vec::new();
    while let Some(comma) = cursor.take_if(",") {
        match function {
            Function::Unary(_) => return Err(comma.error(format!("{} takes one argument; remove the others", name.text))),
            Function::Variadic(operator) => {
                result = located(binary(operator, [result, parse(cursor, names)?], names)?, cursor, start + 2);
            }
            Function::Constant(..) => further.push(parse(cursor, names)?),
        }
    }
    cursor.expect(")")?;
    match function {
        Function::Unary(operator) => unary(operator, name.text, result),
        Function::Variadic(_) => Ok(result),
        Function::Constant(apply, usage) => {
            let number = |argument: &Expression<L>| argument.constant().filter(|_| argument.dimension == Dimension::Plain);
            let arguments: Option<Vec<f64>> =
                [&result].into_iter().chain(&further).map(|one| Some(number(one)?.to_f64())).collect();
            let value = arguments.and_then(|arguments| Number::float(apply(&arguments)?));
            let value = value.ok_or_else(|| name.error(format!("write {usage}; the arguments cannot be metrics")))?;
            Ok(Expression::new(Node::Constant(value, Origin::Formula), Dimension::Plain))
        }
    }
}

fn origin_of(operands: &[Origin]) -> Origin {
    if operands.iter().all(|origin| *origin == Origin::Literals) { Origin::Literals } else { Origin::Formula }
}

fn require_condition<L>(operand: &Expression<L>) -> Result<(), ExpressionError> {
    match operand.is_condition {
        true => Ok(()),
        false => Err(operand.error(format!("{} is not a condition; compare it with a bound", quoted(&operand.text)))),
    }
}

pub(super) const TOO_MANY_DIGITS: &str = "the result has more than 38 digits; write smaller numbers";

fn unary<L>(operator: Unary, name: &str, operand: Expression<L>) -> Parsed<L> {
    let (dimension, is_condition) = (operand.dimension, operator == Unary::Not);
    if is_condition {
        require_condition(&operand)?;
    }
    if operator.needs_plain_number() && dimension != Dimension::Plain {
        let found = dimension.describe();
        return Err(operand.error(format!("{name} takes a plain number, not {found}; divide by a unit, such as 1s or 1B")));
    }
    let node = match operand.node {
        Node::Constant(value, origin) => {
            let undefined = || operand.error(format!("{name}({}) is undefined or too large", value.to_f64()));
            Node::Constant(operator.apply(value, dimension).ok_or_else(undefined)?, origin_of(&[origin]))
        }
        _ => Node::Unary(operator, Box::new(operand)),
    };
    Ok(Expression { is_condition, ..Expression::new(node, dimension) })
}

fn binary<L>(operator: Binary, sides: [Expression<L>; 2], names: &dyn Vocabulary<Leaf = L>) -> Parsed<L> {
    let [left, right] = &sides;
    let error = |message: &str| ExpressionError::new(message, left.span.start..right.span.end);
    if matches!(operator, Binary::And | Binary::Or) {
        sides.iter().try_for_each(require_condition)?;
    }
    let dimension = operator.dimension(left.dimension, right.dimension).map_err(|message| {
        match (operator, left.constant(), right.constant()) {
            (Binary::Compare(_), None, Some(_)) => names.wrong_bound(left, right),
            (Binary::Compare(_), Some(_), None) => names.wrong_bound(right, left),
            _ => error(&message),
        }
    })?;
    if operator == Binary::Divide && right.constant().is_some_and(Number::is_zero) {
        return Err(error(&format!("division by zero; the {} is undefined", names.constants().result_noun())));
    }
    let node = match (&left.node, &right.node) {
        (Node::Constant(one, first), Node::Constant(other, second)) => {
            let value = operator.apply(Some(*one), Some(*other)).ok_or_else(|| error("the result is undefined or too large"))?;
            if operator != Binary::Power && one.exact().and(other.exact()).is_some() && value.exact().is_none() {
                return Err(error(TOO_MANY_DIGITS));
            }
            Node::Constant(value, origin_of(&[*first, *second]))
        }
        _ => Node::Binary(operator, Box::new(sides)),
    };
    let is_condition = matches!(operator, Binary::Compare(_) | Binary::And | Binary::Or);
    Ok(Expression { is_condition, ..Expression::new(node, dimension) })
}
