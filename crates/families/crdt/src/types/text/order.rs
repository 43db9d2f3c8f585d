//! Computes the document order of a text's characters. The order depends only on the set of insertions, not on their order of
//! arrival. A *run* is a string inserted by one edit. Later edits split runs into *fragments*, the unit of storage here. A
//! character is *placed* once it has a position in the order.
//!
//! Each character has a parent character. Two algorithms traverse the resulting tree in a fixed order:
//!
//! - **RGA** (Roh et al. 2011; the timestamped insertion tree of Attiya et al. 2016) visits a character and then its children in
//!   descending id order. Ids start with a Lamport timestamp, so descendants have greater ids than their ancestors. A new run
//!   therefore goes just before the first character that follows the run's parent and has a smaller id than the run.
//! - **Fugue** (Weidner and Kleppmann 2023) visits the left children, the character, and then the right children. Siblings on the
//!   same side are in ascending id order.

use super::content::{CharacterId, Run, Side, Span};
use super::sequence::{Fragment, Sequence};
use crate::types::{CrdtConfig, Mistake, TextOrder};
use quorate_engine::collections::ChunkMap;
use quorate_engine::random::mix;

#[derive(Clone, Default, Debug)]
pub(super) struct CharacterOrder {
    sequence: Sequence,
    /// The index of each fragment in the sequence, by the id of its first character.
    fragment_by_first_id: ChunkMap<CharacterId, u32>,
    /// Maps each run's `(parent, side, first character)` to the run's last character. Only Fugue uses this index.
    children: ChunkMap<(Option<CharacterId>, Side, CharacterId), CharacterId>,
    /// The sum of the hashes of all pairs of adjacent characters, including deleted characters. Unlike a digest of the content,
    /// this digest differs between replicas that order the same characters differently.
    pub(super) digest: u64,
}

impl CharacterOrder {
    pub(super) fn visible_count(&self) -> u32 {
        self.sequence.visible_count()
    }

    /// Computes `digest` from scratch. The hash 0 stands for the start and the end of the text.
    pub(super) fn recompute_digest(&self) -> u64 {
        let hashes = self.sequence.iter().flat_map(|index| character_ids(self.sequence.fragment(index))).map(CharacterId::hash);
        let (sum, last_hash) = hashes.fold((0_u64, 0), |(sum, before), after| (sum.wrapping_add(mix(before, after)), after));
        if last_hash == 0 { sum } else { sum.wrapping_add(mix(last_hash, 0)) }
    }

    /// The visible characters with their ids.
    pub(super) fn characters(&self) -> impl Iterator<Item = (CharacterId, char)> {
        let visible = self.sequence.iter().map(|index| self.sequence.fragment(index)).filter(|fragment| fragment.is_visible);
        visible.flat_map(|fragment| character_ids(fragment).zip(self.sequence.characters_of(fragment).iter().copied()))
    }

    /// The ids of the `length` visible characters that start at `position`. The range must lie within the text.
    pub(super) fn visible_spans(&self, position: u32, length: u32) -> Vec<Span> {
        let mut spans: Vec<Span> = Vec::new();
        let mut remaining = length;
        let mut next_fragment = (remaining > 0).then(|| self.sequence.find_visible(position));
        while let Some((index, start_offset)) = next_fragment.filter(|_| remaining > 0) {
            let fragment = self.sequence.fragment(index);
            if fragment.is_visible {
                let length = remaining.min(fragment.length - start_offset);
                remaining -= length;
                let first = fragment.first.offset_by(start_offset);
                match spans.last_mut() {
                    Some(span) if span.first.offset_by(span.length) == first => span.length += length,
                    _ => spans.push(Span { first, length }),
                }
            }
            next_fragment = self.sequence.after(Some(index)).map(|next| (next, 0));
        }
        spans
    }

