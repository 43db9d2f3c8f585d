//! Summarises the columns that a figure or a LaTeX table shows.

use super::read::Results;
use crate::resources::parallel::progress_bar;
use crate::terminal::CliError;
use quorate_lab::figures::{Chart, SweepChart, SweepMeasure};
use quorate_lab::sweep::{PointSummary, PointVerdict};

/// Reads the points that the figure needs, and draws it with the verdicts on these points.
pub(crate) fn draw_summaries(results: &Results, figure: &SweepChart, verdicts: &[PointVerdict]) -> Result<Chart, CliError> {
    figure.draw(verdicts, |measure| summarise_measure(results, measure, figure.points()))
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
