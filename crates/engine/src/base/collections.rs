//! Hash maps and sets with a fixed hasher. Their iteration order is still arbitrary, so results of a run must not depend on it.

use crate::base::random::StableHasherBuilder;
pub use quorate_collections::{ChunkMap, ChunkSet, CompactSort, Entry};

/// A hash map with a fixed hasher.
#[allow(clippy::disallowed_types, reason = "the ban is on the random default hasher; this is its replacement")]
pub type HashMap<K, V> = std::collections::HashMap<K, V, StableHasherBuilder>;

#[allow(clippy::disallowed_types, reason = "the ban is on the random default hasher; this is its replacement")]
pub type HashSet<T> = std::collections::HashSet<T, StableHasherBuilder>;
