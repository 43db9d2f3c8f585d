//! The ends and the class of a link, and what a link can do to a message.

use crate::base::id::NodeId;
use crate::base::time::Nanos;

/// Sender and receiver.
pub(crate) type Endpoints = (NodeId, NodeId);

/// A category of links whose traffic is counted together, such as the links between regions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkClass(pub(crate) u8);

impl LinkClass {
    /// Loopback: from a node to itself. Such messages are free.
    pub const LOCAL: LinkClass = LinkClass(0);
    /// Between a client and a replica.
    pub const CLIENT: LinkClass = LinkClass(1);
    /// The first of the classes that the setup defines for links between replicas.
    pub const FIRST: LinkClass = LinkClass(2);

    /// The class with this index in [`crate::setup::Network::classes`].
    pub fn of(index: u8) -> LinkClass {
        LinkClass(LinkClass::FIRST.0 + index)
    }

    /// Whether the link connects two replicas. Only messages over such links count towards the cost of coordination.
    #[inline]
    pub fn joins_replicas(self) -> bool {
        self.0 >= LinkClass::FIRST.0
    }
}

/// Why a message was not delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DropCause {
    /// A partition separated sender and receiver at the time of sending or of arrival.
    Partition,
    /// The link lost the message.
    Loss,
    /// The receiver was down, or crashed before it handled the message.
    Down,
    /// No path of links leads to the receiver.
    NoRoute,
    /// The queue of a link or a network interface, or the send buffer of a connection, was full.
    Queue,
    /// The receiver's inbox was full.
    Inbox,
    /// A checksum detected that the content had changed in transit.
    Corrupt,
    /// The message's TCP connection was reset.
    Reset,
    /// The sender withdrew the message before it had begun.
    Cancelled,
}

impl DropCause {
    /// All causes, in the order of [`crate::ledger::MessageCounts::dropped`].
    pub const ALL: [DropCause; 9] = {
        use DropCause::*;
        [Partition, Loss, Down, NoRoute, Queue, Inbox, Corrupt, Reset, Cancelled]
    };

    /// Whether the network has lost the message by chance or overload, and neither a stopped or cut-off node nor its sender has.
    pub fn is_of_network(self) -> bool {
        !matches!(self, DropCause::Partition | DropCause::Down | DropCause::Reset | DropCause::Cancelled)
    }

    pub fn name(self) -> &'static str {
        match self {
            DropCause::Partition => "partition",
            DropCause::Loss => "loss",
            DropCause::Down => "down",
            DropCause::NoRoute => "no-route",
            DropCause::Queue => "queue",
            DropCause::Inbox => "inbox",
            DropCause::Corrupt => "corrupt",
            DropCause::Reset => "reset",
            DropCause::Cancelled => "cancelled",
        }
    }
}

/// What happens to a message that a link does not lose.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Transit {
    pub delay: Nanos,
    /// The delay of a duplicate, if the message is duplicated.
    pub copy_delay: Option<Nanos>,
    pub corruption: Option<TransitCorruption>,
}

impl Transit {
    /// An intact message with this delay.
    pub fn after(delay: Nanos) -> Transit {
        Transit { delay, copy_delay: None, corruption: None }
    }

    pub(crate) fn add_delay(&mut self, extra: Nanos) {
        self.delay = self.delay.saturating_add(extra);
        self.copy_delay = self.copy_delay.map(|delay| delay.saturating_add(extra));
    }
}

/// Whether the receiver detects that a message was corrupted in transit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransitCorruption {
    /// The receiver's checksum catches the change.
    Detected,
    /// The checksum misses the change. Holds the random draw from which the forged content is generated.
    Undetected(u64),
}
