//! Builds the shell commands that reports suggest to the user.

use crate::library;
use crate::programs::permission_flag;
use quorate_figure::wrap;
use quorate_lab::report::escape;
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

/// Quotes a word for the shell. `##[` is split by quotes, because printing would escape it as a workflow command.
pub(crate) fn shell_quoted(word: &str) -> String {
    let quoted = escape::shell_quoted(word);
    quoted.replace("##[", if quoted.starts_with('$') { "##'$'[" } else { "##''[" })
}

/// Formats a path or the name of a built-in scenario as an argument that names the same file again.
pub(crate) fn file_argument(file: &Path) -> String {
    let name = library::display_name(file);
    match name.as_str() {
        // A file or folder of the short name would take precedence.
        _ if library::is_built_in(file) && Path::new(&name).exists() => shell_quoted(&file.display().to_string()),
        _ if name.starts_with('-') && name != "-" => shell_quoted(&format!("./{name}")),
        _ => shell_quoted(&name),
    }
}

/// Returns the command that replays a seed. `sets` are the values of the `--set` flags.
pub(crate) fn replay_command(file: &Path, sets: &[String], seed: u64) -> String {
    command_words("run", file, sets, seed).join(" ")
}

/// Builds the words that apply a subcommand to a scenario.
pub(crate) fn command_start(subcommand: &str, file: &Path) -> Vec<String> {
    let for_file =
        || [format!("{} {subcommand} {}", program(), file_argument(file))].into_iter().chain(permission_flag()).collect();
    crate::test_program::command_start(subcommand, file).unwrap_or_else(for_file)
}

/// Builds the words of a subcommand for one seed. A flag and its value form one word, so that wrapping keeps them together.
pub(crate) fn command_words(subcommand: &str, file: &Path, sets: &[String], seed: u64) -> Vec<String> {
    let mut words = command_start(subcommand, file);
    words.push(format!("--seed {seed}"));
    words.extend(sets.iter().map(|set| format!("--set {}", shell_quoted(set))));
    words
}

/// Wraps a command at 80 columns with backslash continuations. `label_width` is the column at which the command starts.
pub(crate) fn wrap_command(words: &[String], label_width: usize) -> String {
    let indent = label_width + 2;
    // Reserve two columns for the trailing space and backslash.
    let widths = [label_width, indent].map(|start| 78_usize.saturating_sub(start));
    wrap::lines(words, &widths).join(&format!(" \\\n{:indent$}", ""))
}
