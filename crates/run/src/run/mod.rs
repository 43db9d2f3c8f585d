//! Runs a plan with one seed ([`run_seed`]) and combines the results of many seeds ([`RunSummary`]). This module is
//! single-threaded. Parallel callers distribute the seeds themselves and pass the results in seed order, so reports do not depend
//! on the number of threads. [`crate::report`] formats the results.
//!
//! A *check* is a property that the protocol must always have, such as `linearizable`. An *expectation* is a bound that the
//! scenario sets, such as `p99(op.latency) <= 50ms`.

mod answered;
mod back_to_normal;
mod continuation;
mod cut_short;
pub mod diagnosis;
mod distributions;
pub(crate) mod event_measures;
mod expected_checks;
mod explanation;
pub mod faults;
pub mod hangs;
mod horizons;
mod idle;
pub mod launcher;
mod leftovers;
pub mod logged;
mod marks;
mod measure;
mod multi_run;
pub mod notes;
mod open_waits;
pub(crate) mod parts;
pub(crate) mod phase;
pub mod plan_runs;
mod repairs;
mod request;
mod reruns;
pub mod reservations;
mod rest;
pub(crate) mod sequential;
pub mod states;
mod traced;
mod vacuity;
pub mod wanted;

use crate::judge::{combine_statuses, has_only_rate_expectations};
use crate::value::row::find_metric;
use crate::value::{RunNotes, RunRow, Unanswered, UntestedTally};
pub use diagnosis::DiagnosisTally;
pub(crate) use diagnosis::{DiagnosedRuns, Diagnosis};
pub use marks::MarkTally;
pub use multi_run::{OperationLatencies, RunSummary};
pub use multi_run::{combined_digest, digest_of_runs};
pub use phase::PhaseProbe;
pub use plan_runs::PlanRuns;
use quorate_check::history::History;
use quorate_engine::OpId;
use quorate_engine::outcome::Outcome;
use quorate_engine::script::Record;
use quorate_engine::setup::{Settings, Setup};
use quorate_engine::trace::{Trace, TraceSelection};
pub use quorate_harness::job::ReportDetail;
use quorate_harness::job::{Findings, Report};
use quorate_harness::judge::{Finding, describe};
use quorate_scenario::expect::checks::TESTED;
use quorate_scenario::expect::{Expectation, ExpectationVerdict, RunResults, VerdictStatus};
use quorate_scenario::launch::run_protocol;
pub use quorate_scenario::launch::{RunFailure, check_with_protocol};
use quorate_scenario::metrics::analysis::ranking::OperationTimes;
use quorate_scenario::metrics::{Horizon, Value};
use quorate_scenario::monitoring::SampledRun;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, LatencyScope, Unserved};
use request::{measure_run, run_with_checks};
pub use reruns::longest_timer;
pub use sequential::StoppingTest;
use std::borrow::Cow;
use std::sync::Arc;
use wanted::WantedMetrics;

/// Whether to verify the state hashes that replicas report, by recomputing them from the replicas' actual states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verify {
    /// Only if an expectation names the check `verified`.
    IfExpected,
    /// In every run, which is slower.
    Always,
}

/// The results of one run, with its verdicts.
#[derive(Clone, Debug)]
pub struct RunReport<'p> {
    /// The plan that was run. If it has the key `draw`, [`Plan::for_seed`] gives the sizes and options of this run.
    pub plan: &'p Plan,
    /// The seed of the run.
    pub seed: u64,
    /// The overall verdict on expectations and checks.
    pub verdict: VerdictStatus,
    /// The verdict on each expectation, in the plan's order.
    pub expectations: Vec<ExpectationVerdict>,
    /// The results of the checks, on the [whole run](RunReport::whole).
    pub checks: Findings,
    /// The value of each metric, in the order of [`quorate_scenario::metrics::for_protocol`]; `None` if this run has no value for it.
    pub metrics: Vec<(&'static str, Option<f64>)>,
    /// The value of each filtered message count, such as `messages(kind = append)`, in the order of [`Plan::slices`]. The
    /// metrics of the run's parts follow, such as `service.wait(db)`.
    pub slices: Vec<(Arc<str>, Option<f64>)>,
    /// Everything that the engine recorded until the duration.
    pub outcome: Outcome,
    /// `None` if the run has not gone on after its duration.
    at_rest: Option<Box<Outcome>>,
    /// The protocol-specific section of the report, or null if the [`ReportDetail`] excluded it.
    pub evidence: serde_json::Value,
    /// The operations as clients saw them, if they were kept.
    pub history: Option<History>,
    /// The ranges and the notes of the values.
    pub(crate) notes: RunNotes,
    circumstances: measure::Circumstances,
}

