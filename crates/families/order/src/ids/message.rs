//! Client requests, messages and timers of the unique-id protocol. The *allocator* is the node that hands out ids and blocks of
//! ids. A string in `#[kind]` is the message's name in reports; the field patterns after it select when that name applies.

use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    Generate,
    /// Asks how many ids this node has issued to clients since it last started.
    IssuedCount,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// A globally unique id.
    Id(u64),
    IssuedCount(u64),
}

/// A request to the allocator. A retry is equal to the original request, so that the allocator can recognise the retry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
#[wire(untagged)]
pub enum AllocationRequest {
    /// Requests one id for a client operation.
    Id(OpId),
    /// Requests a block of ids. Together, the two fields are unique across restarts.
    Block {
        /// The requesting node's restart count.
        restarts: u32,
        /// Numbers the node's block requests since its last restart, starting at 1.
        number: u64,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged, own_wire)]
pub enum Message {
    /// Requests an id or a block of ids from the allocator.
    #[kind("ask", request: AllocationRequest::Id(_), is_retry: false)]
    #[kind("ask-block", request: AllocationRequest::Block { .. }, is_retry: false)]
    #[kind("ask-again", retry)]
    Allocate { request: AllocationRequest, is_retry: bool },
    /// The allocator's response: the granted id, or the first id of the granted block.
    #[kind("tell", 0: AllocationRequest::Id(_))]
    #[kind("tell-block")]
    Allocated(AllocationRequest, u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Retransmits requests that the allocator has not answered.
    Resend,
    /// Fires when the wall clock should have caught up with the last issued timestamp.
    ClockCatchUp,
}

impl Message {
    /// Returns a copy with a wrong id, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let Message::Allocated(request, id) = *self else { return None };
        Some(Message::Allocated(request, id.saturating_add(1 + choice % 1024)))
    }
}

/// Implemented by hand, because the first byte also encodes the variant of [`AllocationRequest`], which has no tag of its own.
impl Wire for Message {
    fn encode(&self, sink: &mut impl Sink) {
        let (Message::Allocate { request, .. } | Message::Allocated(request, _)) = self;
        let request_tag = u8::from(matches!(request, AllocationRequest::Block { .. }));
        match self {
            Message::Allocate { is_retry, .. } => (2 * u8::from(*is_retry) + request_tag, request).encode(sink),
            Message::Allocated(_, id) => (4 + request_tag, (request, id)).encode(sink),
        }
    }
}
