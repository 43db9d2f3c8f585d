//! Tracks when each element of a set or broadcast was added, removed and read. An element is *known* once it is certainly
//! present; the parent module defines the anomalies.

use super::{ElementAnomaly, Stop, describe_known, describe_operation};
use crate::budget::{Budget, Exhausted};
use crate::describe::describe_time;
use crate::final_reads::select::last_reads;
use crate::history::{Answer, Call, FinalMarks, History, Init, Model, Operation, Value};
use quorate_collections::ChunkMap;

/// The history of one element.
#[derive(Clone, Debug, Default)]
pub(super) struct Element {
    /// When an addition was first requested; `i64::MIN` if the element was present initially.
    first_add: Option<i64>,
    /// The earliest time at which the element was certainly present.
    pub(super) known_since: Option<i64>,
    /// The index of the operation that establishes `known_since`; `None` for an initial element.
    pub(super) known_by: Option<usize>,
    /// When a removal was first requested.
    first_remove: Option<i64>,
    /// The index of the latest read that returned the element.
    pub(super) latest_containing_read: Option<usize>,
    /// The (index, invocation time) of the latest read that missed the element after `known_since`, and before any removal was
    /// requested.
    pub(super) latest_miss: Option<(usize, i64)>,
    /// Whether reads were ignored because the element may have been removed.
    pub(super) has_ignored_reads: bool,
}

impl Element {
    pub(super) fn latest_missing_read(&self) -> Option<usize> {
        self.latest_miss.map(|(read, _)| read)
    }

    /// The time from `known_since` to the invocation of the latest read that missed the element.
    pub(super) fn staleness(&self) -> Option<u64> {
        let (_, began) = self.latest_miss?;
        // An initial element has no meaningful `known_since`, so its staleness counts as 0.
        Some(if self.known_by.is_some() { began.abs_diff(self.known_since?) } else { 0 })
    }

    /// Returns the operations that prove that the read `missing_read` should have returned the element.
    pub(super) fn operations(&self, missing_read: usize) -> Vec<usize> {
        self.known_by.into_iter().chain([missing_read]).collect()
    }

    /// Whether a read that ended at `end` precedes all possible removals.
    fn precedes_removals(&self, end: i64) -> bool {
        self.first_remove.is_none_or(|removed| end < removed)
    }

    /// Records that the operation proves the element present at `time`. Keeps the earliest such proof.
    fn set_known(&mut self, time: i64, operation_index: usize) {
        if self.known_since.is_none_or(|known| time < known) {
            (self.known_since, self.known_by) = (Some(time), Some(operation_index));
        }
    }
}

/// The histories of all elements.
pub(super) struct ElementHistory {
    elements: ChunkMap<Value, Element>,
    /// The indices of the reads that return the whole set, sorted by invocation.
    full_reads: Vec<usize>,
}

impl ElementHistory {
    /// Traces every element through the history. Fails at a phantom or a duplicate. Each element of a read costs one budget step.
    pub(super) fn new(history: &History, budget: &mut Budget<'_>) -> Result<ElementHistory, Stop> {
        let mut element_history = ElementHistory { elements: ChunkMap::new(), full_reads: Vec::new() };
        element_history.collect_changes(history);
        for (index, operation) in history.operations.iter().enumerate() {
            match (&operation.call, operation.answer()) {
                (Call::Read, Some(Answer::Values(values))) => {
                    budget.spend(1 + values.len() as u64)?;
                    check_duplicates(history, index, values)?;
                    for value in values {
                        element_history.record_present(history, index, *value)?;
                    }
                    element_history.full_reads.push(index);
                }
                (Call::Contains(value), Some(Answer::Flag(true))) => {
                    element_history.record_present(history, index, *value)?;
                }
                _ => {}
            }
        }
        element_history.record_missing(history, budget)?;
        Ok(element_history)
    }

    pub(super) fn elements(&self) -> impl Iterator<Item = (Value, &Element)> {
        self.elements.iter().map(|(value, element)| (*value, element))
    }

    /// Records all additions and removals.
    fn collect_changes(&mut self, history: &History) {
        if let Init::Values(values) = &history.init {
            for value in values {
                let element = self.elements.entry(*value).or_default();
                (element.first_add, element.known_since) = (Some(i64::MIN), Some(i64::MIN));
            }
        }
        for (index, operation) in history.operations.iter().enumerate().filter(|(_, operation)| operation.is_possible()) {
            match &operation.call {
                Call::Add(value) => {
                    let element = self.elements.entry(*value).or_default();
                    element.first_add.get_or_insert(operation.invoke);
                    if let (true, Some(end)) = (operation.is_ok(), operation.response) {
                        element.set_known(end, index);
                    }
                }
                Call::Remove(value) => {
                    self.elements.entry(*value).or_default().first_remove.get_or_insert(operation.invoke);
                }
                _ => {}
            }
        }
    }

    /// Records that a read returned an element. Fails if the element is a phantom.
    fn record_present(&mut self, history: &History, index: usize, value: Value) -> Result<(), ElementAnomaly> {
        let end = response_time(&history.operations[index]);
        let first_add = self.elements.get(&value).and_then(|element| element.first_add);
        let Some(element) = self.elements.get_mut(&value).filter(|_| first_add.is_some_and(|requested| requested <= end)) else {
            let reason = first_add.map_or("it was never added".to_string(), |requested| {
                format!("its addition was only requested at {}", describe_time(history, requested))
            });
            let text = format!(
                "operation {} returned {} at {}, but {reason}",
                describe_operation(history, index),
                history.names.describe(value),
                describe_time(history, end)
            );
            return Err(ElementAnomaly { name: "phantom", element: value, operations: vec![index], text });
        };
        element.latest_containing_read = Some(index);
        if !element.precedes_removals(end) {
            element.has_ignored_reads = true;
        } else if history.model == Model::Set {
            // A read proves presence only for sets. In a broadcast, a process may deliver an unacknowledged message and then
            // crash, in which case the others need not deliver it.
            element.set_known(end, index);
        }
        Ok(())
    }

