//! Plots a *comparison*, a table of mechanisms (protocols with options) against quantities, with one panel per numeric column. If
//! the table has `beaten-by` and `guarantee` columns, each panel plots a cost by guarantee and marks the Pareto front.

use super::{Chart, labels};
use crate::table::{ComparisonReport, NOT_DOMINATED, QuantityKind, RowReport, TableReport};
use quorate_figure::{Axis, Curve, Mark, NEUTRAL, Plot, Point, Scale};
use quorate_scenario::metrics::Unit;

const LOG_SUFFIX: &str = ", log scale";

/// Draws the numeric columns whose names contain `name_filter`.
///
/// # Errors
/// Fails if no matching column has a value.
pub fn comparison_figure(report: &TableReport, comparison: &ComparisonReport, name_filter: &str) -> Result<Chart, String> {
    let is_drawn = |column: &usize| {
        report.columns[*column].contains(name_filter) && report.rows.iter().any(|row| row.cells[*column].measured.is_some())
    };
    let column_of = |kind: QuantityKind| comparison.quantities.iter().position(|quantity| quantity.kind == kind);
    let pareto_columns = column_of(QuantityKind::DominatedBy).zip(column_of(QuantityKind::Guarantee));
    let panels: Vec<Plot> = match pareto_columns {
        Some((dominance, guarantee)) => {
            let criteria = comparison.quantities[dominance].criteria.iter().copied();
            criteria.filter(is_drawn).map(|column| front_panel(report, comparison, column, dominance, guarantee)).collect()
        }
        None => (0..report.columns.len()).filter(is_drawn).map(|column| column_panel(report, comparison, column)).collect(),
    };
    if panels.is_empty() {
        return Err(format!("{} has no matching numeric column, so there is nothing to draw", report.name));
    }
    let has_zero =
        |name: &str| report.rows.iter().any(|row| report.cell(&row.name, name).is_some_and(|cell| cell.measured == Some(0.0)));
    let hides_zero = panels.iter().any(|panel| panel.x.label.strip_suffix(LOG_SUFFIX).is_some_and(has_zero));
    let zeros = if hides_zero { " A logarithmic axis cannot show 0; such values have no mark." } else { "" };
    let title = report.question.clone().unwrap_or_else(|| labels::capitalise(report.summary.trim_end_matches('.')));
    Ok(Chart::new(title, format!("Table {}.{zeros}", report.name), panels))
}

/// Builds a panel with one row per mechanism, showing its measured and claimed values.
fn column_panel(report: &TableReport, comparison: &ComparisonReport, column: usize) -> Plot {
    let points = |value: &dyn Fn(&RowReport) -> Option<f64>| -> Vec<Point> {
        let point = |(row, index): (&RowReport, u32)| Some(Point::new(value(row)?, f64::from(index)));
        report.rows.iter().zip(0..).filter_map(point).collect()
    };
    let claimed = points(&|row| row.cells[column].claimed.as_ref().map(|(value, _)| *value));
    let in_legend =
        !claimed.is_empty() && report.rows.iter().all(|row| row.cells[..column].iter().all(|cell| cell.claimed.is_none()));
    let measured = points(&|row| row.cells[column].measured);
    let series = vec![
        Curve::new("claimed".to_string(), 1, Mark::Rings, claimed).listed_if(in_legend),
        Curve::new("measured".to_string(), 0, Mark::Dots, measured).listed_if(in_legend),
    ];
    panel(report, comparison, column, report.rows.iter().map(|row| row.name.clone()).collect(), series)
}

/// Builds a panel with one row per guarantee, strongest first, and a mark for each mechanism. The legend names the mechanisms on
/// the Pareto front.
fn front_panel(report: &TableReport, comparison: &ComparisonReport, column: usize, dominance: usize, guarantee: usize) -> Plot {
    let has_guarantee = |row: &RowReport, name: &String| row.cells[guarantee].word.as_ref() == Some(name);
    let mut names = comparison.guarantees.clone();
    names.retain(|name| report.rows.iter().any(|row| has_guarantee(row, name)));
    let point = |row: &RowReport| {
        let y = names.iter().position(|name| has_guarantee(row, name))? as f64;
        Some(Point::new(row.cells[column].measured?, y))
    };
    let (front, dominated): (Vec<&RowReport>, Vec<&RowReport>) =
        report.rows.iter().partition(|row| row.cells[dominance].word.as_deref() == Some(NOT_DOMINATED));
    let is_numeric = |column: &&usize| comparison.quantities[**column].kind.unit().is_some();
    let in_legend = comparison.quantities[dominance].criteria.iter().find(is_numeric) == Some(&column);
    let points = dominated.into_iter().filter_map(point).collect();
    let mut series = vec![Curve::new("dominated".to_string(), NEUTRAL, Mark::Rings, points).listed_if(in_legend)];
    for (row, style) in front.into_iter().zip(0..) {
        let points = point(row).into_iter().collect();
        series.push(Curve::new(row.name.clone(), style, Mark::Dots, points).listed_if(in_legend));
    }
    panel(report, comparison, column, names, series)
}

fn panel(report: &TableReport, comparison: &ComparisonReport, column: usize, names: Vec<String>, mut series: Vec<Curve>) -> Plot {
    const LOG_RATIO_MIN: f64 = 50.0;
    let positive = || series.iter().flat_map(|series| &series.points).map(|point| point.x).filter(|x| *x > 0.0);
    let is_log = positive().fold(0.0, f64::max) > LOG_RATIO_MIN * positive().fold(f64::INFINITY, f64::min);
    series.iter_mut().for_each(|series| series.points.retain(|point| !is_log || point.x > 0.0));
    series.retain(|series| !series.points.is_empty());
    let unit = comparison.quantities[column].kind.unit().unwrap_or(Unit::Count).into();
    let x = match is_log {
        true => Axis::new(format!("{}{LOG_SUFFIX}", report.columns[column]), unit, Scale::Log),
        false => Axis::new(&report.columns[column], unit, Scale::Linear).including([0.0]),
    };
    Plot::new(x, Axis::new("", Unit::Count.into(), Scale::Names(names)), series)
}
