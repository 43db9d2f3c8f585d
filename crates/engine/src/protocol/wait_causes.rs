//! Why an operation waits, and the notes in which a handler says so.

use crate::base::id::OpId;

/// Why time passed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Delay {
    /// The step takes no time.
    None,
    /// The sender's processor has other work.
    SendQueue,
    Sending,
    /// A TCP connection is being opened.
    Handshake,
    /// A TCP connection waits for acknowledgements, because its window is full.
    Window,
    /// A TCP connection has lost segments, and has yet to send them again.
    Repair,
    LinkQueue,
    Transmission,
    Flight,
    /// An ordered link holds a message back behind an earlier one.
    LinkOrder,
    SharedLinkQueue,
    IngressQueue,
    Reception,
    HostQueue,
    Processing,
    Signatures,
    Byzantine,
    DiskQueue,
    Disk,
    Timer,
    Batch,
    Lock,
    /// A queue of the protocol, such as that of a pool of workers.
    Queue,
    /// A node waits for a message that other work causes.
    OtherMessage,
    /// An operation waits for one of the handlers that share a forced write, and only the protocol knows for which.
    OtherWork,
    Paused,
    Down,
    UntilCrash,
    UntilInvocation,
    ClientTimeout,
    ClientBackoff,
    /// The client still waits when the run ends.
    Unanswered,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum HoldNote {
    Begin(OpId, Delay),
    End(OpId),
    StartTimeout(OpId, &'static str),
    Timeout(Option<(OpId, &'static str)>),
}
