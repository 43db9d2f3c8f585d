//! The token, messages, log records and timers of the ring protocols.

use crate::order::sequencer::epoch::{self, Epoch};
use quorate::prelude::*;
use std::rc::Rc;

/// An application message with its id and the client operation that requested it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    pub id: Update,
    pub operation: OpId,
    /// The channel that the client named. All channels share one order.
    pub channel: u32,
    pub value: u64,
}

pub type Entry = epoch::Entry<Envelope>;

/// The token's logical position: its epoch and hop count. Later positions compare greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Wire)]
pub struct Place {
    /// Identifies the token from its creation until it is lost.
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

/// The right to assign sequence numbers, and the state that travels with it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Token {
    pub place: Place,
    /// The next sequence number to assign.
    pub next_number: u64,
    /// The first number that this token assigned. Lower numbers come from earlier tokens.
    pub first_number: u64,
    /// A majority has accepted every message up to this number, so none of them can be replaced.
    pub stable: u64,
    /// Number of rotations, counted at the first member of the ring.
    pub rounds: u64,
    /// The members, sorted by node id. The token visits them in this order.
    pub ring: Vec<Member>,
    /// Indexed by node: the sequence number up to which the node has durably accepted every message of this epoch.
    pub accepted: Vec<u64>,
    /// Retransmission requests, as (requester, missing sequence number).
    pub missing: Vec<(NodeId, u64)>,
}

impl Token {
    pub(super) fn new(epoch: Epoch, first_number: u64, stable: u64, ring: Vec<Member>, node_count: u32) -> Token {
        let (place, accepted) = (Place { epoch, hop: 0 }, vec![0; node_count as usize]);
        Token { place, next_number: first_number, first_number, stable, rounds: 0, ring, accepted, missing: Vec::new() }
    }
}

/// A sequenced message, with the sender's knowledge of the token piggybacked.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct NumberedMessage {
    /// The token's latest position that the sender knows.
    pub place: Place,
    /// Highest number that the sender knows to be stable.
    pub stable: u64,
    pub entry: Entry,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::corrupt)]
pub enum Message {
    /// Moving sequencer: broadcasts a message that needs a number.
    #[kind("posted")]
    Data(Envelope),
    /// Broadcasts a message to which the sender has just assigned a number.
    Numbered(NumberedMessage),
    /// Moving sequencer: broadcasts the number of a message that was sent to all processes.
    #[kind("number")]
    SequenceNumber {
        place: Place,
        /// Highest number that the sender knows to be stable.
        stable: u64,
        number: u64,
        id: Update,
    },
    Token(Token),
    #[kind("taken")]
    TokenAck(Place),
    #[kind(retry)]
    TokenAgain(Token),
    #[kind("posted-again", retry)]
    DataAgain(Envelope),
    /// Sends a message to a process that lacks it.
    #[kind(retry)]
    NumberedAgain(NumberedMessage),
    /// The creator of a new token broadcasts a message that a majority may have accepted.
    #[kind(recovery)]
    Recovered(NumberedMessage),
    /// Rejects a token or a `Seal`.
    #[kind("refused", recovery)]
    Rejected {
        /// The place of the rejected token.
        place: Place,
        /// The sender rejects tokens of earlier epochs.
        promised: Epoch,
    },
    /// Asks to become a member of the ring, after a restart or if the token no longer visits the sender.
    #[kind(recovery)]
    Join {
        /// How often the sender was restarted.
        restarts: u32,
        /// The sender rejects tokens of earlier epochs.
        promised: Epoch,
    },
    /// Asks whether a process has seen the token after this place.
    #[kind(recovery)]
    Probe(Place),
    /// Answers `Probe`: the sender has not seen the token after this place.
    #[kind("quiet", recovery)]
    TokenNotSeen(Place),
    /// Answers `Probe`: the sender has recently seen the token after this place.
    #[kind("lively", recovery)]
    TokenSeen(Place),
    /// Asks a process to accept nothing more from earlier tokens, and to report its messages.
    #[kind(recovery)]
    Seal {
        /// The epoch of the token that is to be created.
        epoch: Epoch,
        /// The sender has all stable messages up to this number, and needs only later ones.
        delivered_upto: u64,
    },
    /// Answers `Seal`: the sender accepts nothing more from earlier tokens.
    #[kind(recovery)]
    Sealed {
        epoch: Epoch,
        /// How often the sender was restarted.
        restarts: u32,
        /// The messages that the sender has accepted after the number in `Seal`.
        entries: Rc<[Entry]>,
    },
}

impl Message {
    /// Without message loss, a broadcast uses only the first three message kinds: `Data`, `Numbered` and `SequenceNumber`.
    pub(super) const FAULT_FREE_KIND_COUNT: usize = 3;

    /// Returns the message as a Byzantine node would send it: changes a payload, a sequence number, or the token's next sequence
    /// number.
    fn corrupt(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        let increment = 1 + choice % 1024;
        match &mut corrupted {
            Message::Data(envelope) | Message::DataAgain(envelope) => envelope.value = envelope.value.wrapping_add(increment),
            Message::Numbered(numbered) | Message::NumberedAgain(numbered) | Message::Recovered(numbered) => {
                let value = &mut numbered.entry.envelope.value;
                *value = value.wrapping_add(increment);
            }
            Message::SequenceNumber { number, .. } => *number += increment,
            Message::Token(token) | Message::TokenAgain(token) => token.next_number += increment,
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
    /// Without regeneration: this process has received the token.
    TokenReceived { hop: u64, next_number: u64 },
    /// Without regeneration: this process passes the token.
    TokenPassed { hop: u64, next_number: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Passes the token on from a holder without messages.
    Pace,
    /// Sends the token again if it was not acknowledged.
    ResendToken,
    /// Ends the time within which the token must be seen.
    TokenTimeout,
    /// Starts an attempt to create a new token.
    Attempt,
    /// Repeats a `Probe` or a `Seal` to processes that have not answered.
    ResendQuestion,
}
