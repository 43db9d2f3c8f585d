//! An update adds a new item to a document, a remove takes its oldest item away, and a read returns its items.

use super::document::Items;
use quorate::objects::unsupported_message;
use quorate::prelude::*;
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
pub(crate) struct Request {
    pub action: Action,
    pub key: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Action {
    Add(u64),
    Remove,
    Read,
}

/// Diagrams label a request with this text.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Add(value) => write!(f, "add {value}")?,
            Action::Remove => f.write_str("remove")?,
            Action::Read => f.write_str("read")?,
        }
        if self.key == 0 { Ok(()) } else { write!(f, " at {}", self.key) }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Response {
    Done,
    Found(Items),
}

/// The protocol's own checks judge the answers, so the history is empty.
pub(crate) struct Documents;

impl objects::ObjectWithoutHistory for Documents {
    type Request = Request;
    type Response = Response;

    fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { key, .. } => Ok(Request { action: Action::Add(number + 1), key }),
            ClientOperation::Remove { key, .. } => Ok(Request { action: Action::Remove, key }),
            ClientOperation::Read { key } => Ok(Request { action: Action::Read, key }),
            _ => Err(unsupported_message(operation)),
        }
    }
}
