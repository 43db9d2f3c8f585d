//! The assertions inside a real program. Each is a check with the name `assertion(MESSAGE)`, which only the runs know. A run that
//! does not reach an assertion has nothing to judge, but of several runs one must reach it.

use super::CheckSummary;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::expect::checks::{is_assertion, message_of};
use quorate_scenario::numbers::format_count;

/// A sentence names at most this many assertions.
const NAMED_MAX: usize = 3;

impl CheckSummary {
    /// Fails an assertion that none of several runs has reached. `lack` is the reason why a run has not judged it.
    pub(super) fn fail_if_unreached(&mut self, runs: u64, lack: &str) {
        if runs > 1 && self.not_judged == runs && is_assertion(self.name) {
            self.evidence = format!("in all {} runs, {lack}", format_count(runs));
            self.standing = VerdictStatus::Failed;
            self.not_judged = 0;
        }
    }

    /// Whether this is an assertion that fails because no run has reached it. No single seed fails then.
    pub(crate) fn is_unreached(&self) -> bool {
        self.standing == VerdictStatus::Failed && self.failed == 0
    }

    /// Describes an assertion that no run has violated, unless all have reached it.
    pub(crate) fn describe_reach(&self, runs: u64) -> Option<String> {
        if self.is_unreached() {
            return Some(self.evidence.clone());
        }
        let is_partly_reached = is_assertion(self.name) && self.standing == VerdictStatus::Held && self.not_judged > 0;
        is_partly_reached.then(|| format!("reached in {} of {} runs", format_count(runs - self.not_judged), format_count(runs)))
    }
}

/// The line of a short report. Each check comes with its status, or with `None` if it was not judged.
pub(crate) fn fact<'c>(checks: impl Iterator<Item = (&'c str, Option<VerdictStatus>)>) -> Option<(&'static str, String)> {
    let assertions: Vec<(&str, Option<VerdictStatus>)> =
        checks.filter_map(|(name, status)| Some((message_of(name)?, status))).collect();
    let with =
        |wanted| assertions.iter().filter(move |(_, status)| *status == wanted).map(|(message, _)| format!("\"{message}\""));
    let counts = [VerdictStatus::Held, VerdictStatus::Failed].map(|status| (with(Some(status)).count(), status.name()));
    let mut parts: Vec<String> =
        counts.iter().filter(|(count, _)| *count > 0).map(|(count, word)| format!("{count} {word}")).collect();
    let open = with(None).count();
    if open > 0 {
        let names = with(None).take(NAMED_MAX).chain((open > NAMED_MAX).then(|| "…".to_string())).collect::<Vec<_>>().join(", ");
        parts.push(format!("{open} not reached, which only several seeds judge: {names}"));
    }
    (!parts.is_empty()).then(|| ("Assertions", parts.join(", ")))
}