/// Runs one seed.
///
/// # Errors
/// Fails if options contradict each other, if the protocol does not support an operation, or if the run cannot finish.
pub fn run_seed(plan: &Plan, seed: u64, verify: Verify) -> Result<RunReport<'_>, RunFailure> {
    run_seed_with_detail(plan, seed, verify, ReportDetail::Evidence, &WantedMetrics::All)
}

/// Runs one seed and keeps only what summaries of many runs need.
///
/// # Errors
/// Like [`run_seed`].
pub fn run_seed_row(plan: &Plan, seed: u64) -> Result<RunRow, RunFailure> {
    run_seed_row_with(plan, seed, &WantedMetrics::All)
}

pub fn run_seed_row_with(plan: &Plan, seed: u64, wanted: &WantedMetrics) -> Result<RunRow, RunFailure> {
    run_for_row(&plan.for_seed(seed), seed, wanted).map(|run| run.row())
}

/// `plan` must have drawn the values of this seed.
fn run_for_row<'p>(plan: &'p Plan, seed: u64, wanted: &WantedMetrics) -> Result<RunReport<'p>, RunFailure> {
    let mut run =
        measure_run(plan, seed, Verify::IfExpected, ReportDetail::Metrics, wanted, None, |job| launcher::launch(plan, job))?;
    // Sweeps and searches keep many results, and show no parts.
    run.slices.truncate(plan.slices.len());
    Ok(run)
}

/// Runs one seed for its verdicts and its outcome. It has only the metrics that the verdicts need.
///
/// # Errors
/// Like [`run_seed`].
pub fn judge_seed(plan: &Plan, seed: u64, verify: Verify) -> Result<RunReport<'_>, RunFailure> {
    run_seed_with_detail(plan, seed, verify, ReportDetail::Metrics, &WantedMetrics::for_verdicts(plan))
}

/// Runs one seed and keeps the level of detail selected by `detail`.
///
/// # Errors
/// Like [`run_seed`].
pub fn run_seed_with_detail<'p>(
    plan: &'p Plan,
    seed: u64,
    verify: Verify,
    detail: ReportDetail,
    wanted: &WantedMetrics,
) -> Result<RunReport<'p>, RunFailure> {
    let drawn = plan.for_seed(seed);
    let run = measure_run(&drawn, seed, verify, detail, wanted, None, |job| launcher::launch(&drawn, job))?;
    Ok(add_verdicts(&drawn, run).with_plan(plan))
}

/// Runs one seed and records a trace of the selected events. The report equals that of [`run_seed`].
///
/// # Errors
/// Like [`run_seed`].
pub fn trace_seed(plan: &Plan, seed: u64, selection: TraceSelection) -> Result<(RunReport<'_>, Trace), RunFailure> {
    trace_adjusted_seed(plan, seed, selection, Horizon::Rest, |_| ())
}

/// Like [`trace_seed`], for a trace that ends at the `horizon`.
pub fn trace_adjusted_seed(
    plan: &Plan,
    seed: u64,
    selection: TraceSelection,
    horizon: Horizon,
    adjust: impl Fn(&mut Settings),
) -> Result<(RunReport<'_>, Trace), RunFailure> {
    let drawn = plan.for_seed(seed);
    let traced::TracedRun { run, mut trace, .. } = traced::trace_run(&drawn, seed, selection, horizon, &adjust)?;
    trace.blamed_operations = run.checks.violations().flat_map(|finding| finding.operations.iter().copied()).collect();
    Ok((add_verdicts(&drawn, run).with_plan(plan), trace))
}

