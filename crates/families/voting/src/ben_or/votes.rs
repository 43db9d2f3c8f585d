//! The votes of Ben-Or's protocol, and the messages and records that carry them.

use quorate::prelude::*;

/// 0 or 1.
pub(super) type Bit = u8;

/// A report always has a value. A proposal has none if its sender saw no majority.
pub(super) type Vote = Option<Bit>;

/// Numbers the phases of an instance from 0. Each round has two: reports, then proposals.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(crate) struct Step(pub(super) u32);

impl Step {
    /// Rounds count from 1.
    pub(super) fn round(self) -> u32 {
        self.0 / 2 + 1
    }

    pub(super) fn is_report(self) -> bool {
        self.0.is_multiple_of(2)
    }
}

/// An instance has the number of the client's operation that started it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(crate) enum Message {
    Report {
        value: Bit,
        round: u32,
        instance: u32,
    },
    Propose {
        value: Vote,
        round: u32,
        instance: u32,
    },
    Decided {
        value: Bit,
        instance: u32,
    },
    /// Asks for the receiver's vote.
    #[kind(retry)]
    Ask {
        step: Step,
        instance: u32,
    },
    /// Makes the receiver join while the scheduler holds the first report back.
    Start {
        instance: u32,
    },
    /// From the scheduler: all votes of a step, in the order in which they arrive.
    Deliver {
        step: Step,
        instance: u32,
        votes: Vec<(NodeId, Vote)>,
    },
}

impl Message {
    pub(super) fn of_vote(instance: u32, step: Step, vote: Vote) -> Message {
        match vote {
            Some(value) if step.is_report() => Message::Report { value, round: step.round(), instance },
            value => Message::Propose { value, round: step.round(), instance },
        }
    }

    /// The inverse of [`Message::of_vote`].
    pub(super) fn to_vote(&self) -> Option<(u32, Step, Vote)> {
        match *self {
            Message::Report { value, round, instance } => Some((instance, Step(2 * round - 2), Some(value))),
            Message::Propose { value, round, instance } => Some((instance, Step(2 * round - 1), value)),
            _ => None,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Record {
    Voted { instance: u32, step: Step, vote: Vote },
    Decided { instance: u32, value: Bit },
}

/// The more frequent value among `votes`, and its count.
pub(super) fn most_frequent(votes: &ChunkMap<NodeId, Vote>) -> (Bit, usize) {
    let [zeros, ones] = [0, 1].map(|value| votes.values().filter(|vote| **vote == Some(value)).count());
    if ones > zeros { (1, ones) } else { (0, zeros) }
}
