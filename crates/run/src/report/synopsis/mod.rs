//! Says what happened in a run, in one sentence each for safety and for progress. Unlike the verdict, these sentences describe the
//! system, whatever the scenario expects: a commit that blocks may be expected, and a replica that is cut off may be at no fault.

mod course;
mod progress;

pub use course::describe_world;
use quorate_harness::check_info::CheckKind;

use crate::run::RunReport;
use quorate_engine::abridge::abridge;
use quorate_engine::collections::CompactSort;
use quorate_engine::{NodeId, Time};
use quorate_harness::judge::{Finding, Status};
use quorate_harness::run::CONVERGES;
use quorate_scenario::expect::VerdictStatus;

const EVIDENCE_CHARS_MAX: usize = 160;

/// Ordered from the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Grade {
    Failed,
    /// Something is amiss, but a fault excuses it, nobody promised it, or the run cannot decide it.
    Limited,
    Held,
    NotJudged,
}

impl Grade {
    pub fn name(self) -> &'static str {
        match self {
            Grade::Failed => "failed",
            Grade::Limited => "limited",
            Grade::Held => "held",
            Grade::NotJudged => "not-judged",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Statement {
    pub grade: Grade,
    pub text: String,
    /// When it happened or began.
    pub at: Option<Time>,
}

impl Statement {
    fn new(grade: Grade, text: String, at: Option<Time>) -> Statement {
        Statement { grade, text, at }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Synopsis {
    pub safety: Statement,
    pub progress: Statement,
    /// Whether the run fails only because its scenario expects progress that the protocol does not promise in it.
    pub is_failure_excused: bool,
    /// What was done to the system, what the clients got, and how it ended. Each is a sentence with a label.
    pub sentences: Vec<(&'static str, String)>,
}

impl Synopsis {
    pub fn of(run: &RunReport<'_>) -> Synopsis {
        let findings = run.checks.to_vec();
        let (progress, ending) = progress::describe(run, &findings);
        let sentences =
            [("Run", Some(course::describe_run(run))), ("Clients", course::describe_answers(run)), ("Ending", ending)];
        let sentences = sentences.into_iter().filter_map(|(label, text)| Some((label, text? + "."))).collect();
        let is_failure_excused = run.verdict == VerdictStatus::Failed && are_all_failures_excused(run, &findings);
        Synopsis { safety: describe_safety(run, &findings), progress, is_failure_excused, sentences }
    }
}

/// Where a check is violated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ViolationPlace {
    pub check: &'static str,
    pub at: Time,
    /// Known if the evidence is about one node.
    pub node: Option<NodeId>,
}

/// The place of each violated check, beginning with the one that the sentence on safety names.
pub fn violation_places(run: &RunReport<'_>) -> Vec<ViolationPlace> {
    let mut findings = Vec::from_iter(run.checks.violations().cloned());
    findings.compact_sort_by_key(|finding| (!is_about_safety(finding), finding.check == CONVERGES.name));
    let place = |finding: &Finding| ViolationPlace {
        check: finding.check,
        at: moment_of(run, finding).unwrap_or(run.whole().ended),
        node: finding.nodes.first().copied().filter(|_| finding.nodes.len() == 1),
    };
    findings.iter().map(place).collect()
}

fn are_all_failures_excused(run: &RunReport<'_>, findings: &[Finding]) -> bool {
    let mut violations = findings.iter().filter(|finding| finding.status == Status::Violated);
    let mut expectations = run.plan.expectations.iter().zip(&run.expectations);
    violations.all(|finding| finding.is_liveness && finding.is_excused)
        && expectations
            .all(|(expectation, result)| result.standing != VerdictStatus::Failed || expectation.claim.check().is_some())
}

/// One check can fail in either way: `converges` violates safety if an older update has overwritten a newer one.
fn is_about_progress(finding: &Finding) -> bool {
    finding.is_liveness
        || finding.status == Status::TooShort
        || finding.kind == CheckKind::Progress
        || finding.check == CONVERGES.name && finding.status == Status::Undecided
}

fn is_about_safety(finding: &Finding) -> bool {
    !is_about_progress(finding) && finding.kind != CheckKind::Cost
}

fn describe_safety(run: &RunReport<'_>, findings: &[Finding]) -> Statement {
    let of_safety = findings.iter().filter(|finding| is_about_safety(finding));
    let worst = [Status::Violated, Status::Unpromised, Status::Undecided, Status::Held, Status::HeldUnpromised].iter().find_map(
        |status| {
            // Diverged replicas are usually the consequence of another violation.
            of_safety.clone().filter(|finding| finding.status == *status).min_by_key(|finding| finding.check == CONVERGES.name)
        },
    );
    let Some(finding) = worst else {
        return Statement::new(Grade::NotJudged, "no check of safety was judged".to_string(), None);
    };
    let (grade, predicate, detail) = match finding.status {
        Status::Violated => (Grade::Failed, "is violated", &finding.evidence),
        Status::Unpromised => (Grade::Limited, "is violated, but not promised", &finding.reason),
        Status::Undecided => (Grade::Limited, "is undecided", &finding.reason),
        _ => return Statement::new(Grade::Held, "no check found a violation of safety".to_string(), None),
    };
    Statement::new(grade, describe_finding(finding, predicate, detail), moment_of(run, finding))
}

fn describe_finding(finding: &Finding, predicate: &str, detail: &str) -> String {
    format!("{} {predicate}: {}", finding.check, abridge(detail.lines().next().unwrap_or_default(), EVIDENCE_CHARS_MAX))
}

/// The time of the last event in the evidence. Evidence without a time is about the final state.
fn moment_of(run: &RunReport<'_>, finding: &Finding) -> Option<Time> {
    let outcome = run.whole();
    let monitored = outcome.violations.iter().find(|violation| violation.broken.property == finding.check);
    let completions = finding.operations.iter().filter_map(|id| outcome.operations.get(id.index())?.completed());
    let last_named = finding.times.iter().copied().chain(completions).max();
    monitored.map(|violation| violation.at).or(last_named).or((!finding.evidence.is_empty()).then_some(outcome.ended))
}
