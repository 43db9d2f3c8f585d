//! Type erasure for the checks of actions: a [`Checker`] that wraps the checker of a protocol known only at run time.

use super::actor::ErasedActor;
use super::protocol::ErasedProtocol;
use crate::base::erased_values::{ErasedMessage, ErasedValue};
use crate::base::fact::Leadership;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::timers::Timer;
use crate::protocol::actions::{Audit, Checker, Checkers, Constructor, CostEvent, CostModel, Input, Invariant, Reply, Step};
use crate::protocol::actor::Actor;
use crate::protocol::rules::action_checks;
use std::hash::Hasher;

pub(super) fn erased_checkers<A: Actor>() -> Checkers<ErasedActor> {
    let mut checkers = Checkers { shared: Vec::new(), invariants: Vec::new() };
    for check in action_checks::<A>() {
        match check.constructor {
            Constructor::Checker(new) => checkers.shared.push((check.name(), Box::new(TypedChecker(new())))),
            Constructor::Invariant(new) => checkers.invariants.push((check.name(), Box::new(TypedInvariant(new())))),
        }
    }
    checkers
}

fn typed_reply<'a, A: Actor>(reply: &Reply<'a, ErasedActor>) -> Reply<'a, A> {
    let Reply { from, operation, request, response, run, invoked_at } = *reply;
    Reply { from, operation, request: request.get(), response: response.get(), run, invoked_at }
}

fn typed_step<'a, A: Actor>(step: &Step<'a, ErasedActor>) -> Step<'a, A> {
    let Step { at, node, nodes, options, run, byzantine } = *step;
    Step { at, node, nodes, options: &options.typed::<A>().options, run, byzantine }
}

struct TypedInvariant<A: Actor>(Box<dyn Invariant<A>>);

impl<A: Actor> Invariant<ErasedActor> for TypedInvariant<A> {
    fn note(&mut self, step: &Step<'_, ErasedActor>, input: &Input<'_, ErasedActor>) {
        let input = match *input {
            Input::Message(from, message) => Input::Message(from, message.get()),
            Input::Request(operation, request) => Input::Request(operation, request.get()),
            Input::Durable(record) => Input::Durable(record.get()),
            Input::Restart { has_lost_records } => Input::Restart { has_lost_records },
        };
        self.0.note(&typed_step(step), &input);
    }

    fn check_message(&mut self, step: &Step<'_, ErasedActor>, to: NodeId, message: &ErasedMessage) -> Result<(), String> {
        self.0.check_message(&typed_step(step), to, message.get())
    }

    fn check_reply(&mut self, step: &Step<'_, ErasedActor>, reply: &Reply<'_, ErasedActor>) -> Result<(), String> {
        self.0.check_reply(&typed_step(step), &typed_reply(reply))
    }

    fn check_fact(&mut self, step: &Step<'_, ErasedActor>, fact: &<ErasedActor as Actor>::Fact) -> Result<(), String> {
        self.0.check_fact(&typed_step(step), fact.get())
    }

    fn check_record(&mut self, step: &Step<'_, ErasedActor>, record: &ErasedValue) -> Result<(), String> {
        self.0.check_record(&typed_step(step), record.get())
    }
}

pub(super) struct TypedCostModel<A: Actor>(pub(super) Box<dyn CostModel<A>>);

impl<A: Actor> CostModel<ErasedActor> for TypedCostModel<A> {
    fn observe(&mut self, step: &Step<'_, ErasedActor>, event: CostEvent<'_, ErasedActor>, audit: &mut Audit) {
        let event = match event {
            CostEvent::Received(from, message) => CostEvent::Received(from, message.get()),
            CostEvent::Request(operation, request) => CostEvent::Request(operation, request.get()),
            CostEvent::Timer(timer) => CostEvent::Timer(A::Timer::from_index(timer.0)),
            CostEvent::Durable(record) => CostEvent::Durable(record.get()),
            CostEvent::Synced => CostEvent::Synced,
            CostEvent::Restart => CostEvent::Restart,
            CostEvent::Sent(to, message) => CostEvent::Sent(to, message.get()),
            CostEvent::Replied(operation, response) => CostEvent::Replied(operation, response.get()),
            CostEvent::Appended(record) => CostEvent::Appended(record.get()),
            CostEvent::Sync => CostEvent::Sync,
            CostEvent::Fact(fact) => CostEvent::Fact(fact.get()),
            CostEvent::TimerSet(timer, delay) => CostEvent::TimerSet(A::Timer::from_index(timer.0), delay),
            CostEvent::End => CostEvent::End,
        };
        self.0.observe(&typed_step(step), event, audit);
    }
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

    fn check_message(
        &mut self,
        protocol: &ErasedProtocol,
        now: Time,
        from: NodeId,
        to: NodeId,
        message: &ErasedMessage,
    ) -> Result<(), String> {
        self.0.check_message(&protocol.typed::<A>().options, now, from, to, message.get())
    }

    fn check_reply(&self, protocol: &ErasedProtocol, reply: &Reply<'_, ErasedActor>) -> Result<(), String> {
        self.0.check_reply(&protocol.typed::<A>().options, &typed_reply(reply))
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) {
        self.0.hash_state(hasher);
    }
}
