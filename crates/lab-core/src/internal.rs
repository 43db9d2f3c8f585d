//! What quorate's own crates share. It is not offered, and may change in any release.

use crate::figures::sweep::source::SweepSource;
use crate::outcomes::OutcomeQuestion;
use crate::outcomes::moments::MomentQuestion;
use crate::table::counted::MeasuredPart;
use crate::table::measured::CellEstimate;
use quorate_run::measure::caveats::Caveats;
use quorate_run::measure::notes::RunNotes;
use quorate_run::measure::row::RunRow;
use quorate_scenario::expect::proviso::NotApplied;
mod experiments;

pub use experiments::*;

use crate::figures::{DistributionFigure, SweepChart, SweepFigureOptions, SweepTable};
use crate::sweep::{Axis, Sweep};
use crate::table::{BugFound, Job, LabelledReport, SelectedCell, TablePlan, TableReport};
use quorate_engine::Time;
use quorate_engine::state::log::StateDetail;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_run::run::{RunFailure, RunReport, StoppingTest};
use quorate_scenario::expect::Expectation;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Errors, Source};

/// Like [`Sweep::new`], but runs nothing. A sweep that is to be kept needs [`with_sized_parts`].
///
/// # Errors
/// Like [`Sweep::new`].
pub fn temporary_sweep(
    file: &str,
    set: &[String],
    axes: Vec<Axis>,
    plans: Vec<Plan>,
    seeds: u64,
    first_seed: u64,
) -> Result<Sweep, String> {
    Sweep::temporary(file, set, axes, plans, seeds, first_seed)
}

pub fn within_budget(experiment: crate::why::LeaveOneOut) -> crate::why::LeaveOneOut {
    experiment.within_budget()
}

pub fn with_sized_parts(sweep: Sweep) -> Sweep {
    sweep.with_sized_parts()
}

/// Like [`RunReport::brief`], with the findings and the notes.
pub fn row_of(report: &RunReport<'_>) -> RunRow {
    report.row()
}

/// The caveats of the runs of a figure. `text` is the value that it shows, if the user wrote one.
pub fn caveats_of_runs<'r>(runs: impl Iterator<Item = &'r RunNotes>, text: &str) -> Vec<String> {
    let mut caveats = Caveats::default();
    runs.for_each(|notes| caveats.add_run(0, &notes.caveats));
    caveats.concerning(quorate_run::measure::Concern::any(quorate_scenario::expect::mentions_duration(text))).short_lines()
}

/// The notes of a run without those on single values, which cost more to find.
pub fn caveats_of_run(report: &RunReport<'_>) -> RunNotes {
    RunNotes { caveats: report.run_caveats(), ..RunNotes::default() }
}

/// Like [`StoppingTest::add_run`]. Returns whether the plan has now failed in a way that no further seed can undo.
pub fn add_to_stopping_test(test: &mut StoppingTest<'_>, plan: &Plan, run: &RunRow) -> bool {
    test.observe(run);
    test.has_failed_for_good(plan, run)
}

/// Like [`quorate_run::run::trace_seed`], with the causes that the certificates of version 0.1.0 hash.
///
/// # Errors
/// Like [`quorate_run::run::run_seed`].
pub fn trace_seed_as_released(plan: &Plan, seed: u64, selection: TraceSelection) -> Result<(RunReport<'_>, Trace), RunFailure> {
    quorate_run::run::trace_adjusted_seed(plan, seed, selection, quorate_engine::stored::link_syncs_across_crashes)
}

/// Like [`quorate_run::run::trace_seed`], with the states of the nodes. Programs have none.
///
/// # Errors
/// Like [`quorate_run::run::run_seed`].
pub fn trace_with_states(
    plan: &Plan,
    seed: u64,
    selection: TraceSelection,
    detail: StateDetail,
) -> Result<(RunReport<'_>, Trace), RunFailure> {
    quorate_run::run::trace_adjusted_seed(
        plan,
        seed,
        selection,
        match detail {
            _ if plan.protocol.is_opaque => |_| (),
            StateDetail::Declared => |settings| settings.traced_states = Some(StateDetail::Declared),
            StateDetail::Private => |settings| settings.traced_states = Some(StateDetail::Private),
            StateDetail::Moments => |settings| settings.traced_states = Some(StateDetail::Moments),
        },
    )
}

