//! Messages, log records and timers of the broadcast protocols.

use quorate::prelude::*;

/// An application message with the ordering metadata that its guarantee needs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    /// The broadcasting process and its 1-based message counter.
    pub id: Update,
    pub operation: OpId,
    pub channel: u32,
    pub value: u64,
    /// Lamport timestamp: higher than that of any message that the sender knew. 0 without total order.
    pub timestamp: u64,
    /// For causal broadcast: how many messages from each process the sender had delivered. Empty otherwise.
    pub vector_clock: Vec<u32>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::corrupt)]
pub enum Message {
    /// The first transmission by the process that broadcasts the message.
    Data(Envelope),
    /// A process that has the message of another one on disk relays it.
    Relay(Envelope),
    /// Repeats a message to processes that have not acknowledged it.
    #[kind("again", retry)]
    DataAgain(Envelope),
    /// The message is durable at the sender of this acknowledgement.
    Ack(Update),
    /// Lamport's order: all later broadcasts of the sender will have a higher timestamp.
    Clock {
        /// The highest durable timestamp.
        timestamp: u64,
        /// How many messages the sender has broadcast.
        broadcast_count: u32,
    },
    /// Asks for `Clock`, which may have been lost.
    #[kind("nudge", retry)]
    RequestClock,
    /// The sender is alive, and all processes have its messages up to this number.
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
    Delivered(Update),
    /// All processes have this message, so it need not be retransmitted after a restart.
    Everywhere(Update),
    /// Marks that this process lost its disk and has withdrawn.
    LostDisk,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Repeats unacknowledged messages.
    Resend,
    /// Sends a heartbeat and checks for silent processes.
    Heartbeat,
}

impl Message {
    /// Returns the message as a Byzantine node would send it: changes a payload or a timestamp.
    fn corrupt(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        let increment = 1 + choice % 1024;
        match &mut corrupted {
            Message::Data(envelope) | Message::Relay(envelope) | Message::DataAgain(envelope) => {
                envelope.value = envelope.value.wrapping_add(increment);
            }
            Message::Clock { timestamp, .. } => *timestamp = timestamp.saturating_add(increment),
            Message::Ack(_) | Message::RequestClock | Message::Heartbeat(_) | Message::LostDisk => return None,
        }
        Some(corrupted)
    }
}
