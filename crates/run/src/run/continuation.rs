//! Takes a run beyond its duration. The simulation resumes where it has paused. If it has not, as that of a class in Python cannot, the
//! run starts again, and gives the same events.

use super::{RunFailure, run_with_checks};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::{Extension, Pause, RestLimits, Setup};
use quorate_engine::time::{Nanos, Time};
use quorate_harness::job::{Job, PausedRun, Report, ReportDetail};
use quorate_scenario::plan::Plan;
use std::borrow::Cow;
use std::cell::OnceCell;
use std::rc::Rc;

/// A copy of a larger system takes too much memory.
const PAUSED_NODES_MAX: u32 = 1 << 16;

/// When the runs of this plan pause, if `wanted` says so.
pub(super) fn pause_of(plan: &Plan, wanted: Pause) -> Pause {
    if plan.nodes <= PAUSED_NODES_MAX { wanted } else { Pause::Never }
}

/// One way in which a run goes on.
pub(super) struct Continuation<'a> {
    pub(super) plan: &'a Plan,
    job: &'a Job<'a>,
    /// Has the extensions so far.
    setup: Cow<'a, Setup>,
    paused: Option<Box<dyn PausedRun>>,
    /// How far the run has got.
    end: Time,
    /// The changes with which the next extension begins.
    next: Extension,
    keep: ReportDetail,
    /// The first failure of quorate or of the machine, in this continuation or any of its forks.
    failure: Rc<OnceCell<RunFailure>>,
}

impl<'a> Continuation<'a> {
    /// Takes the simulation from the job's report.
    pub(super) fn of(plan: &'a Plan, job: &'a Job<'a>, report: &mut Report) -> Continuation<'a> {
        let (setup, paused, end) = (Cow::Borrowed(job.setup), report.paused.take(), report.outcome.end());
        Continuation { plan, job, setup, paused, end, next: Extension::default(), keep: job.keep, failure: Rc::default() }
    }

    pub(super) fn end(&self) -> Time {
        self.end
    }

    /// The job of the run so far.
    pub(super) fn job(&self) -> Job<'_> {
        Job { setup: &self.setup, keep: self.keep, ..self.job.clone() }
    }

    /// Another way on from here, which judges no invariants and keeps no evidence.
    pub(super) fn fork(&self) -> Continuation<'a> {
        let paused = self.paused.as_ref().map(|paused| paused.fork());
        Continuation {
            setup: self.setup.clone(),
            paused,
            next: Extension::default(),
            keep: ReportDetail::Metrics,
            failure: Rc::clone(&self.failure),
            ..*self
        }
    }

    /// Takes the run itself, and leaves a fork.
    pub(super) fn split_off(&mut self) -> Continuation<'a> {
        let fork = self.fork();
        std::mem::replace(self, fork)
    }

    /// Another run of the job, which has yet to be simulated.
    pub(super) fn with_setup(&self, setup: Setup) -> Continuation<'a> {
        assert!(setup.settings.extensions.is_empty(), "a new run has no extensions");
        let end = Time(setup.duration);
        Continuation {
            setup: Cow::Owned(setup),
            paused: None,
            end,
            next: Extension::default(),
            keep: ReportDetail::Metrics,
            failure: Rc::clone(&self.failure),
            ..*self
        }
    }

    pub(super) fn beginning_with(self, next: Extension) -> Continuation<'a> {
        Continuation { next, ..self }
    }

    /// From now on, a full disk stops no node. One that it has stopped would otherwise stop again.
    pub(super) fn lift_disk_capacity(&mut self) {
        self.next.lifts_disk_capacity = true;
    }

    pub(super) fn stop_judging(&mut self) {
        self.next.only_measures = true;
        self.keep = ReportDetail::Metrics;
        self.setup.to_mut().settings.only_measures = true;
    }

    /// Goes on until a time that is not before [`Continuation::end`], and judges the run. If it cannot be completed, returns `None` and
    /// stays where it was. A panic completes a run.
    pub(super) fn extend(&mut self, until: Time, rest_limits: Option<RestLimits>) -> Option<Report> {
        if until.0 >= Nanos::MAX / 2 {
            return None;
        }
        let extension = Extension { until, rest_limits, ..std::mem::take(&mut self.next) };
        self.setup.to_mut().settings.extensions.push(extension);
        let (plan, paused) = (self.plan, self.paused.take());
        let result = run_with_checks(plan, &self.job(), pause_of(plan, Pause::Always), |job| match paused {
            Some(paused) => paused.resume(job),
            None => (plan.protocol.run)(job),
        });
        if let Err(failure @ RunFailure { is_panic: true, .. }) = &result {
            self.failure.get_or_init(|| failure.clone());
        }
        let is_complete = |outcome: &Outcome| outcome.cut_short.is_none() || outcome.panic().is_some();
        let Some(mut report) = result.ok().filter(|report| is_complete(&report.outcome)) else {
            self.setup.to_mut().settings.extensions.pop();
            return None;
        };
        self.paused = report.paused.take();
        self.end = report.outcome.end();
        Some(report)
    }

    /// A verdict must not rest on a longer run that has failed for a reason outside the scenario.
    pub(super) fn into_result(self) -> Result<(), RunFailure> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }
}

/// A measure of the time and memory that a run took. Messages count too, because an overloaded run queues most of them.
pub(super) fn work(outcome: &Outcome) -> u64 {
    outcome.events + outcome.ledger.between_replicas().sent
}
