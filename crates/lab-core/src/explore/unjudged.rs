//! Finds the checks and expectations of a scenario on which a search has no verdict.

use super::Explored;
use quorate_engine::groups::group_in_order;
use quorate_scenario::expect::checks::SHARED;
use quorate_scenario::expect::{Claim, Expectation};

impl Explored {
    /// The checks that depend on time. The search has judged them only at the times that its paths happen to have.
    pub(super) fn timed_checks(&self) -> Vec<&'static str> {
        let mut checks = self.plan.protocol.timed_checks.to_vec();
        let is_expected = |name: &&str| self.expectations.iter().any(|expectation| expectation.claim.check() == Some(name));
        checks.extend(SHARED.iter().map(|check| check.name).filter(is_expected));
        checks
    }

    /// The checks that have seen every step, those that only the runs of paths have judged, and those that nothing has. Omits the
    /// checks that depend on time, and those whose violation the search has missed.
    pub(super) fn checks_by_coverage(&self) -> [Vec<&'static str>; 3] {
        let (timed, monitored) = (self.timed_checks(), &self.coverage.monitored_checks);
        let is_covered = |name: &&str| !timed.contains(name) && self.missed.iter().all(|(missed, _)| missed != name);
        let is_other = |name: &&str| is_covered(name) && !monitored.contains(name);
        let unjudged = self.plan.protocol.checks.iter().map(|check| check.name).filter(|name| !self.judged_checks.contains(name));
        [
            monitored.iter().copied().filter(is_covered).collect(),
            self.judged_checks.iter().copied().filter(is_other).collect(),
            unjudged.filter(is_other).collect(),
        ]
    }

    /// The expectations that the search has not judged, each with the reason.
    pub(super) fn unjudged_expectations(&self) -> Vec<(&Expectation, &'static str)> {
        let (timed, [every_step, whole_runs, _]) = (self.timed_checks(), self.checks_by_coverage());
        let undecided_metric = self.plan.protocol.undecided_metric;
        let is_about_blocking = |claim: &Claim| claim.metric().is_some_and(|metric| Some(&*metric.name) == undecided_metric);
        let reason = |claim: &Claim| match claim {
            Claim::Compare(_) if claim.check().is_some() => Some("a search gives no rates"),
            Claim::Compare(_) if is_about_blocking(claim) => Some(match self.exploration.allows_restarts {
                true => {
                    "a search judges no bounds on metrics, but --no-restarts finds states in which this one never returns to 0"
                }
                false => "the search tests only whether this metric returns to 0 in the end",
            }),
            Claim::Compare(_) => Some("a search judges no bounds on metrics"),
            Claim::Check(_) if self.counterexample.is_some() => None,
            Claim::Check(name) if every_step.contains(name) || whole_runs.contains(name) => None,
            Claim::Check(name) if timed.contains(name) => Some("the check depends on time, and a search tries only orders"),
            Claim::Check(name) if self.missed.iter().any(|(missed, _)| missed == name) => Some("the search misses a violation"),
            Claim::Check(_) => Some("no run of a path has decided the check"),
        };
        self.expectations.iter().filter_map(|expectation| Some((expectation, reason(&expectation.claim)?))).collect()
    }

    /// The sentences that limit the headline, and belong right after it.
    pub fn caveats(&self) -> Vec<String> {
        let missed = self.missed.iter().map(|(check, evidence)| {
            let evidence = evidence.lines().next().unwrap_or_default();
            format!("A run with the scenario's own times and without faults violates {check}: {evidence}.")
        });
        let groups = group_in_order(self.unjudged_expectations().into_iter().map(|(Expectation { name, text, .. }, reason)| {
            (reason, if name == text { name.clone() } else { format!("{name} ({text})") })
        }));
        missed.chain(groups.iter().map(|(reason, labels)| format!("Not judged: {}; {reason}.", labels.join(", ")))).collect()
    }
}
