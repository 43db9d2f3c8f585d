//! The functions behind every registry entry. They run a declared protocol, apply its checks, and return plain data.
//!
//! The compiler builds a generic function again for every protocol, so the entry points leave their work to functions that are not.
//! They are `inline(never)`, which lets a crate that lists a protocol again use the code of the protocol's own crate.

use crate::declare::configured::{Declared, declared};
use crate::declare::declaration::{Declaration, OptionsOf};
pub use crate::declare::prepare::Prepared;
use crate::declare::prepare::prepare;
pub use crate::declare::report::{CONVERGES, DIGESTS_MATCH_STATES};
use crate::declare::report::{judge_run, unjudged, with_whole_job};
pub use crate::declare::workload::build_workload;
use crate::declare::{roles, running};
use crate::jobs::job::{Job, JobError, Replayed, Report, Traced};
pub use crate::jobs::options::unknown_variant;
use quorate_engine::Actor;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::SearchResult;
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::simulate::{Run, Simulation};
use quorate_engine::trace::TraceSelection;
use std::rc::Rc;

/// The message delays of an operation that the contacted replica answers locally: one request and one response.
const ROUND_TRIP_DELAYS: u16 = 2;

/// Whether the contacted replica had to hear from other nodes before it answered.
pub fn needed_others(operation: &OperationOutcome) -> bool {
    operation.completed().is_some() && operation.delays > ROUND_TRIP_DELAYS
}

/// Whether any of the named checks found a violation. If so, the evidence must not claim that the property holds.
pub fn is_refuted(report: &Report, checks: &[&str]) -> bool {
    report.checks.violations().any(|finding| checks.contains(&finding.check))
}

/// Simulates a job on an engine that is monomorphised for the protocol.
#[inline(never)]
pub(super) fn run<D: Declaration>(job: &Job<'_>) -> Result<Report, JobError> {
    run_on_own_engine::<D::Actor>(job, declared::<D>())
}

fn run_on_own_engine<A: Actor>(job: &Job<'_>, declared: &Declared) -> Result<Report, JobError> {
    // Only the shared engine judges costs.
    if !A::COST_CHECKS.checks().is_empty() && !job.setup.settings.expected_costs.is_empty() {
        return run_on_shared_engine(job, declared);
    }
    let Prepared { run, setup, protocol, workload } = prepare(job, declared)?;
    let options = protocol.options().downcast_ref().expect("the options are those of the job's actor");
    let simulation: Simulation<A, Ledger> = Simulation::start(run, options, workload.restore(), None);
    running::complete(Box::new(simulation), protocol, setup, declared, job)
}

/// Like [`run`], but on the type-erased engine that all protocols share.
#[inline(never)]
pub(super) fn run_erased<D: Declaration>(job: &Job<'_>) -> Result<Report, JobError> {
    run_on_shared_engine(job, declared::<D>())
}

fn run_on_shared_engine(job: &Job<'_>, declared: &Declared) -> Result<Report, JobError> {
    let prepared = prepare(job, declared)?;
    let protocol = Rc::clone(&prepared.protocol);
    let (engine, setup) = prepared.into_erased();
    running::complete(Box::new(engine.start()), protocol, setup, declared, job)
}

/// Simulates a job on the shared engine, and records the selected events.
#[inline(never)]
pub(super) fn trace<D: Declaration>(job: &Job<'_>, selection: TraceSelection) -> Result<Traced, JobError> {
    trace_declared(job, declared::<D>(), selection)
}

fn trace_declared(job: &Job<'_>, declared: &Declared, selection: TraceSelection) -> Result<Traced, JobError> {
    let prepared = prepare(job, declared)?;
    let protocol = Rc::clone(&prepared.protocol);
    let (engine, setup) = prepared.into_erased();
    let describe = |answers| protocol.describe_operations(answers);
    let (outcome, state, trace) = engine.trace_erased(selection, &describe).map_err(JobError::Run)?;
    Ok((running::judge_erased(&*protocol, &Job { setup: &setup, ..*job }, outcome, state), trace))
}

/// Applies all checks to a run that the caller has simulated.
pub fn report<D: Declaration>(job: &Job<'_>, options: &OptionsOf<D>, run: Run<D::Actor>) -> Report {
    let (outcome, state) = run.split();
    let mut report = unjudged(outcome);
    with_whole_job(job, &mut report, &mut |job, report| judge_run::<D>(job, options, &state, report));
    report
}

/// Explores all schedules of a job within the bounds.
#[inline(never)]
pub(super) fn explore<D: Declaration>(job: &Job<'_>, bounds: &SearchBounds) -> Result<SearchResult, JobError> {
    explore_declared(job, declared::<D>(), bounds)
}

fn explore_declared(job: &Job<'_>, declared: &Declared, bounds: &SearchBounds) -> Result<SearchResult, JobError> {
    if let Some(reason) = declared.unexplorable {
        return Err(JobError::Unexplorable(reason));
    }
    let (engine, _) = prepare(job, declared)?.into_erased();
    Ok(engine.explore(bounds))
}

/// Simulates a job, replays its schedule, and compares the two executions.
#[inline(never)]
pub(super) fn replay<D: Declaration>(job: &Job<'_>) -> Result<Replayed, JobError> {
    replay_declared(job, declared::<D>())
}

fn replay_declared(job: &Job<'_>, declared: &Declared) -> Result<Replayed, JobError> {
    let (engine, _) = prepare(job, declared)?.into_erased();
    let (record, difference) = engine.replay().map_err(JobError::Run)?;
    Ok(Replayed { steps: record.len() as u64, difference })
}

/// Finds the errors for which a run would refuse the job.
#[inline(never)]
pub fn validate<D: Declaration>(job: &Job<'_>) -> Result<(), JobError> {
    validate_declared(job, declared::<D>())
}

fn validate_declared(job: &Job<'_>, declared: &Declared) -> Result<(), JobError> {
    prepare(job, declared).map(drop)
}

/// Whether values have a size with the job's options. Invalid options count as `true`, because the run will report them.
#[inline(never)]
pub(super) fn counts_values<D: Declaration>(job: &Job<'_>) -> bool {
    // The playground's parser calls this for any protocol, so it must not lead to the handlers, as `declared` does.
    counts_values_with_roles(job, D::ROLES, |job| D::options(job).map_or(true, |options| D::counts_values(&options)))
}

fn counts_values_with_roles(job: &Job<'_>, roles: &[&str], counts_values: fn(&Job<'_>) -> bool) -> bool {
    let Ok(run) = roles::assign(job.setup.clone(), roles) else { return true };
    counts_values(&Job { setup: &run, ..*job })
}

/// An actor that never writes to disk has a zero-sized record type.
pub(crate) const fn has_disk<D: Declaration>() -> bool {
    size_of::<<D::Actor as Actor>::Record>() > 0
}
