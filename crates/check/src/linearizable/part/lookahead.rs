//! Scans all answers of a subhistory ([`Part`]) before the linearizability search, to learn what its objects must hold later.
//! The search uses this to prune dead ends early.

use super::{OrderConstraint, Part, answer_by_cutoff};
use crate::history::{Act, Answer, Call, Operation, ReadResult, Value, read_results};
use crate::linearizable::objects::removal_times::RemovalTime;
use crate::linearizable::objects::text::text;
use crate::linearizable::objects::text_origins::TextOrigins;
use quorate_collections::ChunkMap;

/// The longest list that was read under each key.
pub(super) fn longest_reads<'a>(part: &Part<'a>, operations: &[u32], cutoff: Option<i64>) -> ChunkMap<Value, &'a [Value]> {
    let mut longest: ChunkMap<Value, &'a [Value]> = ChunkMap::new();
    for index in operations {
        let operation = &part.history.operations[*index as usize];
        let Call::Transaction(accesses) = &operation.call else { continue };
        // If a transaction read a key after appending to it, the list contains its own append as well.
        let reads = accesses.iter().filter(|access| access.act == Act::Read);
        for (access, result) in reads.zip(read_results(answer_by_cutoff(operation, cutoff))) {
            if let ReadResult::List(values) = result {
                let longest_read = longest.entry(access.key).or_default();
                *longest_read = if values.len() > longest_read.len() { values } else { *longest_read };
            }
        }
    }
    longest
}

/// Collects the texts put and appended under each key. Returns an empty map if there are so few puts that the search is easy
/// anyway.
pub(super) fn text_origins<'a>(part: &Part<'a>, operations: &[u32], initial: &'a str) -> ChunkMap<Value, TextOrigins<'a>> {
    const EASY_PUTS_MAX: usize = 8;
    let names = &part.history.names;
    let operations = || operations.iter().map(|index| &part.history.operations[*index as usize]);
    let mut origins: ChunkMap<Value, TextOrigins<'a>> = ChunkMap::new();
    if operations().filter(|operation| matches!(operation.call, Call::Write(_))).count() <= EASY_PUTS_MAX {
        return origins;
    }
    for operation in operations() {
        let key_origins = origins.entry(operation.key).or_insert_with(|| TextOrigins::new(initial));
        match &operation.call {
            Call::Write(value) => key_origins.add_put(text(names, *value)),
            Call::Append(value) => key_origins.add_append(text(names, *value)),
            _ => {}
        }
    }
    origins
}

/// The interval in which each element of a queue or stack is removed. The result is empty if an element is inserted twice, and in
/// program order, which ignores time.
pub(super) fn removal_times(part: &Part<'_>, operations: &[u32], cutoff: Option<i64>, key: Value) -> Vec<RemovalTime> {
    if part.constraint == OrderConstraint::ProgramOrder {
        return Vec::new();
    }
    let mut times: Vec<RemovalTime> = Vec::new();
    let mut removals: Vec<(Value, &Operation)> = Vec::new();
    // The earliest invocation of an unanswered removal. Such a removal may have taken any element that no answer mentions.
    let mut earliest = i64::MAX;
    let never_removed = |element: Value| RemovalTime { element, earliest: i64::MAX, latest: i64::MAX };
    times.extend(part.history.initial_elements().iter().map(|element| never_removed(*element)));
    for operation in operations.iter().map(|index| &part.history.operations[*index as usize]) {
        match (&operation.call, answer_by_cutoff(operation, cutoff)) {
            _ if operation.key != key => {}
            (Call::Insert(element), _) => times.push(never_removed(*element)),
            (Call::Take, Some(Answer::Value(element))) => removals.push((*element, operation)),
            (Call::Take, _) => earliest = earliest.min(operation.invoke),
            _ => {}
        }
    }
    times.sort_unstable_by_key(|time| time.element);
    if times.windows(2).any(|pair| pair[0].element == pair[1].element) {
        return Vec::new();
    }
    times.iter_mut().for_each(|time| time.earliest = earliest);
    for (element, removal) in removals {
        if let Ok(position) = times.binary_search_by_key(&element, |time| time.element) {
            let time = &mut times[position];
            // If an element was removed twice, no valid order exists, so either removal's times will do.
            (time.earliest, time.latest) = (removal.invoke, removal.response.unwrap_or(i64::MAX));
        }
    }
    times
}
