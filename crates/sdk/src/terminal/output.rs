//! Printing, errors and exit statuses. Results go to standard output, and everything else to standard error. A closed pipe is not
//! an error, but a full disk is.

use super::error_text::{self, SourceTexts};
use crate::terminal::PathText;
use clap::ValueEnum;
use quorate_engine::collections::ChunkSet;
use quorate_run::report::text::Style;
use quorate_run::run::RunFailure;
use quorate_scenario::escape;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::text::Errors;
use serde_json::Value;
use std::io::{self, ErrorKind, IsTerminal, Write};
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Mutex, OnceLock, PoisonError};

/// The exit status of a command that finished. Variants are ordered by severity, and a command over several files reports the
/// maximum, so input problems take precedence over verdicts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Status {
    /// Success: every expectation and check held, or the command has no verdict.
    Held,
    Undecided,
    Failed,
    /// An input file is invalid; the errors are already printed.
    InvalidInput,
    /// An input file could not be read; the error is already printed.
    Unreadable,
}

impl From<Status> for ExitCode {
    fn from(status: Status) -> ExitCode {
        ExitCode::from(match status {
            Status::Held => 0,
            Status::Failed => 1,
            Status::InvalidInput => 2,
            Status::Undecided => 3,
            Status::Unreadable => 4,
        })
    }
}

impl From<VerdictStatus> for Status {
    fn from(verdict: VerdictStatus) -> Status {
        match verdict {
            VerdictStatus::Held => Status::Held,
            VerdictStatus::Failed => Status::Failed,
            VerdictStatus::Undecided => Status::Undecided,
        }
    }
}

/// Why a command could not finish.
#[derive(Debug)]
pub(crate) enum CliError {
    /// Invalid input. The message still needs the `error:` prefix.
    Input(String),
    /// Invalid input. The message is fully formatted.
    Rendered(String),
    /// A scenario or table file is invalid. Holds the errors and the source texts that they refer to.
    InvalidFile(Errors, Box<SourceTexts>),
    /// An I/O operation failed, or an internal error occurred.
    System(String),
}

impl CliError {
    /// Prints the message to standard error, and returns the exit status.
    pub(crate) fn report(self) -> ExitCode {
        print_to_stderr(&self.text());
        ExitCode::from(if matches!(self, CliError::System(_)) { 4 } else { 2 })
    }

    /// Returns the complete message, as printed to standard error.
    pub(crate) fn text(&self) -> String {
        match self {
            CliError::Input(text) | CliError::System(text) => format!("error: {}\n", escape::escape_hidden(text)),
            CliError::Rendered(text) => text.clone(),
            CliError::InvalidFile(errors, texts) => error_text::format_errors(errors, texts),
        }
    }

    /// The message without the prefix `error:`.
    pub(crate) fn reason(&self) -> String {
        self.text().trim_start_matches("error: ").trim_end().to_string()
    }

    /// Builds an I/O error. `action` completes the sentence "cannot … PATH".
    pub(crate) fn io(action: &str, path: &Path, error: &io::Error) -> CliError {
        CliError::System(format!("cannot {action} {}: {error}", path.to_text()))
    }
}

/// Prints help and version to standard output, and usage errors to standard error.
pub(crate) fn print_usage(error: &clap::Error) -> ExitCode {
    let text = error.render();
    if error.use_stderr() {
        let message = if io::stderr().is_terminal() { text.ansi().to_string() } else { text.to_string() };
        return CliError::Rendered(message).report();
    }
    let text = if io::stdout().is_terminal() { text.ansi().to_string() } else { text.to_string() };
    print(&text).map_or_else(CliError::report, |()| ExitCode::SUCCESS)
}

/// Prints a result. Text that a terminal or GitHub Actions would interpret is escaped.
pub(crate) fn print(text: &str) -> Result<(), CliError> {
    print_raw(&harmless(text, &io::stdout()))
}

/// Escapes workflow commands, and all hidden characters except the colours of a stream that may have some. Each message escapes
/// the user's text itself; this is the safety net.
fn harmless(text: &str, stream: &impl IsTerminal) -> String {
    let text = escape::log(text);
    if !stream.is_terminal() && !uses_colour(stream) {
        return escape::escape_hidden(&text).into_owned();
    }
    let mut pieces = text.split('\u{1b}');
    let mut result = escape::escape_hidden(pieces.next().unwrap_or_default()).into_owned();
    for piece in pieces {
        let code = piece.strip_prefix('[').map(|code| code.trim_start_matches(|part: char| part.is_ascii_digit() || part == ';'));
        result += if code.is_some_and(|rest| rest.starts_with('m')) { "\u{1b}" } else { "\\u{1b}" };
        result += &escape::escape_hidden(piece);
    }
    result
}

/// Prints text without escaping, for output that must stay byte for byte, such as a script.
pub(crate) fn print_raw(text: &str) -> Result<(), CliError> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(CliError::System(format!("cannot write the results to standard output: {error}")))
        }
        // A broken pipe means that the reader, such as `head`, has read enough.
        _ => Ok(()),
    }
}

pub(crate) fn print_json(document: &Value) -> Result<(), CliError> {
    print(&json_text(document))
}

pub(crate) fn print_as(
    format: Format,
    text: impl FnOnce() -> String,
    document: impl FnOnce() -> Value,
) -> Result<Status, CliError> {
    match format {
        Format::Text => print(&text())?,
        Format::Json => print_json(&document())?,
    }
    Ok(Status::Held)
}

/// Formats a JSON document, for standard output and for files.
pub(crate) fn json_text(document: &Value) -> String {
    escape::json(&format!("{document:#}\n")).into_owned()
}

/// Prints to standard error, and ignores errors: there is nowhere to report them.
pub(crate) fn print_to_stderr(text: &str) {
    let _ = io::stderr().write_all(harmless(text, &io::stderr()).as_bytes());
}

/// Prints workflow commands for GitHub Actions to standard error, one per line.
pub(crate) fn print_workflow_commands(commands: &str) {
    let _ = io::stderr().write_all(commands.as_bytes());
}

/// The value of `--color`. It stays unset if no command line was parsed, as in the tests of other crates.
static COLOUR: OnceLock<Colour> = OnceLock::new();

/// Sets when to use colours. Only the first call has an effect.
pub(crate) fn set_colour_mode(colour: Colour) {
    let _ = COLOUR.set(colour);
}

/// Whether to print colours to a stream. `NO_COLOR` disables them unless `--color always` is given.
pub(crate) fn uses_colour(stream: &impl IsTerminal) -> bool {
    match COLOUR.get() {
        Some(Colour::Always) => true,
        Some(Colour::Auto) => stream.is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty()),
        Some(Colour::Never) | None => false,
    }
}

/// The style of reports on standard output.
pub(crate) fn report_style() -> Style {
    if uses_colour(&io::stdout()) { Style::Coloured } else { Style::Plain }
}

#[derive(Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Format {
    #[default]
    Text,
    Json,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Colour {
    Auto,
    Always,
    Never,
}

/// Prints the warnings about data files that are new. Sweeps and tables read the same file for each of their points.
pub(crate) fn warn_once(warnings: &[String]) {
    static PRINTED: Mutex<ChunkSet<String>> = Mutex::new(ChunkSet::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    for warning in warnings.iter().filter(|warning| printed.insert(warning.to_string())) {
        print_to_stderr(&format!("{warning}\n"));
    }
}

/// Classifies a run failure: a panic is a system error, and anything else is an input error.
pub(crate) fn classify_failure(failure: &RunFailure, message: String) -> CliError {
    if failure.is_panic { CliError::System(message) } else { CliError::Input(message) }
}
