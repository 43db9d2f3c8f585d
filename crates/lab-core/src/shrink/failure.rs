//! Decides whether another run shows the same failure. A failed verdict is not enough: a bound also fails if its metric has no
//! value, or if the run ends before an answer arrives.

use super::condition::expectation_of_one_run;
use super::{count_closed_clients, first_failure};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::panics::NO_PANICS;
use quorate_engine::time::{Nanos, SECOND};
use quorate_harness::judge::Status;
use quorate_harness::judge::describe;
use quorate_run::run::{RunFailure, RunReport, Verify, judge_seed};
use quorate_scenario::events::Missing;
use quorate_scenario::expect::checks::check_name;
use quorate_scenario::expect::{Claim, Expectation, VerdictStatus};
use quorate_scenario::plan::Plan;
use std::mem::{Discriminant, discriminant};

/// What became of a failure in another run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Recurrence {
    /// The run fails in the same way.
    Fails,
    /// The check or expectation holds.
    Holds,
    /// The run has no value for the metric, whereas the original run had one.
    NoValue,
    /// The run fails only because it ends too early.
    TooShort,
    /// The run cannot decide the check or expectation.
    Undecided,
    /// The scenario is invalid or the protocol panicked at another line than in the original run.
    Error,
}

impl Recurrence {
    /// The word for reports, such as `no value`.
    pub fn name(self) -> &'static str {
        match self {
            Recurrence::Fails => "fails",
            Recurrence::Holds => "holds",
            Recurrence::NoValue => "no value",
            Recurrence::TooShort => "too short",
            Recurrence::Undecided => "undecided",
            Recurrence::Error => "error",
        }
    }
}

/// How a property fares in one run.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Symptom {
    Holds,
    Undecided,
    Violation,
    /// A measured value misses the bound by this much, in the unit of the metric.
    Beyond(f64),
    NoValue,
}

impl Symptom {
    pub(super) fn is_failure(self) -> bool {
        !matches!(self, Symptom::Holds | Symptom::Undecided)
    }
}

/// The failure of a check or an expectation in the original run.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) property: String,
    /// Whether the property is a bound on a metric rather than a check.
    pub(super) is_bound: bool,
    pub(super) symptom: Symptom,
    /// Why measures of events have no value. Replicas that never catch up must not shrink to a run without a repair.
    missing: Vec<Discriminant<Missing>>,
    /// Whether the check fails only because the scenario expects it: the protocol does not promise it in the original run.
    is_excused: bool,
    /// Whether the property is judged on the finished run, and so may depend on when the run ends.
    pub(super) depends_on_end: bool,
    /// Whether the property is a bound or a check of liveness.
    pub(super) is_about_progress: bool,
    /// Whether the failure disappears if the original run goes on for `extra_time`.
    pub(super) is_cut_off: bool,
    pub(super) extra_time: Nanos,
    /// The number of operations that the original run answers only in the extra time.
    late_answers: usize,
    pub(crate) event_count: u64,
    /// The source line of the panic that ended the original run, if one did.
    panic_location: Option<String>,
}

impl Failure {
    /// Runs the seed and confirms that `property` fails, or else takes the property that failed first. Also returns the plan in
    /// which that failure is to be sought: an expectation on a rate is replaced by its condition.
    pub(crate) fn find(plan: &Plan, seed: u64, property: Option<&str>) -> Result<(Failure, Plan), RunFailure> {
        let plan = &*plan.for_seed(seed);
        let report = run(plan, seed)?;
        let failed_condition = |expectation: &Expectation| {
            expectation_of_one_run(expectation).filter(|condition| condition.judge_one(&report).standing == VerdictStatus::Failed)
        };
        let first = || first_failure(&report).or_else(|| Some(plan.expectations.iter().find_map(failed_condition)?.name));
        let name = property.map(str::to_string).or_else(first);
        let name = name.ok_or_else(|| nothing_fails(&report, None))?;
        // The message of an assertion stands for its check.
        let is_taken = report.checks.of(&name).is_some() || plan.expectations.iter().any(|other| other.name == name);
        let name = Some(check_name(&name)).filter(|check| !is_taken && check_status(&report, check).is_some()).unwrap_or(name);
        let mut plan = plan.clone();
        let (property, is_bound) = if check_status(&report, &name) == Some(VerdictStatus::Failed) {
            (name, false)
        } else {
            let index = plan.expectations.iter().position(|expectation| expectation.name == name);
            let found = index.and_then(|index| Some((index, failed_condition(&plan.expectations[index])?)));
            let (index, condition) = found.ok_or_else(|| nothing_fails(&report, Some(&name)))?;
            let found = match condition.claim {
                Claim::Check(check) if condition != plan.expectations[index] => (check.to_string(), false),
                Claim::Check(_) => (name, false),
                Claim::Compare(_) => (name, true),
            };
            plan.expectations[index] = condition;
            found
        };
        // A replaced expectation has no verdict yet.
        let report = if plan.expectations == report.plan.expectations { report } else { run(&plan, seed)? };
        let failure = Failure::of_report(&plan, &report, property, is_bound);
        Ok((failure, plan))
    }

