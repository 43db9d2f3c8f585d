//! Evaluates a specification on a growing set of operations, so that a replica's reads cost no more than its deliveries. The
//! result does not depend on the order of the operations. The tests compare it with the definitions in `oracle`.

use super::{Event, EventKind, Specification, TypeValue};
use quorate_collections::ChunkMap;
use std::collections::BTreeMap;

/// (origin, number).
type EventId = (u64, u32);
/// (timestamp, id), which is the order of last-writer-wins.
type Stamp = (i64, EventId);

pub(super) struct Evaluator<'a> {
    specification: Specification,
    /// A type without keys has only key 0.
    keys: ChunkMap<u32, KeySummary<'a>>,
    tree: Tree,
}

/// The operations on one key.
#[derive(Default)]
struct KeySummary<'a> {
    has_addition: bool,
    /// The operations that no other has cancelled: additions, removals or writes, depending on the specification.
    survivors: ChunkMap<EventId, &'a Event>,
    /// The sum of the surviving additions.
    sum: i128,
    /// The operations that a cancelling operation had seen.
    cancelled: SeenOperations,
    /// The same for each value that a write names as replaced. Only a write of that value is cancelled.
    cancelled_by_value: ChunkMap<u64, SeenOperations>,
    /// The winning write and its value.
    winner: Option<(Stamp, u64)>,
}

/// The union of the pasts of some operations, as a version vector.
#[derive(Default)]
struct SeenOperations(ChunkMap<u64, u32>);

#[derive(Default)]
struct Tree {
    parents: BTreeMap<u32, u32>,
    /// The moves that `parents` reflects, in order, each with the former parent of its node.
    applied: Vec<(Stamp, Move, Option<u32>)>,
    pending: ChunkMap<Stamp, Move>,
}

/// (node, new parent).
type Move = (u32, u32);

impl<'a> Evaluator<'a> {
    pub(super) fn new(specification: Specification) -> Evaluator<'a> {
        Evaluator { specification, keys: ChunkMap::new(), tree: Tree::default() }
    }

    pub(super) fn add(&mut self, event: &'a Event) {
        use EventKind::{Add, Clear, Move, Remove, Write};
        use Specification::*;
        if let Move { node, parent, stamp } = event.kind {
            self.tree.pending.insert((stamp, event.id()), (node, parent));
        }
        let Some(key) = event.key() else { return };
        let has_keys = !matches!(self.specification, Sum | ClearableSum | LastSum);
        let summary = self.keys.entry(if has_keys { key } else { 0 }).or_default();
        summary.has_addition |= event.is_addition();
        match (self.specification, &event.kind) {
            (Sum | Sums, Add { .. }) => summary.sum += amount(event),
            (ClearableSum | ClearableSums | AddWins, Add { .. }) | (TwoPhase | RemoveWins, Remove { .. }) => summary.keep(event),
            (ClearableSum | ClearableSums, Clear { .. }) | (AddWins, Remove { .. }) | (RemoveWins, Add { .. }) => {
                summary.cancel_past_of(event);
            }
            (LastWriter | LastSum, &Write { value, stamp, .. }) => {
                summary.winner = summary.winner.max(Some(((stamp, event.id()), value)));
            }
            (FirstWriter, &Write { value, stamp, .. }) => {
                summary.winner = summary.winner.into_iter().chain([((stamp, event.id()), value)]).min();
            }
            (MultiValue, _) => summary.overwrite(event),
            _ => {}
        }
    }

    /// The value for the operations so far. Given a key, the result may omit the other keys.
    pub(super) fn value(&mut self, key: Option<u32>) -> TypeValue {
        use Specification::*;
        let summaries = self.keys.range(key.map_or(0..=u32::MAX, |key| key..=key)).map(|(key, summary)| (*key, summary));
        let sums = |is_present: fn(&KeySummary<'_>) -> bool| {
            let present = summaries.clone().filter(|(_, summary)| is_present(summary));
            TypeValue::Numbers(present.map(|(key, summary)| (key, summary.sum)).collect())
        };
        let elements = |is_present: fn(&KeySummary<'_>) -> bool| {
            TypeValue::Elements(summaries.clone().filter(|(_, summary)| is_present(summary)).map(|(key, _)| key).collect())
        };
        match self.specification {
            Sum | ClearableSum => TypeValue::Number(self.keys.get(&0).map_or(0, |summary| summary.sum)),
            LastSum => {
                let winner = self.keys.get(&0).and_then(|summary| summary.winner);
                TypeValue::Number(winner.map_or(0, |(_, sum)| sum.cast_signed().into()))
            }
            Sums => sums(|summary| summary.has_addition),
            ClearableSums => sums(|summary| !summary.survivors.is_empty()),
            AddWins => elements(|summary| !summary.survivors.is_empty()),
            GrowOnly | TwoPhase | RemoveWins => elements(|summary| summary.has_addition && summary.survivors.is_empty()),
            LastWriter | FirstWriter | MultiValue => {
                let values = summaries.map(|(key, summary)| (key, summary.values()));
                TypeValue::Values(values.filter(|(_, values)| !values.is_empty()).collect())
            }
            Tree => TypeValue::Parents(self.tree.apply_pending().clone()),
        }
    }
}

