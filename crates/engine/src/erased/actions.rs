//! Type erasure for the checks of actions: a [`Checker`] that wraps the checker of a protocol known only at run time.

use super::actor::ErasedActor;
use super::protocol::ErasedProtocol;
use super::values::{ErasedMessage, ErasedValue};
use crate::actions::{Checker, Checkers, Reply};
use crate::actor::{Actor, Leadership};
use crate::id::NodeId;
use crate::time::Time;
use std::hash::Hasher;

pub(super) fn erased_checkers<A: Actor>() -> Checkers<ErasedActor> {
    let erase = |(name, checker)| (name, Box::new(TypedChecker::<A>(checker)) as Box<dyn Checker<ErasedActor>>);
    Checkers(Checkers::<A>::declared().0.into_iter().map(erase).collect())
}

struct TypedChecker<A: Actor>(Box<dyn Checker<A>>);

impl<A: Actor> Checker<ErasedActor> for TypedChecker<A> {
    fn boxed_clone(&self) -> Box<dyn Checker<ErasedActor>> {
        Box::new(TypedChecker(self.0.boxed_clone()))
    }

    fn on_durable(&mut self, node: NodeId, records: &[ErasedValue]) {
        records.iter().for_each(|record| self.0.on_durable(node, std::slice::from_ref(record.get())));
    }

    fn on_restart(&mut self, node: NodeId, recovered_count: usize) {
        self.0.on_restart(node, recovered_count);
    }

    fn on_leadership(&mut self, now: Time, node: NodeId, change: Leadership) {
        self.0.on_leadership(now, node, change);
    }

    fn on_send(&mut self, now: Time, from: NodeId, to: NodeId) {
        self.0.on_send(now, from, to);
    }

    fn check_message(
        &mut self,
        protocol: &ErasedProtocol,
        from: NodeId,
        to: NodeId,
        message: &ErasedMessage,
    ) -> Result<(), String> {
        self.0.check_message(&protocol.typed::<A>().options, from, to, message.get())
    }

    fn check_reply(&self, protocol: &ErasedProtocol, reply: &Reply<'_, ErasedActor>) -> Result<(), String> {
        let Reply { from, operation, request, response, added_options, invoked_at } = *reply;
        let reply = Reply { from, operation, request: request.get(), response: response.get(), added_options, invoked_at };
        self.0.check_reply(&protocol.typed::<A>().options, &reply)
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) {
        self.0.hash_state(hasher);
    }
}
