//! Measures the coverage of confidence intervals: how often they contain the true value. The result does not depend on the
//! machine.

use super::table::{Column, number, percent, text};
use quorate_lab::statistics::coverage::{Coverage, Family, measure_coverages};
use serde_json::{Value, json};

/// Simulates each method 2,000 times, or 50 times with `quick`.
pub(super) fn measure(quick: bool) -> Vec<Value> {
    let row = |coverage: Coverage| {
        json!({
            "question": coverage.question,
            "interval": match coverage.family {
                Family::Exact => "exact",
                Family::Sequential => "sequence",
                Family::Student => "t",
                Family::Bounded => "bounded",
                Family::Operations => "operations",
            },
            "repeats": coverage.repeats,
            "covered": coverage.share(),
            "values": coverage.values,
            "doubted": f64::from(coverage.flagged) / f64::from(coverage.repeats),
        })
    };
    measure_coverages(if quick { 50 } else { 2_000 }).into_iter().map(row).collect()
}

pub(super) const COLUMNS: [Column<'_>; 4] = [
    ("95 % confidence intervals", 55, |row| text(&row["question"])),
    ("covered", 8, |row| percent(&row["covered"], 1)),
    ("values", 8, |row| number(&row["values"], 1.0, 0)),
    ("flagged", 9, |row| percent(&row["doubted"], 0)),
];
