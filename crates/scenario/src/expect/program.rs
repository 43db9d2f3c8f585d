//! What expectations can say about a real program's own records: `assertion(MESSAGE)`, and metrics such as `program.max(NAME)`.

use super::{ExpressionError, MetricRef};
use crate::arithmetic::{Cursor, Token};
use crate::metrics::Metric;
use crate::metrics::general::on_request::PROGRAM;
use quorate_harness::hosted::intern;
use quorate_harness::options::metric_of_table;

const PREFIX: &str = "program.";

/// Gives each metric of the program without a statistic, `program.NAME`, the one that its context implies.
pub(super) fn imply_statistics(tokens: &mut [Token<'_>]) {
    for index in 0..tokens.len() - 1 {
        let Some(name) = tokens[index].text.strip_prefix(PREFIX).filter(|_| tokens[index + 1].text != "(") else { continue };
        if index > 0 && !["(", "and", "or"].contains(&tokens[index - 1].text) {
            continue;
        }
        let function = index.checked_sub(2).filter(|start| tokens[start + 1].text == "(").map(|start| tokens[start].text);
        let statistic = match (function, tokens[index + 1].text) {
            (Some(statistic @ ("max" | "min" | "mean")), ")") => statistic,
            (_, "<" | "<=") => "max",
            (_, ">" | ">=") => "min",
            _ => continue,
        };
        tokens[index].text = intern(&format!("{PREFIX}{statistic}({name})"));
    }
}

/// The length of `assertion(MESSAGE)`, if that starts at `start`. The parentheses of a message must match only if the assertion is
/// one of several conditions.
pub(super) fn assertion_length(text: &str, start: usize) -> Option<usize> {
    let (before, rest) = text.split_at(start);
    rest.strip_prefix("assertion(")?;
    let ends = || rest.match_indices(')').map(|(index, _)| index + 1);
    let matching = ends().find(|end| rest[..*end].matches('(').count() == rest[..*end].matches(')').count());
    let closes_rate = |end: &usize| {
        let after = rest[*end..].trim_start().strip_prefix(')').map(str::trim_start);
        after.is_some_and(|after| after.is_empty() || after.starts_with(['<', '>', '=']))
    };
    match before.split_whitespace().collect::<String>().as_str() {
        _ if matching.is_some_and(|end| matches!(rest[end..].split_whitespace().next(), Some("and" | "or"))) => matching,
        "" => ends().next_back(),
        "rate(" => ends().rfind(closes_rate),
        _ => matching,
    }
}

/// Parses a metric of the program that begins with `token`. Returns `None` for any other metric.
pub(super) fn parse_metric(token: &Token<'_>, cursor: &mut Cursor<'_, '_>) -> Option<Result<MetricRef, ExpressionError>> {
    let rest = token.text.strip_prefix(PREFIX)?;
    // `imply_statistics` has completed this name.
    if let Some((metric, _)) = split_metric(token.text) {
        return Some(Ok(MetricRef::named(intern(token.text), metric)));
    }
    let has_name = cursor.take_if("(").is_some();
    let word = has_name.then(|| cursor.take_word().0);
    let name = word.as_deref().unwrap_or(rest);
    let metric = PROGRAM.iter().find(|metric| metric.name == token.text);
    let Some(metric) = metric.filter(|_| has_name && name.starts_with(char::is_alphabetic)) else {
        let name = if name.starts_with(char::is_alphabetic) { name } else { "NAME" };
        let forms = PROGRAM.map(|metric| format!("{}({name})", metric.name)).join(", ");
        return Some(Err(token.error(format!("a program reports several values in a run; write one of {forms}"))));
    };
    Some(cursor.expect(")").map(|_| MetricRef::named(metric_of_table(token.text, name), metric)))
}

/// Splits a name such as `program.max(queue)` into the statistic and the name under which the program reports its values.
fn split_metric(name: &str) -> Option<(&'static Metric, &str)> {
    let (statistic, part) = name.strip_suffix(')')?.split_once('(')?;
    Some((PROGRAM.iter().find(|known| known.name == statistic)?, part))
}

impl MetricRef {
    /// If this is a metric of a program: all statistics of the same values.
    pub(crate) fn program_statistics(&self) -> Vec<MetricRef> {
        let Some((_, name)) = split_metric(&self.name) else { return Vec::new() };
        PROGRAM.iter().map(|metric| MetricRef::named(metric_of_table(metric.name, name), metric)).collect()
    }
}
