//! Makes findings from the results of checks, and puts them into words.

use crate::jobs::findings::finding_with;
use quorate_check::Verdict;
use quorate_check::checks::Judgement;
use quorate_engine::OpId;
use quorate_engine::finding::{Finding, Status};

/// The result of a check in any of the forms that checks return.
pub trait IntoFinding: Sized {
    /// The result as a finding.
    fn into_finding(self) -> Finding;
}

impl IntoFinding for Finding {
    fn into_finding(self) -> Finding {
        self
    }
}

/// The first violation that a search found, if any.
impl IntoFinding for Option<Finding> {
    fn into_finding(self) -> Finding {
        self.unwrap_or_default()
    }
}

/// The evidence of a violation, if there is one.
impl IntoFinding for Option<String> {
    fn into_finding(self) -> Finding {
        self.map(Finding::violated).into_finding()
    }
}

/// The error is the evidence of a violation.
impl IntoFinding for Result<(), String> {
    fn into_finding(self) -> Finding {
        self.err().into_finding()
    }
}

impl IntoFinding for Verdict {
    fn into_finding(self) -> Finding {
        finding_with(self)
    }
}

/// The result of a checker of histories, in which an operation's id is its number.
impl IntoFinding for Judgement {
    fn into_finding(self) -> Finding {
        let operations = self.operations().into_iter().filter_map(|id| u32::try_from(id).ok().map(OpId));
        operations.fold(self.verdict.into_finding(), Finding::about)
    }
}

/// The verdict that states a finding, with its words.
pub fn verdict_of(finding: &Finding) -> Verdict {
    let Finding { status, reason, evidence, .. } = finding;
    let lines = |first: &str, second: &str| if second.is_empty() { first.to_string() } else { format!("{first}\n{second}") };
    match status {
        Status::Held => Verdict::Ok,
        Status::Violated => Verdict::Violation(lines(evidence, reason)),
        Status::Undecided => Verdict::Unknown(lines(reason, evidence)),
        Status::TooShort => Verdict::Unknown(format!("the run is too short: {reason}\nwhen it ended: {evidence}")),
        Status::NothingSeen => Verdict::NotJudged(format!("nothing to judge: {reason}")),
        Status::Unpromised => Verdict::NotJudged(format!("violated, but not promised because {reason}: {evidence}")),
        Status::HeldUnpromised => Verdict::NotJudged(format!("held, but not promised because {reason}")),
        _ => Verdict::NotJudged(reason.clone()),
    }
}

/// The words of [`verdict_of`]. They are empty if the check held.
pub fn describe(finding: &Finding) -> String {
    verdict_of(finding).evidence().to_string()
}
