//! The messages and log records of rumor mongering. A message carries at most one rumor, so that message counts are comparable
//! with the traffic figures of Demers et al. 1987.

use crate::epidemic::newest::Entry;
use quorate::prelude::*;

/// Counts a node's unnecessary contacts for a rumor, that is, contacts with peers that already knew it. In push-pull, when two
/// nodes that know the rumor meet, only the smaller counter is incremented, or both on a tie (the paper's "minimization").
pub type Counter = u32;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Push: a rumor, with the sender's counter.
    Rumor(Entry, Counter),
    /// Requests the rumors that the receiver is spreading. Lists the rumors that the sender pushes in the same contact, so that
    /// the receiver does not send them back.
    Pull(Vec<Update>),
    /// Answers [`Message::Pull`] with one rumor.
    PullReply(Entry, Counter),
    /// The reply to a rumor: says whether the rumor was new to the replying node.
    Feedback {
        key: u32,
        update: Update,
        was_necessary: bool,
        /// The replying node's counter, for minimization. [`Counter::MAX`] if the mode is not push-pull, if the rumor was new, or
        /// if that node has stopped spreading the rumor.
        counter: Counter,
    },
}

impl Message {
    /// Returns the message as a Byzantine node would send it. Feedback is inverted. A rumor's value grows by a random amount in
    /// `1..=1024`, and half of the time its Lamport counter grows by 1.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Rumor(rumor, _) | Message::PullReply(rumor, _) => {
                rumor.value = rumor.value.wrapping_add(1 + random % 1024);
                rumor.stamp = rumor.stamp.saturating_add(u64::from(random & 1024 != 0));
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

/// Starts the next cycle.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Cycle;
