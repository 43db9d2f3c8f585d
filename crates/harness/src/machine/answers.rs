//! Caches the response to each applied command, so that a retry is answered without being executed again.

use super::Response;
use quorate_derive::Wire;
use quorate_engine::OpId;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Answers {
    /// Each applied operation with its response, in ascending order of operations.
    entries: Vec<(OpId, Response)>,
}

impl Answers {
    pub(super) fn get(&self, operation: OpId) -> Option<&Response> {
        self.search(operation).ok().map(|index| &self.entries[index].1)
    }

    pub(super) fn insert(&mut self, operation: OpId, answer: Response) {
        match self.search(operation) {
            Ok(index) => self.entries[index].1 = answer,
            Err(index) => self.entries.insert(index, (operation, answer)),
        }
    }

    /// The index of an operation, or the index at which to insert it.
    fn search(&self, operation: OpId) -> Result<usize, usize> {
        match self.entries.last() {
            // Fast path: a new operation usually has the highest id, so the binary search can be skipped.
            Some((last, _)) if *last >= operation => self.entries.binary_search_by_key(&operation, |(other, _)| *other),
            _ => Err(self.entries.len()),
        }
    }
}
