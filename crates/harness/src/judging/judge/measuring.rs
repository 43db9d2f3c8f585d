//! Spares a run that only measures the costly checks of its history. The lab withdraws the findings of all other checks afterwards.

use super::{Finding, LockInterval, TOTAL_ORDER_CHECKS, total_order_findings};
use crate::blocks::machine::Object;
use crate::jobs::check_info::CheckInfo;
use crate::jobs::job::Job;
use quorate_check::history::History;

/// What each check finds instead of its result; `None` if the job is judged.
pub fn unjudged(job: &Job<'_>) -> Option<Finding> {
    job.setup.settings.only_measures.then(|| Finding::nothing_seen("the run only measures (judge-histories = false)"))
}

pub fn unless_measuring(job: &Job<'_>, judge: impl FnOnce() -> Finding) -> Finding {
    unjudged(job).unwrap_or_else(judge)
}

/// Like [`total_order_findings`], unless the job only measures.
pub fn total_order_findings_of(
    job: &Job<'_>,
    object: Object,
    history: &History,
    holds: &[LockInterval],
) -> Vec<(CheckInfo, Finding)> {
    match unjudged(job) {
        Some(unjudged) => TOTAL_ORDER_CHECKS.map(|check| (check, unjudged.clone())).to_vec(),
        None => total_order_findings(object, history, holds),
    }
}
