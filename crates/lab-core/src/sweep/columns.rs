//! Defines the metric columns of a sweep as the union of the metrics of all points (combinations of parameter values). A cell
//! is empty if the point's protocol lacks the metric.

use quorate_engine::collections::CompactSort;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::metrics::{self, Meaning, Unit};
use quorate_scenario::plan::Plan;

/// The columns that every row has in addition to the varied keys and the metrics.
pub(super) const FIXED_COLUMNS: [&str; 3] = ["seed", "digest", "verdict"];

/// The last column of a part, which names the caveats of each run.
pub const CAVEATS_COLUMN: &str = "caveats";

/// A metric in the rows of a sweep.
#[derive(Clone, Debug)]
pub struct Column {
    pub name: String,
    pub unit: Unit,
    pub meaning: Meaning,
}

impl Column {
    /// A column of which nothing more is known.
    pub fn plain(name: &str, unit: Unit) -> Column {
        Column { name: name.to_string(), unit, meaning: Meaning::PLAIN }
    }

    pub fn of(metric: &MetricRef) -> Column {
        Column { name: metric.name.to_string(), unit: metric.unit, meaning: metric.meaning }
    }

    pub fn metric(&self) -> MetricRef {
        MetricRef::stored(&self.name, self.unit, self.meaning)
    }

    /// Like [`Column::metric`], with the declaration of one point, from which the other points may differ.
    pub(crate) fn metric_in(&self, plan: &Plan) -> MetricRef {
        plan.metric(&self.name).map_or_else(|| self.metric(), |declared| Column::of(&declared).metric())
    }
}

/// The meaning does not affect the rows.
impl PartialEq for Column {
    fn eq(&self, other: &Column) -> bool {
        (&self.name, self.unit) == (&other.name, other.unit)
    }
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
    columns.compact_sort_by_key(|column| plans.iter().all(|plan| metrics::is_headline(plan.protocol.0, &column.name)));
    let index_of = |column: Column| columns.iter().position(|known| known.name == column.name).expect("every column was added");
    let indices = plans.iter().map(|plan| columns_of_plan(plan).map(index_of).collect()).collect();
    (columns, indices)
}

fn columns_of_plan(plan: &Plan) -> impl Iterator<Item = Column> {
    let metrics = metrics::for_protocol(plan.protocol.0).map(|metric| Column::of(&MetricRef::of(metric)));
    metrics.chain(plan.slices.iter().map(Column::of))
}
