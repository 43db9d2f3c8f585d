//! A brute-force oracle for the linearizability tests. It tries every order of a few operations, on object implementations
//! independent of the checker's.

use super::part::OrderConstraint;
use crate::history::{Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, ScalarRef, Value};
use quorate_collections::{ChunkMap, ChunkSet};

pub(super) const OPERATIONS_MAX: usize = 8;
/// Stands for a fencing token that the history omits.
const UNKNOWN_TOKEN: i64 = -1;

#[derive(Clone, Debug)]
enum ObjectState {
    Register(Value),
    Text(String),
    Lock(bool),
    /// The permit holders in order of acquisition, and the fencing tokens issued so far.
    Holders(Vec<i64>, Vec<i64>),
    Sequence(Vec<Value>),
    Set(ChunkSet<Value>),
    Counter(i128),
}

/// The state of the object under each key.
type ObjectStates = ChunkMap<Value, ObjectState>;

/// Whether some order of the operations explains all answers.
pub(super) fn has_order(history: &History, constraint: OrderConstraint) -> bool {
    assert!(history.operations.len() <= OPERATIONS_MAX);
    can_complete_order(history, constraint, 0, &ObjectStates::new())
}

/// Whether the order can be extended to all remaining successful operations. `placed` is a bitmask of the operations ordered so
/// far, and `states` holds the objects after those operations.
fn can_complete_order(history: &History, constraint: OrderConstraint, placed: u32, states: &ObjectStates) -> bool {
    let operations = &history.operations;
    let is_unplaced = |index: usize| placed >> index & 1 == 0;
    if operations.iter().enumerate().all(|(index, operation)| !is_unplaced(index) || !operation.is_ok()) {
        return true;
    }
    let comes_before = |earlier: &Operation, next: &Operation| match constraint {
        OrderConstraint::RealTime => earlier.response.is_some_and(|response| response < next.invoke),
        OrderConstraint::ProgramOrder => earlier.process == next.process && earlier.id < next.id,
    };
    (0..operations.len()).filter(|index| is_unplaced(*index) && operations[*index].outcome != Outcome::Fail).any(|index| {
        let next = &operations[index];
        let is_too_early = operations
            .iter()
            .enumerate()
            .any(|(other, operation)| is_unplaced(other) && operation.is_ok() && comes_before(operation, next));
        let mut next_states = states.clone();
        let Some(answer) = apply(history, next, &mut next_states) else { return false };
        let is_answer_correct = next.answer().is_none_or(|actual| answers_match(actual, &answer));
        !is_too_early && is_answer_correct && can_complete_order(history, constraint, placed | 1 << index, &next_states)
    })
}

/// Whether a recorded answer matches the reference object's answer. A recorded add or remove may omit its "changed" flag, and a
/// recorded set read may list the elements in any order.
fn answers_match(actual: &Answer, expected: &Answer) -> bool {
    match (actual, expected) {
        (Answer::Done, Answer::Flag(_)) => true,
        (Answer::Values(actual_values), Answer::Values(expected_values)) => {
            let mut sorted_actual = actual_values.to_vec();
            sorted_actual.sort_unstable();
            sorted_actual[..] == expected_values[..]
        }
        _ => actual == expected,
    }
}

fn initial_state(history: &History, key: Value) -> ObjectState {
    let values = |init: &Init| match init {
        Init::Values(values) => values.clone(),
        _ => Vec::new(),
    };
    match (history.model, &history.init) {
        // `describe` prints the empty string as two quotes, which are removed here.
        (Model::Kv, Init::Value(value)) => ObjectState::Text(history.names.describe(*value).replace("\"\"", "")),
        (Model::Kv, _) => ObjectState::Text(String::new()),
        (Model::Mutex, init) => ObjectState::Lock(*init == Init::Held(true)),
        (Model::OwnedMutex | Model::ReentrantMutex | Model::FencedMutex | Model::Semaphore, _) => {
            ObjectState::Holders(Vec::new(), Vec::new())
        }
        (Model::Queue | Model::Stack, init) => ObjectState::Sequence(values(init)),
        (Model::ListAppend, _) => ObjectState::Sequence(Vec::new()),
        (Model::Set, init) => ObjectState::Set(values(init).into_iter().collect()),
        (Model::Counter, Init::Number(number)) => ObjectState::Counter(i128::from(*number)),
        (Model::Counter, _) => ObjectState::Counter(0),
        (_, Init::Value(value)) => ObjectState::Register(*value),
        (_, Init::Keyed(pairs)) => {
            ObjectState::Register(pairs.iter().find(|(other, _)| *other == key).map_or(Value::NULL, |(_, value)| *value))
        }
        _ => ObjectState::Register(Value::NULL),
    }
}

/// Applies an operation and returns its answer. `None` if the operation is impossible in this state.
fn apply(history: &History, operation: &Operation, states: &mut ObjectStates) -> Option<Answer> {
    if let Call::Transaction(accesses) = &operation.call {
        let mut results = Vec::new();
        for access in accesses {
            let object = states.entry(access.key).or_insert_with(|| initial_state(history, access.key));
            match (access.act, object) {
                (Act::Read, ObjectState::Register(value)) => results.push(ReadResult::Value(*value)),
                (Act::Read, ObjectState::Sequence(values)) => results.push(ReadResult::List(values.clone().into())),
                (Act::Write(value), ObjectState::Register(current)) => *current = value,
                (Act::Write(value), ObjectState::Sequence(values)) => values.push(value),
                _ => unreachable!("model {:?} does not support transactions", history.model),
            }
        }
        return Some(Answer::Found(results.into()));
    }
    let object = states.entry(operation.key).or_insert_with(|| initial_state(history, operation.key));
    if let ObjectState::Holders(holders, tokens) = object {
        return apply_to_holders(history, operation, holders, tokens);
    }
    apply_call(history, &operation.call, object)
}

