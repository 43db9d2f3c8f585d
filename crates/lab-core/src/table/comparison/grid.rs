//! Formats the cells of a comparison as columns of text, grouped into blocks. The text, Markdown and HTML reports print these.

use super::report::Cells;
use super::{Comparison, QuantityKind};
use crate::table::{Cell, CellVerdict};
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{format_count, format_value};

/// A group of columns with a common heading.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Block {
    pub(super) heading: Option<String>,
    pub(super) columns: Vec<TextColumn>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct TextColumn {
    pub(super) name: String,
    pub(super) is_numeric: bool,
    /// The index of the quantity, if the column has its measured values.
    pub(super) quantity: Option<usize>,
    /// One text for each row.
    pub(super) cells: Vec<String>,
}

impl Comparison {
    pub(super) fn blocks(&self, rows: &[usize], cells: &Cells) -> Vec<Block> {
        let mut blocks: Vec<Block> = Vec::new();
        for (index, quantity) in self.quantities.iter().enumerate() {
            let column = |name: &str, is_numeric: bool, text: &dyn Fn(usize, &Cell) -> String| TextColumn {
                name: name.to_string(),
                quantity: None,
                is_numeric,
                cells: rows.iter().map(|&row| text(row, &cells[&(row, index)].cell)).collect(),
            };
            let mut columns = vec![column(&quantity.name, quantity.kind.unit().is_some(), &|_, cell| {
                format_with_interval(cell, quantity.kind)
            })];
            columns[0].quantity = Some(index);
            if quantity.shows_closed_form {
                let formula = |row| self.formula((row, index)).map(|formula| formula.text().replace(['*', ' '], ""));
                columns.push(column("closed form", false, &|row, _| formula(row).unwrap_or_else(|| "-".to_string())));
            }
            if quantity.shows_claimed {
                columns
                    .push(column("claimed", true, &|_, cell| cell.claimed.clone().map(|(_, shown)| shown).unwrap_or_default()));
            }
            match blocks.last_mut() {
                Some(block) if quantity.section.is_none() => block.columns.extend(columns),
                _ => blocks.push(Block { heading: quantity.section.clone(), columns }),
            }
        }
        blocks
    }
}

/// A mean over seeds gets the half-width of its 95 % interval.
fn format_with_interval(cell: &Cell, kind: QuantityKind) -> String {
    let reach = cell.interval.map(|interval| (interval.high - interval.low) / 2.0).filter(|reach| reach.is_finite());
    let reach = reach.map(|reach| Cell { measured: format!("{reach:.1e}").parse().ok(), ..Cell::default() });
    format_cell(cell, kind) + &reach.map_or_else(String::new, |reach| format!(" ±{}", format_cell(&reach, kind)))
}

/// Returns a cell's text, or its number rounded to three significant digits. Counts and sizes keep their whole integer part.
pub(super) fn format_cell(cell: &Cell, kind: QuantityKind) -> String {
    if cell.verdict == Some(CellVerdict::Skipped) {
        return CellVerdict::Skipped.name().to_string();
    }
    let Some((value, unit)) = cell.measured.zip(kind.unit()) else { return cell.word.clone().unwrap_or_else(|| "-".to_string()) };
    if kind.is_money() {
        return format_dollars(value);
    }
    let rounded = match unit {
        Unit::Count | Unit::Bytes if value >= 100.0 => libm::round(value),
        _ => format!("{value:.2e}").parse().unwrap_or(value),
    };
    format_value(rounded, unit)
}

fn format_dollars(dollars: f64) -> String {
    match dollars {
        0.0 => "$0".to_string(),
        ..0.000_5 => "<$0.001".to_string(),
        ..0.099_5 => format!("${dollars:.3}"),
        ..99.995 => format!("${dollars:.2}"),
        _ => format!("${}", format_count(libm::round(dollars) as u64)),
    }
}
