//! Observed-remove sets without tombstones (Bieniusa et al. 2012; Almeida, Shoker and Baquero 2018, §7.3). Each element stores
//! the *dots* (operation ids) of its latest concurrent updates, which alone decide membership. A new update therefore replaces
//! all dots that its replica has for the element. In the add-wins set, a removal leaves no entry: only the causal context (the
//! set of all dots seen) remembers the addition's dot.

use super::super::causal::{CausalSemantics, CausalStore, Change};
use super::super::{CrdtConfig, Dot, PrepareResult, Request, Value};
use quorate_derive::Wire;

/// A set in which an addition wins over concurrent removals.
pub type AddWinsSet = CausalStore<AddWinsSemantics>;

/// Marker type for [`AddWinsSet`]. Each dot is an addition, and an element is present if it has at least one dot.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct AddWinsSemantics;

impl CausalSemantics for AddWinsSemantics {
    type Payload = ();

    fn prepare(set: &AddWinsSet, _: &CrdtConfig, request: &Request, _: Dot) -> PrepareResult<Change<()>> {
        match *request {
            Request::Add { key, .. } => Ok(set.prepare_replace(key, Some(()))),
            Request::Remove { key, .. } => Ok(set.prepare_replace(key, None)),
            _ => Err("a set supports only additions and removals"),
        }
    }

    fn key_value<'a>(mut payloads: impl Iterator<Item = &'a ()>) -> Value {
        Value::IsPresent(payloads.next().is_some())
    }

    fn store_value(values: impl Iterator<Item = (u32, Value)>) -> Value {
        present_elements(values)
    }
}

/// A set in which a removal wins: an element is present if all of its latest concurrent updates are additions.
pub type RemoveWinsSet = CausalStore<RemoveWinsSemantics>;

/// Marker type for [`RemoveWinsSet`]. Each dot is an addition or a removal that no later update has superseded.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RemoveWinsSemantics;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum ElementUpdate {
    Removal,
    Addition,
}

impl CausalSemantics for RemoveWinsSemantics {
    type Payload = ElementUpdate;

    fn prepare(set: &RemoveWinsSet, _: &CrdtConfig, request: &Request, _: Dot) -> PrepareResult<Change<ElementUpdate>> {
        match *request {
            Request::Add { key, .. } => Ok(set.prepare_replace(key, Some(ElementUpdate::Addition))),
            Request::Remove { key, .. } => Ok(set.prepare_replace(key, Some(ElementUpdate::Removal))),
            _ => Err("a set supports only additions and removals"),
        }
    }

    fn key_value<'a>(payloads: impl Iterator<Item = &'a ElementUpdate>) -> Value {
        let mut updates = payloads.peekable();
        Value::IsPresent(updates.peek().is_some() && updates.all(|update| *update == ElementUpdate::Addition))
    }

    fn store_value(values: impl Iterator<Item = (u32, Value)>) -> Value {
        present_elements(values)
    }
}

fn present_elements(values: impl Iterator<Item = (u32, Value)>) -> Value {
    Value::Elements(values.filter(|(_, value)| *value == Value::IsPresent(true)).map(|(element, _)| element).collect())
}
