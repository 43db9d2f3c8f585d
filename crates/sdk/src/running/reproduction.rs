//! Decides which runs show a failure, so that the suggested commands do. One run shows a violated check or a missed bound. For a
//! rate, the commands add the condition as an expectation of its own. Only all runs together show a standard deviation.

use crate::loading::{ScenarioInput, programs};
use crate::terminal::{labelled_command, shell_quoted};
use quorate_lab_core::shrink::{expectation_of_one_run, first_failure};
use quorate_lab_core::why::bill::BillSubject;
use quorate_run::report::cases::Case;
use quorate_run::run::{RunReport, RunSummary};
use quorate_scenario::expect::{Claim, Comparator, Expectation, ExpectationVerdict, VerdictStatus};
use quorate_scenario::plan::Plan;
use std::path::Path;

/// The runs that show a verdict.
pub(crate) struct Reproduction {
    pub(crate) seed: u64,
    /// The number of seeds, starting with `seed`.
    pub(crate) seeds: u64,
    /// The bound that was missed, or the violated check if `shrink` might choose another failure.
    property: Option<String>,
    /// The value of a `--set` flag without which the run would not fail.
    added_expectation: Option<String>,
}

impl Reproduction {
    pub(crate) fn of_seeds(seed: u64, seeds: u64) -> Reproduction {
        Reproduction { seed, seeds, property: None, added_expectation: None }
    }

    /// A single run, for the violation that its headline names.
    pub(crate) fn of_run(report: &RunReport<'_>) -> Reproduction {
        let check = headline_check(report.checks.violations().map(|finding| finding.check));
        let property = check.filter(|check| first_failure(report).as_deref() != Some(*check)).map(str::to_string);
        Reproduction { property, ..Reproduction::of_seeds(report.seed, 1) }
    }

    /// A run that violates `check`. The command names the check unless nothing else has failed.
    fn of_check(report: &RunSummary<'_>, check: Option<&str>, seed: u64) -> Reproduction {
        let failure_count = report.cases().iter().filter(|case| case.standing == VerdictStatus::Failed).count();
        let property = check.filter(|_| failure_count > 1).map(str::to_string);
        Reproduction { property, ..Reproduction::of_seeds(seed, 1) }
    }

    /// The worst run of a case, or all runs if no single one fails it.
    pub(crate) fn of_case(report: &RunSummary<'_>, case: &Case) -> Reproduction {
        let expectation =
            report.plan.expectations.iter().find(|expectation| Some(&expectation.name) == case.expectation.as_ref());
        let check = if case.expectation.is_none() {
            Some(case.text.as_str())
        } else {
            expectation.and_then(|expectation| expectation.claim.check())
        };
        // A program that violates a check usually misses bounds as a consequence, and the check shrinks to a clearer story.
        let is_violation =
            |other: &Case| other.expectation.is_none() && other.standing == VerdictStatus::Failed && other.seed == case.seed;
        let expectation = expectation.filter(|_| !report.plan.protocol.is_opaque || !report.cases().iter().any(is_violation));
        let single_run = case.seed.filter(|_| case.standing == VerdictStatus::Failed).and_then(|seed| match expectation {
            Some(expectation) if check.is_none() => Reproduction::of_expectation(expectation, seed),
            Some(expectation) if demands_violations(&expectation.claim) => None,
            _ => Some(Reproduction::of_check(report, check, seed)),
        });
        single_run.unwrap_or(Reproduction::of_seeds(report.first_seed, report.seeds))
    }

    /// The run that the report's headline is about, or else the first that fails, or all runs if there is none.
    pub(crate) fn of_report(report: &RunSummary<'_>) -> Reproduction {
        if let Some((check, seed)) = report.headline_violation() {
            return Reproduction::of_check(report, Some(check), seed);
        }
        let first_failed_run = |case: &Case| {
            let finding = case.expectation.as_ref().and_then(|name| report.finding(name));
            let seed = finding.map_or(case.seed, |finding| Some(report.first_seed + finding.verdict.first_failed? as u64));
            Reproduction::of_case(report, &Case { seed, ..case.clone() })
        };
        let cases = report.cases();
        let failures = cases.iter().filter(|case| case.standing == VerdictStatus::Failed).map(first_failed_run);
        let first = failures.min_by_key(|failure| (failure.seeds, failure.seed));
        first.unwrap_or(Reproduction::of_seeds(report.first_seed, report.seeds))
    }

