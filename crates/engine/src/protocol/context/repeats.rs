//! Tells the ledger which messages are repeats.

use super::{Context, Effect};
use crate::base::id::NodeId;
use crate::protocol::actor::Actor;

impl<A: Actor> Context<'_, A> {
    /// Counts the messages that `send` sends as retries, whatever their kinds, and also the answers to them. Use it for content that
    /// this node has sent before, and for requests to send something again. It does not change the run.
    pub fn repeating<R>(&mut self, send: impl FnOnce(&mut Self) -> R) -> R {
        self.repeating_if(true, send)
    }

    /// Calls `send`, within [`Context::repeating`] if `is_repeat`.
    #[inline]
    pub fn repeating_if<R>(&mut self, is_repeat: bool, send: impl FnOnce(&mut Self) -> R) -> R {
        if is_repeat {
            self.push(Effect::BeginRepeats);
        }
        let was_repeating = self.is_repeating;
        self.is_repeating |= is_repeat;
        let result = send(self);
        self.is_repeating = was_repeating;
        if is_repeat {
            self.push(Effect::EndRepeats);
        }
        result
    }

    /// Like [`Context::send`], within [`Context::repeating`].
    pub fn resend(&mut self, to: NodeId, message: A::Message) {
        self.repeating(|ctx| ctx.send(to, message));
    }

    /// Counts the messages of `send` as first transmissions, although their kinds have the role `retry`.
    pub fn sending_first<R>(&mut self, send: impl FnOnce(&mut Self) -> R) -> R {
        self.push(Effect::EndRepeats);
        let result = send(self);
        self.push(Effect::BeginRepeats);
        result
    }

    /// Whether a message that is put aside now must leave as a repeat. Never during exploration, where that would only add states.
    pub fn is_repeating(&self) -> bool {
        self.is_repeating && !self.choices.is_exploring()
    }
}
