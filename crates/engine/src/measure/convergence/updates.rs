//! Tracks which replicas hold (have applied) which client updates, and which updates the final state must reflect.

use super::UpdateCoverage;
use super::curves::CoverageCurves;
use crate::base::collections::{ChunkSet, HashMap};
use crate::base::id::{NodeId, OpId, UpdateId};
use crate::base::time::{Nanos, Time};
use crate::measure::waiting::Lag;
use crate::protocol::actor::UpdateGuarantee;
use std::collections::hash_map::Entry;
use std::iter::successors;

/// All updates of a run, indexed in the order of acceptance.
#[derive(Clone, Debug)]
pub(super) struct UpdateTracker {
    pub(super) guarantee: UpdateGuarantee,
    pub(super) live_replicas: u32,
    /// The number of `updates` for which `TrackedUpdate::is_missing` holds, maintained incrementally.
    pub(super) missing_count: u32,
    updates: Vec<TrackedUpdate>,
    /// The updates before `sifted_until` that had no successor when a replica last left or joined, in ascending order. The others
    /// before it need no holders.
    current: Vec<u32>,
    sifted_until: u32,
    /// A bitmap of holders for each update: one bit per node, `words_per_update` words per update.
    holder_bits: Vec<u64>,
    words_per_update: usize,
    curves: CoverageCurves,
    /// Keyed by [`map_key`].
    index_of_update: HashMap<u64, u32>,
    /// Indexed by `OpId`: the head of a linked list of the operation's updates, newest first.
    last_update_of_operation: Vec<Option<u32>>,
    /// [`UpdateTracker::is_spread_unevenly`] has passed the updates before this one, and they have not changed since.
    even_until: u32,
    /// Each update with the values of `[initial]` that it has replaced on some replica.
    replaced_initial: ChunkSet<(u32, UpdateId)>,
}

/// An update, and what is known about its spread.
#[derive(Clone, Debug)]
struct TrackedUpdate {
    update: UpdateId,
    operation: OpId,
    accepted_at: Time,
    /// The next element of the operation's linked list of updates.
    previous_update_of_operation: Option<u32>,
    acknowledged: bool,
    /// See [`UpdateCoverage::required`].
    required: bool,
    /// The first later or concurrent update that replaced this update on some replica. The successor inherits `required`.
    successor: Option<u32>,
    /// Whether an older update overwrote this update on some replica.
    lost: bool,
    /// The update that the originating replica overwrote when it created this one. Invariant: its index is lower than this one's.
    overwritten: Option<u32>,
    holders: u32,
}

impl TrackedUpdate {
    /// Whether some live replica should hold this update, but does not.
    fn is_missing(&self, guarantee: UpdateGuarantee, live_replicas: u32) -> bool {
        let is_lacking_somewhere = || self.successor.is_none() && self.holders < live_replicas && !self.is_gone(guarantee);
        self.required && (self.lost || is_lacking_somewhere())
    }

    /// Whether all holders of this required update have crashed, which [`UpdateGuarantee::IfAnyCopySurvives`] permits.
    fn is_gone(&self, guarantee: UpdateGuarantee) -> bool {
        guarantee == UpdateGuarantee::IfAnyCopySurvives && self.required && self.successor.is_none() && self.holders == 0
    }
}

/// An update's id as one word, which is faster to hash and compare.
#[inline]
fn map_key(update: UpdateId) -> u64 {
    u64::from(update.origin.0) << 32 | u64::from(update.number)
}

impl UpdateTracker {
    pub(super) fn new(nodes: u32, round_length: Nanos, guarantee: UpdateGuarantee) -> UpdateTracker {
        UpdateTracker {
            guarantee,
            live_replicas: nodes,
            missing_count: 0,
            updates: Vec::new(),
            current: Vec::new(),
            sifted_until: 0,
            holder_bits: Vec::new(),
            words_per_update: (nodes as usize).div_ceil(64),
            curves: CoverageCurves::new(round_length),
            index_of_update: HashMap::default(),
            last_update_of_operation: Vec::new(),
            even_until: 0,
            replaced_initial: ChunkSet::new(),
        }
    }

