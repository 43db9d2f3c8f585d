//! Runs a plan with one seed ([`run_seed`]) and combines the results of many seeds ([`RunSummary`]). This module is
//! single-threaded. Parallel callers distribute the seeds themselves and pass the results in seed order, so reports do not depend
//! on the number of threads. [`crate::report`] formats the results.
//!
//! A *check* is a property that the protocol must always have, such as `linearizable`. An *expectation* is a bound that the
//! scenario sets, such as `p99(op.latency) <= 50ms`.

mod account;
mod answered;
pub(crate) mod assertions;
mod back_to_normal;
mod censored;
pub(crate) mod check_tally;
mod continuation;
mod cut_short;
pub mod diagnosis;
mod distributions;
pub(crate) mod event_measures;
mod expected_checks;
mod explanation;
pub mod faults;
mod goodput;
pub mod hangs;
pub mod headlines;
mod horizons;
mod idle;
pub mod judgement;
pub mod launcher;
mod leftovers;
pub mod logged;
mod marks;
pub mod measure;
mod multi_run;
pub mod notes;
mod omissions;
mod open_waits;
pub(crate) mod overload;
pub(crate) mod parts;
pub(crate) mod phase;
pub mod plan_runs;
mod ranking;
mod repairs;
mod reruns;
pub mod reservations;
mod rest;
pub mod run_set;
pub(crate) mod sequential;
mod service;
pub mod sides;
pub mod states;
mod traced;
mod vacuity;
pub mod wanted;
mod window;

use crate::measure::RunRow;
pub use crate::measure::columns::SpillFile;
use crate::measure::row::{find_censoring, find_metric};
pub use crate::measure::unanswered::{Unanswered, refused_percent};
use crate::measure::untested::UntestedTally;
pub(crate) use account::MessageAccount;
pub use check_tally::CheckSummary;
pub use check_tally::summarise_checks;
use continuation::{Continuation, pause_of};
pub use diagnosis::DiagnosisTally;
pub(crate) use diagnosis::{DiagnosedRuns, Diagnosis};
use horizons::Outcomes;
pub use judgement::{Judgement, has_only_rate_expectations};
pub use marks::MarkTally;
pub use measure::answered_operations;
pub(crate) use measure::message_delays;
pub(crate) use measure::{is_required, summarise_latencies};
pub use multi_run::{OperationLatencies, RunSummary};
pub use multi_run::{combined_digest, digest_of_runs};
pub(crate) use overload::OverloadSign;
pub use overload::Overloaded;
pub use phase::PhaseProbe;
pub use plan_runs::PlanRuns;
use quorate_check::Verdict;
use quorate_check::history::History;
use quorate_engine::Time;
use quorate_engine::Wire;
use quorate_engine::actions::{DURABLE_PROMISES, LEADER_ACTIONS};
use quorate_engine::collections::CompactSort;
use quorate_engine::headlines::Headlines;
use quorate_engine::meter::MeteredPeriod;
use quorate_engine::outcome::Outcome;
use quorate_engine::panics::NO_PANICS;
use quorate_engine::script::Record;
use quorate_engine::setup::{Pause, Settings, Setup};
use quorate_engine::trace::{Trace, TraceSelection};
pub use quorate_harness::job::ReportDetail;
use quorate_harness::job::{Check, Job, JobError, Report};
use quorate_harness::judge::measuring::unjudged;
use quorate_harness::judge::{Finding, Status, finding_of};
use quorate_scenario::expect::checks::TESTED;
use quorate_scenario::expect::{Censoring, Expectation, ExpectationVerdict, MetricRef, RunResults, VerdictStatus};
use quorate_scenario::launch::run_protocol;
pub use quorate_scenario::launch::{RunFailure, check_with_protocol};
use quorate_scenario::metrics::Horizon;
use quorate_scenario::metrics::naming::follows_window;
use quorate_scenario::monitoring::{SampledRun, alert_metric_values, sampled_metric_values};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Latencies, LatencyScope};
pub use reruns::longest_timer;
pub use run_set::{NO_IO, RunSet};
pub use sequential::StoppingTest;
use std::borrow::Cow;
use std::mem::take;
use std::sync::Arc;
use wanted::WantedMetrics;
pub(crate) use window::{WindowedRun, busiest_queue};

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
    /// The results of the checks.
    pub checks: Vec<Check>,
    /// The value of each metric, in the order of [`quorate_scenario::metrics::for_protocol`]; `None` if this run has no value for it.
    pub metrics: Vec<(&'static str, Option<f64>)>,
    /// The value of each filtered message count, such as `messages(kind = append)`, in the order of [`Plan::slices`]. The
    /// metrics of the run's parts follow, such as `service.wait(db)`.
    pub slices: Vec<(Arc<str>, Option<f64>)>,
    /// Everything that the engine recorded until the duration, with the findings of the [whole run](RunReport::whole).
    pub outcome: Outcome,
    /// `None` if the run has not gone on after its duration.
    at_rest: Option<Box<Outcome>>,
    /// The protocol-specific section of the report, or null if the [`ReportDetail`] excluded it.
    pub evidence: serde_json::Value,
    /// The operations as clients saw them, if they were kept.
    pub history: Option<History>,
    /// The values that bounds judge in place of the listed ones.
    censored: Vec<(Arc<str>, Censoring)>,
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
    let violations = run.findings().filter(|finding| finding.status == Status::Violated);
    trace.blamed_operations = violations.flat_map(|finding| finding.operations).collect();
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
        run.checks.push(Check { name: TESTED, verdict: Verdict::Unknown(reason.to_string()) });
        run.verdict = VerdictStatus::Undecided;
    }
    run
}

