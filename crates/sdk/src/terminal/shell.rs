//! Formats the shell commands that reports suggest to the user.

use super::shell_syntax::{Syntax, windows_quoted};
use quorate_figure::wrap;
use quorate_scenario::escape;
use std::path::Path;

/// Returns the command that the user types to start this program.
pub(crate) fn program() -> String {
    let invoked_as = std::env::args().next().unwrap_or_default();
    if Path::new(&invoked_as).file_stem().is_some_and(|name| name == "quorate") {
        "quorate".to_string()
    } else if std::env::var_os("CARGO").is_some() {
        // Cargo sets this for programs that `cargo run` and `cargo test` start.
        "cargo run --".to_string()
    } else {
        shell_quoted(&invoked_as)
    }
}

/// The name of this program's file, by which a shell finds its completions and `man` its page.
pub(crate) fn program_name() -> String {
    let invoked_as = std::env::args_os().next().unwrap_or_default();
    Path::new(&invoked_as).file_stem().map_or("quorate".to_string(), |name| name.to_string_lossy().into_owned())
}

/// Quotes a word for the shell. `##[` is split by quotes, because printing would escape it as a workflow command.
pub(crate) fn shell_quoted(word: &str) -> String {
    if Syntax::current() == Syntax::Windows {
        return windows_quoted(word, escape::is_hidden);
    }
    let quoted = escape::shell_quoted(word);
    quoted.replace("##[", if quoted.starts_with('$') { "##'$'[" } else { "##''[" })
}

pub(crate) fn set_flags(sets: &[String]) -> Vec<String> {
    let flag = |set: &String| match set.strip_prefix("case=") {
        Some(case) => format!("--case {}", shell_quoted(case)),
        None => format!("--set {}", shell_quoted(set)),
    };
    sets.iter().map(flag).collect()
}

pub(crate) const LABEL_WIDTH: usize = 13;

/// Formats a suggested command as a line of a report, after its label.
pub(crate) fn labelled_command(label: &str, words: &[String]) -> String {
    format!("  {label:<LABEL_WIDTH$}{}\n", wrap_command(words, 2 + LABEL_WIDTH))
}

/// Wraps a command at 80 columns, if the shell allows it. `label_width` is the column at which the command starts.
pub(crate) fn wrap_command(words: &[String], label_width: usize) -> String {
    let indent = label_width + 2;
    // Reserve two columns for the trailing space and backslash.
    let widths = [label_width, indent].map(|start| 78_usize.saturating_sub(start));
    wrap::lines(words, &widths).join(&continuation(indent))
}

/// The text between two parts of a command that is too long for one line.
pub(crate) fn continuation(indent: usize) -> String {
    Syntax::current().continuation(indent)
}

/// Joins commands so that the user's shell runs them in turn. Empty ones are left out.
pub(crate) fn command_sequence(commands: &[&str]) -> String {
    Vec::from_iter(commands.iter().copied().filter(|command| !command.is_empty())).join(Syntax::current().separator())
}
