//! The messages between replicas, and the kinds by which reports count them.

#![warn(missing_docs)]

use crate::base::signature::Forger;
use crate::base::wire::{Sink, Wire};
use std::fmt::Debug;
use std::hash::Hash;

/// A message between replicas.
pub trait Message: Wire + Clone + Eq + Hash + Debug + 'static {
    /// The kinds of message by which reports count traffic, indexed by [`Message::kind`].
    const KINDS: &'static [MessageKind];

    /// Each variant of a derived enum with each of its kinds, so that a check can name its cases by variants.
    #[doc(hidden)]
    const KINDS_BY_VARIANT: &'static [(&'static str, &'static str)] = &[];

    /// The index of this message's kind in [`Message::KINDS`].
    fn kind(&self) -> usize;

    /// Returns a falsified copy, for byzantine nodes and for corruption that a checksum misses. `choice` is a random number that
    /// selects among the possible falsifications. `None` if the message has no content to falsify.
    fn forge(&self, _choice: u64) -> Option<Self> {
        None
    }

    /// Like [`Message::forge`], but for a byzantine sender, which can sign the false content. Corruption in the network never
    /// calls this method, because the network has no keys.
    fn forge_signed(&self, choice: u64, _forger: &Forger<'_>) -> Option<Self> {
        self.forge(choice)
    }

    /// For a message that a node sends to itself: the delay, if the message really travels to or from a service outside the
    /// cluster. It then counts as a message over the default link, but no fault of the network affects it.
    fn outside_delay(&self) -> Option<crate::base::time::Nanos> {
        None
    }
}

/// A kind of message. Reports count messages and bytes by kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MessageKind {
    /// The name in reports.
    pub name: &'static str,
    /// The purpose of the message.
    pub role: MessagePurpose,
}

impl MessageKind {
    /// A kind of message that is part of the protocol's normal operation.
    pub const fn protocol(name: &'static str) -> MessageKind {
        MessageKind { name, role: MessagePurpose::Protocol }
    }

    /// Concatenates `inner` and `own`, for an actor that wraps another actor's messages and adds some of its own.
    ///
    /// # Panics
    /// If `N` is not the total number of kinds.
    pub const fn concat<const N: usize>(inner: &[MessageKind], own: &[MessageKind]) -> [MessageKind; N] {
        assert!(inner.len() + own.len() == N, "N must equal inner.len() + own.len()");
        let mut kinds = [MessageKind::protocol(""); N];
        let mut index = 0;
        while index < N {
            kinds[index] = if index < inner.len() { inner[index] } else { own[index - inner.len()] };
            index += 1;
        }
        kinds
    }
}

/// The purpose of a message. Reports use it to break down the cost of coordination.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum MessagePurpose {
    /// Part of the protocol's normal operation.
    Protocol,
    /// Shows only that the sender is alive.
    Heartbeat,
    /// Repeats a message that may have been lost, asks for a repeat, or answers one. A message of any kind can have this role; see
    /// [`crate::Context::repeating`].
    Retry,
    /// Brings a node up to date.
    Recovery,
    /// A client's request, or the response to it.
    Client,
}

impl MessagePurpose {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            MessagePurpose::Protocol => "protocol",
            MessagePurpose::Heartbeat => "heartbeat",
            MessagePurpose::Retry => "retry",
            MessagePurpose::Recovery => "recovery",
            MessagePurpose::Client => "client",
        }
    }
}

/// For protocols whose nodes send each other no messages.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum NoMessage {}

impl Message for NoMessage {
    const KINDS: &'static [MessageKind] = &[];

    fn kind(&self) -> usize {
        match *self {}
    }
}

impl Wire for NoMessage {
    fn encode(&self, _: &mut impl Sink) {
        match *self {}
    }
}
