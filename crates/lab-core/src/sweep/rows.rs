//! Stores a sweep's rows (one per run) in columnar blocks and computes their digest. The digest is a sum of row hashes, each of
//! which includes the row number. It is therefore independent of how the rows are split into files and of the order in which they
//! are added, but changes if any row is altered, moved or missing.

use super::{Cells, Manifest};
use quorate_engine::outcome::Digest;
use quorate_engine::random::{Hasher64, mix};
use quorate_engine::wire::Wire;
use quorate_scenario::expect::VerdictStatus;

/// A block of consecutive rows. The row number determines a row's grid point and seed.
#[derive(Clone, PartialEq, Debug)]
pub struct Rows {
    /// The number of the first row within the sweep.
    pub first: u64,
    pub digests: Vec<Digest>,
    pub verdicts: Vec<VerdictStatus>,
    /// The values of each column. Invariant: columns have equal length and contain no NaN.
    pub values: Vec<Cells>,
}

impl Rows {
    pub fn empty(first: u64, columns: usize) -> Rows {
        Rows { first, digests: Vec::new(), verdicts: Vec::new(), values: vec![Cells::EMPTY; columns] }
    }

    /// Makes room for more rows. A column allocates its share only when it starts to vary.
    pub fn reserve(&mut self, additional: usize) {
        self.digests.reserve_exact(additional);
        self.verdicts.reserve_exact(additional);
    }

    pub fn len(&self) -> usize {
        self.digests.len()
    }

    pub fn is_empty(&self) -> bool {
        self.digests.is_empty()
    }

    /// Appends the block that follows this one.
    pub fn append(&mut self, other: Rows) {
        assert_eq!(self.first + self.len() as u64, other.first, "an appended block must start right after the last row");
        self.digests.extend(other.digests);
        self.verdicts.extend(other.verdicts);
        let capacity = self.digests.capacity();
        self.values.iter_mut().zip(other.values).for_each(|(column, more)| column.append(more, capacity));
    }
}

/// Number of rows hashed together. Each step of a row's hash waits for a multiplication, so interleaving several rows keeps the
/// processor busy. The states of this many rows still fit into registers.
const INTERLEAVED_ROWS: usize = 8;

/// The digest of the rows added so far. They may be added in any order, but each only once.
#[derive(Clone, Debug)]
pub struct RowDigest {
    sum: u128,
    rows: u64,
}

impl RowDigest {
    pub const EMPTY: RowDigest = RowDigest { sum: 0, rows: 0 };

    pub fn add(&mut self, manifest: &Manifest, rows: &Rows) {
        // Consecutive rows usually share a point, so cache `(point, hash of its settings)`.
        let mut cached = None;
        let mut start_hash = |index: usize| {
            let row = rows.first + index as u64;
            let (point, seed) = manifest.point_and_seed(row);
            let settings_hash = match cached {
                Some((cached_point, settings_hash)) if cached_point == point => settings_hash,
                _ => manifest.settings_digest(point),
            };
            cached = Some((point, settings_hash));
            let mut hash = Hasher64::new();
            hash.write_u64(row);
            hash.write_u64(settings_hash);
            hash.write_u64(seed);
            hash.write_u64(rows.digests[index].0 as u64);
            hash.write_u64((rows.digests[index].0 >> 64) as u64);
            hash.write_u64(verdict_code(rows.verdicts[index]));
            hash
        };
        let interleaved_end = rows.len() - rows.len() % INTERLEAVED_ROWS;
        for start in (0..interleaved_end).step_by(INTERLEAVED_ROWS) {
            self.add_hashes::<INTERLEAVED_ROWS>(rows, start, std::array::from_fn(|offset| start_hash(start + offset)));
        }
        for index in interleaved_end..rows.len() {
            self.add_hashes(rows, index, [start_hash(index)]);
        }
        self.rows += rows.len() as u64;
    }

    /// Completes the hashes of the `N` rows from index `start` with their metrics, and adds them to the sum.
    fn add_hashes<const N: usize>(&mut self, rows: &Rows, start: usize, mut hashes: [Hasher64; N]) {
        for column in &rows.values {
            match column {
                Cells::Constant { cell, .. } => hashes.iter_mut().for_each(|hash| hash.write_u64(cell.bits())),
                Cells::Varying(cells) => {
                    hashes.iter_mut().zip(&cells[start..][..N]).for_each(|(hash, cell)| hash.write_u64(cell.bits()));
                }
            }
        }
        for (row, hash) in (rows.first + start as u64..).zip(hashes) {
            let hash = hash.finish64();
            self.sum = self.sum.wrapping_add(u128::from(mix(hash, row)) << 64 | u128::from(hash));
        }
    }

