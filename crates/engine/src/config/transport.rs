//! How a link carries messages: one by one, or as the byte stream of a TCP connection.

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Transport {
    /// Each message travels alone, and may be lost, duplicated or overtaken.
    #[default]
    Datagram,
    Tcp(Tcp),
}

impl Transport {
    pub fn tcp(self) -> Option<Tcp> {
        match self {
            Transport::Datagram => None,
            Transport::Tcp(tcp) => Some(tcp),
        }
    }

    pub fn is_tcp(self) -> bool {
        self.tcp().is_some()
    }
}

/// The settings of TCP connections. The link's [`Packets`](crate::setup::Packets) give the size of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tcp {
    /// In segments, at least 1.
    pub initial_window: u32,
    /// The most bytes in flight. A window always has room for one segment.
    pub max_window_bytes: u64,
    pub opening: Opening,
    /// The round trips that opening a connection takes, at least 1.
    pub handshakes: u32,
    /// Whether the window shrinks while the connection is idle (RFC 2861).
    pub resets_when_idle: bool,
    pub sharing: Sharing,
    /// The most bytes that wait in a connection. A message that finds none waiting always fits.
    pub send_buffer_bytes: Option<u64>,
}

impl Default for Tcp {
    /// The values of Linux.
    fn default() -> Tcp {
        Tcp {
            initial_window: 10,
            max_window_bytes: 4 << 20,
            opening: Opening::AtStart,
            handshakes: 1,
            resets_when_idle: true,
            sharing: Sharing::Fair,
            send_buffer_bytes: None,
        }
    }
}

/// When a connection is first opened. After a reset, it is always opened by its next message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Opening {
    AtStart,
    OnDemand,
}

/// How the connections of a host share its outgoing interface.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sharing {
    /// They take turns.
    Fair,
    /// Each puts its whole window into one queue.
    Fifo,
    /// Like `Fifo`, but the queue lies beyond the host. Its senders do not see it, so a wait there can cause a timeout.
    Router,
}

/// What the TCP connections of a run have done, apart from carrying its messages.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct TransportCounts {
    /// With headers.
    pub resent_bytes: u64,
    /// Of retransmissions and of handshakes.
    pub timeouts: u64,
    /// Those that opened a connection.
    pub handshakes: u64,
    /// The connections that were reset or refused while they had messages to deliver.
    pub resets: u64,
    /// Of the messages that their senders cancelled, with headers.
    pub cancelled_bytes: u64,
}
