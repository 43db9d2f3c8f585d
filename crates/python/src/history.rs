//! The requests and answers of a run as JSON, which the scenario's expressions read.

use crate::objects::{Request, Response};
use crate::value::Value;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_harness::objects::{broadcast, register, set};
use quorate_harness::{machine, problems};
use quorate_program::own::history::{Exchange, history_entries};
use serde_json::{Value as Json, json};

pub(crate) fn entries(calls: &[(Request, Option<Response>)], outcome: &Outcome) -> Vec<Json> {
    history_entries(outcome, |operation| {
        let (request, response) = &calls[operation.index()];
        let (kind, request) = match (request, request.to_python(operation)) {
            (Request::Own(own), _) => (own.kind().to_string(), Json::clone(&own.body)),
            (_, record @ Value::Record(shape, _)) => (type_name(shape.name), to_json(&record)),
            _ => unreachable!("a request is a dataclass"),
        };
        let has_succeeded = match outcome.operations[operation.index()].status {
            OperationStatus::Ok => response.as_ref().map(Response::is_success),
            OperationStatus::Refused => Some(false),
            _ => None,
        };
        let reply = response.as_ref().map(answer).unwrap_or_default();
        Exchange { kind, node: outcome.responder(operation).to_string(), has_succeeded, request, reply }
    })
}

/// `CompareAndSet` becomes `compare_and_set`.
fn type_name(class: &str) -> String {
    let mut name = String::new();
    for letter in class.chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

fn answer(response: &Response) -> Json {
    use machine::Response as Machine;
    match response {
        Response::Register(register::Response::Value(value)) | Response::KeyValue(Machine::Value(value)) => json!(value),
        Response::KeyValue(Machine::Swapped) | Response::Locks(Machine::Done) => json!(true),
        Response::KeyValue(Machine::Held(_)) | Response::Locks(Machine::NotHeld) => json!(false),
        Response::KeyValue(Machine::Values(values)) => json!(values),
        Response::Lists(Machine::List(items)) | Response::Broadcast(broadcast::Response::Delivered(items)) => json!(items),
        Response::Lists(Machine::Lists(lists)) => json!(lists),
        Response::Counter(Machine::Count(sum)) => json!(sum),
        Response::Set(set::Response::Contains(is_member)) => json!(is_member),
        Response::Locks(Machine::Granted(number)) | Response::Consensus(problems::Response::Chosen(number)) => json!(number),
        Response::Own(content) => to_json(content.value()),
        _ => Json::Null,
    }
}

/// What JSON lacks becomes its text.
fn to_json(value: &Value) -> Json {
    let text = |value: &Value| value.as_text().unwrap_or_else(|| format!("{value:?}"));
    match value {
        Value::None => Json::Null,
        Value::Bool(flag) => json!(flag),
        Value::Int(number) => json!(number),
        Value::Float(bits) if f64::from_bits(*bits).is_finite() => json!(f64::from_bits(*bits)),
        Value::Items(_, items) => items.iter().map(to_json).collect(),
        Value::Dict(entries) => entries.iter().map(|(key, item)| (text(key), to_json(item))).collect(),
        Value::Record(shape, fields) if !shape.fields.is_empty() => {
            shape.fields.iter().copied().zip(fields.iter().map(to_json)).collect()
        }
        other => json!(text(other)),
    }
}
