//! The replicated state of a text: the inserted *runs* (strings of characters) and the deleted *spans* (ranges of character ids).
//! This state does not depend on the order in which operations arrive. `order.rs` derives the document order from this state.

use crate::types::dot::Dot;
use crate::types::pairing::select_against;
use quorate_derive::Wire;
use quorate_engine::collections::ChunkMap;
use quorate_engine::random::mix;
use quorate_engine::{Sink, Wire};
use std::rc::Rc;

/// The id of a character: the id (*dot*) of the inserting operation, and the character's offset within that operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct CharacterId {
    pub dot: Dot,
    pub offset: u32,
}

/// Whether a run is a left or a right child of its parent character, in the tree that determines the document order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Side {
    /// Before the parent. Only the Fugue algorithm creates left children.
    Left,
    Right,
}

/// Consecutive characters that one edit inserted. Each character after the first is the right child of its predecessor.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Run {
    /// The parent of the run's first character. `None` stands for the beginning of the text.
    pub parent: Option<CharacterId>,
    pub side: Side,
    /// Never empty.
    pub text: Rc<str>,
}

/// All characters that one operation inserted.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Insertion {
    /// A Lamport timestamp, greater than the timestamp of every insertion that the author had seen.
    pub timestamp: u64,
    /// Character offsets continue from one run to the next. A run's parent may be in an earlier run of the same insertion.
    pub runs: Rc<[Run]>,
}

/// A range of consecutive character ids from one operation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Span {
    pub first: CharacterId,
    /// At least 1.
    pub length: u32,
}

/// All insertions, by operation id, and all deletions.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Content {
    pub(super) inserted: ChunkMap<Dot, Insertion>,
    /// Maps the first character of each deleted span to the span's length. Invariant: spans neither overlap nor touch.
    deleted: ChunkMap<CharacterId, u32>,
}

impl CharacterId {
    // The lowest and the highest possible id, for range queries.
    pub(super) const MIN: CharacterId = CharacterId { dot: Dot::MIN, offset: 0 };
    pub(super) const MAX: CharacterId = CharacterId { dot: Dot::MAX, offset: u32::MAX };

    /// The id of the character `count` positions after this one in the same operation.
    #[must_use]
    pub fn offset_by(self, count: u32) -> CharacterId {
        CharacterId { offset: self.offset + count, ..self }
    }

    pub(super) fn hash(self) -> u64 {
        mix(dot_hash(self.dot), u64::from(self.offset))
    }
}

/// A uniformly distributed hash of an operation's id.
pub(super) fn dot_hash(dot: Dot) -> u64 {
    let update = dot.to_update_id();
    mix(u64::from(update.origin.0), u64::from(update.number))
}

impl Insertion {
    /// The runs, each with the id of its first character.
    pub(super) fn runs_with_ids(&self, dot: Dot) -> impl Iterator<Item = (CharacterId, &Run)> {
        self.runs.iter().scan(CharacterId { dot, offset: 0 }, |next, run| {
            let first = *next;
            *next = next.offset_by(run.text.chars().count() as u32);
            Some((first, run))
        })
    }

    /// Hashes the insertion's timestamp, and the ids, parents and characters of its runs.
    pub(super) fn hash(&self, dot: Dot) -> u64 {
        self.runs_with_ids(dot).fold(mix(dot_hash(dot), self.timestamp), |sum, (first, run)| {
            let parent = run.parent.map_or(0, CharacterId::hash);
            let header_hash = mix(first.hash(), mix(parent, u64::from(run.side == Side::Right)));
            let run_hash = run.text.chars().fold(header_hash, |hash, character| mix(hash, u64::from(character)));
            sum.wrapping_add(run_hash)
        })
    }
}

impl Span {
    /// The sum of the characters' hashes. Using a sum makes the text's digest independent of how deletions are split into spans.
    pub(super) fn hash(self) -> u64 {
        (0..self.length).fold(0, |sum, offset| sum.wrapping_add(mix(1, self.first.offset_by(offset).hash())))
    }
}

impl Content {
    pub(super) fn is_empty(&self) -> bool {
        self.inserted.is_empty() && self.deleted.is_empty()
    }

