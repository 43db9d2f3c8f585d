//! The messages, the log record and the timer of broadcast by flooding.

use quorate::prelude::*;

/// A value that a client has asked to broadcast. Also serves as the log record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Entry {
    /// The contacted node's id, and the sequence number that it assigned to the broadcast.
    pub(super) id: UpdateId,
    pub(super) operation: OpId,
    #[wire(value)]
    pub(super) payload: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    /// Forwards an entry to a neighbour. `is_retry` is not sent; it only makes reports count retransmissions separately.
    #[kind("flood")]
    #[kind("flood-again", retry, is_retry: true)]
    Flood {
        entry: Entry,
        #[wire(skip)]
        is_retry: bool,
    },
    /// The sender has the entry with this id on disk. `is_retry` is true in the response to a retransmission.
    #[kind("ack")]
    #[kind("ack-again", retry, is_retry: true)]
    Ack {
        id: UpdateId,
        #[wire(skip)]
        is_retry: bool,
    },
}

/// The retransmission timer. It runs only while there are unacknowledged entries.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) struct Resend;
