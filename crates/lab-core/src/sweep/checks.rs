//! Tells which findings of a sweep are of one kind.

use quorate_harness::job::Findings;
use quorate_harness::judge::{Finding, Status};

/// A message without its values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(crate) struct Pattern(pub(crate) String);

/// Findings of one check and one kind form a group.
pub(super) type Kind = (Status, Pattern);

pub(super) fn kind_of(finding: &Finding, node_names: &[String]) -> Kind {
    match finding.status {
        Status::Violated => (finding.status, Pattern::of(&finding.evidence, node_names)),
        Status::Undecided | Status::TooShort => (finding.status, Pattern::of(&finding.reason, node_names)),
        status => (status, Pattern::default()),
    }
}

/// What verdicts on expectations and groups of failures can depend on: the kind of each finding, and the first line of the reason why
/// a check is undecided.
pub(super) fn essence<'f>(findings: &'f Findings, node_names: &[String]) -> impl Iterator<Item = (&'static str, Kind, &'f str)> {
    findings.iter().map(move |finding| {
        let reason = finding.reason.lines().next().filter(|_| finding.status.is_undecided());
        (finding.check, kind_of(finding, node_names), reason.unwrap_or_default())
    })
}
