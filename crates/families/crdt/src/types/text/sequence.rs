//! Stores a text's characters in document order, including deleted characters. Adjacent characters from the same inserted string
//! (*run*) form a *fragment*. The fragments are the nodes of a balanced tree, so finding a position or a neighbour takes
//! logarithmic time. The caller decides where new fragments go.
//!
//! The tree is a treap (Seidel and Aragon 1996). The priorities are hashes of the fragments' indices, so no random numbers are
//! needed. Fragments are never removed: a deletion splits off the deleted characters and marks their fragment invisible.

use super::content::CharacterId;
use quorate_engine::random::mix;

/// The null link in the tree of fragments.
const NO_FRAGMENT: u32 = u32::MAX;

// Indices into `Fragment::children`. `1 - side` is the opposite side.
const LEFT: usize = 0;
const RIGHT: usize = 1;

/// Adjacent characters of one run, either all visible or all deleted.
#[derive(Clone, Debug)]
pub(super) struct Fragment {
    /// The id of the first character. The remaining characters have consecutive offsets.
    pub(super) first: CharacterId,
    /// The Lamport timestamp of the insertion.
    pub(super) timestamp: u64,
    /// At least 1.
    pub(super) length: u32,
    pub(super) is_visible: bool,
    /// Whether the fragment contains the last character of its run.
    pub(super) ends_run: bool,
    /// The index in [`Sequence::characters`] at which the fragment's characters start.
    start: u32,
    // The links of the tree: indices of fragments, or `NO_FRAGMENT`.
    children: [u32; 2],
    parent: u32,
    /// The number of visible characters in this fragment and its descendants.
    subtree_visible_count: u32,
}

impl Fragment {
    pub(super) fn last(&self) -> CharacterId {
        self.first.offset_by(self.length - 1)
    }

