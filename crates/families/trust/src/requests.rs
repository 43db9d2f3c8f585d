//! The clients of the protocols that face attackers. Each protocol gives updates and reads its own meaning.

use quorate::prelude::*;
use quorate::run::unsupported_message;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Request {
    Update { key: u32, amount: i64 },
    Read { key: u32 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Response {
    Done,
    Value(u64),
    Nothing,
}

/// The protocols' monitors judge the answers, so there is no history to check.
pub(crate) struct Requests;

impl Object for Requests {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Register;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { key, amount } => Ok(Request::Update { key, amount }),
            ClientOperation::Read { key } => Ok(Request::Read { key }),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn is_in_history(_: &Request) -> bool {
        false
    }

    fn to_history_call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(_: &Response, _: &mut ValueTable) -> Option<Answer> {
        None
    }
}
