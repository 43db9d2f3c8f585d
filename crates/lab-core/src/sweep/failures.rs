//! Groups the runs of a sweep that failed or are undecided, by their check and the kind of its message.

use super::checks::{Kind, Pattern, kind_of};
use super::evidence::PointEvidence;
use super::{Evidence, Manifest, Rows};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_harness::job::Findings;
use quorate_harness::judge::Status;
use quorate_harness::judge::describe;
use quorate_run::judge::has_only_rate_expectations;
use quorate_run::value::RunNotes;
use quorate_scenario::expect::{Claim, Expectation, RunResults, VerdictStatus};
use quorate_scenario::metrics::Value;
use std::cmp::Reverse;

/// Bounds the memory. Further kinds of message share one group for each check.
const GROUPS_MAX: usize = 1_000;

/// The runs that fail in the same way, or are undecided for the same reason.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FailureGroup {
    pub verdict: VerdictStatus,
    /// The name of a check, or of an expectation that each run must meet.
    pub check: String,
    /// That of the first run.
    pub message: String,
    /// Whether the other runs may have messages of any kind.
    pub is_mixed: bool,
    pub run_count: u64,
    pub first_row: u64,
}

/// Takes the rows of a sweep in ascending order.
#[derive(Default)]
pub struct FailureGroups {
    groups: Vec<FailureGroup>,
    /// Finds a group by its verdict, its check and, unless it is mixed, the kind of its message.
    indices: ChunkMap<(VerdictStatus, String, Option<Kind>), usize>,
    /// The runs that did not hold, and that an earlier release has stored without their checks.
    pub ungrouped_count: u64,
}

/// What a run has to say about one check or expectation.
struct Problem<'e> {
    verdict: VerdictStatus,
    check: &'e str,
    message: String,
    /// `None` if the message may be that of an earlier run.
    kind: Option<Kind>,
}

impl FailureGroups {
    /// `rows` belong to one point, and have all columns. A run that fails counts for each check that it violates, and not for the
    /// undecided ones.
    pub fn add_rows(&mut self, manifest: &Manifest, rows: &Rows, evidence: Option<&Evidence>) {
        let evidence = evidence.and_then(|evidence| evidence.of_point(manifest.point_and_seed(rows.first).0));
        let mut problems_by_outcome = ChunkMap::new();
        for index in (0..rows.len()).filter(|index| rows.verdicts[*index] != VerdictStatus::Held) {
            let row = rows.first + index as u64;
            let Some((evidence, outcome)) = evidence.and_then(|evidence| Some((evidence, evidence.outcome_of(row)?))) else {
                self.ungrouped_count += 1;
                continue;
            };
            let notes = evidence.index_of(row).and_then(|index| evidence.notes.of_run(index)).unwrap_or_default();
            let run = StoredRun { manifest, rows, index, checks: &evidence.outcomes[outcome], notes };
            let of_checks = &*problems_by_outcome.entry(outcome).or_insert_with(|| problems_of_checks(evidence, run.checks));
            // An expected check that had nothing to judge is no problem by itself, but leaves its expectation undecided.
            let is_new =
                |claim: &Claim| claim.binds_each_run() && of_checks.iter().all(|other| Some(other.check) != claim.check());
            let expected = evidence.expectations.iter().filter(|expectation| is_new(&expectation.claim));
            let expected = expected.filter(|expectation| evidence.not_applied.iter().all(|entry| entry.name != expectation.name));
            let expected: Vec<(&Expectation, _)> = expected.map(|one| (one, one.claim.judge_run(&run))).collect();
            let verdicts = of_checks.iter().map(|problem| problem.verdict).chain(expected.iter().map(|(_, verdict)| *verdict));
            let Some(worst) = verdicts.max().filter(|worst| *worst != VerdictStatus::Held) else { continue };
            of_checks.iter().filter(|problem| problem.verdict == worst).for_each(|problem| self.add(row, problem));
            for (expectation, _) in expected.into_iter().filter(|(_, verdict)| *verdict == worst) {
                let observed = expectation.judge_one(&run).observed;
                let message = format!("{observed}; expected {}", expectation.text.trim());
                let status = if worst == VerdictStatus::Failed { Status::Violated } else { Status::Undecided };
                let kind = Some((status, Pattern::of(&observed, &[])));
                self.add(row, &Problem { verdict: worst, check: &expectation.name, message, kind });
            }
        }
    }

    fn add(&mut self, row: u64, problem: &Problem<'_>) {
        let Problem { verdict, check, ref message, ref kind } = *problem;
        let mut key = (verdict, check.to_string(), kind.clone());
        if self.groups.len() >= GROUPS_MAX && !self.indices.contains_key(&key) {
            key.2 = None;
        }
        let is_mixed = key.2.is_none();
        let index = *self.indices.entry(key).or_insert_with(|| {
            let (check, message) = (check.to_string(), message.to_string());
            self.groups.push(FailureGroup { verdict, check, message, is_mixed, run_count: 0, first_row: row });
            self.groups.len() - 1
        });
        self.groups[index].run_count += 1;
    }

    /// Failures precede undecided runs, and larger groups smaller ones.
    pub fn sorted(&self) -> Vec<&FailureGroup> {
        let mut indices: Vec<usize> = (0..self.groups.len()).collect();
        indices.compact_sort_by_key(|index| (Reverse((self.groups[*index].verdict, self.groups[*index].run_count)), *index));
        indices.into_iter().map(|index| &self.groups[index]).collect()
    }
}

/// Leaves out the checks that the scenario allows to fail at some rate.
fn problems_of_checks<'e>(evidence: &'e PointEvidence, checks: &'e Findings) -> Vec<Problem<'e>> {
    let problems = checks.iter().map(|finding| {
        let has_kind = evidence.node_names.is_some() || finding.status != Status::Violated;
        let kind = has_kind.then(|| kind_of(finding, evidence.node_names.as_deref().unwrap_or_default()));
        Problem { verdict: VerdictStatus::of_finding(finding), check: finding.check, message: describe(finding), kind }
    });
    let binding = problems.filter(|problem| !has_only_rate_expectations(&evidence.expectations, problem.check));
    binding.filter(|problem| problem.verdict != VerdictStatus::Held).collect()
}

struct StoredRun<'r> {
    manifest: &'r Manifest,
    rows: &'r Rows,
    index: usize,
    checks: &'r Findings,
    notes: RunNotes,
}

impl RunResults for StoredRun<'_> {
    fn metric(&self, name: &str) -> Option<f64> {
        self.rows.values[self.manifest.columns.iter().position(|column| column.name == name)?].value(self.index)
    }

    fn findings(&self) -> &Findings {
        self.checks
    }

    fn inexact_value(&self, name: &str) -> Option<Value> {
        self.notes.value(name)
    }
}