/// Applies an acquire or release of a lock that tracks its holders, or of a semaphore.
fn apply_to_holders(history: &History, operation: &Operation, holders: &mut Vec<i64>, tokens: &mut Vec<i64>) -> Option<Answer> {
    let process = operation.process;
    let own_count = holders.iter().filter(|holder| **holder == process).count();
    if operation.call == Call::Release {
        let position = holders.iter().position(|holder| *holder == process)?;
        holders.remove(position);
        return Some(Answer::Done);
    }
    let limit = if let Init::Number(number) = history.init { Some(number as usize) } else { None };
    let is_allowed = match history.model {
        Model::Semaphore => holders.len() < limit.unwrap_or(1),
        Model::ReentrantMutex => own_count == holders.len() && limit.is_none_or(|limit| own_count < limit),
        _ => own_count == holders.len() && own_count < limit.unwrap_or(1),
    };
    if !is_allowed {
        return None;
    }
    holders.push(process);
    // A new holder's fencing token must exceed all earlier tokens. A holder that acquires again keeps its token.
    let Some(Answer::Number(token)) = operation.answer() else {
        if own_count == 0 {
            tokens.push(UNKNOWN_TOKEN);
        }
        return Some(Answer::Done);
    };
    let current = if own_count > 0 { tokens.pop()? } else { UNKNOWN_TOKEN };
    let is_valid = if current == UNKNOWN_TOKEN { tokens.iter().all(|other| other < token) } else { current == *token };
    tokens.push(*token);
    is_valid.then_some(Answer::Number(*token))
}

fn apply_call(history: &History, call: &Call, state: &mut ObjectState) -> Option<Answer> {
    // `describe` prints the empty string as two quotes, which are removed here.
    let text = |value: &Value| history.names.describe(*value).replace("\"\"", "");
    Some(match (call, state) {
        (Call::Read, ObjectState::Register(value)) => Answer::Value(*value),
        (Call::Read, ObjectState::Text(current)) => {
            // A string that the history never mentions gets a value that matches no recorded answer.
            Answer::Value(history.names.find(ScalarRef::Text(current)).unwrap_or(Value(u32::MAX)))
        }
        (Call::Read, ObjectState::Counter(number)) => Answer::Number(i64::try_from(*number).ok()?),
        (Call::Read, ObjectState::Set(values)) => Answer::Values(values.iter().copied().collect()),
        (Call::Write(value), ObjectState::Register(current)) => {
            *current = *value;
            Answer::Done
        }
        (Call::Write(value), ObjectState::Text(current)) => {
            *current = text(value);
            Answer::Done
        }
        (Call::Append(value), ObjectState::Text(current)) => {
            current.push_str(&text(value));
            Answer::Done
        }
        (Call::Cas { expected, new }, ObjectState::Register(current)) => {
            let is_swapped = current == expected;
            if is_swapped {
                *current = *new;
            }
            Answer::Flag(is_swapped)
        }
        (Call::Acquire, ObjectState::Lock(current)) if !*current => {
            *current = true;
            Answer::Done
        }
        (Call::Release, ObjectState::Lock(current)) if *current => {
            *current = false;
            Answer::Done
        }
        (Call::Insert(value), ObjectState::Sequence(values)) => {
            values.push(*value);
            Answer::Done
        }
        (Call::Take, ObjectState::Sequence(values)) if values.is_empty() => Answer::Value(Value::NULL),
        (Call::Take, ObjectState::Sequence(values)) => {
            Answer::Value(if history.model == Model::Stack { values.pop()? } else { values.remove(0) })
        }
        (Call::Add(value), ObjectState::Set(values)) => Answer::Flag(values.insert(*value)),
        (Call::Remove(value), ObjectState::Set(values)) => Answer::Flag(values.remove(value)),
        (Call::Contains(value), ObjectState::Set(values)) => Answer::Flag(values.contains(value)),
        (Call::Increment(amount), ObjectState::Counter(number)) => {
            *number += i128::from(*amount);
            Answer::Done
        }
        _ => return None,
    })
}

/// Reference objects that the history generator uses to compute correct answers.
pub(super) struct ReferenceObjects(ObjectStates);

impl ReferenceObjects {
    pub(super) fn new() -> ReferenceObjects {
        ReferenceObjects(ObjectStates::new())
    }

    /// Applies an operation and returns its answer, or `None` if the operation is impossible. Issues fencing tokens, and interns
    /// strings that the history does not contain yet.
    pub(super) fn apply(&mut self, history: &mut History, operation: &Operation) -> Option<Answer> {
        let answer = apply(history, operation, &mut self.0)?;
        if let (Some(ObjectState::Holders(_, tokens)), Call::Acquire, Model::FencedMutex) =
            (self.0.get_mut(&operation.key), &operation.call, history.model)
        {
            let greatest_token = *tokens.iter().max()?;
            let current = tokens.last_mut()?;
            if *current == UNKNOWN_TOKEN {
                *current = greatest_token + 1;
            }
            return Some(Answer::Number(*current));
        }
        if let (Some(ObjectState::Text(text)), Call::Read) = (self.0.get(&operation.key), &operation.call) {
            return Some(Answer::Value(history.names.text(text)));
        }
        Some(answer)
    }
}
