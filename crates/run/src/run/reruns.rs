//! Tells a violation of liveness from a protocol that is still at work.
//!
//! A check such as `converges` or `termination` looks at the end of a run. So this module lets the run go on for ever longer quiet
//! periods, in which no client starts an operation, until the check holds or nothing changes. The method needs no knowledge of the
//! protocol or of the check. With such periods, [`lasting_faults`] tells likewise whether faults prevented progress.
//!
//! The constants below set the length of the quiet period. A round is the protocol's `interval`, or else 1 s. The longest timer
//! is chosen among those armed at the end of the run, and the durations that the scenario sets in options.

mod lasting_faults;
mod stranded;

use super::continuation::{Continuation, work};
use super::{answered, has_expectation_on, rest};
pub(super) use lasting_faults::excuse_violations_that_await_repairs;
use quorate_check::Verdict;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::setup::RestLimits;
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::workload::{LoadModel, RequestTrace};
use quorate_harness::check_info::CheckKind;
use quorate_harness::job::{Job, Report};
use quorate_harness::judge::{Finding, NOTHING_LEFT_OVER, Status, verdict_of};
use quorate_harness::options::{OptionValue, Values};
use quorate_scenario::expect::checks::ANSWERED;
use quorate_scenario::metrics::analysis::operations::answered_operations;
use quorate_scenario::plan::Plan;

/// Each quiet period is this many times as long as the one before. A violation stands only after one that is as long as the run.
pub(super) const GROWTH: u64 = 4;
/// A run that may come to rest is first judged again after one part in so many of its duration.
const FIRST_QUIET_DIVISOR: u64 = GROWTH * GROWTH;
/// A violation stands only after a quiet period of this many rounds, because a short run may end before any timer fires.
pub(super) const QUIET_ROUNDS_MIN: u64 = 20;
/// Beyond [`QUIET_ROUNDS_MIN`], a quiet period lasts at most this many times as long as the run or its longest timer.
pub(super) const QUIET_DURATIONS_MAX: u64 = 256;
/// Beyond [`QUIET_ROUNDS_MIN`], a quiet period may take this many times the [`work`] of the run, or [`WORK_BUDGET_MIN`].
const WORK_FACTOR_MAX: u64 = 16;
const WORK_BUDGET_MIN: u64 = 1_000_000;
/// The same for a protocol in Python, whose events take far longer.
const SLOW_WORK_BUDGET_MIN: u64 = 20_000;

/// After a run with more [`work`] than this, the first longer run that still makes progress is the last.
const LARGE_WORK: u64 = 500_000;

/// A violation stands only after a quiet period this many times as long as the longest timer that is armed at the end of the run.
const TIMERS_AWAITED: u64 = 2;
/// The same for a timer that is longer than the run, or on links that lose messages. Nothing shows how often it has to fire, such as
/// once at each node of a ring.
const LONG_TIMERS_AWAITED: u64 = 16;

/// If the run `may_go_on`, and that decides its open checks, returns the longer run, which `run` then continues. Otherwise makes each
/// violation undecided that a longer run does not confirm.
pub(super) fn await_open_checks(
    job: &Job<'_>,
    report: &mut Report,
    run: &mut Continuation<'_>,
    may_go_on: bool,
) -> Option<Report> {
    let plan = run.plan;
    let open = if report.outcome.stopped == StopReason::Quiet { Vec::new() } else { open_checks(plan, job, report) };
    let mut may_rest = may_go_on
        && open.iter().any(Finding::is_refuted)
        && !has_disk_capacity(job)
        && !rest::is_overloaded(plan, job, &report.outcome);
    let (leftovers, others): (Vec<_>, Vec<_>) = open.into_iter().partition(is_leftover);
    let mut unconfirmed = Vec::new();
    for (mut suspects, is_awaited) in [(others, true), (leftovers, has_expectation_on(plan, NOTHING_LEFT_OVER.name))] {
        may_rest &= is_awaited;
        suspects.retain(|finding| may_rest || finding.status != Status::TooShort);
        if !suspects.iter().any(Finding::is_refuted) {
            continue;
        }
        let mut longer_run = if may_rest { run.split_off() } else { run.fork() };
        match try_longer_runs(&mut longer_run, report, suspects, &mut is_unsettled, may_rest) {
            Waited::AtRest(later) => {
                *run = longer_run;
                return Some(*later);
            }
            Waited::Unconfirmed(findings) => unconfirmed.extend(findings),
        }
        may_rest = false;
    }
    for (mut finding, remedy) in unconfirmed.into_iter().filter(|(finding, _)| finding.status != Status::TooShort) {
        if finding.status == Status::Undecided {
            finding.evidence = std::mem::take(&mut finding.reason);
        }
        report.overrule(finding.check, finding.because(Status::TooShort, remedy));
    }
    lasting_faults::withdraw_hindered_violations(job, report, run);
    None
}

