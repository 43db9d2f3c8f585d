//! Numbers the keys of all traces of a scenario, so that equal texts are one key and no text gets a key that is otherwise in use.

use super::ParsedTrace;
use crate::plan::fresh_keys::GIVEN_KEY_MAX;
use crate::plan::{KeyChoice, OperationEntry};
use crate::text::error::ParseResult;
use quorate_engine::collections::{CompactSort, HashMap, HashSet};
use quorate_engine::workload::{ClientOperation, KeyDistribution, LoadModel, Population};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A key as a row spells it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum KeyName<'a> {
    Number(u32),
    Text(&'a str),
}

/// Numbers names from 0, in the order in which they appear.
#[derive(Default)]
pub(super) struct KeyNames<'a>(HashMap<KeyName<'a>, u32>);

impl<'a> KeyNames<'a> {
    /// Adds a row's key to the column. Once the column has a key that is no 32-bit number, it holds indices into `names`.
    pub(super) fn push(&mut self, text: &'a str, keys: &mut Vec<u32>, names: &mut Vec<KeyName<'a>>) {
        // `07` and `+7` are other keys than `7`.
        let number = text.parse::<u32>().ok().filter(|_| text == "0" || !text.starts_with(['0', '+']));
        let has_names = !names.is_empty();
        let mut index_of = |name: KeyName<'a>| {
            let index = self.index_of(name);
            names.extend((index as usize == names.len()).then_some(name));
            index
        };
        if number.is_none() && !has_names {
            keys.iter_mut().for_each(|key| *key = index_of(KeyName::Number(*key)));
        }
        keys.push(match number {
            Some(number) if has_names => index_of(KeyName::Number(number)),
            Some(number) => number,
            None => index_of(KeyName::Text(text)),
        });
    }

    fn index_of(&mut self, name: KeyName<'a>) -> u32 {
        let next = self.0.len() as u32;
        *self.0.entry(name).or_insert(next)
    }
}

/// Gives the traces their final keys. `highest_other` is the highest key of the operations that come from no trace.
pub(in crate::text) fn number_keys(traces: &mut [(u32, ParsedTrace<'_>)], highest_other: Option<u32>) -> ParseResult<()> {
    let mut traces: Vec<&mut ParsedTrace<'_>> = traces.iter_mut().map(|(_, parsed)| parsed).collect();
    // Traces of numbers keep them, also where another trace has the same numbers among its texts.
    let has_mixed = traces.iter().flat_map(|parsed| &parsed.key_names).any(|name| matches!(name, KeyName::Number(_)));
    let numeric = traces.iter().filter(|parsed| has_mixed && parsed.key_names.is_empty() && parsed.first_key.is_none());
    let kept: HashSet<u32> = numeric.flat_map(|parsed| parsed.trace.keys.iter().copied()).collect();
    // Texts without a `first-key` come last, and go above all other keys. Before that, long traces come first: a copy of the
    // scenario reads their texts again, whereas it lists the others as numbers.
    traces.compact_sort_by_key(|parsed| (parsed.first_key.is_none() && !parsed.key_names.is_empty(), !parsed.is_long()));
    let (mut highest, mut first_free) = (highest_other, None);
    let mut names_by_first_key: BTreeMap<u64, KeyNames<'_>> = BTreeMap::new();
    for parsed in traces {
        let chosen = parsed.first_key.map(u64::from);
        let first = match chosen {
            Some(first) => first,
            None if parsed.key_names.is_empty() => 0,
            None => *first_free.get_or_insert(highest.map_or(0, |highest| u64::from(highest) + 1)),
        };
        let names = names_by_first_key.entry(first).or_default();
        let number_of = |name: &KeyName<'_>| match *name {
            KeyName::Number(number) if chosen.is_none() && kept.contains(&number) => Some(u64::from(number)),
            _ => None,
        };
        let numbers =
            parsed.key_names.iter().map(|name| number_of(name).unwrap_or_else(|| first + u64::from(names.index_of(*name))));
        let numbers: Vec<u64> = numbers.collect();
        if first > 0 || !numbers.is_empty() {
            for key in &mut Arc::make_mut(&mut parsed.trace).keys {
                let number = numbers.get(*key as usize).copied().unwrap_or(first + u64::from(*key));
                *key = u32::try_from(number).map_err(|_| {
                    let advice = "give the trace a lower first-key that no other operations use";
                    parsed.value.problem(format!("from {first} on, the keys go past the last one, {}; {advice}", u32::MAX))
                })?;
            }
        }
        if !numbers.is_empty() {
            parsed.written["first-key"] = first.into();
        }
        highest = highest.max(parsed.trace.keys.iter().copied().max());
    }
    Ok(())
}

/// The highest key that a population draws or lists.
pub(in crate::text) fn highest_drawn_key(population: &Population) -> Option<u32> {
    match (&population.load_model, &population.keys) {
        (LoadModel::Listed { operations }, _) => operations.iter().filter_map(|listed| highest_key(&listed.operation)).max(),
        (_, KeyDistribution::Uniform { keys }) => Some(population.first_key + (keys - 1)),
        (_, KeyDistribution::Zipf(zipf)) => Some(population.first_key + (zipf.keys() - 1)),
    }
}

pub(in crate::text) fn highest_planned_key(entries: &[OperationEntry]) -> Option<u32> {
    entries.iter().filter(|entry| entry.key_choice == KeyChoice::Given).filter_map(|entry| highest_key(&entry.ask)).max()
}

fn highest_key(operation: &ClientOperation) -> Option<u32> {
    match operation {
        ClientOperation::Read { key }
        | ClientOperation::Update { key, .. }
        | ClientOperation::Remove { key, .. }
        | ClientOperation::Clear { key }
        | ClientOperation::CompareAndSet { key, .. } => Some(*key).filter(|key| *key <= GIVEN_KEY_MAX),
        ClientOperation::Transaction(parts) => parts.iter().filter_map(highest_key).max(),
        _ => None,
    }
}