    /// A run that counts against the expectation. Returns `None` if one run cannot show that.
    pub(crate) fn of_expectation(expectation: &Expectation, seed: u64) -> Option<Reproduction> {
        let condition = expectation_of_one_run(expectation)?;
        let mut reproduction = Reproduction::of_seeds(seed, 1);
        if matches!(condition.claim, Claim::Compare(_)) {
            let is_key = |character: char| character.is_ascii_alphanumeric() || character == '-' || character == '_';
            let name = if condition.name.chars().all(is_key) { &condition.name } else { "condition" };
            reproduction.added_expectation =
                (condition != *expectation).then(|| format!("expect.{name}-in-this-run={}", condition.text));
            // A command line cannot contain a zero byte.
            reproduction.property = Some(condition.name).filter(|name| !name.contains('\0'));
        }
        Some(reproduction)
    }

    /// Builds the words of `quorate run` or `quorate report`.
    pub(crate) fn command(&self, subcommand: &str, scenario: ScenarioInput<'_>) -> Vec<String> {
        let added = self.added_expectation.iter().filter(|set| !scenario.sets.contains(set));
        let sets: Vec<String> = scenario.sets.iter().chain(added).cloned().collect();
        let mut words = ScenarioInput { sets: &sets, ..scenario }.command_words(subcommand, self.seed);
        words.extend((self.seeds > 1).then(|| format!("--seeds {}", self.seeds)));
        words
    }

    /// Builds the words of `quorate shrink`. Returns `None` if no single run fails.
    pub(crate) fn shrink_command(&self, scenario: ScenarioInput<'_>) -> Option<Vec<String>> {
        let mut words = scenario.command_words("shrink", self.seed);
        words.extend(self.property.as_deref().map(property_flag));
        (self.seeds == 1).then_some(words)
    }
}

/// Whether a claim about a check says that it must not hold in all runs. No single run fails such a claim.
fn demands_violations(claim: &Claim) -> bool {
    let Claim::Compare(comparison) = claim else { return false };
    match comparison.comparator {
        Comparator::Less | Comparator::AtMost => true,
        Comparator::Equal => comparison.bound < 1.0,
        Comparator::Greater | Comparator::AtLeast => false,
    }
}

/// Reports name `converges` last, because it usually fails as a consequence.
fn headline_check(violated: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    violated.min_by_key(|name| *name == "converges")
}

/// The line with the command that explains the first missed bound on a time, or else an overload of the first seed. `verdicts` are
/// those of the runs from `first_seed` on.
pub(crate) fn latency_step<'v>(
    scenario: ScenarioInput<'_>,
    plan: &Plan,
    verdicts: impl IntoIterator<Item = &'v ExpectationVerdict>,
    first_seed: u64,
    is_overloaded: bool,
) -> String {
    if scenario.path == Path::new("-") || !programs::repeats(plan) {
        return String::new();
    }
    let mut missed = plan.expectations.iter().zip(verdicts).filter(|(_, verdict)| verdict.standing == VerdictStatus::Failed);
    let words = missed.find_map(|(expectation, verdict)| {
        BillSubject::of_expectation(plan, expectation)?;
        let run = Reproduction::of_expectation(expectation, first_seed + verdict.first_failed.unwrap_or(0) as u64)?;
        Some([scenario.command_words("why", run.seed), vec![property_flag(&run.property?)]].concat())
    });
    let of_overload = || [scenario.command_words("why", first_seed), vec!["--operation all".to_string()]].concat();
    words.or_else(|| is_overloaded.then(of_overload)).map_or_else(String::new, |words| labelled_command("Why slow", &words))
}

/// Formats `--property`, whose value may look like a flag.
pub(crate) fn property_flag(name: &str) -> String {
    format!("--property{}{}", if name.starts_with('-') { '=' } else { ' ' }, shell_quoted(name))
}