/// Adds the verdicts on the expectations, and the overall verdict.
fn add_verdicts<'p>(plan: &'p Plan, mut run: RunReport<'p>) -> RunReport<'p> {
    run.slices.extend(parts::measure_regions(plan, run.seed, run.outcomes()));
    let mut untested = UntestedTally::default();
    untested.add_run(&run.untested());
    let verdicts = plan.expectations.iter().map(|expectation| {
        let mut verdict = expectation.judge_one(&run);
        run.add_missing_reasons(&expectation.claim, &mut verdict);
        untested.reason_against(&expectation.name).into_iter().for_each(|reason| verdict.withdraw(reason));
        verdict
    });
    run.expectations = verdicts.collect();
    run.verdict = run.combined_verdict(run.expectations.iter().map(|result| result.standing));
    // A scenario that expects nothing only measures.
    let is_passed_test = run.verdict == VerdictStatus::Held && !plan.expectations.is_empty();
    if let Some(reason) = untested.reason_against_scenario().filter(|_| is_passed_test) {
        let mut finding = Finding::undecided(reason);
        finding.check = TESTED;
        run.checks.set(finding);
        run.verdict = VerdictStatus::Undecided;
    }
    run
}

/// Runs one seed until its duration, and returns only the engine's outcome.
///
/// # Errors
/// Like [`run_seed`].
pub fn simulate(plan: &Plan, seed: u64) -> Result<Outcome, RunFailure> {
    let plan = &*plan.for_seed(seed);
    let setup = plan.setup(seed);
    let options = plan.options_of(seed);
    run_protocol(plan, || (plan.protocol.run)(&plan.job(&setup, &options))).map(|report| report.outcome)
}

/// Runs one seed and records every random decision.
///
/// # Errors
/// Like [`run_seed`].
pub fn record_seed(plan: &Plan, seed: u64) -> Result<(Outcome, Record), RunFailure> {
    record_with_evidence(plan, seed, None).map(|(outcome, record, _)| (outcome, record))
}

/// Like [`record_seed`], with the protocol's section of the report.
pub(crate) fn record_with_evidence(
    plan: &Plan,
    seed: u64,
    script_bytes_max: Option<usize>,
) -> Result<(Outcome, Record, serde_json::Value), RunFailure> {
    let plan = &*plan.for_seed(seed);
    let mut setup = Setup { records: true, ..plan.setup(seed) };
    if let Some(bytes_max) = script_bytes_max {
        setup.settings.script_bytes_max = Some(bytes_max);
    }
    let options = plan.options_of(seed);
    let record = |setup: &Setup| run_protocol(plan, || (plan.protocol.run)(&plan.job(setup, &options)));
    let Report { mut outcome, evidence, .. } = record(&setup)?;
    // Only a script has draws after the duration.
    if script_bytes_max != Some(0)
        && !plan.protocol.is_opaque
        && let Some(at_rest) = judge_seed(plan, seed, Verify::IfExpected)?.at_rest
    {
        let whole = record(&horizons::setup_until(&setup, at_rest.end()))?.outcome;
        outcome.record = whole.record;
        outcome.is_script_too_long = whole.is_script_too_long;
    }
    let record = outcome.record.take().expect("recording is enabled in the setup");
    Ok((outcome, *record, evidence))
}

