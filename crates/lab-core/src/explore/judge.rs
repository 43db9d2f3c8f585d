//! Judges the paths of a search by running their schedules, with the same code as `quorate run`.

use super::{Counterexample, Proceed, plans};
use crate::plan::Plan;
use crate::run::{ReportDetail, RunFailure, Verify, is_too_short, run_seed_with_detail, simulate};
use crate::schedule::rebuild;
use quorate_check::Verdict;
use quorate_engine::Violation;
use quorate_engine::collections::ChunkSet;
use quorate_engine::explore::{Coverage, Judgement, Supervisor, Timetable};
use std::sync::{Mutex, MutexGuard, PoisonError};

pub(super) struct Judge {
    plan: Plan,
    proceed: Proceed,
    findings: Mutex<Findings>,
}

/// See [`super::Explored`] for the fields.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) coverage: Coverage,
    pub(super) counterexample: Option<Counterexample>,
    pub(super) judged_checks: ChunkSet<&'static str>,
    pub(super) doubt: Option<String>,
    pub(super) panic: Option<RunFailure>,
}

impl Supervisor for Judge {
    fn proceed(&self, coverage: &Coverage) -> bool {
        let mut findings = self.findings();
        findings.coverage.clone_from(coverage);
        findings.panic.is_none() && (self.proceed)(coverage)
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
    pub(super) fn new(plan: Plan, proceed: Proceed) -> Judge {
        Judge { plan, proceed, findings: Mutex::default() }
    }

    fn findings(&self) -> MutexGuard<'_, Findings> {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn take_findings(&self) -> Findings {
        std::mem::take(&mut self.findings())
    }

    /// Runs the path and its continuation. An error says why there is no verdict.
    fn run_checks(&self, timetable: &Timetable) -> Result<Judgement, RunFailure> {
        let outcome = simulate(&plans::for_path(&self.plan, timetable, false), self.plan.seed)?;
        let statuses = outcome.operations.iter().map(|operation| operation.status);
        if outcome.events != timetable.events || !statuses.eq(timetable.statuses.iter().copied()) {
            return Err(RunFailure::new("", "the run did not follow the path"));
        }
        let plan = plans::for_path(&self.plan, timetable, true);
        let checks = run_seed_with_detail(&plan, plan.seed, Verify::IfExpected, ReportDetail::Metrics)?.checks;
        if let Some(check) = checks.iter().find(|check| matches!(check.verdict, Verdict::Violation(_))) {
            return self.confirm(timetable, check.name);
        }
        for check in checks {
            match check.verdict {
                Verdict::NotJudged(_) => {}
                // A run is too short if the check holds in a longer one.
                Verdict::Unknown(ref reason) if !is_too_short(&check.verdict) => {
                    return Err(RunFailure::new("", format!("{} is undecided: {reason}", check.name)));
                }
                _ => _ = self.findings().judged_checks.insert(check.name),
            }
        }
        Ok(Judgement::Holds)
    }

    /// Keeps the path as the counterexample if its scenario, parsed as from a file, violates `property`.
    fn confirm(&self, timetable: &Timetable, property: &'static str) -> Result<Judgement, RunFailure> {
        let mut reason = format!("{property} held when the path was run");
        for needs_continuation in [false, true] {
            let mut plan = match rebuild(&plans::for_path(&self.plan, timetable, needs_continuation)) {
                Ok(plan) => plan,
                Err(errors) => {
                    let problem = errors.problems.first().map_or("", |problem| &problem.message);
                    reason = format!("a scenario cannot express the path: {problem}");
                    continue;
                }
            };
            let run = run_seed_with_detail(&plan, plan.seed, Verify::IfExpected, ReportDetail::Metrics)?;
            let verdict = run.checks.iter().find(|check| check.name == property).map(|check| check.verdict.clone());
            if let Some(Verdict::Violation(evidence)) = verdict {
                plan.schedule.digest = Some(run.outcome.digest);
                let steps = timetable.steps;
                self.findings().counterexample = Some(Counterexample { plan, property, evidence, steps, needs_continuation });
                return Ok(Judgement::Fails);
            }
        }
        Err(RunFailure::new("", reason))
    }
}