    /// Records how the property fails in this run.
    pub(super) fn observe(plan: &Plan, seed: u64, property: String, is_bound: bool) -> Result<Failure, RunFailure> {
        Ok(Failure::of_report(plan, &run(plan, seed)?, property, is_bound))
    }

    fn of_report(plan: &Plan, report: &RunReport<'_>, property: String, is_bound: bool) -> Failure {
        let check = check_of(plan, &property);
        let mut violations = report.whole().violations.iter();
        let is_timed = violations.any(|violation| violation.broken.property == check && violation.at < report.whole().ended);
        let is_liveness = report.checks.iter().any(|finding| finding.check == check && finding.is_liveness);
        let mut failure = Failure {
            symptom: symptom(report, &property, is_bound),
            missing: missing_reasons(report, &property),
            is_excused: is_excused(report, &property),
            property,
            is_bound,
            depends_on_end: is_bound || !is_timed,
            is_about_progress: is_bound || is_liveness,
            is_cut_off: false,
            extra_time: plan.duration.clamp(SECOND, 60 * SECOND),
            late_answers: 0,
            event_count: report.outcome.events,
            panic_location: report.whole().panic().map(|panic| panic.location.clone()),
        };
        if failure.may_be_cut_off(plan)
            && let Ok(longer) = run(&failure.lengthened(plan), report.seed)
        {
            failure.is_cut_off = failure.symptom_in(&longer) == Symptom::Holds;
            failure.late_answers = unanswered(report).saturating_sub(unanswered(&longer));
        }
        failure
    }

    /// Whether more time at the end could undo the failure. The checks of programs judge only reads that came late enough.
    fn may_be_cut_off(&self, plan: &Plan) -> bool {
        self.depends_on_end && (self.is_bound || !plan.protocol.is_opaque)
    }

    /// The same run with more time at its end, in which no further operation or fault is planned.
    pub(super) fn lengthened(&self, plan: &Plan) -> Plan {
        Plan { duration: plan.duration.saturating_add(self.extra_time), ..plan.clone() }
    }

    pub(super) fn symptom_in(&self, report: &RunReport<'_>) -> Symptom {
        symptom(report, &self.property, self.is_bound)
    }

    pub(crate) fn recurrence(&self, plan: &Plan, seed: u64) -> Recurrence {
        run(plan, seed).map_or(Recurrence::Error, |report| self.recurrence_in(&report, false))
    }

    /// With `needs_all_answers`, a run is also too short if its end cuts off more operations than that of the original run.
    pub(super) fn recurrence_in(&self, report: &RunReport<'_>, needs_all_answers: bool) -> Recurrence {
        let recurrence = self.compare(report);
        if recurrence != Recurrence::Fails || !self.may_be_cut_off(report.plan) || self.is_cut_off {
            return recurrence;
        }
        // The end may cut off one operation of each client in a closed loop, whenever it comes.
        let late_answers = self.late_answers.max(count_closed_clients(report.plan));
        match run(&self.lengthened(report.plan), report.seed) {
            Ok(longer) if self.symptom_in(&longer) == Symptom::Holds => Recurrence::TooShort,
            Ok(longer) if needs_all_answers && unanswered(report) > unanswered(&longer) + late_answers => Recurrence::TooShort,
            _ => Recurrence::Fails,
        }
    }

    fn compare(&self, report: &RunReport<'_>) -> Recurrence {
        if report.whole().panic().is_some_and(|panic| Some(&panic.location) != self.panic_location.as_ref()) {
            return Recurrence::Error;
        }
        match self.symptom_in(report) {
            Symptom::Holds => Recurrence::Holds,
            Symptom::Undecided => Recurrence::Undecided,
            Symptom::NoValue if self.symptom != Symptom::NoValue => Recurrence::NoValue,
            _ if missing_reasons(report, &self.property).iter().any(|reason| !self.missing.contains(reason)) => {
                Recurrence::NoValue
            }
            Symptom::Violation if !self.is_excused && is_excused(report, &self.property) => Recurrence::Undecided,
            Symptom::Violation | Symptom::Beyond(_) | Symptom::NoValue => Recurrence::Fails,
        }
    }
}

