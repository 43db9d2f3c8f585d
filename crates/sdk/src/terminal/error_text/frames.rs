//! Renders an error for a terminal, with the offending source line in a frame.

use super::{LINE_LENGTH_MAX, line_at};
use crate::terminal::output::uses_colour;
use miette::{GraphicalReportHandler, GraphicalTheme, LabeledSpan, MietteDiagnostic, NamedSource, Report, Severity};
use quorate_scenario::escape::is_hidden;
use quorate_scenario::text::Problem;
use std::io::{IsTerminal, stderr};

/// Renders a problem as a framed snippet. Returns `None` if standard error is not a terminal, or if the source cannot be shown
/// safely.
pub(super) fn format_framed(name: &str, problem: &Problem, bytes: &[u8]) -> Option<String> {
    if !stderr().is_terminal() {
        return None;
    }
    let theme = if uses_colour(&stderr()) { GraphicalTheme::unicode() } else { GraphicalTheme::unicode_nocolor() };
    let mut text = String::new();
    let report = report(name, problem, bytes)?;
    GraphicalReportHandler::new_themed(theme).with_width(100).render_report(&mut text, &*report).ok()?;
    Some(text)
}

fn report(name: &str, problem: &Problem, bytes: &[u8]) -> Option<Report> {
    let span = problem.span.as_ref()?;
    let text = String::from_utf8(bytes.to_vec()).ok()?;
    // The renderer does not escape control characters.
    let has_hidden_characters = text.contains(|character| is_hidden(character) && !matches!(character, '\n' | '\r' | '\t'));
    if has_hidden_characters || line_at(bytes, span.start).len() > LINE_LENGTH_MAX {
        return None;
    }
    // If the span covers several lines, underline only the first.
    let length = bytes[span.clone()].iter().position(|byte| *byte == b'\n').unwrap_or(span.len());
    let mut diagnostic = MietteDiagnostic::new(problem.to_string()).with_severity(Severity::Error).with_label(LabeledSpan::new(
        Some(problem.label.clone()),
        span.start,
        length,
    ));
    diagnostic.help = problem.help.clone();
    Some(Report::new(diagnostic).with_source_code(NamedSource::new(name, text)))
}
