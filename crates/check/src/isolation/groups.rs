//! A compact map from group numbers to lists of items, such as from nodes to their outgoing edges.

use std::ops::Range;

/// Stores all groups in one array. Group `g` is `items[offsets[g]..offsets[g + 1]]`.
pub(super) struct Groups {
    offsets: Vec<u32>,
    pub(super) items: Vec<u32>,
}

impl Groups {
    /// Builds the groups from (group, item) pairs by counting sort. The items of a group keep their order.
    pub(super) fn new(group_count: usize, pairs: impl Iterator<Item = (u32, u32)> + Clone) -> Groups {
        let mut offsets = vec![0; group_count + 1];
        for (group, _) in pairs.clone() {
            offsets[group as usize + 1] += 1;
        }
        for group in 0..group_count {
            offsets[group + 1] += offsets[group];
        }
        let (mut next_positions, mut items) = (offsets.clone(), vec![0; offsets[group_count] as usize]);
        for (group, item) in pairs {
            let position = &mut next_positions[group as usize];
            items[*position as usize] = item;
            *position += 1;
        }
        Groups { offsets, items }
    }

    pub(super) fn count(&self) -> u32 {
        self.offsets.len() as u32 - 1
    }

    /// The range of `items` that holds a group.
    pub(super) fn range(&self, group: u32) -> Range<usize> {
        self.offsets[group as usize] as usize..self.offsets[group as usize + 1] as usize
    }

    pub(super) fn group(&self, group: u32) -> &[u32] {
        &self.items[self.range(group)]
    }
}
