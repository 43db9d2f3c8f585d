//! Wraps lists and descriptions to 80 columns. Invisible characters are shown as escape codes.

use quorate_figure::wrap;
use quorate_scenario::escape::{escape_hidden, one_line};

/// Maximum line length. Only a single long word may exceed it.
const WIDTH: usize = 80;

/// Appends `prefix` followed by `content`, wrapped with a hanging indent as wide as the prefix.
pub(crate) fn append_wrapped(output: &mut String, prefix: &str, content: &str) {
    let prefix = one_line(prefix);
    let indent = prefix.chars().count();
    for (index, line) in wrap::lines(split_words(content), &[WIDTH.saturating_sub(indent)]).iter().enumerate() {
        append_line(output, &format!("{:indent$}{line}", if index == 0 { &*prefix } else { "" }));
    }
}

/// Splits text into words. Short bracketed values, such as `{ uniform = ["1ms", "10ms"] }`, are kept whole.
fn split_words(content: &str) -> Vec<String> {
    const EXAMPLE_CHARS_MAX: usize = 50;
    let mut pieces: Vec<String> = Vec::new();
    let mut bracket_depth = 0i32;
    for word in content.split_whitespace().map(escape_hidden) {
        match pieces.last_mut() {
            Some(piece) if bracket_depth > 0 && piece.chars().count() + 1 + word.chars().count() <= EXAMPLE_CHARS_MAX => {
                piece.push(' ');
                piece.push_str(&word);
            }
            _ => pieces.push(word.to_string()),
        }
        bracket_depth += word.matches(['[', '{']).count() as i32 - word.matches([']', '}']).count() as i32;
    }
    pieces
}

/// Appends names with descriptions in a second column. The description of a very long name begins on the next line.
pub(crate) fn append_rows<N: AsRef<str>, W: AsRef<str>>(output: &mut String, indent: usize, rows: &[(N, W)]) {
    const NAME_WIDTH_MAX: usize = 28;
    let widths = rows.iter().map(|(name, _)| name.as_ref().chars().count());
    let width = widths.filter(|width| *width <= NAME_WIDTH_MAX).max().unwrap_or(0).max(8);
    for (name, description) in rows {
        let (name, description) = (one_line(name.as_ref()), description.as_ref());
        let mut prefix = format!("{:indent$}{name:width$}  ", "");
        if name.chars().count() > width && !description.is_empty() {
            append_wrapped(output, &" ".repeat(indent), &name);
            prefix = " ".repeat(indent + width + 2);
        }
        append_wrapped(output, &prefix, description);
    }
}

/// Appends lines with an indent, without wrapping them.
pub(crate) fn append_lines(output: &mut String, indent: usize, lines: &str) {
    for line in lines.lines() {
        append_line(output, &format!("{:indent$}{line}", ""));
    }
}

/// Appends a line without trailing spaces.
fn append_line(output: &mut String, line: &str) {
    output.push_str(line.trim_end());
    output.push('\n');
}

/// Spells out a metric's unit. Counts have an empty unit.
pub(crate) fn unit_in_words(unit: &str) -> &str {
    match unit {
        "s" => "seconds",
        "ratio" => "0 to 1",
        other => other,
    }
}

/// Turns a summary into a sentence by capitalising it and adding a full stop.
pub(crate) fn sentence(summary: &str) -> String {
    let mut letters = summary.chars();
    let first: String = letters.next().into_iter().flat_map(char::to_uppercase).collect();
    let full_stop = if summary.ends_with(['.', '?', '!']) { "" } else { "." };
    format!("{first}{}{full_stop}", letters.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_wrap_in_their_column() {
        let mut output = String::new();
        append_rows(
            &mut output,
            2,
            &[("loss", "word ".repeat(30)), ("a-name-that-is-longer-than-all-others", "told".to_string())],
        );
        let lines: Vec<&str> = output.lines().collect();
        assert!(lines.iter().all(|line| line.chars().count() <= WIDTH), "{output}");
        assert!(lines[0].starts_with("  loss      word") && lines[1].starts_with("            word"), "{output}");
        assert_eq!(lines[lines.len() - 2..], ["  a-name-that-is-longer-than-all-others", "            told"]);
        let mut output = String::new();
        append_wrapped(&mut output, "", &format!("{}{{ uniform = [\"1ms\", \"10ms\"] }} or what", "word ".repeat(13)));
        assert_eq!(output.lines().nth(1), Some("{ uniform = [\"1ms\", \"10ms\"] } or what"));
    }
}
