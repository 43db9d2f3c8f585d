//! Counts how often each check failed, over runs that arrive one at a time.

use super::judgement;
use crate::value::RunRow;
use quorate_harness::judge::{Finding, Status, describe};
use quorate_scenario::expect::checks::{TESTED, is_assertion};
use quorate_scenario::expect::{Claim, Expectation, ExpectationVerdict, VerdictStatus};

/// The result of one check over many runs.
#[derive(Clone, PartialEq, Debug)]
pub struct CheckSummary {
    /// The name of the check.
    pub name: &'static str,
    /// Failed if any run failed, or if none of several reached this assertion of a program. Otherwise undecided if any run is.
    pub standing: VerdictStatus,
    /// Number of runs with a violation.
    pub failed: u64,
    /// Number of runs in which the check was undecided.
    pub undecided: u64,
    /// Number of runs in which the check was skipped, because the protocol does not guarantee the property under the faults
    /// of that run.
    pub not_judged: u64,
    /// The first seed with a violation.
    pub first_failed_seed: Option<u64>,
    /// The evidence of the first violation. Without violations, the seed and the reason of the first undecided run; or else the
    /// first violation that the protocol had not promised to avoid; if all runs were skipped, the reason for skipping.
    pub evidence: String,
    /// The 95 % upper confidence bound on the failure rate. `None` unless the check was evaluated and always held.
    pub failures_below: Option<f64>,
    /// If the check counts as held, the finding that `evidence` quotes. Otherwise only its name is set.
    pub(crate) unjudged: Finding,
}

impl CheckSummary {
    /// The check that says what all runs have left untested.
    pub(super) fn untested(reason: &str, runs: u64) -> CheckSummary {
        CheckSummary {
            name: TESTED,
            standing: VerdictStatus::Undecided,
            failed: 0,
            undecided: runs,
            not_judged: 0,
            first_failed_seed: None,
            evidence: reason.to_string(),
            failures_below: None,
            unjudged: Finding::default(),
        }
    }

    /// Counts the runs in which the check did not hold, and quotes the first.
    pub(crate) fn describe_with_example(&self, runs: u64) -> String {
        self.standing.with_example(if self.failed > 0 { self.failed } else { self.undecided }, runs, &self.evidence)
    }

    /// The first violation, if the check counts as held although a run violated it, because the protocol did not promise it there.
    pub fn unpromised_violation(&self) -> Option<Finding> {
        (self.unjudged.status == Status::Unpromised).then(|| self.unjudged.clone())
    }

    /// Qualifies a statement that the check never failed; empty if that needs no qualification.
    pub(crate) fn caveat(&self) -> &'static str {
        if self.unpromised_violation().is_some() { "; violated in other runs, where it is not promised" } else { "" }
    }

    /// Presents a check that did not hold as an expectation. Unlike a real one, it ignores the runs that did not judge the check.
    pub(super) fn to_finding(&self, first_seed: u64, runs: u64) -> judgement::ExpectationResult {
        let CheckSummary { name, standing, failed, undecided, .. } = *self;
        let observed = self.describe_reach(runs).unwrap_or_else(|| self.describe_with_example(runs));
        let first_failed = self.first_failed_seed.map(|seed| (seed - first_seed) as usize);
        let verdict = ExpectationVerdict { standing, observed, failed, undecided, first_failed, ..ExpectationVerdict::default() };
        let expectation = Expectation { name: name.to_string(), text: name.to_string(), claim: Claim::Check(name) };
        judgement::ExpectationResult { expectation, is_declared: false, verdict, estimate: None }
    }
}

/// A tally for each check that appears in any run. Some checks are reported only by runs in which they failed, so a run that does
/// not report a check passed it.
#[derive(Default)]
pub(super) struct CheckTallies {
    runs: u64,
    checks: Vec<(&'static str, CheckTally)>,
}

#[derive(Default)]
struct CheckTally {
    held: u64,
    failed: Occurrences,
    undecided: Occurrences,
    not_judged: Occurrences,
    /// The finding that `not_judged` quotes: the first unpromised violation, or else the first of all.
    quoted: Finding,
}

/// The runs with one kind of verdict.
#[derive(Default)]
struct Occurrences {
    count: u64,
    /// The seed and the evidence of the first such run.
    first: Option<(u64, String)>,
}

impl CheckTallies {
    pub(super) fn add_run(&mut self, run: &RunRow) {
        self.runs += 1;
        for finding in &run.checks {
            let index = self.checks.iter().position(|(known, _)| *known == finding.check).unwrap_or_else(|| {
                self.checks.push((finding.check, CheckTally::default()));
                self.checks.len() - 1
            });
            let tally = &mut self.checks[index].1;
            let occurrences = match finding.status {
                Status::Held => {
                    tally.held += 1;
                    continue;
                }
                Status::Violated => &mut tally.failed,
                status if status.is_undecided() => &mut tally.undecided,
                status => {
                    if tally.not_judged.count == 0 || status == Status::Unpromised && !tally.is_unpromised() {
                        tally.quoted = finding.clone();
                        tally.not_judged.first = None;
                    }
                    &mut tally.not_judged
                }
            };
            occurrences.count += 1;
            occurrences.first.get_or_insert_with(|| (run.seed, describe(finding)));
        }
    }

