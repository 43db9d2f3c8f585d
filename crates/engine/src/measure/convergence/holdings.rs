//! Tracks which replicas hold which updates at each instant. [`super::updates`] judges the final state, and so can ignore an update
//! once it is overwritten. Here, a replica holds an overwritten update as soon as it holds a replacement.
//!
//! A restart would then take time for all updates of the run. So an overwritten update can be *retired*: it leaves all counts, and
//! a replica that gets its replacement does not get it. [`Holdings::revive_all`] makes up for that.

use super::recent_spreads::RecentSpreads;
use crate::base::collections::{ChunkSet, HashSet};
use crate::base::id::NodeId;

/// A change among the live replicas. An update is named by its index.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Gained(u32),
    Lost(u32),
    Joined,
    Left,
}

/// How many of some live replicas hold each update, and what has changed since [`HolderCounts::end_instant`].
#[derive(Clone, Debug, Default)]
pub(super) struct HolderCounts {
    pub(super) live_count: u32,
    pub(super) by_update: Vec<u32>,
    /// The number of replicas that may lack an update of `gained`.
    tolerance: u32,
    /// The updates that have gained a holder, and were then held widely enough. It may have repetitions.
    pub(super) gained: Vec<u32>,
    pub(super) has_grown: bool,
    pub(super) has_shrunk: bool,
}

impl HolderCounts {
    /// With `needs_all`, only an update that every replica holds counts as gained.
    pub(super) fn new(live_count: u32, needs_all: bool) -> HolderCounts {
        HolderCounts { live_count, tolerance: if needs_all { 0 } else { u32::MAX }, ..HolderCounts::default() }
    }

    #[inline(always)]
    pub(super) fn count(&mut self, change: Change) {
        match change {
            Change::Gained(update) => {
                let count = &mut self.by_update[update as usize];
                *count += 1;
                if self.live_count - *count <= self.tolerance && self.gained.last() != Some(&update) {
                    self.gained.push(update);
                }
            }
            Change::Lost(update) => self.by_update[update as usize] -= 1,
            Change::Joined => (self.live_count, self.has_grown) = (self.live_count + 1, true),
            Change::Left => (self.live_count, self.has_shrunk) = (self.live_count - 1, true),
        }
    }

    /// An instant without a live replica decides nothing, so its changes stay.
    #[inline]
    pub(super) fn end_instant(&mut self) {
        if self.live_count > 0 {
            self.gained.clear();
            (self.has_grown, self.has_shrunk) = (false, false);
        }
    }
}

/// The part of the [`HolderCounts`] that falls on replicas which are not [connected](crate::headlines).
#[derive(Clone, Debug, Default)]
pub(super) struct CutOff {
    is_cut_off: Vec<bool>,
    pub(super) live_count: u32,
    pub(super) by_update: Vec<u32>,
}

