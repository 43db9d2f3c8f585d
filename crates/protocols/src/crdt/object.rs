//! The client interface of the data types. Converts the operations of a scenario to requests, and converts requests and responses
//! to the calls and answers from which the consistency checkers build a history.

use super::data::CrdtKind;
use super::declarations::{CrdtDeclaration, Replicated};
use super::replica::message::{Request, Response};
use super::types;
use crate::harness::unsupported_message;
use crate::history::{intern_key, intern_optional_value, intern_value};
use crate::registry::ClientOperation;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_harness::objects::Object;
use std::rc::Rc;

/// Converts an operation of the scenario to a request, or explains why the data type does not support it. `operation_number`
/// makes written values unique.
pub(super) fn to_request(kind: CrdtKind, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
    let (value, mut seen_counts) = (operation_number + 1, None);
    let data_request = match (kind, operation) {
        (_, &ClientOperation::Read { key }) => types::Request::Read { key },
        // Tree node 0 is the root, which cannot move, so an update of `key` moves tree node `key + 1`.
        (CrdtKind::Tree, &ClientOperation::Update { key, .. }) => types::Request::Move { node: key + 1, parent: None },
        (CrdtKind::Tree, &ClientOperation::Move { key, parent }) => types::Request::Move { node: key, parent },
        (_, &ClientOperation::Update { key, amount }) => types::Request::Add { key, amount, value },
        (CrdtKind::GrowSet, ClientOperation::Remove { .. }) => return Err("a g-set only grows; use an or-set".to_string()),
        (CrdtKind::LastWriter | CrdtKind::MultiValue | CrdtKind::Tree, ClientOperation::Remove { .. }) => {
            return Err(unsupported_message(operation));
        }
        (_, &ClientOperation::Remove { key, amount }) => types::Request::Remove { key, amount },
        (CrdtKind::Resettable | CrdtKind::Map, &ClientOperation::Clear { key }) => types::Request::Clear { key },
        (CrdtKind::MultiValue, &ClientOperation::CompareAndSet { key, expected }) => {
            types::Request::Write { key, value, replaced: expected.into_iter().collect() }
        }
        (CrdtKind::Text, ClientOperation::Edit { edits, required_version }) => {
            seen_counts = required_version.clone().map(Rc::new);
            types::Request::Edit(edits.clone())
        }
        _ => return Err(unsupported_message(operation)),
    };
    Ok(Request { data_request, seen_counts })
}

/// The sequential specification against which the type's client histories can be checked, if there is one.
const fn sequential_model(kind: CrdtKind) -> Option<Model> {
    match kind {
        CrdtKind::Counter | CrdtKind::Bounded | CrdtKind::Log | CrdtKind::ReadAddWrite | CrdtKind::Cart => Some(Model::Counter),
        CrdtKind::LastWriter => Some(Model::Register),
        CrdtKind::GrowSet | CrdtKind::TwoPhaseSet | CrdtKind::TombstoneSet | CrdtKind::AddWinsSet | CrdtKind::RemoveWinsSet => {
            Some(Model::Set)
        }
        CrdtKind::Resettable | CrdtKind::MultiValue | CrdtKind::Map | CrdtKind::Text | CrdtKind::Tree => None,
    }
}

impl<T: CrdtDeclaration> Object for Replicated<T> {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = match sequential_model(T::KIND) {
        Some(model) => model,
        // A placeholder that is never used: for a type without a model, `concerns` excludes every request from the history.
        None => Model::Counter,
    };
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        T::request(operation_number, operation)
    }

    fn concerns(_: &Request) -> bool {
        sequential_model(T::KIND).is_some()
    }

    fn call(request: &Request, value_table: &mut ValueTable) -> (Value, Call) {
        let (types::Request::Add { key, .. } | types::Request::Remove { key, .. } | types::Request::Read { key }) =
            request.data_request
        else {
            unreachable!("types with other requests have no model and record no history")
        };
        match Self::MODEL {
            Model::Register => {
                let call = match request.data_request {
                    types::Request::Add { value, .. } => Call::Write(intern_value(value, value_table)),
                    _ => Call::Read,
                };
                (intern_key(key, value_table), call)
            }
            Model::Set => {
                let element = intern_value(u64::from(key), value_table);
                let call = match request.data_request {
                    types::Request::Add { .. } => Call::Add(element),
                    types::Request::Remove { .. } => Call::Remove(element),
                    _ => Call::Contains(element),
                };
                (Value::NULL, call)
            }
            _ => {
                let call = match request.data_request {
                    types::Request::Add { amount, .. } => Call::Increment(amount),
                    types::Request::Remove { amount, .. } => Call::Increment(-amount),
                    _ => Call::Read,
                };
                // A cart has one counter per key. The other types have a single counter, recorded under the null key.
                (if T::KIND == CrdtKind::Cart { intern_key(key, value_table) } else { Value::NULL }, call)
            }
        }
    }

    fn answer(response: &Response, value_table: &mut ValueTable) -> Option<Answer> {
        Some(match response {
            Response::Value(types::Value::Number(sum)) => Answer::Number(*sum),
            Response::Value(types::Value::Written(written)) => Answer::Value(intern_optional_value(*written, value_table)),
            Response::Value(types::Value::Present(is_present)) => Answer::Flag(*is_present),
            _ => Answer::Done,
        })
    }
}
