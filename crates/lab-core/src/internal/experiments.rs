//! What the command needs for experiments and comparisons.

pub use crate::compare::doubt::Doubt;
pub use crate::compare::relative::{Pair, headline_bounds};
pub use crate::compare::verdict::ComparisonVerdict;
pub use crate::expect::relative::RelativeBound;
pub use crate::figures::sweep::point_table::PointTable;
pub use crate::report::grid::Grid;
pub use crate::text::cases::CASE;
pub use crate::text::experiment::Design;

use crate::figures::{SweepMeasure, SweepTable};
use crate::plan::Plan;
use crate::run::SeedResult;
use crate::sweep::{Evidence, PointSummary, PointVerdict, Rows, Sweep};

/// The comparisons that bound the runs of a plan.
pub fn relative_bounds(plan: &Plan) -> &[RelativeBound] {
    &plan.additions().relative_bounds
}

/// The names and texts of the entries of `[measures]`.
pub fn named_measures(plan: &Plan) -> Vec<(&str, &str)> {
    plan.additions().measures.iter().map(|measure| (&*measure.name, &*measure.text)).collect()
}

/// Like [`SweepTable::to_latex`], for every format.
///
/// # Errors
/// The first error of `read`.
pub fn measure_table<E>(
    table: &SweepTable,
    verdicts: &[PointVerdict],
    read: impl FnMut(&SweepMeasure) -> Result<Vec<PointSummary>, E>,
) -> Result<PointTable, E> {
    table.measure(verdicts, read)
}

/// The runs behind some rows, which have all columns. `None` if the evidence is not theirs.
pub fn stored_runs(sweep: &Sweep, rows: &Rows, evidence: &Evidence) -> Option<Vec<SeedResult>> {
    (0..rows.len()).map(|index| sweep.stored_run(rows, index, evidence)).collect()
}

pub fn violated_checks(evidence: &Evidence, point: u64, row: u64) -> Option<Vec<String>> {
    evidence.violated_checks(point, row)
}
