//! The checks of one run as a sweep keeps, compares and stores them.

use quorate_check::Verdict;
use quorate_harness::hosted::intern;
use quorate_harness::judge::{Finding, Status, finding_behind, verdict_of};
use quorate_harness::stored;
use serde_json::{Value, json};

/// Both lists have one entry for each check.
#[derive(Clone, Debug)]
pub(super) struct Checks {
    pub(super) verdicts: Vec<(&'static str, Verdict)>,
    pub(super) findings: Vec<Finding>,
}

/// A message without its values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(crate) struct Pattern(pub(crate) String);

/// Findings of one check and one kind form a group. The words that a verdict puts around a finding have no influence.
pub(super) type Kind = (Status, Pattern);

pub(super) fn kind_of(finding: &Finding, node_names: &[String]) -> Kind {
    match finding.status {
        Status::Violated => (finding.status, Pattern::of(&finding.evidence, node_names)),
        Status::Undecided | Status::TooShort => (finding.status, Pattern::of(&finding.reason, node_names)),
        status => (status, Pattern::default()),
    }
}

impl Checks {
    pub(super) fn new(verdicts: Vec<(&'static str, Verdict)>, known: &[Finding]) -> Checks {
        let findings = verdicts.iter().map(|(name, verdict)| finding_behind(name, verdict, known).into_owned()).collect();
        Checks { verdicts, findings }
    }

    /// What verdicts on expectations and groups of failures can depend on: the kind of each finding, and the first line of the
    /// reason why a check is undecided.
    pub(super) fn essence(&self, node_names: &[String]) -> impl Iterator<Item = (&'static str, Kind, &str)> {
        self.findings.iter().map(move |finding| {
            let reason = finding.reason.lines().next().filter(|_| matches!(finding.status, Status::Undecided | Status::TooShort));
            (finding.check, kind_of(finding, node_names), reason.unwrap_or_default())
        })
    }

    /// Earlier releases write and read only the first three entries of a check.
    pub(super) fn to_json(&self) -> Value {
        let check_json = |((name, verdict), finding): (&(&str, Verdict), &Finding)| match verdict {
            Verdict::Ok => json!([name, verdict.name(), ""]),
            _ => json!([name, verdict.name(), verdict.evidence(), {
                "status": finding.status.name(),
                "reason": finding.reason,
                "evidence": finding.evidence,
                "needs_quiet_clients": finding.needs_quiet_clients,
            }]),
        };
        self.verdicts.iter().zip(&self.findings).map(check_json).collect()
    }

    pub(super) fn from_json(stored: &Value) -> Option<Checks> {
        let (mut verdicts, mut findings) = (Vec::new(), Vec::new());
        for check in stored.as_array()? {
            let name = intern(check[0].as_str()?);
            let (verdict, finding) = match parse_finding(name, &check[3]) {
                Some(finding) => (verdict_of(&finding), finding),
                None => {
                    let verdict = parse_verdict(check)?;
                    let finding = stored::read_verdict(name, &verdict);
                    (verdict, finding)
                }
            };
            verdicts.push((name, verdict));
            findings.push(finding);
        }
        Some(Checks { verdicts, findings })
    }
}

fn parse_finding(check: &'static str, stored: &Value) -> Option<Finding> {
    use Status::{HeldUnpromised, NotJudged, NothingSeen, TooShort, Undecided, Unpromised, Violated};
    let statuses = [Violated, Undecided, TooShort, NotJudged, NothingSeen, Unpromised, HeldUnpromised];
    let status = statuses.into_iter().find(|status| stored["status"] == status.name())?;
    let mut finding = Finding::violated(stored["evidence"].as_str()?).because(status, stored["reason"].as_str()?);
    finding.check = check;
    finding.needs_quiet_clients = stored["needs_quiet_clients"].as_bool()?;
    Some(finding)
}

fn parse_verdict(check: &Value) -> Option<Verdict> {
    let text = check[2].as_str()?;
    let variants = [|_| Verdict::Ok, Verdict::Violation, Verdict::Unknown, Verdict::NotJudged];
    variants.into_iter().map(|make| make(text.to_string())).find(|verdict| check[1] == verdict.name())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_harness::judge::verdict::WORDING;

    #[test]
    fn stored_findings_do_not_depend_on_words() {
        let mut busy = Finding::violated("n1 lags").because(Status::TooShort, "stop them");
        busy.needs_quiet_clients = true;
        for finding in [busy, Finding::not_judged(WORDING.nothing_seen), Finding::violated("lost").unless(Some("n1: wiped"))] {
            let known = [finding];
            let mut stored = Checks::new(vec![("", verdict_of(&known[0]))], &known).to_json();
            stored[0][2] = "the words of another build".into();
            assert_eq!(Checks::from_json(&stored).unwrap().findings, known);
        }
    }
}
