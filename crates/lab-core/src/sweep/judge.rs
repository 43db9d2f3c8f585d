//! Judges a point of a sweep from its stored rows and evidence, as `quorate run --seeds` judges the same runs.

use super::{Cells, Evidence, Manifest, PointSummary, Rows};
use crate::expect::{Claim, Comparison, Expectation, ExpectationVerdict, NotApplied, Subject, VerdictStatus};
use crate::run::{
    Caveat, CheckSummary, OperationLatencies, Overloaded, SeedResult, SpillFile, StoredRuns, Unanswered, overall_verdict,
};
use crate::statistics::{Latencies, LatencyScope};
use quorate_check::Verdict;
use quorate_engine::outcome::Digest;
use std::io;
use std::sync::Arc;

/// The verdict on all runs of one point.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct PointVerdict {
    pub point: u64,
    pub verdict: VerdictStatus,
    /// The lowest seed whose run violates a check or an expectation that failed.
    pub first_failed_seed: Option<u64>,
    /// Each expectation, followed by the other checks that did not hold.
    pub findings: Vec<Finding>,
    /// Whether the rows lacked their evidence, as those of earlier releases do.
    pub lacks_evidence: bool,
    /// The latencies of the measurement window, pooled over the runs. The evidence has them only if the scenario has a `[window]`
    /// or an expectation that pools latencies.
    pub window_latencies: Option<OperationLatencies>,
    /// The operations that `window_latencies` omits, if their share is large. Set by [`PointVerdict::with_unanswered`].
    pub window_unanswered: Option<Unanswered>,
    /// Present if at least half of the runs are overloaded. Set by [`PointVerdict::with_unanswered`].
    pub overloaded: Option<Overloaded>,
    /// Why the verdict says little, if it is "held" and does. Set by [`PointVerdict::with_unanswered`].
    pub caveat: Option<Caveat>,
    /// The checks that some run violated, although they count as held, because the protocol did not promise them there.
    pub anomalies: Vec<&'static str>,
    pub(crate) not_applied: Vec<NotApplied>,
    /// The values of the bounds that do not apply. Their verdicts mean nothing.
    pub(crate) only_measured: Vec<Finding>,
    has_judged_check: bool,
}

/// The verdict on one expectation or check at one point.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// A check that the scenario does not name appears as an expectation with the name of the check.
    pub expectation: Expectation,
    /// Whether the expectation is an entry of `[expect]`.
    pub is_declared: bool,
    pub verdict: ExpectationVerdict,
}

/// Takes the rows of one point in order, in bounded memory.
pub struct PointJudge<'e> {
    point: u64,
    first_seed: u64,
    expectations: &'e [Expectation],
    runs: StoredRuns<'e>,
    /// For each metric in `run.slices`, its index among the columns of the sweep.
    columns: Vec<usize>,
    /// The current row. Reusing it avoids allocations.
    run: SeedResult,
    not_applied: Vec<NotApplied>,
    lacks_evidence: bool,
}

/// Stands for all checks of a run whose evidence is missing.
const ALL_CHECKS: &str = "checks";
const NOT_STORED: &str = "the release that wrote this sweep did not store enough to tell";

