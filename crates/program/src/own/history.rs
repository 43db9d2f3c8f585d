//! The requests and replies of a run as JSON, which the scenario's own checks read.

use super::operations::can_be_listed;
use crate::judge::Run;
use crate::workloads::Response;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::SECOND;
use quorate_engine::{OpId, Time};
use serde_json::{Value, json};

pub(super) const OK: &str = "ok";
pub(super) const FAILED: &str = "failed";
pub(super) const UNKNOWN: &str = "unknown";

/// The parts of an entry that depend on the kind of node.
pub struct Exchange {
    pub kind: String,
    pub node: String,
    /// `None` if the outcome is unknown.
    pub has_succeeded: Option<bool>,
    pub request: Value,
    pub reply: Value,
}

/// One object for each operation that a client has started, in the order of their starts.
pub fn history_entries(run: &Outcome, exchange_of: impl Fn(OpId) -> Exchange) -> Vec<Value> {
    let seconds = |time: Time| time.0 as f64 / SECOND as f64;
    let outcomes = &run.operations;
    let mut ids: Vec<usize> = (0..outcomes.len()).filter(|id| outcomes[*id].invoked().is_some()).collect();
    ids.sort_by_key(|id| (outcomes[*id].invoked(), *id));
    let entry = |id: usize| {
        let (outcome, exchange) = (&outcomes[id], exchange_of(OpId(id as u32)));
        json!({
            "id": id,
            "type": exchange.kind,
            "client": format!("c{}", outcome.client),
            "node": exchange.node,
            "start": outcome.invoked().map(seconds),
            "end": exchange.has_succeeded.and(outcome.completed()).map(seconds),
            "outcome": exchange.has_succeeded.map_or(UNKNOWN, |has_succeeded| if has_succeeded { OK } else { FAILED }),
            "request": exchange.request,
            "reply": exchange.reply,
        })
    };
    ids.into_iter().map(entry).collect()
}

pub(super) fn entries(run: &Run<'_>) -> Vec<Value> {
    history_entries(run.outcome, |operation| {
        let (outcome, (request, response)) = (&run.outcome.operations[operation.index()], &run.calls[operation.index()]);
        let has_succeeded = match (outcome.status, response) {
            (OperationStatus::Refused, _) | (OperationStatus::Ok, Some(Response::Mismatch)) => Some(false),
            (OperationStatus::Ok, Some(response)) if *response != Response::Indefinite => Some(true),
            _ => None,
        };
        let reply = match response {
            Some(Response::Body(body)) if has_succeeded == Some(true) => Some(body),
            _ => run.state.clients.errors.get(&operation).filter(|_| outcome.completed().is_some() || has_succeeded.is_none()),
        };
        Exchange {
            kind: request.operation_name().to_string(),
            node: run.options.node_names[run.outcome.responder(operation).index()].clone(),
            has_succeeded,
            request: request.body.clone(),
            reply: reply.map(|body| reply_fields(body)).unwrap_or_default(),
        }
    })
}

/// A reply without the numbers of messages. Null if it has a number that no float can hold.
pub(super) fn reply_fields(body: &str) -> Value {
    let mut reply: Value = serde_json::from_str(body).unwrap_or_default();
    reply.as_object_mut().into_iter().for_each(|fields| fields.retain(|key, _| key != "msg_id" && key != "in_reply_to"));
    reply
}

/// The body of each request by its number, with which a schedule can spell it out. Null where the workload has to build it.
pub(super) fn listed_bodies(run: &Run<'_>, has_planned: bool) -> Value {
    let workload = run.options.workload;
    // The keys of planned requests to `lin-kv` follow from the writes that the workload has built.
    let lists_built_in = can_be_listed(workload) && (workload != "lin-kv" || !has_planned);
    let bodies = run.calls.iter().map(|(request, _)| if request.is_own || lists_built_in { &request.body } else { &Value::Null });
    bodies.cloned().collect()
}
