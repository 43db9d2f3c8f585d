//! How a protocol adds its findings to a report.

use super::IntoFinding;
use crate::jobs::check_info::{CheckInfo, CheckKind};
use crate::jobs::job::Report;
use quorate_engine::finding::{Finding, Status};
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::{ClosedForm, PropertyViolation, Violation};

/// A check, or its name.
pub trait CheckName: Copy {
    /// The name in reports.
    fn check_name(self) -> &'static str;

    /// The kind of the check, if this says so.
    fn declared_kind(self) -> Option<CheckKind> {
        None
    }
}

impl CheckName for &'static str {
    fn check_name(self) -> &'static str {
        self
    }
}

impl CheckName for CheckInfo {
    fn check_name(self) -> &'static str {
        self.name
    }

    fn declared_kind(self) -> Option<CheckKind> {
        Some(self.kind)
    }
}

impl Report {
    /// Adds the result of a check. It replaces an earlier result, unless that has stronger evidence against the property. Only
    /// [`Report::revise`] and [`Report::excuse`] can withdraw a violation.
    pub fn judge(&mut self, check: impl CheckName, result: impl IntoFinding) {
        self.keep_graver(check.check_name(), check.declared_kind(), result.into_finding());
    }

    fn keep_graver(&mut self, check: &'static str, kind: Option<CheckKind>, finding: Finding) {
        if self.checks.of(check).is_none_or(|earlier| gravity(earlier) <= gravity(&finding)) {
            self.store(check, kind, finding);
        }
    }

    /// Like [`Report::revise`], with a result that does not depend on the earlier one. Adds the check if the report lacks it.
    #[doc(hidden)]
    pub fn overrule(&mut self, check: impl CheckName, result: impl IntoFinding) {
        self.store(check.check_name(), check.declared_kind(), result.into_finding());
    }

    /// States how many messages the work of this run should have taken.
    pub fn set_closed_form(&mut self, closed_form: ClosedForm) {
        self.outcome.closed_form = Some(closed_form);
    }

    /// Adds the results of several checks.
    pub fn judge_all(&mut self, results: impl IntoIterator<Item = (impl CheckName, impl IntoFinding)>) {
        results.into_iter().for_each(|(check, result)| self.judge(check, result));
    }

    /// Like [`Report::judge_all`], for new checks that reports list before all others.
    pub fn judge_first<const COUNT: usize>(&mut self, results: [(impl CheckName, impl IntoFinding); COUNT]) {
        self.judge_all(results);
        self.checks.rotate_right(COUNT);
    }

    /// The result of a check, if the report has it.
    pub fn finding(&self, check: impl CheckName) -> Option<Finding> {
        self.checks.of(check.check_name()).cloned()
    }

    /// Changes the result of a check, if the report has it.
    pub fn revise(&mut self, check: impl CheckName, revise: impl FnOnce(Finding) -> Finding) {
        if let Some(finding) = self.finding(check) {
            self.overrule(check, revise(finding));
        }
    }

    /// If the run broke an assumption of the protocol, the violations of these checks are not promised. They then fail only a run
    /// that expects them.
    pub fn excuse(&mut self, checks: &[impl CheckName], broken_assumption: Option<impl ToString>) {
        let Some(reason) = broken_assumption.map(|reason| reason.to_string()) else { return };
        checks.iter().for_each(|check| self.revise(*check, |finding| finding.unless(Some(&reason))));
    }

    /// Like [`Report::excuse`], for all checks so far.
    pub fn excuse_all(&mut self, broken_assumption: Option<impl ToString>) {
        self.excuse(&self.checks.iter().map(|finding| finding.check).collect::<Vec<_>>(), broken_assumption);
    }

    /// Changes every finding.
    pub fn revise_all(&mut self, mut revise: impl FnMut(Finding, &Outcome) -> Finding) {
        for finding in self.checks.iter_mut() {
            let (check, kind) = (finding.check, finding.kind);
            *finding = revise(std::mem::take(finding), &self.outcome);
            finding.check = check;
            finding.kind = kind;
        }
    }

    /// Without a `kind`, the check keeps the one that it has.
    fn store(&mut self, check: &'static str, kind: Option<CheckKind>, mut finding: Finding) {
        let earlier = || self.checks.of(check).map(|earlier| earlier.kind).filter(|kind| *kind != CheckKind::Unstated);
        finding.kind = kind.or_else(earlier).unwrap_or_default();
        finding.check = check;
        self.checks.set(finding);
    }
}

/// A violation of liveness ranks below one of safety, because a fault or a longer run may still excuse it.
fn gravity(finding: &Finding) -> u8 {
    match finding.status {
        Status::Violated if !finding.is_liveness => 3,
        Status::Violated => 2,
        Status::TooShort | Status::Unpromised => 1,
        _ => 0,
    }
}

/// The finding on something that must happen within `allowed` ns after `since`. `evidence` says what has not happened when the run `ended`.
pub fn overdue(evidence: impl Into<String>, since: Time, allowed: Nanos, ended: Time) -> Finding {
    let mut finding = Finding::stalled(evidence).at(since);
    if ended.since(since) > allowed {
        return finding;
    }
    finding.has_time_left = true;
    let [allowed, since, needed] = [allowed, since.0, allowed.saturating_add(since.0)].map(format_duration);
    finding
        .because(Status::TooShort, format!("the protocol may take {allowed} from {since} on; raise the duration above {needed}"))
}

/// The first of the reasons that applies.
pub fn first_reason<'a>(reasons: &[(bool, &'a str)]) -> Option<&'a str> {
    reasons.iter().find_map(|(applies, reason)| applies.then_some(*reason))
}

/// For a monitor: a violation of `check` unless the property holds.
///
/// # Errors
/// If the property does not hold.
#[inline(always)]
pub fn require(holds: bool, check: impl CheckName, evidence: impl FnOnce() -> String) -> Result<(), PropertyViolation> {
    if holds { Ok(()) } else { Err(PropertyViolation { property: check.check_name(), evidence: evidence() }) }
}

/// The reason why a protocol that relies on its disks promises nothing in this run, if there is one.
pub fn lost_disk(outcome: &Outcome) -> Option<&'static str> {
    outcome.has_lost_disk().then_some("a disk lost durable records")
}

/// The reason why a protocol that trusts its nodes promises nothing in this run, if there is one.
pub fn byzantine_node(outcome: &Outcome) -> Option<&'static str> {
    (!outcome.faulty.is_empty()).then_some("a node was byzantine")
}

/// The finding of a monitor or a check of actions on one property, with the first violation as evidence.
pub fn monitored(property: &'static str, outcome: &Outcome) -> Finding {
    let mut violations = outcome.violations.iter().filter(|violation| violation.broken.property == property);
    let Some(Violation { at, node, broken }) = violations.next() else { return Finding::default() };
    let suffix = match violations.count() {
        0 => String::new(),
        count if outcome.violations.len() >= quorate_engine::outcome::VIOLATIONS_KEPT_MAX => format!(" (at least {count} more)"),
        count => format!(" ({count} more)"),
    };
    Finding::violated(format!("at {at} on {node}: {}{suffix}", broken.evidence)).at(*at).on(*node)
}
