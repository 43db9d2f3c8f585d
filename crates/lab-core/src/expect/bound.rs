//! Parses the bound of an expectation such as `messages.total <= 2*nodes`: an expression over `nodes`, parameters and options.

use super::{ExpressionError, Scope};
use crate::arithmetic::{self, Cursor, Dimension, NameResolver, Quantity, Rational, Token};
use crate::metrics::Unit;
use crate::suggest::did_you_mean;
use quorate_engine::time::SECOND;
use quorate_harness::options::{OptionValue, Value};

/// Evaluates a bound and converts it to `unit`, the unit of `metric`.
pub(super) fn parse_bound(
    cursor: &mut Cursor<'_, '_>,
    metric: &str,
    unit: Unit,
    scope: &Scope<'_>,
) -> Result<f64, ExpressionError> {
    let bound = arithmetic::evaluate_sum(cursor, scope)?;
    let (expected, found) = (dimension_of(unit), bound.quantity.dimension);
    if found != expected {
        let example = match unit {
            Unit::Seconds => "2s\" or \"150ms",
            Unit::Bytes => "200B\" or \"10KB",
            Unit::Ratio => "0.99\" or \"99%",
            Unit::Count => "400",
        };
        let is_event_rate = found == Dimension::Rate && unit == Unit::Count;
        let (expected, found) = (expected.describe(), found.describe());
        let message = format!("{metric} is {expected}, but the bound is {found}; write a value such as \"{example}\"");
        let help = is_event_rate.then(|| format!("for events in simulated time, write rate({metric}) < 1/h"));
        return Err(ExpressionError { help, ..ExpressionError::new(message, bound.span) });
    }
    in_unit(bound.quantity, unit).ok_or_else(|| ExpressionError::new("this duration is too large to represent", bound.span))
}

pub(crate) fn dimension_of(unit: Unit) -> Dimension {
    match unit {
        Unit::Seconds => Dimension::Time,
        Unit::Bytes => Dimension::Data,
        Unit::Ratio | Unit::Count => Dimension::Plain,
    }
}

/// Converts an exact quantity to the unit of a metric. Quantities hold times in nanoseconds, whereas metrics use seconds.
pub(crate) fn in_unit(quantity: Quantity, unit: Unit) -> Option<f64> {
    let value = match unit {
        Unit::Seconds => quantity.value.checked_div(Rational::from_integer(i128::from(SECOND))?)?,
        Unit::Bytes | Unit::Ratio | Unit::Count => quantity.value,
    };
    Some(value.to_f64())
}

/// Built-in variables for the size of a majority and the round-trip time. A parameter or option with the same name shadows them.
const QUORUM: &str = "quorum";
const RTT: &str = "rtt";

impl NameResolver for Scope<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        if name == "nodes" {
            return Rational::from_integer(i128::from(self.nodes)).map(Quantity::plain);
        }
        if let Some(parameter) = self.parameters.get(name) {
            return Some(parameter);
        }
        let (number, dimension) = match (self.options.get(name), name) {
            (Some(OptionValue::Basic(Value::Integer(number))), _) => (i128::from(number), Dimension::Plain),
            (Some(OptionValue::Basic(Value::Duration(nanos))), _) => (i128::from(nanos), Dimension::Time),
            (Some(OptionValue::Float(number)), _) => return crate::units::float_to_rational(number).map(Quantity::plain),
            (Some(_), _) => return None,
            (None, QUORUM) => (i128::from(self.nodes / 2 + 1), Dimension::Plain),
            (None, RTT) => (i128::from(self.rtt?), Dimension::Time),
            (None, _) => return None,
        };
        Some(Quantity { value: Rational::from_integer(number)?, dimension })
    }

    fn is_known(&self, name: &str) -> bool {
        ["nodes", QUORUM, RTT].contains(&name) || self.parameters.has(name) || self.options.get(name).is_some()
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        if token.text == RTT {
            let error = token.error("rtt is undefined, because the latencies between replicas vary");
            return error.with_help("define it: [parameters] rtt = …");
        }
        let is_numeric = |value: &OptionValue| {
            matches!(value, OptionValue::Basic(Value::Integer(_) | Value::Duration(_)) | OptionValue::Float(_))
        };
        let options = self.options.iter_all().filter(|(_, value)| is_numeric(value)).map(|(name, _)| name);
        // Do not list built-in names that a parameter shadows.
        let built_in = ["nodes", QUORUM].into_iter().chain(self.rtt.map(|_| RTT)).filter(|name| !self.parameters.has(name));
        let names: Vec<&str> = built_in.chain(options).chain(self.parameters.names()).collect();
        let suggestion = did_you_mean(token.text, names.iter().copied());
        let error = token.error(format!("{} is not a numeric value{suggestion}", token.describe()));
        error.with_help(format!("a bound can use: {}", names.join(", ")))
    }

    fn result_noun(&self) -> &'static str {
        "bound"
    }

    fn operand_nouns(&self) -> &'static str {
        "a number, \"nodes\" or an option"
    }
}
