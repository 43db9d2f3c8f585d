//! Computes the value that a replicated data type must have, as a function of the visible operations and the visibility relation
//! between them. The specifications are those of Burckhardt, Gotsman, Yang and Zawirski, "Replicated data types: specification,
//! verification, optimality" (POPL 2014, §3), implemented directly and without optimisation. Unlike a convergence check, this
//! also catches replicas that agree on a wrong value.

#[cfg(test)]
mod tests;

use crate::{Verdict, pluralize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// An operation that took effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The replica that performed the operation.
    pub origin: u64,
    /// The operation's 1-based sequence number at its origin.
    pub number: u32,
    /// The version vector of the operations visible to this one, as (origin, count) pairs sorted by origin.
    pub past: Vec<(u64, u32)>,
    pub kind: EventKind,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EventKind {
    /// Adds an amount to a counter, or an element to a set.
    Add {
        /// The counter's key, or the set element.
        key: u32,
        /// Ignored for sets.
        amount: i64,
    },
    Remove {
        key: u32,
    },
    /// Resets a counter by cancelling the additions that this operation had seen.
    Clear {
        key: u32,
    },
    Write {
        key: u32,
        value: u64,
        /// The write's timestamp.
        stamp: i64,
        /// The values that the client had read, if it supplied them. The write then replaces only these values, instead of all
        /// values that its replica had seen.
        replaced: Option<Vec<u64>>,
    },
    /// Makes a tree node a child of `parent`.
    Move {
        /// The moved node; never the root, which is node 0.
        node: u32,
        parent: u32,
        /// The move's timestamp.
        stamp: i64,
    },
    /// An operation without a visible effect.
    Nothing,
}

/// Defines the value of a data type as a function of the visible operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Specification {
    /// The sum of all additions, for all keys together.
    Sum,
    /// The sum of the additions that no reset had seen.
    ClearableSum,
    /// The sum of the additions to each key.
    Sums,
    /// The sum for each key of the additions that no reset had seen. Keys without such additions are absent.
    ClearableSums,
    /// All elements ever added.
    GrowOnly,
    /// The elements that were added and never removed.
    TwoPhase,
    /// The elements with an addition that no removal had seen.
    AddWins,
    /// The elements that were added, and whose every removal was seen by some addition.
    RemoveWins,
    /// For each key, the value of the write with the greatest (timestamp, origin, number).
    LastWriter,
    /// For each key, the value of the write with the smallest (timestamp, origin, number).
    FirstWriter,
    /// The last-writer-wins value over all keys, read as a signed number; 0 before the first write.
    LastSum,
    /// For each key, the values of the writes that no other write had seen.
    MultiValue,
    /// The result of all moves in the order of (timestamp, origin, number), without those that would create a cycle.
    Tree,
}

/// The value of a replicated data type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TypeValue {
    Number(i128),
    Numbers(BTreeMap<u32, i128>),
    Elements(BTreeSet<u32>),
    /// The values of each key, sorted.
    Values(BTreeMap<u32, Vec<u64>>),
    /// The parent of each node of a tree.
    Parents(BTreeMap<u32, u32>),
}

impl Event {
    /// Whether the other operation was visible to this one.
    pub fn has_seen(&self, other: &Event) -> bool {
        let count = self.past.binary_search_by_key(&other.origin, |(origin, _)| *origin).map_or(0, |index| self.past[index].1);
        other.number <= count
    }

    /// Whether this write replaced the other.
    fn overwrites(&self, other: &Event) -> bool {
        let is_replaced = match (&self.kind, &other.kind) {
            (EventKind::Write { replaced: Some(replaced_values), .. }, EventKind::Write { value, .. }) => {
                replaced_values.contains(value)
            }
            _ => true,
        };
        is_replaced && self.has_seen(other)
    }

    fn id(&self) -> (u64, u32) {
        (self.origin, self.number)
    }

    fn is_addition(&self) -> bool {
        matches!(self.kind, EventKind::Add { .. })
    }

    fn key(&self) -> Option<u32> {
        match self.kind {
            EventKind::Add { key, .. } | EventKind::Remove { key } | EventKind::Clear { key } | EventKind::Write { key, .. } => {
                Some(key)
            }
            EventKind::Move { .. } | EventKind::Nothing => None,
        }
    }
}

