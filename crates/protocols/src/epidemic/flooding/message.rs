//! Messages, log records and the timer of flooding.

use quorate::prelude::*;

/// A client's broadcast. It is also the record of the log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Entry {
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

/// Repeats unacknowledged messages. The timer runs only while there are some.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) struct Resend;
