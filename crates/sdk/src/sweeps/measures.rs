//! Summarises the columns that a figure or a table shows.

use super::judge;
use super::read::Results;
use crate::resources::parallel::progress_bar;
use crate::terminal::CliError;
use quorate_lab::figures::{Chart, SweepChart, SweepMeasure};
use quorate_lab::internal::{PointTable, SweepSource, measure_table, sweep_table};
use quorate_lab::sweep::{PointSummary, PointVerdict};

/// Reads the points that the figure needs, and draws it with the verdicts on these points.
pub(crate) fn draw_summaries(results: &Results, figure: &SweepChart, verdicts: &[PointVerdict]) -> Result<Chart, CliError> {
    figure.draw(verdicts, |measure| summarise_measure(results, measure, figure.points()))
}

/// `verdicts` are those on all points, or empty if they are unknown.
pub(crate) fn tabulate(results: &Results, columns: &[String], verdicts: &[PointVerdict]) -> Result<PointTable, CliError> {
    let expectations = judge::expectations(results, &mut results.reader(Vec::new()), 0)?.unwrap_or_default();
    let source = SweepSource { manifest: &results.manifest, expectations: &expectations, plan_at: &|point| results.plan(point) };
    let (probes, table) = sweep_table(source, columns).map_err(CliError::Input)?;
    let (points, mut verdicts) = (Vec::from_iter(0..results.manifest.points()), verdicts.to_vec());
    judge::add_probes(results, &probes, &mut verdicts)?;
    measure_table(&table, &verdicts, |measure| summarise_measure(results, measure, &points))
}

/// Summarises one metric at each of the points.
pub(crate) fn summarise_measure(
    results: &Results,
    measure: &SweepMeasure,
    points: &[u64],
) -> Result<Vec<PointSummary>, CliError> {
    let progress = progress_bar(points.len() as u64, "points");
    let (mut summariser, mut summaries) = (measure.summariser(), Vec::new());
    let mut reader = results.reader(measure.source_columns());
    for &point in points {
        let rows = results.manifest.rows_of(point);
        reader.seek(rows.start);
        summariser.start_point(&measure.manifest, point);
        while let Some(block) = reader.next(rows.end)? {
            summariser.add_rows(&measure.manifest, &measure.evaluate(point, block));
        }
        // The quantiles of very many runs take further passes.
        while !summariser.end_pass().is_empty() {
            reader.seek(rows.start);
            while let Some(block) = reader.next(rows.end)? {
                summariser.add_columns(&measure.evaluate(point, block).values, &[0]);
            }
        }
        summaries.push(summariser.finish());
        progress.inc(1);
    }
    progress.finish_and_clear();
    Ok(summaries)
}
