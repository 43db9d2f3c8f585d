//! Makes findings from the results of checks, and puts them into words.

use crate::jobs::job::Check;
use quorate_check::Verdict;
use quorate_check::checks::Judgement;
use quorate_engine::OpId;
use quorate_engine::finding::{Finding, Status};
use quorate_engine::outcome::Outcome;
use std::borrow::Cow;

/// The words around the reason and the evidence of a finding.
pub struct Wording {
    pub unpromised: &'static str,
    pub before_evidence: &'static str,
    pub held_unpromised: &'static str,
    pub nothing_seen: &'static str,
    pub too_short: &'static str,
    pub at_end: &'static str,
}

pub const WORDING: Wording = Wording {
    unpromised: "violated, but not promised because ",
    before_evidence: ": ",
    held_unpromised: "held, but not promised because ",
    nothing_seen: "nothing to judge: ",
    too_short: "the run is too short: ",
    at_end: "\nwhen it ended: ",
};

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

/// The variant decides the status, whatever the words.
impl IntoFinding for Verdict {
    fn into_finding(self) -> Finding {
        match self {
            Verdict::Ok => Finding::default(),
            Verdict::Violation(evidence) => Finding::violated(evidence),
            Verdict::Unknown(reason) => Finding::undecided(reason),
            Verdict::NotJudged(reason) => Finding::not_judged(reason),
        }
    }
}

/// The result of a checker of histories, in which an operation's id is its number.
impl IntoFinding for Judgement {
    fn into_finding(self) -> Finding {
        let operations = self.operations().into_iter().filter_map(|id| u32::try_from(id).ok().map(OpId));
        operations.fold(self.verdict.into_finding(), Finding::about)
    }
}

impl From<&Finding> for Check {
    fn from(finding: &Finding) -> Check {
        Check { name: finding.check, verdict: verdict_of(finding) }
    }
}

/// The verdict that states a finding.
pub fn verdict_of(finding: &Finding) -> Verdict {
    let (make, pieces) = pieces_of(finding);
    make(pieces.concat())
}

/// The finding behind a check of a report with this outcome.
pub fn finding_of(check: &Check, outcome: &Outcome) -> Finding {
    finding_behind(check.name, &check.verdict, &outcome.findings).into_owned()
}

/// The known finding that the verdict states. A protocol that has pushed a [`Check`] itself has none, and gets a plain one.
pub fn finding_behind<'f>(check: &'static str, verdict: &Verdict, known: &'f [Finding]) -> Cow<'f, Finding> {
    if let Some(finding) = known.iter().find(|finding| finding.check == check && states(verdict, finding)) {
        return Cow::Borrowed(finding);
    }
    let mut finding = verdict.clone().into_finding();
    finding.check = check;
    Cow::Owned(finding)
}

/// Whether `verdict_of(finding) == *verdict`. A sweep asks for every row, so this does not allocate.
fn states(verdict: &Verdict, finding: &Finding) -> bool {
    let (make, pieces) = pieces_of(finding);
    // Comparing empty strings is slow on some processors, and most checks hold.
    let mut pieces = pieces.into_iter().filter(|piece| !piece.is_empty());
    let is_same_kind = std::mem::discriminant(&make(String::new())) == std::mem::discriminant(verdict);
    is_same_kind && pieces.try_fold(verdict.evidence(), str::strip_prefix).is_some_and(str::is_empty)
}

fn pieces_of(finding: &Finding) -> (fn(String) -> Verdict, [&str; 4]) {
    let Finding { status, reason, evidence, .. } = finding;
    let newline_before = |text: &str| if text.is_empty() { "" } else { "\n" };
    match status {
        Status::Held => (|_| Verdict::Ok, [""; 4]),
        Status::Violated => (Verdict::Violation, ["", evidence, newline_before(reason), reason]),
        Status::Undecided => (Verdict::Unknown, ["", reason, newline_before(evidence), evidence]),
        Status::TooShort => (Verdict::Unknown, [WORDING.too_short, reason, WORDING.at_end, evidence]),
        Status::NothingSeen => (Verdict::NotJudged, [WORDING.nothing_seen, reason, "", ""]),
        Status::Unpromised => (Verdict::NotJudged, [WORDING.unpromised, reason, WORDING.before_evidence, evidence]),
        Status::HeldUnpromised => (Verdict::NotJudged, [WORDING.held_unpromised, reason, "", ""]),
        _ => (Verdict::NotJudged, ["", reason, "", ""]),
    }
}