    /// All deleted characters, as maximal spans.
    pub(super) fn deleted_spans(&self) -> impl Iterator<Item = Span> {
        self.deleted.iter().map(|(first, length)| Span { first: *first, length: *length })
    }

    /// The deleted spans among the characters that the operation `dot` inserted.
    pub(super) fn deleted_spans_of(&self, dot: Dot) -> impl Iterator<Item = Span> {
        let deleted = self.deleted.range(CharacterId { dot, offset: 0 }..=CharacterId { dot, offset: u32::MAX });
        deleted.map(|(first, length)| Span { first: *first, length: *length })
    }

    /// The sub-spans of `span` whose characters have not been deleted.
    pub(super) fn undeleted_parts(&self, span: Span) -> Vec<Span> {
        let (mut cursor, end) = (span.first, span.first.offset_by(span.length));
        let mut parts = Vec::new();
        for deleted in self.deleted_spans_of(span.first.dot) {
            if cursor < deleted.first.min(end) {
                parts.push(Span { first: cursor, length: deleted.first.min(end).offset - cursor.offset });
            }
            cursor = cursor.max(deleted.first.offset_by(deleted.length));
        }
        if cursor < end {
            parts.push(Span { first: cursor, length: end.offset - cursor.offset });
        }
        parts
    }

    pub(super) fn delete(&mut self, span: Span) {
        let (mut first, mut end) = (span.first, span.first.offset_by(span.length));
        // Coalesce the span with all deleted spans that overlap or touch it.
        while let Some((&other_first, &other_length)) = self.deleted.range(CharacterId { offset: 0, ..first }..=end).next_back()
            && other_first.offset_by(other_length) >= first
        {
            self.deleted.remove(&other_first);
            (first, end) = (first.min(other_first), end.max(other_first.offset_by(other_length)));
        }
        self.deleted.insert(first, end.offset - first.offset);
    }

    /// The insertions and deletions that this text has and `known` lacks.
    pub(super) fn difference(&self, known: &Content) -> Content {
        let inserted = select_against(&self.inserted, &known.inserted, |_, known| known.is_none());
        let inserted = inserted.into_iter().map(|(dot, insertion)| (dot, insertion.clone())).collect();
        let mut missing = Content { inserted, deleted: ChunkMap::new() };
        for (first, &length) in select_against(&self.deleted, &known.deleted, |length, known| known < Some(length)) {
            known.undeleted_parts(Span { first, length }).into_iter().for_each(|span| missing.delete(span));
        }
        missing
    }

    /// Keeps only the characters inserted by operations that `is_wanted` accepts, and the deletions of those characters.
    pub(super) fn restricted_to(&self, is_wanted: &dyn Fn(Dot) -> bool) -> Content {
        let mut restricted = self.clone();
        restricted.inserted.retain(|dot, _| is_wanted(*dot));
        restricted.deleted.retain(|first, _| is_wanted(first.dot));
        restricted
    }

    /// The sum of the hashes of all operations.
    pub(super) fn hash_sum(&self) -> u64 {
        self.hashes_by_operation().values().fold(0, |sum, hash| sum.wrapping_add(*hash))
    }

    /// For each operation, a combined hash of the characters that it inserted and of the later deletions of those characters.
    pub(super) fn hashes_by_operation(&self) -> ChunkMap<Dot, u64> {
        let mut hashes: ChunkMap<Dot, u64> = self.inserted.iter().map(|(dot, insertion)| (*dot, insertion.hash(*dot))).collect();
        for span in self.deleted_spans() {
            let hash = hashes.entry(span.first.dot).or_default();
            *hash = hash.wrapping_add(span.hash());
        }
        hashes
    }
}

impl Wire for Run {
    fn encode(&self, sink: &mut impl Sink) {
        // Tag byte: bit 1 is set if there is a parent, and bit 0 if the run is a right child.
        sink.u8(u8::from(self.parent.is_some()) << 1 | u8::from(self.side == Side::Right));
        if let Some(parent) = self.parent {
            parent.encode(sink);
        }
        sink.bytes(self.text.as_bytes());
    }
}
