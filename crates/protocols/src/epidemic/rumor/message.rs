//! The messages and log records of rumor mongering. A message carries at most one rumor, so that message counts are comparable
//! with the traffic figures of Demers et al. 1987.

use crate::epidemic::newest::Entry;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::{OpId, Update};

/// Counts a node's unnecessary contacts for a rumor: those with peers that already knew the rumor. In push-pull, when both nodes
/// know the rumor, only the node with the smaller counter counts the contact, or both on a tie ("minimization" in Demers et al.).
pub type Counter = u32;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Push: a rumor, with the sender's counter.
    Rumor(Entry, Counter),
    /// Pull: requests the rumors that the receiver spreads. Contains the ids of the rumors that the sender pushes at the same
    /// time; the answer leaves these out.
    Pull(Vec<Update>),
    /// Answers [`Message::Pull`] with one rumor.
    PullReply(Entry, Counter),
    /// Tells the sender of a rumor whether the rumor was new to its recipient.
    Feedback {
        key: u32,
        update: Update,
        is_needed: bool,
        /// The counter of the rumor's recipient, for minimization. [`Counter::MAX`] if the mode is not push-pull, if the rumor
        /// was needed, or if the recipient no longer spreads the rumor.
        counter: Counter,
    },
}

impl Message {
    /// Returns the message as a Byzantine node would send it. Feedback is inverted. A rumor's value grows by 1 to 1024, and half
    /// of the time its timestamp grows by 1.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Rumor(rumor, _) | Message::PullReply(rumor, _) => {
                rumor.value = rumor.value.wrapping_add(1 + random % 1024);
                rumor.stamp = rumor.stamp.saturating_add(u64::from(random & 1024 != 0));
            }
            Message::Feedback { is_needed, .. } => *is_needed = !*is_needed,
            Message::Pull(_) => return None,
        }
        Some(forged)
    }
}

/// A record of the log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct LoggedRumor {
    /// The client operation that wrote the rumor. `None` if the rumor came from another node.
    pub operation: Option<OpId>,
    pub rumor: Entry,
}

/// Starts the next cycle.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Cycle;