/// The result of longer runs.
enum Waited {
    AtRest(Box<Report>),
    /// The suspects that they do not confirm, each with the way to decide it.
    Unconfirmed(Vec<(Finding, String)>),
}

impl Waited {
    fn unconfirmed(self) -> Vec<(Finding, String)> {
        match self {
            Waited::AtRest(_) => unreachable!("only a run that may come to rest does so"),
            Waited::Unconfirmed(findings) => findings,
        }
    }
}

/// A node may work on a leftover for many timeouts, with nothing to show but its records. So it needs more patience than the others.
fn is_leftover(finding: &Finding) -> bool {
    finding.check == NOTHING_LEFT_OVER.name
}

fn is_unsettled(later: &Finding, _: &Outcome) -> bool {
    !matches!(later.status, Status::Held | Status::NothingSeen)
}

/// The checks that do not hold, but might if the run went on.
fn open_checks(plan: &Plan, job: &Job<'_>, report: &Report) -> Vec<Finding> {
    let outcome = &report.outcome;
    if outcome.cut_short.is_some() {
        return Vec::new();
    }
    let is_final = |finding: &Finding| {
        is_of_safety(outcome, finding) || finding.check == ANSWERED.name && answered::has_timeout_expired(job, outcome)
    };
    // The checks of programs judge only reads that came late enough.
    let open = report.checks.iter().filter(|finding| finding.is_refuted() || finding.status == Status::Undecided);
    open.filter(|finding| !plan.protocol.is_opaque && !is_final(finding)).cloned().collect()
}

fn is_of_safety(outcome: &Outcome, finding: &Finding) -> bool {
    finding.kind == CheckKind::Safety || outcome.violations.iter().any(|violation| violation.broken.property == finding.check)
}

/// Whether the check is violated, and would be in every longer run.
pub(super) fn is_final_violation(report: &Report, check: &str) -> bool {
    report.checks.of(check).is_some_and(|finding| finding.is_refuted() && is_of_safety(&report.outcome, finding))
}

/// Whether a longer run has a violation that no later event undoes, and that the run before it lacks.
pub(super) fn has_new_final_violation(earlier: &Report, later: &Report) -> bool {
    later.checks.iter().any(|finding| is_final_violation(later, finding.check) && !is_final_violation(earlier, finding.check))
}

/// Whether a longer run has decided all the checks that were `awaited`, or has failed for good.
fn is_at_rest(awaited: &[Finding], earlier: &Report, later: &Report) -> bool {
    let is_decided = |finding: &Finding| {
        later.finding(finding.check).is_some_and(|now| match finding.status {
            Status::TooShort => now.status != Status::TooShort,
            _ => !is_unsettled(&now, &later.outcome),
        })
    };
    awaited.iter().all(is_decided) || has_new_final_violation(earlier, later)
}