    /// Returns the index of an update, or `None` for the protocol's internal updates, which are not tracked.
    pub(super) fn index_of(&self, update: UpdateId) -> Option<u32> {
        self.index_of_update.get(&map_key(update)).copied()
    }

    pub(super) fn last_accepted_at(&self) -> Option<Time> {
        self.updates.last().map(|tracked| tracked.accepted_at)
    }

    /// Starts tracking an update, unless it is already tracked. Returns its index.
    ///
    /// # Errors
    /// Returns the earlier operation if the update already belongs to a different operation.
    pub(super) fn accept(&mut self, now: Time, operation: OpId, update: UpdateId) -> Result<u32, OpId> {
        let index = self.updates.len() as u32;
        match self.index_of_update.entry(map_key(update)) {
            Entry::Vacant(vacant) => vacant.insert(index),
            Entry::Occupied(known) => {
                let first_operation = self.updates[*known.get() as usize].operation;
                return if first_operation == operation { Ok(*known.get()) } else { Err(first_operation) };
            }
        };
        if self.last_update_of_operation.len() <= operation.index() {
            self.last_update_of_operation.resize(operation.index() + 1, None);
        }
        self.updates.push(TrackedUpdate {
            update,
            operation,
            accepted_at: now,
            previous_update_of_operation: self.last_update_of_operation[operation.index()].replace(index),
            acknowledged: false,
            required: false,
            successor: None,
            lost: false,
            overwritten: None,
            holders: 0,
        });
        self.holder_bits.resize(self.holder_bits.len() + self.words_per_update, 0);
        self.curves.start_next_curve();
        Ok(index)
    }

    /// Marks the responder's updates for `operation` as acknowledged, or all the operation's updates if the responder made none.
    pub(super) fn acknowledge(&mut self, operation: OpId, responder: NodeId) {
        let last = self.last_update_of_operation.get(operation.index()).copied().flatten();
        let mut updates = successors(last, |index| self.updates[*index as usize].previous_update_of_operation);
        let responder_made_any = updates.any(|index| self.updates[index as usize].update.origin == responder);
        let mut next_index = last;
        while let Some(index) = next_index {
            let tracked = &mut self.updates[index as usize];
            next_index = tracked.previous_update_of_operation;
            if !responder_made_any || tracked.update.origin == responder {
                tracked.acknowledged = true;
                self.mark_required(index);
            }
        }
    }

    pub(super) fn acknowledged_updates(&self, operation: OpId) -> impl Iterator<Item = u32> {
        let last = self.last_update_of_operation.get(operation.index()).copied().flatten();
        let updates = successors(last, |index| self.updates[*index as usize].previous_update_of_operation);
        updates.filter(|index| self.updates[*index as usize].acknowledged)
    }

    pub(super) fn last_update_of(&self, operation: OpId) -> Option<u32> {
        self.last_update_of_operation.get(operation.index()).copied().flatten()
    }

    /// Whether some of these replicas, but not all, hold a required update that has no successor.
    pub(super) fn is_spread_unevenly(&mut self, replicas: &[u64]) -> bool {
        while let Some(tracked) = self.updates.get(self.even_until as usize) {
            if tracked.required && tracked.successor.is_none() && tracked.holders < self.live_replicas {
                let holders = &self.holder_bits[self.even_until as usize * self.words_per_update..];
                let words = || replicas.iter().zip(holders);
                if words().any(|(all, holders)| all & holders != 0) && words().any(|(all, holders)| all & !holders != 0) {
                    return true;
                }
            }
            self.even_until += 1;
            if self.even_until < self.sifted_until {
                let next = self.current.get(self.current.partition_point(|index| *index < self.even_until));
                self.even_until = next.copied().unwrap_or(self.sifted_until);
            }
        }
        false
    }

    /// Call this if the `replicas` of [`UpdateTracker::is_spread_unevenly`] have gained a member.
    pub(super) fn forget_even_spread(&mut self) {
        self.even_until = 0;
    }

