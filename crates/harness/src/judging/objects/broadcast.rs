//! The broadcast object: every node must deliver every message.

use super::Object;
use crate::judging::history::intern_value;
use crate::judging::objects::unsupported_message;
use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
use quorate_derive::Wire;
use quorate_engine::workload::ClientOperation;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Broadcast this payload. Payloads are unique within a run.
    Broadcast(#[wire(value)] u64),
    /// Return all messages that the node has delivered.
    Read,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The node has accepted the message.
    Accepted,
    /// The delivered messages, in any order.
    Delivered(#[wire(value)] Vec<u64>),
}

/// Unordered broadcast. The final reads of a run must return all accepted messages, so a workload should end with reads.
pub struct Broadcast;

impl Object for Broadcast {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Broadcast;
    const GUARANTEES: &'static [&'static str] = &["nothing-lost"];

    fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match operation {
            ClientOperation::Update { .. } => Request::Broadcast(number + 1),
            ClientOperation::Read { .. } => Request::Read,
            _ => return Err(unsupported_message(operation)),
        })
    }

    fn to_history_call(request: &Request, names: &mut ValueTable) -> (Value, Call) {
        let call = match *request {
            Request::Broadcast(message) => Call::Add(intern_value(message, names)),
            Request::Read => Call::Read,
        };
        (Value::NULL, call)
    }

    fn to_history_answer(response: &Response, names: &mut ValueTable) -> Option<Answer> {
        Some(match response {
            Response::Accepted => Answer::Done,
            Response::Delivered(messages) => {
                Answer::Values(messages.iter().map(|message| intern_value(*message, names)).collect())
            }
        })
    }
}
