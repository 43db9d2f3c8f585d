//! The table of the short report: one row for each measure, with the name by which a scenario bounds it.

use crate::report::grid::Footnotes;
use crate::report::text::layout::{WIDTH, paragraph};
use crate::value::MARK;
use quorate_scenario::escape::one_line;
use std::borrow::Cow;

pub(super) struct Row {
    pub(super) label: Cow<'static, str>,
    pub(super) value: String,
    /// Empty if the label is the name.
    pub(super) name: &'static str,
    /// They explain the mark on the value.
    pub(super) notes: Vec<String>,
}

/// The start of a row's label, and its label in an [`Overview`](super::Overview).
const TOPICS: [(&str, &str); 6] = [
    ("cost", "Cost"),
    ("idle", "Idle"),
    ("latency", "Latency"),
    ("propagation", "Propagation"),
    ("without", "Failover"),
    ("catching", "Catch-up"),
];

impl Row {
    fn marked_value(&self) -> String {
        format!("{}{}", self.value, if self.notes.is_empty() { "" } else { MARK })
    }

    fn is_in_words(&self) -> bool {
        matches!(self.label, Cow::Borrowed(_))
    }

    /// `None` unless the row has a label in words.
    pub(super) fn fact(&self) -> Option<(&'static str, String)> {
        let Cow::Borrowed(label) = self.label else { return None };
        let name = if self.name.is_empty() { String::new() } else { format!(" ({})", self.name) };
        let notes: String = self.notes.iter().map(|note| format!(" {MARK} {note}")).collect();
        let topic = TOPICS.iter().find(|(start, _)| label.starts_with(start))?.1;
        let label = if label.eq_ignore_ascii_case(topic) { String::new() } else { format!("{label}: ") };
        Some((topic, format!("{label}{}{name}{notes}", self.value)))
    }
}

/// A longer label is not aligned.
const LABEL_WIDTH_MAX: usize = 60;
const SHIFT_MAX: usize = 5;

/// The rows and their notes, after an empty line.
pub(super) fn table(rows: &[Row]) -> String {
    let length = |text: &str| text.chars().count();
    let width_of_labels = |only_in_words: bool| {
        let labels = rows.iter().filter(|row| !only_in_words || row.is_in_words()).map(|row| length(&row.label));
        labels.filter(|width| *width <= LABEL_WIDTH_MAX).max().unwrap_or(0)
    };
    // The long name of a metric must not push the other rows aside.
    let (widest, of_words) = (width_of_labels(false), width_of_labels(true));
    let label_width = if widest <= of_words + SHIFT_MAX { widest } else { of_words };
    let value_width = rows.iter().filter(|row| !row.name.is_empty()).map(|row| length(&row.marked_value())).max().unwrap_or(0);
    let name_width = rows.iter().map(|row| row.name.len()).max().unwrap_or(0);
    let value_width = value_width.min(WIDTH.saturating_sub(6 + label_width + name_width));
    let (mut text, mut notes) = (if rows.is_empty() { String::new() } else { "\n".to_string() }, Footnotes::default());
    for row in rows {
        let (label, value) = (one_line(&row.label), one_line(&row.marked_value()).into_owned());
        let label_width = if row.is_in_words() { label_width } else { widest };
        let line = format!("  {label:label_width$}  {value:value_width$}  {}", row.name);
        text += &if length(line.trim_end()) <= WIDTH { format!("{}\n", line.trim_end()) } else { paragraph("  ", &line) };
        row.notes.iter().for_each(|note| notes.add(&row.label, note.clone()));
    }
    text + &notes.lines().iter().map(|line| paragraph(&format!("  {MARK} "), line)).collect::<String>()
}
