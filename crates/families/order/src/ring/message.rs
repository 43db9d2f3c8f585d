//! The token, messages, log records and timers of the token ring and the moving sequencer. Each token has its own *epoch*. To
//! replace a lost token, a process *seals* the old epochs: a majority promises to reject them, as in phase 1 of Paxos. A message
//! is *stable* once a majority has accepted it. A string in `#[kind]` is the message's name in reports.

use crate::MessageId;
use crate::epoch::{self, Epoch};
use quorate::prelude::*;
use std::rc::Rc;

/// An application message with its id and the client operation that requested it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    pub id: MessageId,
    pub operation: OpId,
    /// The channel that the client named. All channels share one order.
    pub channel: u32,
    #[wire(value)]
    pub value: u64,
}

pub type Entry = epoch::Entry<Envelope>;

/// The token's logical position: its epoch and hop count. Later positions compare greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Wire)]
pub struct TokenPosition {
    /// Identifies the token. A token that replaces a lost one has a later epoch.
    pub epoch: Epoch,
    /// Number of times the token has been passed in this epoch.
    pub hop: u64,
}

/// One incarnation of a process in the ring. The restart count lets a process reject a token meant for an earlier incarnation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct Member {
    pub node: NodeId,
    pub restarts: u32,
}

/// The right to assign sequence numbers, and the state that travels with that right.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Token {
    pub position: TokenPosition,
    /// The next sequence number to assign.
    pub next_number: u64,
    /// The first sequence number assigned in this token's epoch. Lower numbers come from earlier tokens.
    pub first_number: u64,
    /// A majority has accepted every message up to this number, so none of them can be replaced.
    pub stable_upto: u64,
    /// Number of rotations, counted at the first member of the ring.
    pub rotation_count: u64,
    /// The members, sorted by node id. The token visits them in this order.
    pub ring: Vec<Member>,
    /// Indexed by node: the sequence number up to which the node has durably accepted every message of this epoch.
    pub accepted_upto: Vec<u64>,
    /// Pending retransmission requests, as (requester, missing sequence number).
    pub retransmit_requests: Vec<(NodeId, u64)>,
}

impl Token {
    pub(super) fn new(epoch: Epoch, first_number: u64, stable_upto: u64, ring: Vec<Member>, node_count: u32) -> Token {
        let (position, next_number) = (TokenPosition { epoch, hop: 0 }, first_number);
        let (accepted_upto, retransmit_requests) = (vec![0; node_count as usize], Vec::new());
        Token { position, next_number, first_number, stable_upto, rotation_count: 0, ring, accepted_upto, retransmit_requests }
    }
}