/// Lets `run` go on while a suspect of `report` is refuted. `is_flawed` judges a check in a longer run.
fn try_longer_runs(
    run: &mut Continuation<'_>,
    report: &Report,
    mut suspects: Vec<Finding>,
    is_flawed: &mut dyn FnMut(&Finding, &Outcome) -> bool,
    may_rest: bool,
) -> Waited {
    let (plan, outcome, job) = (run.plan, &report.outcome, &run.job());
    let (duration, round, proviso) = (job.setup.duration, job.setup.round, disk_proviso(job));
    let work_budget = work_budget(plan, outcome);
    let timer = longest_timer(plan, job, outcome);
    let loses_messages = job.setup.network.links.iter().any(|link| !link.loss.is_never())
        || outcome.faults().obstacle_among(&[Impairment::Degraded]).is_some();
    let is_patient = suspects.iter().all(is_leftover);
    let timers_awaited = if timer > duration || loses_messages || is_patient { LONG_TIMERS_AWAITED } else { TIMERS_AWAITED };
    let mut previous = (Progress::of(outcome, is_patient), suspects.iter().map(verdict_of).collect::<Vec<Verdict>>());
    let awaited = Vec::from_iter(suspects.iter().filter(|finding| finding.is_refuted()).cloned());
    let start = run.end().max(Time(duration));
    // A class must start again for each period.
    let has_short_periods = may_rest && !plan.protocol.has_outside_code;
    let mut divisor = if has_short_periods { FIRST_QUIET_DIVISOR } else { 1 };
    let (mut quiet, mut unconfirmed) = (duration, Vec::new());
    let mut awaits_work = may_rest && !outcome.open_work.is_empty();
    run.lift_disk_capacity();
    while suspects.iter().any(Finding::is_refuted) {
        let until = Time(start.0.saturating_add(quiet / divisor));
        let limits = awaits_work.then_some(RestLimits { patience: Nanos::MAX, event_count_max: u64::MAX });
        let Some(longer) = run.extend(until, limits) else { break };
        if may_rest && is_at_rest(&awaited, report, &longer) {
            return Waited::AtRest(Box::new(longer));
        }
        if longer.outcome.cut_short.is_some() {
            break;
        }
        if awaits_work && longer.outcome.open_work.is_empty() {
            awaits_work = false;
            continue;
        }
        if divisor > 1 {
            divisor /= GROWTH;
            continue;
        }
        let settings = settings_for_longer_run(plan, outcome, until.since(Time(duration))) + proviso;
        let with_settings = |finding: &Finding, remedy: String| {
            let mut finding = finding.clone();
            finding.needs_quiet_clients = has_busy_clients(plan);
            (finding, remedy)
        };
        let later = |finding: &Finding| longer.finding(finding.check);
        let is_cured = |finding: &mut Finding| later(finding).is_some_and(|later| !is_flawed(&later, &longer.outcome));
        let cured = suspects.extract_if(.., is_cured);
        unconfirmed.extend(cured.map(|finding| with_settings(&finding, format!("{} holds with {settings}", finding.check))));
        let current = (
            Progress::of(&longer.outcome, is_patient),
            suspects.iter().filter_map(later).map(|later| verdict_of(&later)).collect(),
        );
        let has_backlog = current.0 != previous.0 || longest_wait(&longer.outcome) > quiet / (2 * GROWTH);
        let has_waited = quiet >= round.saturating_mul(QUIET_ROUNDS_MIN);
        // On an ordered link, one late message holds back all that follow.
        let has_backlog = has_backlog || longer.outcome.ledger.delays().quantile(1.0) > Some(quiet / 2);
        let has_awaited_timer = quiet >= timer.saturating_mul(timers_awaited);
        if longer.outcome.stopped == StopReason::Quiet || has_waited && has_awaited_timer && !has_backlog && current == previous {
            break;
        }
        let next_work = work(&longer.outcome).saturating_sub(work(outcome)).saturating_mul(GROWTH);
        let is_affordable = next_work <= work_budget && quiet < duration.max(timer).saturating_mul(QUIET_DURATIONS_MAX);
        if has_waited && quiet > duration && !is_affordable || has_backlog && work(outcome) > LARGE_WORK {
            for finding in suspects.into_iter().filter(Finding::is_refuted) {
                // A scenario may turn a timer off by making it long, and still expect the check.
                if quiet < timer && !has_expectation_on(plan, finding.check) {
                    let timer = format_duration(timer);
                    unconfirmed
                        .push((finding, format!("the protocol has a timer of {timer}; raise the duration well beyond it")));
                } else if has_backlog {
                    let remedy = format!("a backlog remains even with {settings}; lower the load, or raise the duration further");
                    unconfirmed.push(with_settings(&finding, remedy));
                }
            }
            break;
        }
        (previous, quiet) = (current, quiet.saturating_mul(GROWTH));
    }
    Waited::Unconfirmed(unconfirmed)
}

