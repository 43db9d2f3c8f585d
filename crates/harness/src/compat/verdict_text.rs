//! Recovers a finding from the words of a [`Verdict`], which has only four variants and a text. Bare verdicts come from the
//! protocols and stored sweeps of earlier releases, and from callers of released functions, who may also edit a list of checks.

use crate::judge::verdict::{IntoFinding, WORDING, Wording, states};
use crate::registry::Check;
use quorate_check::Verdict;
use quorate_engine::finding::{Finding, Status};
use quorate_engine::outcome::Outcome;
use std::borrow::Cow;

/// Files and other people's protocols contain these words, so they never change.
const RELEASED: Wording = Wording {
    unpromised: "violated, but not promised because ",
    before_evidence: ": ",
    held_unpromised: "held, but not promised because ",
    nothing_seen: "nothing to judge: ",
    too_short: "the run is too short: ",
    at_end: "\nwhen it ended: ",
};
/// Some protocols continue these words in their own way.
const VIOLATED: &str = "violated, but ";
/// A remedy names this key if the clients have to stop.
const CLIENTS_KEY: &str = "workload.clients";

/// The finding behind a check. If a protocol has written the check itself, its words decide.
pub fn finding_of(check: &Check, outcome: &Outcome) -> Finding {
    finding_behind(check.name, &check.verdict, &outcome.findings).into_owned()
}

/// The known finding that the verdict states, or else the one that its words describe.
pub fn finding_behind<'f>(check: &'static str, verdict: &Verdict, known: &'f [Finding]) -> Cow<'f, Finding> {
    let found = known.iter().find(|finding| finding.check == check && states(verdict, finding));
    found.map_or_else(|| Cow::Owned(read(check, verdict)), Cow::Borrowed)
}

impl IntoFinding for Verdict {
    fn into_finding(self) -> Finding {
        read("", &self)
    }
}

impl IntoFinding for Check {
    fn into_finding(self) -> Finding {
        read(self.name, &self.verdict)
    }
}

/// The status of the finding that a verdict states.
pub fn status_of(verdict: &Verdict) -> Status {
    read("", verdict).status
}

/// Returns the reason and the evidence if the verdict is a violation that [`crate::judge::not_promised`] has excused.
pub fn unpromised_violation(verdict: &Verdict) -> Option<&str> {
    let Verdict::NotJudged(text) = verdict else { return None };
    text.strip_prefix(VIOLATED).or_else(|| text.strip_prefix(WORDING.unpromised))
}

fn read(check: &'static str, verdict: &Verdict) -> Finding {
    let wordings = [&WORDING, &RELEASED, &Wording { unpromised: VIOLATED, ..RELEASED }];
    let (status, reason, evidence) = wordings.iter().find_map(|words| split(verdict, words)).unwrap_or(match verdict {
        Verdict::Ok => (Status::Held, "", ""),
        Verdict::Violation(evidence) => (Status::Violated, "", evidence),
        Verdict::Unknown(reason) => (Status::Undecided, reason, ""),
        Verdict::NotJudged(reason) => (Status::NotJudged, reason, ""),
    });
    let mut finding = Finding::violated(evidence).because(status, reason);
    finding.check = check;
    finding.cases = (status == Status::NothingSeen).then_some(0);
    finding.needs_quiet_clients = status == Status::TooShort && reason.contains(CLIENTS_KEY);
    finding
}

/// The status, the reason and the evidence of a verdict that uses these words.
fn split<'v>(verdict: &'v Verdict, words: &Wording) -> Option<(Status, &'v str, &'v str)> {
    if let Verdict::Unknown(text) = verdict {
        let (reason, evidence) = text.strip_prefix(words.too_short)?.split_once(words.at_end)?;
        return Some((Status::TooShort, reason, evidence));
    }
    let Verdict::NotJudged(text) = verdict else { return None };
    if let Some(rest) = text.strip_prefix(words.unpromised) {
        let (reason, evidence) = rest.split_once(words.before_evidence).unwrap_or((rest, rest));
        return Some((Status::Unpromised, reason, evidence));
    }
    let prefixed = [(words.held_unpromised, Status::HeldUnpromised), (words.nothing_seen, Status::NothingSeen)];
    prefixed.into_iter().find_map(|(prefix, status)| Some((status, text.strip_prefix(prefix)?, "")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::verdict_of;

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
            assert_eq!(verdict_of(&finding).into_finding(), finding);
        }
    }

    #[test]
    fn the_words_of_releases_keep_their_meaning() {
        for (verdict, status) in [
            (Verdict::Unknown("the run is too short: why\nwhen it ended: n1 lags".into()), Status::TooShort),
            (Verdict::NotJudged("nothing to judge: why".into()), Status::NothingSeen),
            (Verdict::NotJudged("violated, but not promised because why: n1 lags".into()), Status::Unpromised),
            (Verdict::NotJudged("violated, but why: n1 lags".into()), Status::Unpromised),
            (Verdict::NotJudged("held, but not promised because why".into()), Status::HeldUnpromised),
        ] {
            let finding = verdict.into_finding();
            assert_eq!((finding.status, &*finding.reason), (status, "why"));
        }
    }
}