    pub(super) fn is_spreading(&self, operation: OpId) -> bool {
        self.acknowledged_updates(operation).any(|index| self.is_partly_spread(index))
    }

    /// Whether some live replicas, but not all, hold the update or one of its successors.
    fn is_partly_spread(&self, index: u32) -> bool {
        let mut reached = vec![0u64; self.words_per_update];
        // Concurrent updates may succeed each other in a cycle.
        for index in successors(Some(index), |index| self.updates[*index as usize].successor).take(self.updates.len()) {
            let holders = &self.holder_bits[index as usize * self.words_per_update..];
            reached.iter_mut().zip(holders).for_each(|(reached, holders)| *reached |= holders);
            if reached.iter().map(|word| word.count_ones()).sum::<u32>() >= self.live_replicas {
                return false;
            }
        }
        reached.iter().any(|word| *word != 0)
    }

    /// Records that `new` replaced `old` in the state of `node`. Returns `false` if that loses `old`, because `new` is older.
    pub(super) fn supersede(&mut self, now: Time, node: NodeId, old: u32, new: u32) -> bool {
        if self.descends_from(old, new) {
            self.modify(old, |tracked| tracked.lost = true);
            return false;
        }
        let replacement = &mut self.updates[new as usize];
        // Only a replacement at the update's creation shows what its author had seen. Later replacements are merges.
        let is_being_created = replacement.update.origin == node && replacement.holders <= 1 && replacement.accepted_at == now;
        if is_being_created && old < new {
            replacement.overwritten.get_or_insert(old);
        }
        if self.updates[old as usize].successor.is_none() {
            self.modify(old, |tracked| tracked.successor = Some(new));
        }
        if self.updates[old as usize].required {
            self.mark_required(new);
        }
        true
    }

    pub(super) fn replace_initial(&mut self, initial: UpdateId, new: u32) {
        self.replaced_initial.insert((new, initial));
    }

    /// Records that an update has lost against a value of `[initial]`. That value is not tracked, so the update becomes its own
    /// successor, and no replica has to hold it. One that had replaced that value stays required.
    pub(super) fn yield_to_initial(&mut self, old: u32, initial: UpdateId) {
        if self.updates[old as usize].successor.is_none() && !self.replaced_initial.contains(&(old, initial)) {
            self.modify(old, |tracked| tracked.successor = Some(old));
        }
    }

    /// Whether `update` was made by a replica that had already seen `ancestor`, directly or through other updates.
    fn descends_from(&self, update: u32, ancestor: u32) -> bool {
        let predecessor = |index: &u32| self.updates[*index as usize].overwritten;
        // Indices descend, so stop at the first update that is not newer than `ancestor`.
        successors(predecessor(&update), predecessor).find(|index| *index <= ancestor) == Some(ancestor)
    }

    /// Marks an update and its chain of successors as required, so that the final state must reflect the end of the chain.
    fn mark_required(&mut self, index: u32) {
        let mut next_index = Some(index);
        while let Some(index) = next_index.filter(|index| !self.updates[*index as usize].required) {
            self.modify(index, |tracked| tracked.required = true);
            next_index = self.updates[index as usize].successor;
        }
    }

    #[inline]
    pub(super) fn record_holder(&mut self, now: Time, node: NodeId, index: u32) {
        let (word, bit) = self.holder_bit(node, index);
        if self.holder_bits[word] & bit == 0 {
            self.holder_bits[word] |= bit;
            self.count_new_holder(now, index);
        }
    }

    #[inline(never)]
    fn count_new_holder(&mut self, now: Time, index: u32) {
        self.modify(index, |tracked| tracked.holders += 1);
        self.record_holder_change(now, index, 1);
    }

    /// Records that a replica crashed or stopped being a replica, so that it no longer holds any update.
    pub(super) fn remove_replica(&mut self, now: Time, node: NodeId) {
        self.sift();
        self.missing_count -= self.missing_among_current();
        for index in 0..self.updates.len() as u32 {
            let (word, bit) = self.holder_bit(node, index);
            if self.holder_bits[word] & bit != 0 {
                self.holder_bits[word] &= !bit;
                self.updates[index as usize].holders -= 1;
                self.record_holder_change(now, index, -1);
            }
        }
        self.live_replicas -= 1;
        self.missing_count += self.missing_among_current();
    }

