//! Ordered maps and sets, and a sort, that compile to little code.
//!
//! [`ChunkMap`] and [`ChunkSet`] have the methods, the order, the `Debug` text and the hash of the standard library's `BTreeMap` and
//! `BTreeSet`. The compiler generates a B-tree again for each pair of key and value types, and quorate has hundreds of such pairs.
//! Here only `entries` and `iter` know the types, and the storage below them works on bytes.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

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
