//! What the operations of a workload write, beyond what a [`ClientOperation`](super::ClientOperation) can say.

use super::request_trace::ValueFinder;
use crate::wire::Wire;
use std::collections::BTreeSet;
use std::ops::Range;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Writes {
    /// The numbers of the populations whose updates each take a key that no update has had.
    pub fresh_populations: BTreeSet<u32>,
    /// The fresh keys of planned operations. Those of the populations follow.
    pub planned_fresh_keys: Range<u32>,
    /// Whether the `amount` of each planned update is the value that it writes, or 0 for a fresh value.
    pub amounts_are_values: bool,
}

/// The value that a request writes, which is the last one that its encoding marks.
pub fn written_value(request: &impl Wire) -> Option<u64> {
    ValueFinder::scan(request).values.last().copied()
}
