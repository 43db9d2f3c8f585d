//! Scenario errors as plain data. The command-line front end renders them.

use super::Source;
use super::files::{Files, RequiredFile};
use super::spanned_value::SpannedValue;
use std::borrow::Borrow;
use std::fmt;
use std::ops::Range;

/// An error in a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Problem {
    /// Describes the error and usually suggests a fix.
    pub message: String,
    /// Additional hint, such as a list of the allowed keys.
    pub help: Option<String>,
    /// A short caption to show below the highlighted span.
    pub label: String,
    /// Byte range in the file. `None` if the value comes from an override or a top-level key is missing.
    pub span: Option<Range<usize>>,
    /// The path of the key, such as `faults[2].at`. Empty for the whole file.
    pub path: String,
    /// Where the value was written.
    pub origin: Origin,
}

/// Where a value was written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The scenario file.
    File,
    /// An override on the command line, as typed: `network.loss=2`.
    Flag(String),
    /// A file that the scenario refers to.
    Included(RequiredFile),
}

impl Problem {
    pub(crate) fn with_help(mut self: Box<Problem>, help: impl Into<String>) -> Box<Problem> {
        self.help = Some(help.into());
        self
    }

    pub(crate) fn with_label(mut self: Box<Problem>, label: &str) -> Box<Problem> {
        self.label = label.to_string();
        self
    }

    /// Sets the help text to `label: a, b, c`. Does nothing if `names` is empty.
    pub fn with_names(self: Box<Problem>, label: &str, names: &[impl Borrow<str>]) -> Box<Problem> {
        if names.is_empty() { self } else { self.with_help(format!("{label}: {}", names.join(", "))) }
    }

    pub fn with_span(mut self: Box<Problem>, span: Range<usize>) -> Box<Problem> {
        self.span = Some(span);
        self
    }

    pub fn without_position(message: impl Into<String>) -> Box<Problem> {
        Box::new(Problem {
            message: message.into(),
            help: None,
            label: String::new(),
            span: None,
            path: String::new(),
            origin: Origin::File,
        })
    }
}

impl fmt::Display for Problem {
    /// Formats the problem as `path: message`, prefixed with the `--set` flag if an override caused it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Origin::Flag(flag) = &self.origin {
            write!(f, "--set {flag}: ")?;
        }
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)
    }
}

/// All problems found in a scenario. Never empty.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Errors {
    /// Name of the scenario, as in [`Source::name`].
    pub source: String,
    /// The first [`Errors::LISTED`] problems, in the order in which they were found.
    pub problems: Vec<Problem>,
    /// Number of problems that were dropped because of the limit.
    pub unlisted: usize,
}

impl Errors {
    pub(crate) fn of_message(source: &str, message: String) -> Errors {
        Errors::new(source, vec![*Problem::without_position(message)])
    }

    /// The first problem, with its key.
    pub(crate) fn first_message(&self) -> String {
        let Problem { path, message, .. } = &self.problems[0];
        if path.is_empty() { message.clone() } else { format!("{path}: {message}") }
    }

    /// Maximum number of problems to keep.
    pub const LISTED: usize = 50;

    /// Formats each problem as `name:line:column: path: message`, followed by its help text. `source` and `files` must be the
    /// inputs that were parsed.
    pub fn plain(&self, source: &Source<'_>, files: &Files) -> String {
        let mut text = String::new();
        for problem in &self.problems {
            let (name, bytes) = files.source_of(&problem.origin, source);
            text += &name;
            if let Some(span) = &problem.span {
                let (line, column) = line_column(bytes, span.start);
                text += &format!(":{line}:{column}");
            }
            text += &format!(": {problem}\n");
            if let Some(help) = &problem.help {
                text += &format!("  help: {help}\n");
            }
        }
        if self.unlisted > 0 {
            text += &format!("{}: and {} more\n", self.source, self.unlisted);
        }
        text
    }

    pub fn new(source: &str, mut problems: Vec<Problem>) -> Errors {
        let unlisted = problems.len().saturating_sub(Errors::LISTED);
        problems.truncate(Errors::LISTED);
        Errors { source: source.to_string(), problems, unlisted }
    }
}

/// Converts a byte offset to a 1-based line and column. The column counts characters; each invalid UTF-8 byte counts as one
/// character.
pub fn line_column(bytes: &[u8], offset: usize) -> (usize, usize) {
    let before = &bytes[..offset.min(bytes.len())];
    let line = before.iter().filter(|&&byte| byte == b'\n').count() + 1;
    let line_start = before.iter().rposition(|&byte| byte == b'\n').map_or(0, |newline| newline + 1);
    let column =
        before[line_start..].utf8_chunks().map(|chunk| chunk.valid().chars().count() + chunk.invalid().len()).sum::<usize>() + 1;
    (line, column)
}

/// Collects problems, so that one pass can report many. Parsing continues with placeholder values, but its result is discarded.
#[derive(Default)]
pub struct Problems {
    pub list: Vec<Problem>,
}

/// The result of parsing one value. The problem is boxed to keep the common success case small.
pub type ParseResult<T> = Result<T, Box<Problem>>;

impl Problems {
    /// Returns the value on success. On failure, records the problem and returns `None`.
    pub fn record<T>(&mut self, result: ParseResult<T>) -> Option<T> {
        result.map_err(|problem| self.list.push(*problem)).ok()
    }

    pub fn add(&mut self, problem: Box<Problem>) {
        self.record::<()>(Err(problem));
    }

    /// Parses the optional `key` of `table`. Returns `None` if the key is absent or invalid; an invalid value is recorded as a
    /// problem.
    pub fn optional<'a, T>(
        &mut self,
        table: &SpannedValue<'a>,
        key: &str,
        parse: impl FnOnce(&SpannedValue<'a>) -> ParseResult<T>,
    ) -> Option<T> {
        self.record(table.optional(key, parse)).flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_column_counts_characters_from_one() {
        let text = "a\näb\r\nc".as_bytes();
        for (offset, expected) in [(0, (1, 1)), (1, (1, 2)), (2, (2, 1)), (4, (2, 2)), (7, (3, 1)), (99, (3, 2))] {
            assert_eq!(line_column(text, offset), expected, "{offset}");
        }
        assert_eq!(line_column(b"a\n\xff\xfeb", 4), (2, 3));
    }
}
