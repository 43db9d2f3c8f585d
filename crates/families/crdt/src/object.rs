//! The client interface of the CRDTs. Converts a scenario's client operations to requests. Also converts requests and responses
//! to the `Call`s and `Answer`s that make up a history for the consistency checkers.

use super::data::CrdtKind;
use super::declarations::{CrdtDeclaration, Replicated};
use super::replica::message::{Request, Response};
use super::types::Request::{Add, Clear, Edit, Move, Read, Remove, Write};
use super::types::Value as CrdtValue;
use quorate::history::{intern_key, intern_optional_value, intern_value};
use quorate::job::ClientOperation;
use quorate::objects::unsupported_message;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_harness::objects::Object;
use std::rc::Rc;

/// Converts a scenario's client operation to a request, or returns an error if the data type does not support the operation.
/// `operation_number` makes written values unique.
pub(super) fn to_request(kind: CrdtKind, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
    let (value, mut seen_counts) = (operation_number + 1, None);
    let data_request = match (kind, operation) {
        (_, &ClientOperation::Read { key }) => Read { key },
        // Tree node 0 is the root, which cannot move, so an update of `key` moves tree node `key + 1`.
        (CrdtKind::Tree, &ClientOperation::Update { key, .. }) => Move { node: key + 1, parent: None },
        (CrdtKind::Tree, &ClientOperation::Move { key, parent }) => Move { node: key, parent },
        (_, &ClientOperation::Update { key, amount }) => Add { key, amount, value },
        (CrdtKind::GrowSet, ClientOperation::Remove { .. }) => {
            return Err("a g-set does not support removal; use an or-set".to_string());
        }
        (CrdtKind::LastWriterWins | CrdtKind::MultiValue | CrdtKind::Tree, ClientOperation::Remove { .. }) => {
            return Err(unsupported_message(operation));
        }
        (_, &ClientOperation::Remove { key, amount }) => Remove { key, amount },
        (CrdtKind::Resettable | CrdtKind::Map, &ClientOperation::Clear { key }) => Clear { key },
        (CrdtKind::MultiValue, &ClientOperation::CompareAndSet { key, expected }) => {
            Write { key, value, replaced: expected.into_iter().collect() }
        }
        (CrdtKind::Text, ClientOperation::Edit { edits, required_version }) => {
            // A recorded edit must wait for the edits that its author had seen.
            seen_counts = required_version.clone().map(Rc::new);
            Edit(edits.clone())
        }
        _ => return Err(unsupported_message(operation)),
    };
    Ok(Request { data_request, seen_counts })
}

/// The sequential specification against which the type's client histories can be checked, if there is one.
const fn sequential_model(kind: CrdtKind) -> Option<Model> {
    use CrdtKind::*;
    match kind {
        Counter | Bounded | Log | ReadModifyWrite | Cart => Some(Model::Counter),
        LastWriterWins => Some(Model::Register),
        GrowSet | TwoPhaseSet | TombstoneSet | AddWinsSet | RemoveWinsSet => Some(Model::Set),
        Resettable | MultiValue | Map | Text | Tree => None,
    }
}

/// Words for the requests of a type without a history. The fields of `Add` would mislead, because each type uses only some of them.
pub(super) fn describe_requests(kind: CrdtKind, requests: &[&Request]) -> Option<Vec<String>> {
    if sequential_model(kind).is_some() {
        return None;
    }
    let key_of = |request: &Request| match request.data_request {
        Add { key, .. } | Remove { key, .. } | Clear { key } | Read { key } | Write { key, .. } => Some(key),
        _ => None,
    };
    // As in a history, keys appear only if the run uses several.
    let shows_keys = matches!(kind, CrdtKind::MultiValue | CrdtKind::Map)
        && requests.windows(2).any(|pair| key_of(pair[0]) != key_of(pair[1]));
    let describe = |request: &&Request| match key_of(request).filter(|_| shows_keys) {
        Some(key) => format!("{} at {key}", describe_request(kind, request)),
        None => describe_request(kind, request),
    };
    Some(requests.iter().map(describe).collect())
}

fn describe_request(kind: CrdtKind, request: &Request) -> String {
    match (kind, &request.data_request) {
        (_, Read { .. }) => "read".to_string(),
        (_, Write { value, replaced, .. }) if !replaced.is_empty() => format!("write {value} over {replaced:?}"),
        (_, Write { value, .. }) | (CrdtKind::MultiValue, Add { value, .. }) => format!("write {value}"),
        (CrdtKind::Text, Add { .. }) => "insert a letter".to_string(),
        (CrdtKind::Text, Remove { .. }) => "delete a letter".to_string(),
        (_, Add { amount, .. }) => format!("{amount:+}"),
        (_, Remove { amount, .. }) => format!("{:+}", -amount),
        (_, Clear { .. }) => "clear".to_string(),
        _ => format!("{request:?}"),
    }
}

impl<T: CrdtDeclaration> Object for Replicated<T> {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = match sequential_model(T::KIND) {
        Some(model) => model,
        // A placeholder that is never used: for a type without a model, the history is empty.
        None => Model::Counter,
    };
    const GUARANTEES: &'static [&'static str] = &[];
    const KEYS_ARE_ELEMENTS: bool = matches!(Self::MODEL, Model::Set);

    fn request(operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        T::request(operation_number, operation)
    }

    /// Whether to record the request in the history.
    fn is_in_history(_: &Request) -> bool {
        sequential_model(T::KIND).is_some()
    }

    /// Returns the key of the object that the request accesses, and the call on that object.
    fn to_history_call(request: &Request, value_table: &mut ValueTable) -> (Value, Call) {
        let (Add { key, .. } | Remove { key, .. } | Read { key }) = request.data_request else {
            unreachable!("only types without a model have other requests, and those types record no history")
        };
        let call = match (Self::MODEL, &request.data_request) {
            (Model::Register, Add { value, .. }) => Call::Write(intern_value(*value, value_table)),
            (Model::Set, Add { .. }) => Call::Add(intern_value(u64::from(key), value_table)),
            (Model::Set, Remove { .. }) => Call::Remove(intern_value(u64::from(key), value_table)),
            (Model::Set, _) => Call::Contains(intern_value(u64::from(key), value_table)),
            (Model::Counter, Add { amount, .. }) => Call::Increment(*amount),
            (Model::Counter, Remove { amount, .. }) => Call::Increment(-amount),
            _ => Call::Read,
        };
        // Registers and carts have one object per key. The other types are a single object, recorded under the null key.
        let has_keys = matches!(T::KIND, CrdtKind::LastWriterWins | CrdtKind::Cart);
        (if has_keys { intern_key(key, value_table) } else { Value::NULL }, call)
    }

    fn to_history_answer(response: &Response, value_table: &mut ValueTable) -> Option<Answer> {
        Some(match response {
            Response::Value(CrdtValue::Number(sum)) => Answer::Number(*sum),
            Response::Value(CrdtValue::Register(written)) => Answer::Value(intern_optional_value(*written, value_table)),
            Response::Value(CrdtValue::IsPresent(is_present)) => Answer::Flag(*is_present),
            _ => Answer::Done,
        })
    }
}
