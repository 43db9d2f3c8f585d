//! The set object: one set of integers, with add, remove and membership tests.

use super::Object;
use crate::judging::history::intern_value;
use crate::judging::objects::unsupported_message;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_derive::Wire;
use quorate_engine::workload::ClientOperation;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    Add(u32),
    Remove(u32),
    Contains(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The element was added or removed.
    Done,
    /// Whether the set contains the element.
    Contains(bool),
}

/// A set of integers. The key of a scenario's operation serves as the element.
pub struct Set;

impl Object for Set {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Set;
    const KEYS_ARE_ELEMENTS: bool = true;

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match *operation {
            ClientOperation::Update { key, .. } => Request::Add(key),
            ClientOperation::Remove { key, .. } => Request::Remove(key),
            ClientOperation::Read { key } => Request::Contains(key),
            _ => return Err(unsupported_message(operation)),
        })
    }

    fn to_history_call(request: &Request, names: &mut ValueTable) -> (Value, Call) {
        let call = match *request {
            Request::Add(element) => Call::Add(intern_value(element.into(), names)),
            Request::Remove(element) => Call::Remove(intern_value(element.into(), names)),
            Request::Contains(element) => Call::Contains(intern_value(element.into(), names)),
        };
        (Value::NULL, call)
    }

    fn to_history_answer(response: &Response, _: &mut ValueTable) -> Option<Answer> {
        Some(match *response {
            Response::Done => Answer::Done,
            Response::Contains(contains) => Answer::Flag(contains),
        })
    }
}
