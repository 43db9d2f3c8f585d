//! Parses what a workload writes: given or fresh keys, which are the elements of a set, and given values.

use super::error::{ParseResult, Problems};
use super::nodes::Cluster;
use super::request_trace::{highest_drawn_key, highest_planned_key};
use super::schema::workload::FRESH_ELEMENTS;
use super::spanned_value::SpannedValue;
use super::workload::{Workload, parse_body_of};
use crate::numbers::count_with_noun;
use crate::plan::fresh_keys::GIVEN_KEY_MAX;
use crate::plan::{KeyChoice, OperationEntry};
use quorate_engine::collections::ChunkSet;
use quorate_engine::id::NodeSet;
use quorate_engine::workload::{ClientOperation, LoadModel, Population};

/// Leaves room for the other values of a run within 32 bits.
const VALUE_MAX: i64 = 1_000_000_000;
/// Leaves room for the fresh keys of a run.
const FIRST_FRESH_KEY_MAX: u32 = 3_000_000_000;
const FOR_PROGRAMS: &str = "a program's workload chooses what it writes; remove this key, or spell out a request with body";

pub(super) struct WriteParser {
    is_program: bool,
    is_fresh_by_default: bool,
    has_fresh_updates: bool,
    has_values: bool,
    /// Whether this is a set whose additions all name their elements.
    names_elements: bool,
    values: ChunkSet<i64>,
    fresh_count: u64,
}

/// A parameter of the same name keeps its meaning.
pub(super) fn is_word(value: &SpannedValue<'_>, word: &str) -> bool {
    value.text().is_ok_and(|text| text == word) && !value.contains_parameter(word)
}

impl WriteParser {
    pub(super) fn new(section: &SpannedValue<'_>, cluster: &Cluster<'_>, problems: &mut Problems) -> WriteParser {
        let is_set = cluster.protocol.is_some_and(|protocol| protocol.is_set);
        let wants_fresh = problems.record(FRESH_ELEMENTS.read(section)).unwrap_or(false);
        let flag = section.get(FRESH_ELEMENTS.key.name);
        if let Some(flag) = flag.as_ref().filter(|_| wants_fresh && !is_set) {
            flag.warn(
                "has no effect, because the protocol is no set; write key = \"fresh\" in updates, or keys = \"fresh\" in clients",
            );
        }
        let updates = section.get("updates").map_or_else(Vec::new, |updates| updates.items());
        let is_fresh = |entry: &SpannedValue<'_>| entry.get("key").map_or(is_set && wants_fresh, |key| is_word(&key, "fresh"));
        WriteParser {
            is_program: cluster.protocol.is_some_and(|protocol| protocol.has_own_operations),
            is_fresh_by_default: is_set && wants_fresh,
            has_fresh_updates: updates.iter().any(is_fresh),
            has_values: updates.iter().any(|entry| entry.get("value").is_some()),
            names_elements: is_set
                && !updates.is_empty()
                && section.get("clients").is_none()
                && updates.iter().all(|entry| entry.get("key").is_some_and(|key| key.integer(0..=0_u32).is_err())),
            values: ChunkSet::new(),
            fresh_count: 0,
        }
    }

