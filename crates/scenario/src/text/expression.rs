//! Evaluates scenario values that are expressions over the parameters, such as `nodes = "3*f+1"` or `duration = "20*rtt"`. A
//! string counts as an expression only if it contains an operator or names a parameter.

use super::error::{ParseResult, Problem};
use super::spanned_value::SpannedValue;
use super::tree::{Content, Position};
use crate::arithmetic::{self, Dimension, ExpressionError, NameResolver, Quantity, Rational};
use crate::suggest::nearest;
use crate::units::quoted;

impl SpannedValue<'_> {
    /// Evaluates `text` and checks the dimension of the result. Returns `None` if the text is not an expression. `expected`
    /// describes the required value in error messages.
    pub(crate) fn expression(&self, text: &str, expected: &str, dimension: Dimension) -> ParseResult<Option<Quantity>> {
        let parameters = self.context.parameters;
        let resembles_parameter = |name: &str| nearest(name, parameters.names()).is_some();
        if !arithmetic::is_expression(text, parameters, resembles_parameter) {
            return Ok(None);
        }
        self.evaluate(text, 0, expected, dimension).map(Some)
    }

    /// Evaluates a substring, such as one bound of `"f..2*f"`, to an integer. `offset` is the substring's byte offset in the
    /// value. Returns `None` if the substring is not an expression. Any bare name counts as an expression.
    pub(crate) fn evaluate_substring(&self, source: &str, offset: usize) -> ParseResult<Option<i128>> {
        let parameters = self.context.parameters;
        if !arithmetic::is_expression(source, parameters, |_| true) {
            return Ok(None);
        }
        let quantity = self.evaluate(source, offset, "a whole number", Dimension::Plain)?;
        self.to_integer(source, quantity.value).map(Some)
    }

    fn evaluate(&self, source: &str, offset: usize, expected: &str, dimension: Dimension) -> ParseResult<Quantity> {
        self.refuse_plus_minus(source)?;
        let quantity = arithmetic::evaluate(source, self.context.parameters)
            .map_err(|error| self.expression_problem(source, offset, error))?;
        if quantity.dimension != dimension {
            let dimension_text = quantity.dimension.describe();
            return Err(self.problem(format!("expected {expected}, but {} is {quantity}, {dimension_text}", quoted(source))));
        }
        Ok(quantity)
    }

    /// Arithmetic would read `50ms +- 40ms` as a subtraction.
    pub(super) fn refuse_plus_minus(&self, source: &str) -> ParseResult<()> {
        if self.context.is_stored || !source.contains("+-") {
            return Ok(());
        }
        let problem = self.problem(format!("{} is no range; write one value, or - for a subtraction", quoted(source)));
        Err(problem.with_help("a latency or another random duration takes { uniform = [\"10ms\", \"90ms\"] }"))
    }

    /// Whether the text contains the name of a parameter, `nodes` or `duration`.
    pub(crate) fn contains_parameter(&self, text: &str) -> bool {
        let parameters = self.context.parameters;
        arithmetic::tokenize(text, &|name| parameters.is_known(name))
            .is_ok_and(|tokens| tokens.iter().any(|token| parameters.is_known(token.text)))
    }

    /// Converts `value` to an integer. `text` is the expression that produced the value, for the error message.
    pub(crate) fn to_integer(&self, text: &str, value: Rational) -> ParseResult<i128> {
        let trimmed = text.trim();
        value.to_integer().ok_or_else(|| {
            self.problem(format!(
                "expected a whole number, but {} is {value}; write floor({trimmed}) or ceil({trimmed})",
                quoted(text)
            ))
        })
    }

    /// Converts an error in the expression `source`, which starts at byte `offset` of the value, to a problem. The problem points
    /// at the exact error location, or at the whole string if escape sequences make the offsets unreliable.
    pub fn expression_problem(&self, source: &str, offset: usize, error: ExpressionError) -> Box<Problem> {
        // Quote the offending excerpt, unless the message already does.
        let excerpt =
            source.get(error.span.clone()).filter(|excerpt| !excerpt.trim().is_empty() && *excerpt != source).map(quoted);
        let is_quoted = |excerpt: &String| error.message.contains(excerpt) || error.message.ends_with("found the end");
        let location = excerpt.filter(|excerpt| !is_quoted(excerpt)).map(|excerpt| format!("at {excerpt}: ")).unwrap_or_default();
        let mut problem = self.problem(format!("{location}{}", error.message));
        problem.help = error.help;
        // The string has no escape sequences if its source is longer only by the two quotes.
        if let (Position::File(span), Content::Text(text)) = (&self.node.position, &self.node.content)
            && span.len() == text.len() + 2
            && source.is_char_boundary(error.span.start)
        {
            let start = span.start + 1 + offset;
            problem.span = Some(start + error.span.start..start + error.span.end);
        }
        problem
    }
}
