//! The requests of clients, and the promise that an acknowledged addition is on disk.

use super::mass::Real;
use super::{AggregationNode, Options};
use quorate::objects::unsupported_message;
use quorate::prelude::*;
use quorate_engine::actions::Reply;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Request {
    Add(i64),
    Read,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Response {
    Done,
    Estimate(Real),
}

/// Estimates follow no sequential model, so the history only serves to show them.
pub(crate) struct Aggregate;

impl Object for Aggregate {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Model::Register;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { amount, .. } => Ok(Request::Add(amount)),
            ClientOperation::Read { .. } => Ok(Request::Read),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn is_in_history(request: &Request) -> bool {
        *request == Request::Read
    }

    fn to_history_call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(response: &Response, names: &mut ValueTable) -> Option<Answer> {
        let Response::Estimate(estimate) = response else { return Some(Answer::Done) };
        Some(Answer::Value(names.text(&format!("{estimate:?}"))))
    }
}

#[derive(Clone, Default)]
pub(super) struct DurableAdditions(ChunkSet<OpId>);

impl DurableState<AggregationNode> for DurableAdditions {
    fn add_record(&mut self, (operation, _): &(OpId, i64)) {
        self.0.insert(*operation);
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, AggregationNode>) -> PromiseResult {
        let Request::Add(amount) = reply.request else { return Ok(()) };
        require_durable(self.0.contains(&reply.operation), format_args!("the addition of {amount}"))
    }
}
