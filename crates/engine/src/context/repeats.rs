//! Tells the ledger which messages are repeats.

use super::Context;
use crate::actor::Actor;
use crate::compat::repeats;
use crate::id::NodeId;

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
            self.push(repeats::start());
        }
        let was_repeating = self.is_repeating;
        self.is_repeating |= is_repeat;
        let result = send(self);
        self.is_repeating = was_repeating;
        if is_repeat {
            self.push(repeats::end());
        }
        result
    }

    /// Like [`Context::send`], within [`Context::repeating`].
    pub fn resend(&mut self, to: NodeId, message: A::Message) {
        self.repeating(|ctx| ctx.send(to, message));
    }
}

/// Counts the messages of `send` as first transmissions, although their released kinds have the role `retry`.
pub fn send_first<'a, A: Actor, R>(ctx: &mut Context<'a, A>, send: impl FnOnce(&mut Context<'a, A>) -> R) -> R {
    ctx.push(repeats::end());
    let result = send(ctx);
    ctx.push(repeats::start());
    result
}

/// Whether a message that is put aside now must leave as a repeat. Never during exploration, where that would only add states.
pub fn is_repeating<A: Actor>(ctx: &Context<'_, A>) -> bool {
    ctx.is_repeating && !ctx.choices.is_exploring()
}
