//! Computes the value that a replicated data type must have, as a function of the visible operations and the visibility relation
//! between them. The specifications are those of Burckhardt, Gotsman, Yang and Zawirski, "Replicated data types: specification,
//! verification, optimality" (POPL 2014, §3). Unlike a convergence check, this also catches replicas that agree on a wrong
//! value.

mod evaluator;
#[cfg(test)]
mod oracle;
#[cfg(test)]
mod tests;

use crate::verdict::Verdict;
use crate::wording::pluralize;
use evaluator::Evaluator;
use quorate_collections::ChunkMap;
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

impl TypeValue {
    /// The lowest key at which two values differ, unless each has at most one key.
    fn first_difference(&self, other: &TypeValue) -> Option<u32> {
        fn of_maps<V: PartialEq>(one: &BTreeMap<u32, V>, other: &BTreeMap<u32, V>) -> Option<u32> {
            let differing = one.keys().chain(other.keys()).filter(|key| one.get(key) != other.get(key));
            differing.min().copied().filter(|_| one.len().max(other.len()) > 1)
        }
        match (self, other) {
            (TypeValue::Numbers(one), TypeValue::Numbers(other)) => of_maps(one, other),
            (TypeValue::Values(one), TypeValue::Values(other)) => of_maps(one, other),
            (TypeValue::Parents(one), TypeValue::Parents(other)) => of_maps(one, other),
            (TypeValue::Elements(one), TypeValue::Elements(other)) => {
                one.symmetric_difference(other).next().copied().filter(|_| one.len().max(other.len()) > 1)
            }
            _ => None,
        }
    }
}

impl Event {
    /// Whether the other operation was visible to this one.
    pub fn has_seen(&self, other: &Event) -> bool {
        other.number <= count_of(&self.past, other.origin)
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
        let mut evaluator = Evaluator::new(self);
        visible.iter().for_each(|event| evaluator.add(event));
        evaluator.value(None)
    }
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

/// Limits the total work. Each replica evaluates an operation once, and again after it has lost operations in a crash.
const OPERATIONS_EVALUATED_MAX: usize = 20_000_000;

/// Checks that each observed value equals the value that the specification gives for the replica's visible operations.
pub fn judge(specification: Specification, events: &[Event], observations: &[Observation]) -> Verdict {
    let events_by_id: ChunkMap<(u64, u32), &Event> = events.iter().map(|event| (event.id(), event)).collect();
    let mut operations_left = OPERATIONS_EVALUATED_MAX;
    let (mut evaluator, mut evaluated) = (Evaluator::new(specification), &[][..]);
    let mut first_wrong: Option<(usize, TypeValue)> = None;
    for (visible, indices) in group_by_version_vector(observations) {
        if evaluated.iter().any(|(origin, count)| count_of(visible, *origin) < *count) {
            (evaluator, evaluated) = (Evaluator::new(specification), &[]);
        }
        let is_new = |(origin, count): &&(u64, u32)| count_of(evaluated, *origin) < *count;
        let new_ids =
            visible.iter().filter(is_new).map(|&(origin, count)| (origin, count_of(evaluated, origin) + 1)..=(origin, count));
        let new_events: Vec<&Event> = new_ids.flat_map(|ids| events_by_id.range(ids)).map(|(_, event)| *event).collect();
        let Some(remainder) = operations_left.checked_sub(new_events.len()) else {
            if first_wrong.is_some() {
                break;
            }
            let (observation_count, operation_count) = (observations.len(), events.len());
            return Verdict::Unknown(format!(
                "{observation_count} observations of {operation_count} operations are too many to check"
            ));
        };
        new_events.into_iter().for_each(|event| evaluator.add(event));
        (operations_left, evaluated) = (remainder, visible);
        for index in indices {
            let Observation { key, value, .. } = &observations[index];
            let expected = match *key {
                Some(key) => evaluator.value(Some(key)).of_key(key),
                None => evaluator.value(None),
            };
            if expected != *value && first_wrong.as_ref().is_none_or(|(first, _)| index < *first) {
                first_wrong = Some((index, expected));
            }
        }
    }
    let Some((index, expected)) = first_wrong else { return Verdict::Ok };
    let observation = &observations[index];
    let key_note = observation.key.map_or_else(String::new, |key| format!(" for key {key}"));
    let operations = pluralize(operation_count(&observation.visible), "operation");
    // A report may shorten long values until they look alike.
    let difference = observation.value.first_difference(&expected).map_or_else(String::new, |key| format!("key {key} differs: "));
    Verdict::Violation(format!(
        "{difference}n{} had the value {}{key_note}, but the {operations} that it had delivered should give {expected}",
        observation.replica, observation.value
    ))
}

/// A version vector, and the indices of the observations that have it.
type ObservationGroup<'a> = (&'a [(u64, u32)], Vec<usize>);

/// Orders the groups by replica and size, so that a version vector usually covers its predecessor.
fn group_by_version_vector(observations: &[Observation]) -> Vec<ObservationGroup<'_>> {
    let mut groups: ChunkMap<&[(u64, u32)], Vec<usize>> = ChunkMap::new();
    for (index, observation) in observations.iter().enumerate() {
        groups.entry(&observation.visible).or_default().push(index);
    }
    let mut groups: Vec<ObservationGroup<'_>> = groups.into_iter().collect();
    groups.sort_by_cached_key(|(visible, indices)| (observations[indices[0]].replica, operation_count(visible)));
    groups
}

/// The number of an origin's operations that a version vector covers.
fn count_of(vector: &[(u64, u32)], origin: u64) -> u32 {
    vector.binary_search_by_key(&origin, |(origin, _)| *origin).map_or(0, |index| vector[index].1)
}

fn operation_count(vector: &[(u64, u32)]) -> u64 {
    vector.iter().map(|(_, count)| u64::from(*count)).sum()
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
