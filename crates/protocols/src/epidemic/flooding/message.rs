//! Messages, log records and the timer of flooding.

use quorate::prelude::*;

/// A message that a client has asked to broadcast. Also serves as the log record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Entry {
    /// The node that first received the message, and its sequence number there.
    pub(super) id: Update,
    pub(super) operation: OpId,
    pub(super) payload: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    #[kind("flood")]
    #[kind("flood-again", retry, is_retry: true)]
    Flood {
        entry: Entry,
        #[wire(skip)]
        is_retry: bool,
    },
    /// The sender has this entry on disk.
    #[kind("ack")]
    #[kind("ack-again", retry, is_retry: true)]
    Ack {
        id: Update,
        #[wire(skip)]
        is_retry: bool,
    },
}

/// The retransmission timer. It runs only while there are unacknowledged messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) struct Resend;