/// Runs one seed and computes its metrics, but does not judge expectations. `run` is the protocol's entry point. `idle_run`
/// is the continuation of a similar run, which spares this one its own.
fn measure_run<'p>(
    plan: &'p Plan,
    seed: u64,
    verify: Verify,
    detail: ReportDetail,
    wanted: &WantedMetrics,
    idle_run: Option<&Headlines>,
    mut run: impl FnMut(&Job<'_>) -> Result<Report, JobError>,
) -> Result<RunReport<'p>, RunFailure> {
    let mut request = RunRequest { seed, verify, detail, wanted, idle_run, end_min: Time::ZERO };
    let (report, has_rested) = measure_request(plan, request, &mut run)?;
    // Only the metrics show which waits are open. That is rare, so the run starts again for them.
    let Some(end) = report.end_of_open_waits().filter(|_| has_rested) else { return Ok(report) };
    drop(report);
    request.end_min = end;
    Ok(measure_request(plan, request, &mut run)?.0)
}

#[derive(Clone, Copy)]
struct RunRequest<'r> {
    seed: u64,
    verify: Verify,
    detail: ReportDetail,
    wanted: &'r WantedMetrics,
    idle_run: Option<&'r Headlines>,
    /// A run that rests earlier goes on until then.
    end_min: Time,
}

/// Also says whether the run has come to rest.
fn measure_request<'p>(
    plan: &'p Plan,
    RunRequest { seed, verify, detail, wanted, idle_run, end_min }: RunRequest<'_>,
    run: &mut dyn FnMut(&Job<'_>) -> Result<Report, JobError>,
) -> Result<(RunReport<'p>, bool), RunFailure> {
    let mut setup = plan.setup(seed);
    let measures_verified = plan.slices.iter().any(|slice| slice.check() == Some("verified"));
    setup.verify = verify == Verify::Always || measures_verified || has_expectation_on(plan, "verified");
    let events = event_measures::EventMeasures::of(plan);
    events.ask(&mut setup);
    if plan.checksum_of_class().is_some() {
        setup.settings.scenario_id.get_or_insert_with(|| id_of_scenario(plan));
    }
    if plan.only_measures {
        setup.settings.only_measures = true;
    }
    let options = plan.options_of(seed);
    let job = Job { keep: detail, ..plan.job(&setup, &options) };
    let measures_idle_traffic = idle_run.is_none() && wanted.has_traffic_by_purpose(plan);
    let pause = pause_of(plan, if measures_idle_traffic { Pause::Always } else { Pause::IfUnfinished });
    let mut report = run_with_checks(plan, &job, pause, run)?;
    let mut continuation = Continuation::of(plan, &job, &mut report);
    // Each further run of code that has hung would take as long.
    if !hangs::has_report_hung(&report) {
        meter_final_window(plan, &job, &mut report)?;
    }
    let mut whole = rest::complete(&job, report, &mut continuation, end_min);
    withdraw_checks_if_off(&job, &mut whole.report);
    let whole_setup = match whole.at_duration {
        Some(_) => Cow::Owned(horizons::setup_until(&setup, whole.report.outcome.end())),
        None => Cow::Borrowed(&setup),
    };
    let whole_job = Job { setup: &whole_setup, ..job.clone() };
    let has_hung = hangs::has_report_hung(&whole.report);
    if !has_hung {
        expected_checks::judge_by_repeating(plan, &whole_job, &mut whole);
    }
    let measure_check = |metric: &MetricRef| expected_checks::measure(&whole_job, &mut whole, &continuation, metric.check()?);
    let of_checks = Vec::from_iter(plan.slices.iter().map(measure_check));
    let rest_time = whole.rest_time;
    let (mut report, at_rest) = horizons::merge(plan, whole);
    if measures_idle_traffic && !has_hung {
        let headlines = at_rest.as_deref().unwrap_or(&report.outcome).headlines.as_deref();
        let rest_since = headlines.map_or(Time::ZERO, Headlines::rest_since);
        idle::measure_idle_traffic(&mut continuation, &mut report.outcome, rest_since);
    }
    if let Some((headlines, longer)) = report.outcome.headlines.as_mut().zip(idle_run)
        && longer.end() >= headlines.end()
    {
        headlines.adopt_rest_of(Box::new(longer.clone()));
    }
    continuation.into_result()?;
    let history =
        report.history.take().map(|history| History { source: format!("quorate, {}, seed {seed}", plan.name), ..history });
    let outcomes = Outcomes { plan, at_duration: &report.outcome, at_rest: at_rest.as_deref() };
    let metrics = measure::metrics(outcomes, &setup, rest_time, &report.metrics, wanted);
    let of_parts = parts::reported(plan, &report.metrics);
    let sampled = SampledRun { plan, outcome: &report.outcome, checks: &report.checks };
    report.metrics.extend(alert_metric_values(sampled).into_iter().chain(sampled_metric_values(sampled)));
    report.metrics.extend(measure::extreme_latencies(outcomes, &setup));
    let slice = |(metric, of_check): (&MetricRef, Option<f64>)| {
        (metric.name.clone(), of_check.or_else(|| measure::slice(outcomes, &metrics, &report.metrics, &events, metric)))
    };
    let mut slices: Vec<_> = plan.slices.iter().zip(of_checks).map(slice).chain(of_parts).collect();
    for derived in &plan.derived_metrics {
        if let Some(index) = plan.slices.iter().position(|slice| slice.name == derived.metric.name) {
            slices[index].1 = derived.formula.value(derived.infinite, &|name| find_metric(&metrics, &slices, name));
        }
    }
    let mut run = RunReport {
        plan,
        seed,
        verdict: VerdictStatus::Held,
        expectations: Vec::new(),
        checks: report.checks,
        metrics,
        slices,
        outcome: report.outcome,
        at_rest,
        evidence: report.evidence,
        history,
        censored: Vec::new(),
    };
    run.censored = run.find_censored(&setup, &events);
    Ok((run, rest_time.is_some() && !has_hung))
}

