//! The operations of a run as their clients saw them, for checks that also need to know which replica answered.

use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;

/// An operation that was sent and not refused.
#[derive(Clone, Copy)]
pub(crate) struct ClientCall<'a> {
    pub(crate) request: &'a Request,
    pub(crate) response: Option<&'a Response>,
    pub(crate) invoked: Time,
    /// [`Time::NEVER`] without a response.
    pub(crate) completed: Time,
    /// The replica that was asked, or `None` if the client made several attempts.
    pub(crate) replica: Option<NodeId>,
}

impl<'a> ClientCall<'a> {
    pub(crate) fn list(calls: &'a [(Request, Option<Response>)], run: &Outcome) -> Vec<ClientCall<'a>> {
        let possible =
            calls.iter().zip(&run.operations).zip(0..).filter(|((_, outcome), _)| outcome.status != OperationStatus::Refused);
        let calls = possible.filter_map(|(((request, response), outcome), id)| {
            Some(ClientCall {
                request,
                response: response.as_ref(),
                invoked: outcome.invoked()?,
                completed: outcome.completed().unwrap_or(Time::NEVER),
                replica: (outcome.attempts == 1).then(|| run.responder(OpId(id))),
            })
        });
        calls.collect()
    }

    /// The key and the result of an answered read of a counter.
    pub(crate) fn sum_read(&self) -> Option<(u32, i64)> {
        let (Request::Read(key), Some(Response::Count(sum))) = (self.request, self.response) else { return None };
        Some((*key, *sum))
    }

    pub(crate) fn latency_sec(&self) -> Option<f64> {
        self.response.map(|_| Time(self.completed.since(self.invoked)).seconds())
    }
}