    /// Finds the last read that missed each element. Scans the reads backwards and drops an element once that read is found, so
    /// the cost is linear in the total size of the reads.
    fn record_missing(&mut self, history: &History, budget: &mut Budget<'_>) -> Result<(), Exhausted> {
        for (index, operation) in history.operations.iter().enumerate() {
            if let (Call::Contains(value), Some(Answer::Flag(false))) = (&operation.call, operation.answer())
                && let Some(element) = self.elements.get_mut(value)
            {
                record_miss(element, index, operation);
            }
        }
        // An element joins the scan at the last read that began before its first removal. All later reads are ignored.
        let mut waiting: Vec<(i64, Value)> = Vec::new();
        let mut undecided: Vec<Value> = Vec::new();
        let last_read_start = self.full_reads.last().map(|index| history.operations[*index].invoke);
        for (value, element) in &mut self.elements {
            match element.first_remove.filter(|removed| Some(*removed) <= last_read_start) {
                Some(removed) => {
                    element.has_ignored_reads = true;
                    waiting.push((removed, *value));
                }
                None => undecided.push(*value),
            }
        }
        waiting.sort_unstable();
        for index in self.full_reads.iter().rev() {
            let operation = &history.operations[*index];
            let members = sorted(members(operation));
            let still_waiting = waiting.partition_point(|(removed, _)| *removed <= operation.invoke);
            undecided.extend(waiting.drain(still_waiting..).map(|(_, value)| value));
            budget.spend(1 + members.len().max(undecided.len()) as u64)?;
            undecided.retain(|value| {
                let element = self.elements.get_mut(value).expect("`undecided` holds only tracked elements");
                if members.binary_search(value).is_ok() {
                    return true;
                }
                record_miss(element, *index, operation);
                // Keep the element only if this read was ignored because of a removal, since an earlier read may still count. If
                // this read began before the element was known to be present, so did all earlier reads.
                !element.precedes_removals(response_time(operation))
            });
        }
        Ok(())
    }

    /// Checks that each read returned the elements of the previous read of its process.
    pub(super) fn check_flicker(&self, history: &History, budget: &mut Budget<'_>) -> Result<(), Stop> {
        let mut latest_reads: ChunkMap<i64, usize> = ChunkMap::new();
        for &read in &self.full_reads {
            let operation = &history.operations[read];
            let Some(previous_read) = latest_reads.insert(operation.process, read) else { continue };
            let (previous_members, members) = (members(&history.operations[previous_read]), sorted(members(operation)));
            budget.spend(1 + (previous_members.len() + members.len()) as u64)?;
            if let Some(&element) = previous_members.iter().find(|value| members.binary_search(value).is_err()) {
                let text = format!(
                    "operation {} returned {}, but operation {}, the next read of the same process, did not",
                    describe_operation(history, previous_read),
                    history.names.describe(element),
                    operation.id
                );
                return Err(ElementAnomaly { name: "flickered", element, operations: vec![previous_read, read], text }.into());
            }
        }
        Ok(())
    }

    /// Checks that the last read of each process returned all elements known to be present by then.
    pub(super) fn check_last_reads(&self, history: &History, marks: &FinalMarks, budget: &mut Budget<'_>) -> Result<(), Stop> {
        for read in last_reads(history, marks) {
            let operation = &history.operations[read];
            let members = sorted(members(operation));
            budget.spend(1 + (members.len() + self.elements.len()) as u64)?;
            let is_missing = |value: &Value, element: &Element| {
                element.known_since.is_some_and(|known| known < operation.invoke) && members.binary_search(value).is_err()
            };
            if let Some((value, element)) = self.elements.iter().find(|(value, element)| is_missing(value, element)) {
                let text = format!(
                    "{}, but operation {}, the last read of its process, did not return it",
                    describe_known(history, *value, element),
                    describe_operation(history, read)
                );
                let operations = element.operations(read);
                return Err(ElementAnomaly { name: "missing", element: *value, operations, text }.into());
            }
        }
        Ok(())
    }
}

/// Records that the read at `index` did not return the element.
fn record_miss(element: &mut Element, index: usize, operation: &Operation) {
    if !element.precedes_removals(response_time(operation)) {
        element.has_ignored_reads = true;
    } else if element.known_since.is_some_and(|known| known < operation.invoke)
        && element.latest_miss.is_none_or(|(_, began)| began < operation.invoke)
    {
        element.latest_miss = Some((index, operation.invoke));
    }
}

fn check_duplicates(history: &History, index: usize, values: &[Value]) -> Result<(), ElementAnomaly> {
    let sorted = sorted(values);
    let Some(&[element, _]) = sorted.windows(2).find(|pair| pair[0] == pair[1]) else { return Ok(()) };
    let text = format!("operation {} returned {} twice", describe_operation(history, index), history.names.describe(element));
    Err(ElementAnomaly { name: "duplicate", element, operations: vec![index], text })
}

fn sorted(values: &[Value]) -> Vec<Value> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    sorted
}

/// The elements that a read returned.
fn members(operation: &Operation) -> &[Value] {
    match operation.answer() {
        Some(Answer::Values(values)) => values,
        _ => &[],
    }
}

fn response_time(operation: &Operation) -> i64 {
    operation.response.expect("an operation with an answer has a response time")
}