/// The [`work`] that one quiet period may take.
pub(super) fn work_budget(plan: &Plan, outcome: &Outcome) -> u64 {
    let budget_min = if plan.protocol.has_outside_code { SLOW_WORK_BUDGET_MIN } else { WORK_BUDGET_MIN };
    work(outcome).saturating_mul(WORK_FACTOR_MAX).max(budget_min)
}

/// The longest of the timers that are armed at the end, and of the durations that the scenario gives to the protocol's options. A
/// protocol that keeps many deadlines arms only the next.
pub fn longest_timer(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Nanos {
    let defaults = Values::defaults(plan.protocol.options);
    let chosen = job.options.iter().filter(|(name, value)| defaults.get(name).as_ref() != Some(value));
    let durations = chosen.filter_map(|(_, value)| match value {
        OptionValue::Duration(duration) => Some(duration),
        OptionValue::Distribution(duration) => Some(duration.distribution().quantile(0.5) as Nanos),
        _ => None,
    });
    durations.chain(outcome.last_timer.map(|due| due.since(outcome.ended))).max().unwrap_or(0)
}

fn has_disk_capacity(job: &Job<'_>) -> bool {
    job.setup.disks.iter().any(|disks| disks.capacity_bytes.is_some())
}

fn disk_proviso(job: &Job<'_>) -> &'static str {
    if has_disk_capacity(job) { ", if disks.capacity suffices" } else { "" }
}

/// Lists the settings that add a quiet period to the scenario and leave the rest of the run as it was, as `--set` takes them.
pub(super) fn settings_for_longer_run(plan: &Plan, outcome: &Outcome, quiet: Nanos) -> String {
    let duration = plan.duration.saturating_add(quiet);
    let mut settings = vec![format!("duration={}", format_duration(duration))];
    settings.extend(settings_that_stop_clients(plan));
    settings.extend(plan.nemesis.iter().map(|nemesis| format!("nemesis.quiet={}", format_duration(duration - nemesis.until.0))));
    settings.extend((outcome.stopped == StopReason::Converged).then(|| "until=duration".to_string()));
    settings.join(", ")
}

/// Whether some clients send until the run ends, however long it is.
pub(super) fn has_busy_clients(plan: &Plan) -> bool {
    settings_that_stop_clients(plan).next().is_some()
}

/// The settings that keep clients from sending for longer if the run is.
pub(super) fn settings_that_stop_clients(plan: &Plan) -> impl Iterator<Item = String> {
    let populations = plan.populations.iter().map(|entry| &entry.population).enumerate();
    populations
        .filter(|(_, population)| {
            let ends_by_itself = |trace: &RequestTrace| !trace.times.is_empty() && plan.rows_due(population) == trace.times.len();
            population.until.0 >= plan.duration
                && !matches!(population.load_model, LoadModel::Listed { .. })
                && !plan.request_trace(population).is_some_and(ends_by_itself)
        })
        .map(|(index, _)| format!("workload.clients[{index}].until={}", format_duration(plan.duration)))
}

/// Counts that grow while a protocol works off a backlog, and that stand still in a livelock or after a lasting divergence.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Progress {
    answered_count: usize,
    update_count: usize,
    copy_count: u64,
    forced_write_count: u64,
}

impl Progress {
    fn of(outcome: &Outcome, counts_writes: bool) -> Progress {
        let updates = &outcome.convergence.updates;
        Progress {
            answered_count: answered_operations(outcome).count(),
            update_count: updates.len(),
            copy_count: updates.iter().map(|update| u64::from(update.holders)).sum(),
            forced_write_count: if counts_writes { outcome.ledger.forced_writes } else { 0 },
        }
    }
}

/// The longest time that anything queued at a host, a link or a disk.
pub(super) fn longest_wait(outcome: &Outcome) -> Nanos {
    outcome.host_waits.longest.max(outcome.link_waits.longest).max(outcome.disk_waits.longest)
}