    fn visible_length(&self) -> u32 {
        if self.is_visible { self.length } else { 0 }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Sequence {
    /// The arena of tree nodes, in order of creation. An in-order traversal from `root` gives the document order.
    fragments: Vec<Fragment>,
    /// All characters in the order of their insertion.
    characters: Vec<char>,
    root: u32,
}

impl Default for Sequence {
    fn default() -> Sequence {
        Sequence { fragments: Vec::new(), characters: Vec::new(), root: NO_FRAGMENT }
    }
}

impl Sequence {
    pub(super) fn visible_count(&self) -> u32 {
        self.visible_count_of(self.root)
    }

    pub(super) fn fragment(&self, index: u32) -> &Fragment {
        &self.fragments[index as usize]
    }

    pub(super) fn characters_of(&self, fragment: &Fragment) -> &[char] {
        &self.characters[fragment.start as usize..][..fragment.length as usize]
    }

    /// Finds the visible character at `position`. Returns `(index of its fragment, offset within the fragment)`.
    pub(super) fn find_visible(&self, position: u32) -> (u32, u32) {
        assert!(position < self.visible_count(), "position {position} is outside a text of {} characters", self.visible_count());
        let (mut index, mut remaining) = (self.root, position);
        loop {
            let fragment = self.fragment(index);
            let left_count = self.visible_count_of(fragment.children[LEFT]);
            if remaining < left_count {
                index = fragment.children[LEFT];
            } else if remaining < left_count + fragment.visible_length() {
                return (index, remaining - left_count);
            } else {
                remaining -= left_count + fragment.visible_length();
                index = fragment.children[RIGHT];
            }
        }
    }

    /// The fragment after `index`, or the first fragment if `index` is `None`.
    pub(super) fn after(&self, index: Option<u32>) -> Option<u32> {
        match index {
            Some(index) => self.neighbour(index, RIGHT),
            None => (self.root != NO_FRAGMENT).then(|| self.outermost_descendant(self.root, LEFT)),
        }
    }

    pub(super) fn before(&self, index: u32) -> Option<u32> {
        self.neighbour(index, LEFT)
    }

    /// The in-order predecessor (`LEFT`) or successor (`RIGHT`) of a fragment.
    fn neighbour(&self, mut index: u32, side: usize) -> Option<u32> {
        let child = self.fragment(index).children[side];
        if child != NO_FRAGMENT {
            return Some(self.outermost_descendant(child, 1 - side));
        }
        loop {
            let parent = self.fragment(index).parent;
            if parent == NO_FRAGMENT {
                return None;
            }
            if self.side_of(index, parent) != side {
                return Some(parent);
            }
            index = parent;
        }
    }

    /// The indices of all fragments, in document order.
    pub(super) fn iter(&self) -> impl Iterator<Item = u32> {
        std::iter::successors(self.after(None), |index| self.after(Some(*index)))
    }

    /// Inserts `text` after `previous_fragment`, or at the beginning for `None`. Returns the index of the new fragment.
    pub(super) fn insert(&mut self, previous_fragment: Option<u32>, first: CharacterId, timestamp: u64, text: &str) -> u32 {
        let start = self.characters.len() as u32;
        self.characters.extend(text.chars());
        let length = self.characters.len() as u32 - start;
        let fragment = Fragment {
            first,
            timestamp,
            length,
            is_visible: true,
            ends_run: true,
            start,
            children: [NO_FRAGMENT; 2],
            parent: NO_FRAGMENT,
            subtree_visible_count: length,
        };
        self.insert_fragment(previous_fragment, fragment)
    }

    /// Splits a fragment after its first `length` characters. Returns the index of the new fragment that holds the rest.
    pub(super) fn split(&mut self, index: u32, length: u32) -> u32 {
        let fragment = self.fragment(index).clone();
        assert!(0 < length && length < fragment.length, "cannot split {fragment:?} after {length} characters");
        let tail = Fragment {
            first: fragment.first.offset_by(length),
            length: fragment.length - length,
            start: fragment.start + length,
            children: [NO_FRAGMENT; 2],
            parent: NO_FRAGMENT,
            ..fragment
        };
        self.fragments[index as usize].length = length;
        self.fragments[index as usize].ends_run = false;
        self.update_visible_counts(index);
        self.insert_fragment(Some(index), tail)
    }

    pub(super) fn mark_deleted(&mut self, index: u32) {
        self.fragments[index as usize].is_visible = false;
        self.update_visible_counts(index);
    }

    /// Links `fragment` into the tree as a leaf after `previous_fragment`, then rotates the leaf up to restore the heap order.
    fn insert_fragment(&mut self, previous_fragment: Option<u32>, fragment: Fragment) -> u32 {
        let index = self.fragments.len() as u32;
        self.fragments.push(fragment);
        match previous_fragment {
            Some(previous) if self.fragment(previous).children[RIGHT] == NO_FRAGMENT => self.link(previous, RIGHT, index),
            _ => match self.after(previous_fragment) {
                // The next fragment's left slot is free: a left child would lie between the previous fragment and the next.
                Some(next) => self.link(next, LEFT, index),
                None => self.root = index,
            },
        }
        self.update_visible_counts(index);
        while self.fragment(index).parent != NO_FRAGMENT && priority(index) < priority(self.fragment(index).parent) {
            self.rotate_up(index);
        }
        index
    }

    /// Rotates a fragment above its parent in the tree. The order of the fragments does not change.
    fn rotate_up(&mut self, index: u32) {
        let parent = self.fragment(index).parent;
        let grandparent = self.fragment(parent).parent;
        let side = self.side_of(index, parent);
        if grandparent == NO_FRAGMENT {
            self.root = index;
            self.fragments[index as usize].parent = NO_FRAGMENT;
        } else {
            self.link(grandparent, self.side_of(parent, grandparent), index);
        }
        self.link(parent, side, self.fragment(index).children[1 - side]);
        self.link(index, 1 - side, parent);
        self.fragments[index as usize].subtree_visible_count = self.fragment(parent).subtree_visible_count;
        self.fragments[parent as usize].subtree_visible_count = self.recount_visible(parent);
    }

    /// Whether the fragment is the `LEFT` or the `RIGHT` child of `parent`.
    fn side_of(&self, index: u32, parent: u32) -> usize {
        usize::from(self.fragment(parent).children[RIGHT] == index)
    }

    /// Sets the left or right child of `parent`. `child` may be `NO_FRAGMENT`.
    fn link(&mut self, parent: u32, side: usize, child: u32) {
        self.fragments[parent as usize].children[side] = child;
        if child != NO_FRAGMENT {
            self.fragments[child as usize].parent = parent;
        }
    }

    /// Recomputes `subtree_visible_count` for a fragment and all of its ancestors.
    fn update_visible_counts(&mut self, mut index: u32) {
        while index != NO_FRAGMENT {
            self.fragments[index as usize].subtree_visible_count = self.recount_visible(index);
            index = self.fragment(index).parent;
        }
    }

    /// Computes a fragment's `subtree_visible_count` from the cached counts of its children.
    fn recount_visible(&self, index: u32) -> u32 {
        let fragment = self.fragment(index);
        fragment.visible_length() + fragment.children.iter().map(|child| self.visible_count_of(*child)).sum::<u32>()
    }

    /// A fragment's cached `subtree_visible_count`, or 0 for `NO_FRAGMENT`.
    fn visible_count_of(&self, index: u32) -> u32 {
        if index == NO_FRAGMENT { 0 } else { self.fragment(index).subtree_visible_count }
    }

    /// The leftmost or rightmost fragment in the subtree rooted at `index`.
    fn outermost_descendant(&self, mut index: u32, side: usize) -> u32 {
        while self.fragment(index).children[side] != NO_FRAGMENT {
            index = self.fragment(index).children[side];
        }
        index
    }
}

/// The treap priority of a fragment. The treap is a min-heap: a parent's priority never exceeds a child's.
fn priority(index: u32) -> u64 {
    mix(0, u64::from(index))
}