impl<'e> PointJudge<'e> {
    /// Keeps about `memory_bytes` of values in memory, and writes the rest to `file`.
    pub fn new(
        manifest: &Manifest,
        point: u64,
        expectations: &'e [Expectation],
        memory_bytes: usize,
        file: impl SpillFile + 'static,
    ) -> PointJudge<'e> {
        let is_expected = |name: &str| expectations.iter().filter_map(Expectation::reading).any(|metric| metric.needs(name));
        let columns: Vec<usize> =
            (0..manifest.columns.len()).filter(|index| is_expected(&manifest.columns[*index].name)).collect();
        let run = SeedResult {
            seed: manifest.first_seed,
            digest: Digest(0),
            verdict: VerdictStatus::Held,
            checks: Vec::new(),
            metrics: Vec::new(),
            slices: columns.iter().map(|index| (Arc::from(manifest.columns[*index].name.as_str()), None)).collect(),
            latencies: Latencies::default(),
        };
        let runs = StoredRuns::new(expectations, memory_bytes, Box::new(file));
        PointJudge {
            point,
            first_seed: manifest.first_seed,
            expectations,
            runs,
            columns,
            run,
            not_applied: Vec::new(),
            lacks_evidence: false,
        }
    }

    /// The indices of the columns that the expectations need.
    pub fn columns(&self) -> &[usize] {
        &self.columns
    }

    /// Adds the next block of the point's rows. `rows.values[i]` holds the column with index `columns[i]`.
    ///
    /// # Errors
    /// If the file cannot be written.
    ///
    /// # Panics
    /// If `columns` lacks one of [`PointJudge::columns`].
    pub fn add_rows(&mut self, rows: &Rows, columns: &[usize], evidence: Option<&Evidence>) -> io::Result<()> {
        let position = |needed: &usize| columns.iter().position(|column| column == needed).expect("a needed column is missing");
        let cells: Vec<&Cells> = self.columns.iter().map(|needed| &rows.values[position(needed)]).collect();
        let evidence = evidence.and_then(|evidence| evidence.of_point(self.point));
        if evidence.is_some_and(|evidence| !evidence.latencies.is_empty()) {
            self.runs.pool_latencies();
        }
        evidence.iter().for_each(|evidence| self.not_applied.clone_from(&evidence.not_applied));
        let mut current_outcome = None;
        for (index, verdict) in rows.verdicts.iter().enumerate() {
            self.run.slices.iter_mut().zip(&cells).for_each(|((_, value), cells)| *value = cells.value(index));
            let stored = evidence.and_then(|evidence| {
                let run_index = (rows.first + index as u64).checked_sub(evidence.first_row)? as usize;
                Some((evidence, *evidence.runs.get(run_index)?, run_index))
            });
            if let Some((evidence, outcome, run_index)) = stored {
                if current_outcome.replace(outcome) != Some(outcome) {
                    self.run.checks.clone_from(&evidence.outcomes[outcome].verdicts);
                    self.run.additions_mut().findings.clone_from(&evidence.outcomes[outcome].findings);
                }
                self.run.replace_latencies(evidence.latencies.get(run_index).cloned().unwrap_or_default());
            } else {
                self.lacks_evidence = true;
                self.run.checks = self.infer_checks(*verdict);
            }
            self.runs.add_run(&self.run)?;
            self.run.seed = self.run.seed.wrapping_add(1);
        }
        Ok(())
    }

    /// Infers the checks of a run from the verdict of its row, which combines them with the bounds that one run can decide.
    fn infer_checks(&self, row_verdict: VerdictStatus) -> Vec<(&'static str, Verdict)> {
        let claims = || self.expectations.iter().map(|expectation| &expectation.claim);
        let may_explain_failure = |claim: &Claim| {
            let is_missed_bound = claim.metric().is_some() && claim.judge_run(&self.run) == VerdictStatus::Failed;
            self.needs_evidence(claim) || is_missed_bound && claim.needs_several_runs().is_none()
        };
        let each_check = if row_verdict == VerdictStatus::Held { Verdict::Ok } else { Verdict::Unknown(NOT_STORED.to_string()) };
        let all_checks = match row_verdict == VerdictStatus::Failed && !claims().any(may_explain_failure) {
            true => Verdict::Violation("a check failed".to_string()),
            false => each_check.clone(),
        };
        claims().filter_map(Claim::check).map(|name| (name, each_check.clone())).chain([(ALL_CHECKS, all_checks)]).collect()
    }

    /// Whether the rows alone say nothing about the claim.
    fn needs_evidence(&self, claim: &Claim) -> bool {
        let is_stored = |name: &Arc<str>| self.run.slices.iter().any(|(stored, _)| stored == name);
        matches!(claim, Claim::Compare(_)) && !claim.metric().is_some_and(|metric| is_stored(&metric.name))
    }

    /// Judges the rows that were added.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn finish(self) -> io::Result<PointVerdict> {
        let judgement = self.runs.judge(self.first_seed)?;
        let declared = self.expectations.iter().zip(judgement.expectations).map(|(expectation, verdict)| {
            let unknown = || ExpectationVerdict { observed: NOT_STORED.to_string(), ..ExpectationVerdict::default() };
            let verdict = if self.lacks_evidence && self.needs_evidence(&expectation.claim) { unknown() } else { verdict };
            Finding { expectation: expectation.clone(), is_declared: true, verdict }
        });
        let (mut findings, only_measured): (Vec<Finding>, Vec<Finding>) =
            declared.partition(|finding| self.not_applied.iter().all(|entry| entry.name != finding.expectation.name));
        let (applied, verdicts): (Vec<Expectation>, Vec<ExpectationVerdict>) =
            findings.iter().map(|finding| (finding.expectation.clone(), finding.verdict.clone())).unzip();
        let (verdict, first_failed_seed) =
            overall_verdict(&applied, |index| self.first_seed + index as u64, &verdicts, &judgement.checks);
        let is_declared = |name| self.expectations.iter().any(|expectation| expectation.claim == Claim::Check(name));
        let checks = judgement.checks.iter().filter(|check| check.standing != VerdictStatus::Held && !is_declared(check.name));
        findings.extend(checks.map(|check| self.finding_of_check(check)));
        let verdict = match self.lacks_evidence {
            true => findings.iter().map(|finding| finding.verdict.standing).max().unwrap_or(VerdictStatus::Held),
            false => verdict,
        };
        let first_failed_seed = first_failed_seed.filter(|_| verdict == VerdictStatus::Failed);
        Ok(PointVerdict {
            point: self.point,
            verdict,
            first_failed_seed,
            findings,
            lacks_evidence: self.lacks_evidence,
            window_latencies: judgement.window_latencies.filter(|_| !self.lacks_evidence),
            window_unanswered: None,
            overloaded: None,
            caveat: None,
            anomalies: judgement.anomalies,
            not_applied: self.not_applied,
            only_measured,
            has_judged_check: judgement.checks.iter().any(|check| check.not_judged < self.run.seed.wrapping_sub(self.first_seed)),
        })
    }

    fn finding_of_check(&self, check: &CheckSummary) -> Finding {
        let (expectation, verdict) = check.to_expectation(self.first_seed, self.run.seed.wrapping_sub(self.first_seed));
        Finding { expectation, is_declared: false, verdict }
    }
}

