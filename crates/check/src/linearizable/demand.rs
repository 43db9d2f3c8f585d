//! Prunes the linearizability search for objects that consist of single-valued cells, such as registers. An operation *needs* a
//! value if the cell must hold it (a read), and *avoids* a value if the cell must not (a failed compare-and-set). It is *placed*
//! once the search has added it to the order, and *answered* if it has a response. Counting the unplaced operations that need,
//! avoid and write each value reveals dead ends early. Pruning never changes a verdict.

use super::object::{Footprint, Object};
use quorate_collections::ChunkMap;

/// Per-value counts of the unplaced operations, updated as the search places operations and backtracks.
pub(super) struct ValueDemand {
    /// The footprints of all operations, one for each cell that an operation accesses.
    footprints: Vec<NumberedFootprint>,
    /// Offsets into `footprints`, indexed by operation. A final entry holds the total length.
    footprint_offsets: Vec<u32>,
    /// Indexed by operation.
    is_answered: Vec<bool>,
    /// Indexed by value number; see [`NumberedFootprint`].
    counts: Vec<ValueCounts>,
    /// The number of each cell's current value.
    current: Vec<u32>,
    /// The undo stack of the values that the placed operations overwrote.
    overwritten_values: Vec<u32>,
    /// The number of unplaced operations that require a cell not to hold some value, such as a failed compare-and-set.
    avoider_count: u32,
    /// The number of contested values: those that one unplaced operation avoids and another can still write.
    contested_value_count: u32,
}

/// A [`Footprint`] whose values are numbered from 0. Equal values of different cells have different numbers.
#[derive(Clone, Copy)]
struct NumberedFootprint {
    cell: u32,
    needs: u32,
    avoids: u32,
    writes: u32,
    extends: bool,
}

/// Marks an absent value in a [`NumberedFootprint`].
const NONE: u32 = u32::MAX;

/// Counts the unplaced operations that depend on or write one value.
#[derive(Clone, Copy, Default)]
struct ValueCounts {
    /// Operations with a response that need the value.
    answered_needing: u32,
    /// Operations with a response that need the value and then replace it.
    answered_replacing: u32,
    /// All operations that need the value.
    needing: u32,
    writers: u32,
    /// Operations that apply only while the cell does not hold the value.
    avoiding: u32,
}

