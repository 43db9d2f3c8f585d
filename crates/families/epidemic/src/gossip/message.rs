//! Gossip messages: full states and requests for them. States are shared by reference, so a message needs only 16 bytes of
//! memory, but the traffic statistics count the full encoded size of the state.

use super::store::Store;
use quorate_derive::{Message, Timer};
use quorate_engine::SharedContent;

/// A gossip message. In each variant that carries a state, `None` stands for an empty store.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// The sender's state.
    Push(Option<SharedContent<Store>>),
    /// Requests the receiver's state.
    Pull,
    /// The reply to [`Message::Pull`]: the sender's state.
    PullReply(Option<SharedContent<Store>>),
    /// The sender's state, and a request for the receiver's state.
    PushPull(Option<SharedContent<Store>>),
    /// The reply to [`Message::PushPull`]: the sender's state.
    PushPullReply(Option<SharedContent<Store>>),
}

impl Message {
    /// Returns the message as a Byzantine node would send it, with one entry altered. `None` if it carries no entries.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Push(state) | Message::PullReply(state) | Message::PushPull(state) | Message::PushPullReply(state) => {
                *state = Some(SharedContent::new(state.as_ref()?.forged(random)?));
            }
            Message::Pull => return None,
        }
        Some(forged)
    }
}

/// The timer that starts the next gossip round.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Tick;
