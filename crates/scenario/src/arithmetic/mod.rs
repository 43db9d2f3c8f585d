//! Parses expressions, such as `2*(nodes-1)`, `20*rtt + 5ms` and `bytes.total / nodes <= 5KB`, into trees. The caller resolves the
//! names. Each value has a dimension, so adding a time to a plain number is an error.

pub(crate) mod comparator;
mod expression;
mod interval;
pub mod list;
mod number;
mod operator;
mod parameters;
mod parser;
mod sums;
mod token;

pub use crate::units::quantity::{Dimension, Quantity};
pub use crate::units::rational::Rational;
pub use parameters::Parameters;

pub use comparator::Comparator;
pub(crate) use expression::Expression;
pub use expression::{Node, Origin};
pub use number::Number;
pub(crate) use operator::{Binary, Unary, function_names};
pub use parser::parse;
pub(crate) use parser::{Parsed, Vocabulary, may_multiply_d};
pub use token::Token;
pub(crate) use token::{Cursor, TokenKind, tokenize, tokenize_with};

use std::convert::Infallible;
use std::ops::Range;

/// Maximum length of an expression, in bytes. Bounds the nesting depth, so that the parser cannot overflow the stack.
pub(crate) const LENGTH_MAX: usize = 500;

/// An error in an expression or expectation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExpressionError {
    /// Describes the error and usually suggests a fix.
    pub message: String,
    /// Byte range of the error in the text. The range is empty only if the text is empty.
    pub span: Range<usize>,
    /// Additional hint, such as a list of the known names.
    pub help: Option<String>,
}

impl ExpressionError {
    pub fn new(message: impl Into<String>, span: Range<usize>) -> ExpressionError {
        ExpressionError { message: message.into(), span, help: None }
    }

    /// The message with its position and help, for a `text` that is in no file.
    pub fn describe(&self, text: &str) -> String {
        let before = text.get(..self.span.start).filter(|_| self.span.len() < text.len());
        let position = before.map_or(String::new(), |before| format!("at character {}: ", before.chars().count() + 1));
        let help = self.help.as_ref().map_or(String::new(), |help| format!("\nhelp: {help}"));
        format!("{position}{}{help}", self.message)
    }

    pub fn with_help(self, help: impl Into<String>) -> ExpressionError {
        ExpressionError { help: Some(help.into()), ..self }
    }
}

/// Looks up the names in an expression and supplies the wording of related errors.
pub trait NameResolver {
    /// Returns `None` if the name is unknown or has no value in this context.
    fn value(&self, name: &str) -> Option<Quantity>;

    /// Whether the name exists. The tokenizer uses this to tell a hyphen in a name from a minus sign.
    fn is_known(&self, name: &str) -> bool;

    /// Builds the error for a name that [`NameResolver::value`] could not resolve.
    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError;

    /// The word that error messages use for the result, such as "bound" or "value".
    fn result_noun(&self) -> &'static str;

    /// Describes the valid operands in error messages, such as "a number or a parameter".
    fn operand_nouns(&self) -> &'static str;
}

/// A vocabulary without leaves.
struct Constants<'a>(&'a dyn NameResolver);

impl Vocabulary for Constants<'_> {
    type Leaf = Infallible;

    fn constants(&self) -> &dyn NameResolver {
        self.0
    }

    fn operand(&self, _: &mut Cursor<'_, '_>) -> Option<Parsed<Infallible>> {
        None
    }
}

/// The value of a constant expression, and its byte range in the text.
pub(crate) struct Operand {
    pub(crate) quantity: Quantity,
    pub(crate) span: Range<usize>,
}

/// Evaluates a constant sum, and leaves the cursor on the first token after it.
pub(crate) fn evaluate_sum(cursor: &mut Cursor<'_, '_>, names: &dyn NameResolver) -> Result<Operand, ExpressionError> {
    let sum = parser::parse_from(parser::Precedence::Sum, cursor, &Constants(names))?;
    let value = sum.constant().and_then(|value| value.rounded().exact()).ok_or_else(|| sum.error(parser::TOO_MANY_DIGITS))?;
    Ok(Operand { quantity: Quantity { value, dimension: sum.dimension }, span: sum.span })
}

/// Evaluates `text`, which must consist of exactly one constant expression.
pub fn evaluate(text: &str, names: &dyn NameResolver) -> Result<Quantity, ExpressionError> {
    let tokens = tokenize(text, &|name| names.is_known(name))?;
    let mut cursor = Cursor::new(&tokens);
    let result = evaluate_sum(&mut cursor, names)?;
    cursor.expect_end()?;
    Ok(result.quantity)
}