impl<'a> KeySummary<'a> {
    fn keep(&mut self, event: &'a Event) {
        if !self.cancelled.contains(event) {
            self.survivors.insert(event.id(), event);
            self.sum += amount(event);
        }
    }

    fn cancel_past_of(&mut self, event: &Event) {
        self.cancelled.add_past_of(event);
        for &(origin, count) in &event.past {
            while let Some((&id, &survivor)) = self.survivors.range((origin, 0)..=(origin, count)).next() {
                self.survivors.remove(&id);
                self.sum -= amount(survivor);
            }
        }
    }

    fn overwrite(&mut self, event: &'a Event) {
        let is_replaced_by_name = |value| self.cancelled_by_value.get(&value).is_some_and(|seen| seen.contains(event));
        let survives = !self.cancelled.contains(event) && written_value(event).is_some_and(|value| !is_replaced_by_name(value));
        if let EventKind::Write { replaced: Some(values), .. } = &event.kind {
            values.iter().for_each(|value| self.cancelled_by_value.entry(*value).or_default().add_past_of(event));
            self.survivors.retain(|_, survivor| !event.overwrites(survivor));
        } else {
            self.cancel_past_of(event);
        }
        if survives {
            self.survivors.insert(event.id(), event);
        }
    }

    /// The values of a register, sorted.
    fn values(&self) -> Vec<u64> {
        let siblings = self.survivors.values().filter_map(|event| written_value(event));
        let mut values: Vec<u64> = siblings.chain(self.winner.map(|(_, value)| value)).collect();
        values.sort_unstable();
        values
    }
}

fn amount(event: &Event) -> i128 {
    if let EventKind::Add { amount, .. } = event.kind { amount.into() } else { 0 }
}

fn written_value(event: &Event) -> Option<u64> {
    if let EventKind::Write { value, .. } = event.kind { Some(value) } else { None }
}

impl SeenOperations {
    fn contains(&self, event: &Event) -> bool {
        self.0.get(&event.origin).is_some_and(|count| event.number <= *count)
    }

    fn add_past_of(&mut self, event: &Event) {
        for &(origin, count) in &event.past {
            let known = self.0.entry(origin).or_default();
            *known = count.max(*known);
        }
    }
}

impl Tree {
    /// Undoes the moves that follow the first pending one, and then applies them and the pending ones in order.
    fn apply_pending(&mut self) -> &BTreeMap<u32, u32> {
        let Some(&first_pending) = self.pending.keys().next() else { return &self.parents };
        while let Some((stamp, (node, parent), former_parent)) = self.applied.pop_if(|(stamp, ..)| *stamp > first_pending) {
            match former_parent {
                Some(former_parent) => self.parents.insert(node, former_parent),
                None => self.parents.remove(&node),
            };
            self.pending.insert(stamp, (node, parent));
        }
        for (stamp, (node, parent)) in std::mem::take(&mut self.pending) {
            self.applied.push((stamp, (node, parent), self.parents.get(&node).copied()));
            let mut new_ancestors = std::iter::successors(Some(parent), |ancestor| self.parents.get(ancestor).copied());
            if !new_ancestors.any(|ancestor| ancestor == node) {
                self.parents.insert(node, parent);
            }
        }
        &self.parents
    }
}