/// Commands repeat a run with further expectations and measures, which do not change its events.
fn id_of_scenario(plan: &Plan) -> u64 {
    let mut scenario = plan.to_json();
    for key in ["seed", "expect", "measures", "ci"] {
        scenario[key].take();
    }
    scenario.as_object_mut().into_iter().for_each(|keys| keys.retain(|_, value| !value.is_null()));
    scenario.to_string().wire_digest()
}

/// Only what a monitor has seen stands, since that may have ended the run.
fn withdraw_checks_if_off(job: &Job<'_>, report: &mut Report) {
    let Some(unjudged) = unjudged(job) else { return };
    let is_seen = |check: &&str| {
        *check == NO_PANICS || report.outcome.violations.iter().any(|violation| violation.broken.property == *check)
    };
    let withdrawn: Vec<&str> = report.checks.iter().map(|check| check.name).filter(|check| !is_seen(check)).collect();
    for check in withdrawn {
        report.overrule(check, unjudged.clone());
    }
}

/// If a population's limit of operations decided when the window ended, the engine has metered the queues for too long, and the
/// protocol has measured for too long. The window is known now, so this repeats the run with it.
fn meter_final_window(plan: &Plan, job: &Job<'_>, report: &mut Report) -> Result<(), RunFailure> {
    let settings = &job.setup.settings;
    let Some(margins) = plan.window_margins().filter(|_| !settings.metered_periods.is_empty()) else { return Ok(()) };
    let has_window_metrics = report.metrics.iter().any(|(name, _)| follows_window(name));
    if margins.cool_down == 0 && !has_window_metrics {
        return Ok(());
    }
    let run = WindowedRun::new(plan, job.setup, &report.outcome);
    let [links, signatures, hosts] = run.loads();
    let has_queues = [links, signatures, hosts].iter().any(|load| !load.queues.is_empty());
    let are_loads_wrong = margins.cool_down > 0 && has_queues && run.periods != hosts.periods;
    if are_loads_wrong || has_window_metrics && run.periods != MeteredPeriod::union(&settings.metered_periods) {
        let mut setup = job.setup.clone();
        setup.settings.metered_periods = run.window.periods;
        let job = Job { setup: &setup, keep: ReportDetail::Metrics, ..job.clone() };
        let mut repeated = run_protocol(plan, || (plan.protocol.run)(&job))?;
        if are_loads_wrong {
            // Only the protocol has judged the repeated run.
            repeated.outcome.findings = take(&mut report.outcome.findings);
            report.outcome = repeated.outcome;
        }
        if has_window_metrics {
            report.metrics = repeated.metrics;
        }
    }
    Ok(())
}

