//! The pages of a [`PagedMap`](super::paged_map::PagedMap) by number. Most maps fill them from 0 on, and then need no search.

use quorate_engine::collections::ChunkMap;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct PageTable<P> {
    /// Invariant: ends at the first missing page. The derived `Eq` and `Hash` rely on this canonical form.
    before_gap: Vec<P>,
    after_gap: ChunkMap<u32, P>,
}

impl<P> PageTable<P> {
    pub(super) fn new() -> PageTable<P> {
        PageTable { before_gap: Vec::new(), after_gap: ChunkMap::new() }
    }

    #[inline]
    pub(super) fn get(&self, number: u32) -> Option<&P> {
        self.before_gap.get(number as usize).or_else(|| self.after_gap.get(&number))
    }

    #[inline]
    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut P> {
        self.before_gap.get_mut(number as usize).or_else(|| self.after_gap.get_mut(&number))
    }

    #[cold]
    pub(super) fn add(&mut self, number: u32, page: P) {
        assert!(self.get(number).is_none(), "page {number} exists already");
        if number as usize > self.before_gap.len() {
            self.after_gap.insert(number, page);
            return;
        }
        self.before_gap.push(page);
        while let Some(next) = self.after_gap.remove(&(self.before_gap.len() as u32)) {
            self.before_gap.push(next);
        }
    }

    pub(super) fn remove(&mut self, number: u32) {
        if (number as usize) < self.before_gap.len() {
            self.after_gap.extend((number..).zip(self.before_gap.drain(number as usize..)));
        }
        self.after_gap.remove(&number);
    }

    /// In ascending order of numbers.
    pub(super) fn values(&self) -> impl DoubleEndedIterator<Item = &P> {
        self.before_gap.iter().chain(self.after_gap.values())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equality_depends_only_on_the_pages() {
        let table_of = |numbers: &[u32]| {
            let mut table = PageTable::new();
            numbers.iter().for_each(|number| table.add(*number, *number));
            table
        };
        let mut table = table_of(&[2, 5, 0, 3, 1]);
        assert_eq!(table.before_gap, [0, 1, 2, 3]);
        table.remove(1);
        assert!(table == table_of(&[0, 2, 3, 5]));
    }
}
