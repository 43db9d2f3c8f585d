//! Parses the leaves that combine many runs:
//!
//! ```text
//! aggregate = statistic "(" expression [ "," "over" "=" ( "runs" | "operations" ) ] ")" | "rate" "(" ( condition | metric ) ")"
//! statistic = "mean" | "min" | "max" | "median" | "stddev" | "p" digits     p99 is 99 %, p999 and p99.9 are 99.9 %
//! ```
//!
//! The quantiles and extremes of `op.latency` and `window.latency` are over operations by default.

use super::parse::parse_confidence;
use super::{Aggregate, ExpressionError, Formula, LATENCY, MetricRef, Names, Place, Statistic, Term, WINDOW_LATENCY};
use crate::arithmetic::{self, Cursor, Dimension, Node, Parsed, Token, function_names};
use crate::metrics::general::on_request;
use crate::metrics::{Kind, Metric, general_metrics};
use crate::statistics::LatencyScope;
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
        let mut argument = arithmetic::parse(cursor, self)?;
        if argument.constant().is_some() && matches!(statistic, Statistic::Min | Statistic::Max) {
            return Ok(argument);
        }
        argument.require_value_of_run()?;
        let metric = argument.metric().map_or(argument.text.as_str(), |metric| &metric.name).to_string();
        let scope = argument.metric().map_or(LatencyScope::Run, |metric| metric.meaning.scope);
        let is_latency = [LATENCY, WINDOW_LATENCY].contains(&&*metric);
        let is_over_operations = match cursor.take_if(",") {
            Some(_) => parse_population(statistic, &metric, scope, cursor)?,
            None => is_latency,
        };
        let aggregate = match statistic {
            Statistic::Quantile(quantile) if is_over_operations => Aggregate::Pooled(quantile, scope),
            _ => Aggregate::Statistic(statistic),
        };
        if matches!(statistic, Statistic::Min | Statistic::Max) && is_over_operations {
            let is_extreme =
                |it: &&Metric| (it.meaning.kind, it.meaning.scope, it.meaning.statistic) == (Kind::Latency, scope, statistic);
            let extreme = general_metrics().chain(on_request::PLAIN).find(is_extreme).expect("each scope has both extremes");
            argument.node = Node::Leaf(Box::new(Term::Metric(MetricRef::of(extreme))));
            argument.text = extreme.name.to_string();
        }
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

/// Parses `over = runs` or `over = operations`, after the comma. Returns whether the statistic is over operations.
fn parse_population(
    statistic: Statistic,
    metric: &str,
    scope: LatencyScope,
    cursor: &mut Cursor<'_, '_>,
) -> Result<bool, ExpressionError> {
    let over_token = cursor.expect("over")?;
    cursor.expect("=")?;
    let population = cursor.take();
    match (population.text, statistic) {
        ("runs", _) => Ok(false),
        ("operations", _) if ![LATENCY, WINDOW_LATENCY].contains(&metric) => {
            let latency = if scope == LatencyScope::Window { WINDOW_LATENCY } else { LATENCY };
            Err(over_token.error(format!("{metric} is not measured per operation; write p99({latency})")))
        }
        ("operations", _) if statistic.is_rank() => Ok(true),
        ("operations", other) => {
            Err(over_token.error(format!("{other} cannot be taken over operations; write a quantile such as p99")))
        }
        _ => {
            Err(population.error(format!("a statistic cannot be taken over {}; write runs or operations", population.describe())))
        }
    }
}
