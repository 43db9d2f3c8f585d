//! Recovers a finding from the words of a [`Verdict`]. The oldest stored sweeps have nothing else.

use crate::judging::judge::IntoFinding;
use crate::judging::judge::verdict::Wording;
use quorate_check::Verdict;
use quorate_engine::finding::{Finding, Status};

/// Files contain these words, so they never change.
const STORED: Wording = Wording {
    unpromised: "violated, but not promised because ",
    before_evidence: ": ",
    held_unpromised: "held, but not promised because ",
    nothing_seen: "nothing to judge: ",
    too_short: "the run is too short: ",
    at_end: "\nwhen it ended: ",
};
/// Some protocols continued these words in their own way.
const VIOLATED: &str = "violated, but ";
/// A remedy names this key if the clients have to stop.
const CLIENTS_KEY: &str = "workload.clients";

/// The finding that the words of a stored verdict describe.
pub fn read_verdict(check: &'static str, verdict: &Verdict) -> Finding {
    let wordings = [&STORED, &Wording { unpromised: VIOLATED, ..STORED }];
    let Some((status, reason, evidence)) = wordings.iter().find_map(|words| split(verdict, words)) else {
        let mut finding = verdict.clone().into_finding();
        finding.check = check;
        return finding;
    };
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
    use crate::judging::judge::verdict_of;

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
            assert_eq!(read_verdict("", &verdict_of(&finding)), finding);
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
            let finding = read_verdict("", &verdict);
            assert_eq!((finding.status, &*finding.reason), (status, "why"));
        }
    }
}
