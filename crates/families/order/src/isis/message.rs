//! The messages, records, timer and facts of ISIS.

use crate::MessageId;
use quorate::prelude::*;
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Envelope {
    pub(super) id: MessageId,
    pub(super) operation: OpId,
    pub(super) channel: u32,
    #[wire(value)]
    pub(super) value: u64,
}

/// A sequence number, and the process that proposed it. No process proposes a number twice, so no two messages tie.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(super) struct Priority {
    pub(super) number: u64,
    pub(super) by: NodeId,
}

/// As in textbooks: `3.1` is the number 3, proposed by n1.
impl fmt::Display for Priority {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.number, self.by.0)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    Data(Envelope),
    Propose {
        id: MessageId,
        number: u64,
        /// Whether it answers no copy, so that a sender that measures round trips must not time it. The bit fits into the tag.
        #[wire(skip)]
        is_reminder: bool,
    },
    Agreed {
        id: MessageId,
        priority: Priority,
    },
}

/// Deliveries need no records, because they follow from these.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Record {
    Proposed { envelope: Envelope, number: u64 },
    Agreed { id: MessageId, priority: Priority },
    LostDisk,
}

/// Runs only while a message lacks its agreed number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) struct Resend;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Fact {
    /// A process broadcast a message.
    #[story("broadcast {0}")]
    Broadcast(MessageId),
    /// A process delivered a message.
    #[story("delivered {0}")]
    Delivered(MessageId),
    /// A restarted process found its own message in its log.
    #[fact(no_trigger)]
    #[story(skip)]
    RecoveredBroadcast(MessageId),
    /// A restarted process derived this delivery from its log.
    #[fact(no_trigger)]
    #[story("found the delivery of {0} in its log")]
    RecoveredDelivery(MessageId),
}
