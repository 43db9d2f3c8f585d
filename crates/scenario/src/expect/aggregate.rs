//! Parses the leaves that combine many runs:
//!
//! ```text
//! aggregate = statistic "(" expression ")" | "rate" "(" ( condition | metric ) ")"
//!           | quantile "(" ( "op.latency" | "window.latency" ) "," "over" "=" "operations" ")"
//! statistic = "mean" | "min" | "max" | "median" | "stddev" | "p" digits     p99 is 99 %, p999 and p99.9 are 99.9 %
//! ```

use super::parse::parse_confidence;
use super::{Aggregate, ExpressionError, Formula, LATENCY, Names, Place, Statistic, Term, WINDOW_LATENCY};
use crate::arithmetic::{self, Cursor, Dimension, Node, Parsed, Token, function_names};
use crate::methods::*;
use crate::statistics::{LatencyScope, Quantile};
use crate::suggest::did_you_mean;

impl Names<'_> {
    /// Parses the call at the cursor. Returns `None` for a function of arithmetic.
    pub(super) fn parse_aggregate(&self, cursor: &mut Cursor<'_, '_>) -> Option<Parsed<Term>> {
        let name = cursor.peek();
        let is_arithmetic = match (name.text, cursor.after_first_argument()) {
            ("min" | "max", [comma, _, equals, ..]) if comma.text == "," => equals.text != "=",
            ("min" | "max", _) => self.place == Place::Table && self.is_within_run,
            (name, _) => function_names().contains(&name),
        };
        if is_arithmetic {
            return None;
        }
        cursor.take();
        cursor.take();
        let names = Names { is_within_run: true, ..*self };
        let aggregate = if name.text == "rate" { names.parse_rate(cursor) } else { names.parse_statistic(name, cursor) };
        Some(aggregate.and_then(|aggregate| cursor.expect(")").map(|_| aggregate)))
    }

    fn parse_statistic(&self, name: &Token<'_>, cursor: &mut Cursor<'_, '_>) -> Parsed<Term> {
        let statistic = Statistic::from_name(name.text).ok_or_else(|| unknown_statistic_error(name))?;
        let argument = arithmetic::parse(cursor, self)?;
        if argument.constant().is_some() && matches!(statistic, Statistic::Min | Statistic::Max) {
            return Ok(argument);
        }
        argument.require_value_of_run()?;
        let metric = argument.metric().map_or(argument.text.as_str(), |metric| &metric.name);
        let aggregate = match cursor.take_if(",") {
            Some(_) => Aggregate::Pooled(parse_over_operations(statistic, metric, cursor)?, LatencyScope::of_metric(metric)),
            None => Aggregate::Statistic(statistic),
        };
        let dimension = argument.dimension;
        Ok(Formula::of_leaf(Term::OverRuns(aggregate, argument), dimension))
    }

    fn parse_rate(&self, cursor: &mut Cursor<'_, '_>) -> Parsed<Term> {
        self.require_known_condition(cursor)?;
        let mut argument = arithmetic::parse(cursor, self)?;
        // A table takes a whole expectation, and judges it in each run alone, where a confidence level has no effect.
        if self.place == Place::Table && argument.as_bound().is_some_and(|(subject, ..)| subject.over_runs().is_some()) {
            parse_confidence(cursor)?;
        } else {
            argument.require_value_of_run()?;
        }
        if argument.is_condition {
            return Ok(Formula::of_leaf(Term::OverRuns(Aggregate::Share, argument), Dimension::Plain));
        }
        let count = argument.metric().ok_or_else(|| no_condition_error(&argument))?;
        if count.has_period() {
            return Err(argument.error("rate divides by the time of whole runs; divide this by the length of its period instead"));
        }
        let Some(per_hour) = count.per_hour(self.scope.map(|scope| scope.protocol)) else {
            let advice = format!("for a share of the runs, write a condition, such as rate({} > …)", argument.text);
            return Err(argument.error(format!("{} does not count events, so it has no rate in time; {advice}", count.name)));
        };
        argument.node = Node::Leaf(Box::new(Term::Metric(per_hour)));
        Ok(Formula::of_leaf(Term::OverRuns(Aggregate::EventRate, argument), Dimension::Rate))
    }
}

pub(super) fn no_condition_error(argument: &Formula) -> ExpressionError {
    let text = &argument.text;
    let example = format!("write a condition, such as rate({text} > 0)");
    let in_time = if argument.metric().is_some() { format!("rate({text})") } else { format!("mean(({text}) / duration)") };
    let error = argument.error(format!("a rate is the fraction of runs in which a condition holds; {example}"));
    error.with_help(format!("for events in simulated time, write {in_time} < 1/h"))
}

fn unknown_statistic_error(token: &Token<'_>) -> ExpressionError {
    let statistics = ["mean", "min", "max", "median", "stddev", "rate", "p50", "p90", "p95", "p99", "p999"];
    let advice = match token.text {
        "p100" => "; write max".to_string(),
        "p0" | "p00" => "; write min".to_string(),
        text => {
            did_you_mean(text, statistics.into_iter().chain(function_names()).chain(crate::events::FUNCTIONS.iter().copied()))
        }
    };
    token.error(format!("{} is not a statistic or a function{advice}", token.describe())).with_help(format!(
        "write mean, median, min, max, stddev, a quantile such as p99, or rate(CONDITION); functions: {}",
        function_names().join(", ")
    ))
}

/// Parses `over = operations`, after the comma. Returns the quantile to take.
fn parse_over_operations(statistic: Statistic, metric: &str, cursor: &mut Cursor<'_, '_>) -> Result<Quantile, ExpressionError> {
    let over_token = cursor.expect("over")?;
    cursor.expect("=")?;
    let population = cursor.take();
    if population.text != "operations" {
        let error = population.error(format!("a statistic cannot be taken over {}", population.describe()));
        return Err(error.with_help("the default is a statistic over runs; over = operations pools the operations of all runs"));
    }
    match statistic {
        _ if ![LATENCY, WINDOW_LATENCY].contains(&metric) => {
            let latency = if LatencyScope::of_metric(metric) == LatencyScope::Window { WINDOW_LATENCY } else { LATENCY };
            Err(over_token.error(format!("{metric} is not measured per operation; write p99({latency}, over = operations)")))
        }
        Statistic::Quantile(quantile) => Ok(quantile),
        Statistic::Max => Err(over_token.error("for the slowest operation, write max(op.latency_max)")),
        other => Err(over_token.error(format!("{other} cannot be taken over operations; write a quantile such as p99"))),
    }
}
