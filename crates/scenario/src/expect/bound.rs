//! The constants of a scenario's expressions, such as `nodes`, and the conversion between dimensions and the units of metrics.

use super::{ExpressionError, Scope};
use crate::arithmetic::{Dimension, NameResolver, Quantity, Rational, Token};
use crate::metrics::Unit;
use crate::suggest::did_you_mean;
use quorate_engine::time::SECOND;
use quorate_harness::options::OptionValue;

pub fn dimension_of(unit: Unit) -> Dimension {
    match unit {
        Unit::Seconds => Dimension::Time,
        Unit::Bytes => Dimension::Data,
        Unit::Ratio | Unit::Count => Dimension::Plain,
    }
}

pub fn dimension_per_second(unit: Unit) -> Dimension {
    match unit {
        Unit::Count => Dimension::Rate,
        Unit::Bytes => Dimension::Bandwidth,
        Unit::Seconds | Unit::Ratio => dimension_of(unit),
    }
}

/// The unit in which reports show values of this dimension. Rates and bandwidths are per second.
pub fn unit_of(dimension: Dimension) -> Unit {
    match dimension {
        Dimension::Plain | Dimension::Rate => Unit::Count,
        Dimension::Time => Unit::Seconds,
        Dimension::Data | Dimension::Bandwidth => Unit::Bytes,
    }
}

/// Converts an exact quantity to the unit of a metric. Quantities hold times in nanoseconds, whereas metrics use seconds.
pub fn in_unit(quantity: Quantity, unit: Unit) -> Option<f64> {
    let second = Rational::from_integer(i128::from(SECOND))?;
    let value = match unit {
        Unit::Seconds => quantity.value.checked_div(second)?,
        _ if quantity.dimension.is_per_second() => quantity.value.checked_mul(second)?,
        Unit::Bytes | Unit::Ratio | Unit::Count => quantity.value,
    };
    Some(value.to_f64())
}

/// Built-in variables. A parameter or option with the same name shadows them.
const QUORUM: &str = "quorum";
const RTT: &str = "rtt";
pub const DURATION: &str = "duration";

impl Scope<'_> {
    pub(super) fn numeric_names(&self) -> Vec<&str> {
        let is_numeric =
            |value: &OptionValue| matches!(value, OptionValue::Integer(_) | OptionValue::Duration(_) | OptionValue::Float(_));
        let options = self.options.iter().filter(|(_, value)| is_numeric(value)).map(|(name, _)| name);
        // Do not list built-in names that a parameter shadows.
        let built_in = ["nodes", QUORUM]
            .into_iter()
            .chain(self.rtt.map(|_| RTT))
            .chain([DURATION])
            .filter(|name| !self.parameters.has(name));
        built_in.chain(options).chain(self.parameters.names()).collect()
    }
}

impl NameResolver for Scope<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        if name == "nodes" {
            return Rational::from_integer(i128::from(self.nodes)).map(Quantity::plain);
        }
        if let Some(parameter) = self.parameters.get(name) {
            return Some(parameter);
        }
        let (number, dimension) = match (self.options.get(name), name) {
            (Some(OptionValue::Integer(number)), _) => (i128::from(number), Dimension::Plain),
            (Some(OptionValue::Duration(nanos)), _) => (i128::from(nanos), Dimension::Time),
            (Some(OptionValue::Float(number)), _) => return crate::units::float_to_rational(number).map(Quantity::plain),
            (Some(_), _) => return None,
            (None, QUORUM) => (i128::from(self.nodes / 2 + 1), Dimension::Plain),
            (None, RTT) => (i128::from(self.rtt?), Dimension::Time),
            (None, DURATION) => (i128::from(self.duration), Dimension::Time),
            (None, _) => return None,
        };
        Some(Quantity { value: Rational::from_integer(number)?, dimension })
    }

    fn is_known(&self, name: &str) -> bool {
        ["nodes", QUORUM, RTT, DURATION].contains(&name) || self.parameters.has(name) || self.options.get(name).is_some()
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        if token.text == RTT {
            let error = token.error("rtt is undefined, because the latencies between replicas vary");
            return error.with_help("define it: [parameters] rtt = …");
        }
        let names = self.numeric_names();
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
