//! The values of one metric in consecutive rows of a sweep. Most metrics have the same value in every run of a point, so a
//! constant column is stored as one value, and its consumers handle all of its rows at once.

use std::iter::{Chain, Map, RepeatN, repeat_n};
use std::ops::Range;

/// An `Option<f64>` in eight bytes. Cells are equal if their bits are, so 0.0 differs from -0.0.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cell(u64);

impl Cell {
    /// The bits of a NaN, which no metric has as its value. Digests hash these bits, so changing them would invalidate stored
    /// sweeps.
    pub const MISSING: Cell = Cell(u64::MAX);

    #[inline]
    pub fn new(value: Option<f64>) -> Cell {
        value.map_or(Cell::MISSING, |value| Cell(value.to_bits()))
    }

    #[inline]
    pub fn value(self) -> Option<f64> {
        (self != Cell::MISSING).then_some(f64::from_bits(self.0))
    }

    pub(super) fn bits(self) -> u64 {
        self.0
    }
}

/// The cells of a column in row order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Cells {
    Constant {
        cell: Cell,
        len: usize,
    },
    /// Invariant: at least two cells differ. Equal data thus has one representation, and always gives the same file and summary.
    Varying(Vec<Cell>),
}

impl Cells {
    pub const EMPTY: Cells = Cells::Constant { cell: Cell::MISSING, len: 0 };

    pub(crate) fn value(&self, index: usize) -> Option<f64> {
        match self {
            Cells::Constant { cell, .. } => cell.value(),
            Cells::Varying(cells) => cells[index].value(),
        }
    }

    /// The cells of some consecutive rows.
    pub fn slice(&self, rows: Range<usize>) -> Cells {
        match self {
            Cells::Constant { cell, .. } => Cells::Constant { cell: *cell, len: rows.len() },
            Cells::Varying(cells) => cells[rows].to_vec().into(),
        }
    }

    /// Appends the cells of the following rows. If the column starts to vary, it allocates room for `capacity` cells.
    pub(super) fn append(&mut self, other: Cells, capacity: usize) {
        match (&mut *self, other) {
            (_, Cells::Constant { len: 0, .. }) => {}
            (Cells::Constant { len: 0, .. }, other @ Cells::Constant { .. }) => *self = other,
            (Cells::Constant { cell, len }, Cells::Constant { cell: next, len: added }) if *cell == next => *len += added,
            (_, Cells::Constant { cell, len }) => self.extend_varying(&vec![cell; len], capacity),
            (_, Cells::Varying(cells)) => self.extend_varying(&cells, capacity),
        }
    }

    /// Appends cells. The caller guarantees that the result is not constant.
    fn extend_varying(&mut self, added: &[Cell], capacity: usize) {
        match self {
            Cells::Varying(cells) => cells.extend_from_slice(added),
            Cells::Constant { cell, len } => {
                let mut cells = Vec::with_capacity(capacity);
                cells.resize(*len, *cell);
                cells.extend_from_slice(added);
                *self = Cells::Varying(cells);
            }
        }
    }
}

/// Splits a table with `width` cells per row into its columns.
pub(super) fn transpose(table: &[Cell], width: usize) -> Vec<Cells> {
    let Some(first_row) = table.get(..width).filter(|row| !row.is_empty()) else { return vec![Cells::EMPTY; width] };
    // Comparing whole rows without branches lets the compiler use vector instructions.
    let mut changed_bits = vec![0; width];
    for row in table.chunks_exact(width) {
        changed_bits.iter_mut().zip(row.iter().zip(first_row)).for_each(|(bits, (cell, first))| *bits |= cell.0 ^ first.0);
    }
    let len = table.len() / width;
    let column = |index: usize| match changed_bits[index] {
        0 => Cells::Constant { cell: first_row[index], len },
        _ => Cells::Varying(table.chunks_exact(width).map(|row| row[index]).collect()),
    };
    (0..width).map(column).collect()
}

impl From<Vec<Cell>> for Cells {
    fn from(cells: Vec<Cell>) -> Cells {
        let first = cells.first().copied().unwrap_or(Cell::MISSING);
        if cells.iter().all(|cell| *cell == first) {
            Cells::Constant { cell: first, len: cells.len() }
        } else {
            Cells::Varying(cells)
        }
    }
}

impl FromIterator<Option<f64>> for Cells {
    fn from_iter<I: IntoIterator<Item = Option<f64>>>(values: I) -> Cells {
        values.into_iter().map(Cell::new).collect::<Vec<_>>().into()
    }
}

impl IntoIterator for Cells {
    type Item = Option<f64>;
    type IntoIter = Map<Chain<RepeatN<Cell>, std::vec::IntoIter<Cell>>, fn(Cell) -> Option<f64>>;

    fn into_iter(self) -> Self::IntoIter {
        let (constant, varying) = match self {
            Cells::Constant { cell, len } => (repeat_n(cell, len), Vec::new()),
            Cells::Varying(cells) => (repeat_n(Cell::MISSING, 0), cells),
        };
        constant.chain(varying).map(Cell::value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_have_one_representation_however_they_are_built() {
        let bits = |values: &[Option<f64>]| values.iter().map(|value| value.map(f64::to_bits)).collect::<Vec<_>>();
        let choices = [None, Some(0.0), Some(-0.0)];
        for len in 0..=5 {
            for code in 0..3_usize.pow(len) {
                let values: Vec<Option<f64>> = (0..len).map(|digit| choices[code / 3_usize.pow(digit) % 3]).collect();
                let whole: Cells = values.iter().copied().collect();
                assert_eq!(bits(&whole.clone().into_iter().collect::<Vec<_>>()), bits(&values));
                for cut in 0..=values.len() {
                    let table: Vec<Cell> = values[..cut].iter().flat_map(|value| [Cell::MISSING, Cell::new(*value)]).collect();
                    let mut cells = transpose(&table, 2).remove(1);
                    cells.append(values[cut..].iter().copied().collect(), 0);
                    assert_eq!(cells, whole, "{values:?} cut at {cut}");
                }
            }
        }
    }
}
