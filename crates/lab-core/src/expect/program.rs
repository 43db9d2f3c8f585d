//! What expectations can say about a real program's own records: `assertion(MESSAGE)`, and metrics such as `program.max(NAME)`.

use super::{ExpressionError, MetricRef};
use crate::arithmetic::{self, Cursor, Token, TokenKind};
use crate::expect::checks::is_assertion;
use crate::metrics::{self, PROGRAM, Unit};
use quorate_harness::hosted::intern;
use quorate_harness::options::metric_of_table;

const PREFIX: &str = "program.";

/// Like [`arithmetic::tokenize`], but an assertion in a rate is one name, whatever its message. A metric of the program without a
/// statistic, `program.NAME`, gets the one that its context implies.
pub(super) fn tokenize<'t>(text: &'t str, is_known: &dyn Fn(&str) -> bool) -> Result<Vec<Token<'t>>, ExpressionError> {
    let assertion = assertion_in_rate(text).unwrap_or(0..0);
    let masked = [&text[..assertion.start], &"x".repeat(assertion.len()), &text[assertion.end..]].concat();
    let unmask =
        |Token { kind, span, .. }| Token { kind, text: if kind == TokenKind::End { "" } else { &text[span.clone()] }, span };
    let mut tokens: Vec<Token<'t>> = arithmetic::tokenize(&masked, is_known)?.into_iter().map(unmask).collect();
    for index in 0..tokens.len() - 1 {
        let Some(name) = tokens[index].text.strip_prefix(PREFIX).filter(|_| tokens[index + 1].text != "(") else { continue };
        let function = index.checked_sub(2).filter(|start| tokens[start + 1].text == "(").map(|start| tokens[start].text);
        let statistic = match (function, tokens[index + 1].text) {
            (Some(statistic @ ("max" | "min" | "mean")), ")") => statistic,
            (_, "<" | "<=") => "max",
            (_, ">" | ">=") => "min",
            _ => continue,
        };
        tokens[index].text = intern(&format!("{PREFIX}{statistic}({name})"));
    }
    Ok(tokens)
}

/// The place of `assertion(…)` in `rate(assertion(…)) >= 10%`.
fn assertion_in_rate(text: &str) -> Option<std::ops::Range<usize>> {
    let subject = text[..text.rfind(['<', '>', '='])?].trim_end_matches(['<', '>', '=']).trim_end();
    let inside = subject.trim_start().strip_prefix("rate")?.trim_start().strip_prefix('(')?.trim_start();
    let (start, assertion) = (subject.len() - inside.len(), inside.strip_suffix(')')?.trim_end());
    is_assertion(assertion).then_some(start..start + assertion.len())
}

/// Parses a metric of the program that begins with `token`. Returns `None` for any other metric.
pub(super) fn parse_metric(token: &Token<'_>, cursor: &mut Cursor<'_, '_>) -> Option<Result<MetricRef, ExpressionError>> {
    let rest = token.text.strip_prefix(PREFIX)?;
    // `tokenize` has completed this name.
    if metrics::program_part(token.text).is_some() {
        return Some(Ok(MetricRef::metric(intern(token.text), Unit::Count)));
    }
    let has_name = cursor.take_if("(").is_some();
    let name = if has_name { cursor.take().text } else { rest };
    if !has_name || PROGRAM.iter().all(|metric| metric.name != token.text) || !name.starts_with(char::is_alphabetic) {
        let name = if name.starts_with(char::is_alphabetic) { name } else { "NAME" };
        let forms = PROGRAM.map(|metric| format!("{}({name})", metric.name)).join(", ");
        return Some(Err(token.error(format!("a program reports several values in a run; write one of {forms}"))));
    }
    let mut name = name.to_string();
    while cursor.take_if("-").is_some() {
        name += &format!("-{}", cursor.take().text);
    }
    Some(cursor.expect(")").map(|_| MetricRef::metric(metric_of_table(token.text, &name), Unit::Count)))
}

impl MetricRef {
    /// If this is a metric of a program: all statistics of the same values.
    pub(crate) fn program_statistics(&self) -> Vec<MetricRef> {
        let Some(name) = metrics::program_part(&self.name) else { return Vec::new() };
        PROGRAM.iter().map(|metric| MetricRef::metric(metric_of_table(metric.name, name), Unit::Count)).collect()
    }
}
