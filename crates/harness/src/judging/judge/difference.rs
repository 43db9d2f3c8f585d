//! Says how the declared states of replicas differ that should have converged.

use quorate_check::eventual::Replica;
use quorate_engine::NodeId;
use quorate_engine::state::{Datum, State};

const REPLICAS_MAX: usize = 3;
const VARIABLES_MAX: usize = 2;

/// Compares one replica of each state. `None` if their declared states are equal.
pub(crate) fn describe_difference(replicas: &[Replica], state_of: &dyn Fn(usize) -> State) -> Option<String> {
    let mut compared: Vec<&Replica> = Vec::new();
    for replica in replicas {
        if compared.len() < REPLICAS_MAX && compared.iter().all(|other| other.digest != replica.digest) {
            compared.push(replica);
        }
    }
    compared.get(1)?;
    let states: Vec<State> = compared.iter().map(|replica| state_of(replica.replica as usize)).collect();
    let differing = states[0].iter().rev().filter(|(name, first)| states.iter().any(|state| state.get(name) != *first));
    let describe = |(name, _): (&str, _)| {
        let (place, parts) = differing_parts(states.iter().map(|state| state.get(name)).collect());
        let parts: Vec<String> =
            compared.iter().zip(parts).map(|(of, part)| format!("{} {part:.4}", NodeId(of.replica))).collect();
        format!("{name}{place}: {}", parts.join(", "))
    };
    Some(differing.take(VARIABLES_MAX).map(describe).collect::<Vec<_>>().join("; ")).filter(|text| !text.is_empty())
}

/// Leaves out the common start of lists, and the common entries of maps. Also returns words that say so.
fn differing_parts(values: Vec<&Datum>) -> (String, Vec<Datum>) {
    if let Ok(lists) = values.iter().map(|value| value.items()).collect::<Result<Vec<_>, _>>() {
        let common =
            (0..lists[0].len()).take_while(|index| lists.iter().all(|list| list.get(*index) == lists[0].get(*index))).count();
        let first_items = |list: &[Datum]| {
            let rest = (list.len() > common + 3).then_some(Datum::Opaque);
            Datum::list(list[common..].iter().take(3).cloned().chain(rest))
        };
        let place = if common == 0 { String::new() } else { format!(" from item {}", common + 1) };
        return (place, lists.into_iter().map(first_items).collect());
    }
    if let Ok(maps) = values.iter().map(|value| value.entries()).collect::<Result<Vec<_>, _>>() {
        let text_of = |(key, value): &(Datum, Datum)| format!("{key}: {value}");
        let mut counts = quorate_engine::collections::HashMap::<String, usize>::default();
        maps.iter().copied().flatten().for_each(|entry| *counts.entry(text_of(entry)).or_default() += 1);
        let own_entries =
            |map: &&[(Datum, Datum)]| Datum::map(map.iter().filter(|entry| counts[&text_of(entry)] < maps.len()).cloned());
        let has_common = counts.values().any(|count| *count == maps.len());
        return (if has_common { " without equal entries" } else { "" }.to_string(), maps.iter().map(own_entries).collect());
    }
    (String::new(), values.into_iter().cloned().collect())
}
