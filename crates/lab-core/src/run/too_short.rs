//! Tells a violation of liveness from a run that ended too soon.
//!
//! A check such as `converges` or `termination` looks at the end of a run, where a correct protocol may still be at work. A run is
//! a prefix of every longer run with the same seed, so this module repeats the run with a quiet period at its end, in which no
//! client starts an operation. If the check holds then, the original run was too short to decide it. The method needs no knowledge
//! of the protocol or of the check.

use super::{answered, answered_operations, run_with_checks};
use crate::expect::RunResults;
use crate::plan::Plan;
use quorate_check::Verdict;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::setup::{Setup, StopCondition};
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::workload::LoadModel;
use quorate_harness::judge::{LINEARIZABLE, READS_WERE_WRITTEN, SESSION_GUARANTEES, STRICT_SERIALIZABLE};
use quorate_harness::registry::{Check, CheckInfo, Job, Report, ReportDetail};
use quorate_harness::run::{CONVERGES, DIGESTS_MATCH_STATES};

/// No later event undoes a violation of these checks.
const SAFETY_CHECKS: [CheckInfo; 5] =
    [LINEARIZABLE, SESSION_GUARANTEES, STRICT_SERIALIZABLE, READS_WERE_WRITTEN, DIGESTS_MATCH_STATES];

/// The first quiet period is as long as the run, and each further one is this many times as long as the one before.
const GROWTH: u64 = 4;
/// A violation stands only after a quiet period of this many rounds, because a short run may end before any timer fires.
const QUIET_ROUNDS_MIN: u64 = 20;
/// Beyond [`QUIET_ROUNDS_MIN`], a quiet period lasts at most this many times as long as the run.
const QUIET_DURATIONS_MAX: u64 = 256;
/// Beyond [`QUIET_ROUNDS_MIN`], a quiet period may take this many times the [`work`] of the run, or [`WORK_BUDGET_MIN`].
const WORK_FACTOR_MAX: u64 = 16;
const WORK_BUDGET_MIN: u64 = 1_000_000;

const REASON_PREFIX: &str = "the run is too short";
const CLIENTS_KEY: &str = "workload.clients";

/// Whether a check is undecided because the run ended too soon.
pub(crate) fn is_too_short(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Unknown(reason) if reason.starts_with(REASON_PREFIX))
}

/// If a metric describes the replicas' agreement at the end, but they were still converging because clients sent until then,
/// returns the reason why a bound on the metric is undecided.
pub(crate) fn premature_metric_reason<'r>(metric: &str, run: &'r impl RunResults) -> Option<&'r str> {
    let describes_end = metric.starts_with("convergence.") || ["messages.to_convergence", "updates.lost"].contains(&metric);
    let verdict = describes_end.then(|| run.check(CONVERGES.name)).flatten().filter(|verdict| is_too_short(verdict))?;
    verdict.evidence().lines().next().filter(|remedy| remedy.contains(CLIENTS_KEY))
}

/// The verdict for a run that ended too soon. `remedy` names the keys to change, and `state` describes the end of the run.
pub(super) fn verdict(remedy: &str, state: &str) -> Verdict {
    Verdict::Unknown(format!("{REASON_PREFIX}: {remedy}\nwhen it ended: {state}"))
}

/// Makes each violation undecided that a longer run does not confirm. Undecided checks that hold in that run get the same advice.
pub(super) fn withdraw_premature_violations(plan: &Plan, job: &Job<'_>, report: &mut Report) {
    // The checks of programs judge only reads that came late enough.
    if plan.is_hosted() {
        return;
    }
    let Report { outcome, checks, .. } = report;
    let mut suspects: Vec<&mut Check> = checks.iter_mut().filter(|check| may_hold_later(check, job, outcome)).collect();
    let (duration, mut quiet) = (job.setup.duration, job.setup.duration);
    let work_budget = work(outcome).saturating_mul(WORK_FACTOR_MAX).max(WORK_BUDGET_MIN);
    let mut previous: Option<(Progress, Vec<Verdict>)> = None;
    while suspects.iter().any(|check| is_violated(check)) {
        let Some(longer) = run_longer(plan, job, quiet) else { return };
        let settings = settings_for_longer_run(plan, outcome, quiet);
        let later_verdict = |name: &str| longer.checks.iter().find(|check| check.name == name).map(|check| &check.verdict);
        suspects.retain_mut(|check| {
            if later_verdict(check.name) == Some(&Verdict::Ok) {
                check.verdict = verdict(&format!("{} holds with {settings}", check.name), check.verdict.evidence());
            }
            !is_too_short(&check.verdict)
        });

        let progress = Progress::of(&longer.outcome);
        let verdicts: Vec<Verdict> = suspects.iter().filter_map(|check| later_verdict(check.name).cloned()).collect();
        let is_first_attempt = previous.is_none();
        let (earlier_progress, earlier_verdicts) = previous
            .replace((progress, verdicts.clone()))
            .unwrap_or_else(|| (Progress::of(outcome), suspects.iter().map(|check| check.verdict.clone()).collect()));
        let has_backlog = progress != earlier_progress || longest_wait(&longer.outcome) > quiet / (2 * GROWTH);
        let has_waited = quiet >= job.setup.round.saturating_mul(QUIET_ROUNDS_MIN);
        if longer.outcome.stopped == StopReason::Quiet || has_waited && !has_backlog && verdicts == earlier_verdicts {
            return;
        }
        let next_work = work(&longer.outcome).saturating_sub(work(outcome)).saturating_mul(GROWTH);
        let is_affordable = next_work <= work_budget && quiet < duration.saturating_mul(QUIET_DURATIONS_MAX);
        if has_waited && !is_first_attempt && !is_affordable {
            let remedy = format!("a backlog remains even with {settings}; lower the load, or raise the duration further");
            for check in suspects.into_iter().filter(|check| has_backlog && is_violated(check)) {
                check.verdict = verdict(&remedy, check.verdict.evidence());
            }
            return;
        }
        quiet = quiet.saturating_mul(GROWTH);
    }
}

