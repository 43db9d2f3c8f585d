//! Ordered maps and sets, and a sort, that compile to little code. They are internal to quorate, and no promise.
//!
//! [`ChunkMap`] and [`ChunkSet`] have the methods, the order, the `Debug` text and the hash of the standard library's `BTreeMap` and
//! `BTreeSet`. The compiler generates a B-tree again for each pair of key and value types, and quorate has hundreds of such pairs.
//! Here only `entries` and `iter` know the types, and the storage below them works on bytes.

mod chunk;
mod chunks;
mod entries;
mod entry;
mod iter;
mod map;
mod search;
mod set;
mod sort;
#[cfg(test)]
mod tests;
mod walk;

pub use entry::{Entry, OccupiedEntry, VacantEntry};
pub use iter::{IntoIter, IntoKeys, IntoValues, Iter, IterMut, Keys, Values, ValuesMut};
pub use map::ChunkMap;
pub use set::ChunkSet;
pub use sort::CompactSort;
