//! An update schedules an obligation, and a read audits the history. Keys and amounts have no meaning.

use super::history::Head;
use quorate::objects::unsupported_message;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Request {
    Schedule,
    Audit,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Response {
    Scheduled,
    History(Head),
}

/// The protocol's own checks judge the answers, so the clients' history is empty.
pub(crate) struct Obligations;

impl objects::ObjectWithoutHistory for Obligations {
    type Request = Request;
    type Response = Response;

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match operation {
            ClientOperation::Update { .. } => Ok(Request::Schedule),
            ClientOperation::Read { .. } => Ok(Request::Audit),
            _ => Err(unsupported_message(operation)),
        }
    }
}
