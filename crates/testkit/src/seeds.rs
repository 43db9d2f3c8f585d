//! Runs single seeds of scenario files, for tests of seeds that once failed.

use crate::{Suite, scenarios};
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;

/// Asserts that `seed` holds. `scenario` is a name such as `raft/swarm`, followed by any overrides as `KEY=VALUE`.
#[track_caller]
pub fn assert_holds(suite: &Suite, scenario: &str, seed: u64) {
    let (verdict, failures) = run(suite, scenario, seed);
    assert_eq!(verdict, VerdictStatus::Held, "{scenario}, seed {seed}: {failures}");
}

/// Like [`assert_holds`], but the seed must have a failure that mentions `reason`.
#[track_caller]
pub fn assert_fails(suite: &Suite, scenario: &str, seed: u64, reason: &str) {
    let (verdict, failures) = run(suite, scenario, seed);
    assert!(verdict == VerdictStatus::Failed && failures.contains(reason), "{scenario}, seed {seed}: {verdict:?} {failures}");
}

fn run(suite: &Suite, scenario: &str, seed: u64) -> (VerdictStatus, String) {
    let words: Vec<String> = scenario.split(' ').map(String::from).collect();
    let plan = scenarios::load(suite.family, &format!("{}.toml", words[0]), &words[1..]);
    let report = run_seed(&plan, seed, Verify::IfExpected).unwrap_or_else(|failure| panic!("{scenario}: {failure}"));
    (report.verdict, format!("{:?}", report.failures()))
}
