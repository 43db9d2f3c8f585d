//! Judges the paths of a search by running their schedules, with the same code as `quorate run`.

use super::plans::{self, Continuation};
use super::{Counterexample, Proceed, blocking};
use crate::outcomes::moments::OUTCOMES_MAX;
use crate::outcomes::{OutcomeQuestion, has_retried};
use quorate_engine::Violation;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::exploration::{Coverage, Judgement, Supervisor};
use quorate_engine::timetable::Timetable;
use quorate_harness::judge::Status;
use quorate_harness::run::CONVERGES;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunFailure, RunReport, Verify, judge_seed, run_seed_with_detail, simulate};
use quorate_run::schedule::rebuild;
use quorate_scenario::plan::Plan;
use std::sync::{Mutex, MutexGuard, PoisonError};

pub(super) struct Judge {
    plan: Plan,
    pub(super) continuation: Continuation,
    proceed: Proceed,
    pub(super) question: Option<OutcomeQuestion>,
    findings: Mutex<Findings>,
}

/// See [`super::Explored`] for the fields.
#[derive(Clone, Default)]
pub(super) struct Findings {
    pub(super) coverage: Coverage,
    pub(super) counterexample: Option<Counterexample>,
    pub(super) judged_checks: ChunkSet<&'static str>,
    pub(super) excused_checks: ChunkSet<&'static str>,
    pub(super) outcomes: ChunkMap<String, Plan>,
    pub(super) has_retried: bool,
    pub(super) doubt: Option<String>,
    pub(super) left_out: ChunkSet<String>,
    pub(super) panic: Option<RunFailure>,
}

impl Supervisor for Judge {
    fn proceed(&self, coverage: &Coverage) -> bool {
        let mut findings = self.findings();
        findings.coverage.clone_from(coverage);
        findings.panic.is_none() && (self.proceed)(coverage)
    }

    fn leave_out(&self, gap: &str) {
        self.findings().left_out.insert(gap.to_string());
    }

    fn judge(&self, timetable: &Timetable, violation: Option<&Violation>) -> Judgement {
        let judgement = match violation {
            Some(violation) => self.confirm(timetable, violation.broken.property),
            None => self.run_checks(timetable),
        };
        judgement.unwrap_or_else(|failure| {
            match failure.is_panic {
                true => self.findings().panic = Some(failure),
                false => self.findings().doubt = Some(failure.to_string()),
            }
            Judgement::Unknown
        })
    }
}

impl Judge {
    pub(super) fn new(plan: Plan, allows_restarts: bool, proceed: Proceed) -> Judge {
        let continuation = if allows_restarts { Continuation::WithRestarts } else { Continuation::WithoutRestarts };
        Judge { plan, continuation, proceed, question: None, findings: Mutex::default() }
    }

    pub(super) fn ask(&mut self, question: &OutcomeQuestion) {
        question.add_to(&mut self.plan);
        self.question = Some(question.clone());
    }

    /// Keeps the schedule of a run whose value is new, if it has that value as a file too.
    fn note_outcome(&self, run: &RunReport<'_>) -> Result<(), RunFailure> {
        let Some(question) = &self.question else { return Ok(()) };
        self.findings().has_retried |= has_retried(run);
        let value = question.value(run);
        if self.findings().outcomes.contains_key(&value) {
            return Ok(());
        }
        if self.findings().outcomes.len() == OUTCOMES_MAX {
            return Err(RunFailure::new("", format!("the list of outcomes was full, with {OUTCOMES_MAX} values")));
        }
        let stored = rebuild(run.plan).ok().filter(|plan| question.run(plan, plan.seed).is_ok_and(|(again, ..)| again == value));
        let stored = stored.ok_or_else(|| RunFailure::new("", format!("a scenario cannot express the path to {value}")))?;
        self.findings().outcomes.insert(value, stored);
        Ok(())
    }

