//! Judges a point of a sweep from its stored rows and evidence, as `quorate run --seeds` judges the same runs.

use super::stored_checks::{NOT_STORED, infer_checks, needs_evidence};
use super::stored_rows::{RowCursor, StoredBlock};
use super::{Manifest, PointSummary};
use quorate_engine::collections::ChunkSet;
use quorate_run::estimate::Distribution;
use quorate_run::estimate::columns::SpillFile;
use quorate_run::judge::RunSet;
use quorate_run::judge::{ExpectationResult, Judgement};
use quorate_run::run::OperationLatencies;
use quorate_run::value::{MARK, RunNotes};
use quorate_run::value::{Overloaded, Unanswered};
use quorate_scenario::expect::{
    Claim, Comparator, Comparison, Expectation, ExpectationVerdict, MetricRef, NotApplied, Statistic, StoppingRule, Subject,
    VerdictStatus,
};
use quorate_scenario::metrics::{Meaning, Unit};
use quorate_scenario::statistics::LatencyScope;
use std::io;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// The verdict on all runs of one point.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct PointVerdict {
    pub point: u64,
    pub judgement: Judgement,
    /// Whether the rows lacked their evidence, as those of earlier releases do.
    pub lacks_evidence: bool,
    /// The latencies of the measurement window, pooled over the runs. The evidence has them only if the scenario has a `[window]`
    /// or an expectation that pools latencies.
    pub window_latencies: Option<OperationLatencies>,
    /// The operations that `window_latencies` omits, if their share is large. Set by [`PointVerdict::with_unanswered`].
    pub window_unanswered: Option<Unanswered>,
    /// Present if at least half of the runs are overloaded. Set by [`PointVerdict::with_unanswered`].
    pub overloaded: Option<Overloaded>,
    /// The checks that some run violated, although they count as held, because the protocol did not promise them there.
    pub anomalies: Vec<&'static str>,
    pub(crate) not_applied: Vec<NotApplied>,
    /// The values of the bounds that do not apply. Their verdicts mean nothing.
    pub only_measured: Vec<ExpectationResult>,
    /// The metrics whose summary does not tell what their runs have noted.
    pub(crate) qualified_metrics: ChunkSet<Arc<str>>,
    /// The metrics that the fixed time of a fault may bias.
    pub(crate) shifted_metrics: ChunkSet<Arc<str>>,
    /// Those of `qualified_metrics` and `shifted_metrics`, once the caller has measured them.
    pub(crate) distributions: Vec<Distribution>,
    lacks_notes: bool,
}

impl Deref for PointVerdict {
    type Target = Judgement;

    fn deref(&self) -> &Judgement {
        &self.judgement
    }
}

impl DerefMut for PointVerdict {
    fn deref_mut(&mut self) -> &mut Judgement {
        &mut self.judgement
    }
}

/// Takes the rows of one point in order, in bounded memory.
pub struct PointJudge<'e> {
    point: u64,
    expectations: &'e [Expectation],
    runs: RunSet<'e>,
    cursor: RowCursor,
    not_applied: Vec<NotApplied>,
    qualified_metrics: ChunkSet<Arc<str>>,
    shifted_metrics: ChunkSet<Arc<str>>,
    lacks_notes: bool,
    lacks_evidence: bool,
}

