//! Runs one actor inside another.

use super::{Context, Effect};
use crate::protocol::actor::Actor;

impl<A: Actor> Context<'_, A> {
    /// Runs a handler of an embedded actor and adds its effects to this actor's, in order.
    pub fn embed<B: Actor, R>(&mut self, handler: impl FnOnce(&mut Context<'_, B>) -> R) -> R
    where
        A: Embeds<B>,
    {
        self.embed_with(A::inner_options(self.options), &mut Vec::new(), handler)
    }

    /// Like [`Context::embed`], with a reusable buffer for the inner effects. The buffer is empty before and after the call.
    #[inline]
    pub(crate) fn embed_with<B: Actor, R>(
        &mut self,
        options: &B::Options,
        effects: &mut Vec<Effect<B>>,
        handler: impl FnOnce(&mut Context<'_, B>) -> R,
    ) -> R
    where
        A: Embeds<B>,
    {
        let result = handler(&mut Context {
            node: self.node,
            run: self.run,
            links: self.links,
            now: self.now,
            clock: self.clock,
            clock_reads: self.clock_reads,
            clock_bound: self.clock_bound,
            damage: self.damage,
            disk_is_new: self.disk_is_new,
            is_repeating: self.is_repeating,
            restarts: self.restarts,
            inbox_len: self.inbox_len,
            options,
            choices: self.choices.reborrow(),
            signatures: self.signatures,
            observations: self.observations,
            effects,
        });
        if !effects.is_empty() {
            effects.drain(..).filter_map(wrap_effect::<A, B>).for_each(|effect| self.push(effect));
        }
        result
    }
}

/// An actor that embeds another actor, and converts the inner actor's messages, timers, records and facts to its own types. The
/// outer actor calls the inner actor's handlers through [`Context::embed`].
pub trait Embeds<B: Actor>: Actor {
    /// Whether to forward the inner actor's replies to clients and its reports on the replicated state. If `false`, they are
    /// dropped, and the outer actor reads results from the inner actor's state. The outer actor may then submit operations that
    /// no client invoked.
    const FORWARDS_REPLIES_AND_REPORTS: bool = true;
    /// The inner actor's options, taken from the outer actor's.
    fn inner_options(options: &Self::Options) -> &B::Options;
    /// Wraps an inner message.
    fn wrap_message(inner: B::Message) -> Self::Message;
    /// Wraps an inner timer.
    fn wrap_timer(inner: B::Timer) -> Self::Timer;
    /// Wraps an inner log record.
    fn wrap_record(inner: B::Record) -> Self::Record;
    /// Wraps an inner fact, or returns `None` to drop it.
    fn wrap_fact(inner: B::Fact) -> Option<Self::Fact>;
    /// Wraps an inner response.
    fn wrap_response(inner: B::Response) -> Self::Response;
}

/// Converts an inner actor's effect. `None` for facts that the outer actor drops, and for results that it does not forward.
fn wrap_effect<A: Embeds<B>, B: Actor>(effect: Effect<B>) -> Option<Effect<A>> {
    if !A::FORWARDS_REPLIES_AND_REPORTS && effect.is_result() {
        return None;
    }
    Some(match effect {
        Effect::Send(to, message) => Effect::Send(to, A::wrap_message(message)),
        Effect::CancelSend(to, message) => Effect::CancelSend(to, A::wrap_message(message)),
        Effect::Broadcast(message) => Effect::Broadcast(A::wrap_message(message)),
        Effect::AddRecipient(to) => Effect::AddRecipient(to),
        Effect::Multicast(message) => Effect::Multicast(A::wrap_message(message)),
        Effect::SetTimer(timer, low, high) => Effect::SetTimer(A::wrap_timer(timer), low, high),
        Effect::CancelTimer(timer) => Effect::CancelTimer(A::wrap_timer(timer)),
        Effect::Append(record) => Effect::Append(A::wrap_record(record)),
        Effect::Sync => Effect::Sync,
        Effect::Reply(operation, response) => Effect::Reply(operation, A::wrap_response(response)),
        Effect::Refuse(operation) => Effect::Refuse(operation),
        Effect::Publish(digest) => Effect::Publish(digest),
        Effect::Withdraw => Effect::Withdraw,
        Effect::Accept(operation, update) => Effect::Accept(operation, update),
        Effect::Holds(origin, first, last) => Effect::Holds(origin, first, last),
        Effect::Supersede(old, new) => Effect::Supersede(old, new),
        Effect::Fact(fact) => Effect::Fact(A::wrap_fact(fact)?),
        Effect::AddCause(operation) => Effect::AddCause(operation),
        Effect::Redirect(operation, to) => Effect::Redirect(operation, to),
        Effect::Halt => Effect::Halt,
        Effect::BeginRepeats => Effect::BeginRepeats,
        Effect::EndRepeats => Effect::EndRepeats,
        Effect::Maintenance => Effect::Maintenance,
        Effect::StandAside => Effect::StandAside,
        Effect::HandOver(successor) => Effect::HandOver(successor),
    })
}

impl<A: Actor> Effect<A> {
    /// Whether the effect responds to a client or reports on the replicated state.
    fn is_result(&self) -> bool {
        match self {
            Effect::Reply(..) | Effect::Refuse(_) | Effect::Redirect(..) | Effect::AddCause(_) => true,
            Effect::Publish(_) | Effect::Withdraw | Effect::Accept(..) | Effect::Holds(..) | Effect::Supersede(..) => true,
            Effect::Send(..) | Effect::Broadcast(_) | Effect::AddRecipient(_) | Effect::Multicast(_) => false,
            Effect::SetTimer(..) | Effect::CancelTimer(_) | Effect::Append(_) | Effect::Sync => false,
            Effect::CancelSend(..) | Effect::Fact(_) | Effect::Halt | Effect::Maintenance => false,
            Effect::BeginRepeats | Effect::EndRepeats | Effect::StandAside | Effect::HandOver(_) => false,
        }
    }
}
