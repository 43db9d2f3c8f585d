//! Client requests shared by all broadcast protocols: broadcast on a channel, or read a channel's deliveries.

use quorate::history::{intern_key, intern_value};
use quorate::objects::unsupported_message;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Broadcasts the value to all processes. In point-to-point delivery, sends it to the one process that `channel` selects.
    Broadcast {
        /// Each channel is ordered independently. Protocols without channels ignore this field.
        channel: u32,
        /// The payload, which is different for every message of a run.
        #[wire(value)]
        value: u64,
    },
    /// Asks which values the contacted process has delivered on the channel.
    Read { channel: u32 },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The request is complete. Depending on the protocol, this means that the contacted process has delivered the message, that
    /// the receiver has acknowledged the message, or only that the message was sent.
    Done,
    /// The values delivered in the channel, in order.
    Values(#[wire(value)] Vec<u64>),
}

/// The client-visible object: broadcast with one order per channel. `GUARANTEES` is empty because [`super::checks`] checks the
/// deliveries instead of the client history.
pub struct ChannelBroadcast;

impl Object for ChannelBroadcast {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Broadcast;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(operation_index: u64, operation: &ClientOperation) -> Result<Request, String> {
        Ok(match *operation {
            ClientOperation::Update { key, .. } => Request::Broadcast { channel: key, value: operation_index + 1 },
            ClientOperation::Read { key } => Request::Read { channel: key },
            _ => return Err(unsupported_message(operation)),
        })
    }

    fn to_history_call(request: &Request, value_table: &mut ValueTable) -> (Value, Call) {
        match *request {
            Request::Broadcast { channel, value } => {
                (intern_key(channel, value_table), Call::Add(intern_value(value, value_table)))
            }
            Request::Read { channel } => (intern_key(channel, value_table), Call::Read),
        }
    }

    fn to_history_answer(response: &Response, value_table: &mut ValueTable) -> Option<Answer> {
        Some(match response {
            Response::Done => Answer::Done,
            Response::Values(values) => Answer::Values(values.iter().map(|value| intern_value(*value, value_table)).collect()),
        })
    }
}

pub(crate) fn count_broadcast_requests<A: Actor<Request = Request>>(run: &RunView<'_, A>) -> usize {
    run.client_calls.iter().filter(|(request, _)| matches!(request, Request::Broadcast { .. })).count()
}