impl<'e> PointJudge<'e> {
    /// `expectations` are those that apply at the point. Keeps about `memory_bytes` of values in memory, and writes the rest to
    /// `file`.
    pub fn new(
        manifest: &Manifest,
        point: u64,
        expectations: &'e [Expectation],
        memory_bytes: usize,
        file: impl SpillFile + 'static,
    ) -> PointJudge<'e> {
        let runs = RunSet::new(expectations, memory_bytes, Box::new(file));
        let cursor = RowCursor::new(manifest, point, |name| runs.needs(name));
        let (not_applied, qualified_metrics, shifted_metrics, lacks_notes, lacks_evidence) = Default::default();
        PointJudge {
            point,
            expectations,
            runs,
            cursor,
            not_applied,
            qualified_metrics,
            shifted_metrics,
            lacks_notes,
            lacks_evidence,
        }
    }

    /// The indices of the columns that the expectations need.
    pub fn columns(&self) -> &[usize] {
        &self.cursor.columns
    }

    /// Adds the next block of the point's rows.
    ///
    /// # Errors
    /// If the file cannot be written.
    ///
    /// # Panics
    /// If the block lacks one of [`PointJudge::columns`].
    pub fn add_block(&mut self, block: StoredBlock<'_>) -> io::Result<()> {
        let evidence = block.evidence.and_then(|evidence| evidence.of_point(self.point));
        self.lacks_notes |= evidence.is_none_or(|evidence| evidence.notes.runs.is_empty());
        if let Some(evidence) = evidence {
            if !evidence.latencies.is_empty() {
                self.runs.pool_latencies();
            }
            self.not_applied.clone_from(&evidence.not_applied);
            // The evidence covers all blocks of a part.
            let notes = evidence.notes.shapes.iter().filter(|_| evidence.first_row == block.rows.first);
            self.qualified_metrics.extend(notes.clone().flat_map(RunNotes::noted_metrics).cloned());
            self.shifted_metrics.extend(notes.flat_map(RunNotes::shifted_metrics).cloned());
        }
        self.cursor.visit(block, |run, has_checks| {
            if !has_checks {
                self.lacks_evidence = true;
                run.checks = infer_checks(self.expectations, run);
            }
            self.runs.add_run(run)
        })
    }

    /// Judges the rows that were added.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn finish(self) -> io::Result<PointVerdict> {
        let mut judgement = self.runs.judge(StoppingRule::FixedSample, true)?;
        // A point that expects nothing only measures.
        if !self.expectations.is_empty() {
            judgement = judgement.into_test();
        }
        if self.lacks_evidence {
            for finding in judgement.findings.iter_mut().filter(|it| needs_evidence(&it.expectation.claim, &self.cursor.run)) {
                finding.verdict = ExpectationVerdict { observed: NOT_STORED.to_string(), ..ExpectationVerdict::default() };
                finding.estimate = None;
            }
            judgement.verdict = judgement.findings.iter().map(|it| it.verdict.standing).max().unwrap_or(VerdictStatus::Held);
            judgement.first_failed_seed = judgement.first_failed_seed_of_findings();
        }
        let held = judgement.required_checks().filter(|check| check.standing == VerdictStatus::Held);
        Ok(PointVerdict {
            point: self.point,
            anomalies: held.filter(|check| check.unpromised_violation().is_some()).map(|check| check.name).collect(),
            judgement,
            lacks_evidence: self.lacks_evidence,
            window_latencies: OperationLatencies::of_set(&self.runs, LatencyScope::Window)?.filter(|_| !self.lacks_evidence),
            window_unanswered: None,
            overloaded: None,
            not_applied: self.not_applied,
            only_measured: Vec::new(),
            qualified_metrics: self.qualified_metrics,
            shifted_metrics: self.shifted_metrics,
            distributions: Vec::new(),
            lacks_notes: self.lacks_notes,
        })
    }
}

impl PointVerdict {
    /// Adds what only the summary of all metrics shows: overload and unanswered operations.
    #[must_use]
    pub fn with_unanswered(mut self, manifest: &Manifest, summary: &PointSummary) -> PointVerdict {
        self.overloaded = summary.overloaded(manifest);
        self.window_unanswered = summary.unanswered(LatencyScope::Window, manifest);
        // Without notes, only the meaning shows that a missing value is a wait that the run outlasted.
        for (column, metric) in manifest.columns.iter().zip(&summary.metrics).filter(|_| self.lacks_notes) {
            if column.meaning.is_wait && metric.as_ref().is_some_and(|metric| metric.values < summary.runs) {
                self.qualified_metrics.insert(column.name.as_str().into());
            }
        }
        self
    }

    /// Counts a comparison with other runs among the expectations of the point.
    pub fn add_comparison(&mut self, name: &str, text: &str, standing: VerdictStatus, observed: String) {
        // No claim can state a comparison. This one only says that no single run decides it.
        let subject = Subject::Statistic(Statistic::Mean, MetricRef::new("comparison", Unit::Count, Meaning::PLAIN));
        let claim = Claim::Compare(Comparison { subject, comparator: Comparator::AtMost, bound: 0.0, confidence: None });
        self.findings.push(ExpectationResult {
            expectation: Expectation { name: name.to_string(), text: text.to_string(), claim },
            is_declared: true,
            verdict: ExpectationVerdict { standing, observed, ..ExpectationVerdict::default() },
            estimate: None,
        });
        self.verdict = self.verdict.max(standing);
    }

    /// Whether the point has an expectation or a finding of this name, even one that does not apply.
    pub fn lists(&self, name: &str) -> bool {
        self.findings.iter().any(|finding| finding.expectation.name == name)
            || self.not_applied.iter().any(|entry| entry.name == name)
    }

    pub(super) fn distribution_of(&self, metric: &str) -> Option<&Distribution> {
        self.distributions.iter().find(|distribution| distribution.name == metric)
    }

    pub(super) fn mark(&self) -> &'static str {
        if self.caveats.is_empty() { "" } else { MARK }
    }

    /// The verdict with its mark and anomalies.
    pub(super) fn qualified_verdict(&self) -> String {
        let mut text = self.verdict.name().to_string() + self.mark();
        if !self.anomalies.is_empty() {
            text += &format!("; violated, but not promised: {}", self.anomalies.join(", "));
        }
        text
    }

    /// The index of the first run that fails the point by itself. `None` if only statistics over the runs failed.
    pub fn decisive_run(&self) -> Option<usize> {
        let holds_for_each_run = |finding: &&ExpectationResult| {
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
