//! Takes a protocol's types from the requests of a run, and gives them back to its results. The compiler generates these functions
//! for each protocol, so each depends on as few types as it can.

use super::actor::ErasedActor;
use crate::base::erased_values::{ErasedFact, ErasedValue};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::setup::{PlannedOperation, Workload};
use crate::drivers::simulate::RunState;
use crate::protocol::actor::Actor;
use std::any::Any;
use std::rc::Rc;

/// An operation's request, and its response if the client got one.
pub(super) type Exchange<A> = (<A as Actor>::Request, Option<<A as Actor>::Response>);

impl ErasedValue {
    pub fn of_request<A: Actor>(request: A::Request) -> ErasedValue {
        ErasedValue::new(request)
    }
}

impl Workload<ErasedValue> {
    pub(super) fn erase<A: Actor>(workload: Workload<A::Request>) -> Workload<ErasedValue> {
        convert_requests(workload, ErasedValue::new)
    }

    /// # Panics
    /// If a request has another type than `R`.
    pub fn restore<R: Any + Clone>(self) -> Workload<R> {
        convert_requests(self, ErasedValue::into_inner)
    }
}

fn convert_requests<From: 'static, To: 'static>(workload: Workload<From>, convert: fn(From) -> To) -> Workload<To> {
    let Workload { planned, make } = workload;
    let convert_planned = |PlannedOperation { at, client, to, request, timeout }| PlannedOperation {
        at,
        client,
        to,
        request: convert(request),
        timeout,
    };
    Workload {
        planned: planned.into_iter().map(convert_planned).collect(),
        make: Rc::new(move |number, operation| convert(make(number, operation))),
    }
}

/// The requests and responses of a run on the shared engine.
pub struct ErasedAnswers(pub(super) Vec<Exchange<ErasedActor>>);

impl ErasedAnswers {
    /// # Panics
    /// If the run had other types.
    pub fn restore<Request: Any + Clone, Response: Any + Clone>(self) -> Vec<(Request, Option<Response>)> {
        self.0.into_iter().map(|(request, response)| (request.into_inner(), response.map(ErasedValue::into_inner))).collect()
    }
}

/// The [`RunState`] of a run on the shared engine.
pub struct ErasedState(pub(super) RunState<ErasedActor>);

impl ErasedState {
    /// # Panics
    /// If the run had another actor.
    pub fn restore<A: Actor>(self) -> RunState<A> {
        let RunState { replicas, answers, facts, depths, monitor } = self.0;
        RunState {
            replicas: restore_replicas(replicas),
            answers: ErasedAnswers(answers).restore(),
            facts: restore_facts(facts),
            depths,
            monitor: monitor.into_inner::<A>(),
        }
    }
}

fn restore_replicas<A: Actor>(erased: Vec<Option<ErasedActor>>) -> Vec<Option<A>> {
    // A loop compiles faster than `collect`, which could rarely reuse the memory of these small items.
    let mut replicas = Vec::with_capacity(erased.len());
    for replica in erased {
        replicas.push(replica.map(ErasedActor::into_inner));
    }
    replicas
}

fn restore_facts<F: Any + Clone>(erased: Vec<(Time, NodeId, ErasedFact)>) -> Vec<(Time, NodeId, F)> {
    erased.into_iter().map(|(at, node, fact)| (at, node, fact.into_inner())).collect()
}
