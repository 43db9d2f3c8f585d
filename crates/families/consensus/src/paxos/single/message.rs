//! The messages (Lamport, "Paxos made simple", §2.2, §2.3), log records (§2.5) and timers of single-decree Paxos.

use crate::paxos::ballot::{Ballot, Proposal};
use quorate::machine::Command;
use quorate_derive::{Message, Wire};
use quorate_engine::TimerSlot;

/// The highest proposal that an acceptor has accepted, if any.
pub type LastAccepted = Option<Proposal<Command>>;

/// A message of single-decree Paxos. A leading `u32` field is the key; each key is an independent Paxos instance.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Phase 1a: asks the acceptor to promise not to accept any lower ballot.
    Prepare(u32, Ballot),
    /// Phase 1b: a promise, with the highest proposal accepted so far.
    Promise(u32, Ballot, LastAccepted),
    /// Phase 2a: asks the acceptor to accept a proposal.
    Accept(u32, Proposal<Command>),
    /// Phase 2b: the sender has accepted the proposal of the given ballot.
    Accepted(u32, Ballot),
    /// Rejects the `Prepare` or `Accept` of `ballot`, because a higher ballot was promised.
    Refuse { key: u32, ballot: Ballot, promised: Ballot },
    /// Announces the chosen value.
    Chosen(u32, Command),
    /// Requests the receiver's chosen values in the order that it learned them, starting at the given position in that list.
    #[kind("ask", heartbeat)] // the name and category in reports
    CatchUpRequest(u64),
    #[kind("learned", heartbeat)]
    CatchUpResponse(Page),
}

/// One page of a learner's list of learned values.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Page {
    /// The position of the page's first value in the list.
    pub first: u64,
    /// Keys and their chosen values.
    pub chosen: Vec<(u32, Command)>,
    /// The length of the whole list.
    pub total: u64,
}

/// A record of the write-ahead log. The `u32` is the key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// The acceptor promised a ballot.
    Promised(u32, Ballot),
    /// The acceptor accepted a proposal.
    Accepted(u32, Proposal<Command>),
    /// The node learned the chosen value.
    Chosen(u32, Command),
    /// Marks that earlier records were lost, so this node may have forgotten promises.
    DiskLost,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer {
    /// The retry or backoff timeout of one proposer. The `u8` is the proposer's timer slot, below [`PROPOSERS_MAX`].
    Proposer(u8),
    /// Makes the learner look for chosen values that it has missed.
    CatchUp,
}

/// Maximum number of keys for which a node proposes at once. A node has a fixed array of timer slots; each proposer occupies one.
pub const PROPOSERS_MAX: u8 = 63;

impl quorate_engine::Timer for Timer {
    type Slots = [TimerSlot; PROPOSERS_MAX as usize + 1];

    fn index(self) -> usize {
        match self {
            Timer::Proposer(slot) => slot as usize,
            Timer::CatchUp => PROPOSERS_MAX as usize,
        }
    }

    fn from_index(index: usize) -> Timer {
        if index == PROPOSERS_MAX as usize { Timer::CatchUp } else { Timer::Proposer(index as u8) }
    }
}
