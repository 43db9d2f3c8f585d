//! The versions of a document, and the strategies that make one value of concurrent versions.

use super::clock::Stamp;
use super::options::{Mistake, Settings, Strategy};
use quorate::prelude::*;
use std::fmt;
use std::rc::Rc;

/// Names a version of a document: the `number`-th that `author` wrote.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(crate) struct Dot {
    pub author: NodeId,
    pub number: u32,
}

/// Values ascend with the numbers of operations, so the lowest item counts as the oldest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(crate) struct Item {
    pub value: u64,
    pub added_by: Dot,
}

impl fmt::Debug for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

/// Sorted, without duplicates.
pub(crate) type Items = Vec<Item>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Version {
    pub items: Items,
    pub stamp: Stamp,
    pub key: u32,
    pub dot: Dot,
    /// This version and all that it replaces.
    pub vector: VersionVector,
    /// The items that this version's edit took away.
    pub removed: Items,
    pub schema: u8,
    /// The client's operation and its gateway; `None` for the operator's merge.
    pub origin: Option<(OpId, NodeId)>,
}

impl Version {
    pub(super) fn includes(&self, dot: Dot) -> bool {
        self.vector.count(dot.author) >= dot.number
    }

    pub(super) fn has(&self, item: &Item) -> bool {
        self.items.binary_search(item).is_ok()
    }

    pub(super) fn added(&self) -> Option<Item> {
        self.items.iter().rfind(|item| item.added_by == self.dot).copied()
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Document {
    /// The versions that no other replaces, in the order of arrival.
    pub siblings: Vec<Rc<Version>>,
    pub vector: VersionVector,
}

impl Document {
    /// Returns whether the version is new.
    pub(super) fn insert(&mut self, version: &Rc<Version>) -> bool {
        let is_new = self.vector.count(version.dot.author) < version.dot.number;
        if is_new {
            self.siblings.retain(|sibling| !version.includes(sibling.dot));
            self.siblings.push(version.clone());
            self.vector.merge(&version.vector);
        }
        is_new
    }

    pub(super) fn has_conflict(&self) -> bool {
        self.siblings.len() > 1
    }

    pub(super) fn stamp(&self) -> Option<Stamp> {
        self.siblings.iter().map(|sibling| sibling.stamp).max()
    }

    pub(super) fn schema(&self) -> u8 {
        self.siblings.iter().map(|sibling| sibling.schema).max().unwrap_or(0)
    }

    /// The dot and the vector of the next version by `author`.
    pub(super) fn successor(&self, author: NodeId) -> (Dot, VersionVector) {
        let mut vector = self.vector.clone();
        (Dot { author, number: vector.increment(author) }, vector)
    }

    pub(super) fn value(&self, options: &Settings) -> Items {
        let siblings = || self.siblings.iter();
        let items_of = |version: Option<&Rc<Version>>| version.map(|version| version.items.clone()).unwrap_or_default();
        if !self.has_conflict() || options.mistake == Some(Mistake::LastArrivalWins) {
            return items_of(self.siblings.last());
        }
        let rank = |version: &&Rc<Version>| (version.stamp, version.dot);
        let newest = || items_of(siblings().max_by_key(rank));
        let all_items = siblings().flat_map(|sibling| &sibling.items).copied();
        let mut items: Items = match options.strategy {
            Strategy::LastWriter => newest(),
            Strategy::FirstWriter => items_of(siblings().min_by_key(rank)),
            Strategy::Union => all_items.collect(),
            Strategy::Intersection => all_items.filter(|item| siblings().all(|sibling| sibling.has(item))).collect(),
            Strategy::Custom => {
                let with_additions = newest().into_iter().chain(siblings().filter_map(|sibling| sibling.added()));
                with_additions.filter(|item| siblings().all(|sibling| !sibling.removed.contains(item))).collect()
            }
            // A version that includes the addition of an item, but lacks the item, has seen its removal.
            Strategy::Crdt | Strategy::Escalate | Strategy::Reject => {
                all_items.filter(|item| siblings().all(|sibling| sibling.has(item) || !sibling.includes(item.added_by))).collect()
            }
        };
        items.compact_sort();
        items.dedup();
        items
    }
}
