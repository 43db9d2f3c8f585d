//! Lets a run finish what it began before its duration: its operations, its updates and its checks of liveness. See "The end of a run"
//! in `docs/expectations.md`.

use super::continuation::{Continuation, work};
use super::notes::Ending;
use super::reruns::{self, GROWTH, QUIET_DURATIONS_MAX, QUIET_ROUNDS_MIN, longest_timer, longest_wait};
use super::{expected_checks, leftovers};
use quorate_engine::outcome::{OperationOutcome, Outcome, StopReason};
use quorate_engine::setup::RestLimits;
use quorate_engine::time::{Nanos, Time};
use quorate_harness::hosted::REAL_TIME;
use quorate_harness::job::{Job, Report};
use quorate_harness::judge::Status;
use quorate_harness::options::OptionValue;
use quorate_scenario::expect::checks::has_hung;
use quorate_scenario::plan::Plan;

/// The run waits for progress this many times as long as anything has taken or may take,
const PATIENCE_FACTOR: u64 = 2;
/// and for at least one part in so many of its duration.
const PATIENCE_DIVISOR: u64 = 4;
/// All attempts of an operation count as taking at most so many durations.
const RETRY_DURATIONS_MAX: u64 = 2;
/// The open operations and updates may take as many events as the run took [`work`], or this many.
const EVENT_BUDGET_MIN: u64 = 100_000;
/// The same for a protocol in Python, whose events take far longer.
const SLOW_EVENT_BUDGET_MIN: u64 = 20_000;
/// A check may be open again when the run has gone on for another. It goes on for checks at most so often.
const PASSES_MAX: usize = 3;

/// A run that has gone on as far as it had to.
pub(super) struct WholeRun {
    pub(super) report: Report,
    /// `None` if the run has not gone on.
    pub(super) at_duration: Option<Report>,
    /// The time from the duration to the rest. `None` if the run has not come to rest.
    pub(super) rest_time: Option<Nanos>,
    /// Whether further time could end a wait that is open, and would count.
    pub(super) may_wait: bool,
}

/// `report` is that of the job, and `run` continues it. If it may go on at all, it does at least until `end_min`.
pub(super) fn complete(job: &Job<'_>, report: Report, run: &mut Continuation<'_>, end_min: Time) -> WholeRun {
    let mut whole = WholeRun { report, at_duration: None, rest_time: Some(0), may_wait: false };
    let mut may_go_on = whole.finish_work(job, run);
    if may_go_on {
        whole.finish_acknowledged_updates(job, run);
    }
    let is_program_busy = is_program_busy(run.plan, job, &whole.report.outcome);
    if (may_go_on || is_program_busy) && end_min > whole.report.outcome.end() {
        whole.wait_until(end_min.max(run.end()), run);
    }
    for pass in 0.. {
        may_go_on &= pass < PASSES_MAX;
        let Some(later) = judge_liveness(job, &mut whole.report, run, may_go_on) else { break };
        whole.rest_time = Some(later.outcome.end().since(Time(job.setup.duration)));
        whole.advance_to(later);
    }
    let has_open_check = whole.report.checks.iter().any(|finding| finding.status == Status::TooShort);
    if has_open_check {
        whole.rest_time = None;
    }
    whole.may_wait = if run.plan.protocol.is_opaque { is_program_busy } else { whole.rest_time.is_some() };
    whole
}