pub(super) fn run(plan: &Plan, seed: u64) -> Result<RunReport<'_>, RunFailure> {
    judge_seed(plan, seed, Verify::IfExpected)
}

/// The check that an expectation names, or else the property itself.
pub(super) fn check_of<'a>(plan: &'a Plan, property: &'a str) -> &'a str {
    let expectation = plan.expectations.iter().find(|expectation| expectation.name == property);
    expectation.and_then(|expectation| expectation.claim.check()).unwrap_or(property)
}

fn is_excused(report: &RunReport<'_>, property: &str) -> bool {
    let check = check_of(report.plan, property);
    let mut findings = report.checks.iter();
    findings.any(|finding| finding.check == check && finding.status == Status::Violated && finding.is_excused)
}

fn symptom(report: &RunReport<'_>, property: &str, is_bound: bool) -> Symptom {
    let mut expectations = report.plan.expectations.iter().zip(&report.expectations);
    let expectation = expectations.find(|(expectation, _)| expectation.name == property);
    let status = check_status(report, property).filter(|_| !is_bound).or(expectation.map(|(_, verdict)| verdict.standing));
    match (status, expectation.map(|(expectation, verdict)| (&expectation.claim, verdict.value))) {
        (Some(VerdictStatus::Held), _) => Symptom::Holds,
        (Some(VerdictStatus::Undecided) | None, _) => Symptom::Undecided,
        (Some(VerdictStatus::Failed), Some((Claim::Compare(comparison), value))) if is_bound => value
            .filter(|value| value.is_finite())
            .map_or(Symptom::NoValue, |value| Symptom::Beyond((value - comparison.bound).abs())),
        (Some(VerdictStatus::Failed), _) => Symptom::Violation,
    }
}

/// `None` if the check is not judged, as when it saw no case. It has then neither held nor failed.
fn check_status(report: &RunReport<'_>, name: &str) -> Option<VerdictStatus> {
    // A report lists this check only if it is violated.
    if name == NO_PANICS && report.whole().panic().is_none() {
        return Some(VerdictStatus::Held);
    }
    report.checks.of(name).filter(|finding| finding.status.is_judged()).map(VerdictStatus::of_finding)
}

fn missing_reasons(report: &RunReport<'_>, property: &str) -> Vec<Discriminant<Missing>> {
    let expectation = report.plan.expectations.iter().find(|expectation| expectation.name == property);
    expectation.map_or_else(Vec::new, |expectation| report.missing_reasons(&expectation.claim).iter().map(discriminant).collect())
}

fn unanswered(report: &RunReport<'_>) -> usize {
    report.whole().operations.iter().filter(|operation| operation.status == OperationStatus::Unknown).count()
}

/// The error for a run in which `property`, or every property, does not fail.
fn nothing_fails(report: &RunReport<'_>, property: Option<&str>) -> RunFailure {
    let plan = report.plan;
    let is_asked = |check: &str| property.is_none_or(|property| check_of(plan, property) == check);
    if let Some(finding) = report.checks.iter().find(|finding| finding.status.is_undecided() && is_asked(finding.check)) {
        let message =
            format!("only a failure can be examined, and {} is undecided in this run: {}", finding.check, describe(finding));
        return RunFailure::new("--seed", message);
    }
    let Some(property) = property else {
        return RunFailure::new("--seed", "no check and no expectation fails in this run; choose a failing seed");
    };
    if let Some(entry) = plan.not_applied().iter().find(|entry| entry.name == property) {
        return RunFailure::new(
            "--property",
            format!("\"{property}\" is not applied: {entry}; set the bound with --set expect.{property}=…"),
        );
    }
    let message = match plan.expectations.iter().find(|expectation| expectation.name == property) {
        Some(expectation) if expectation_of_one_run(expectation).is_none() => {
            format!("\"{property}\" can fail only over several runs; state a bound that one run can miss")
        }
        _ => format!("\"{property}\" does not fail in this run; omit --property or choose another seed"),
    };
    RunFailure::new("--property", message)
}