    /// Fills in the key and the value of an entry. With a list of either, each operation becomes an entry.
    pub(super) fn complete(&mut self, written: &SpannedValue<'_>, mut entry: OperationEntry) -> ParseResult<Vec<OperationEntry>> {
        use ClientOperation::{Clear, Read, Remove, Update};
        if !matches!(entry.ask, Update { .. } | Remove { .. } | Read { .. } | Clear { .. }) {
            return Ok(vec![entry]);
        }
        let (count, is_update) = (entry.from.len() * u64::from(entry.count), matches!(entry.ask, Update { .. }));
        let body = parse_body_of(written)?;
        let (key_choice, keys) =
            if body.is_some() { (KeyChoice::Given, Vec::new()) } else { self.parse_keys(written, count, is_update)? };
        entry.key_choice = key_choice;
        let values = if is_update && self.has_values { self.parse_values(written, count)? } else { Vec::new() };
        if self.names_elements && matches!(entry.ask, Remove { .. }) && written.get("key").is_none() && keys == [0] {
            written.warn("without a key, this removes the element 0; write the key of an addition");
        }
        let senders = written.list_at("from").into_iter().filter_map(|node| node.integer(0..=u32::MAX).ok());
        if keys.len().max(values.len()) > 1 && !senders.is_sorted() {
            return Err(
                written.problem_at("from", "the lowest node takes the first key or value; list the nodes in rising order")
            );
        }
        let mut entries = if keys.len().max(values.len()) > 1 { split(&entry) } else { vec![entry] };
        for (index, entry) in entries.iter_mut().enumerate() {
            if let Some(index) = body {
                entry.ask = ClientOperation::Body { index, is_read: !is_update };
            }
            if let Update { key, .. } | Remove { key, .. } | Read { key } | Clear { key } = &mut entry.ask
                && key_choice == KeyChoice::Given
            {
                *key = keys[index % keys.len()];
            }
            if let (Update { amount, .. }, true) = (&mut entry.ask, self.has_values) {
                *amount = values.get(index).copied().unwrap_or(0);
            }
        }
        Ok(entries)
    }

    /// Given keys are one for all `count` operations, or one for each.
    fn parse_keys(&mut self, entry: &SpannedValue<'_>, count: u64, is_update: bool) -> ParseResult<(KeyChoice, Vec<u32>)> {
        let (word, other_word) = if is_update { ("fresh", "added") } else { ("added", "fresh") };
        match entry.get("key") {
            None if self.is_fresh_by_default && self.has_fresh_updates => {}
            None => return Ok((KeyChoice::Given, vec![0])),
            Some(key) if is_word(&key, other_word) => {
                return Err(key.problem(format!("updates take fresh keys, and other operations use them; write \"{word}\"")));
            }
            Some(key) if !is_word(&key, word) => {
                let highest = if self.has_fresh_updates { GIVEN_KEY_MAX } else { u32::MAX };
                let keys = if key.list().is_some() { one_for_each(&key, count, "key")? } else { vec![key] };
                let keys: ParseResult<Vec<u32>> = keys.iter().map(|key| key.integer(0..=highest)).collect();
                return Ok((KeyChoice::Given, keys?));
            }
            Some(key) if self.is_program => return Err(key.problem(FOR_PROGRAMS)),
            Some(key) if !self.has_fresh_updates => {
                return Err(key.problem("no planned update adds a key; give one key = \"fresh\", or write a number"));
            }
            Some(_) => {}
        }
        self.fresh_count += if is_update { count } else { 0 };
        Ok((if is_update { KeyChoice::Fresh } else { KeyChoice::Added }, Vec::new()))
    }

