//! What expectations know of checks beyond a protocol's declaration.

use super::{MetricRef, RunResults};
use crate::metrics::general::rest::UPDATES_LOST;
use quorate_engine::panics::NO_PANICS;
use quorate_harness::check_info::{CheckInfo, CheckKind};
use quorate_harness::hosted::{HANDLERS_RETURN, YIELDS};
use quorate_harness::job::Findings;
use quorate_harness::judge::describe;
use quorate_harness::run::CONVERGES;

pub const ANSWERED: CheckInfo = CheckInfo::new(
    "answered",
    "every operation that starts after the last fault has ended gets a response or a refusal; checked only if the scenario expects it",
).of_kind(CheckKind::Progress);

pub const BACK_TO_NORMAL: CheckInfo = CheckInfo::new(
    "back-to-normal",
    "in the last quarter of the run, cost and latency are those of the same run without faults; checked only if the scenario expects it",
).of_kind(CheckKind::Progress);

/// A scenario can expect these of any protocol. They depend on time, and no protocol promises them.
pub const SHARED: [CheckInfo; 2] = [ANSWERED, BACK_TO_NORMAL];

/// Only a run that a storm of messages or timers has ended has this check, which is then undecided.
pub const NO_STORM: &str = "no-storm";
/// Likewise, if a node has used up a counter.
pub const NO_OVERFLOW: &str = "no-overflow";
/// Only runs that have not tested what their scenario describes have this check, which is then undecided.
pub const TESTED: &str = "tested";
pub const CUT_SHORT: &str = "the simulator cut the run short";

pub fn is_cut_short(run: &impl RunResults) -> bool {
    [NO_STORM, NO_OVERFLOW, NO_PANICS].iter().any(|check| run.check(check).is_some())
}

/// The checks that a hang violates.
pub const HANG_CHECKS: [&str; 2] = [HANDLERS_RETURN, YIELDS];

/// Whether the user's code ran into its limit of real time. Each further such run would take as long.
pub fn has_hung(findings: &Findings) -> bool {
    findings.fatal_violation().is_some_and(|finding| HANG_CHECKS.contains(&finding.check))
}

/// The name of the check of an assertion.
pub fn check_name(message: &str) -> String {
    format!("assertion({message})")
}

/// The inverse of [`check_name`].
pub fn message_of(check: &str) -> Option<&str> {
    check.strip_prefix("assertion(")?.strip_suffix(')')
}

pub fn is_assertion(check: &str) -> bool {
    message_of(check).is_some()
}

/// Returns the reason why a missed bound is undecided: a violation has ended the run, or the metric describes the replicas' agreement
/// at the end, but they were still converging because clients sent until then.
pub fn premature_metric_reason(metric: &MetricRef, run: &impl RunResults) -> Option<String> {
    if run.findings().fatal_violation().is_some() {
        return Some("not judged, because the run ended early".to_string());
    }
    // Only programs have this check of conduct.
    let is_of_program = run.check(YIELDS).is_some_and(|finding| finding.kind == CheckKind::Conduct);
    if is_of_program && *metric.name == *UPDATES_LOST && run.metric(UPDATES_LOST).is_none() {
        return Some("not measured: a program needs a set, a broadcast or a counter, and a final read of every node".to_string());
    }
    let finding = run.check(CONVERGES.name).filter(|_| metric.meaning.is_at_end)?;
    let is_premature = finding.status.is_undecided() && (is_of_program || finding.needs_quiet_clients);
    is_premature.then(|| describe(finding).lines().next().unwrap_or_default().to_string())
}
