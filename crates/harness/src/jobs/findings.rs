//! The results of the checks of one run.

#![warn(missing_docs)]

use crate::jobs::check_info::CheckInfo;
use quorate_check::Verdict;
use quorate_engine::finding::{Finding, Status};
use quorate_engine::rules::CheckKind;
use std::ops::{Deref, DerefMut};

/// One finding for each check, in the order in which reports list them.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Findings(Vec<Finding>);

/// A bare verdict, which [`Findings::push`] takes. [`Report::judge`](crate::jobs::job::Report::judge) says more.
#[derive(Clone, Debug)]
pub struct Check {
    /// The name of the check.
    pub name: &'static str,
    /// The verdict with its evidence.
    pub verdict: Verdict,
}

impl Findings {
    /// Adds a check that states only its verdict.
    pub fn push(&mut self, Check { name, verdict }: Check) {
        let mut finding = finding_with(verdict);
        finding.check = name;
        finding.kind = CheckKind::Unstated;
        self.0.push(finding);
    }

    /// Replaces the finding of the same check, or adds this one.
    pub fn set(&mut self, finding: Finding) {
        match self.0.iter_mut().find(|listed| listed.check == finding.check) {
            Some(listed) => *listed = finding,
            None => self.0.push(finding),
        }
    }

    /// Gives the findings of these checks their declared kinds.
    pub fn declare<'c>(&mut self, checks: impl Iterator<Item = &'c CheckInfo>) {
        for check in checks.filter(|check| check.kind != CheckKind::General) {
            self.0.iter_mut().filter(|finding| finding.check == check.name).for_each(|finding| finding.kind = check.kind);
        }
    }

    /// The finding of a check, if the run has judged it.
    pub fn of(&self, check: &str) -> Option<&Finding> {
        self.0.iter().find(|finding| finding.check == check)
    }

    /// Whether the run has judged the check with this result.
    pub fn has(&self, check: &str, status: Status) -> bool {
        self.of(check).is_some_and(|finding| finding.status == status)
    }

    /// The findings with the status [`Status::Violated`].
    pub fn violations(&self) -> impl Iterator<Item = &Finding> + Clone {
        self.0.iter().filter(|finding| finding.status == Status::Violated)
    }

    /// The violation that has ended the run, as an exception in a class does.
    pub fn fatal_violation(&self) -> Option<&Finding> {
        self.violations().find(|finding| finding.kind == CheckKind::Conduct)
    }
}

/// The variant decides the status, whatever the words.
pub(crate) fn finding_with(verdict: Verdict) -> Finding {
    match verdict {
        Verdict::Ok => Finding::default(),
        Verdict::Violation(evidence) => Finding::violated(evidence),
        Verdict::Unknown(reason) => Finding::undecided(reason),
        Verdict::NotJudged(reason) => Finding::not_judged(reason),
    }
}

impl Deref for Findings {
    type Target = Vec<Finding>;

    fn deref(&self) -> &Vec<Finding> {
        &self.0
    }
}

impl DerefMut for Findings {
    fn deref_mut(&mut self) -> &mut Vec<Finding> {
        &mut self.0
    }
}

impl FromIterator<Finding> for Findings {
    fn from_iter<I: IntoIterator<Item = Finding>>(findings: I) -> Findings {
        Findings(Vec::from_iter(findings))
    }
}

impl<'f> IntoIterator for &'f Findings {
    type Item = &'f Finding;
    type IntoIter = std::slice::Iter<'f, Finding>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}
