//! Operation ids (*dots*) and sets of dots (version vectors and causal contexts), as in Almeida, Shoker and Baquero 2018, §7.1.

use quorate::version_vector;
use quorate_derive::Wire;
use quorate_engine::collections::ChunkSet;
use quorate_engine::state::Datum;
use quorate_engine::wire::FieldVisitor;
use quorate_engine::{NodeId, Sink, UpdateId, Wire};
use std::cmp::Ordering;
use std::fmt;

/// The actor id under which a replica numbers its operations: a node id and a generation. A node that loses its disk starts a new
/// generation, because the node no longer knows which sequence numbers it has used.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Origin {
    pub node: NodeId,
    /// The node's restart count when the generation began, or after 255 restarts a number that the node has not used.
    pub generation: u8,
}

/// The unique id of an operation: its origin and a sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Dot {
    pub origin: Origin,
    /// The sequence number. Starts at 1 for each origin, and is at most [`SEQUENCE_NUMBER_MAX`].
    pub number: u32,
}

/// The highest sequence number in one generation. The wire format packs the generation and the sequence number into four bytes.
pub const SEQUENCE_NUMBER_MAX: u32 = (1 << 24) - 1;

/// By node, then generation, in one comparison.
impl Ord for Origin {
    #[inline]
    fn cmp(&self, other: &Origin) -> Ordering {
        let key = |origin: &Origin| origin.sort_key();
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for Origin {
    #[inline]
    fn partial_cmp(&self, other: &Origin) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// By origin, then number, in one comparison.
impl Ord for Dot {
    #[inline]
    fn cmp(&self, other: &Dot) -> Ordering {
        let key = |dot: &Dot| u128::from(dot.origin.sort_key()) << 64 | u128::from(dot.number);
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for Dot {
    #[inline]
    fn partial_cmp(&self, other: &Dot) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Origin {
    #[inline]
    fn sort_key(self) -> u64 {
        u64::from(self.node.0) << 8 | u64::from(self.generation)
    }

    /// The origin of a node that has never lost its disk.
    pub const fn initial(node: NodeId) -> Origin {
        Origin { node, generation: 0 }
    }

    pub fn dot(self, number: u32) -> Dot {
        Dot { origin: self, number }
    }
}

impl Dot {
    // The lowest and the highest possible dot, for range queries.
    pub const MIN: Dot = Dot { origin: Origin::initial(NodeId(0)), number: 0 };
    pub const MAX: Dot = Dot { origin: Origin { node: NodeId(u32::MAX), generation: u8::MAX }, number: u32::MAX };

    /// Converts the dot to the id under which the simulator tracks which replicas have received an update.
    pub fn to_update_id(self) -> UpdateId {
        UpdateId { origin: self.origin.node, number: (u32::from(self.origin.generation) << 24) | self.number }
    }

    /// Packs the dot into a unique integer: the node in the upper half, generation and sequence number in the lower half.
    pub fn to_u64(self) -> u64 {
        let UpdateId { origin, number } = self.to_update_id();
        u64::from(origin.0) << 32 | u64::from(number)
    }
}

/// A gap-free set of operations: for each origin, the set contains the sequence numbers from 1 up to that origin's count.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct VersionVector {
    counts: version_vector::VersionVector<Origin>,
}

impl VersionVector {
    /// The number of operations of `origin` in the set.
    pub fn count(&self, origin: Origin) -> u32 {
        self.counts.count(origin)
    }

    pub fn contains(&self, dot: Dot) -> bool {
        dot.number <= self.count(dot.origin)
    }

    /// Adds `dot` and all earlier operations of the same origin.
    pub fn extend_to(&mut self, dot: Dot) {
        self.counts.raise(dot.origin, dot.number);
    }

    /// Set union: takes the maximum of each origin's count.
    pub fn merge(&mut self, other: &VersionVector) {
        self.counts.merge(&other.counts);
    }

    /// Whether this set is a superset of `other`.
    pub fn covers(&self, other: &VersionVector) -> bool {
        self.counts.covers(&other.counts)
    }

    /// For each origin of which `other` lacks operations, the first and the last of their numbers.
    pub(crate) fn ahead_of<'a>(&'a self, other: &'a VersionVector) -> impl Iterator<Item = (Origin, u32, u32)> {
        self.counts.ahead_of(&other.counts)
    }

    /// Each origin with its count, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (Origin, u32)> {
        self.counts.iter()
    }

    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    pub fn operation_count(&self) -> u64 {
        self.counts.iter().map(|(_, count)| u64::from(count)).sum()
    }
}

/// An arbitrary set of dots, stored as a version vector plus a "dot cloud" for the dots that follow a gap. The cloud stays small
/// if the set has few gaps. The representation is canonical, so `==` compares the sets.
#[derive(Clone, PartialEq, Eq, Hash, Default, Wire)]
pub struct CausalContext {
    /// The contiguous part: for each origin, the operations up to its first gap.
    pub(super) vector: VersionVector,
    /// The dots that follow a gap. Invariant: no dot in the cloud directly follows its origin's count in `vector`.
    pub(super) cloud: ChunkSet<Dot>,
}

impl CausalContext {
    pub fn contains(&self, dot: Dot) -> bool {
        self.vector.contains(dot) || self.cloud.contains(&dot)
    }

    pub fn insert(&mut self, dot: Dot) {
        let count = self.vector.count(dot.origin);
        if self.cloud.is_empty() && dot.number.checked_sub(1) == Some(count) {
            self.vector.extend_to(dot);
        } else if dot.number > count {
            self.cloud.insert(dot);
            if dot.number == count + 1 {
                self.compact(dot.origin);
            }
        }
    }

    pub fn merge(&mut self, other: &CausalContext) {
        if self.cloud.is_empty() {
            self.vector.merge(&other.vector);
        } else {
            for (origin, _, last) in other.vector.ahead_of(&self.vector).collect::<Vec<_>>() {
                self.vector.extend_to(origin.dot(last));
                self.compact(origin);
            }
        }
        other.cloud.iter().for_each(|dot| self.insert(*dot));
    }

    /// Whether this set is a superset of `other`.
    pub fn covers(&self, other: &CausalContext) -> bool {
        // Our cloud never holds the dot right after our count, so a lower count always means that a dot is missing.
        self.vector.covers(&other.vector) && other.cloud.iter().all(|dot| self.contains(*dot))
    }

    /// The set difference `self - other`. Dots that both version vectors contain are skipped without being enumerated.
    pub fn difference(&self, other: &CausalContext) -> impl Iterator<Item = Dot> {
        let after_prefix = |(origin, count)| (other.vector.count(origin) + 1..=count).map(move |number| Dot { origin, number });
        let from_vector = self.vector.iter().flat_map(after_prefix).filter(|dot| !other.cloud.contains(dot));
        from_vector.chain(self.cloud.iter().copied().filter(|dot| !other.contains(*dot)))
    }

    /// Restores the canonical form: moves the origin's dots that have become contiguous from the cloud into the vector.
    fn compact(&mut self, origin: Origin) {
        let mut next = origin.dot(self.vector.count(origin) + 1);
        while self.cloud.remove(&next) {
            next.number += 1;
        }
        self.vector.extend_to(origin.dot(next.number - 1));
        // Drop the cloud dots that the vector now covers.
        while let Some(stale) = self.cloud.range(origin.dot(0)..=origin.dot(self.vector.count(origin))).next().copied() {
            self.cloud.remove(&stale);
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.generation {
            0 => self.node.fmt(f),
            generation => write!(f, "{}'{generation}", self.node),
        }
    }
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.origin, self.number)
    }
}

impl fmt::Debug for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for CausalContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let vector = self.vector.iter().map(|(origin, count)| format!("{origin}#1..={count}"));
        let parts: Vec<String> = vector.chain(self.cloud.iter().map(Dot::to_string)).collect();
        write!(f, "{{{}}}", parts.join(", "))
    }
}

