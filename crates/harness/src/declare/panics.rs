//! Judges a run in which the protocol has panicked.

use crate::declare::run::DIGESTS_MATCH_STATES;
use crate::jobs::check_info::{CheckInfo, CheckKind};
use crate::jobs::job::{Job, Report};
use crate::judging::judge::{Finding, monitored};
use quorate_engine::panics::NO_PANICS;

const PANICS: CheckInfo = CheckInfo::new(NO_PANICS, "no handler or check panics").of_kind(CheckKind::Conduct);

const FALSIFYING_NOTE: &str = "byzantine nodes of this scenario falsify their messages, and a protocol that trusts a false field can \
    panic. If it must tolerate liars, validate the field; otherwise choose another behaviour than falsifying";

/// Lists the earlier violations, then the panic, and then the other `declared` checks as not judged. Leaves any other run alone.
pub(super) fn judge(job: &Job<'_>, report: &mut Report, declared: &[CheckInfo]) {
    let Some(panic) = report.outcome.panic() else { return };
    let mut finding = monitored(NO_PANICS, &report.outcome).or_else(|| Finding::violated(format!("at the end: {panic}")));
    if job.setup.faults.iter().any(|scheduled| scheduled.fault.is_falsifying()) {
        finding.reason = FALSIFYING_NOTE.to_string();
    }
    // A judge that has panicked leaves the findings of those before it.
    report.checks.retain(|finding| finding.is_refuted() && !finding.is_liveness);
    for index in 0..report.outcome.violations.len() {
        let property = report.outcome.violations[index].broken.property;
        if property != NO_PANICS && report.finding(property).is_none() {
            report.judge(property, monitored(property, &report.outcome));
        }
    }
    report.judge(PANICS, finding);
    for check in declared.iter().filter(|check| job.setup.verify || check.name != DIGESTS_MATCH_STATES.name) {
        report.judge(*check, Finding::nothing_seen("a panic has ended the run"));
    }
    // Replicas that agreed when the run broke off have not converged.
    report.outcome.convergence.replicated = false;
    report.outcome.messages_to_convergence = None;
}