fn is_violated(check: &Check) -> bool {
    matches!(check.verdict, Verdict::Violation(_))
}

/// Whether the check is violated or undecided, but might hold if the run went on.
fn may_hold_later(check: &Check, job: &Job<'_>, outcome: &Outcome) -> bool {
    let is_final = || {
        outcome.stopped == StopReason::Quiet
            || SAFETY_CHECKS.iter().any(|safety| safety.name == check.name)
            || outcome.violations.iter().any(|violation| violation.broken.property == check.name)
            || check.name == answered::ANSWERED.name && answered::has_timeout_expired(job, outcome)
    };
    matches!(check.verdict, Verdict::Violation(_) | Verdict::Unknown(_)) && !is_too_short(&check.verdict) && !is_final()
}

/// Repeats the run with a quiet period at its end. Returns `None` if that run cannot be completed.
fn run_longer(plan: &Plan, job: &Job<'_>, quiet: Nanos) -> Option<Report> {
    let duration = job.setup.duration.checked_add(quiet).filter(|duration| *duration < Nanos::MAX / 2)?;
    let mut setup = Setup { duration, until: StopCondition::Duration, verify: false, ..job.setup.clone() };
    for population in &mut setup.populations {
        population.until = population.until.min(Time(job.setup.duration));
    }
    run_with_checks(plan, &Job { setup: &setup, keep: ReportDetail::Metrics, ..job.clone() }, plan.protocol.run).ok()
}

/// Lists the settings that add a quiet period to the scenario and leave the rest of the run as it was, as `--set` takes them.
pub(super) fn settings_for_longer_run(plan: &Plan, outcome: &Outcome, quiet: Nanos) -> String {
    let duration = plan.duration.saturating_add(quiet);
    let mut settings = vec![format!("duration={}", format_duration(duration))];
    for (index, entry) in plan.populations.iter().enumerate() {
        let population = &entry.population;
        if population.until.0 >= plan.duration && !matches!(population.load_model, LoadModel::Listed { .. }) {
            settings.push(format!("{CLIENTS_KEY}[{index}].until={}", format_duration(plan.duration)));
        }
    }
    settings.extend(plan.nemesis.iter().map(|nemesis| format!("nemesis.quiet={}", format_duration(duration - nemesis.until.0))));
    settings.extend((outcome.stopped == StopReason::Converged).then(|| "until=duration".to_string()));
    settings.join(", ")
}

/// Counts that grow while a protocol works off a backlog, and that stand still in a livelock or after a lasting divergence.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Progress {
    answered_count: usize,
    update_count: usize,
    copy_count: u64,
}

impl Progress {
    fn of(outcome: &Outcome) -> Progress {
        let updates = &outcome.convergence.updates;
        Progress {
            answered_count: answered_operations(outcome).count(),
            update_count: updates.len(),
            copy_count: updates.iter().map(|update| u64::from(update.holders)).sum(),
        }
    }
}

/// The longest time that anything queued at a host, a link or a disk.
fn longest_wait(outcome: &Outcome) -> Nanos {
    outcome.host_waits.longest.max(outcome.link_waits.longest).max(outcome.disk_waits.longest)
}

/// A measure of the time and memory that a run took. Messages count too, because an overloaded run queues most of them.
fn work(outcome: &Outcome) -> u64 {
    outcome.events + outcome.ledger.between_replicas().sent
}