    /// Records that a replica started. The replica holds no updates until it reports them.
    pub(super) fn add_replica(&mut self) {
        self.sift();
        self.missing_count -= self.missing_among_current();
        self.live_replicas += 1;
        self.missing_count += self.missing_among_current();
    }

    fn sift(&mut self) {
        let update_count = self.updates.len() as u32;
        self.current.extend(self.sifted_until..update_count);
        self.sifted_until = update_count;
        self.current.retain(|index| self.updates[*index as usize].successor.is_none());
    }

    /// Whether any other update is missing depends neither on its holders nor on the live replicas.
    fn missing_among_current(&self) -> u32 {
        let is_missing = |index: &&u32| self.updates[**index as usize].is_missing(self.guarantee, self.live_replicas);
        self.current.iter().filter(is_missing).count() as u32
    }

    /// Returns the word index in `holder_bits` and the bitmask for a node and an update.
    #[inline]
    fn holder_bit(&self, node: NodeId, index: u32) -> (usize, u64) {
        (index as usize * self.words_per_update + node.index() / 64, 1 << (node.index() % 64))
    }

    #[inline(always)]
    fn record_holder_change(&mut self, now: Time, index: u32, delta: i32) {
        self.curves.record(index as usize, now.since(self.updates[index as usize].accepted_at), delta);
    }

    /// Applies `change` to an update and keeps `missing_count` up to date.
    fn modify(&mut self, index: u32, change: impl FnOnce(&mut TrackedUpdate)) {
        let tracked = &mut self.updates[index as usize];
        let was_missing = tracked.is_missing(self.guarantee, self.live_replicas);
        change(tracked);
        // An overwrite changes an old update, from which the next scan would pass all later ones again.
        if tracked.required && tracked.successor.is_none() {
            self.even_until = self.even_until.min(index);
        }
        let is_now_missing = tracked.is_missing(self.guarantee, self.live_replicas);
        self.missing_count = self.missing_count + u32::from(is_now_missing) - u32::from(was_missing);
    }

    fn recount_missing(&mut self) {
        let missing = self.updates.iter().filter(|tracked| tracked.is_missing(self.guarantee, self.live_replicas));
        self.missing_count = missing.count() as u32;
    }

    /// Counts a replica as a holder if its state equals a holder's state. Such a replica may never have received the update,
    /// because an update can be a no-op and anti-entropy exchanges only differences.
    pub(super) fn count_holders_by_state(&mut self, digests: &[Option<u64>], converged_since: Option<Time>) {
        for index in 0..self.updates.len() as u32 {
            let TrackedUpdate { accepted_at, holders, .. } = self.updates[index as usize];
            if holders == 0 || holders >= self.live_replicas {
                continue;
            }
            let is_holder = |node: usize| {
                let (word, bit) = self.holder_bit(NodeId(node as u32), index);
                self.holder_bits[word] & bit != 0
            };
            let holder_flags_and_digests =
                || digests.iter().enumerate().filter_map(|(node, digest)| Some((is_holder(node), (*digest)?)));
            let holder_digests: ChunkSet<u64> =
                holder_flags_and_digests().filter(|(holds, _)| *holds).map(|(_, digest)| digest).collect();
            let equal_replicas =
                holder_flags_and_digests().filter(|(holds, digest)| !holds && holder_digests.contains(digest)).count() as u32;
            self.updates[index as usize].holders += equal_replicas;
            if let Some(since) = converged_since {
                self.record_holder_change(since.max(accepted_at), index, equal_replicas.cast_signed());
            }
        }
        self.recount_missing();
    }

