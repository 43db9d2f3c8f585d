//! Registers that can be deleted. A delete writes a unique *tombstone*, so that versions and checks treat it like any other write.
//! Histories show a tombstone as no value.

use quorate::job::ClientOperation;
use quorate::objects::register::{Request, Response};
use quorate::objects::{Object, Register};
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};

/// Above all written values, and round, so that the number of the operation stays legible.
const FIRST_TOMBSTONE: u64 = 1_000_000_000_000;

pub(super) fn is_tombstone(value: u64) -> bool {
    (FIRST_TOMBSTONE..2 * FIRST_TOMBSTONE).contains(&value)
}

pub(super) struct DeletableRegister;

impl Object for DeletableRegister {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Register;

    fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Remove { key, .. } | ClientOperation::Clear { key } => {
                Ok(Request::Write(key, FIRST_TOMBSTONE + number))
            }
            _ => Register::request(number, operation),
        }
    }

    fn to_history_call(request: &Request, names: &mut ValueTable) -> (Value, Call) {
        let (key, call) = Register::to_history_call(request, names);
        let is_delete = matches!(*request, Request::Write(_, value) if is_tombstone(value));
        (key, if is_delete { Call::Write(Value::NULL) } else { call })
    }

    fn to_history_answer(response: &Response, names: &mut ValueTable) -> Option<Answer> {
        let is_deleted = matches!(*response, Response::Value(Some(value)) if is_tombstone(value));
        Register::to_history_answer(if is_deleted { &Response::Value(None) } else { response }, names)
    }
}
