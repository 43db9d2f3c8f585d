//! What the command needs for experiments and comparisons.

use crate::figures::sweep::point_table::PointTable;
use crate::figures::{Chart, SweepChart, SweepMeasure, SweepTable};
use crate::sweep::stored_rows::StoredBlock;
use crate::sweep::{Evidence, PointJudge, PointVerdict, Rows, Sweep};
use quorate_run::measure::{Estimate, RunNotes, RunRow};
use std::io;

/// Like [`SweepTable::to_latex`], for every format.
///
/// # Errors
/// The first error of `read`.
pub fn measure_table<E>(
    table: &SweepTable,
    verdicts: &[PointVerdict],
    mut read: impl FnMut(&[&SweepMeasure]) -> Result<Vec<Vec<Estimate>>, E>,
) -> Result<PointTable, E> {
    table.measure(verdicts, &mut read)
}

/// The runs behind some rows, which have all columns. `None` if the evidence is not theirs.
pub fn stored_runs(sweep: &Sweep, rows: &Rows, evidence: &Evidence) -> Option<Vec<RunRow>> {
    (0..rows.len()).map(|index| sweep.stored_run(rows, index, evidence)).collect()
}

/// The sweep takes these runs as they are, instead of simulating them. Each point has those of its first seeds.
pub fn with_earlier_runs(sweep: Sweep, runs: Vec<Vec<RunRow>>) -> Sweep {
    sweep.with_earlier_runs(runs)
}

/// Like [`stored_runs`], for [`with_earlier_runs`].
pub fn whole_stored_runs(sweep: &Sweep, rows: &Rows, evidence: &Evidence) -> Option<Vec<RunRow>> {
    (0..rows.len()).map(|index| sweep.whole_stored_run(rows, index, evidence)).collect()
}

/// The name of each check of a row, with that of its verdict.
pub fn check_verdicts(evidence: &Evidence, point: u64, row: u64) -> Option<impl Iterator<Item = (&'static str, &'static str)>> {
    Some(evidence.check_verdicts(point, row)?.iter().map(|(check, verdict)| (*check, verdict.name())))
}

/// Like [`SweepChart::draw`]. Also returns the source of its CSV.
///
/// # Errors
/// The first error of `read`.
pub fn draw_sweep<E>(
    chart: &SweepChart,
    verdicts: &[PointVerdict],
    mut read: impl FnMut(&[&SweepMeasure]) -> Result<Vec<Vec<Estimate>>, E>,
) -> Result<[Chart; 2], E> {
    chart.draw_with_data(verdicts, &mut read)
}

/// Like [`PointJudge::add_rows`].
///
/// # Errors
/// If the judge's file cannot be written.
pub fn add_to_judge(judge: &mut PointJudge<'_>, block: StoredBlock<'_>) -> io::Result<()> {
    judge.add_block(block)
}

/// `None` if an earlier release stored the row.
pub fn stored_notes(evidence: &Evidence, point: u64, row: u64) -> Option<RunNotes> {
    evidence.notes(point, row)
}

/// The cells of [`CAVEATS_COLUMN`], unless the parts lack it: for each point, the distinct ones and the index of each run's.
pub fn caveat_cells<'e>(sweep: &Sweep, evidence: &'e Evidence) -> Option<Vec<(Vec<String>, &'e [usize])>> {
    sweep.has_caveats_column.then(|| evidence.caveat_names().collect())
}