impl CutOff {
    #[inline(never)]
    fn count(&mut self, change: Change) {
        match change {
            Change::Gained(update) => self.by_update[update as usize] += 1,
            Change::Lost(update) => self.by_update[update as usize] -= 1,
            Change::Joined => self.live_count += 1,
            Change::Left => self.live_count -= 1,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Holdings {
    is_live: Vec<bool>,
    /// One row for every 64 updates, with one word for each node.
    bits: Vec<u64>,
    /// One word for each row. Invariant: all that a retired update has replaced is retired too.
    retired: Vec<u64>,
    /// For each update, those that it has replaced on some replica.
    replaced: Vec<Vec<u32>>,
    /// The same, as pairs (old, new). Never iterated.
    replacements: HashSet<(u32, u32)>,
    /// `Some` if replicas with equal states hold each other's updates.
    states: Option<States>,
    /// The counts among all replicas.
    pub(super) counts: HolderCounts,
    pub(super) cut_off: CutOff,
    pub(super) recent_spreads: RecentSpreads,
    /// In order of time, if anybody keeps other counts. The caller drains the list.
    pub(super) changes: Option<Vec<(NodeId, Change)>>,
    /// A measure of the time spent so far.
    pub(super) step_count: u64,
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
    pub(super) fn new(nodes: usize, compares_states: bool, logs_changes: bool) -> Holdings {
        let states = || States { digests: vec![None; nodes], open_rows: vec![Vec::new(); nodes], ..States::default() };
        Holdings {
            is_live: vec![true; nodes],
            states: compares_states.then(states),
            counts: HolderCounts::new(nodes as u32, true),
            cut_off: CutOff { is_cut_off: vec![false; nodes], ..CutOff::default() },
            recent_spreads: RecentSpreads::new(nodes as u32),
            changes: logs_changes.then(Vec::new),
            ..Holdings::default()
        }
    }

    pub(super) fn add_update(&mut self) {
        if self.replaced.len().is_multiple_of(64) {
            let row = self.row_count();
            self.bits.resize(self.bits.len() + self.is_live.len(), 0);
            self.retired.push(0);
            self.states.iter_mut().flat_map(|states| &mut states.open_rows).for_each(|rows| rows.push(row));
        }
        self.replaced.push(Vec::new());
        self.counts.by_update.push(0);
        self.cut_off.by_update.push(0);
        self.recent_spreads.add_update();
    }

    pub(super) fn set_connected(&mut self, node: NodeId, is_connected: bool) {
        self.cut_off.is_cut_off[node.index()] = !is_connected;
        self.counts.has_grown |= is_connected;
        if !self.is_live[node.index()] {
            return;
        }
        self.cut_off.count(if is_connected { Change::Left } else { Change::Joined });
        for row in 0..self.row_count() {
            for update in updates_in(row, self.counted_word(node, row)) {
                let count = &mut self.cut_off.by_update[update as usize];
                *count = if is_connected { *count - 1 } else { *count + 1 };
            }
        }
    }

    #[inline]
    pub(super) fn apply(&mut self, node: NodeId, update: u32) {
        if !self.holds(node, update) {
            self.unsettle(node);
            self.give(node, update);
        }
    }

    pub(super) fn replace(&mut self, old: u32, new: u32) {
        debug_assert!(self.is_retired(old) || !self.is_retired(new), "update {new} is retired, but {old} is not");
        if !self.replacements.insert((old, new)) {
            return;
        }
        self.replaced[new as usize].push(old);
        self.step_count += self.is_live.len() as u64;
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
        self.note(node, Change::Joined);
        self.log_each_held(node, Change::Gained);
    }

    /// The node loses all updates, whether or not it was live.
    pub(super) fn leave(&mut self, node: NodeId) {
        if std::mem::take(&mut self.is_live[node.index()]) {
            self.log_each_held(node, Change::Lost);
            self.note(node, Change::Left);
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
    #[inline]
    pub(super) fn settle(&mut self) {
        if self.is_unsettled() {
            self.settle_changed();
        }
    }

    #[inline]
    pub(super) fn is_unsettled(&self) -> bool {
        self.states.as_ref().is_some_and(|states| !states.changed.is_empty())
    }

    fn settle_changed(&mut self) {
        let mut states = self.states.take().expect("only states are settled");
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
    #[inline]
    fn give(&mut self, node: NodeId, update: u32) {
        if self.give_alone(node, update) && self.replaced[update as usize].iter().any(|old| !self.holds(node, *old)) {
            self.give_replaced(node, update);
        }
    }

    #[inline(never)]
    fn give_replaced(&mut self, node: NodeId, update: u32) {
        let mut pending = self.replaced[update as usize].clone();
        while let Some(update) = pending.pop() {
            if self.give_alone(node, update) {
                pending.extend(&self.replaced[update as usize]);
            }
        }
    }

    /// Returns whether the update is new to the node, and not retired.
    #[inline(always)]
    fn give_alone(&mut self, node: NodeId, update: u32) -> bool {
        self.step_count += 1;
        let position = self.position(node, update / 64);
        let (word, bit) = (&mut self.bits[position], 1 << (update % 64));
        let is_new = (*word | self.retired[update as usize / 64]) & bit == 0;
        *word |= bit;
        if is_new && self.is_live[node.index()] {
            self.note(node, Change::Gained(update));
        }
        is_new
    }

    #[inline(always)]
    fn note(&mut self, node: NodeId, change: Change) {
        self.counts.count(change);
        self.recent_spreads.note(change, &self.counts);
        if self.cut_off.is_cut_off[node.index()] {
            self.cut_off.count(change);
        }
        if let Some(changes) = &mut self.changes {
            changes.push((node, change));
        }
    }

    fn log_each_held(&mut self, node: NodeId, change: impl Fn(u32) -> Change) {
        for row in 0..self.row_count() {
            updates_in(row, self.counted_word(node, row)).for_each(|update| self.note(node, change(update)));
        }
    }

    /// Retires all that `update` has replaced, directly or not. Does nothing unless it and all of those are `is_finished`.
    pub(super) fn retire_replaced(&mut self, update: u32, is_finished: impl Fn(u32) -> bool) {
        // Replicas with equal states would have to exchange their retired updates.
        let may_retire = |update| self.states.is_none() && !self.recent_spreads.follows(update) && is_finished(update);
        if self.replaced[update as usize].iter().all(|old| self.is_retired(*old)) || !may_retire(update) {
            return;
        }
        let mut found = ChunkSet::new();
        let mut pending = self.replaced[update as usize].clone();
        while let Some(old) = pending.pop() {
            // In a cycle, no update would remain to stand for the others.
            if old == update || !may_retire(old) {
                return;
            }
            if !self.is_retired(old) && found.insert(old) {
                pending.extend(&self.replaced[old as usize]);
            }
        }
        found.into_iter().for_each(|old| self.retire(old));
    }

    fn retire(&mut self, update: u32) {
        self.retired[update as usize / 64] |= 1 << (update % 64);
        for node in (0..self.is_live.len() as u32).map(NodeId) {
            if self.is_live(node) && self.holds(node, update) {
                self.note(node, Change::Lost(update));
            }
        }
    }

    /// Restores the holders and the counts of all retired updates, as if none had ever been retired.
    pub(super) fn revive_all(&mut self) {
        let none_retired = vec![0; self.retired.len()];
        let retired = std::mem::replace(&mut self.retired, none_retired);
        for node in (0..self.is_live.len() as u32).map(NodeId) {
            let held = Vec::from_iter((0..self.row_count()).flat_map(|row| updates_in(row, self.word(node, row))));
            for (row, retired) in (0..).zip(&retired) {
                let position = self.position(node, row);
                self.bits[position] &= !retired;
            }
            for update in held {
                self.give_alone(node, update);
                self.give_replaced(node, update);
            }
        }
    }

    #[inline]
    pub(super) fn is_retired(&self, update: u32) -> bool {
        self.retired[update as usize / 64] >> (update % 64) & 1 == 1
    }

    /// Whether `update` has directly replaced a retired one.
    pub(super) fn stands_for_retired(&self, update: u32) -> bool {
        self.replaced[update as usize].iter().any(|old| self.is_retired(*old))
    }

    pub(super) fn unretired_updates(&self) -> impl Iterator<Item = u32> {
        let of_rows = (0..).zip(&self.retired).flat_map(|(row, retired)| updates_in(row, !retired));
        of_rows.take_while(|update| (*update as usize) < self.replaced.len())
    }

    pub(super) fn is_live(&self, node: NodeId) -> bool {
        self.is_live[node.index()]
    }

    pub(super) fn live_nodes(&self) -> impl Iterator<Item = NodeId> {
        (0..self.is_live.len() as u32).map(NodeId).filter(|node| self.is_live(*node))
    }

    pub(super) fn holds(&self, node: NodeId, update: u32) -> bool {
        self.word(node, update / 64) >> (update % 64) & 1 == 1
    }

    fn word(&self, node: NodeId, row: u32) -> u64 {
        self.bits[self.position(node, row)]
    }

    fn counted_word(&self, node: NodeId, row: u32) -> u64 {
        self.word(node, row) & !self.retired[row as usize]
    }

    fn position(&self, node: NodeId, row: u32) -> usize {
        row as usize * self.is_live.len() + node.index()
    }

    fn row_count(&self) -> u32 {
        self.replaced.len().div_ceil(64) as u32
    }
}

fn updates_in(row: u32, mut word: u64) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let update = (word != 0).then(|| row * 64 + word.trailing_zeros())?;
        word &= word - 1;
        Some(update)
    })
}
