//! Resolves the names in a table's measure, an expression that is evaluated for each run, such as `messages.total / nodes`.

use crate::arithmetic::{ExpressionError, NameResolver, Quantity, Rational, Token};
use crate::expect::{Scope, dimension_of};
use crate::metrics::{self, Unit};
use crate::suggest::did_you_mean;
use crate::units;

/// Returns the value of a metric in a run.
type ValueInRun<'a> = &'a dyn Fn(&str) -> Option<f64>;

/// Resolves metric names, and delegates all other names (`nodes`, options, parameters) to the [`Scope`].
pub(super) struct MetricNames<'a> {
    pub(super) scope: &'a Scope<'a>,
    /// `None` while parsing, when there is no run yet.
    pub(super) value_in_run: Option<ValueInRun<'a>>,
}

impl MetricNames<'_> {
    /// The unit of a metric, and a number that distinguishes it from most others.
    fn find_metric(&self, name: &str) -> Option<(usize, Unit)> {
        if self.scope.entry().capabilities.has_open_names && metrics::program_part(name).is_some() {
            return Some((name.bytes().map(usize::from).sum(), Unit::Count));
        }
        let mut metrics = metrics::for_protocol(self.scope.protocol).enumerate();
        metrics.find(|(_, metric)| metric.name == name).map(|(index, metric)| (index, Unit::of_metric(metric)))
    }
}

impl NameResolver for MetricNames<'_> {
    fn value(&self, name: &str) -> Option<Quantity> {
        let Some((index, unit)) = self.find_metric(name) else { return self.scope.value(name) };
        let value = match self.value_in_run {
            Some(value_in_run) => value_in_run(name)?,
            // While parsing, use distinct placeholder values, so that dividing by the difference of two metrics does not divide
            // by 0.
            None => (index * index) as f64 + 2.0,
        };
        let in_base_unit = if unit == Unit::Seconds { value * 1e9 } else { value };
        Some(Quantity { value: to_rational(in_base_unit)?, dimension: dimension_of(unit) })
    }

    fn is_known(&self, name: &str) -> bool {
        self.scope.is_known(name) || self.find_metric(name).is_some()
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        if self.value_in_run.is_some() {
            return token.error("is missing in this run");
        }
        let metrics: Vec<&str> = metrics::for_protocol(self.scope.protocol).map(|metric| metric.name).collect();
        let suggestion = did_you_mean(token.text, metrics.iter().copied());
        let error = token.error(format!("{} is neither a metric nor a number{suggestion}", token.describe()));
        error.with_help(format!("metrics are: {}", metrics.join(", ")))
    }

    fn result_noun(&self) -> &'static str {
        "measure"
    }

    fn operand_nouns(&self) -> &'static str {
        "a metric, a number, \"nodes\" or an option"
    }
}

/// Converts a float to a fraction. Rounds to twelve significant digits first, because exact fractions would overflow 128 bits.
pub(crate) fn to_rational(value: f64) -> Option<Rational> {
    if value == libm::trunc(value) && value.abs() < 9e15 {
        return Rational::from_integer(value as i128);
    }
    let rounded: f64 = format!("{value:.11e}").parse().ok()?;
    units::float_to_rational(rounded)
}
