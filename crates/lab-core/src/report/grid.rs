//! A small table of texts, for a terminal, a page or Markdown.

use super::html::escape_markup;
use super::text::layout::paragraph;
use crate::escape::{markdown, one_line};

/// A column without any text in its rows is left out.
#[derive(Clone, Debug)]
pub struct Grid {
    headings: Vec<String>,
    pub(crate) rows: Vec<Vec<String>>,
    notes: Vec<String>,
}

impl Grid {
    pub(crate) fn new(headings: Vec<String>) -> Grid {
        Grid { headings, rows: Vec::new(), notes: Vec::new() }
    }

    pub(crate) fn add_note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// The headings and the rows.
    fn lines(&self, escape: fn(&str) -> String) -> Vec<Vec<String>> {
        let is_used = |column: &usize| self.rows.iter().any(|row| !row[*column].is_empty());
        let used: Vec<usize> = (0..self.headings.len()).filter(is_used).collect();
        let lines = [&self.headings].into_iter().chain(&self.rows);
        lines.map(|line| used.iter().map(|column| escape(&line[*column])).collect()).collect()
    }

    pub fn to_text(&self) -> String {
        let lines = self.lines(|cell| one_line(cell).into_owned());
        let width_of = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..lines[0].len()).map(width_of).collect();
        let mut text = String::new();
        for line in &lines {
            text += line.iter().zip(&widths).map(|(cell, width)| format!("  {cell:width$}")).collect::<String>().trim_end();
            text.push('\n');
        }
        if !self.notes.is_empty() {
            text.push('\n');
        }
        text + &self.notes.iter().map(|note| paragraph("  ", note)).collect::<String>()
    }

    pub fn to_html(&self) -> String {
        let row = |(index, line): (usize, Vec<String>)| {
            let tag = if index == 0 { "th" } else { "td" };
            format!("<tr>{}</tr>\n", line.iter().map(|cell| format!("<{tag}>{cell}</{tag}>")).collect::<String>())
        };
        let rows: String = self.lines(escape_markup).into_iter().enumerate().map(row).collect();
        let notes: String = self.notes.iter().map(|note| format!("<p>{}</p>\n", escape_markup(note))).collect();
        format!("<table>\n{rows}</table>\n{notes}")
    }

    pub fn to_markdown(&self) -> String {
        let mut lines = self.lines(|cell| markdown(cell.trim()));
        lines.insert(1, vec!["---".to_string(); lines[0].len()]);
        let rows = lines.iter().map(|line| format!("| {} |\n", line.join(" | ")));
        rows.chain(self.notes.iter().map(|note| format!("\n{}\n", markdown(note)))).collect()
    }
}
