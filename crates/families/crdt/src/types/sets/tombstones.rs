//! The observed-remove set with tombstones (Shapiro et al. 2011, specification 15). Every addition creates a unique tag, and a
//! removal turns the tags that it observes into tombstones. Tombstones prevent a merge with an old state from restoring the tags.

use super::super::{CrdtConfig, Dot, LatticeMap, MapSemantics, Mistake, PrepareResult, Request, Value};
use quorate_derive::Wire;

/// A set in which an addition wins over concurrent removals.
pub type TombstoneSet = LatticeMap<TombstoneSetSemantics>;

/// Marker type for [`TombstoneSet`]. Each map entry records whether one `(element, tag)` pair was removed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct TombstoneSetSemantics;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Operation {
    /// Adds the element. The operation's dot (unique id) becomes the new tag.
    Add(u32),
    /// Removes the element by turning the listed tags into tombstones.
    Remove(u32, Vec<Dot>),
}

/// With the deliberate bug [`Mistake::EarlyTombstoneRemoval`], a replica discards a tombstone after issuing this many operations.
const TOMBSTONE_LIFETIME: u32 = 4;

fn live_tags(set: &TombstoneSet, element: u32) -> impl Iterator<Item = Dot> {
    set.entries.entries_of(element).filter(|(_, removal)| removal.is_none()).map(|(tag, _)| tag)
}

/// Yields `(element, tag)` for every tag, sorted by element. The tag is `None` if it was removed.
pub fn all_tags(set: &TombstoneSet) -> impl Iterator<Item = (u32, Option<Dot>)> {
    set.entries.iter().map(|((element, tag), removal)| (element, removal.is_none().then_some(tag)))
}

impl MapSemantics for TombstoneSetSemantics {
    /// `(element, tag)`.
    type Key = (u32, Dot);
    /// `None` for a live tag, otherwise the dot of the removal. Among concurrent removals, the greatest dot wins.
    type Payload = Option<Dot>;
    type Operation = Operation;

    fn prepare(set: &TombstoneSet, _: &CrdtConfig, request: &Request, _wall_clock: i64) -> PrepareResult<Operation> {
        match *request {
            Request::Add { key, .. } => Ok(Operation::Add(key)),
            Request::Remove { key, .. } => Ok(Operation::Remove(key, live_tags(set, key).collect())),
            _ => Err("a set supports only additions and removals"),
        }
    }

    fn updated_entries(_: &TombstoneSet, config: &CrdtConfig, dot: Dot, operation: &Operation) -> Vec<((u32, Dot), Option<Dot>)> {
        match operation {
            Operation::Add(element) => vec![((*element, dot), None)],
            Operation::Remove(..) if config.mistake == Some(Mistake::MissingTombstone) => Vec::new(),
            Operation::Remove(element, tags) => tags.iter().map(|tag| ((*element, *tag), Some(dot))).collect(),
        }
    }

    fn join(_: &CrdtConfig, ours: &Option<Dot>, theirs: &Option<Dot>) -> Option<Dot> {
        *ours.max(theirs)
    }

    fn after_apply(set: &mut TombstoneSet, config: &CrdtConfig, dot: Dot, operation: &Operation) {
        match (config.mistake, operation) {
            // This deliberate bug deletes the tags and leaves no tombstones.
            (Some(Mistake::MissingTombstone), Operation::Remove(element, tags)) => {
                tags.iter().for_each(|tag| set.entries.remove((*element, *tag)));
            }
            (Some(Mistake::EarlyTombstoneRemoval), _) => discard_old_tombstones(set, dot),
            _ => {}
        }
    }

    fn value(set: &TombstoneSet, _: &CrdtConfig) -> Value {
        let mut elements: Vec<u32> = all_tags(set).filter_map(|(element, live_tag)| live_tag.and(Some(element))).collect();
        elements.dedup();
        Value::Elements(elements)
    }

    fn read(set: &TombstoneSet, _: &CrdtConfig, element: u32) -> Value {
        Value::IsPresent(live_tags(set, element).next().is_some())
    }
}

/// Garbage-collects the old tombstones created by the replica that issued `latest_dot`. This is a deliberate bug: other
/// replicas may not have seen the tombstones yet.
fn discard_old_tombstones(set: &mut TombstoneSet, latest_dot: Dot) {
    let is_old = |removal: &Dot| removal.origin == latest_dot.origin && removal.number + TOMBSTONE_LIFETIME <= latest_dot.number;
    let old_tombstones: Vec<(u32, Dot)> =
        set.entries.iter().filter(|(_, removal)| removal.as_ref().is_some_and(is_old)).map(|(key, _)| key).collect();
    old_tombstones.into_iter().for_each(|key| set.entries.remove(key));
}
