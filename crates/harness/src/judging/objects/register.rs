//! The register object: plain reads and writes.

use super::Object;
use crate::jobs::job::ClientOperation;
use crate::judging::history;
use crate::judging::objects::unsupported_message;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_derive::Wire;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Set the register with this key to this value.
    Write(u32, #[wire(value)] u64),
    /// Return the value of the register with this key.
    Read(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The write is durable at the contacted node.
    Done,
    /// The value at the contacted node.
    Value(#[wire(value)] Option<u64>),
}

/// One read/write register per key.
pub struct Register;

impl Object for Register {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Register;

    /// Writes use `number + 1` as their value, which makes values unique.
    fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match *operation {
            ClientOperation::Update { key, .. } => Request::Write(key, number + 1),
            ClientOperation::Read { key } => Request::Read(key),
            _ => return Err(unsupported_message(operation)),
        })
    }

    fn to_history_call(request: &Request, names: &mut ValueTable) -> (Value, Call) {
        match *request {
            Request::Write(key, value) => (history::intern_key(key, names), Call::Write(history::intern_value(value, names))),
            Request::Read(key) => (history::intern_key(key, names), Call::Read),
        }
    }

    fn to_history_answer(response: &Response, names: &mut ValueTable) -> Option<Answer> {
        Some(match *response {
            Response::Done => Answer::Done,
            Response::Value(value) => Answer::Value(history::intern_optional_value(value, names)),
        })
    }
}