/// Runs a job, and judges the protocol's own checks and those that the scenario expects.
fn run_with_checks(
    plan: &Plan,
    job: &Job<'_>,
    pause: Pause,
    run: impl FnOnce(&Job<'_>) -> Result<Report, JobError>,
) -> Result<Report, RunFailure> {
    let mut setup = job.setup.clone();
    setup.settings.pause = pause;
    let mut report = run_protocol(plan, || run(&Job { setup: &setup, ..job.clone() }))?;
    expected_checks::judge(plan, job, &mut report);
    cut_short::judge(&mut report);
    // Reports name the harm before the message that led to it.
    report.checks.compact_sort_by_key(|check| [DURABLE_PROMISES, LEADER_ACTIONS].contains(&check.name));
    Ok(report)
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
            censored,
        } = self;
        RunReport { plan, seed, verdict, expectations, checks, metrics, slices, outcome, at_rest, evidence, history, censored }
    }

    /// If the plan draws, renders the report with the scenario that the seed has drawn.
    pub(crate) fn as_drawn<T>(&self, render: impl FnOnce(&RunReport<'_>) -> T) -> Option<T> {
        self.plan.differs_by_seed().then(|| render(&self.clone().with_plan(&self.plan.for_seed(self.seed))))
    }

    /// The results of the checks as data, in the order of [`RunReport::checks`].
    pub fn findings(&self) -> impl Iterator<Item = Finding> {
        self.checks.iter().map(|check| finding_of(check, &self.outcome))
    }

    /// Combines the verdicts on the checks with those on the expectations.
    fn combined_verdict(&self, expectation_statuses: impl Iterator<Item = VerdictStatus>) -> VerdictStatus {
        combine_statuses(expectation_statuses.chain(self.own_checks().map(|check| status_of_check(&check.verdict))))
    }

    /// The checks of this run, without the one that judges all runs together.
    fn own_checks(&self) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(|check| check.name != TESTED)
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
        let checks = self.checks.iter().filter_map(|check| match &check.verdict {
            Verdict::Violation(evidence) => Some((check.name.to_string(), evidence.clone())),
            _ => None,
        });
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
        let checks = self.own_checks().filter(|check| !has_only_rate_expectations(expectations, check.name));
        combine_statuses(claims.map(|claim| claim.judge_run(self)).chain(checks.map(|check| status_of_check(&check.verdict))))
    }
}

impl RunResults for RunReport<'_> {
    fn metric(&self, name: &str) -> Option<f64> {
        find_metric(&self.metrics, &self.slices, name)
    }

    fn check(&self, name: &str) -> Option<&Verdict> {
        self.checks.iter().find(|check| check.name == name).map(|check| &check.verdict)
    }

    fn known_findings(&self) -> &[Finding] {
        &self.outcome.findings
    }

    fn censoring(&self, metric: &str) -> Option<Censoring> {
        find_censoring(&self.censored, metric)
    }

    fn latencies(&self) -> Cow<'_, Latencies> {
        let all = latencies(self.whole());
        if self.plan.window_margins().is_none() {
            return Cow::Owned(all);
        }
        let plan = self.plan.for_seed(self.seed);
        let setup = plan.setup(self.seed);
        let window = WindowedRun::new(&plan, &setup, &self.outcome);
        Cow::Owned(all.with_window(self.operation_times(Some(&window), None).into_latencies()))
    }
}

/// The latencies of the operations of a run.
pub fn latencies(outcome: &Outcome) -> Latencies {
    ranking::OperationTimes::of(outcome, (0..outcome.operations.len() as u32).map(quorate_engine::OpId)).into_latencies()
}

/// Whether an expectation refers to the check.
fn has_expectation_on(plan: &Plan, check: &str) -> bool {
    plan.expectations.iter().any(|expectation| expectation.claim.check() == Some(check))
}

/// Maps a check's verdict to a status. A check that does not apply to the run (`NotJudged`) counts as held.
pub fn status_of_check(verdict: &Verdict) -> VerdictStatus {
    match verdict {
        Verdict::Ok => VerdictStatus::Held,
        Verdict::Violation(_) => VerdictStatus::Failed,
        Verdict::Unknown(_) => VerdictStatus::Undecided,
        Verdict::NotJudged(_) => VerdictStatus::Held,
    }
}

/// Returns the worst of the statuses, or `Held` if there are none.
fn combine_statuses(statuses: impl Iterator<Item = VerdictStatus>) -> VerdictStatus {
    statuses.max().unwrap_or(VerdictStatus::Held)
}
