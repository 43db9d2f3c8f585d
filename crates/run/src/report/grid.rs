//! A table of texts, with one writer for each of text, Markdown, HTML, LaTeX and CSV.

use super::html::escape_markup;
use super::latex::{Column, Tabular, Text};
use super::text::layout::paragraph;
use crate::value::MARK;
use quorate_scenario::escape::{csv, markdown, one_line};

#[derive(Clone, PartialEq, Debug)]
pub struct Grid {
    pub headings: Vec<String>,
    pub rows: Vec<Vec<String>>,
    notes: Vec<String>,
    /// The columns that are aligned on the right.
    pub numeric_columns: Vec<usize>,
    /// The column whose verdict colours its row on a page.
    pub verdict_column: Option<usize>,
}

impl Grid {
    pub fn new(headings: impl IntoIterator<Item = impl Into<String>>) -> Grid {
        let headings = headings.into_iter().map(Into::into).collect();
        Grid { headings, rows: Vec::new(), notes: Vec::new(), numeric_columns: Vec::new(), verdict_column: None }
    }

    #[must_use]
    pub fn with_numbers_in(self, columns: impl IntoIterator<Item = usize>) -> Grid {
        Grid { numeric_columns: columns.into_iter().collect(), ..self }
    }

    pub fn add_row(&mut self, cells: impl IntoIterator<Item = impl Into<String>>) {
        let row: Vec<String> = cells.into_iter().map(Into::into).collect();
        assert_eq!(row.len(), self.headings.len(), "a row needs a cell under each heading");
        self.rows.push(row);
    }

    pub fn add_note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    pub fn add_footnotes(&mut self, lines: Vec<String>) {
        lines.iter().for_each(|line| self.add_note(format!("{MARK} {line}")));
    }

    /// Removes the columns that have no text in any row.
    pub fn without_empty_columns(self) -> Grid {
        let is_used = |column: &usize| self.rows.iter().any(|row| !row[*column].is_empty());
        self.with_columns(&Vec::from_iter((0..self.headings.len()).filter(is_used)))
    }

    pub fn with_columns(&self, used: &[usize]) -> Grid {
        let select = |line: &Vec<String>| used.iter().map(|column| line[*column].clone()).collect();
        Grid {
            headings: select(&self.headings),
            rows: self.rows.iter().map(select).collect(),
            numeric_columns: (0..used.len()).filter(|index| self.numeric_columns.contains(&used[*index])).collect(),
            verdict_column: used.iter().position(|column| Some(*column) == self.verdict_column),
            notes: self.notes.clone(),
        }
    }

    /// The headings and the rows.
    fn lines(&self, escape: fn(&str) -> String) -> impl Iterator<Item = Vec<String>> {
        [&self.headings].into_iter().chain(&self.rows).map(move |line| line.iter().map(|cell| escape(cell)).collect())
    }

    /// The width of each column in [`Grid::to_text`].
    pub fn column_widths(&self) -> Vec<usize> {
        let lines = || [&self.headings].into_iter().chain(&self.rows);
        let width_of = |column: usize| lines().map(|line| one_line(&line[column]).chars().count()).max().unwrap_or(0);
        (0..self.headings.len()).map(width_of).collect()
    }

    /// That of the widest row in [`Grid::to_text`].
    pub fn width(&self) -> usize {
        let rows = Grid { notes: Vec::new(), ..self.clone() }.to_text();
        rows.lines().map(|line| line.chars().count()).max().unwrap_or(0)
    }

    pub fn to_text(&self) -> String {
        self.to_text_after("  ")
    }

    pub fn to_text_after(&self, indent: &str) -> String {
        let widths = self.column_widths();
        let pad = |(column, cell): (usize, &String)| match (self.numeric_columns.contains(&column), widths[column]) {
            (true, width) => format!("{cell:>width$}"),
            (false, width) => format!("{cell:width$}"),
        };
        let mut text = String::new();
        for line in self.lines(|cell| one_line(cell).into_owned()) {
            text += format!("{indent}{}", line.iter().enumerate().map(pad).collect::<Vec<_>>().join("  ")).trim_end();
            text.push('\n');
        }
        if !self.notes.is_empty() {
            text.push('\n');
        }
        text + &self.notes.iter().map(|note| paragraph(indent, note)).collect::<String>()
    }

