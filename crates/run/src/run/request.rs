//! Takes one seed from its plan to its measured report: simulates it, lets it go on, judges its checks and computes its values.

use super::continuation::{Continuation, pause_of};
use super::event_measures::EventMeasures;
use super::horizons::{self, Outcomes};
use super::measure::FinishedRun;
use super::reruns::GROWTH;
use super::wanted::WantedMetrics;
use super::{RunFailure, RunReport, Verify, cut_short, expected_checks, has_expectation_on, idle, parts, rest};
use quorate_check::history::History;
use quorate_engine::collections::CompactSort;
use quorate_engine::headlines::Headlines;
use quorate_engine::meter::MeteredPeriod;
use quorate_engine::panics::NO_PANICS;
use quorate_engine::setup::Pause;
use quorate_engine::{Time, Wire};
use quorate_harness::job::{Job, JobError, Report, ReportDetail};
use quorate_harness::judge::measuring::unjudged;
use quorate_scenario::expect::checks::{SHARED, has_hung};
use quorate_scenario::expect::{MetricRef, VerdictStatus};
use quorate_scenario::launch::run_protocol;
use quorate_scenario::metrics::{self, LatencyScope};
use quorate_scenario::monitoring::{SampledRun, alert_metric_values, sampled_metric_values};
use quorate_scenario::plan::Plan;
use std::borrow::Cow;

/// Runs one seed and computes its metrics, but does not judge expectations. `run` is the protocol's entry point. `idle_run`
/// is the continuation of a similar run, which spares this one its own.
pub(super) fn measure_run<'p>(
    plan: &'p Plan,
    seed: u64,
    verify: Verify,
    detail: ReportDetail,
    wanted: &WantedMetrics,
    idle_run: Option<&Headlines>,
    mut run: impl FnMut(&Job<'_>) -> Result<Report, JobError>,
) -> Result<RunReport<'p>, RunFailure> {
    let mut request = RunRequest { seed, verify, detail, wanted, idle_run, end_min: Time::ZERO };
    let (mut report, may_wait) = measure_request(plan, request, &mut run)?;
    // Only the metrics show which waits are open. That is rare, so the run starts again for them.
    let Some(mut waits) = report.open_waits().filter(|_| may_wait) else { return Ok(report) };
    let (rest, quiet_max) = (report.whole().end(), waits.quiet_max);
    let mut quiet = waits.quiet.min(quiet_max);
    loop {
        drop(report);
        // A run contains only the events before its end.
        request.end_min = Time(rest.0.saturating_add(quiet).saturating_add(1));
        report = measure_request(plan, request, &mut run)?.0;
        match report.open_waits() {
            Some(later) if quiet < quiet_max && later.lows != waits.lows => waits = later,
            _ => return Ok(report),
        }
        quiet = quiet.saturating_mul(GROWTH).min(quiet_max);
    }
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

