//! Formats the errors in scenario and table files: as framed source snippets on a terminal, and as plain lines elsewhere.

#[cfg(feature = "frames")]
mod frames;

use quorate_scenario::escape::escape_hidden;
use quorate_scenario::text::{Errors, Files, Origin, Problem, Source, line_column};

/// Source lines longer than this are not quoted, because generated JSON may be one huge line.
const LINE_LENGTH_MAX: usize = 200;

pub(crate) fn format_errors(errors: &Errors, texts: &SourceTexts) -> String {
    let mut text = String::new();
    for problem in &errors.problems {
        let (name, bytes) = texts.source_of_problem(problem);
        #[cfg(feature = "frames")]
        if let Some(framed) = frames::format_framed(&name, problem, bytes) {
            text.push_str(&framed);
            continue;
        }
        text.push_str(&format_plain(&name, problem, bytes));
    }
    if errors.unlisted > 0 {
        text.push_str(&format!("and {} more\n", errors.unlisted));
    }
    text
}

/// Formats a problem for logs: `file:line:column: message`, then the line and the help.
fn format_plain(name: &str, problem: &Problem, bytes: &[u8]) -> String {
    let position = problem.span.as_ref().map(|span| line_column(bytes, span.start));
    let mut text = match (&problem.origin, position) {
        (Origin::Flag(_), _) => format!("error: {problem}\n"),
        (_, Some((line, column))) => format!("{name}:{line}:{column}: error: {problem}\n"),
        (_, None) => format!("{name}: error: {problem}\n"),
    };
    if let (Some(span), Some((line_number, column))) = (&problem.span, position) {
        let line = String::from_utf8_lossy(line_at(bytes, span.start));
        let length = line.chars().count();
        if length <= LINE_LENGTH_MAX {
            let (indent, label) = (" ".repeat(column - 1), &problem.label);
            let underline = "^".repeat(span.len().clamp(1, length.saturating_sub(column - 1).max(1)));
            text.push_str(&format!("{line_number:>5} | {}\n      | {indent}{underline} {label}\n", line.trim_end()));
        }
    }
    if let Some(help) = &problem.help {
        text.push_str(&format!("      = help: {help}\n"));
    }
    escape_hidden(&text).into_owned()
}

/// Returns the line that contains the byte at `offset`, without its line break.
fn line_at(bytes: &[u8], offset: usize) -> &[u8] {
    let (before, after) = bytes.split_at(offset.min(bytes.len()));
    let start = before.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
    let end = after.iter().position(|byte| *byte == b'\n').unwrap_or(after.len());
    &bytes[start..before.len() + end]
}

/// The text of a scenario or of a `quorate table` file, and of the files that it references. Kept so that errors can quote them.
#[derive(Clone, Debug)]
pub(crate) struct SourceTexts {
    pub(crate) name: String,
    pub(crate) bytes: Vec<u8>,
    pub(crate) files: Files,
}

impl SourceTexts {
    pub(crate) fn source(&self) -> Source<'_> {
        Source { name: self.name.clone(), bytes: &self.bytes }
    }

    /// Returns the name and contents of the file in which a problem occurs.
    pub(crate) fn source_of_problem(&self, problem: &Problem) -> (String, &[u8]) {
        self.files.source_of(&problem.origin, &self.source())
    }
}
