//! Parses a *measure*, the statistic that a table cell computes from its runs:
//!
//! ```text
//! measure   = statistic "(" value ")" | "rate" "(" claim ")" | value         a value alone stands for its mean over the seeds
//!           | quantile "(" latency "," "over" "=" "operations" ")"          as in expectations
//! value     = metric | expression over metrics, nodes, options and parameters, evaluated for each run
//! claim     = an expectation: the name of a check, or a comparison           the share of runs in which it holds
//! statistic = as in expectations: mean, min, max, p99, p99.9 …
//! ```

use super::names::MetricNames;
use super::{Measure, RunValue};
use crate::arithmetic::{self, Cursor, Dimension, ExpressionError, FUNCTIONS, LENGTH_MAX, NameResolver, Token, TokenKind};
use crate::expect::{
    Claim, Expectation, MetricRef, Scope, Statistic, parse_metric, parse_over_operations, parse_statistic, takes_filter,
};
use crate::metrics::{self, Unit};
use crate::statistics::LatencyScope;
use quorate_harness::hosted::intern;
use std::ops::Range;

/// Parses a measure.
///
/// # Errors
/// The first error, with its position.
pub(crate) fn parse(text: &str, scope: &Scope<'_>) -> Result<Measure, ExpressionError> {
    if text.len() > LENGTH_MAX {
        let message = format!("the measure has {} characters; write at most {LENGTH_MAX}", text.len());
        return Err(ExpressionError::new(message, 0..text.len()));
    }
    // Converts an error's span from a substring to the whole text.
    let shift_by = |offset: usize| {
        move |error: ExpressionError| ExpressionError { span: error.span.start + offset..error.span.end + offset, ..error }
    };
    let names = MetricNames { scope, value_in_run: None };
    let tokens = arithmetic::tokenize(text, &|name| names.is_known(name))?;
    let (statistic, value_span) = match split_call(&tokens) {
        Some((function, claim_span)) if function.text == "rate" => {
            let expectation = Expectation::parse("rate", &text[claim_span.clone()], scope).map_err(shift_by(claim_span.start))?;
            let per_run = match expectation.claim {
                Claim::Check(name) => RunValue::Check(MetricRef::of_check(name)),
                Claim::Compare(_) => RunValue::Condition(Box::new(expectation)),
            };
            return Ok(Measure { statistic: Statistic::Mean, unit: Unit::Ratio, per_run });
        }
        Some((function, argument)) => (parse_statistic(function)?, argument),
        None => (Statistic::Mean, 0..text.len()),
    };
    if text[value_span.clone()].trim().is_empty() {
        return Err(ExpressionError::new(NO_METRIC, 0..text.len()));
    }
    parse_value(&text[value_span.clone()], statistic, scope).map_err(shift_by(value_span.start))
}

const NO_METRIC: &str = "the measure uses no metric; write one, such as messages.total";

/// If the tokens form a single call `name(...)`, returns the name and the byte range of its argument. Returns `None` for filtered
/// metrics and arithmetic functions. `min` and `max` are arithmetic only if they have several arguments.
fn split_call<'t, 'a>(tokens: &'t [Token<'a>]) -> Option<(&'t Token<'a>, Range<usize>)> {
    let [name, open, inner @ .., close, _end] = tokens else { return None };
    if name.kind != TokenKind::Name || open.text != "(" || close.text != ")" || takes_filter(name.text) {
        return None;
    }
    let mut depth = 0i32;
    let mut has_several_arguments = false;
    for token in inner {
        depth += i32::from(token.text == "(") - i32::from(token.text == ")");
        has_several_arguments |= depth == 0 && token.text == ",";
        if depth < 0 {
            return None;
        }
    }
    let is_arithmetic = FUNCTIONS.contains(&name.text) && (has_several_arguments || !["min", "max"].contains(&name.text));
    (!is_arithmetic).then_some((name, open.span.end..close.span.start))
}

/// Parses a metric, or an expression over metrics.
fn parse_value(text: &str, statistic: Statistic, scope: &Scope<'_>) -> Result<Measure, ExpressionError> {
    let names = MetricNames { scope, value_in_run: None };
    let tokens = arithmetic::tokenize(text, &|name| names.is_known(name))?;
    let mut cursor = Cursor::new(&tokens);
    match &tokens[..] {
        [_, comma, ..] if comma.text == "," => {
            let metric = parse_metric(cursor.take(), &mut cursor, scope)?;
            cursor.take();
            let quantile = parse_over_operations(statistic, &metric, &mut cursor)?;
            let rest = cursor.peek();
            if rest.kind != TokenKind::End {
                return Err(rest.error(format!("expected \")\", found {}", rest.describe())));
            }
            return Ok(Measure {
                statistic,
                unit: metric.unit,
                per_run: RunValue::PooledLatency(quantile, LatencyScope::of_metric(&metric.name)),
            });
        }
        [first, second, ..] if second.kind == TokenKind::End || takes_filter(first.text) && second.text == "(" => {
            let metric = parse_metric(cursor.take(), &mut cursor, scope)?;
            if cursor.peek().kind == TokenKind::End {
                return Ok(Measure { statistic, unit: metric.unit, per_run: RunValue::Metric(metric) });
            }
        }
        _ => {}
    }
    let value = arithmetic::evaluate(text, &names)?;
    let unit = unit_of(value.dimension).ok_or_else(|| {
        let message =
            format!("the result is {}, but a measure must be a time, a size or a plain number", value.dimension.describe());
        ExpressionError::new(message, 0..text.len())
    })?;
    let is_used = |name: &&str| tokens.iter().any(|token| token.text == *name);
    let mut used_metrics: Vec<&str> = metrics::for_protocol(scope.protocol).map(|metric| metric.name).filter(is_used).collect();
    used_metrics
        .extend(tokens.iter().filter(|token| metrics::program_part(token.text).is_some()).map(|token| intern(token.text)));
    if used_metrics.is_empty() {
        Err(ExpressionError::new(NO_METRIC, 0..text.len()))
    } else {
        Ok(Measure { statistic, unit, per_run: RunValue::Expression(text.to_string(), used_metrics) })
    }
}

/// Returns the unit in which reports show values of this dimension, or `None` if reports cannot show them.
pub(crate) fn unit_of(dimension: Dimension) -> Option<Unit> {
    match dimension {
        Dimension::Plain => Some(Unit::Count),
        Dimension::Time => Some(Unit::Seconds),
        Dimension::Data => Some(Unit::Bytes),
        Dimension::Rate | Dimension::Bandwidth => None,
    }
}
