//! Parses `[parameters]`, named values for use in expressions. Each is a number, a quantity, or an expression over earlier
//! parameters.

use super::error::{ParseResult, Problem, Problems};
use super::protocol;
use super::spanned_value::SpannedValue;
use super::tree::{Content, Position};
use crate::arithmetic::{self, ExpressionError, NameResolver, Parameters, Quantity, Rational, Token};
use crate::metrics;
use crate::suggest::did_you_mean;
use crate::units::{self, quoted};
use quorate_harness::registry::Protocol;
use std::cell::Cell;

const PARAMETERS_MAX: usize = 1_000;

const NAME_LENGTH_MAX: usize = 64;

/// Names that already have a meaning in expectations or node sets.
const RESERVED_NAMES: [&str; 5] = ["nodes", "all", "mean", "with", "confidence"];

/// A parameter may have the name of any other function.
const RESERVED_FUNCTIONS: [&str; 4] = ["min", "max", "floor", "ceil"];

/// Evaluates the parameters in file order, so that each parameter can use the earlier ones.
pub(crate) fn parse_parameters(root: &SpannedValue<'_>, problems: &mut Problems) -> Parameters {
    let mut parameters = Parameters::default();
    let Some(section) = root.get("parameters") else { return parameters };
    let names: Vec<&str> = section.entries().map(|(name, _)| name).collect();
    if names.len() > PARAMETERS_MAX {
        problems.add(section.problem(format!("too many parameters: {}; write at most {PARAMETERS_MAX}", names.len())));
        return parameters;
    }
    let protocol = root.get("protocol").and_then(|section| section.context.registry.find(protocol::protocol_name(&section)?));
    let mut invalid = Vec::new();
    for (index, (name, value)) in section.entries().enumerate() {
        let scope = ParameterScope {
            parameters: &parameters,
            not_yet_defined: &names[index..],
            invalid: &invalid,
            uses_invalid: Cell::new(false),
        };
        let result = check_name(name, &value, protocol, &names).and_then(|()| parse_value(&value, &scope));
        let uses_invalid = scope.uses_invalid.get();
        match result {
            Ok(value) => parameters.add(name, value),
            Err(problem) => {
                invalid.push(name);
                // Suppress follow-up errors that are caused by an earlier invalid parameter.
                if !uses_invalid {
                    problems.add(problem);
                }
            }
        }
    }
    parameters
}

/// Reports each parameter that an override sets but the scenario never uses.
pub(crate) fn unused_overrides(root: &SpannedValue<'_>, parameters: &Parameters) -> Vec<Problem> {
    // Another case may use a parameter.
    if !super::axes::axes_of(root.node).is_empty() {
        return Vec::new();
    }
    let Some(section) = root.get("parameters") else { return Vec::new() };
    let is_unused_override =
        |name: &str, value: &SpannedValue<'_>| matches!(value.node.position, Position::Override(_)) && !parameters.is_used(name);
    let unused = section.entries().filter(|(name, value)| is_unused_override(name, value));
    let problems = unused.map(|(name, value)| {
        let suggestion = did_you_mean(name, parameters.names().filter(|other| parameters.is_used(other)));
        *value.problem(format!("the scenario does not use the parameter {}{suggestion}", quoted(name)))
    });
    problems.collect()
}

/// Fails if the name is malformed or would make expressions ambiguous.
pub(super) fn check_name(name: &str, value: &SpannedValue<'_>, protocol: Option<&Protocol>, names: &[&str]) -> ParseResult<()> {
    if let Some(rule) = violated_naming_rule(name) {
        let suggestion = did_you_mean(name, names.iter().copied().filter(|other| *other != name));
        return Err(value.problem(format!("invalid name {}: {rule}{suggestion}", quoted(name))));
    }
    if let Some(meaning) = existing_meaning(name, protocol) {
        return Err(value.problem(format!("the name {} is already {meaning}; choose another name", quoted(name))));
    }
    let is_operand =
        |part: &str| part == "nodes" || names.contains(&part) || protocol.is_some_and(|protocol| has_option(protocol, part));
    let mut hyphen_splits = name.match_indices('-').map(|(hyphen, _)| (&name[..hyphen], &name[hyphen + 1..]));
    match hyphen_splits.find(|(left, right)| is_operand(left) && is_operand(right)) {
        Some((minuend, subtrahend)) => {
            Err(value
                .problem(format!("the name {} could also mean {minuend} minus {subtrahend}; choose another name", quoted(name))))
        }
        None => Ok(()),
    }
}

