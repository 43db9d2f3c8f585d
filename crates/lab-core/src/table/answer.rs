//! Fills in the answer that a table gives to its question. The answer is a template in which `{ROW | COLUMN}` stands for the
//! measured value of that cell.

use super::{Cell, TableReport};
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{format_number, format_value};

/// A parsed answer: literal text and references to cells.
#[derive(Clone, PartialEq, Debug)]
pub struct Answer {
    pub(crate) parts: Vec<AnswerPart>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum AnswerPart {
    Text(String),
    Cell { row: String, column: String },
}

impl Answer {
    /// Replaces each reference with the value of `find_cell(row, column)`. Returns `None` if a cell is missing or has no value.
    pub fn fill(&self, find_cell: impl Fn(&str, &str) -> Option<Cell>) -> Option<String> {
        let fill_part = |part: &AnswerPart| match part {
            AnswerPart::Text(text) => Some(text.clone()),
            AnswerPart::Cell { row, column } => format_cell(&find_cell(row, column)?),
        };
        self.parts.iter().map(fill_part).collect()
    }
}

fn format_cell(cell: &Cell) -> Option<String> {
    if cell.word.is_some() && cell.unit.is_some() {
        return cell.word.clone();
    }
    let value = cell.measured?;
    Some(match cell.unit? {
        Unit::Ratio => format!("{} %", format_number(round_to_three_digits(value * 100.0))),
        // Exact counts keep all their digits.
        unit @ (Unit::Count | Unit::Bytes) if value == libm::trunc(value) => format_value(value, unit),
        unit => format_value(round_to_three_digits(value), unit),
    })
}

fn round_to_three_digits(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

impl TableReport {
    /// The file's answer to the question, with the measured values. `None` if a cell is missing or has no value.
    pub fn answer(&self) -> Option<String> {
        self.answer_template.as_ref()?.fill(|row, column| self.cell(row, column).cloned())
    }

    pub fn cell(&self, row: &str, column: &str) -> Option<&Cell> {
        let row = self.rows.iter().find(|candidate| candidate.name == row)?;
        self.named_cells(row).find(|(name, _)| *name == column).map(|(_, cell)| cell)
    }
}