/// Distinguishes an expression from a malformed literal. The text counts as an expression if it contains an operator, a
/// parenthesis or a known name, or if it is a single name that resembles a known name.
pub(crate) fn is_expression(text: &str, names: &dyn NameResolver, resembles_known: impl Fn(&str) -> bool) -> bool {
    if text.len() > LENGTH_MAX {
        // The text is too long to parse. If it looks like an expression, let `evaluate` report its length.
        return text.contains(['*', '/', '+', '(', ')']);
    }
    // A leading sign belongs to a literal and does not count as an operator.
    let unsigned = text.trim_start().trim_start_matches(['+', '-']);
    let Ok(tokens) = tokenize(unsigned, &|name| names.is_known(name)) else {
        let words = unsigned.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_'));
        return unsigned.contains(['*', '/', '+', '(', ')']) || words.into_iter().any(|word| names.is_known(word));
    };
    let has_operator = tokens.iter().any(|token| token.kind == TokenKind::Symbol);
    let has_name =
        tokens.iter().any(|token| names.is_known(token.text) || parser::split_implicit_product(token.text, names).is_some());
    let is_mistyped_name = match &tokens[..] {
        [only, _end] => only.kind == TokenKind::Name && resembles_known(only.text),
        _ => false,
    };
    has_operator || has_name || is_mistyped_name
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::effort;

    fn parameters() -> Parameters {
        let mut parameters = Parameters::default();
        for (name, text) in
            [("f", "2"), ("rtt", "50ms"), ("size", "1KB"), ("line-speed", "10MB/s"), ("pace", "2/min"), ("line", "7")]
        {
            let value = evaluate(text, &parameters).unwrap();
            parameters.add(name, value);
        }
        parameters
    }

    fn evaluate_to_text(text: &str) -> String {
        match evaluate(text, &parameters()) {
            Ok(quantity) => quantity.to_literal(),
            Err(error) => format!("{:?}: {}", &text[error.span], error.message),
        }
    }

    #[test]
    fn expressions_keep_units_and_report_errors() {
        for (text, expected) in [
            ("3*f+1", "7"),
            ("2+3*4-10/4", "11.5"),
            ("-(1-f)*-3", "-3"),
            ("--f", "2"),
            ("1/3*3", "1"),
            ("0.1+0.2", "0.3"),
            ("20*rtt + 5ms", "1.005s"),
            ("rtt*rtt/rtt", r#""rtt*rtt": cannot multiply a time by a time"#),
            ("rtt/5ms", "10"),
            ("size/line-speed", "100us"),
            ("line-speed*rtt", "500KB"),
            ("1/pace", "30s"),
            ("pace*1h", "120"),
            ("3/rtt", "60/s"),
            ("size/rtt", "20KB/s"),
            ("line-speed/size", "10000/s"),
            ("2*line-speed", "20MB/s"),
            ("line-f", "5"),
            ("line -speed", r#""speed": unknown parameter "speed""#),
            ("max(f, 5, 3)", "5"),
            ("min(rtt, 1s/30)", "100000000ns/3"),
            ("floor(22/7) + ceil(22/7)", "7"),
            ("floor(-1/2)", "-1"),
            ("floor(rtt/3)", "16.666666ms"),
            ("ceil(1KB/3)", "334B"),
            ("ceil(10/3s)", "4/s"),
            ("50% * f", "1"),
            ("-f^2 + 2^3^f", "508"),
            ("3 * f^-2", "0.75"),
            ("(2/3)^3 * 27", "8"),
            ("0.99^100", "0.366032341273"),
            ("log2(1024) * rtt", "500ms"),
            ("ceil(ln(125) / ln(5))", "3"),
            ("sqrt(f)^2 + abs(1 - f)", "3"),
            ("harmonic(0) + harmonic(f) * 2 + harmonic(4) * 12", "28"),
            ("binomial(1, 3, 0.9)", "0.028"),
            ("binomial(4, 9, 80%)", "0.01958144"),
            ("binomial(3, 3, 0.5) + binomial(0, 2, 0) + binomial(1, 2, 1)", "2"),
            (
                "harmonic(1.5)",
                r#""harmonic": write harmonic(n), for a whole n from 0 to 1,000,000; the arguments cannot be metrics"#,
            ),
            ("exp(1)", "2.71828182846"),
            ("ln(f - 2)", r#""f - 2": ln(0) is undefined or too large"#),
            ("(-1)^0.5", r#""(-1)^0.5": the result is undefined or too large"#),
            ("9^9^9", r#""9^9^9": the result is undefined or too large"#),
            ("10^50", r#""10^50": the result has more than 38 digits; write smaller numbers"#),
            ("log2(rtt)", r#""rtt": log2 takes a plain number, not a time; divide by a unit, such as 1s or 1B"#),
            ("rtt + f", r#""rtt + f": cannot add or subtract a time and a plain number"#),
            ("f/(f-2)", r#""f/(f-2)": division by zero; the value is undefined"#),
            ("f/rtt/rtt", r#""f/rtt/rtt": cannot divide a rate by a time"#),
            ("2f", r#""2f": missing operator in "2f"; write 2*f"#),
            ("max()", r#"")": expected a number or a parameter, found ")""#),
            ("max(f", r#""f": expected ")", found the end"#),
            ("f(2)", r#""f": unknown function "f""#),
            ("2 3", r#""3": unexpected "3"; write one of + - * / between two values"#),
            ("2..3", r#""2..3": invalid number "2..3""#),
            ("f = 3", r#""=": unexpected "="; write == to compare"#),
            ("f < 3", r#""<": unexpected "<"; write one of + - * / between two values"#),
        ] {
            assert_eq!(evaluate_to_text(text), expected, "{text}");
        }
    }

    #[test]
    fn long_expressions_and_results_are_errors() {
        let nested_brackets = format!("{}1{}", "(".repeat(249), ")".repeat(249));
        assert_eq!(evaluate_to_text(&nested_brackets), "1");
        let repeated_minus = format!("{}1", "-".repeat(499));
        assert_eq!(evaluate_to_text(&repeated_minus), "-1");
        let nested_calls = format!("{}1{}", "max(".repeat(99), ")".repeat(99));
        assert_eq!(evaluate_to_text(&nested_calls), "1");
        assert!(evaluate_to_text(&"(".repeat(100_000)).contains("the expression has 100000 characters; write at most 500"));
        assert!(evaluate_to_text(&"(".repeat(251)).contains("more than 250 levels"));
        assert!(evaluate_to_text(&"9*".repeat(200)).contains("the result has more than 38 digits"));
        assert!(evaluate_to_text(&format!("1/{}9", "9/".repeat(200))).contains("the result has more than 38 digits"));
        assert!(evaluate_to_text(&format!("-{}*2", i128::MAX)).contains("has too many digits"));
        assert!(evaluate_to_text(&format!("{}*2", i128::MAX - 1)).contains("the result has more than 38 digits"));
    }

    #[test]
    fn results_agree_with_floats() {
        // A linear congruential generator keeps the test deterministic.
        let mut state = 1u64;
        let mut draw = |bound: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % bound
        };
        let mut compared_count = 0;
        for _ in 0..effort(1_000, 20_000) {
            let (text, expected) = random_expression(&mut draw, 4);
            let Ok(quantity) = evaluate(&text, &Parameters::default()) else {
                assert!(!expected.is_finite() || text.contains('/'), "{text} is {expected}");
                continue;
            };
            let actual = quantity.value.to_f64();
            assert!((actual - expected).abs() <= 1e-9 * (1.0 + expected.abs()), "{text} is {expected}, not {actual}");
            compared_count += 1;
        }
        assert!(compared_count > effort(750, 15_000), "{compared_count}");
    }

    /// Generates a random expression and computes its expected value in floating point.
    fn random_expression(draw: &mut impl FnMut(u64) -> u64, depth: u32) -> (String, f64) {
        if depth == 0 || draw(4) == 0 {
            let number = draw(9);
            return if draw(3) == 0 {
                (format!("{number}.25"), number as f64 + 0.25)
            } else {
                (number.to_string(), number as f64)
            };
        }
        let (left_text, left_value) = random_expression(draw, depth - 1);
        let (right_text, right_value) = random_expression(draw, depth - 1);
        match draw(7) {
            0 => (format!("({left_text}) + {right_text}"), left_value + right_value),
            1 => (format!("{left_text} - ({right_text})"), left_value - right_value),
            2 => (format!("({left_text})*({right_text})"), left_value * right_value),
            3 => (format!("({left_text})/({right_text})"), left_value / right_value),
            4 => (format!("-({left_text})"), -left_value),
            5 => (format!("min({left_text}, {right_text})"), left_value.min(right_value)),
            _ => (format!("max({left_text},{right_text})"), left_value.max(right_value)),
        }
    }
}