/// Describes what the name already means in expressions, or returns `None` if the name is free.
fn existing_meaning(name: &str, protocol: Option<&Protocol>) -> Option<String> {
    match protocol {
        _ if RESERVED_NAMES.contains(&name) => Some("a reserved word".to_string()),
        _ if RESERVED_FUNCTIONS.contains(&name) => Some("a function".to_string()),
        _ if units::is_period(name) => Some("a unit of time".to_string()),
        Some(protocol) if has_option(protocol, name) => Some(format!("an option of {}", protocol.name)),
        Some(protocol) if metrics::for_protocol(protocol).any(|metric| metric.name == name) => Some("a metric".to_string()),
        Some(protocol) if protocol.checks.iter().any(|check| check.name == name) => Some("a check".to_string()),
        _ => None,
    }
}

fn has_option(protocol: &Protocol, name: &str) -> bool {
    protocol.options.iter().any(|field| field.name == name)
}

/// Returns the first naming rule that `name` violates, worded for an error message.
fn violated_naming_rule(name: &str) -> Option<&'static str> {
    let bytes = name.as_bytes();
    let is_allowed = |byte: &u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'-' | b'_');
    if name.len() > NAME_LENGTH_MAX {
        return Some("use at most 64 characters");
    }
    if !bytes.iter().all(is_allowed) || !bytes.first().is_some_and(u8::is_ascii_lowercase) {
        return Some("use a-z, 0-9, _ and -, starting with a letter");
    }
    let hyphens_are_valid = name.match_indices('-').all(|(hyphen, _)| bytes.get(hyphen + 1).is_some_and(u8::is_ascii_lowercase));
    (!hyphens_are_valid).then_some("write a letter after each -, or the - reads as a minus sign")
}

/// The scope of a parameter's expression, which can use only the parameters defined earlier.
struct ParameterScope<'a> {
    parameters: &'a Parameters,
    /// The parameter being evaluated, followed by all later parameters.
    not_yet_defined: &'a [&'a str],
    /// Earlier parameters that failed to evaluate. Their problems have already been reported.
    invalid: &'a [&'a str],
    /// Set when the expression refers to a name in `invalid`.
    uses_invalid: Cell<bool>,
}

impl NameResolver for ParameterScope<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        self.parameters.get(name)
    }

    fn is_known(&self, name: &str) -> bool {
        self.parameters.has(name) || self.not_yet_defined.contains(&name) || self.invalid.contains(&name)
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        self.uses_invalid.set(self.uses_invalid.get() || self.invalid.contains(&token.text));
        match self.not_yet_defined {
            [current, ..] if *current == token.text => token.error(format!("{} refers to itself", token.describe())),
            later if later.contains(&token.text) => token.error(format!("{} is defined below; move it up", token.describe())),
            _ => self.parameters.unknown_name_error(token),
        }
    }

    fn result_noun(&self) -> &'static str {
        self.parameters.result_noun()
    }

    fn operand_nouns(&self) -> &'static str {
        self.parameters.operand_nouns()
    }
}

fn parse_value(value: &SpannedValue<'_>, scope: &ParameterScope<'_>) -> ParseResult<Quantity> {
    let number = match &value.node.content {
        Content::Text(text) => return evaluate_text(value, text, scope),
        Content::Integer(Some(number)) => Rational::from_integer(*number),
        Content::Integer(None) => None,
        Content::Float(number) if number.is_finite() => units::float_to_rational(*number),
        _ => return Err(value.problem(format!("invalid value {}; {VALUE_FORMS}", value.describe()))),
    };
    let number = number.ok_or_else(|| value.problem(format!("{} has too many digits; write at most 38", value.describe())))?;
    Ok(Quantity::plain(number))
}

const VALUE_FORMS: &str = "write a number, or a string such as \"5ms\", \"1KB\", \"500/s\" or \"2*f+1\"";

/// Evaluates a string as an expression. Rejects a plain number in quotes.
fn evaluate_text(value: &SpannedValue<'_>, text: &str, scope: &ParameterScope<'_>) -> ParseResult<Quantity> {
    let digits = text.trim().trim_start_matches('-');
    if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return Err(value.problem(format!("a number needs no quotes; write {1} instead of {0}", quoted(text), text.trim())));
    }
    value.refuse_plus_minus(text)?;
    arithmetic::evaluate(text, scope).map_err(|error| value.expression_problem(text, 0, error))
}
