//! Formats the cells of a comparison as one grid for each block of columns.

use super::report::Cells;
use super::{Comparison, QuantityKind};
use crate::table::{Cell, CellVerdict};
use quorate_run::report::grid::Grid;
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{format_count, format_value};

/// A group of columns with a common heading.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Block {
    pub(super) heading: Option<String>,
    /// The first column names the mechanisms.
    pub(super) grid: Grid,
    /// For each column of the grid, the index of the quantity if the column has its measured values.
    pub(super) quantities: Vec<Option<usize>>,
}

impl Comparison {
    pub(super) fn blocks(&self, rows: &[usize], cells: &Cells) -> Vec<Block> {
        let mut names = Grid::new(["mechanism"]);
        rows.iter().for_each(|&row| names.add_row([self.mechanisms[row].name()]));
        let mut blocks: Vec<Block> = Vec::new();
        for (index, quantity) in self.quantities.iter().enumerate() {
            if blocks.is_empty() || quantity.section.is_some() {
                blocks.push(Block { heading: quantity.section.clone(), grid: names.clone(), quantities: vec![None] });
            }
            let Block { grid, quantities, .. } = blocks.last_mut().expect("the first quantity starts a block");
            quantities.push(Some(index));
            let mut add_column = |name: &str, is_numeric: bool, text: &dyn Fn(usize, &Cell) -> String| {
                grid.numeric_columns.extend(is_numeric.then_some(grid.headings.len()));
                grid.headings.push(name.to_string());
                grid.rows.iter_mut().zip(rows).for_each(|(line, &row)| line.push(text(row, &cells[&(row, index)].cell)));
            };
            add_column(&quantity.name, quantity.kind.unit().is_some(), &|_, cell| format_with_interval(cell, quantity.kind));
            if quantity.shows_closed_form {
                let formula = |row| self.formula((row, index)).map(|formula| formula.text().replace(['*', ' '], ""));
                add_column("closed form", false, &|row, _| formula(row).unwrap_or_else(|| "-".to_string()));
            }
            if quantity.shows_claimed {
                add_column("claimed", true, &|_, cell| cell.claimed.clone().map(|(_, shown)| shown).unwrap_or_default());
            }
            quantities.resize(grid.headings.len(), None);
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