    fn parse_values(&mut self, entry: &SpannedValue<'_>, count: u64) -> ParseResult<Vec<i64>> {
        if let Some(amount) = entry.get("amount") {
            return Err(amount.problem("updates either add amounts or write values; remove \"amount\" or \"value\""));
        }
        let Some(values) = entry.get("value") else { return Ok(Vec::new()) };
        if is_word(&values, "fresh") {
            return Err(values.problem("every update writes a fresh value by default; remove this key"));
        }
        if self.is_program {
            return Err(values.problem(FOR_PROGRAMS));
        }
        let parse =
            |value: &SpannedValue<'_>| match value.integer(1..=VALUE_MAX)? {
                number if self.values.insert(number) => Ok(number),
                number => Err(value
                    .problem(format!("{number} is written twice, but checks tell writes apart by their values; write another"))),
            };
        one_for_each(&values, count, "value")?.iter().map(parse).collect()
    }

    /// `workload` has been parsed from `section` without a problem.
    pub(super) fn finish(self, section: &SpannedValue<'_>, workload: &mut Workload) -> ParseResult<()> {
        workload.amounts_are_values = self.has_values;
        let entries = section.list_at("clients");
        for (index, population) in workload.populations.iter_mut().map(|entry| &mut entry.population).enumerate() {
            let trace = workload.request_traces.get(&population.number);
            let draws_keys =
                trace.is_none_or(|trace| trace.keys.is_empty()) && !matches!(population.load_model, LoadModel::Listed { .. });
            population.has_fresh_keys = draws_keys && self.takes_fresh_keys(entries.get(index).unwrap_or(section), population)?;
        }
        let has_fresh_clients = workload.populations.iter().any(|entry| entry.population.has_fresh_keys);
        let first = section.optional("first-fresh-key", |first| first.integer(0..=FIRST_FRESH_KEY_MAX))?;
        if self.fresh_count > 0 || has_fresh_clients {
            let first = first.unwrap_or_else(|| highest_written_key(workload).map_or(0, |key| key.saturating_add(1)));
            if first > FIRST_FRESH_KEY_MAX {
                return Err(section.problem("no fresh keys are left above the others; write first-fresh-key = 1000000"));
            }
            workload.planned_fresh_keys = first..first + self.fresh_count as u32;
            let fresh = first..if has_fresh_clients { GIVEN_KEY_MAX + 1 } else { workload.planned_fresh_keys.end };
            let is_taken = |entry: &OperationEntry| {
                entry.key_choice == KeyChoice::Given
                    && matches!(entry.ask, ClientOperation::Update { key, .. } if fresh.contains(&key))
            };
            if let Some(written) = section.get("first-fresh-key").filter(|_| workload.planned_operations.iter().any(is_taken)) {
                written.warn("an update names one of the keys from here on, which is then not fresh; write a higher number");
            }
        } else if let Some(first) = section.get("first-fresh-key") {
            first.warn("has no effect, because no update takes a fresh key; remove it");
        }
        Ok(())
    }

    fn takes_fresh_keys(&self, entry: &SpannedValue<'_>, population: &Population) -> ParseResult<bool> {
        let Some(keys) = entry.get("keys") else { return Ok(self.is_fresh_by_default) };
        match is_word(&keys, "fresh") {
            true if self.is_program => Err(keys.problem(FOR_PROGRAMS)),
            true if population.mix.cas | population.mix.locks > 0 => {
                Err(keys.problem("cas and locks need keys that clients know; write a number of keys"))
            }
            is_fresh => Ok(is_fresh),
        }
    }
}

fn one_for_each<'a>(list: &SpannedValue<'a>, count: u64, noun: &str) -> ParseResult<Vec<SpannedValue<'a>>> {
    let items = list.items();
    if items.len() as u64 == count {
        return Ok(items);
    }
    let (found, operations) = (count_with_noun(items.len() as u64, noun), count_with_noun(count, "operation"));
    Err(list.problem(format!("{found} for {operations}; list one for each, or change \"count\" or \"from\"")))
}

/// In order of time, and then of nodes.
fn split(entry: &OperationEntry) -> Vec<OperationEntry> {
    let times = (0..u64::from(entry.count)).map(|index| entry.at + index * entry.every.unwrap_or(0));
    let single = |at, node| OperationEntry { at, from: NodeSet::one(node), count: 1, every: None, ..entry.clone() };
    times.flat_map(|at| entry.from.iter().map(move |node| single(at, node))).collect()
}

/// The highest key that an update may have without being fresh.
fn highest_written_key(workload: &Workload) -> Option<u32> {
    let is_update =
        |entry: &&OperationEntry| matches!(entry.ask, ClientOperation::Update { .. } | ClientOperation::Transaction(_));
    let planned = workload.planned_operations.iter().filter(is_update).map(std::slice::from_ref).filter_map(highest_planned_key);
    let generated = workload.populations.iter().filter_map(|entry| {
        let Population { number, mix, has_fresh_keys, .. } = &entry.population;
        if mix.updates | mix.cas | mix.transactions == 0 || *has_fresh_keys {
            return None;
        }
        let recorded = workload.request_traces.get(number).and_then(|trace| trace.keys.iter().copied().max());
        recorded.or_else(|| highest_drawn_key(&entry.population))
    });
    planned.chain(generated).max()
}
