//! Plots a table's claimed values next to the measured ones, with one panel per unit.

use super::{Chart, labels, legend_entry, scale_for};
use crate::table::{Basis, Cell, CellVerdict, RowReport, TableReport};
use quorate_figure::{Axis, Curve, Mark, Plot, Point, Scale};
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::format_count;

const ROWS_MAX: usize = 60;

/// Extracts one value from a cell, with its optional `(low, high)` confidence interval.
type CellValue = fn(&Cell) -> Option<(f64, Option<(f64, f64)>)>;

/// Draws the rows whose names contain `name_filter`, each with its basis.
///
/// # Errors
/// Fails if no row matches, or if more rows match than fit in one figure.
pub fn claims_figure(report: &TableReport, name_filter: &str) -> Result<Chart, String> {
    let unit_of = |cells: &[Cell]| cells.iter().find(|cell| cell.measured.is_some()).and_then(|cell| cell.unit);
    let rows: Vec<_> = report.rows.iter().filter(|row| row.name.contains(name_filter) && unit_of(&row.cells).is_some()).collect();
    if rows.is_empty() {
        return Err(format!("{} has no measured row whose name contains \"{name_filter}\"", report.name));
    }
    if rows.len() > ROWS_MAX {
        return Err(format!("{} rows are too many for one figure; filter them by name with --y TEXT", rows.len()));
    }
    let shared_basis = report.shared_basis(rows.iter().copied());
    let source_label = shared_basis.map_or("expected", Basis::label);
    let has_several_columns = report.columns.len() > 1;
    let cells = || rows.iter().flat_map(|row| &row.cells);
    let has_closed_form = cells().any(|cell| cell.closed_form.is_some() && cell.measured.is_some());
    let has_claimed = cells().any(|cell| cell.claimed.is_some() && cell.measured.is_some());
    let mut panels = Vec::new();
    for unit in [Unit::Seconds, Unit::Ratio, Unit::Count, Unit::Bytes] {
        let rows: Vec<&RowReport> = rows.iter().copied().filter(|row| unit_of(&row.cells) == Some(unit)).collect();
        if rows.is_empty() {
            continue;
        }
        let mut series = Vec::new();
        if has_several_columns && panels.is_empty() {
            series.push(legend_entry("measured", Mark::Dots));
            series.extend(has_claimed.then(|| legend_entry(source_label, Mark::Rings)));
            series.extend(has_closed_form.then(|| legend_entry("closed form", Mark::Crosses)));
        }
        for (column, column_index) in report.columns.iter().zip(0..) {
            let name = |quantity: &str| if has_several_columns { format!("{column}, {quantity}") } else { quantity.to_string() };
            let measured = if has_several_columns { column.clone() } else { "measured".to_string() };
            let marks: [(Mark, String, CellValue); 3] = [
                (Mark::Rings, name(source_label), |cell| Some((cell.claimed.as_ref()?.0, None))),
                (Mark::Crosses, name("closed form"), |cell| Some((cell.closed_form?, None))),
                (Mark::Dots, measured, |cell| Some((cell.measured?, cell.error_bar()))),
            ];
            for (mark, name, value) in marks {
                let points = column_points(&rows, column_index, report.columns.len(), value);
                if !points.is_empty() {
                    let in_legend = !has_several_columns || mark == Mark::Dots;
                    series.push(Curve::new(name, column_index, mark, points).listed_if(in_legend));
                }
            }
        }
        let scale = scale_for(&series, |point| point.x, 20.0);
        let label = match unit {
            Unit::Seconds => "time",
            Unit::Ratio => "fraction",
            Unit::Count => "count",
            Unit::Bytes => "size",
        };
        let mut x = Axis::new(label, unit.into(), scale);
        if x.scale == Scale::Linear {
            x = x.including([0.0]);
        }
        // The legend can name only a basis that all rows share.
        let names = rows.iter().map(|row| if shared_basis.is_some() { row.name.clone() } else { row.title() }).collect();
        panels.push(Plot::new(x, Axis::new("", Unit::Count.into(), Scale::Names(names)), series));
    }
    let [agree, differ, undecided] =
        [CellVerdict::Agrees, CellVerdict::Differs, CellVerdict::Undecided].map(|verdict| report.count(verdict) as u64);
    let undecided_text = if undecided > 0 { format!(", {} need more seeds", format_count(undecided)) } else { String::new() };
    let (agreed, compared) = (format_count(agree), format_count(agree + differ + undecided));
    let source = report.source.trim_end_matches('.');
    let note = format!(
        "Table {}: {agreed} of {compared} cells agree{undecided_text}. Bars: 95 % intervals. Source: {source}.",
        report.name
    );
    let mut figure = Chart::new(labels::capitalise(report.summary.trim_end_matches('.')), note, panels);
    let omissions = rows.iter().flat_map(|row| {
        row.cells.iter().zip(&report.columns).filter_map(|(cell, column)| {
            let percentage = cell.estimate.as_ref()?.coverage.unanswered?.percentage();
            Some(format!("{percentage} in {}, {column}", row.name))
        })
    });
    figure.note.insert_str(0, &super::describe_omissions(&omissions.collect::<Vec<_>>()));
    Ok(figure)
}

/// Returns the points of one table column. Each column is offset vertically within its row, so that marks do not overlap.
fn column_points(rows: &[&RowReport], column: usize, column_count: usize, value: CellValue) -> Vec<Point> {
    // Spread the columns over the middle 70 % of the row's height.
    let offset = (column as f64 + 0.5) / column_count as f64 * 0.7 - 0.35;
    let point = |(row, index): (&&RowReport, u32)| {
        let (x, interval) = value(row.cells.get(column).filter(|cell| cell.measured.is_some())?)?;
        x.is_finite().then(|| Point::new(x, f64::from(index) + offset).with_interval(interval))
    };
    rows.iter().zip(0..).filter_map(point).collect()
}
