//! Messages, log records and timers of the sequencer protocols. An *epoch* is the term of one sequencer. A new sequencer *seals*
//! the earlier epochs by making a majority promise to reject them. A string in `#[kind]` is the message's name in reports.

use super::epoch::{self, Epoch};
use crate::MessageId;
use quorate::prelude::*;
use std::rc::Rc;

/// An application message with its id and channel.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    pub id: MessageId,
    pub channel: u32,
    #[wire(value)]
    pub value: u64,
}

pub type Entry = epoch::Entry<Envelope>;

/// The replication progress of a channel, which its sequencer sends in heartbeats and in `Stable`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Progress {
    pub channel: u32,
    pub epoch: Epoch,
    /// The sequencer has all messages up to this sequence number on disk.
    pub durable_upto: u64,
    /// A majority has all messages up to this sequence number on disk, which makes them *stable*.
    pub stable_upto: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Asks the sequencer to sequence and broadcast a message.
    #[kind("submit")]
    #[kind("submit-again", retry, is_retry: true)]
    Submit {
        envelope: Envelope,
        #[wire(skip)]
        is_retry: bool,
    },
    /// A message body, broadcast without a sequence number. The sequencer sends the number separately, in `SequenceNumbers`.
    #[kind("body")]
    #[kind("body-again", retry, is_retry: true)]
    Body {
        envelope: Envelope,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Asks the sequencer to reserve a sequence number for a message.
    #[kind("ask")]
    #[kind("ask-again", retry, is_retry: true)]
    RequestNumber {
        channel: u32,
        id: MessageId,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Answers `RequestNumber` with the reserved sequence number.
    Grant { channel: u32, epoch: Epoch, number: u64, id: MessageId },
    /// Messages with consecutive sequence numbers, starting at `first`.
    #[kind("order")]
    #[kind("order-again", retry, is_retry: true)]
    Sequenced {
        channel: u32,
        epoch: Epoch,
        first: u64,
        messages: Rc<[Envelope]>,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Assigns consecutive sequence numbers, starting at `first`, to messages that were broadcast as `Body`.
    #[kind("numbers")]
    SequenceNumbers { channel: u32, epoch: Epoch, first: u64, ids: Rc<[MessageId]> },
    /// Tells the sequencer that the sender has all messages up to number `upto` on disk.
    Ack { channel: u32, epoch: Epoch, upto: u64 },
    /// Announces that a majority stores all messages up to [`Progress::stable_upto`].
    Stable(Progress),
    /// Requests the messages with the numbers `first` to `upto` from the sequencer.
    #[kind("missing", retry)]
    RequestMissing { channel: u32, first: u64, upto: u64 },
    /// Asks the receiver to promise to reject earlier epochs, and to report the messages that it has accepted.
    #[kind(recovery)]
    Seal {
        channel: u32,
        epoch: Epoch,
        /// The sender has delivered all messages up to this number, and needs only later entries.
        delivered_upto: u64,
    },
    /// Answers `Seal`: the sender promises to reject earlier epochs.
    #[kind(recovery)]
    Sealed {
        channel: u32,
        epoch: Epoch,
        /// The sender's entries with numbers above the `delivered_upto` of the `Seal`.
        entries: Rc<[Entry]>,
    },
    /// Rejects a message from an earlier epoch, and names the latest epoch that the sender has promised.
    #[kind("refused", recovery)]
    OutdatedEpoch { channel: u32, epoch: Epoch },
    /// A heartbeat, with the progress of each channel for which the sender is the sequencer.
    #[kind("beat", heartbeat)]
    Heartbeat(Rc<[Progress]>),
}

impl Message {
    /// Returns a copy with a wrong payload, sequence number or acknowledgement, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        match &mut corrupted {
            Message::Submit { envelope, .. } | Message::Body { envelope, .. } => envelope.value ^= 1 + choice % 1024,
            Message::Grant { number, .. } => *number += 1 + choice % 4,
            Message::Sequenced { first, .. } | Message::SequenceNumbers { first, .. } => *first += 1 + choice % 4,
            Message::Ack { upto, .. } => *upto += 1 + choice % 4,
            Message::Stable(progress) => progress.stable_upto += 1 + choice % 4,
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
    /// The sequencer has granted this sequence number to the sender of the message.
    Granted { channel: u32, number: u64, id: MessageId },
    /// All messages up to this number are delivered.
    Delivered { channel: u32, upto: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Sends a heartbeat and checks for failed sequencers.
    Heartbeat,
    /// Resubmits this process's undelivered messages.
    Resend,
    /// Flushes the batches that have not filled up.
    Linger,
}
