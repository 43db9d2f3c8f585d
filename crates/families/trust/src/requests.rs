//! The clients of the protocols that face attackers. Each protocol gives updates and reads its own meaning.

use quorate::objects::unsupported_message;
use quorate::prelude::*;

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

impl objects::ObjectWithoutHistory for Requests {
    type Request = Request;
    type Response = Response;

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { key, amount } => Ok(Request::Update { key, amount }),
            ClientOperation::Read { key } => Ok(Request::Read { key }),
            _ => Err(unsupported_message(operation)),
        }
    }
}