impl PointVerdict {
    /// Adds a large share of unanswered operations to the verdicts on latencies, as the report of many seeds does, and marks
    /// an overloaded point.
    #[must_use]
    pub fn with_unanswered(mut self, manifest: &Manifest, summary: &PointSummary) -> PointVerdict {
        self.overloaded = Overloaded::of_point(manifest, summary);
        let largest =
            |name: &str| Some(summary.metrics[manifest.columns.iter().position(|column| column.name == name)?].as_ref()?.max);
        let expectations = self.findings.iter().map(|finding| &finding.expectation);
        self.caveat = Caveat::of(self.verdict, self.has_judged_check, expectations, largest);
        self.window_unanswered = Unanswered::of_point_in(LatencyScope::Window, manifest, summary);
        for unanswered in [Unanswered::of_point(manifest, summary), self.window_unanswered].into_iter().flatten() {
            self.findings
                .iter_mut()
                .for_each(|finding| unanswered.add_remark(None, &finding.expectation.claim, &mut finding.verdict));
        }
        self
    }

    /// The verdict with its caveat and anomalies, such as `held (no answer)`.
    pub(super) fn qualified_verdict(&self) -> String {
        let mut text = self.verdict.name().to_string();
        if let Some(caveat) = self.caveat {
            text += &format!(" ({})", caveat.label());
        }
        if !self.anomalies.is_empty() {
            text += &format!("; violated, but not promised: {}", self.anomalies.join(", "));
        }
        text
    }

    /// The index of the first run that fails the point by itself. `None` if only statistics over the runs failed.
    pub fn decisive_run(&self) -> Option<usize> {
        let holds_for_each_run = |finding: &&Finding| {
            matches!(finding.expectation.claim, Claim::Check(_) | Claim::Compare(Comparison { subject: Subject::EachRun(_), .. }))
        };
        self.findings.iter().filter(holds_for_each_run).filter_map(|finding| finding.verdict.first_failed).min()
    }
}

/// Whether every point has the verdict of its worst row. If not, counts of failed rows would mislead: a rate can fail although
/// no row does, and a mean can hold although most rows fail.
pub fn rows_agree(points: &[PointSummary], verdicts: &[PointVerdict]) -> bool {
    points.iter().zip(verdicts).all(|(point, judged)| match judged.verdict {
        VerdictStatus::Failed => point.failed > 0,
        VerdictStatus::Undecided => point.failed == 0 && point.undecided > 0,
        VerdictStatus::Held => point.failed == 0 && point.undecided == 0,
    })
}
