//! The specifications as the paper defines them, without optimisation. The tests compare `evaluator` with these.

use super::{Event, EventKind, Specification, TypeValue};
use std::collections::BTreeMap;

impl Specification {
    pub(super) fn value_by_definition(self, visible: &[&Event]) -> TypeValue {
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
