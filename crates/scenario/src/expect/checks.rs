//! What expectations know of checks beyond a protocol's declaration.

use super::RunResults;
use crate::metrics::Trait;
use quorate_check::Verdict;
use quorate_engine::panics::NO_PANICS;
use quorate_harness::check_info::CheckInfo;
use quorate_harness::hosted::{HANDLERS_RETURN, YIELDS};
use quorate_harness::judge::{Finding, Status, finding_behind};
use quorate_harness::run::CONVERGES;
use std::borrow::Cow;

pub const ANSWERED: CheckInfo = CheckInfo::new(
    "answered",
    "every operation that starts after the last fault has ended gets a response or a refusal; checked only if the scenario expects it",
);

pub const BACK_TO_NORMAL: CheckInfo = CheckInfo::new(
    "back-to-normal",
    "in the last quarter of the run, cost and latency are those of the same run without faults; checked only if the scenario expects it",
);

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
pub fn has_hung(run: &impl RunResults) -> bool {
    HANG_CHECKS.iter().any(|check| matches!(run.check(check), Some(Verdict::Violation(_))))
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

/// `None` if the check was not evaluated in this run.
pub fn finding_in<'r>(run: &'r impl RunResults, check: &'static str) -> Option<Cow<'r, Finding>> {
    run.check(check).map(|verdict| finding_behind(check, verdict, run.known_findings()))
}

pub fn has_status(run: &impl RunResults, check: &'static str, status: Status) -> bool {
    finding_in(run, check).is_some_and(|finding| finding.status == status)
}

/// The checks of a program whose violation ends the run.
const PROGRAM_CONDUCT: [&str; 5] = ["well-formed", "initialises", "keeps-running", "yields", "no-flood"];

/// The checks of a program, a class or a protocol in Rust whose violation ends the run.
pub fn conduct_checks() -> impl Iterator<Item = &'static str> {
    PROGRAM_CONDUCT.into_iter().chain(quorate_harness::hosted::PYTHON_CONDUCT.map(|check| check.name)).chain([NO_PANICS])
}

/// Returns the reason why a missed bound is undecided: a program has ended the run, or the metric describes the replicas' agreement
/// at the end, but they were still converging because clients sent until then.
pub fn premature_metric_reason<'r>(metric: &str, run: &'r impl RunResults) -> Option<&'r str> {
    if conduct_checks().any(|check| matches!(run.check(check), Some(Verdict::Violation(_)))) {
        return Some("not judged, because the run ended early");
    }
    let describes_end = Trait::AtEnd.is_of(metric);
    let is_of_program = run.check(PROGRAM_CONDUCT[0]).is_some();
    if is_of_program && metric == "updates.lost" && run.metric(metric).is_none() {
        return Some("not measured: a program needs a set, a broadcast or a counter, and a final read of every node");
    }
    let verdict = describes_end.then(|| run.check(CONVERGES.name)).flatten()?;
    let finding = finding_in(run, CONVERGES.name)?;
    let is_premature = matches!(verdict, Verdict::Unknown(_)) && (is_of_program || finding.needs_quiet_clients);
    verdict.evidence().lines().next().filter(|_| is_premature)
}
