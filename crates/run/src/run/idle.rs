//! Measures the idle traffic of a run that has too little rest, by letting it go on. See "Work and idle traffic" in `docs/headlines.md`.

use super::continuation::{Continuation, work};
use super::reruns::{GROWTH, QUIET_DURATIONS_MAX};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, SECOND, Time};
use quorate_scenario::metrics::analysis::headlines::HeadlineRun;

/// No continuation is begun that would take more [`work`] than this. A larger run keeps its estimate, with its mark.
const WORK_MAX: u64 = 1_000_000;
/// The same for a protocol in Python, whose events take far longer.
const SLOW_WORK_MAX: u64 = 20_000;
/// Nor one that would take this many times the work of the run, unless that is below [`SMALL_WORK`].
const WORK_FACTOR_MAX: u64 = 8;
const SMALL_WORK: u64 = 100_000;
/// In a shorter time, a protocol may still be waiting to begin its rounds.
const QUIET_MIN: Nanos = 10 * SECOND;
/// A quiet period that is shorter than so many waits of a timer may lack that timer's rounds.
const ROUNDS_MIN: u64 = 8;

/// `outcome` is that at the duration. `rest_since` is the last activity of the whole run, which `run` continues.
pub(super) fn measure_idle_traffic(run: &mut Continuation<'_>, outcome: &mut Outcome, mut rest_since: Time) {
    let plan = run.plan;
    let lacks_rest = |outcome: &Outcome| HeadlineRun::of(outcome).is_some_and(|run| run.lacks_rest());
    let may_begin_rounds = outcome.end().0 < QUIET_MIN && outcome.last_timer.is_some();
    let needs_rest = |run: HeadlineRun<'_>| {
        let is_silent = run.data.traffic.at_rest.messages == 0;
        run.has_estimated_idle_rate() || run.lacks_rest() || (is_silent && may_begin_rounds)
    };
    let is_estimated = HeadlineRun::of(outcome).is_some_and(needs_rest);
    if plan.protocol.is_opaque || plan.protocol.starts_programs || outcome.cut_short.is_some() || !is_estimated {
        return;
    }
    let work_max = if plan.protocol.has_outside_code { SLOW_WORK_MAX } else { WORK_MAX };
    let (end, own_work) = (outcome.end(), work(outcome));
    let work_max = work_max.min(own_work.saturating_mul(WORK_FACTOR_MAX).max(SMALL_WORK));
    let affordable = end.0.saturating_mul(work_max / own_work.max(1));
    let first_quiet = (end.0 / GROWTH).max(QUIET_MIN.min(affordable)).max(1);
    let quiet_max = first_quiet.saturating_mul(QUIET_DURATIONS_MAX);
    // A first period that is longer than the run is affordable even if it is as busy.
    let (mut quiet, mut expected_work, mut last) = (first_quiet, own_work.saturating_mul(2), None);
    run.stop_judging();
    run.lift_disk_capacity();
    while expected_work <= work_max && quiet <= quiet_max {
        // The rounds count in the second half of the rest, which must not have begun yet.
        let until = Time(end.0.saturating_add(quiet).max(run.end().0.saturating_add(run.end().since(rest_since))));
        let longer = run.extend(until, None).map(|report| report.outcome);
        let Some(longer) = longer.filter(|longer| longer.cut_short.is_none() && longer.end() >= end) else { break };
        quiet = until.since(end);
        rest_since = longer.headlines.as_ref().map_or(rest_since, |headlines| headlines.rest_since());
        expected_work = own_work + work(&longer).saturating_sub(own_work).saturating_mul(GROWTH);
        // No quiet period awaits a timer that a scenario has turned off by making it long.
        let awaited_timer = longer.last_timer.map(|due| due.since(longer.ended)).filter(|wait| *wait < quiet_max);
        let has_rest = !lacks_rest(&longer) && awaited_timer.is_none_or(|wait| wait <= quiet / ROUNDS_MIN);
        quiet = quiet.saturating_mul(GROWTH);
        // A continuation that is less certain than the run itself adds nothing to it.
        let is_informative = !lacks_rest(&longer) || lacks_rest(outcome);
        last = longer.headlines.filter(|_| is_informative).or(last);
        if has_rest {
            break;
        }
    }
    if let Some((headlines, longer)) = outcome.headlines.as_mut().zip(last) {
        headlines.adopt_rest_of(longer);
    }
}