impl ValueDemand {
    /// Counts the operations, each given as (operation, whether it has a response). Returns `None` if the object's cells do not
    /// hold single values.
    pub(super) fn new<'a, O: Object + 'a>(
        object: &O,
        operations: impl ExactSizeIterator<Item = (&'a O::Op, bool)>,
    ) -> Option<ValueDemand> {
        let initial_values = object.values()?;
        let count = operations.len();
        let mut footprints: Vec<(u32, Footprint)> = Vec::with_capacity(count);
        let (mut footprint_offsets, mut is_answered) = (Vec::with_capacity(count + 1), Vec::with_capacity(count));
        footprint_offsets.push(0);
        // For each cell, the index of its latest footprint.
        let mut latest_by_cell = vec![usize::MAX; initial_values.len()];
        for (op, has_response) in operations {
            let first = footprints.len();
            O::add_footprints(op, &mut footprints)?;
            if footprints.len() > first + 1 {
                merge_by_cell(&mut footprints, first, &mut latest_by_cell);
            }
            footprint_offsets.push(footprints.len() as u32);
            is_answered.push(has_response);
        }
        let mut numbers: ChunkMap<u64, u32> = ChunkMap::new();
        let mut number_of = |cell: u32, value: u32| {
            let next_number = numbers.len() as u32;
            *numbers.entry(u64::from(cell) << 32 | u64::from(value)).or_insert(next_number)
        };
        let current = (0..).zip(initial_values).map(|(cell, value)| number_of(cell, value)).collect();
        let mut number_or_none = |cell: u32, value: Option<u32>| value.map_or(NONE, |value| number_of(cell, value));
        let numbered_footprints = footprints.into_iter().map(|(cell, footprint)| NumberedFootprint {
            cell,
            needs: number_or_none(cell, footprint.needs),
            avoids: number_or_none(cell, footprint.avoids),
            writes: number_or_none(cell, footprint.writes),
            extends: footprint.extends,
        });
        let mut demand = ValueDemand {
            footprints: numbered_footprints.collect(),
            footprint_offsets,
            is_answered,
            counts: vec![ValueCounts::default(); numbers.len()],
            current,
            overwritten_values: Vec::with_capacity(count),
            avoider_count: 0,
            contested_value_count: 0,
        };
        for operation in 0..demand.is_answered.len() as u32 {
            demand.update::<true>(operation);
        }
        Some(demand)
    }

    /// Removes an operation from the counts, because the search placed it.
    pub(super) fn place(&mut self, operation: u32) {
        self.update::<false>(operation);
        for index in self.footprint_range(operation) {
            let NumberedFootprint { cell, writes, .. } = self.footprints[index];
            if writes != NONE {
                self.overwritten_values.push(std::mem::replace(&mut self.current[cell as usize], writes));
            }
        }
    }

    /// Reverts [`ValueDemand::place`] for the most recently placed operation.
    pub(super) fn unplace(&mut self, operation: u32) {
        self.update::<true>(operation);
        for index in self.footprint_range(operation).rev() {
            let NumberedFootprint { cell, writes, .. } = self.footprints[index];
            if writes != NONE {
                self.current[cell as usize] = self.overwritten_values.pop().expect("placing the operation replaced a value");
            }
        }
    }

    fn footprint_range(&self, operation: u32) -> std::ops::Range<usize> {
        let operation = operation as usize;
        self.footprint_offsets[operation] as usize..self.footprint_offsets[operation + 1] as usize
    }

    fn footprints(&self, operation: u32) -> &[NumberedFootprint] {
        &self.footprints[self.footprint_range(operation)]
    }

    /// The current value of the footprint's cell.
    fn current(&self, footprint: &NumberedFootprint) -> u32 {
        self.current[footprint.cell as usize]
    }

    /// Whether the operation can take effect on the current values.
    pub(super) fn is_applicable(&self, operation: u32) -> bool {
        self.footprints(operation).iter().all(|footprint| {
            let current = self.current(footprint);
            (footprint.needs == NONE || footprint.needs == current) && footprint.avoids != current
        })
    }

    /// Whether the operation is answered and no unplaced operation can observe its effect, so that the search need not try
    /// alternatives. Each of its writes must be unconditional, and no unplaced operation may depend on the old or the new value.
    pub(super) fn is_unobservable(&self, operation: u32) -> bool {
        let is_unobserved_access = |footprint: &NumberedFootprint| {
            let (current, written) = (self.counts[self.current(footprint) as usize], footprint.writes);
            written == NONE && !footprint.extends
                || written != NONE
                    && footprint.needs == NONE
                    && current.needing == 0
                    && current.avoiding == 0
                    && self.counts[written as usize].needing == 0
        };
        self.contested_value_count == 0
            && self.is_answered[operation as usize]
            && self.footprints(operation).iter().all(is_unobserved_access)
    }

    /// Whether placing the operation would overwrite a value that answered operations still need, with too few writers left to
    /// restore it. Each operation that needs the value and replaces it uses up one write of the value.
    pub(super) fn destroys_needed_value(&self, operation: u32) -> bool {
        self.footprints(operation).iter().any(|footprint| {
            let current_value = self.current(footprint);
            if footprint.writes == NONE || footprint.writes == current_value {
                return false;
            }
            let current = self.counts[current_value as usize];
            // The operation itself no longer needs the value once it is placed.
            let own_need = u32::from(self.is_answered[operation as usize] && footprint.needs == current_value);
            current.answered_needing - own_need > 0 && current.writers == 0
                || current.answered_replacing - own_need > current.writers
        })
    }

    /// Whether no other unplaced operation can observe the effect of this one, if it is placed now.
    pub(super) fn is_unneeded(&self, operation: u32) -> bool {
        self.footprints(operation).iter().all(|footprint| match footprint.writes {
            NONE => !footprint.extends || self.counts[self.current(footprint) as usize].needing == 0,
            written => {
                self.avoider_count == 0 && self.counts[written as usize].needing == u32::from(footprint.needs == footprint.writes)
            }
        })
    }

    /// Adds an operation to the counts if `ADD` is true, and removes it otherwise.
    fn update<const ADD: bool>(&mut self, operation: u32) {
        let is_answered = self.is_answered[operation as usize];
        for index in self.footprint_range(operation) {
            self.update_footprint::<ADD>(self.footprints[index], is_answered);
        }
    }

    fn update_footprint<const ADD: bool>(&mut self, footprint: NumberedFootprint, is_answered: bool) {
        let NumberedFootprint { needs, avoids, writes, .. } = footprint;
        let adjust = |count: &mut u32, is_counted: bool| {
            *count = if ADD { *count + u32::from(is_counted) } else { *count - u32::from(is_counted) }
        };
        if needs != NONE {
            let value_counts = &mut self.counts[needs as usize];
            adjust(&mut value_counts.needing, true);
            adjust(&mut value_counts.answered_needing, is_answered);
            adjust(&mut value_counts.answered_replacing, is_answered && writes != NONE && writes != needs);
        }
        if avoids != NONE {
            let was_contested = self.is_contested(avoids);
            adjust(&mut self.counts[avoids as usize].avoiding, true);
            adjust(&mut self.avoider_count, true);
            self.update_contested_count(was_contested, avoids);
        }
        if writes != NONE {
            let was_contested = self.is_contested(writes);
            adjust(&mut self.counts[writes as usize].writers, true);
            self.update_contested_count(was_contested, writes);
        }
    }

    /// Whether one unplaced operation avoids the value and another can still write it.
    fn is_contested(&self, value: u32) -> bool {
        let counts = &self.counts[value as usize];
        counts.avoiding > 0 && counts.writers > 0
    }

    fn update_contested_count(&mut self, was_contested: bool, value: u32) {
        match (was_contested, self.is_contested(value)) {
            (false, true) => self.contested_value_count += 1,
            (true, false) => self.contested_value_count -= 1,
            _ => {}
        }
    }
}

/// Merges `footprints[first..]`, which belong to one transaction, into one footprint per cell. The merged footprint needs the
/// value read before the transaction's own writes, and writes the last value. `latest_by_cell` maps each cell to the index of its
/// last footprint.
fn merge_by_cell(footprints: &mut Vec<(u32, Footprint)>, first: usize, latest_by_cell: &mut [usize]) {
    let mut end = first;
    for index in first..footprints.len() {
        let (cell, access) = footprints[index];
        match latest_by_cell[cell as usize] {
            earlier if (first..end).contains(&earlier) => {
                let merged = &mut footprints[earlier].1;
                if merged.writes.is_none() {
                    merged.needs = merged.needs.or(access.needs);
                }
                merged.writes = access.writes.or(merged.writes);
            }
            _ => {
                latest_by_cell[cell as usize] = end;
                footprints[end] = (cell, access);
                end += 1;
            }
        }
    }
    footprints.truncate(end);
}
