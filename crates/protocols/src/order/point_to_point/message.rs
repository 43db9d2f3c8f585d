//! Messages, log records and the timer of point-to-point delivery.

use quorate::prelude::*;

/// A client's message in transit to a receiver.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    /// Globally unique message id.
    pub id: Update,
    /// The 1-based sequence number for this sender and receiver. Always 0 with fire and forget.
    pub number: u32,
    pub value: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::corrupt)]
pub enum Message {
    /// The first transmission of a message.
    #[kind("letter")]
    Data(Envelope),
    /// Repeats a message that was not acknowledged.
    #[kind("again", retry)]
    DataAgain(Envelope),
    /// The message with this number is delivered.
    Ack(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// (client operation, receiver, message): this node is about to send the message.
    Sent(OpId, NodeId, Envelope),
    /// (message, time on the elapsed clock): this node delivered the message.
    Delivered(Envelope, u64),
    /// (receiver, sequence number): the message was acknowledged and need not be retransmitted.
    Confirmed(NodeId, u32),
    /// Marks that this node lost its disk and has withdrawn.
    LostDisk,
}

/// Repeats unacknowledged messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Resend;

impl Message {
    /// Returns the message as a Byzantine node would send it: changes the payload.
    fn corrupt(&self, choice: u64) -> Option<Message> {
        let mut corrupted = *self;
        match &mut corrupted {
            Message::Data(envelope) | Message::DataAgain(envelope) => {
                envelope.value = envelope.value.wrapping_add(1 + choice % 1024)
            }
            Message::Ack(_) => return None,
        }
        Some(corrupted)
    }
}