    /// Chooses the parent character, and the side of that parent, for a run that is inserted at the visible `position`.
    pub(super) fn parent_at(&self, config: &CrdtConfig, position: u32) -> (Option<CharacterId>, Side) {
        let first_of = |index: u32| self.sequence.fragment(index).first;
        // `left`: the visible character before the position. `run_continues`: whether `left` has a successor in its run.
        // `next`: the character after `left` in the document, visible or deleted.
        let (left, run_continues, next) = match position.checked_sub(1).map(|previous| self.sequence.find_visible(previous)) {
            None => (None, false, self.sequence.after(None).map(first_of)),
            Some((index, offset)) => {
                let fragment = self.sequence.fragment(index);
                let left = fragment.first.offset_by(offset);
                if offset + 1 < fragment.length {
                    (Some(left), true, Some(left.offset_by(1)))
                } else {
                    (Some(left), !fragment.ends_run, self.sequence.after(Some(index)).map(first_of))
                }
            }
        };
        let has_right_child = || run_continues || self.children_of(left, Side::Right).next().is_some();
        match next {
            // If the character to the left already has a right child, the run becomes a left child of the next character.
            Some(next) if config.text_order == TextOrder::Fugue && has_right_child() => (Some(next), Side::Left),
            _ => (left, Side::Right),
        }
    }

    /// Places a run whose first character has the id `first`. The run's parent must be placed already.
    pub(super) fn insert(&mut self, config: &CrdtConfig, timestamp: u64, first: CharacterId, run: &Run) {
        let previous_fragment = match (config.mistake, config.text_order) {
            (Some(Mistake::SortById), _) => self.fragment_by_first_id.range(..first).next_back().map(|(_, index)| *index),
            (Some(Mistake::IgnoreConcurrentInserts), TextOrder::Rga) => self.split_after(run.parent),
            (_, TextOrder::Rga) => self.find_rga_position(timestamp, first, run),
            (_, TextOrder::Fugue) => self.register_and_find_fugue_position(first, run),
        };
        let next_fragment = self.sequence.after(previous_fragment);
        let index = self.sequence.insert(previous_fragment, first, timestamp, &run.text);
        self.fragment_by_first_id.insert(first, index);
        self.update_digest(previous_fragment, index, next_fragment);
    }

    /// Returns the fragment after which RGA inserts the run. Starts at the parent, and skips all fragments with greater ids.
    fn find_rga_position(&mut self, timestamp: u64, first: CharacterId, run: &Run) -> Option<u32> {
        let mut previous_fragment = self.split_after(run.parent);
        let is_greater = |fragment: &Fragment| (fragment.timestamp, fragment.first) >= (timestamp, first);
        while let Some(next) = self.sequence.after(previous_fragment).filter(|next| is_greater(self.sequence.fragment(*next))) {
            previous_fragment = Some(next);
        }
        previous_fragment
    }

    /// Returns the fragment after which Fugue inserts the run. If the run has a smaller sibling, that is the last fragment in the
    /// subtree of the next smaller sibling. Also registers the run in `children`.
    fn register_and_find_fugue_position(&mut self, first: CharacterId, run: &Run) -> Option<u32> {
        let key_of = |character| (run.parent, run.side, character);
        let smaller_sibling = self.children.range(key_of(CharacterId::MIN)..key_of(first)).next_back().map(|(_, last)| *last);
        let greater_sibling = self.children.range(key_of(first)..=key_of(CharacterId::MAX)).next().map(|((.., id), _)| *id);
        let previous_fragment = match (smaller_sibling, run.side, run.parent) {
            (Some(smaller), ..) => self.split_after(Some(self.last_descendant(smaller))),
            // A left child without a smaller sibling goes before the subtree of the next greater sibling, or directly before the
            // parent if there are no siblings.
            (None, Side::Left, Some(parent)) => self.split_before(self.first_descendant(greater_sibling.unwrap_or(parent))),
            (None, ..) => self.split_after(run.parent),
        };
        self.children.insert(key_of(first), first.offset_by(run.text.chars().count() as u32 - 1));
        previous_fragment
    }

    /// The last character, in document order, of the subtree rooted at `last`. `last` must end a run.
    fn last_descendant(&self, mut last: CharacterId) -> CharacterId {
        while let Some([_, last_of_child]) = self.children_of(Some(last), Side::Right).next_back() {
            last = last_of_child;
        }
        last
    }