impl RunReport<'_> {
    fn with_plan(self, plan: &Plan) -> RunReport<'_> {
        let RunReport {
            plan: _,
            seed,
            verdict,
            expectations,
            checks,
            metrics,
            slices,
            outcome,
            at_rest,
            evidence,
            history,
            notes,
            circumstances,
        } = self;
        RunReport {
            plan,
            seed,
            verdict,
            expectations,
            checks,
            metrics,
            slices,
            outcome,
            at_rest,
            evidence,
            history,
            notes,
            circumstances,
        }
    }

    /// If the plan draws, renders the report with the scenario that the seed has drawn.
    pub(crate) fn as_drawn<T>(&self, render: impl FnOnce(&RunReport<'_>) -> T) -> Option<T> {
        self.plan.differs_by_seed().then(|| render(&self.clone().with_plan(&self.plan.for_seed(self.seed))))
    }

    /// Combines the verdicts on the checks with those on the expectations.
    fn combined_verdict(&self, expectation_statuses: impl Iterator<Item = VerdictStatus>) -> VerdictStatus {
        combine_statuses(expectation_statuses.chain(self.own_checks().map(VerdictStatus::of_finding)))
    }

    /// The checks of this run, without the one that judges all runs together.
    fn own_checks(&self) -> impl Iterator<Item = &Finding> {
        self.checks.iter().filter(|finding| finding.check != TESTED)
    }

    /// The operations that the latencies omit, if their share is large.
    pub fn unanswered(&self) -> Option<Unanswered> {
        self.unanswered_in(LatencyScope::Run)
    }

    pub(crate) fn unanswered_in(&self, scope: LatencyScope) -> Option<Unanswered> {
        Unanswered::in_scope(scope, |name| self.metric(name).unwrap_or(0.0))
    }

    /// The checks and expectations that failed, as (name, evidence).
    pub fn failures(&self) -> Vec<(String, String)> {
        self.describe_failures(|_, _| None)
    }

    /// `explain` may replace the observation of a failed expectation.
    fn describe_failures(&self, explain: impl Fn(&Expectation, &ExpectationVerdict) -> Option<String>) -> Vec<(String, String)> {
        let checks = self.checks.violations().map(|finding| (finding.check.to_string(), describe(finding)));
        let expectations = self.plan.expectations.iter().zip(&self.expectations);
        let failed_expectations =
            expectations.filter(|(_, result)| result.standing == VerdictStatus::Failed).map(|(expectation, result)| {
                (expectation.name.to_string(), explain(expectation, result).unwrap_or_else(|| result.observed.clone()))
            });
        checks.chain(failed_expectations).collect()
    }

    pub fn sampled(&self) -> SampledRun<'_> {
        SampledRun { plan: self.plan, outcome: &self.outcome, checks: &self.checks }
    }

    /// The verdict on the checks and expectations that every run must satisfy.
    pub fn verdict_without_statistics(&self) -> VerdictStatus {
        let expectations = &self.plan.expectations;
        let claims = expectations.iter().map(|expectation| &expectation.claim).filter(|claim| claim.binds_each_run());
        let checks = self.own_checks().filter(|finding| !has_only_rate_expectations(expectations, finding.check));
        combine_statuses(claims.map(|claim| claim.judge_run(self)).chain(checks.map(VerdictStatus::of_finding)))
    }
}

impl RunResults for RunReport<'_> {
    fn metric(&self, name: &str) -> Option<f64> {
        find_metric(&self.metrics, &self.slices, name)
    }

    fn findings(&self) -> &Findings {
        &self.checks
    }

    fn inexact_value(&self, name: &str) -> Option<Value> {
        self.notes.value(name)
    }

    fn latencies(&self) -> Cow<'_, Latencies> {
        let (whole, are_stuck) = (self.whole(), self.circumstances.are_operations_stuck);
        let all = latencies_of(OperationTimes::of(whole, all_operations(whole)).stuck_if(are_stuck));
        if self.plan.window_margins().is_none() {
            return Cow::Owned(all);
        }
        let plan = self.plan.for_seed(self.seed);
        let setup = plan.setup(self.seed);
        let window = plan.windowed(&setup, &self.outcome);
        let operations = (0..).map(OpId).zip(&self.whole().operations);
        let in_window = operations.filter(|(_, operation)| window.has_requested(operation)).map(|(id, _)| id);
        Cow::Owned(all.with_window(latencies_of(OperationTimes::of(whole, in_window).stuck_if(are_stuck))))
    }
}

/// The latencies of the operations of a run.
pub fn latencies(outcome: &Outcome) -> Latencies {
    latencies_of(OperationTimes::of(outcome, all_operations(outcome)))
}

fn all_operations(outcome: &Outcome) -> impl Iterator<Item = OpId> {
    (0..outcome.operations.len() as u32).map(OpId)
}

fn latencies_of(OperationTimes { answered, refused_while_down, abandoned_count, in_flight }: OperationTimes) -> Latencies {
    let all = Latencies::of(answered.into_iter().chain(refused_while_down.iter().copied()));
    let [refused_while_down, in_flight] = [refused_while_down, in_flight].map(Latencies::of);
    all.with_unserved(Unserved { refused_while_down, abandoned_count, in_flight })
}

/// Whether an expectation refers to the check.
fn has_expectation_on(plan: &Plan, check: &str) -> bool {
    plan.expectations.iter().any(|expectation| expectation.claim.check() == Some(check))
}
