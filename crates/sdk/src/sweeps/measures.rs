//! Estimates the measures that a figure or a table shows.

use super::judge;
use super::read::{Reader, Results};
use crate::resources::parallel::progress_bar;
use crate::resources::spill;
use crate::terminal::CliError;
use quorate_lab_core::figures::sweep::point_table::PointTable;
use quorate_lab_core::figures::sweep::source::SweepSource;
use quorate_lab_core::figures::{Chart, SweepChart, SweepMeasure, SweepTable};
use quorate_lab_core::sweep::PointVerdict;
use quorate_lab_core::sweep::point_measures::{PointEstimator, PointMeasures};
use quorate_run::estimate::Estimate;
use quorate_run::value::RunRow;

/// Reads the points that the figure needs, and draws it with the verdicts on these points.
pub(crate) fn draw_summaries(results: &Results, figure: &SweepChart, verdicts: &[PointVerdict]) -> Result<[Chart; 2], CliError> {
    figure.draw(verdicts, &mut |measures| estimate_measures(results, measures, figure.points()))
}

/// `verdicts` are those on all points, or empty if they are unknown.
pub(crate) fn tabulate(results: &Results, columns: &[String], verdicts: &[PointVerdict]) -> Result<PointTable, CliError> {
    let expectations = judge::expectations(results, &mut results.reader(Vec::new()), 0)?.unwrap_or_default();
    let source = SweepSource { manifest: &results.manifest, expectations: &expectations, plan_at: &|point| results.plan(point) };
    let table = SweepTable::new(source, columns).map_err(CliError::Input)?;
    let (points, mut verdicts) = (Vec::from_iter(0..results.manifest.points()), verdicts.to_vec());
    judge::add_probes(results, &table.probes, &mut verdicts)?;
    table.measure(&verdicts, &mut |measures| estimate_measures(results, measures, &points))
}

/// The estimates of each measure at each of the points.
fn estimate_measures(results: &Results, measures: &[&SweepMeasure], points: &[u64]) -> Result<Vec<Vec<Estimate>>, CliError> {
    let progress = progress_bar(points.len() as u64, "points");
    let measures_at = |point: &u64| PointMeasures::of(measures, *point);
    let mut reader = results.reader(PointMeasures::columns(&results.manifest, points.iter().map(measures_at)));
    let mut lists = vec![Vec::new(); measures.len()];
    for measures in points.iter().map(measures_at) {
        let estimates = read_point(results, &mut reader, measures, |_| {})?.values().map_err(spill::error)?;
        lists.iter_mut().zip(estimates).for_each(|(list, estimate)| list.push(estimate));
        progress.inc(1);
    }
    progress.finish_and_clear();
    Ok(lists)
}

/// Measures again the metrics that are unfinished or qualified in some run, because their summaries count only numbers.
pub(super) fn add_distributions(results: &Results, verdicts: &mut [PointVerdict]) -> Result<(), CliError> {
    let measures_at = |verdict: &PointVerdict| PointMeasures::qualified_in(&results.manifest, verdict);
    let mut reader = results.reader(PointMeasures::columns(&results.manifest, verdicts.iter().filter_map(measures_at)));
    for verdict in verdicts {
        if let Some(measures) = measures_at(verdict) {
            read_point(results, &mut reader, measures, |_| {})?.add_distributions_to(verdict).map_err(spill::error)?;
        }
    }
    Ok(())
}

/// `inspect` also gets each run.
pub(crate) fn read_point(
    results: &Results,
    reader: &mut Reader<'_>,
    measures: PointMeasures,
    mut inspect: impl FnMut(&RunRow),
) -> Result<PointEstimator, CliError> {
    let point = measures.point();
    let mut estimator = measures.into_estimator(&results.manifest, spill::RESULTS_IN_MEMORY_BYTES, tempfile::spooled_tempfile(0));
    reader.read_point(point, |block| estimator.add_block(block, &mut inspect))?;
    Ok(estimator)
}
