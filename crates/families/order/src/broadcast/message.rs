//! Messages, log records and timers of the broadcast protocols. A string in `#[kind]` is the message's name in reports.

use crate::MessageId;
use quorate::prelude::*;

/// An application message with the ordering metadata that its guarantee needs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    /// The origin (the process that broadcast the message), and the message's 1-based number at the origin.
    pub id: MessageId,
    pub operation: OpId,
    pub channel: u32,
    #[wire(value)]
    pub value: u64,
    /// Lamport timestamp, higher than any that the origin had seen. Always 0 without total order.
    pub timestamp: u64,
    /// For causal broadcast: how many messages from each process the origin had delivered. Empty otherwise.
    pub vector_clock: Vec<u32>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// The first transmission of a message, by its origin.
    Data(Envelope),
    /// A message that a process other than the origin has logged and now forwards.
    Relay(Envelope),
    /// A retransmission to processes that have not acknowledged the message.
    #[kind("again", retry)]
    Retransmission(Envelope),
    /// Acknowledges that the sender has the message on disk.
    Ack(MessageId),
    /// For total order: announces that all later broadcasts of the sender will have a higher timestamp.
    Clock {
        /// The highest durable timestamp.
        timestamp: u64,
        /// How many messages the sender has broadcast.
        broadcast_count: u32,
    },
    /// Asks the receiver to repeat its `Clock` announcement, which may have been lost.
    #[kind("nudge", retry)]
    RequestClock,
    /// The sender is alive. All processes have the sender's messages up to this message number.
    #[kind(heartbeat)]
    Heartbeat(u32),
    /// The sender has lost its disk, so no process needs to wait for it.
    #[kind("gone", recovery)]
    LostDisk,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Broadcast(Envelope),
    Received(Envelope),
    Delivered(MessageId),
    /// All processes have this message, so it need not be retransmitted after a restart.
    HeldByAll(MessageId),
    /// This process lost its disk and has left the protocol.
    LostDisk,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Retransmits unacknowledged messages.
    Resend,
    /// Sends a heartbeat and checks for silent processes.
    Heartbeat,
}

impl Message {
    /// Returns a copy with a wrong payload or timestamp, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        let increment = 1 + choice % 1024;
        match &mut corrupted {
            Message::Data(envelope) | Message::Relay(envelope) | Message::Retransmission(envelope) => {
                envelope.value = envelope.value.wrapping_add(increment);
            }
            Message::Clock { timestamp, .. } => *timestamp = timestamp.saturating_add(increment),
            Message::Ack(_) | Message::RequestClock | Message::Heartbeat(_) | Message::LostDisk => return None,
        }
        Some(corrupted)
    }
}