    pub fn to_html(&self) -> String {
        let table = html_table(Some(&self.headings), &[&self.rows], self.verdict_column);
        table + &self.notes.iter().map(|note| format!("<p>{}</p>\n", escape_markup(note))).collect::<String>()
    }

    pub fn to_markdown(&self) -> String {
        let mut lines: Vec<String> =
            self.lines(|cell| markdown(cell.trim())).map(|line| format!("| {} |\n", line.join(" | "))).collect();
        let rules = (0..self.headings.len()).map(|column| if self.numeric_columns.contains(&column) { "---:|" } else { "---|" });
        lines.insert(1, format!("|{}\n", rules.collect::<String>()));
        // At the start of a line, a mark would begin a list.
        let note = |note: &String| format!("\n{}{}\n", if note.starts_with(MARK) { "\\" } else { "" }, markdown(note));
        lines.into_iter().chain(self.notes.iter().map(note)).collect()
    }

    /// For LaTeX. The first column identifies a row. Leaves out the notes.
    pub fn to_tabular(&self, title: Option<String>) -> Tabular {
        let column = |(index, heading): (usize, &String)| {
            let is_numeric = self.numeric_columns.contains(&index);
            let text = if is_numeric { Text::quantity } else { Text::plain };
            Column::new(heading, is_numeric, self.rows.iter().map(|row| text(if row[index] == "-" { "–" } else { &row[index] })))
        };
        Tabular { title, columns: self.headings.iter().enumerate().map(column).collect(), key_count: 1, headings: Vec::new() }
    }

    /// Leaves out the notes.
    pub fn to_csv(&self) -> String {
        [&self.headings].into_iter().chain(&self.rows).map(csv_line).collect()
    }
}

/// One line of CSV, for a file that is too long to be kept as a [`Grid`].
pub fn csv_line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let is_number = |cell: &str| cell == "-inf" || cell.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let mut line = String::new();
    for cell in cells {
        if is_number(cell.as_ref()) {
            line += cell.as_ref()
        } else {
            line += &csv(cell.as_ref())
        }
        line.push(',');
    }
    line.pop();
    line + "\n"
}

/// A cell of CSV, which is empty unless the number is finite.
pub fn finite_cell(number: Option<f64>) -> String {
    number.filter(|number| number.is_finite()).map_or_else(String::new, |number| number.to_string())
}

/// Each element of `row_groups` becomes a `<tbody>`. A table of verdicts wraps its texts, and any other scrolls.
pub(super) fn html_table(headings: Option<&[String]>, row_groups: &[&[Vec<String>]], verdict_column: Option<usize>) -> String {
    let cells = |tag: &str, cells: &[String]| -> String {
        cells.iter().map(|cell| format!("<{tag}>{}</{tag}>", escape_markup(cell))).collect()
    };
    let row = |row: &Vec<String>| {
        let class = verdict_column.map_or_else(String::new, |column| format!(" class=\"{}\"", row[column]));
        format!("<tr{class}>{}</tr>\n", cells("td", row))
    };
    let head = headings.map_or_else(String::new, |headings| format!("<thead><tr>{}</tr></thead>\n", cells("th", headings)));
    let bodies: String =
        row_groups.iter().map(|rows| format!("<tbody>{}</tbody>", rows.iter().map(row).collect::<String>())).collect();
    match verdict_column {
        Some(_) => format!("<table>{head}{bodies}</table>\n"),
        None => format!(
            "<div class=\"figures\" tabindex=\"0\" role=\"region\" aria-label=\"Table\"><table>{head}{bodies}</table></div>\n"
        ),
    }
}

/// The lines that explain marks. Places with the same text share a line.
#[derive(Default)]
pub struct Footnotes(Vec<(String, Vec<String>)>);

impl Footnotes {
    /// An empty `place` stands for the whole table.
    pub fn add(&mut self, place: &str, text: String) {
        let index = self.0.iter().position(|(known, _)| *known == text).unwrap_or_else(|| {
            self.0.push((text, Vec::new()));
            self.0.len() - 1
        });
        let places = &mut self.0[index].1;
        if !place.is_empty() && places.iter().all(|known| known != place) {
            places.push(place.to_string());
        }
    }

    /// Without their marks.
    pub fn lines(&self) -> Vec<String> {
        let line = |(text, places): &(String, Vec<String>)| match places.is_empty() {
            true => text.clone(),
            false => format!("{}: {text}", places.join(", ")),
        };
        self.0.iter().map(line).collect()
    }
}