impl Specification {
    /// Computes the value that a replica must have if exactly these operations are visible.
    pub fn expected_value(self, visible: &[&Event]) -> TypeValue {
        match self {
            Self::Sum => TypeValue::Number(added_amounts(visible).sum()),
            Self::ClearableSum => TypeValue::Number(added_amounts(&additions_not_cleared(visible)).sum()),
            Self::Sums => TypeValue::Numbers(by_key(visible, sum_additions)),
            Self::ClearableSums => TypeValue::Numbers(by_key(visible, |events| sum_additions(&additions_not_cleared(events)))),
            Self::LastWriter => {
                TypeValue::Values(by_key(visible, |events| stamped_writes(events).max().map(|(_, value)| vec![value])))
            }
            Self::FirstWriter => {
                TypeValue::Values(by_key(visible, |events| stamped_writes(events).min().map(|(_, value)| vec![value])))
            }
            Self::LastSum => TypeValue::Number(stamped_writes(visible).max().map_or(0, |(_, sum)| i128::from(sum.cast_signed()))),
            Self::MultiValue => TypeValue::Values(by_key(visible, concurrent_values)),
            Self::Tree => TypeValue::Parents(move_nodes(visible)),
            Self::GrowOnly | Self::TwoPhase | Self::AddWins | Self::RemoveWins => {
                let present = by_key(visible, |events| self.is_present(events).then_some(()));
                TypeValue::Elements(present.into_keys().collect())
            }
        }
    }

    /// Whether an element is in the set. All events must concern this element.
    fn is_present(self, events: &[&Event]) -> bool {
        let adds: Vec<&Event> = events.iter().copied().filter(|event| event.is_addition()).collect();
        let is_removal = |event: &&Event| matches!(event.kind, EventKind::Remove { .. });
        let removes: Vec<&Event> = events.iter().copied().filter(is_removal).collect();
        match self {
            Specification::GrowOnly => !adds.is_empty(),
            Specification::TwoPhase => !adds.is_empty() && removes.is_empty(),
            Specification::AddWins => adds.iter().any(|add| !removes.iter().any(|remove| remove.has_seen(add))),
            _ => !adds.is_empty() && removes.iter().all(|remove| adds.iter().any(|add| add.has_seen(remove))),
        }
    }
}

/// Evaluates the operations of each key separately. Keys without a result are omitted.
fn by_key<T>(visible: &[&Event], evaluate: impl Fn(&[&Event]) -> Option<T>) -> BTreeMap<u32, T> {
    let mut keys: BTreeMap<u32, Vec<&Event>> = BTreeMap::new();
    for event in visible {
        if let Some(key) = event.key() {
            keys.entry(key).or_default().push(event);
        }
    }
    keys.into_iter().filter_map(|(key, events)| Some((key, evaluate(&events)?))).collect()
}

/// The amounts of all additions.
fn added_amounts(events: &[&Event]) -> impl Iterator<Item = i128> {
    events.iter().filter_map(|event| match event.kind {
        EventKind::Add { amount, .. } => Some(i128::from(amount)),
        _ => None,
    })
}

/// The sum of all additions; `None` if there are none.
fn sum_additions(events: &[&Event]) -> Option<i128> {
    added_amounts(events).reduce(|sum, amount| sum + amount)
}

/// The additions that no reset had seen.
fn additions_not_cleared<'a>(events: &[&'a Event]) -> Vec<&'a Event> {
    let is_cleared =
        |addition: &Event| events.iter().any(|event| matches!(event.kind, EventKind::Clear { .. }) && event.has_seen(addition));
    events.iter().copied().filter(|event| event.is_addition() && !is_cleared(event)).collect()
}

/// A write as ((timestamp, (origin, number)), value), so that tuple order is last-writer-wins order.
type StampedWrite = ((i64, (u64, u32)), u64);

fn stamped_writes(events: &[&Event]) -> impl Iterator<Item = StampedWrite> {
    events.iter().filter_map(|event| match event.kind {
        EventKind::Write { value, stamp, .. } => Some(((stamp, event.id()), value)),
        _ => None,
    })
}

/// The values of the writes that no other write replaced, sorted.
fn concurrent_values(events: &[&Event]) -> Option<Vec<u64>> {
    let is_replaced = |write: &Event| events.iter().any(|other| other.id() != write.id() && other.overwrites(write));
    let mut values: Vec<u64> = Vec::new();
    for event in events {
        if let EventKind::Write { value, .. } = event.kind
            && !is_replaced(event)
        {
            values.push(value);
        }
    }
    values.sort_unstable();
    (!values.is_empty()).then_some(values)
}

