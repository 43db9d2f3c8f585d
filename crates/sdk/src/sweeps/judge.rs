//! Judges the points of a stored sweep.

use super::read::{Reader, Results};
use crate::resources::spill;
use crate::terminal::CliError;
use quorate_lab_core::sweep::{PointJudge, PointVerdict};
use quorate_scenario::expect::{Expectation, VerdictStatus};

/// Returns the expectations at a point, and moves `reader` to its first row. The parts of earlier releases have no evidence, so
/// their expectations come from the scenario; the result is `None` if that can no longer be read.
pub(crate) fn expectations(results: &Results, reader: &mut Reader<'_>, point: u64) -> Result<Option<Vec<Expectation>>, CliError> {
    reader.seek(results.manifest.rows_of(point).start);
    reader.open_part()?;
    let stored = reader.evidence()?.and_then(|evidence| evidence.expectations(point)).map(<[Expectation]>::to_vec);
    Ok(stored.or_else(|| Some(results.plan(point)?.expectations)))
}

/// The expectations at a point, by whether they apply there.
pub(super) struct PointExpectations {
    pub(super) applied: Vec<Expectation>,
    /// Figures and tables show their values.
    only_measured: Vec<Expectation>,
}

impl PointExpectations {
    /// Like [`expectations`].
    pub(super) fn read(results: &Results, reader: &mut Reader<'_>, point: u64) -> Result<Option<PointExpectations>, CliError> {
        let Some(all) = expectations(results, reader, point)? else { return Ok(None) };
        let evidence = reader.evidence()?;
        let is_applied =
            |expectation: &Expectation| evidence.is_none_or(|evidence| evidence.is_applied(point, &expectation.name));
        let (applied, only_measured) = all.into_iter().partition(is_applied);
        Ok(Some(PointExpectations { applied, only_measured }))
    }

    /// Adds the values of the bounds that do not apply.
    pub(super) fn add_measured(&self, results: &Results, verdict: &mut PointVerdict) -> Result<(), CliError> {
        if !self.only_measured.is_empty() {
            verdict.only_measured = judge_point(results, verdict.point, &self.only_measured)?.judgement.findings;
            verdict.only_measured.truncate(self.only_measured.len());
        }
        Ok(())
    }
}

pub(super) fn point_judge<'e>(results: &Results, point: u64, expectations: &'e [Expectation]) -> PointJudge<'e> {
    PointJudge::new(&results.manifest, point, expectations, spill::RESULTS_IN_MEMORY_BYTES, tempfile::spooled_tempfile(0))
}

/// Judges some points, and reads only the columns that their expectations need. The result is empty if these are unknown.
pub(crate) fn judge_points(results: &Results, points: &[u64]) -> Result<Vec<PointVerdict>, CliError> {
    let mut verdicts = Vec::new();
    for &point in points {
        let Some(expectations) = PointExpectations::read(results, &mut results.reader(Vec::new()), point)? else {
            return Ok(Vec::new());
        };
        let mut verdict = judge_point(results, point, &expectations.applied)?;
        expectations.add_measured(results, &mut verdict)?;
        verdicts.push(verdict);
    }
    super::comparisons::add_comparisons(results, &mut verdicts)?;
    Ok(verdicts)
}

/// Adds the values that a figure or a table reads from further expectations. The verdicts stay as they are.
pub(crate) fn add_probes(results: &Results, probes: &[Expectation], verdicts: &mut [PointVerdict]) -> Result<(), CliError> {
    for verdict in verdicts.iter_mut().filter(|_| !probes.is_empty()) {
        for mut finding in judge_point(results, verdict.point, probes)?.judgement.findings.into_iter().take(probes.len()) {
            finding.verdict.standing = VerdictStatus::Held;
            verdict.findings.push(finding);
        }
    }
    Ok(())
}

fn judge_point(results: &Results, point: u64, expectations: &[Expectation]) -> Result<PointVerdict, CliError> {
    let mut judge = point_judge(results, point, expectations);
    results.reader(judge.columns().to_vec()).read_point(point, |block| judge.add_block(block))?;
    judge.finish().map_err(spill::error)
}
