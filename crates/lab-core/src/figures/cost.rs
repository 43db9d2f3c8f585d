//! Plots a table's costs against the number of nodes, with a fitted scaling law and the closed form (the predicted cost).

use super::scaling_law::ScalingLaw;
use super::{Chart, labels, legend_entry};
use crate::table::{GrowthFit, RowReport, TablePlan, TableReport};
use quorate_figure::{Axis, Curve, Mark, Plot, Point, Scale, format_value};
use quorate_scenario::metrics::Unit;

const ROWS_MAX: usize = 8;

/// A row that shows how a cost grows with the number of nodes.
struct CostRow<'a> {
    row: &'a RowReport,
    measured: Vec<Point>,
    closed_form: Vec<Point>,
    law: ScalingLaw,
}

impl CostRow<'_> {
    /// Returns `None` unless the row measures a count or a size, its node counts ascend, and a law can be fitted.
    fn new<'a>(plan: &TablePlan, row_index: usize, row: &'a RowReport) -> Option<CostRow<'a>> {
        let (mut measured, mut closed_form): (Vec<Point>, Vec<Point>) = (Vec::new(), Vec::new());
        for (column, cell) in row.cells.iter().enumerate() {
            let (Some(nodes), Some(value)) = (plan.nodes(row_index, column), cell.measured) else { continue };
            // Omit unbounded intervals, which occur with few seeds: their error bars would cover the other marks.
            let interval = cell.error_bar().filter(|(low, high)| low.is_finite() && high.is_finite());
            let point = Point::new(f64::from(nodes), value).with_interval(interval);
            measured.push(point);
            let formula = cell.closed_form.or(cell.claimed.as_ref().map(|(value, _)| *value));
            closed_form.extend(formula.map(|y| Point { y, interval: None, ..point }));
        }
        let is_ascending = measured.windows(2).all(|pair| pair[0].x < pair[1].x);
        let is_cost = row.cells.iter().flat_map(|cell| cell.unit).all(|unit| matches!(unit, Unit::Count | Unit::Bytes));
        let law = ScalingLaw::fit(&measured).filter(|_| is_ascending && is_cost)?;
        let fitted_order = row.growth.as_ref().and_then(GrowthFit::fitted);
        let law = fitted_order.map_or(law, |order| ScalingLaw::of_order(order, &measured));
        Some(CostRow { row, measured, closed_form, law })
    }
}

/// Draws the rows whose names contain `name_filter` and whose columns differ in the number of nodes.
///
/// # Errors
/// Fails if no row matches, or if more rows match than fit in one figure.
pub fn costs_figure(plan: &TablePlan, report: &TableReport, name_filter: &str) -> Result<Chart, String> {
    let matching = report.rows.iter().enumerate().filter(|(_, row)| row.name.contains(name_filter));
    let mut rows: Vec<CostRow<'_>> = matching.filter_map(|(index, row)| CostRow::new(plan, index, row)).collect();
    // All rows share one axis, so they must have the unit of the first one.
    let unit = rows.first().and_then(|cost| cost.row.cells.iter().find_map(|cell| cell.unit)).unwrap_or(Unit::Count);
    rows.retain(|cost| cost.row.cells.iter().flat_map(|cell| cell.unit).all(|row_unit| row_unit == unit));
    if rows.is_empty() {
        return Err(format!(
            "{} has no matching row that measures a count or size at three or more node counts; try --kind claims",
            report.name
        ));
    }
    if rows.len() > ROWS_MAX {
        let first = rows[0].row.name.split(':').next().unwrap_or_default();
        return Err(format!(
            "{} rows are too many for one cost figure; filter them by name, for example with --y \"{first}\"",
            rows.len()
        ));
    }
    // If all row names end in the same suffix, such as ": messages", that suffix becomes the axis label.
    let quantity_of = |cost: &CostRow<'_>| cost.row.name.rsplit_once(": ").map(|(_, quantity)| quantity.to_string());
    let quantity = quantity_of(&rows[0]).filter(|first| rows.iter().all(|cost| quantity_of(cost).as_ref() == Some(first)));
    let short_name = |cost: &CostRow<'_>| match (&quantity, cost.row.name.rsplit_once(": ")) {
        (Some(_), Some((name, _))) => name.to_string(),
        _ => cost.row.name.clone(),
    };
    let mut series = vec![
        legend_entry("measured", Mark::Dots),
        legend_entry("closed form", Mark::Rings),
        legend_entry("fitted law", Mark::Formula),
    ];
    // Draw the rings first, so that the dots appear on top of them.
    for (cost, style) in rows.iter().zip(0..) {
        let name = format!("{}, closed form", short_name(cost));
        series.push(Curve::new(name, style, Mark::Rings, cost.closed_form.clone()).with_legend(None));
    }
    for (cost, style) in rows.iter().zip(0..) {
        let name = format!("{}, fitted law", short_name(cost));
        series.push(Curve::new(name, style, Mark::Formula, cost.law.curve(&cost.measured)).with_legend(None));
        let claim = cost.row.growth.as_ref().map(|fit| format!(", claimed O({})", fit.claimed.text())).unwrap_or_default();
        let name = format!("{}: {}{claim}", short_name(cost), cost.law.text());
        series.push(Curve::new(name, style, Mark::Dots, cost.measured.clone()));
    }
    let mut ticks: Vec<f64> = rows.iter().flat_map(|cost| &cost.measured).map(|point| point.x).collect();
    ticks.sort_unstable_by(f64::total_cmp);
    ticks.dedup();
    let mut x = Axis::new("number of nodes n", Unit::Count.into(), Scale::Log);
    x.ticks = ticks.into_iter().map(|nodes| (nodes, format_value(nodes, quorate_figure::Unit::Count))).collect();
    let label = match &quantity {
        Some(quantity) => quantity,
        None if unit == Unit::Bytes => "size",
        None => "count (see legend)",
    };
    let y = Axis::new(label, unit.into(), Scale::Log);
    let title = match &quantity {
        Some(quantity) => format!("{} by number of nodes", labels::capitalise(quantity)),
        None => labels::capitalise(report.summary.trim_end_matches('.')),
    };
    let note = format!("Table {}; {}.", report.name, report.source.trim_end_matches('.'));
    Ok(Chart::new(title, note, vec![Plot::new(x, y, series)]))
}