/// An origin is encoded like a dot with the sequence number 0, in eight bytes.
impl Wire for Origin {
    fn encode(&self, sink: &mut impl Sink) {
        self.dot(0).encode(sink);
    }
}

impl Wire for Dot {
    fn encode(&self, sink: &mut impl Sink) {
        self.to_update_id().encode(sink);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.datum(&|| Datum::Text(format!("{self:?}")));
    }
}

impl Wire for VersionVector {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.counts.len() as u32);
        self.iter().for_each(|(origin, count)| origin.dot(count).encode(sink));
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor
            .datum(&|| Datum::List(self.iter().map(|(origin, count)| Datum::Text(format!("{:?}", origin.dot(count)))).collect()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three operations of each of two origins.
    fn sample_dots() -> Vec<Dot> {
        (0..2).flat_map(|node| (1..=3).map(move |number| Origin::initial(NodeId(node)).dot(number))).collect()
    }

    /// Builds the subset of `sample_dots()` that the bitmask selects.
    fn context_from_mask(mask: u32) -> CausalContext {
        let mut context = CausalContext::default();
        sample_dots().into_iter().enumerate().filter(|(bit, _)| mask >> bit & 1 == 1).for_each(|(_, dot)| context.insert(dot));
        context
    }

    #[test]
    fn contexts_behave_like_sets() {
        for our_mask in 0..64 {
            for their_mask in 0..64 {
                let (ours, theirs) = (context_from_mask(our_mask), context_from_mask(their_mask));
                let mut union = ours.clone();
                union.merge(&theirs);
                assert_eq!(union, context_from_mask(our_mask | their_mask), "{our_mask:b} {their_mask:b}");
                assert_eq!(ours.covers(&theirs), our_mask & their_mask == their_mask, "{our_mask:b} {their_mask:b}");
                let mut difference = CausalContext::default();
                ours.difference(&theirs).for_each(|dot| difference.insert(dot));
                assert_eq!(difference, context_from_mask(our_mask & !their_mask), "{our_mask:b} {their_mask:b}");
            }
            for (bit, dot) in sample_dots().into_iter().enumerate() {
                assert_eq!(context_from_mask(our_mask).contains(dot), our_mask >> bit & 1 == 1);
            }
        }
    }

    #[test]
    fn a_version_vector_contains_all_operations_up_to_its_counts() {
        let dots = sample_dots();
        let mut vector = VersionVector::default();
        vector.extend_to(dots[1]);
        assert!(vector.contains(dots[0]) && !vector.contains(dots[2]) && !vector.contains(dots[3]));
        let mut other = VersionVector::default();
        other.extend_to(dots[3]);
        assert!(!vector.covers(&other));
        vector.merge(&other);
        assert!(vector.covers(&other) && vector.operation_count() == 3);
    }
}
