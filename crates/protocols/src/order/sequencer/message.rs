//! Messages, log records and timers of the sequencer protocols.

use super::epoch::{self, Epoch};
use quorate::prelude::*;
use std::rc::Rc;

/// An application message with its id and channel.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    pub id: Update,
    pub channel: u32,
    pub value: u64,
}

pub type Entry = epoch::Entry<Envelope>;

/// The replication progress of a channel, which its sequencer sends in heartbeats and in `Stable`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Progress {
    pub channel: u32,
    pub epoch: Epoch,
    /// The sequencer stores all messages up to this number.
    pub last: u64,
    /// A majority stores all messages up to this number.
    pub stable: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::corrupt)]
pub enum Message {
    /// Asks the sequencer to number and broadcast a message.
    #[kind("submit")]
    #[kind("submit-again", retry, is_retry: true)]
    Submit {
        envelope: Envelope,
        #[wire(skip)]
        is_retry: bool,
    },
    /// A message from its sender to all nodes, without a number. The sequencer sends the number in `Numbers`.
    #[kind("body")]
    #[kind("body-again", retry, is_retry: true)]
    Body {
        envelope: Envelope,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Asks the sequencer for the number of a message.
    #[kind("ask")]
    #[kind("ask-again", retry, is_retry: true)]
    RequestNumber {
        channel: u32,
        id: Update,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Tells a sender the number of its message.
    Grant { channel: u32, epoch: Epoch, number: u64, id: Update },
    /// Messages with consecutive numbers.
    #[kind("order")]
    #[kind("order-again", retry, is_retry: true)]
    Order {
        channel: u32,
        epoch: Epoch,
        /// The number of the first message.
        first: u64,
        messages: Rc<[Envelope]>,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Consecutive numbers for messages that their senders broadcast.
    Numbers {
        channel: u32,
        epoch: Epoch,
        /// The number of the first message.
        first: u64,
        ids: Rc<[Update]>,
    },
    /// Tells the sequencer that all messages up to this number are durable here.
    Ack { channel: u32, epoch: Epoch, upto: u64 },
    /// Announces that a majority stores all messages up to [`Progress::stable`].
    Stable(Progress),
    /// Requests the messages with the numbers `first` to `upto` from the sequencer.
    #[kind("missing", retry)]
    RequestMissing { channel: u32, first: u64, upto: u64 },
    /// Asks a node to accept nothing more of earlier epochs, and to report its entries.
    #[kind(recovery)]
    Seal {
        channel: u32,
        /// The epoch that is to begin.
        epoch: Epoch,
        /// The sender has delivered all messages up to this number, and needs only later entries.
        delivered_upto: u64,
    },
    /// The response to `Seal`: the sender promises to accept nothing of earlier epochs.
    #[kind(recovery)]
    Sealed {
        channel: u32,
        /// The epoch that is to begin.
        epoch: Epoch,
        /// The entries after the number in `Seal`.
        entries: Rc<[Entry]>,
    },
    /// Rejects a message of an earlier epoch.
    #[kind("refused", recovery)]
    OutdatedEpoch {
        channel: u32,
        /// The latest epoch that the sender has promised.
        epoch: Epoch,
    },
    /// The heartbeat of a node, with the progress of each channel that it sequences.
    #[kind("beat", heartbeat)]
    Heartbeat(Rc<[Progress]>),
}

impl Message {
    /// Returns the message as a Byzantine node would send it: changes a payload or a sequence number, or overstates how many
    /// messages are stored.
    fn corrupt(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        match &mut corrupted {
            Message::Submit { envelope, .. } | Message::Body { envelope, .. } => envelope.value ^= 1 + choice % 1024,
            Message::Grant { number, .. } => *number += 1 + choice % 4,
            Message::Order { first, .. } | Message::Numbers { first, .. } => *first += 1 + choice % 4,
            Message::Ack { upto, .. } => *upto += 1 + choice % 4,
            Message::Stable(progress) => progress.stable += 1 + choice % 4,
            _ => return None,
        }
        Some(corrupted)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// This process is about to broadcast the message.
    Sent(Envelope),
    /// This process has promised to reject earlier epochs.
    Promised { channel: u32, epoch: Epoch },
    /// This process has accepted the message under the entry's sequence number.
    Accepted(Entry),
    /// The sequencer has granted this number to the sender of the message.
    Granted { channel: u32, number: u64, id: Update },
    /// All messages up to this number are delivered.
    Delivered { channel: u32, upto: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Sends a heartbeat and checks the sequencers.
    Heartbeat,
    /// Sends undelivered messages of this process again.
    Resend,
    /// Ends the wait for more messages in a batch.
    Linger,
}
