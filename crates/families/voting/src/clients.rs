//! What clients ask of the protocols that agree on values.

use quorate::objects::unsupported_message;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Request {
    /// Starts a vote on this value.
    Propose(i64),
    /// Starts an agreement on the nodes' own inputs.
    Agree,
    /// Asks for the latest result that the node knows.
    Read,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Response {
    Value(i64),
    Nothing,
}

/// Decisions are independent of each other, so they form no history to check.
pub(crate) struct Decisions;

impl objects::ObjectWithoutHistory for Decisions {
    type Request = Request;
    type Response = Response;

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { amount, .. } => Ok(Request::Propose(amount)),
            ClientOperation::Read { .. } => Ok(Request::Read),
            _ => Err(unsupported_message(operation)),
        }
    }
}