/// Like [`trace_with_states`], with all state, but only in these periods.
pub fn trace_periods(plan: &Plan, seed: u64, selection: TraceSelection, periods: Vec<(Time, Time)>) -> Result<Trace, RunFailure> {
    let mut plan = plan.for_seed(seed).into_owned();
    plan.settings.state_periods = periods;
    trace_with_states(&plan, seed, selection, StateDetail::Private).map(|(_, trace)| trace)
}

/// Like [`TablePlan::run`], with the findings and the notes.
///
/// # Errors
/// Like [`quorate_run::run::run_seed`].
pub fn run_table_job(table: &TablePlan, job: Job) -> Result<RunRow, RunFailure> {
    table.run_row(job)
}

pub fn plans_of_table(table: &TablePlan) -> impl Iterator<Item = &Plan> {
    table.plans()
}

/// Like [`TablePlan::report`], with the estimates of the cells, and the first run that found each bug.
pub fn report_of_table(table: &TablePlan, runs: &[RunRow]) -> (TableReport, Vec<CellEstimate>, Vec<BugFound>) {
    let (report, estimates) = table.report_with_estimates(runs);
    (report, estimates, table.bugs_in(runs))
}

/// The messages or the path that a cell measures in the run of this seed, if it measures either.
///
/// # Errors
/// Like [`quorate_run::run::run_seed`].
pub fn measured_part(table: &TablePlan, cell: &SelectedCell, seed: u64) -> Result<Option<MeasuredPart>, RunFailure> {
    table.measured_part(cell, seed)
}

/// The expectations whose provisos are false. They are not among those of the plan.
pub fn not_applied(plan: &Plan) -> Vec<NotApplied> {
    plan.not_applied()
}

/// Those of [`not_applied`] that a search applies nevertheless.
pub fn applied_by_search(plan: &Plan) -> Vec<NotApplied> {
    plan.set_aside.iter().filter(|entry| entry.binds_search()).map(|entry| entry.listed.clone()).collect()
}

/// The plan that the scenario would have without its clauses `unchanged`.
pub fn ignoring_changes(plan: Plan) -> Plan {
    plan.ignoring_changes()
}

/// A bound that the user names applies despite its clause `unchanged`.
pub fn applying_named(plan: Plan, property: Option<&str>) -> Plan {
    let is_set_aside = applied_by_search(&plan).iter().any(|entry| Some(entry.name.as_str()) == property);
    if is_set_aside { plan.ignoring_changes() } else { plan }
}

/// The expectations whose values a figure or a table can show, whether they apply or not.
pub fn measured_expectations(plan: &Plan) -> Vec<Expectation> {
    plan.measured_expectations()
}

/// The resolved copy of one of [`TablePlan::scenarios`], which was read from `file`.
///
/// # Errors
/// Fails if the syntax or an override is invalid.
pub fn scenario_of_cell(table: &TablePlan, scenario: usize, file: &Source<'_>) -> Result<String, Errors> {
    table.scenario_text(scenario, file)
}

/// Makes the chart fit a law to each line.
///
/// # Errors
/// Fails unless the chart shows one count or size by the number of nodes.
pub fn with_fitted_laws(chart: SweepChart, source: SweepSource<'_>) -> Result<SweepChart, String> {
    chart.with_fitted_laws(source)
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
    plan.derived_metrics.iter().any(|derived| *derived.metric.name == *name)
        || plan.slices.iter().any(|slice| *slice.name == *name && plan.event_measure(slice).is_some())
}

/// A table as HTML. In a comparison, `link` gives the id of the element to which the cell of a row and a column leads.
pub fn linked_table_html(report: LabelledReport<'_>, link: &mut dyn FnMut(&str, usize) -> Option<String>) -> String {
    report.comparison.as_ref().map_or_else(|| report.to_html(), |comparison| comparison.to_html(&report, link))
}

/// Makes the search collect the values of `question`.
///
/// # Errors
/// Fails if the search would judge no final states.
pub fn collect_outcomes(search: &mut crate::explore::Search, question: &OutcomeQuestion) -> Result<(), RunFailure> {
    search.ask(question)
}

/// Makes the search collect the values of `question` in all its states.
pub fn collect_moments(search: &mut crate::explore::Search, question: &MomentQuestion) {
    search.watch(question);
}

/// The schedule of `run --record`. Fails early if it would be too long for a file.
pub fn recording(plan: &Plan, seed: u64) -> Result<Plan, quorate_run::run::RunFailure> {
    quorate_run::schedule::write_out_for_file(plan, seed)
}
