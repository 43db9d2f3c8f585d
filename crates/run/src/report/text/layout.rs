//! Lays out tables and wrapped paragraphs in at most [`WIDTH`] columns. Control and invisible characters in the input are
//! escaped, so only [`Style`] can emit ANSI sequences.

use quorate_figure::wrap;
use quorate_scenario::escape::{escape_hidden, one_line};
use quorate_scenario::expect::VerdictStatus;
use std::borrow::Cow;

/// Maximum line length. Only a single long word may exceed it.
pub const WIDTH: usize = 80;

/// The first cells of a table may be this wide, however wide the other columns are.
const NAME_WIDTH_MIN: usize = 30;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    Plain,
    Coloured,
}

impl Style {
    pub(super) fn verdict(self, status: VerdictStatus, text: &str) -> String {
        let colour = match status {
            VerdictStatus::Held => 32,
            VerdictStatus::Failed => 31,
            VerdictStatus::Undecided => 33,
        };
        self.with_ansi_code(&format!("1;{colour}"), text)
    }

    pub(super) fn heading(self, text: &str) -> String {
        self.with_ansi_code("1", text)
    }

    fn with_ansi_code(self, code: &str, text: &str) -> String {
        match self {
            Style::Plain => text.to_string(),
            Style::Coloured => format!("\x1b[{code}m{text}\x1b[0m"),
        }
    }
}

/// Formats a section heading, preceded by an empty line.
pub(crate) fn heading(style: Style, text: &str) -> String {
    format!("\n{}\n", style.heading(text))
}

/// Writes `prefix` followed by the wrapped text, with continuation lines indented by `prefix_width`. That width excludes any ANSI
/// sequences in the prefix.
pub(super) fn wrap_after(prefix: &str, prefix_width: usize, content: &str) -> String {
    let lines = wrap::lines(content.split_whitespace().map(escape_hidden), &[WIDTH.saturating_sub(prefix_width)]);
    let text = prefix.to_string() + &lines.join(&format!("\n{:prefix_width$}", ""));
    format!("{}\n", text.trim_end_matches(' '))
}

/// Like `wrap_after`, for a prefix without ANSI sequences.
pub fn paragraph(prefix: &str, content: &str) -> String {
    let prefix = one_line(prefix);
    wrap_after(&prefix, prefix.chars().count(), content)
}

/// Indents and wraps each line. Lines that begin with a space belong to a drawing or a list. They keep their spaces,
/// unless they are too wide and have no bars to align.
pub(super) fn indent_lines(indent: &str, text: &str) -> String {
    let line = |line: &str| {
        let content = line.strip_prefix("  ").unwrap_or(line);
        if line.starts_with(' ') && (content.contains('|') || indent.len() + content.chars().count() <= WIDTH) {
            format!("{indent}{}\n", escape_hidden(content))
        } else {
            paragraph(indent, line.trim_start())
        }
    };
    text.lines().map(line).collect()
}

/// Formats a table with the first column left-aligned and the others right-aligned. The column gap shrinks if the table is too
/// wide. A first cell that still does not fit is wrapped above the rest of its row.
pub fn table(rows: &[Vec<String>]) -> String {
    let rows: Vec<Vec<Cow<'_, str>>> = rows.iter().map(|row| row.iter().map(|cell| one_line(cell)).collect()).collect();
    let column_count = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max().unwrap_or(0);
    let mut widths: Vec<usize> = (0..column_count).map(width).collect();
    let room = WIDTH.saturating_sub(2 + widths.iter().skip(1).map(|width| width + 1).sum::<usize>());
    let is_wrapped = |name: &str| name.chars().count() > room.max(NAME_WIDTH_MIN);
    if let Some(first) = widths.first_mut() {
        let names = rows.iter().filter_map(|row| row.first()).filter(|name| !is_wrapped(name));
        *first = names.map(|name| name.chars().count()).max().unwrap_or(0);
    }
    let is_too_wide = widths.iter().map(|width| width + 2).sum::<usize>() > WIDTH;
    let gap = if is_too_wide { " " } else { "  " };
    let mut text = String::new();
    for mut row in rows {
        if let Some(name) = row.first_mut().filter(|name| is_wrapped(name)) {
            text += &paragraph("  ", &std::mem::take(name));
        }
        let mut line = String::from("  ");
        for (column, cell) in row.iter().enumerate() {
            let width = widths[column];
            line += &if column == 0 { format!("{cell:width$}") } else { format!("{gap}{cell:>width$}") };
        }
        text += line.trim_end();
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paragraphs_wrap_and_keep_their_indent() {
        let words = "word ".repeat(40);
        let text = paragraph("  note: ", &words);
        assert!(text.lines().all(|line| line.len() <= WIDTH), "{text}");
        assert!(text.lines().skip(1).all(|line| line.starts_with("        word")), "{text}");
        assert_eq!(paragraph("a ", ""), "a\n");
    }

    #[test]
    fn drawings_are_not_wrapped() {
        let text = format!("{}\nas drawn:\n  p0  |-write 1-|\n  p1              |-read 2-|", "word ".repeat(20));
        let drawn = indent_lines("      ", &text);
        assert!(drawn.ends_with("      as drawn:\n      p0  |-write 1-|\n      p1              |-read 2-|\n"), "{drawn}");
        assert!(drawn.lines().all(|line| line.len() <= WIDTH && line.starts_with("      ")), "{drawn}");
    }

    #[test]
    fn a_long_name_stands_above_its_value() {
        let name = "word ".repeat(20);
        let rows = [vec!["short".to_string(), "10".to_string()], vec![name.clone(), "2".to_string()]];
        assert_eq!(table(&rows), format!("  short  10\n{}          2\n", paragraph("  ", &name)));
    }

    #[test]
    fn table_columns_are_aligned() {
        let row = |cells: &[&str]| cells.iter().map(|cell| cell.to_string()).collect();
        assert_eq!(table(&[row(&["kind", "sent"]), row(&["push", "1,000"])]), "  kind   sent\n  push  1,000\n");
    }
}
