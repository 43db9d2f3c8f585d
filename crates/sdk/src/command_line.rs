//! Builds the shell commands that reports suggest to the user.

use crate::library;
pub(crate) use quorate_lab::report::escape::shell_quoted;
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
        invoked_as
    }
}

/// Returns the command that replays a seed. `sets` are the values of the `--set` flags.
pub(crate) fn replay_command(file: &Path, sets: &[String], seed: u64) -> String {
    command_words("run", file, sets, seed).join(" ")
}

/// Builds the words of a subcommand for one seed. A flag and its value form one word, so that wrapping keeps them together.
pub(crate) fn command_words(subcommand: &str, file: &Path, sets: &[String], seed: u64) -> Vec<String> {
    let mut words =
        vec![format!("{} {subcommand} {}", program(), shell_quoted(&library::display_name(file))), format!("--seed {seed}")];
    words.extend(sets.iter().map(|set| format!("--set {}", shell_quoted(set))));
    words
}

/// Wraps a command at 80 columns with backslash continuations. `label_width` is the column at which the command starts.
pub(crate) fn wrap_command(words: &[String], label_width: usize) -> String {
    let mut text = String::new();
    let mut column = label_width;
    for word in words {
        let width = word.chars().count();
        // Reserve two columns for the trailing space and backslash.
        if column > label_width && column + 1 + width + 2 > 80 {
            text += &format!(" \\\n{}", " ".repeat(label_width + 2));
            column = label_width + 2;
        } else if column > label_width {
            text.push(' ');
            column += 1;
        }
        text += word;
        column += width;
    }
    text
}