    pub(super) fn summaries(&self) -> Vec<CheckSummary> {
        self.checks.iter().map(|(name, tally)| tally.summary(name, self.runs)).collect()
    }

    /// Like [`CheckTallies::summaries`], for runs that are all there will be: some run must have reached each assertion.
    pub(super) fn final_summaries(&self) -> Vec<CheckSummary> {
        let mut summaries = self.summaries();
        for (summary, (_, tally)) in summaries.iter_mut().zip(&self.checks) {
            summary.fail_if_unreached(self.runs, &tally.quoted.reason);
        }
        summaries
    }
}

impl CheckTally {
    fn is_unpromised(&self) -> bool {
        self.quoted.status == Status::Unpromised
    }

    fn summary(&self, name: &'static str, runs: u64) -> CheckSummary {
        let CheckTally { held, failed, undecided, not_judged, .. } = self;
        // A program without a catalogue does not report the assertions that it has not reached.
        let must_be_reached = is_assertion(name) && not_judged.count > 0;
        let judged_runs = if must_be_reached { held + failed.count } else { runs - not_judged.count };
        let (standing, evidence_run) = match (&failed.first, &undecided.first) {
            (Some(first), _) => (VerdictStatus::Failed, Some(first)),
            (None, Some(first)) => (VerdictStatus::Undecided, Some(first)),
            (None, None) => (VerdictStatus::Held, not_judged.first.as_ref().filter(|_| judged_runs == 0 || self.is_unpromised())),
        };
        let mut unjudged = if standing == VerdictStatus::Held { self.quoted.clone() } else { Finding::default() };
        unjudged.check = name;
        CheckSummary {
            name,
            standing,
            unjudged,
            failed: failed.count,
            undecided: undecided.count,
            not_judged: runs - judged_runs,
            first_failed_seed: failed.first.as_ref().map(|(seed, _)| *seed),
            evidence: evidence_run.map_or_else(String::new, |(seed, evidence)| match standing {
                VerdictStatus::Undecided if runs > 1 => format!("with seed {seed}, {evidence}"),
                _ => evidence.clone(),
            }),
            failures_below: (standing == VerdictStatus::Held && judged_runs > 0)
                .then(|| failure_rate_bound(if must_be_reached { runs } else { judged_runs })),
        }
    }
}

pub fn summarise_checks(runs: &[RunRow]) -> Vec<CheckSummary> {
    let mut tallies = CheckTallies::default();
    runs.iter().for_each(|run| tallies.add_run(run));
    tallies.summaries()
}

/// The one-sided 95 % Clopper-Pearson upper bound on the probability of an event that never occurred in `runs` runs.
/// Approximately 3 / `runs` (the rule of three).
pub(crate) fn failure_rate_bound(runs: u64) -> f64 {
    -libm::expm1(libm::log(0.05) / runs as f64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_check::Verdict;
    use quorate_harness::job::Check;

    fn run(seed: u64, checks: &[(&'static str, Verdict)]) -> RunRow {
        let mut run = RunRow { seed, verdict: VerdictStatus::Held, ..RunRow::default() };
        checks.iter().cloned().for_each(|(name, verdict)| run.checks.push(Check { name, verdict }));
        run
    }

    #[test]
    fn the_failure_rate_bound_follows_the_rule_of_three() {
        for (runs, bound) in [(1, 0.95), (2, 0.776_393), (10, 0.258_866), (1_000, 0.002_991_2)] {
            assert!((failure_rate_bound(runs) - bound).abs() < 1e-6, "{runs}: {}", failure_rate_bound(runs));
        }
    }

    #[test]
    fn checks_reported_by_a_single_run_are_included() {
        let broken = ("rare", Verdict::Violation("evidence".to_string()));
        let runs = [run(3, &[("usual", Verdict::Ok)]), run(4, &[("usual", Verdict::Ok), broken])];
        let summaries = summarise_checks(&runs);
        let summaries: Vec<_> = summaries.iter().map(|check| (check.name, check.failed, check.first_failed_seed)).collect();
        assert_eq!(summaries, [("usual", 0, None), ("rare", 1, Some(4))]);
    }

    #[test]
    fn the_first_undecided_run_of_several_is_named() {
        let undecided = |seed| run(seed, &[("converges", Verdict::Unknown("the run is too short".to_string()))]);
        let runs = [run(3, &[("converges", Verdict::Ok)]), undecided(4), undecided(5)];
        assert_eq!(summarise_checks(&runs)[0].evidence, "with seed 4, the run is too short");
        assert_eq!(summarise_checks(&runs[1..2])[0].evidence, "the run is too short");
    }
}
