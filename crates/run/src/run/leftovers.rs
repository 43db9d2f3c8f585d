//! The conditions of the check `nothing-left-over`. Most runs end while work is open, and many are meant to. So unless the scenario
//! expects the check, a leftover fails only a run that has come to rest, and only if longer runs confirm it.

use super::has_expectation_on;
use super::repairs::{describe_outage, has_heavy_loss};
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_harness::job::{Job, Report};
use quorate_harness::judge::{Finding, NOTHING_LEFT_OVER, Status};
use quorate_scenario::plan::Plan;

/// Call this before the longer runs, which it spares a run that is not at rest.
pub(super) fn require_rest(plan: &Plan, job: &Job<'_>, report: &mut Report) {
    let Some(finding) = unexpected_finding(plan, report) else { return };
    let reason = match finding.status {
        Status::Unpromised => Some(finding.reason.clone()),
        Status::Violated => find_unrest(job, &report.outcome).or_else(|| find_unmet_condition(plan, job)),
        _ => None,
    };
    if let Some(reason) = reason {
        report.overrule(NOTHING_LEFT_OVER, Finding::not_judged(format!("{}, but {reason}", finding.evidence)));
    }
}

/// Call this after the longer runs.
pub(super) fn require_confirmation(plan: &Plan, report: &mut Report) {
    let is_unconfirmed = |finding: &Finding| matches!(finding.status, Status::TooShort | Status::Undecided);
    if let Some(finding) = unexpected_finding(plan, report).filter(is_unconfirmed) {
        report.overrule(NOTHING_LEFT_OVER, Finding::not_judged(format!("{}; {}", finding.evidence, finding.reason)));
    }
}

fn unexpected_finding(plan: &Plan, report: &Report) -> Option<Finding> {
    report.finding(NOTHING_LEFT_OVER).filter(|_| !has_expectation_on(plan, NOTHING_LEFT_OVER.name))
}

fn find_unrest(job: &Job<'_>, outcome: &Outcome) -> Option<String> {
    let faults = outcome.faults();
    let last_request = outcome.operations.iter().filter_map(|operation| operation.invoked()).max();
    let rest = outcome.ended.since(faults.timely_since().max(last_request.unwrap_or_default()).min(outcome.ended));
    match outcome.stopped {
        _ if has_heavy_loss(job.setup) => Some("the links lose too many messages to tell slow from stuck".to_string()),
        StopReason::Converged => Some("the run stopped when the replicas had converged".to_string()),
        StopReason::Duration if rest < outcome.ended.0 / 10 => {
            Some("an operation or a fault falls in the last tenth of the run".to_string())
        }
        _ => faults.lasting_fault().map(|fault| fault.to_string()).or_else(|| describe_outage(outcome)),
    }
}

/// Each condition that a protocol declares may be one of progress.
fn find_unmet_condition(plan: &Plan, job: &Job<'_>) -> Option<String> {
    let rules = plan.protocol.rules();
    let unmet = rules.kept_promises(plan.protocol.options, job).iter().position(|is_kept| !is_kept)?;
    Some(format!("the protocol needs {}", rules.promises()[unmet].needs))
}
