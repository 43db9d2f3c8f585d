//! Measures the idle traffic of a run that has too little rest, in the same run with a quiet period at its end. See "Work and idle
//! traffic" in `docs/headlines.md`.

use super::{GROWTH, QUIET_DURATIONS_MAX, setup_with_quiet_period, work};
use crate::run::headlines::HeadlineRun;
use crate::run::run_protocol;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, SECOND};
use quorate_harness::job::{Job, ReportDetail};
use quorate_scenario::plan::Plan;

/// No continuation is begun that would take more [`work`] than this. A larger run keeps its estimate, with its mark.
const WORK_MAX: u64 = 1_000_000;
/// The same for a protocol in Python, whose events take far longer.
const SLOW_WORK_MAX: u64 = 20_000;
/// Nor one that would take this many times the work of the run, unless that is below [`SMALL_WORK`].
const WORK_FACTOR_MAX: u64 = 8;
const SMALL_WORK: u64 = 100_000;
/// A run that ends at once would otherwise be repeated often before any round begins.
const QUIET_MIN: Nanos = SECOND;

pub(in crate::run) fn measure_idle_traffic(plan: &Plan, job: &Job<'_>, outcome: &mut Outcome) {
    let lacks_rest = |outcome: &Outcome| HeadlineRun::of(outcome).is_some_and(|run| run.lacks_rest());
    let is_estimated = HeadlineRun::of(outcome).is_some_and(|run| run.has_estimated_idle_rate() || run.lacks_rest());
    if plan.protocol.is_opaque || plan.protocol.starts_programs || outcome.cut_short.is_some() || !is_estimated {
        return;
    }
    let work_max = if plan.protocol.has_outside_code { SLOW_WORK_MAX } else { WORK_MAX };
    let (end, own_work) = (outcome.end(), work(outcome));
    let work_max = work_max.min(own_work.saturating_mul(WORK_FACTOR_MAX).max(SMALL_WORK));
    let first_quiet = end.0.max(QUIET_MIN);
    // At first, the quiet period is taken to be as busy as the run.
    let (mut quiet, mut expected_work, mut last) = (first_quiet, own_work.saturating_mul(2), None);
    while expected_work <= work_max && quiet <= first_quiet.saturating_mul(QUIET_DURATIONS_MAX) {
        let Some(mut setup) = setup_with_quiet_period(job, end, quiet) else { break };
        setup.settings.only_measures = true;
        let longer_job = Job { setup: &setup, keep: ReportDetail::Metrics, ..job.clone() };
        let longer = run_protocol(plan, || (plan.protocol.run)(&longer_job)).ok().map(|report| report.outcome);
        let Some(longer) = longer.filter(|longer| longer.cut_short.is_none() && longer.end() >= end) else { break };
        expected_work = own_work + work(&longer).saturating_sub(own_work).saturating_mul(GROWTH);
        quiet = quiet.saturating_mul(GROWTH);
        let has_rest = !lacks_rest(&longer);
        last = longer.headlines;
        if has_rest {
            break;
        }
    }
    if let Some((headlines, longer)) = outcome.headlines.as_mut().zip(last) {
        headlines.adopt_rest_of(longer);
    }
}
