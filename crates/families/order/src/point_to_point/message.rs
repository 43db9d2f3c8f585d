//! Messages, log records and the timer of point-to-point delivery. A string in `#[kind]` is the message's name in reports.

use crate::MessageId;
use quorate::prelude::*;

/// A client's message in transit to a receiver.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    /// Globally unique message id.
    pub id: MessageId,
    /// The 1-based sequence number, counted separately for each pair of sender and receiver. Always 0 with fire and forget.
    pub number: u32,
    #[wire(value)]
    pub value: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// The first transmission of a message.
    #[kind("letter")]
    Data(Envelope),
    /// A retransmission of an unacknowledged message.
    #[kind("again", retry)]
    Retransmission(Envelope),
    /// Acknowledges the delivery of the message with this sequence number.
    Ack(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// This node is about to send the message.
    Sent { operation: OpId, to: NodeId, envelope: Envelope },
    /// This node delivered the message when its monotonic clock read `at_ns`.
    Delivered { envelope: Envelope, at_ns: u64 },
    /// The message with this sequence number was acknowledged and need not be retransmitted.
    Acknowledged { receiver: NodeId, number: u32 },
    /// This node lost its disk and has left the protocol.
    LostDisk,
}

/// Retransmits unacknowledged messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Resend;

impl Message {
    /// Returns a copy with a wrong payload, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let mut corrupted = *self;
        let (Message::Data(envelope) | Message::Retransmission(envelope)) = &mut corrupted else { return None };
        envelope.value = envelope.value.wrapping_add(1 + choice % 1024);
        Some(corrupted)
    }
}
