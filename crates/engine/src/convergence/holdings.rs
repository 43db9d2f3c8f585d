//! Tracks which replicas hold which updates at each instant. [`super::updates`] judges the final state, and so can ignore an update
//! once it is overwritten. Here, a replica holds an overwritten update as soon as it holds a replacement.

use crate::collections::{ChunkSet, HashSet};
use crate::id::NodeId;

/// A change among the live replicas. An update is named by its index.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Gained(u32),
    Lost(u32),
    Joined,
    Left,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Holdings {
    is_live: Vec<bool>,
    /// One row for every 64 updates, with one word for each node.
    bits: Vec<u64>,
    /// For each update, those that it has replaced on some replica.
    replaced: Vec<Vec<u32>>,
    /// The same, as pairs (old, new). Never iterated.
    replacements: HashSet<(u32, u32)>,
    /// `Some` if replicas with equal states hold each other's updates.
    states: Option<States>,
    /// In order of time. The caller drains the list.
    pub(super) changes: Vec<(NodeId, Change)>,
}

#[derive(Clone, Debug, Default)]
struct States {
    digests: Vec<Option<u64>>,
    /// The replicas by their digests. Invariant: those with the same digest hold the same updates.
    settled: ChunkSet<(u64, NodeId)>,
    /// The replicas that have left `settled` in this instant.
    changed: ChunkSet<NodeId>,
    /// For each node, the rows in which it lacks an update. Comparisons skip the others, so they stay short in a long run.
    open_rows: Vec<Vec<u32>>,
}

impl Holdings {
    pub(super) fn new(nodes: usize, compares_states: bool) -> Holdings {
        let states = || States { digests: vec![None; nodes], open_rows: vec![Vec::new(); nodes], ..States::default() };
        Holdings { is_live: vec![true; nodes], states: compares_states.then(states), ..Holdings::default() }
    }

    pub(super) fn add_update(&mut self) {
        if self.replaced.len().is_multiple_of(64) {
            let row = self.row_count();
            self.bits.resize(self.bits.len() + self.is_live.len(), 0);
            self.states.iter_mut().flat_map(|states| &mut states.open_rows).for_each(|rows| rows.push(row));
        }
        self.replaced.push(Vec::new());
    }

    pub(super) fn apply(&mut self, node: NodeId, update: u32) {
        if !self.holds(node, update) {
            self.unsettle(node);
            self.give(node, update);
        }
    }

    pub(super) fn replace(&mut self, old: u32, new: u32) {
        if !self.replacements.insert((old, new)) {
            return;
        }
        self.replaced[new as usize].push(old);
        for node in (0..self.is_live.len() as u32).map(NodeId) {
            if self.holds(node, new) {
                self.give(node, old);
            }
        }
    }

    pub(super) fn set_digest(&mut self, node: NodeId, digest: Option<u64>) {
        self.unsettle(node);
        if let Some(states) = &mut self.states {
            states.digests[node.index()] = digest;
        }
    }

    /// The node keeps the updates that it has reported since it left.
    pub(super) fn join(&mut self, node: NodeId) {
        self.is_live[node.index()] = true;
        self.changes.push((node, Change::Joined));
        self.log_each_held(node, Change::Gained);
    }

    /// The node loses all updates, whether or not it was live.
    pub(super) fn leave(&mut self, node: NodeId) {
        if std::mem::take(&mut self.is_live[node.index()]) {
            self.changes.push((node, Change::Left));
            self.log_each_held(node, Change::Lost);
        }
        self.set_digest(node, None);
        self.bits.iter_mut().skip(node.index()).step_by(self.is_live.len()).for_each(|word| *word = 0);
        let rows = 0..self.row_count();
        if let Some(states) = &mut self.states {
            states.open_rows[node.index()] = rows.collect();
        }
    }

    /// Gives replicas with equal states each other's updates. Call this only between handlers, because a handler reports its
    /// updates and its digest one after the other.
    pub(super) fn settle(&mut self) {
        let Some(mut states) = self.states.take() else { return };
        while let Some(node) = states.changed.pop_first() {
            let Some(digest) = states.digests[node.index()] else { continue };
            let equals = || states.settled.range((digest, NodeId(0))..=(digest, NodeId(u32::MAX))).map(|(_, equal)| *equal);
            if let Some(equal) = equals().next() {
                for update in self.lacking(node, equal, &mut states.open_rows[node.index()]) {
                    self.give(node, update);
                }
                for update in self.lacking(equal, node, &mut states.open_rows[equal.index()]) {
                    equals().for_each(|equal| self.give(equal, update));
                }
            }
            states.settled.insert((digest, node));
        }
        self.states = Some(states);
    }

    fn unsettle(&mut self, node: NodeId) {
        if let Some(states) = &mut self.states
            && states.changed.insert(node)
            && let Some(digest) = states.digests[node.index()]
        {
            states.settled.remove(&(digest, node));
        }
    }

    /// The updates that `holder` holds, and `node` does not.
    fn lacking(&self, node: NodeId, holder: NodeId, open_rows: &mut Vec<u32>) -> Vec<u32> {
        open_rows.retain(|row| self.word(node, *row) != u64::MAX);
        open_rows.iter().flat_map(|row| updates_in(*row, self.word(holder, *row) & !self.word(node, *row))).collect()
    }

    /// Gives a node an update and all that it has replaced. Concurrent updates may replace each other in a cycle.
    fn give(&mut self, node: NodeId, update: u32) {
        let (mut next, mut pending) = (Some(update), Vec::new());
        while let Some(update) = next {
            if !self.holds(node, update) {
                let position = self.position(node, update / 64);
                self.bits[position] |= 1 << (update % 64);
                if self.is_live[node.index()] {
                    self.changes.push((node, Change::Gained(update)));
                }
                pending.extend(self.replaced[update as usize].iter().copied().filter(|old| !self.holds(node, *old)));
            }
            next = pending.pop();
        }
    }

    fn log_each_held(&mut self, node: NodeId, change: fn(u32) -> Change) {
        for row in 0..self.row_count() {
            self.changes.extend(updates_in(row, self.word(node, row)).map(|update| (node, change(update))));
        }
    }

    fn holds(&self, node: NodeId, update: u32) -> bool {
        self.word(node, update / 64) >> (update % 64) & 1 == 1
    }

    fn word(&self, node: NodeId, row: u32) -> u64 {
        self.bits[self.position(node, row)]
    }

    fn position(&self, node: NodeId, row: u32) -> usize {
        row as usize * self.is_live.len() + node.index()
    }

    fn row_count(&self) -> u32 {
        self.replaced.len().div_ceil(64) as u32
    }
}

fn updates_in(row: u32, word: u64) -> impl Iterator<Item = u32> {
    (word.trailing_zeros()..64 - word.leading_zeros()).filter(move |bit| word >> bit & 1 == 1).map(move |bit| row * 64 + bit)
}