    /// Counts the missing updates of each of the live `replicas`, which come with their digests.
    pub(super) fn lags(&self, replicas: &[(NodeId, Option<u64>)]) -> Vec<Lag> {
        let mut lags = Vec::from_iter(replicas.iter().map(|(node, _)| Lag { node: *node, update_count: 0, since: Time::NEVER }));
        for (index, tracked) in (0..).zip(&self.updates) {
            if tracked.lost || !tracked.is_missing(self.guarantee, self.live_replicas) {
                continue;
            }
            let holds = |node: NodeId| {
                let (word, bit) = self.holder_bit(node, index);
                self.holder_bits[word] & bit != 0
            };
            // As in `count_holders_by_state`.
            let holders = replicas.iter().filter(|(node, _)| self.guarantee != UpdateGuarantee::All && holds(*node));
            let holder_digests: ChunkSet<u64> = holders.filter_map(|(_, digest)| *digest).collect();
            for (lag, (node, digest)) in lags.iter_mut().zip(replicas) {
                if !holds(*node) && digest.is_none_or(|digest| !holder_digests.contains(&digest)) {
                    lag.update_count += 1;
                    lag.since = lag.since.min(tracked.accepted_at);
                }
            }
        }
        lags.retain(|lag| lag.update_count > 0);
        lags
    }

    /// Like `missing_count`, but an unacknowledged update counts only in place of an acknowledged one that it has replaced, and only
    /// if some live replica holds neither.
    pub(super) fn count_missing_acknowledged(&self) -> u32 {
        if self.missing_count == 0 {
            return 0;
        }
        let acknowledged = (0..self.updates.len()).filter(|index| self.updates[*index].acknowledged);
        acknowledged.filter_map(|index| self.missing_in_place_of(index)).collect::<ChunkSet<_>>().len() as u32
    }

    /// Follows the unacknowledged successors of an update to the first that is missing, unless together they have reached all replicas.
    fn missing_in_place_of(&self, first: usize) -> Option<usize> {
        let next =
            |index: &usize| Some(self.updates[*index].successor? as usize).filter(|next| !self.updates[*next].acknowledged);
        let mut reached = vec![0u64; self.words_per_update];
        for index in successors(Some(first), next).take(self.updates.len()) {
            let tracked = &self.updates[index];
            reached.iter_mut().zip(&self.holder_bits[index * self.words_per_update..]).for_each(|(all, holders)| *all |= holders);
            let reached_count = reached.iter().map(|word| word.count_ones()).sum::<u32>().max(tracked.holders);
            if reached_count >= self.live_replicas && !tracked.lost {
                return None;
            }
            if tracked.is_missing(self.guarantee, self.live_replicas) {
                return Some(index);
            }
        }
        None
    }

    /// Returns the coverage of each update, and frees the memory that only a running simulation needs.
    pub(super) fn finish(&mut self) -> Vec<UpdateCoverage> {
        (self.index_of_update, self.last_update_of_operation, self.holder_bits) = (HashMap::default(), Vec::new(), Vec::new());
        let (guarantee, curves) = (self.guarantee, &mut self.curves);
        let coverage = |(index, tracked): (usize, &TrackedUpdate)| UpdateCoverage {
            update: tracked.update,
            operation: tracked.operation,
            at: tracked.accepted_at,
            acknowledged: tracked.acknowledged,
            owed: tracked.required,
            superseded: tracked.successor.is_some(),
            lost: tracked.lost,
            gone: tracked.is_gone(guarantee),
            holders: tracked.holders,
            by_round: curves.take(index),
        };
        self.updates.iter().enumerate().map(coverage).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overwrite_does_not_make_the_scan_pass_later_updates_again() {
        let node = NodeId(0);
        let mut tracker = UpdateTracker::new(1, 10, UpdateGuarantee::All);
        for number in 0..100 {
            let index = tracker.accept(Time(0), OpId(number), UpdateId { origin: node, number: number + 1 }).unwrap();
            tracker.record_holder(Time(0), node, index);
            tracker.acknowledge(OpId(number), node);
        }
        assert!(!tracker.is_spread_unevenly(&[1]));
        assert!(tracker.supersede(Time(1), node, 0, 99));
        assert!(tracker.even_until >= 99, "the next scan starts at {}", tracker.even_until);
    }
}
