//! The findings of a run as a sweep stores them: for each check, its name, its verdict, the words of that, and a [`StoredFinding`]. The
//! oldest sweeps have only the first three, and later ones no kind.

use quorate_check::Verdict;
use quorate_harness::check_info::CheckKind;
use quorate_harness::hosted::intern;
use quorate_harness::job::Findings;
use quorate_harness::judge::{Finding, IntoFinding, Status, verdict_of};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Serialize, Deserialize)]
struct StoredCheck(String, String, String, #[serde(default, skip_serializing_if = "Option::is_none")] Option<StoredFinding>);

#[derive(Serialize, Deserialize)]
struct StoredFinding {
    status: String,
    reason: String,
    evidence: String,
    needs_quiet_clients: bool,
    kind: Option<String>,
}

const STATUSES: [Status; 8] = {
    use Status::{Held, HeldUnpromised, NotJudged, NothingSeen, TooShort, Undecided, Unpromised, Violated};
    [Held, Violated, Undecided, TooShort, NotJudged, NothingSeen, Unpromised, HeldUnpromised]
};

const KINDS: [(CheckKind, &str); 7] = [
    (CheckKind::General, "general"),
    (CheckKind::Safety, "safety"),
    (CheckKind::Progress, "progress"),
    (CheckKind::Cost, "cost"),
    (CheckKind::Conduct, "conduct"),
    (CheckKind::Action, "action"),
    (CheckKind::Unstated, "unstated"),
];

/// Earlier releases knew the checks of conduct by these names.
const CONDUCT: [&str; 8] =
    ["well-formed", "initialises", "keeps-running", "yields", "no-flood", "no-exceptions", "handlers-return", "no-panics"];

pub fn to_json(findings: &Findings) -> Value {
    let store = |finding: &Finding| {
        let verdict = verdict_of(finding);
        let stored = StoredFinding {
            status: finding.status.name().to_string(),
            reason: finding.reason.clone(),
            evidence: finding.evidence.clone(),
            needs_quiet_clients: finding.needs_quiet_clients,
            kind: KINDS.iter().find(|(kind, _)| *kind == finding.kind).map(|(_, name)| name.to_string()),
        };
        json!(StoredCheck(finding.check.to_string(), verdict.name().to_string(), verdict.evidence().to_string(), Some(stored)))
    };
    findings.iter().map(store).collect()
}

pub fn from_json(stored: &Value) -> Option<Findings> {
    Vec::<StoredCheck>::deserialize(stored).ok()?.into_iter().map(load).collect()
}

fn load(StoredCheck(name, verdict, words, stored): StoredCheck) -> Option<Finding> {
    let presumed_kind = if CONDUCT.contains(&&*name) { CheckKind::Conduct } else { CheckKind::General };
    let kind = KINDS.iter().find(|(_, kind)| stored.as_ref().and_then(|it| it.kind.as_deref()) == Some(kind));
    let mut finding = match stored {
        Some(StoredFinding { status, reason, evidence, needs_quiet_clients, .. }) => {
            let mut finding = Finding::violated(evidence).because(*STATUSES.iter().find(|known| known.name() == status)?, reason);
            finding.needs_quiet_clients = needs_quiet_clients;
            finding
        }
        None => {
            let variants = [|_| Verdict::Ok, Verdict::Violation, Verdict::Unknown, Verdict::NotJudged];
            read_verdict(&variants.into_iter().map(|make| make(words.clone())).find(|known| known.name() == verdict)?)
        }
    };
    finding.check = intern(&name);
    finding.kind = kind.map_or(presumed_kind, |(kind, _)| *kind);
    Some(finding)
}

/// The finding that the words of a verdict describe, in a sweep that has nothing else. Files contain these words, so they never change.
fn read_verdict(verdict: &Verdict) -> Finding {
    let Some((status, reason, evidence)) = split(verdict) else { return verdict.clone().into_finding() };
    let mut finding = Finding::violated(evidence).because(status, reason);
    finding.cases = (status == Status::NothingSeen).then_some(0);
    // A remedy names this key if the clients have to stop.
    finding.needs_quiet_clients = status == Status::TooShort && reason.contains("workload.clients");
    finding
}

/// The status, the reason and the evidence of a verdict.
fn split(verdict: &Verdict) -> Option<(Status, &str, &str)> {
    if let Verdict::Unknown(text) = verdict {
        let (reason, evidence) = text.strip_prefix("the run is too short: ")?.split_once("\nwhen it ended: ")?;
        return Some((Status::TooShort, reason, evidence));
    }
    let Verdict::NotJudged(text) = verdict else { return None };
    // Some protocols continued these words in their own way.
    if let Some(rest) = text.strip_prefix("violated, but ") {
        let rest = rest.strip_prefix("not promised because ").unwrap_or(rest);
        let (reason, evidence) = rest.split_once(": ").unwrap_or((rest, rest));
        return Some((Status::Unpromised, reason, evidence));
    }
    let prefixed = [("held, but not promised because ", Status::HeldUnpromised), ("nothing to judge: ", Status::NothingSeen)];
    prefixed.into_iter().find_map(|(prefix, status)| Some((status, text.strip_prefix(prefix)?, "")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_status_survives_the_trip_through_a_verdict() {
        let seen = || Finding::violated("n1 lags: by 2");
        for finding in [
            Finding::default(),
            seen(),
            Finding::undecided("the budget ran out"),
            seen().because(Status::TooShort, "raise the duration"),
            Finding::not_judged("the workload has no locks"),
            Finding::nothing_seen("no operation succeeded"),
            seen().unless(Some("a disk lost durable records")),
            Finding::default().because(Status::HeldUnpromised, "links lost messages"),
        ] {
            assert_eq!(read_verdict(&verdict_of(&finding)), finding);
        }
    }

    #[test]
    fn stored_findings_do_not_depend_on_words() {
        let mut busy = Finding::violated("n1 lags").because(Status::TooShort, "stop them");
        busy.needs_quiet_clients = true;
        busy.kind = CheckKind::Progress;
        for finding in [busy, Finding::not_judged("nothing to judge: "), Finding::violated("lost").unless(Some("n1: wiped"))] {
            let findings = Findings::from_iter([finding]);
            let mut stored = to_json(&findings);
            stored[0][2] = "the words of another build".into();
            assert_eq!(from_json(&stored), Some(findings));
        }
    }

    #[test]
    fn stored_words_keep_their_meaning() {
        for (verdict, status) in [
            (Verdict::Unknown("the run is too short: why\nwhen it ended: n1 lags".into()), Status::TooShort),
            (Verdict::NotJudged("nothing to judge: why".into()), Status::NothingSeen),
            (Verdict::NotJudged("violated, but not promised because why: n1 lags".into()), Status::Unpromised),
            (Verdict::NotJudged("violated, but why: n1 lags".into()), Status::Unpromised),
            (Verdict::NotJudged("held, but not promised because why".into()), Status::HeldUnpromised),
        ] {
            let finding = read_verdict(&verdict);
            assert_eq!((finding.status, &*finding.reason), (status, "why"));
        }
    }
}
