//! A compact set of operation ids, for detecting duplicates.

use quorate_collections::ChunkMap;

/// The ids seen so far, as ranges of consecutive numbers. Most histories have a single range.
#[derive(Default)]
pub(super) struct IdSet {
    /// Maps the first id of each range to its last id.
    ranges: ChunkMap<i64, i64>,
}

impl IdSet {
    /// Adds an id. Returns `false` if the set already contained it.
    pub(super) fn insert(&mut self, id: i64) -> bool {
        let previous = self.ranges.range(..=id).next_back().map(|(first, last)| (*first, *last));
        match previous {
            Some((_, last)) if id <= last => return false,
            Some((first, last)) if last + 1 == id => drop(self.ranges.insert(first, id)),
            _ => drop(self.ranges.insert(id, id)),
        }
        if let Some(next) = id.checked_add(1)
            && let Some(last) = self.ranges.remove(&next)
        {
            let (_, range_last) = self.ranges.range_mut(..=id).next_back().expect("the id was just inserted");
            *range_last = last;
        }
        true
    }

    /// Approximate memory use: about 24 bytes for each range.
    pub(super) fn bytes(&self) -> u64 {
        self.ranges.len() as u64 * 24
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicates_are_found_in_any_order() {
        let mut ids = IdSet::default();
        for id in [5, 3, 4, 9, i64::MAX, i64::MIN, 6, 8, 7] {
            assert!(ids.insert(id), "{id}");
            assert!(!ids.insert(id), "{id}");
        }
        assert_eq!(ids.ranges, ChunkMap::from([(i64::MIN, i64::MIN), (3, 9), (i64::MAX, i64::MAX)]));
    }
}
