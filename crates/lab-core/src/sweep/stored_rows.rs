//! Turns the stored rows of a sweep back into runs, for whatever judges or measures them.

use super::{Cell, Cells, Evidence, Manifest, Rows};
use quorate_run::stored::notes::presume_waits;
use quorate_run::value::{RunNotes, RunRow};
use std::io;
use std::sync::Arc;

/// Consecutive rows of one point.
#[derive(Clone, Copy)]
pub struct StoredBlock<'b> {
    pub rows: &'b Rows,
    /// The index in the manifest of each of `rows.values`.
    pub columns: &'b [usize],
    /// `None` in the sweeps of the first release.
    pub evidence: Option<&'b Evidence>,
    /// Stands in for notes that an earlier release did not store.
    pub assumed_notes: &'b RunNotes,
}

/// Reuses one run for all rows of a point, which avoids allocations.
pub(crate) struct RowCursor {
    point: u64,
    /// For each of `run.slices`, its index in the manifest.
    pub(crate) columns: Vec<usize>,
    /// For each of `run.slices`, its name if it is a wait.
    waits: Vec<Option<String>>,
    pub(crate) run: RunRow,
}

impl RowCursor {
    /// The runs get only the metrics for which `is_needed` is true.
    pub(crate) fn new(manifest: &Manifest, point: u64, is_needed: impl Fn(&str) -> bool) -> RowCursor {
        let columns: Vec<usize> = (0..manifest.columns.len()).filter(|index| is_needed(&manifest.columns[*index].name)).collect();
        let slices = columns.iter().map(|index| (Arc::from(manifest.columns[*index].name.as_str()), None)).collect();
        let declared = columns.iter().map(|index| &manifest.columns[*index]);
        let waits = declared.map(|column| column.meaning.is_wait.then(|| column.name.clone())).collect();
        RowCursor { point, columns, waits, run: RunRow { seed: manifest.first_seed, slices, ..RunRow::default() } }
    }

    /// Visits the run of each row, with whether its checks were stored. The block must follow the previous one.
    pub(crate) fn visit(
        &mut self,
        block: StoredBlock<'_>,
        mut visit: impl FnMut(&mut RunRow, bool) -> io::Result<()>,
    ) -> io::Result<()> {
        let StoredBlock { rows, columns, evidence, assumed_notes } = block;
        let position = |needed: &usize| columns.iter().position(|column| column == needed).expect("a needed column is missing");
        let cells: Vec<&Cells> = self.columns.iter().map(|needed| &rows.values[position(needed)]).collect();
        let evidence = evidence.and_then(|evidence| evidence.of_point(self.point));
        let waits = self.waits.iter().zip(&cells).filter_map(|(name, cells)| Some((name.as_deref()?, cells)));
        let waits = waits.filter(|(_, cells)| !matches!(cells, Cells::Constant { cell: Cell::MISSING, .. }));
        let (run, mut current_outcome) = (&mut self.run, None);
        for (index, verdict) in rows.verdicts.iter().enumerate() {
            run.verdict = *verdict;
            run.slices.iter_mut().zip(&cells).for_each(|((_, value), cells)| *value = cells.value(index));
            let stored = evidence.and_then(|evidence| Some((evidence, evidence.index_of(rows.first + index as u64)?)));
            if let Some((evidence, index)) = stored {
                let outcome = evidence.runs[index];
                if current_outcome.replace(outcome) != Some(outcome) {
                    run.checks.clone_from(&evidence.outcomes[outcome]);
                }
                evidence.latencies.get(index).into_iter().for_each(|latencies| run.latencies.clone_from(latencies));
            }
            if let Some(notes) = stored.and_then(|(evidence, index)| evidence.notes.of_run(index)) {
                run.notes = notes;
            } else {
                run.notes.clone_from(assumed_notes);
                presume_waits(run, waits.clone().map(|(name, _)| name));
            }
            visit(run, stored.is_some())?;
            run.seed = run.seed.wrapping_add(1);
        }
        Ok(())
    }
}
