//! Keeps what has been decoded of the parts of a sweep, because a command reads a part again for each of its points and metrics.

use super::part::Part;
use quorate_lab_core::sweep::{Cells, Evidence, Manifest, Rows};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

/// A comparison of cases moves back and forth between the parts that hold them.
const PARTS_KEPT_MAX: usize = 4;

/// The parts that were used last, with their indices. The latest is at the end.
pub(super) struct RecentParts<P = DecodedPart>(Mutex<Vec<(u64, Arc<P>)>>);

impl<P> Default for RecentParts<P> {
    fn default() -> RecentParts<P> {
        RecentParts(Mutex::default())
    }
}

impl<P> RecentParts<P> {
    /// Calls `read` unless the part is among the recent ones.
    pub(super) fn get<E>(&self, index: u64, read: impl FnOnce() -> Result<P, E>) -> Result<Arc<P>, E> {
        let mut parts = self.lock();
        let part = match parts.iter().position(|(known, _)| *known == index) {
            Some(position) => parts.remove(position).1,
            None => Arc::new(read()?),
        };
        if parts.len() == PARTS_KEPT_MAX {
            parts.remove(0);
        }
        parts.push((index, part.clone()));
        Ok(part)
    }

    pub(super) fn forget(&self, index: u64) {
        self.lock().retain(|(known, _)| *known != index);
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(u64, Arc<P>)>> {
        // A panic leaves the list valid.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A value that is decoded on first use, or the reason why it cannot be.
type Decoded<T> = OnceLock<Result<T, String>>;

fn decode_once<T, E: ToString>(slot: &Decoded<T>, decode: impl FnOnce() -> Result<T, E>) -> Result<&T, String> {
    slot.get_or_init(|| decode().map_err(|error| error.to_string())).as_ref().map_err(String::clone)
}

/// A part, with the columns and the evidence that have been asked for.
pub(super) struct DecodedPart {
    pub(super) index: u64,
    pub(super) file: Part,
    /// The numbers of its rows in the sweep.
    rows: Range<u64>,
    /// The digests and verdicts, without any metric.
    identities: Decoded<Rows>,
    /// By the manifest's columns.
    metrics: Vec<Decoded<Cells>>,
    evidence: Decoded<Option<Evidence>>,
}

impl DecodedPart {
    pub(super) fn new(manifest: &Manifest, index: u64, file: Part) -> DecodedPart {
        let metrics = manifest.columns.iter().map(|_| OnceLock::new()).collect();
        let rows = manifest.partitioning.rows_of(index);
        DecodedPart { index, file, rows, identities: OnceLock::new(), metrics, evidence: OnceLock::new() }
    }

    /// `None` if an earlier release wrote the part.
    pub(super) fn evidence(&self) -> Result<Option<&Evidence>, String> {
        decode_once(&self.evidence, || self.file.evidence()).map(Option::as_ref)
    }

    /// `columns` are indices into the manifest's columns.
    pub(super) fn rows(&self, manifest: &Manifest, columns: &[usize], rows: Range<u64>) -> Result<Rows, String> {
        let all = decode_once(&self.identities, || self.file.read(manifest, self.rows.start, &[])?.next(self.row_count()))?;
        let positions = self.positions(&rows);
        Ok(Rows {
            first: rows.start,
            digests: all.digests[positions.clone()].to_vec(),
            verdicts: all.verdicts[positions].to_vec(),
            values: self.values(manifest, columns, rows)?,
        })
    }

    /// Like [`DecodedPart::rows`], but returns only the metrics.
    pub(super) fn values(&self, manifest: &Manifest, columns: &[usize], rows: Range<u64>) -> Result<Vec<Cells>, String> {
        let cells = |column: &usize| {
            let reader = || self.file.read(manifest, self.rows.start, &[*column]);
            let decode = || reader()?.values(self.row_count()).map(|mut columns| columns.remove(0));
            Ok(decode_once(&self.metrics[*column], decode)?.slice(self.positions(&rows)))
        };
        columns.iter().map(cells).collect()
    }

    fn row_count(&self) -> usize {
        self.positions(&self.rows).end
    }

    fn positions(&self, rows: &Range<u64>) -> Range<usize> {
        assert!(self.rows.start <= rows.start && rows.end <= self.rows.end, "the rows {rows:?} are not within {:?}", self.rows);
        (rows.start - self.rows.start) as usize..(rows.end - self.rows.start) as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comparisons_of_distant_points_read_each_part_once() {
        let (parts, mut reads) = (RecentParts::default(), Vec::new());
        for point in 0..100 {
            for index in [point / 10, 10 + point / 10] {
                let read = || {
                    reads.push(index);
                    Ok::<u64, ()>(index)
                };
                assert_eq!(parts.get(index, read).as_deref(), Ok(&index));
            }
            assert!(parts.lock().len() <= PARTS_KEPT_MAX);
        }
        reads.sort_unstable();
        assert_eq!(reads, Vec::from_iter(0..20));
    }
}
