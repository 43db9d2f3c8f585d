//! Defines the metric columns of a sweep as the union of the metrics of all points (combinations of parameter values). A cell
//! is empty if the point's protocol lacks the metric.

use quorate_engine::collections::CompactSort;
use quorate_scenario::metrics::headlines::is_headline;
use quorate_scenario::metrics::{self, Unit};
use quorate_scenario::plan::Plan;

/// The columns that every row has in addition to the varied keys and the metrics.
pub(super) const FIXED_COLUMNS: [&str; 3] = ["seed", "digest", "verdict"];

/// The last column of a part, which names the caveats of each run.
pub const CAVEATS_COLUMN: &str = "caveats";

/// A metric in the rows of a sweep.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Column {
    pub name: String,
    pub unit: Unit,
}

/// Returns the union of the plans' columns and, for each plan, the column index of each of its values.
pub(super) fn merge_columns(plans: &[Plan]) -> (Vec<Column>, Vec<Vec<usize>>) {
    let mut columns: Vec<Column> = Vec::new();
    for column in plans.iter().flat_map(columns_of_plan) {
        if columns.iter().all(|known| known.name != column.name) {
            columns.push(column);
        }
    }
    // The columns that a release had keep their places.
    let is_own = |name: &str| plans.iter().any(|plan| plan.protocol.metrics.iter().any(|metric| metric.name == name));
    columns.compact_sort_by_key(|column| is_headline(&column.name) && !is_own(&column.name));
    let index_of = |column: Column| columns.iter().position(|known| known.name == column.name).expect("every column was added");
    let indices = plans.iter().map(|plan| columns_of_plan(plan).map(index_of).collect()).collect();
    (columns, indices)
}

fn columns_of_plan(plan: &Plan) -> impl Iterator<Item = Column> {
    let metrics = metrics::for_protocol(plan.protocol.0)
        .map(|metric| Column { name: metric.name.to_string(), unit: Unit::of_metric(metric) });
    metrics.chain(plan.slices.iter().map(|count| Column { name: count.name.to_string(), unit: count.unit }))
}
