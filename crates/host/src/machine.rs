//! The types of a simulated machine: programs that share a network interface and a disk.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;

use crate::{Lacking, Launch};

/// How to start one life of a machine.
#[derive(Clone, Debug)]
pub struct MachineLaunch {
    /// Without a network, programs cannot open sockets of IP.
    pub has_network: bool,
    /// The name and address of each machine of the network. All other addresses are unreachable.
    pub hosts: Vec<(String, Ipv4Addr)>,
    /// The index of this machine in `hosts`.
    pub index: usize,
    /// The folder whose unsynced changes a power failure may lose. It exists.
    pub folder: PathBuf,
    /// Decides ports, and what survives a power failure.
    pub seed: u64,
    /// The program that has the machine's standard input and output.
    pub client: Option<Launch>,
    /// A program that gets no input, and whose output counts as standard error.
    pub server: Option<Launch>,
    /// The time in ns after which a server that has ended starts again. Without it, the machine ends too.
    pub restart_after: Option<u64>,
}

/// How to start a test on a machine. Its standard input is empty.
#[derive(Clone, Debug)]
pub struct TestLaunch {
    /// Names the test in [`TestSlice::id`].
    pub id: usize,
    /// Its folder need not be the machine's.
    pub launch: Launch,
    /// The monotonic time from which it runs.
    pub start: u64,
    /// The time in ns after which it is killed.
    pub timeout: Option<u64>,
}

/// What a test did in a slice of its machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TestSlice {
    /// That of its [`TestLaunch`].
    pub id: usize,
    /// The monotonic time of its first slice.
    pub started: u64,
    /// The bytes written to standard output.
    pub output: Vec<u8>,
    /// The bytes written to standard error.
    pub errors: Vec<u8>,
    /// As in [`crate::Slice::lacking`].
    pub lacking: Vec<Lacking>,
    /// Set in its last slice.
    pub end: Option<TestEnd>,
}

/// How a test ended. Its other processes end with the first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TestEnd {
    /// It exited with status 0.
    Passed,
    /// It ended otherwise, in the words of [`crate::Next::Ended`].
    Failed(String),
    /// It reached [`TestLaunch::timeout`].
    TimedOut,
    /// See [`crate::Next::Stuck`].
    Stuck,
    /// See [`crate::Next::Unsupported`].
    Unsupported(String),
}

/// A TCP segment or a UDP datagram.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Packet {
    /// The sending socket.
    pub source: SocketAddrV4,
    /// The receiving socket.
    pub destination: SocketAddrV4,
    /// What the packet does.
    pub kind: PacketKind,
    /// Tells connections between the same ports apart, as TCP's initial sequence numbers do.
    pub connection: u32,
    /// The position of the payload in the sender's stream. The end of a stream takes one position.
    pub sequence: u64,
    /// The sender has received all positions below this one.
    pub acknowledged: u64,
    /// The sender has room for all positions below this one.
    pub limit: u64,
    /// Empty except in data and datagrams.
    pub payload: Vec<u8>,
}

/// The kinds of [`Packet`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum PacketKind {
    /// Asks for a connection.
    Syn,
    /// Accepts a connection.
    SynAck,
    /// Carries a part of a stream.
    Data,
    /// Only acknowledges, or announces room.
    Ack,
    /// Asks for an acknowledgement, to find out whether the peer is alive or has room.
    Probe,
    /// Ends a stream.
    Fin,
    /// Refuses or aborts a connection.
    Reset,
    /// A datagram of UDP.
    Datagram,
}

impl PacketKind {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        ["syn", "syn-ack", "data", "ack", "probe", "fin", "reset", "datagram"][self as usize]
    }

    /// The size of the headers of IP and of TCP or UDP.
    pub fn header_size(self) -> usize {
        if self == PacketKind::Datagram { 28 } else { 40 }
    }
}

impl Packet {
    /// A packet without payload or positions.
    pub fn new(kind: PacketKind, source: SocketAddrV4, destination: SocketAddrV4, connection: u32) -> Packet {
        Packet { source, destination, kind, connection, sequence: 0, acknowledged: 0, limit: 0, payload: Vec::new() }
    }
}