/// A message with its sequence number. It also carries what the sender knows about the token.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct SequencedMessage {
    /// The latest token position known to the sender.
    pub position: TokenPosition,
    /// Highest number that the sender knows to be stable.
    pub stable_upto: u64,
    pub entry: Entry,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Moving sequencer only: a message that has no sequence number yet.
    #[kind("posted")]
    Data(Envelope),
    /// A message to which the sender has just assigned a sequence number.
    #[kind("numbered")]
    Sequenced(SequencedMessage),
    /// Moving sequencer only: the sequence number of a message that was already broadcast as `Data`.
    #[kind("number")]
    SequenceNumber {
        position: TokenPosition,
        /// Highest number that the sender knows to be stable.
        stable_upto: u64,
        number: u64,
        id: MessageId,
    },
    /// The token circulates whether or not anybody broadcasts.
    #[kind(heartbeat)]
    Token(Token),
    #[kind("taken", heartbeat)]
    TokenAck(TokenPosition),
    #[kind("token-again", heartbeat)]
    TokenRetransmission(Token),
    #[kind("posted-again", retry)]
    DataRetransmission(Envelope),
    /// Retransmits a sequenced message to a process that lacks it.
    #[kind("numbered-again", retry)]
    SequencedRetransmission(SequencedMessage),
    /// A message from an earlier epoch that may be stable. The creator of a new token rebroadcasts it.
    #[kind(recovery)]
    Recovered(SequencedMessage),
    /// Rejects a token or a `Seal`.
    #[kind("refused", recovery)]
    Rejected {
        /// The position of the rejected token, or the start of the rejected `Seal`'s epoch.
        position: TokenPosition,
        /// The sender has promised to reject tokens of epochs before this one.
        promised: Epoch,
    },
    /// Asks to rejoin the ring, after a restart or because the token no longer visits the sender.
    #[kind(recovery)]
    Join {
        /// The sender's restart count.
        restarts: u32,
        /// The sender has promised to reject tokens of epochs before this one.
        promised: Epoch,
    },
    /// Asks whether the receiver has seen the token beyond this position, to find out whether the token is lost.
    #[kind(recovery)]
    Probe(TokenPosition),
    /// Answers `Probe`: the sender has not seen the token beyond this position.
    #[kind("quiet", recovery)]
    TokenNotSeen(TokenPosition),
    /// Answers `Probe`: the sender has recently seen the token beyond this position.
    #[kind("lively", recovery)]
    TokenSeen(TokenPosition),
    /// Asks the receiver to promise to reject earlier tokens, and to report the messages that it has accepted.
    #[kind(recovery)]
    Seal {
        /// The epoch of the new token.
        epoch: Epoch,
        /// The sender has all stable messages up to this number, and needs only later ones.
        delivered_upto: u64,
    },
    /// Answers `Seal`: the sender promises to reject earlier tokens.
    #[kind(recovery)]
    Sealed {
        epoch: Epoch,
        /// The sender's restart count.
        restarts: u32,
        /// The sender's accepted messages with numbers above the `delivered_upto` of the `Seal`.
        entries: Rc<[Entry]>,
    },
}

impl Message {
    /// The first three variants (`Data`, `Sequenced`, `SequenceNumber`) carry a loss-free broadcast. Keep them first.
    pub(super) const BROADCAST_KIND_COUNT: usize = 3;

    /// Returns a copy with a wrong payload or sequence number, for a Byzantine node to send.
    fn forged(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        let increment = 1 + choice % 1024;
        match &mut corrupted {
            Message::Data(envelope)
            | Message::DataRetransmission(envelope)
            | Message::Sequenced(SequencedMessage { entry: Entry { envelope, .. }, .. })
            | Message::SequencedRetransmission(SequencedMessage { entry: Entry { envelope, .. }, .. })
            | Message::Recovered(SequencedMessage { entry: Entry { envelope, .. }, .. }) => {
                envelope.value = envelope.value.wrapping_add(increment)
            }
            Message::SequenceNumber { number, .. } => *number += increment,
            Message::Token(token) | Message::TokenRetransmission(token) => token.next_number += increment,
            _ => return None,
        }
        Some(corrupted)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// This process is about to broadcast the message.
    Broadcast(Envelope),
    /// This process has accepted the message under this number.
    Accepted { number: u64, epoch: Epoch, envelope: Envelope },
    /// This process has delivered the message with this sequence number.
    Delivered(u64),
    /// This process has promised to reject tokens of earlier epochs.
    Promised(Epoch),
    /// Only with `regeneration = "none"`: this process has received the token.
    TokenReceived { hop: u64, next_number: u64 },
    /// Only with `regeneration = "none"`: this process is about to pass the token on.
    TokenPassed { hop: u64, next_number: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Fires when a token holder with nothing to sequence should pass the token on.
    PassIdleToken,
    /// Sends the token again if it was not acknowledged.
    ResendToken,
    /// Fires when the token has not been seen for too long.
    TokenTimeout,
    /// Starts an attempt to create a new token.
    Regenerate,
    /// Retransmits a `Probe` or a `Seal` to the processes that have not answered.
    ResendProbeOrSeal,
}
