//! Caches the response to each applied command, so that a retry is answered without being executed again.

use super::Response;
use quorate_derive::Wire;
use quorate_engine::OpId;

/// The number of trailing entries that are searched linearly before falling back to binary search.
const RECENT_ENTRIES: usize = 8;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct ResponseCache {
    /// Each applied operation with its response, sorted by operation id.
    entries: Vec<(OpId, Response)>,
}

impl ResponseCache {
    #[inline]
    pub(super) fn get(&self, operation: OpId) -> Option<&Response> {
        if self.is_after_all(operation) {
            return None;
        }
        self.search(operation).ok().map(|index| &self.entries[index].1)
    }

    #[inline]
    pub(super) fn insert(&mut self, operation: OpId, response: Response) {
        if self.is_after_all(operation) {
            return self.entries.push((operation, response));
        }
        match self.search(operation) {
            Ok(index) => self.entries[index].1 = response,
            Err(index) => self.entries.insert(index, (operation, response)),
        }
    }

    #[inline]
    fn is_after_all(&self, operation: OpId) -> bool {
        self.entries.last().is_none_or(|(last, _)| *last < operation)
    }

    /// The index of an operation, or the index at which to insert it.
    fn search(&self, operation: OpId) -> Result<usize, usize> {
        // Operations are applied roughly in the order of their ids, so most searches end among the last few entries.
        let recent_start = self.entries.len().saturating_sub(RECENT_ENTRIES);
        match self.entries[recent_start..].iter().rposition(|(other, _)| *other <= operation) {
            Some(offset) if self.entries[recent_start + offset].0 == operation => Ok(recent_start + offset),
            Some(offset) => Err(recent_start + offset + 1),
            None => self.entries[..recent_start].binary_search_by_key(&operation, |(other, _)| *other),
        }
    }
}
