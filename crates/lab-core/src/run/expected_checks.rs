//! Judges the checks that a scenario expects, or that a measure names, although the protocol does not promise them.

use super::answered::{self, ANSWERED};
use super::{has_expectation_on, run_protocol, too_short};
use crate::expect::{Claim, Expectation};
use crate::plan::Plan;
use quorate_check::Verdict;
use quorate_check::checks::find_check;
use quorate_engine::convergence::ConvergenceOutcome;
use quorate_harness::judge::{HELD_WITHOUT_PROMISE, run_history_check, unpromised_violation};
use quorate_harness::registry::{Check, Job, Report, ReportDetail};
use quorate_harness::run::CONVERGES;

/// Adds the expected checks that the protocol lacks, and decides those that it left unjudged.
pub(super) fn judge(plan: &Plan, job: &Job<'_>, report: &mut Report) {
    let Report { outcome, checks, .. } = report;
    let is_missing = |name: &str| has_expectation_on(plan, name) && checks.iter().all(|check| check.name != name);
    let converges = is_missing(CONVERGES.name).then(|| (CONVERGES.name, judge_convergence(&outcome.convergence)));
    let answered = is_missing(ANSWERED.name).then(|| (ANSWERED.name, answered::judge(plan, job, outcome)));
    checks.extend(converges.into_iter().chain(answered).map(|(name, verdict)| Check { name, verdict }));

    let is_unjudged = |check: &&mut Check| matches!(check.verdict, Verdict::NotJudged(_)) && has_expectation_on(plan, check.name);
    for check in checks.iter_mut().filter(is_unjudged) {
        let verdict = match unpromised_violation(&check.verdict) {
            Some(evidence) => {
                let (excuse, evidence) = evidence.split_once(": ").unwrap_or(("not promised", evidence));
                Some(Verdict::Violation(format!("{evidence}\nthe scenario expects this check, although it is {excuse}")))
            }
            None if check.verdict.evidence().starts_with(HELD_WITHOUT_PROMISE) => Some(Verdict::Ok),
            None if check.name == CONVERGES.name => Some(judge_convergence(&outcome.convergence)),
            None => judge_history(plan, job, check.name),
        };
        if let Some(verdict @ (Verdict::Ok | Verdict::Violation(_))) = verdict {
            check.verdict = verdict;
        }
    }
}

/// Returns 1 if the check holds and 0 if it is violated, as an expectation on it would find. The report keeps its verdicts: unlike
/// an expectation, a measure does not make a violation fail the run.
pub(super) fn measure(plan: &Plan, job: &Job<'_>, report: &mut Report, name: &'static str) -> Option<f64> {
    let mut check = report.checks.iter().find(|check| check.name == name).cloned();
    if check.as_ref().is_none_or(|check| matches!(check.verdict, Verdict::NotJudged(_))) {
        let expectation = Expectation { name: name.to_string(), text: name.to_string(), claim: Claim::Check(name) };
        let plan = Plan { expectations: vec![expectation], ..plan.clone() };
        let reported = std::mem::replace(&mut report.checks, Vec::from_iter(check));
        judge(&plan, job, report);
        too_short::withdraw_premature_violations(&plan, job, report);
        check = std::mem::replace(&mut report.checks, reported).pop();
    }
    match check?.verdict {
        Verdict::Ok => Some(1.0),
        Verdict::Violation(_) => Some(0.0),
        Verdict::Unknown(_) | Verdict::NotJudged(_) => None,
    }
}

/// Judges the history of the run as `quorate history check` does. Returns `None` if no history check of this name applies. Most
/// runs keep no history, so this repeats the run.
fn judge_history(plan: &Plan, job: &Job<'_>, name: &'static str) -> Option<Verdict> {
    let models = find_check(name)?.models;
    let report = run_protocol(plan, || (plan.protocol.run)(&Job { keep: ReportDetail::History, ..job.clone() })).ok()?;
    let history = report.history.filter(|history| models.contains(&history.model))?;
    Some(run_history_check(name, &history).verdict)
}

/// Evaluates `converges` from the digests that the replicas published.
fn judge_convergence(convergence: &ConvergenceOutcome) -> Verdict {
    if !convergence.replicated {
        return Verdict::Unknown("the protocol publishes no replicated state".to_string());
    }
    let has_converged = convergence.since.is_some();
    if has_converged {
        return Verdict::Ok;
    }
    let ConvergenceOutcome { states, live, missing, lost, .. } = convergence;
    Verdict::Violation(format!(
        "at the end, {live} live replicas are in {states} different states; {missing} acknowledged updates have not reached \
         all of them, and {lost} were overwritten by older ones"
    ))
}
