//! Measures the coverage of confidence intervals: how often they contain the true value. The result does not depend on the
//! machine.

use super::table::{Column, number, percent, text};
use quorate_scenario::statistics::coverage::{Coverage, Family, MeanCoverage, measure_coverages, measure_mean_coverages};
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
    let repeats = if quick { 50 } else { 2_000 };
    let mean_row = |mean: MeanCoverage| {
        let mut row = row(mean.coverage);
        row["missed_unmarked"] = json!(f64::from(mean.missed_unmarked) / f64::from(repeats));
        row["width_over_student"] = json!(mean.width_ratio);
        row
    };
    measure_coverages(repeats).into_iter().map(row).chain(measure_mean_coverages(repeats).into_iter().map(mean_row)).collect()
}

pub(super) const COLUMNS: [Column<'_>; 6] =
    [
        ("95 % confidence intervals", 52, |row| text(&row["question"])),
        ("covered", 8, |row| percent(&row["covered"], 1)),
        ("values", 8, |row| number(&row["values"], 1.0, 0)),
        ("flagged", 9, |row| percent(&row["doubted"], 0)),
        ("unflagged miss", 16, |row| {
            if row["missed_unmarked"].is_null() { String::new() } else { percent(&row["missed_unmarked"], 1) }
        }),
        ("width / t", 11, |row| row["width_over_student"].as_f64().map_or(String::new(), |ratio| format!("{ratio:.2}"))),
    ];
