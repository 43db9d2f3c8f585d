//! The grow-only set (G-Set) and the two-phase set (2P-Set) of Shapiro et al. 2011, specifications 11 and 12.

use super::super::{CrdtConfig, Dot, LatticeMap, MapSemantics, PrepareResult, Request, Value};
use quorate_derive::Wire;

pub type GrowSet = LatticeMap<GrowSetSemantics>;

/// Marker type for [`GrowSet`]. An element is present if the map has an entry for it; entries carry no payload.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct GrowSetSemantics;

impl MapSemantics for GrowSetSemantics {
    type Key = u32;
    type Payload = ();
    /// The element to add.
    type Operation = u32;

    fn prepare(_: &GrowSet, _: &CrdtConfig, request: &Request, _wall_clock: i64) -> PrepareResult<u32> {
        match *request {
            Request::Add { key, .. } => Ok(key),
            Request::Remove { .. } => Err("a grow-only set does not support removals"),
            _ => Err("a grow-only set supports only additions"),
        }
    }

    fn updated_entries(_: &GrowSet, _: &CrdtConfig, _: Dot, element: &u32) -> Vec<(u32, ())> {
        vec![(*element, ())]
    }

    fn join(_: &CrdtConfig, (): &(), (): &()) {}

    fn value(set: &GrowSet, _: &CrdtConfig) -> Value {
        Value::Elements(set.entries.iter().map(|(element, ())| element).collect())
    }

    fn read(set: &GrowSet, _: &CrdtConfig, element: u32) -> Value {
        Value::IsPresent(set.entries.contains(element))
    }
}

/// A set in which a removed element can never be added again.
pub type TwoPhaseSet = LatticeMap<TwoPhaseSetSemantics>;

/// Marker type for [`TwoPhaseSet`]. Every element that was ever added has a map entry.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct TwoPhaseSetSemantics;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Operation {
    pub element: u32,
    pub is_removal: bool,
}

impl MapSemantics for TwoPhaseSetSemantics {
    type Key = u32;
    /// Whether the element has been removed.
    type Payload = bool;
    type Operation = Operation;

    fn prepare(set: &TwoPhaseSet, _: &CrdtConfig, request: &Request, _wall_clock: i64) -> PrepareResult<Operation> {
        match *request {
            Request::Add { key, .. } => Ok(Operation { element: key, is_removal: false }),
            // The paper's precondition: the element must be present. Removing an absent element would block all later additions.
            Request::Remove { key, .. } if set.entries.get(key) == Some(&false) => {
                Ok(Operation { element: key, is_removal: true })
            }
            Request::Remove { .. } => Err("the element is not in the set"),
            _ => Err("a set supports only additions and removals"),
        }
    }

    fn updated_entries(_: &TwoPhaseSet, _: &CrdtConfig, _: Dot, operation: &Operation) -> Vec<(u32, bool)> {
        vec![(operation.element, operation.is_removal)]
    }

    fn join(_: &CrdtConfig, ours: &bool, theirs: &bool) -> bool {
        *ours || *theirs
    }

    fn value(set: &TwoPhaseSet, _: &CrdtConfig) -> Value {
        Value::Elements(set.entries.iter().filter(|(_, is_removed)| !**is_removed).map(|(element, _)| element).collect())
    }

    fn read(set: &TwoPhaseSet, _: &CrdtConfig, element: u32) -> Value {
        Value::IsPresent(set.entries.get(element) == Some(&false))
    }
}