    pub(super) fn findings(&self) -> MutexGuard<'_, Findings> {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs the path and its continuation. An error says why there is no verdict.
    fn run_checks(&self, timetable: &Timetable) -> Result<Judgement, RunFailure> {
        let outcome = simulate(&plans::for_path(&self.plan, timetable, Continuation::Nothing), self.plan.seed)?;
        let statuses = outcome.operations.iter().map(|operation| operation.status);
        if outcome.events != timetable.events || !statuses.eq(timetable.statuses.iter().copied()) {
            return Err(RunFailure::new("", "the run did not follow the path"));
        }
        let plan = plans::for_path(&self.plan, timetable, self.continuation);
        let wanted = if self.question.is_some() { WantedMetrics::All } else { WantedMetrics::for_verdicts(&plan) };
        let run = run_seed_with_detail(&plan, plan.seed, Verify::IfExpected, ReportDetail::Metrics, &wanted)?;
        self.note_outcome(&run)?;
        let mut violated = run.checks.violations().map(|finding| finding.check);
        if let Some(first) = violated.next() {
            // Replicas that end apart are only the result of a violation that a monitor saw on the way.
            let is_monitored = |name| run.whole().violations.iter().any(|violation| violation.broken.property == name);
            let cause = violated.find(|check| first == CONVERGES.name && is_monitored(*check));
            return self.confirm(timetable, cause.unwrap_or(first));
        }
        let crashes_last = self.continuation == Continuation::WithoutRestarts;
        let blocked = if crashes_last { blocking::find(&run, &timetable.down)? } else { None };
        if let Some((property, expectation, blocking)) = blocked {
            let mut plan = plan.clone();
            plan.expectations.retain(|other| other.name != property);
            plan.expectations.push(expectation);
            // A protocol that does not block needs this time to pass the same scenario.
            if property == blocking::LIVE_NODES_DECIDE && plan.protocol.undecided_metric.is_some() {
                plan.duration = blocking.waited / (blocking::FACTORS[1] / blocking::FACTORS[0]);
            }
            let found = counterexample(&plan, property, timetable)?;
            return Ok(self.keep(Counterexample { needs_continuation: true, blocking: Some(blocking), ..found }));
        }
        for finding in &run.checks {
            match finding.status {
                Status::NotJudged | Status::Unpromised | Status::HeldUnpromised if crashes_last && !timetable.down.is_empty() => {
                    self.findings().excused_checks.insert(finding.check);
                }
                Status::Undecided => {
                    return Err(RunFailure::new("", format!("{} is undecided: {}", finding.check, finding.reason)));
                }
                // The run ended before the protocol's deadline. Any other run is too short only if the check holds in a longer one.
                Status::TooShort if finding.has_time_left => {}
                status if status.is_judged() => _ = self.findings().judged_checks.insert(finding.check),
                _ => {}
            }
        }
        Ok(Judgement::Holds)
    }

    /// Keeps the path as the counterexample if it violates `property`, by itself or with its continuation.
    fn confirm(&self, timetable: &Timetable, property: &'static str) -> Result<Judgement, RunFailure> {
        let attempt = |continuation| counterexample(&plans::for_path(&self.plan, timetable, continuation), property, timetable);
        let found = match attempt(Continuation::Nothing) {
            Err(failure) if !failure.is_panic => Counterexample { needs_continuation: true, ..attempt(self.continuation)? },
            result => result?,
        };
        Ok(self.keep(found))
    }

    fn keep(&self, found: Counterexample) -> Judgement {
        self.findings().counterexample = Some(found);
        Judgement::Fails
    }
}

/// Fails unless the schedule, parsed as from a file, violates the check or the expectation `property`.
fn counterexample(schedule: &Plan, property: &'static str, timetable: &Timetable) -> Result<Counterexample, RunFailure> {
    let mut plan = rebuild(schedule).map_err(|errors| {
        let problem = errors.problems.first().map_or("", |problem| &problem.message);
        RunFailure::new("", format!("a scenario cannot express the path: {problem}"))
    })?;
    let run = judge_seed(&plan, plan.seed, Verify::IfExpected)?;
    let failure = run.explained_failures().into_iter().find(|(name, _)| name == property);
    let (_, evidence) = failure.ok_or_else(|| RunFailure::new("", format!("{property} held when the path was run")))?;
    plan.schedule.record(run.outcome.digest);
    Ok(Counterexample { plan, property, evidence, steps: timetable.steps, needs_continuation: false, blocking: None })
}
