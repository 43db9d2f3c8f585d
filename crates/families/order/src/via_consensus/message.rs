//! The broadcast layer's messages, log records and timers, which also wrap those of the embedded Raft server.

use crate::MessageId;
use quorate::prelude::*;
use quorate_consensus::raft::message as raft;
use quorate_engine::Message as _;

/// An application message with its id and channel.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    /// The process that broadcast the message, and the message's 1-based number at that process.
    pub id: MessageId,
    pub channel: u32,
    /// The payload: the client's operation id plus 1.
    #[wire(value)]
    pub value: u64,
}

/// Field widths in a packed envelope, from the least significant bits upwards.
const VALUE_BITS: u32 = 32;
const NUMBER_BITS: u32 = 20;
const ORIGIN_BITS: u32 = u64::BITS - NUMBER_BITS - VALUE_BITS;

impl Envelope {
    pub(super) fn operation(&self) -> OpId {
        OpId((self.value - 1) as u32)
    }

    /// Packs the envelope into a `u64`, the element type of the per-channel lists in Raft's state machine. Panics if a process
    /// has broadcast more than a million messages, or there are more than 4,096 processes.
    pub(super) fn pack(&self) -> u64 {
        let MessageId { origin, number } = self.id;
        let fits = number < 1 << NUMBER_BITS && origin.0 < 1 << ORIGIN_BITS && self.value < 1 << VALUE_BITS;
        assert!(fits, "{self:?} does not fit into 64 bits");
        u64::from(origin.0) << (NUMBER_BITS + VALUE_BITS) | u64::from(number) << VALUE_BITS | self.value
    }

    pub(super) fn unpack(channel: u32, packed: u64) -> Envelope {
        let number = (packed >> VALUE_BITS) as u32 & ((1 << NUMBER_BITS) - 1);
        let origin = NodeId((packed >> (NUMBER_BITS + VALUE_BITS)) as u32);
        Envelope { id: MessageId { origin, number }, channel, value: packed & ((1 << VALUE_BITS) - 1) }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    #[kind(embedded)]
    Raft(raft::Message),
    /// Asks the leader to append the message to the log.
    Propose(Envelope),
    /// Retransmits a `Propose` whose message is not delivered yet.
    #[kind("propose-again", retry)]
    ProposeRetry(Envelope),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Raft(raft::Record),
    Broadcast(Envelope),
    Delivered(Envelope),
    /// This process lost its disk and has left the protocol.
    LostDisk,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    #[timer(embedded)]
    Raft(raft::Timer),
    /// Proposes undelivered messages again.
    Retry,
}

impl Message {
    /// Returns a corrupted copy for a Byzantine node to send. A proposal is corrupted by changing its channel.
    fn forged(&self, choice: u64) -> Option<Message> {
        let with_wrong_channel =
            |envelope: &Envelope| Envelope { channel: envelope.channel.wrapping_add(1 + (choice % 8) as u32), ..*envelope };
        match self {
            Message::Raft(inner) => inner.forge(choice).map(Message::Raft),
            Message::Propose(envelope) => Some(Message::Propose(with_wrong_channel(envelope))),
            Message::ProposeRetry(envelope) => Some(Message::ProposeRetry(with_wrong_channel(envelope))),
        }
    }
}