    /// Adds the rows of another digest.
    pub fn merge(&mut self, other: &RowDigest) {
        self.sum = self.sum.wrapping_add(other.sum);
        self.rows += other.rows;
    }

    /// The digest of all added rows and of the column names.
    pub fn finish(&self, manifest: &Manifest) -> Digest {
        let axes = manifest.axes.iter().map(|axis| axis.key.as_str());
        let names = axes.chain(manifest.columns.iter().map(|column| column.name.as_str())).map(Wire::wire_digest);
        combine_hashes([self.rows, self.sum as u64, (self.sum >> 64) as u64].into_iter().chain(names))
    }
}

/// The encoding of a verdict in digests. Changing it would invalidate stored sweeps.
fn verdict_code(verdict: VerdictStatus) -> u64 {
    match verdict {
        VerdictStatus::Held => 0,
        VerdictStatus::Failed => 1,
        VerdictStatus::Undecided => 2,
    }
}

/// Combines hashes into one digest that depends on their order.
pub(super) fn combine_hashes(words: impl Iterator<Item = u64>) -> Digest {
    let (low, high, _) = words.fold((0, 1, 0), |(low, high, count): (u64, u64, u64), word| {
        let low = mix(low ^ word, high);
        (low, mix(high ^ word.rotate_left(32), low ^ count), count + 1)
    });
    Digest(u128::from(high) << 64 | u128::from(low))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_scenario::metrics::Unit;

    fn manifest() -> Manifest {
        Manifest::example(&["nodes=3,5", "network.loss=0,0.1,0.2"], 11, 100, &[Unit::Count, Unit::Count])
    }

    fn rows(first: u64, count: u64) -> Rows {
        let numbers = || first..first + count;
        Rows {
            first,
            digests: numbers().map(|row| Digest(u128::from(row) << 70)).collect(),
            verdicts: vec![VerdictStatus::Held; count as usize],
            values: vec![
                numbers().map(|row| Some(row as f64)).collect(),
                numbers().map(|row| (row % 3 > 0).then_some(0.5)).collect(),
            ],
        }
    }

    fn edit_column(rows: &mut Rows, column: usize, edit: impl FnOnce(&mut [Option<f64>])) {
        let mut values: Vec<Option<f64>> = rows.values[column].clone().into_iter().collect();
        edit(&mut values);
        rows.values[column] = values.into_iter().collect();
    }

    fn digest(blocks: &[Rows]) -> Digest {
        let (manifest, mut digest) = (manifest(), RowDigest::EMPTY);
        blocks.iter().for_each(|block| digest.add(&manifest, block));
        digest.finish(&manifest)
    }

    #[test]
    fn the_digest_does_not_depend_on_the_parts_or_their_order() {
        let whole = digest(&[rows(0, 66)]);
        for cut in 1..66 {
            assert_eq!(digest(&[rows(cut, 66 - cut), rows(0, cut)]), whole, "cut at {cut}");
        }
        let mut joined = rows(0, 30);
        joined.append(rows(30, 36));
        assert_eq!(joined, rows(0, 66));
    }

    #[test]
    fn the_digest_depends_on_every_value_and_its_position() {
        let mut digests = vec![digest(&[rows(0, 66)]), digest(&[rows(0, 65)]), digest(&[rows(0, 65), rows(0, 1)])];
        let changes: [fn(&mut Rows); 8] = [
            |rows| rows.first = 1,
            |rows| rows.digests[5].0 ^= 1,
            |rows| rows.digests[5].0 ^= 1 << 127,
            |rows| rows.verdicts[64] = VerdictStatus::Undecided,
            |rows| edit_column(rows, 1, |values| values[7] = None),
            |rows| edit_column(rows, 0, |values| values[0] = Some(-0.0)),
            |rows| edit_column(rows, 1, |values| values.swap(8, 9)),
            |rows| {
                rows.digests.swap(3, 4);
                edit_column(rows, 0, |values| values.swap(3, 4));
                edit_column(rows, 1, |values| values.swap(3, 4));
            },
        ];
        for change in changes {
            let mut changed = rows(0, 65);
            change(&mut changed);
            digests.push(digest(&[changed]));
        }
        for (index, one) in digests.iter().enumerate() {
            assert!(!digests[..index].contains(one), "{index}");
        }
    }
}