    /// The first character, in document order, of the subtree rooted at `first`.
    fn first_descendant(&self, mut first: CharacterId) -> CharacterId {
        while let Some([first_of_child, _]) = self.children_of(Some(first), Side::Left).next() {
            first = first_of_child;
        }
        first
    }

    /// The first and last character of each child run on one side of `parent`, in ascending id order.
    fn children_of(&self, parent: Option<CharacterId>, side: Side) -> impl DoubleEndedIterator<Item = [CharacterId; 2]> {
        let children = self.children.range((parent, side, CharacterId::MIN)..=(parent, side, CharacterId::MAX));
        children.map(|((_, _, first), last)| [*first, *last])
    }

    /// Marks a span as deleted. Characters that are not placed yet are ignored.
    pub(super) fn mark_deleted(&mut self, span: Span) {
        let last = span.first.offset_by(span.length - 1);
        let Some(mut index) = self.find_fragment(span.first) else { return };
        if self.sequence.fragment(index).first != span.first {
            self.split_before(span.first);
            index = self.fragment_by_first_id[&span.first];
        }
        loop {
            let fragment = self.sequence.fragment(index);
            let (first, last_of_fragment) = (fragment.first, fragment.last());
            if last_of_fragment > last {
                self.split_after(Some(last));
            }
            self.sequence.mark_deleted(index);
            if last_of_fragment >= last {
                return;
            }
            let Some((_, next)) = self.fragment_by_first_id.range(first.offset_by(1)..=last).next() else { return };
            index = *next;
        }
    }

    /// Ensures that `character` ends its fragment, splitting the fragment if necessary. Returns the index of that fragment.
    fn split_after(&mut self, character: Option<CharacterId>) -> Option<u32> {
        let character = character?;
        let index = self.find_fragment(character).expect("a character is placed before its fragment is split");
        let fragment = self.sequence.fragment(index);
        if fragment.last() != character {
            self.split(index, character.offset - fragment.first.offset + 1);
        }
        Some(index)
    }

    /// Ensures that `character` starts its fragment, splitting the fragment if necessary. Returns the preceding fragment.
    fn split_before(&mut self, character: CharacterId) -> Option<u32> {
        let index = self.find_fragment(character).expect("a character is placed before its fragment is split");
        let fragment = self.sequence.fragment(index);
        if fragment.first == character {
            return self.sequence.before(index);
        }
        self.split(index, character.offset - fragment.first.offset);
        Some(index)
    }

    /// Splits a fragment after its first `length` characters.
    fn split(&mut self, index: u32, length: u32) {
        let tail = self.sequence.split(index, length);
        self.fragment_by_first_id.insert(self.sequence.fragment(tail).first, tail);
    }

    /// The index of the fragment that contains `character`, or `None` if the character is not placed yet.
    pub(super) fn find_fragment(&self, character: CharacterId) -> Option<u32> {
        let (_, index) = self.fragment_by_first_id.range(..=character).next_back()?;
        let fragment = self.sequence.fragment(*index);
        (fragment.first.dot == character.dot && character <= fragment.last()).then_some(*index)
    }

    /// Updates `digest` after the fragment `index` was inserted between `previous_fragment` and `next_fragment`.
    fn update_digest(&mut self, previous_fragment: Option<u32>, index: u32, next_fragment: Option<u32>) {
        let left_hash = previous_fragment.map_or(0, |before| self.sequence.fragment(before).last().hash());
        let right_hash = next_fragment.map_or(0, |after| self.sequence.fragment(after).first.hash());
        if (previous_fragment, next_fragment) != (None, None) {
            self.digest = self.digest.wrapping_sub(mix(left_hash, right_hash));
        }
        let mut previous_hash = left_hash;
        for hash in character_ids(self.sequence.fragment(index)).map(CharacterId::hash).chain([right_hash]) {
            self.digest = self.digest.wrapping_add(mix(previous_hash, hash));
            previous_hash = hash;
        }
    }
}

fn character_ids(fragment: &Fragment) -> impl Iterator<Item = CharacterId> + use<> {
    let first = fragment.first;
    (0..fragment.length).map(move |offset| first.offset_by(offset))
}