/// The parent of each node after all moves in the order of (timestamp, origin, number).
fn move_nodes(visible: &[&Event]) -> BTreeMap<u32, u32> {
    let mut moves: Vec<(i64, (u64, u32), u32, u32)> = visible
        .iter()
        .filter_map(|event| match event.kind {
            EventKind::Move { node, parent, stamp } => Some((stamp, event.id(), node, parent)),
            _ => None,
        })
        .collect();
    moves.sort_unstable();
    let mut parents: BTreeMap<u32, u32> = BTreeMap::new();
    for (_, _, node, parent) in moves {
        let mut new_ancestors = std::iter::successors(Some(parent), |ancestor| parents.get(ancestor).copied());
        if !new_ancestors.any(|ancestor| ancestor == node) {
            parents.insert(node, parent);
        }
    }
    parents
}

/// A value observed at a replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Observation {
    pub replica: u32,
    /// The replica's version vector, as (origin, count) pairs sorted by origin.
    pub visible: Vec<(u64, u32)>,
    /// The key whose value was read; `None` for the whole value.
    pub key: Option<u32>,
    /// The value; empty or 0 if the key is absent.
    pub value: TypeValue,
}

/// Limits the total work: each distinct version vector costs one evaluation per operation.
const OPERATIONS_EVALUATED_MAX: usize = 20_000_000;

/// Checks that each observed value equals the value that the specification gives for the replica's visible operations.
pub fn judge(specification: Specification, events: &[Event], observations: &[Observation]) -> Verdict {
    let mut operations_left = OPERATIONS_EVALUATED_MAX;
    let mut expected_values: BTreeMap<&[(u64, u32)], TypeValue> = BTreeMap::new();
    for observation in observations {
        if !expected_values.contains_key(&observation.visible[..]) {
            let Some(remainder) = operations_left.checked_sub(events.len()) else {
                let (observation_count, operation_count) = (observations.len(), events.len());
                return Verdict::Unknown(format!(
                    "{observation_count} observations of {operation_count} operations are too many to check"
                ));
            };
            operations_left = remainder;
            let visible: Vec<&Event> = events.iter().filter(|event| is_visible(event, &observation.visible)).collect();
            expected_values.insert(&observation.visible, specification.expected_value(&visible));
        }
        let whole_value = &expected_values[&observation.visible[..]];
        let expected = observation.key.map_or_else(|| whole_value.clone(), |key| whole_value.of_key(key));
        if expected != observation.value {
            let key_note = observation.key.map_or_else(String::new, |key| format!(" for key {key}"));
            let operations = pluralize(observation.visible.iter().map(|(_, count)| u64::from(*count)).sum(), "operation");
            return Verdict::Violation(format!(
                "n{} had the value {}{key_note}, but the {operations} that it had delivered should give {expected}",
                observation.replica, observation.value
            ));
        }
    }
    Verdict::Ok
}

/// Whether the version vector `visible` covers the event.
fn is_visible(event: &Event, visible: &[(u64, u32)]) -> bool {
    visible.binary_search_by_key(&event.origin, |(origin, _)| *origin).is_ok_and(|index| event.number <= visible[index].1)
}

impl TypeValue {
    /// The part of the value that belongs to a key.
    #[must_use]
    pub fn of_key(&self, key: u32) -> TypeValue {
        match self {
            TypeValue::Number(number) => TypeValue::Number(*number),
            TypeValue::Numbers(numbers) => TypeValue::Number(numbers.get(&key).copied().unwrap_or(0)),
            TypeValue::Elements(elements) => {
                TypeValue::Elements(elements.iter().copied().filter(|element| *element == key).collect())
            }
            TypeValue::Values(values) => {
                TypeValue::Values(values.get(&key).map(|values| (key, values.clone())).into_iter().collect())
            }
            TypeValue::Parents(parents) => TypeValue::Parents(parents.clone()),
        }
    }
}

/// The maximum number of entries shown when a value is displayed.
const ENTRIES_MAX: usize = 20;

impl fmt::Display for TypeValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries: Vec<String> = match self {
            TypeValue::Number(number) => return write!(f, "{number}"),
            TypeValue::Numbers(numbers) => numbers.iter().map(|(key, number)| format!("{key}: {number}")).collect(),
            TypeValue::Elements(elements) => elements.iter().map(u32::to_string).collect(),
            TypeValue::Values(values) => values.iter().map(|(key, values)| format!("{key}: {values:?}")).collect(),
            TypeValue::Parents(parents) => parents.iter().map(|(node, parent)| format!("{node} below {parent}")).collect(),
        };
        let first_entries = entries[..entries.len().min(ENTRIES_MAX)].join(", ");
        match entries.len().saturating_sub(ENTRIES_MAX) {
            0 => write!(f, "{{{first_entries}}}"),
            hidden_count => write!(f, "{{{first_entries}, and {hidden_count} more}}"),
        }
    }
}

// Aliases for compatibility with version 0.1.
#[doc(hidden)]
pub use self::{EventKind as Did, TypeValue as Shown};
