//! The content of a reply to a client.

use crate::base::id::NodeId;
use crate::base::wire::{Sink, Wire};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ReplyBody<R> {
    Response(R),
    Refusal,
    Redirect(NodeId),
}

impl<R: Wire> Wire for ReplyBody<R> {
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            ReplyBody::Refusal => sink.u8(0),
            ReplyBody::Response(response) => {
                sink.u8(1);
                response.encode(sink);
            }
            ReplyBody::Redirect(to) => {
                sink.u8(2);
                to.encode(sink);
            }
        }
    }
}
