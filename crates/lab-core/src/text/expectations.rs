//! Parses `[expect]`, the conditions that runs must meet.

use super::error::{ParseResult, Problems};
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::expect::{Expectation, Scope};

/// Parses the expectations in file order. Invalid expectations are reported and skipped.
pub(crate) fn parse_expectations(
    section: Option<SpannedValue<'_>>,
    scope: &Scope<'_>,
    problems: &mut Problems,
) -> Vec<Expectation> {
    let Some(section) = section else { return Vec::new() };
    section.entries().filter_map(|(name, value)| problems.record(parse_expectation(name, &value, scope))).collect()
}

fn parse_expectation(name: &str, value: &SpannedValue<'_>, scope: &Scope<'_>) -> ParseResult<Expectation> {
    if name.is_empty() {
        return Err(value.problem("the name is empty; give the expectation a name"));
    }
    if !matches!(value.node.content, Content::Text(_)) {
        let example = format!("{name} = \"converges\" or {name} = \"messages.total <= 1000\"");
        return Err(value.problem(format!("expected text, found {}; write {example}", value.describe())));
    }
    let text = value.text()?;
    Expectation::parse(name, text, scope).map_err(|error| value.expression_problem(text, 0, error))
}
