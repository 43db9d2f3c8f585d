//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::arithmetic::list::split_list;
pub use crate::compare::measured_runs::MeasuredRuns;
pub use crate::describe::defaults::{key_schema_note, option_schema_note, rules_of_topic};
pub use crate::figures::sweep::distribution::SweepDistribution;
pub use crate::figures::sweep::source::SweepSource;
pub use crate::measure::stored::may_be_derived;
pub use crate::scenario::schemas::{ChangedDefault, changed_defaults, changed_defaults_of};
pub use crate::table::counted::{CountedMessages, MeasuredPart};
pub use crate::why::bill::{Bill, BillSubject, BilledRun, PathSegment};

use crate::expect::Expectation;
use crate::figures::{DistributionFigure, SweepChart, SweepFigureOptions, SweepTable};
use crate::plan::Plan;
use crate::report::cases::Case;
use crate::run::{MultiRunReport, ReportDetail, RunFailure, RunReport, Verify};
use crate::table::{SelectedCell, TablePlan};
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_harness::internal::Entry;

/// Like [`crate::run::run_seed_with_detail`], but the run's short report also shows the spread of updates.
///
/// # Errors
/// Like [`crate::run::run_seed`].
pub fn run_seed_for_summary(plan: &Plan, seed: u64, verify: Verify, detail: ReportDetail) -> Result<RunReport<'_>, RunFailure> {
    crate::run::run_seed_with_spread(plan, seed, verify, detail, true)
}

/// Like [`crate::run::trace_seed`], with the causes that the certificates of version 0.1.0 hash.
///
/// # Errors
/// Like [`crate::run::run_seed`].
pub fn trace_seed_as_released(plan: &Plan, seed: u64, selection: TraceSelection) -> Result<(RunReport<'_>, Trace), RunFailure> {
    crate::run::trace_adjusted_seed(plan, seed, selection, quorate_engine::internal::link_syncs_across_crashes)
}

/// The messages or the path that a cell measures in the run of this seed, if it measures either.
///
/// # Errors
/// Like [`crate::run::run_seed`].
pub fn measured_part(table: &TablePlan, cell: &SelectedCell, seed: u64) -> Result<Option<MeasuredPart>, RunFailure> {
    table.measured_part(cell, seed)
}

/// The entry of the plan's protocol.
pub fn entry_of(plan: &Plan) -> &Entry {
    plan.entry()
}

/// Like [`SweepChart::new`]. Also returns the expectations whose findings the verdicts must have, beyond those of the scenario.
///
/// # Errors
/// Like [`SweepChart::new`].
pub fn sweep_chart(source: SweepSource<'_>, options: &SweepFigureOptions) -> Result<(Vec<Expectation>, SweepChart), String> {
    SweepChart::with_source(source, options).map(|chart| (chart.probes.clone(), chart))
}

/// Like [`sweep_chart`], for a table.
///
/// # Errors
/// Like [`SweepTable::new`].
pub fn sweep_table(source: SweepSource<'_>, columns: &[String]) -> Result<(Vec<Expectation>, SweepTable), String> {
    SweepTable::with_source(source, columns).map(|table| (table.probes.clone(), table))
}

/// Like [`DistributionFigure::new`], but makes the runs of the plan measure `text`.
///
/// # Errors
/// Fails unless each run has its own value of `text`.
pub fn distribution_figure(plan: &mut Plan, text: &str) -> Result<DistributionFigure, String> {
    DistributionFigure::measuring(plan, text)
}

/// Whether the runs of the plan compute the metric of this name from a formula, or from events.
pub fn defines_metric(plan: &Plan, name: &str) -> bool {
    plan.additions().derived_metrics.iter().any(|derived| *derived.metric.name == *name)
        || plan.slices.iter().any(|slice| *slice.name == *name && plan.event_measure(slice).is_some())
}

/// The cases as a page shows them.
pub fn cases_for_page(report: &MultiRunReport<'_>) -> Vec<Case> {
    report.cases_for_page()
}
pub use crate::event_tables::{Cell, Column, ColumnType, EVENT_TABLES, EventTable, event_tables};
pub use crate::run::logged::{LoggedRun, log_seed};