/// Also says whether the run may go on for a wait that is open.
fn measure_request<'p>(
    plan: &'p Plan,
    RunRequest { seed, verify, detail, wanted, idle_run, end_min }: RunRequest<'_>,
    run: &mut dyn FnMut(&Job<'_>) -> Result<Report, JobError>,
) -> Result<(RunReport<'p>, bool), RunFailure> {
    let mut setup = plan.setup(seed);
    let measures_verified = plan.slices.iter().any(|slice| slice.check() == Some("verified"));
    setup.verify = verify == Verify::Always || measures_verified || has_expectation_on(plan, "verified");
    let events = EventMeasures::of(plan);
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
    if !has_hung(&report.checks) {
        meter_final_window(plan, &job, &mut report)?;
    }
    let mut whole = rest::complete(&job, report, &mut continuation, end_min);
    withdraw_checks_if_off(&job, &mut whole.report);
    let whole_setup = match whole.at_duration {
        Some(_) => Cow::Owned(horizons::setup_until(&setup, whole.report.outcome.end())),
        None => Cow::Borrowed(&setup),
    };
    let whole_job = Job { setup: &whole_setup, ..job.clone() };
    let has_hung = has_hung(&whole.report.checks);
    if !has_hung {
        expected_checks::judge_by_repeating(plan, &whole_job, &mut whole);
    }
    let measure_check = |metric: &MetricRef| expected_checks::measure(&whole_job, &mut whole, &continuation, metric.check()?);
    let of_checks = Vec::from_iter(plan.slices.iter().map(measure_check));
    let (rest_time, may_wait) = (whole.rest_time, whole.may_wait && !has_hung);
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
    let of_parts = parts::reported(plan, &report.metrics);
    let sampled = SampledRun { plan, outcome: &report.outcome, checks: &report.checks };
    report.metrics.extend(alert_metric_values(sampled).into_iter().chain(sampled_metric_values(sampled)));
    let finished =
        FinishedRun { outcomes, seed, setup: &setup, reported: &report.metrics, rest_time, events: &events, of_checks };
    let (mut row, circumstances) = finished.measure(report.checks, wanted);
    row.slices.extend(of_parts);
    let run = RunReport {
        plan,
        seed,
        verdict: VerdictStatus::Held,
        expectations: Vec::new(),
        checks: row.checks,
        metrics: row.metrics,
        slices: row.slices,
        outcome: report.outcome,
        at_rest,
        evidence: report.evidence,
        history,
        notes: row.notes,
        circumstances,
    };
    Ok((run, may_wait))
}

/// Commands repeat a run with further expectations and measures, which do not change its events.
pub(super) fn id_of_scenario(plan: &Plan) -> u64 {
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
    let withdrawn: Vec<&str> = report.checks.iter().map(|finding| finding.check).filter(|check| !is_seen(check)).collect();
    for check in withdrawn {
        report.overrule(check, unjudged.clone());
    }
}

/// If a population's limit of operations decided when the window ended, the engine has metered the queues for too long, and the
/// protocol has measured for too long. The window is known now, so this repeats the run with it.
fn meter_final_window(plan: &Plan, job: &Job<'_>, report: &mut Report) -> Result<(), RunFailure> {
    let settings = &job.setup.settings;
    let Some(margins) = plan.window_margins().filter(|_| !settings.metered_periods.is_empty()) else { return Ok(()) };
    let is_in_window =
        |name| metrics::find(plan.protocol.0, name).is_some_and(|metric| metric.meaning.scope == LatencyScope::Window);
    let has_window_metrics = report.metrics.iter().any(|(name, _)| is_in_window(name));
    if margins.cool_down == 0 && !has_window_metrics {
        return Ok(());
    }
    let run = plan.windowed(job.setup, &report.outcome);
    let [links, signatures, hosts] = run.loads();
    let has_queues = [links, signatures, hosts].iter().any(|load| !load.queues.is_empty());
    let are_loads_wrong = margins.cool_down > 0 && has_queues && run.periods != hosts.periods;
    if are_loads_wrong || has_window_metrics && run.periods != MeteredPeriod::union(&settings.metered_periods) {
        let mut setup = job.setup.clone();
        setup.settings.metered_periods = run.window.periods;
        let job = Job { setup: &setup, keep: ReportDetail::Metrics, ..job.clone() };
        let repeated = run_protocol(plan, || (plan.protocol.run)(&job))?;
        if are_loads_wrong {
            report.outcome = repeated.outcome;
        }
        if has_window_metrics {
            report.metrics = repeated.metrics;
        }
    }
    Ok(())
}

/// Runs a job, and judges the protocol's own checks and those that the scenario expects.
pub(super) fn run_with_checks(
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
    report.checks.declare(plan.protocol.all_checks().chain(&SHARED));
    report.checks.compact_sort_by_key(|finding| finding.kind.rank());
    Ok(report)
}
