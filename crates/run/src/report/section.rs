//! A format-independent representation of report sections, which can be rendered as text or as HTML.

use super::text::Style;
use super::text::layout::{heading, paragraph, table};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Section {
    pub heading: &'static str,
    pub parts: Vec<Part>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Part {
    /// A labelled paragraph, as `(label, text)`. The label is a time, a name or blank, and includes its padding. Text reports
    /// indent every line by the width of the label.
    Paragraph(String, String),
    /// A table with a header row. In each row the first cell is a name, and the others are values.
    Table(Vec<Vec<String>>),
    /// Further rows of the previous table, or a table without a header row.
    Rows(Vec<Vec<String>>),
    /// A drawing, as `(caption, ASCII art)`. The art is never wrapped. HTML reports omit it and show figures instead.
    Drawing(String, String),
}

impl Section {
    pub(crate) fn new(heading: &'static str) -> Section {
        Section { heading, parts: Vec::new() }
    }

    pub(crate) fn add_text(&mut self, text: impl Into<String>) {
        self.parts.push(Part::Paragraph("  ".to_string(), text.into()));
    }

    /// Adds a line of the short report.
    pub(crate) fn add_fact(&mut self, (label, text): (&str, String)) {
        self.add_text(format!("{}: {text}", label.to_lowercase()));
    }

    pub fn to_text(&self, style: Style) -> String {
        let part = |part: &Part| match part {
            Part::Paragraph(label, text) => paragraph(label, text),
            Part::Table(rows) | Part::Rows(rows) => table(rows),
            Part::Drawing(caption, lines) => paragraph("  ", caption) + lines,
        };
        heading(style, self.heading) + &self.parts.iter().map(part).collect::<String>()
    }
}