/// A program has to start again in order to go on, so it does that only for a bound on the operations that are in flight. In real time,
/// that would be another run.
fn is_program_busy(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> bool {
    let is_in_flight = |operation: &OperationOutcome| operation.invoked().is_some() && operation.ended().is_none();
    let is_repeatable = plan.protocol.is_opaque && plan.options.get(REAL_TIME) != Some(OptionValue::Flag(true));
    is_repeatable && outcome.operations.iter().any(is_in_flight) && !is_overloaded(plan, job, outcome)
}

/// Reviews the checks that a later event could change. If the run `may_go_on`, and going on decides them, returns that longer run.
fn judge_liveness(job: &Job<'_>, report: &mut Report, run: &mut Continuation<'_>, may_go_on: bool) -> Option<Report> {
    let plan = run.plan;
    expected_checks::skip_pending_deadlines(plan, report);
    leftovers::require_rest(plan, job, report);
    if has_hung(&report.checks) || has_reached_final_check(job, &report.outcome) {
        return None;
    }
    reruns::excuse_violations_that_await_repairs(job, report, run);
    let later = reruns::await_open_checks(job, report, run, may_go_on);
    if later.is_none() {
        leftovers::require_confirmation(plan, report);
    }
    later
}

fn has_reached_final_check(job: &Job<'_>, outcome: &Outcome) -> bool {
    let is_final = |check| outcome.violations.iter().any(|violation| violation.broken.property == check);
    job.setup.settings.final_check.is_some_and(is_final)
}

impl WholeRun {
    pub(super) fn outcome_at_duration(&self) -> &Outcome {
        &self.at_duration.as_ref().unwrap_or(&self.report).outcome
    }

    fn advance_to(&mut self, later: Report) {
        let earlier = std::mem::replace(&mut self.report, later);
        self.at_duration.get_or_insert(earlier);
    }

    fn wait_until(&mut self, end: Time, run: &mut Continuation<'_>) {
        let Some(later) = run.extend(end, None) else { return };
        let progress = last_progress(&later.outcome).since(self.outcome_at_duration().end());
        self.rest_time = self.rest_time.map(|time| time.max(progress));
        self.advance_to(later);
    }

    /// An update may be acknowledged before any replica has it, as a commit is. No replica lags then, but the update is open.
    fn finish_acknowledged_updates(&mut self, job: &Job<'_>, run: &mut Continuation<'_>) {
        let outcome = &self.report.outcome;
        let open_count = spreading_count(outcome);
        if open_count == 0 || outcome.stopped != StopReason::Duration || !outcome.open_work.is_empty() {
            return;
        }
        let (start, patience) = (run.end(), longest_delay(run.plan, job, outcome).saturating_mul(PATIENCE_FACTOR));
        if start.since(last_progress(outcome)) >= patience {
            return;
        }
        let mut last = None;
        for divisor in [GROWTH * GROWTH * GROWTH, GROWTH * GROWTH, GROWTH, 1] {
            let Some(later) = run.extend(Time(start.0.saturating_add(patience / divisor)), None) else { break };
            if spreading_count(&last.insert(later).outcome) == 0 {
                break;
            }
        }
        let Some(later) = last.filter(|later| spreading_count(&later.outcome) < open_count) else { return };
        let rest = later.outcome.headlines.as_ref().map_or(later.outcome.end(), |headlines| headlines.rest_since());
        self.rest_time = Some(rest.max(start).since(self.outcome_at_duration().end()));
        self.advance_to(later);
    }

    /// Goes on until no operation or update is open, or none makes progress. Returns whether the run may go on for its checks too.
    fn finish_work(&mut self, job: &Job<'_>, run: &mut Continuation<'_>) -> bool {
        let (plan, outcome) = (run.plan, &self.report.outcome);
        let has_ended_early = outcome.cut_short.is_some() || Ending::of(&self.report.checks, outcome).violated.is_some();
        if has_ended_early || has_reached_final_check(job, outcome) {
            return false;
        }
        // The option `settle` gives programs their time.
        let may_go_on = !plan.protocol.is_opaque;
        if outcome.stopped != StopReason::Duration || outcome.open_work.is_empty() {
            return may_go_on;
        }
        let (duration, patience) = (outcome.end(), patience(plan, job, outcome));
        if duration.since(last_progress(outcome).max(outcome.faults().timely_since())) >= patience {
            return may_go_on;
        }
        self.rest_time = None;
        // Any finite backlog drains in the end.
        if !may_go_on || is_overloaded(plan, job, outcome) {
            return false;
        }
        let budget_min = if plan.protocol.has_outside_code { SLOW_EVENT_BUDGET_MIN } else { EVENT_BUDGET_MIN };
        let limits = RestLimits { patience, event_count_max: outcome.events + work(outcome).max(budget_min) };
        let scale = duration.0.max(awaited_timer(plan, job, outcome));
        let until = Time(scale.saturating_mul(QUIET_DURATIONS_MAX).min(Nanos::MAX / 4).max(duration.0));
        let Some(later) = run.extend(until, Some(limits)) else { return false };
        let is_done = later.outcome.open_work.is_empty();
        let is_spent = !is_done && (later.outcome.events >= limits.event_count_max || later.outcome.end() >= until);
        let has_progressed = is_done || last_progress(&later.outcome) >= duration;
        if !is_spent {
            // A run contains only the events before its end.
            let rest = if is_done { Time(later.outcome.end().0 - 1) } else { last_progress(&later.outcome) };
            self.rest_time = Some(rest.since(duration));
        }
        if has_progressed && !is_spent || reruns::has_new_final_violation(&self.report, &later) {
            self.advance_to(later);
        }
        !is_spent
    }
}

pub(super) fn is_overloaded(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> bool {
    plan.windowed(job.setup, outcome).overload().is_some()
}

/// The number of acknowledged updates that have not reached all replicas.
fn spreading_count(outcome: &Outcome) -> u64 {
    let waits = outcome.headlines.as_ref().and_then(|headlines| headlines.waits.as_ref());
    waits.map_or(0, |waits| waits.propagation.unfinished_count)
}

/// When an operation last began or ended, or a replica changed.
fn last_progress(outcome: &Outcome) -> Time {
    let times = outcome.operations.iter().filter_map(|operation| operation.ended().or(operation.invoked()));
    times.fold(outcome.open_work.changed_at, Time::max)
}

/// A scenario may turn a timer off by making it long.
fn awaited_timer(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Nanos {
    longest_timer(plan, job, outcome).min(job.setup.duration.max(job.setup.round.saturating_mul(QUIET_ROUNDS_MIN)))
}

/// The longest that a message has taken, or that a timer may take.
fn longest_delay(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Nanos {
    let delay = outcome.ledger.delays().quantile(1.0).unwrap_or(0);
    delay.max(awaited_timer(plan, job, outcome)).max(longest_wait(outcome))
}

/// After so long without progress, the open work counts as stuck.
fn patience(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Nanos {
    let setup = job.setup;
    let populations = setup.populations.iter();
    let timeouts = populations.clone().filter_map(|population| population.timeout);
    let attempts = populations.filter_map(|population| population.retries).map(|retries| {
        let one = retries.attempt_timeout.saturating_add(retries.backoff.max);
        // Some clients never give up.
        one.saturating_mul(retries.attempts.into()).min(setup.duration.saturating_mul(RETRY_DURATIONS_MAX).max(one))
    });
    let planned_timeouts = job.workload.iter().filter_map(|operation| operation.timeout);
    let answers = outcome.operations.iter().filter_map(|operation| Some(operation.completed()?.since(operation.invoked()?)));
    let longest =
        timeouts.chain(attempts).chain(planned_timeouts).chain(answers).fold(longest_delay(plan, job, outcome), Nanos::max);
    longest.saturating_mul(PATIENCE_FACTOR).max(setup.duration / PATIENCE_DIVISOR).max(1)
}
