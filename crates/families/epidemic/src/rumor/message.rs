//! The messages and log records of rumor mongering. A *rumor* is one write to a key. A message carries at most one rumor, so that
//! message counts are comparable with the traffic figures of Demers et al. 1987.

use crate::newest::Entry;
use quorate::prelude::*;

/// Counts a node's unnecessary contacts for a rumor: contacts with peers that already knew the rumor. When two nodes that know
/// the rumor meet in push-pull, only the smaller of their counters is incremented, or both on a tie (the paper's "minimization").
pub type Counter = u32;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Pushes a rumor, with the sender's counter for that rumor.
    Rumor(Entry, Counter),
    /// Requests the rumors that the receiver is spreading. The list holds the rumors that the sender has just pushed, so that the
    /// receiver does not send them back.
    Pull(Vec<UpdateId>),
    /// Answers [`Message::Pull`] with one rumor and the sender's counter for that rumor.
    PullReply(Entry, Counter),
    /// The reply to a rumor. `was_necessary` is true if the replying node did not know the rumor.
    Feedback {
        key: u32,
        rumor_id: UpdateId,
        was_necessary: bool,
        /// The replying node's counter, for minimization. [`Counter::MAX`] means that minimization does not apply: the mode is
        /// not push-pull, the rumor was new, or the replying node has stopped spreading it.
        counter: Counter,
    },
}

impl Message {
    /// Returns the message as a Byzantine node would send it. Feedback is inverted. A rumor's value grows by a random amount in
    /// `1..=1024`, and half of the time its Lamport time grows by 1.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Rumor(rumor, _) | Message::PullReply(rumor, _) => {
                rumor.value = rumor.value.wrapping_add(1 + random % 1024);
                rumor.lamport_time = rumor.lamport_time.saturating_add(u64::from(random & 1024 != 0));
            }
            Message::Feedback { was_necessary, .. } => *was_necessary = !*was_necessary,
            Message::Pull(_) => return None,
        }
        Some(forged)
    }
}

/// The log record: a rumor that the node has heard.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct LoggedRumor {
    /// The client operation that wrote the rumor. `None` if the rumor came from another node.
    pub operation: Option<OpId>,
    pub rumor: Entry,
}

/// The timer that starts the next cycle, in which the node contacts one peer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Cycle;
