//! Prunes the linearizability search for queues and stacks, using the times at which elements are removed. Suppose that every
//! element is inserted and removed at most once, and that the removal of `a` ended before the removal of `b` began. Then a queue
//! must insert `a` before `b`, and a stack cannot have `a` below `b`.

use crate::history::Value;
use quorate_collections::CompactSort;

/// The removal times of all elements.
pub(in crate::linearizable) struct RemovalTimes {
    is_stack: bool,
    /// Sorted by element; empty if this pruning does not apply.
    elements: Vec<RemovalTime>,
    /// For queues: a circular doubly linked list of the elements not yet inserted, sorted by [`RemovalTime::latest`]. Each entry
    /// is (previous, next), and the last entry is the sentinel head.
    links: Vec<(u32, u32)>,
    /// For stacks: at each depth, the minimum [`RemovalTime::latest`] of that element and all elements below it.
    pub(super) deadlines: Vec<i64>,
}

/// The interval in which an element is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::linearizable) struct RemovalTime {
    pub(in crate::linearizable) element: Value,
    /// The element is not removed before this time.
    pub(in crate::linearizable) earliest: i64,
    /// The element is removed by this time; `i64::MAX` if it may never be removed.
    pub(in crate::linearizable) latest: i64,
}

impl RemovalTimes {
    /// The elements must be distinct and sorted.
    pub(in crate::linearizable) fn new(elements: Vec<RemovalTime>, is_stack: bool) -> RemovalTimes {
        let head = elements.len();
        let mut order: Vec<usize> = (0..elements.len()).collect();
        order.compact_sort_by_key(|index| elements[*index].latest);
        let mut links = vec![(head as u32, head as u32); head + 1];
        for index in order {
            let previous = std::mem::replace(&mut links[head].0, index as u32);
            links[previous as usize].1 = index as u32;
            links[index] = (previous, head as u32);
        }
        RemovalTimes { is_stack, elements, links, deadlines: Vec::new() }
    }

    /// The number that represents the element in fingerprints. Elements that are never removed share one number, because no
    /// operation can tell them apart.
    pub(super) fn fingerprint(&self, element: Value) -> u64 {
        let is_never_removed = self.index_of(element).is_some_and(|index| self.elements[index].earliest == i64::MAX);
        if is_never_removed { u64::from(u32::MAX) + 1 } else { u64::from(element.0) }
    }

    /// Whether inserting the element now would contradict the removal times.
    pub(super) fn forbids_insert(&self, element: Value) -> bool {
        let Some(index) = self.index_of(element) else { return false };
        let earliest = self.elements[index].earliest;
        if self.is_stack {
            return self.deadlines.last().is_some_and(|deadline| *deadline < earliest);
        }
        let head = self.elements.len();
        // Find the element with the earliest removal deadline among the others that are not yet inserted.
        let mut first_to_remove = self.links[head].1 as usize;
        if first_to_remove == index {
            first_to_remove = self.links[first_to_remove].1 as usize;
        }
        first_to_remove != head && self.elements[first_to_remove].latest < earliest
    }

    pub(super) fn insert(&mut self, element: Value) {
        if self.is_stack {
            self.push_deadline(element);
        } else if let Some(index) = self.index_of(element) {
            let (previous, next) = self.links[index];
            self.links[previous as usize].1 = next;
            self.links[next as usize].0 = previous;
        }
    }

    /// Reverts the latest insertion.
    pub(super) fn undo_insert(&mut self, element: Value) {
        if self.is_stack {
            self.deadlines.pop();
        } else if let Some(index) = self.index_of(element) {
            let (previous, next) = self.links[index];
            self.links[previous as usize].1 = index as u32;
            self.links[next as usize].0 = index as u32;
        }
    }

    /// Records the deadline of an element pushed onto a stack.
    pub(super) fn push_deadline(&mut self, element: Value) {
        let latest = self.index_of(element).map_or(i64::MAX, |index| self.elements[index].latest);
        self.deadlines.push(self.deadlines.last().copied().unwrap_or(i64::MAX).min(latest));
    }

    fn index_of(&self, element: Value) -> Option<usize> {
        self.elements.binary_search_by_key(&element, |removal| removal.element).ok()
    }
}
