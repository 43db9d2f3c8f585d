//! Cheap checks before the linearizability search. They detect reads of unwritten values, and drop unobserved writes whose
//! outcome is unknown.

use super::part::{OrderConstraint, Part};
use crate::describe;
use crate::history::{Act, Answer, Call, History, Model, Operation, Outcome, ReadResult, Value, read_results};
use crate::verdict::Verdict;
use quorate_collections::{ChunkMap, ChunkSet};

/// An operation whose answer is impossible, and the reason.
pub(super) struct Contradiction {
    /// The operation's index in the history.
    pub(super) operation: u32,
    pub(super) reason: String,
}

/// Checks that every observed value is an initial value, or comes from a write invoked before the observing operation returned.
/// Even replicas without any ordering guarantee satisfy this.
pub fn judge_written_values(history: &History) -> Verdict {
    match find_unwritten_value(history, OrderConstraint::RealTime) {
        None => Verdict::Ok,
        Some(contradiction) => Verdict::Violation(contradiction.reason),
    }
}

/// Finds the first operation that observed a value that was never written, or was written only after the operation returned.
pub(super) fn find_unwritten_value(history: &History, constraint: OrderConstraint) -> Option<Contradiction> {
    // Operations are sorted by invocation, so the first write of each value is the earliest.
    let mut first_writes: ChunkMap<(Value, Value), &Operation> = ChunkMap::new();
    for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
        for_each_written(operation, |key, value| {
            first_writes.entry((key, value)).or_insert(operation);
        });
    }
    let initial_elements: ChunkSet<Value> = history.initial_elements().iter().copied().collect();
    for (operation, index) in history.operations.iter().zip(0..) {
        let mut unwritten = None;
        for_each_observed(history.model, operation, |key, value| {
            if unwritten.is_some() || value == Value::NULL {
                return;
            }
            let write = first_writes.get(&(key, value)).copied();
            let began_in_time = |write: &&Operation| {
                constraint == OrderConstraint::ProgramOrder || operation.response.is_none_or(|response| write.invoke <= response)
            };
            if write.filter(began_in_time).is_none() && history.initial(key) != value && !initial_elements.contains(&value) {
                unwritten = Some((key, value, write));
            }
        });
        if let Some((key, value, write)) = unwritten {
            return Some(Contradiction { operation: index, reason: describe_reason(history, operation, key, value, write) });
        }
    }
    None
}

/// Whether the operation observed 0 at a key that neither began with it nor had it written, not even by a failed operation.
pub fn observes_unwritten_zero(history: &History, operation: &Operation) -> bool {
    let mut zeros = Vec::new();
    for_each_observed(history.model, operation, |key, value| zeros.push((key, value)));
    zeros.retain(|(key, value)| history.names.json(*value) == 0 && history.initial(*key) != *value);
    for writer in &history.operations {
        for_each_written(writer, |key, value| zeros.retain(|zero| *zero != (key, value)));
    }
    !zeros.is_empty()
}

/// Describes why the operation cannot have observed the value. `write` is the first write of it, if any.
fn describe_reason(history: &History, operation: &Operation, key: Value, value: Value, write: Option<&Operation>) -> String {
    let key_prefix = describe::key_prefix(history, key);
    let reader = describe::describe_operation(history, operation, false);
    let value = history.names.describe(value);
    match write {
        None => format!("{key_prefix}{reader} is impossible: {value} was never written"),
        Some(write) => {
            let (process, time) = (write.process_name(), describe::describe_time(history, write.invoke));
            format!("{key_prefix}{reader} is impossible: {value} was first written later, by {process} at {time}")
        }
    }
}

/// Whether the model consists of registers, which hold one value each.
pub(super) fn is_register_model(model: Model) -> bool {
    matches!(model, Model::Register | Model::CasRegister | Model::MultiRegister | Model::RwRegister)
}

/// Calls `callback` with every key and value that the operation may have written.
pub(crate) fn for_each_written(operation: &Operation, mut callback: impl FnMut(Value, Value)) {
    match &operation.call {
        // A failed compare-and-set writes nothing.
        Call::Cas { .. } if operation.answer() == Some(&Answer::Flag(false)) => {}
        Call::Write(value) | Call::Insert(value) | Call::Add(value) | Call::Cas { new: value, .. } => {
            callback(operation.key, *value)
        }
        Call::Transaction(accesses) => {
            for access in accesses {
                if let Act::Write(value) = access.act {
                    callback(access.key, value);
                }
            }
        }
        _ => {}
    }
}

/// Calls `callback` with every key and value that the operation observed, according to its answer.
pub(crate) fn for_each_observed(model: Model, operation: &Operation, mut callback: impl FnMut(Value, Value)) {
    let (key, Some(answer)) = (operation.key, operation.answer()) else { return };
    match (&operation.call, answer) {
        // A key-value read may return the concatenation of several appends, which no single operation wrote.
        (Call::Read, Answer::Value(_)) if model == Model::Kv => {}
        (Call::Read | Call::Take, Answer::Value(value)) => callback(key, *value),
        (Call::Cas { expected: value, .. }, Answer::Flag(true)) => callback(key, *value),
        (Call::Contains(value) | Call::Remove(value), Answer::Flag(true)) => callback(key, *value),
        (Call::Add(value), Answer::Flag(false)) => callback(key, *value),
        (Call::Read, Answer::Values(values)) => values.iter().for_each(|value| callback(key, *value)),
        (Call::Transaction(accesses), _) => {
            let reads = accesses.iter().filter(|access| access.act == Act::Read);
            for (access, result) in reads.zip(read_results(Some(answer))) {
                match result {
                    ReadResult::Value(value) => callback(access.key, *value),
                    ReadResult::List(values) => values.iter().for_each(|value| callback(access.key, *value)),
                }
            }
        }
        _ => {}
    }
}

/// Returns the operations of the part, minus the unobserved writes with unknown outcome. A write is unobserved if no
/// answer contains its value, no compare-and-set expects the value, and no compare-and-set on its key failed. Dropping such
/// writes leaves every valid order valid. That also holds for appends: a list only grows, so no answered read follows an unobserved one.
pub(super) fn observable_operations(part: &Part<'_>) -> Vec<u32> {
    let history = part.history;
    let shows_writes = is_register_model(history.model) || history.model == Model::ListAppend;
    if !shows_writes || part.operations.iter().all(|index| history.operations[*index as usize].is_ok()) {
        return part.operations.clone();
    }
    let operations = || part.operations.iter().map(|index| (*index, &history.operations[*index as usize]));
    let mut observed: Vec<(Value, Value)> = Vec::new();
    let mut keys_of_failed_cas: Vec<Value> = Vec::new();
    for (_, operation) in operations() {
        for_each_observed(history.model, operation, |key, value| observed.push((key, value)));
        match (&operation.call, &operation.outcome) {
            (Call::Cas { expected, .. }, Outcome::Unknown) => observed.push((operation.key, *expected)),
            (Call::Cas { .. }, Outcome::Ok(Answer::Flag(false))) => keys_of_failed_cas.push(operation.key),
            _ => {}
        }
    }
    observed.sort_unstable();
    keys_of_failed_cas.sort_unstable();
    let is_observable = |operation: &Operation| {
        let mut observable = operation.is_ok();
        for_each_written(operation, |key, value| {
            observable |= observed.binary_search(&(key, value)).is_ok() || keys_of_failed_cas.binary_search(&key).is_ok();
        });
        observable
    };
    operations().filter(|(_, operation)| is_observable(operation)).map(|(index, _)| index).collect()
}
