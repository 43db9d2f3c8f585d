//! The result of a simulation: the protocol-independent [`Outcome`] plus the protocol-specific state.

use crate::base::id::{NodeId, OpId};
use crate::base::operation_status::OperationStatus;
use crate::base::time::Time;
use crate::measure::outcome::{OperationOutcome, Outcome};
use crate::protocol::actor::Actor;

/// A finished run of protocol `A`.
pub struct Run<A: Actor> {
    /// The part of the result that is the same for every protocol.
    pub outcome: Outcome,
    /// The final state of each replica; `None` if the replica is down.
    pub replicas: Vec<Option<A>>,
    /// Indexed by `OpId`: each client request, and its response if one arrived. See [`Run::history`].
    pub answers: Vec<(A::Request, Option<A::Response>)>,
    /// The facts (such as "elected") that actors reported, in order. Includes only the facts retained for reports.
    pub facts: Vec<(Time, NodeId, A::Fact)>,
    /// The causal depth of each fact: the length of the chain of messages since an operation began or a timer fired.
    pub depths: Vec<u16>,
    /// The final state of the invariant monitor. The monitor saw every fact, including those missing from `facts`.
    pub monitor: A::Monitor,
}

/// The fields of a [`Run`] that have the protocol's types.
pub struct RunState<A: Actor> {
    pub replicas: Vec<Option<A>>,
    pub answers: Vec<(A::Request, Option<A::Response>)>,
    pub facts: Vec<(Time, NodeId, A::Fact)>,
    pub depths: Vec<u16>,
    pub monitor: A::Monitor,
}

/// An operation as its client observed it; the input of history checkers.
pub struct HistoryEntry<'a, A: Actor> {
    pub operation: OpId,
    /// The client's id. An open-loop client may have several operations in flight.
    pub client: u32,
    pub request: &'a A::Request,
    /// The response. `None` unless the status is [`OperationStatus::Ok`].
    pub answer: Option<&'a A::Response>,
    pub invoked: Time,
    /// When the client learned the result. If `None`, the operation may take effect at any time after `invoked`, or never.
    pub returned: Option<Time>,
    pub status: OperationStatus,
}

impl<A: Actor> Run<A> {
    pub(crate) fn join(outcome: Outcome, state: RunState<A>) -> Run<A> {
        let RunState { replicas, answers, facts, depths, monitor } = state;
        Run { outcome, replicas, answers, facts, depths, monitor }
    }

    pub fn split(self) -> (Outcome, RunState<A>) {
        let Run { outcome, replicas, answers, facts, depths, monitor } = self;
        (outcome, RunState { replicas, answers, facts, depths, monitor })
    }

    /// The operations that were sent, ordered by [`OpId`].
    pub fn history(&self) -> impl Iterator<Item = HistoryEntry<'_, A>> {
        history::<A>(&self.outcome.operations, &self.answers)
    }
}

/// Like [`Run::history`], for callers that hold the outcomes and the exchanges separately.
pub fn history<'a, A: Actor>(
    operations: &'a [OperationOutcome],
    exchanges: &'a [(A::Request, Option<A::Response>)],
) -> impl Iterator<Item = HistoryEntry<'a, A>> {
    (0..).zip(operations).zip(exchanges).filter_map(|((number, outcome), (request, response))| {
        Some(HistoryEntry {
            operation: OpId(number),
            client: outcome.client,
            request,
            answer: response.as_ref(),
            invoked: outcome.invoked()?,
            returned: outcome.completed(),
            status: outcome.status,
        })
    })
}
