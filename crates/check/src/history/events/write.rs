//! Writes histories as events, for Jepsen, Elle, Knossos and Porcupine.

use super::order::order_events;
use super::shape::{Parts, parse_pattern};
use super::workloads::{Encoding, find_notation_by_native_name};
use crate::history::write::{answer_json, call_json, header, name};
use crate::history::{Answer, Call, FinalMarks, History, Init, Operation, Outcome, TimeUnit, Value};
use serde_json::{Value as Json, json};

/// The syntax in which events are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventFormat {
    /// Maps in EDN, as in `history.edn`.
    Edn,
    /// The same maps as JSON Lines.
    Json,
    /// Tab-separated lines, as in `history.txt`.
    Text,
    /// The same lines with a logger prefix, as in Jepsen's log file.
    Log,
}

/// A history as events.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Events {
    /// The contents of the file.
    pub text: String,
    /// Describes each piece of information that the events cannot represent.
    pub losses: Vec<String>,
}

/// Converts a history to events. Fails if no order of events can express the times of the operations.
pub fn events(history: &History, format: EventFormat) -> Result<Events, String> {
    events_with_marks(history, &FinalMarks::new(), format)
}

pub(in crate::history) fn events_with_marks(
    history: &History,
    marks: &FinalMarks,
    format: EventFormat,
) -> Result<Events, String> {
    let mut text = String::new();
    for (timed_event, position) in order_events(history)?.iter().zip(0..) {
        let operation = &history.operations[timed_event.operation];
        let (kind, name, value) = event_fields(history, operation, timed_event.is_completion);
        let has_accesses = matches!(operation.call, Call::Transaction(_) | Call::Send(_) | Call::Poll);
        // Starting below `ACCESS_DEPTH` keeps the strings of all other values from being written as keywords.
        let depth = if has_accesses { 0 } else { ACCESS_DEPTH + 1 };
        let (process, is_final) = (operation.process, marks.contains(&operation.id));
        let nanoseconds = match history.time {
            _ if timed_event.time == i64::MAX => None,
            TimeUnit::Unspecified => None,
            TimeUnit::Nanoseconds => Some(timed_event.time),
            TimeUnit::Picoseconds => Some(timed_event.time / 1000),
        };
        match format {
            EventFormat::Json => {
                let mut event = json!({ "index": position, "type": kind, "process": process, "f": name, "value": value });
                if let Some(nanoseconds) = nanoseconds {
                    event["time"] = nanoseconds.into();
                }
                if is_final {
                    event["final?"] = true.into();
                }
                text += &event.to_string();
            }
            EventFormat::Edn => {
                let time = nanoseconds.map_or(String::new(), |nanoseconds| format!(", :time {nanoseconds}"));
                text += &format!("{{:index {position}, :type :{kind}, :process {process}, :f :{name}, :value ");
                write_edn(&mut text, &value, depth);
                text += &format!("{time}{}}}", if is_final { ", :final? true" } else { "" });
            }
            EventFormat::Text | EventFormat::Log => {
                let prefix = if format == EventFormat::Log { "INFO  jepsen.util - " } else { "" };
                text += &format!("{prefix}{process}\t:{kind}\t:{name}\t");
                write_edn(&mut text, &value, depth);
            }
        }
        text.push('\n');
    }
    let mut losses = losses(history);
    if !marks.is_empty() && matches!(format, EventFormat::Text | EventFormat::Log) {
        losses.push(format!("which reads are final ({} in total) in this format; edn and json can", marks.len()));
    }
    Ok(Events { text, losses })
}

/// Returns the (type, operation name, value) of an operation's invocation, or of its completion if `is_completion`.
fn event_fields(history: &History, operation: &Operation, is_completion: bool) -> (&'static str, &'static str, Json) {
    let (names, model, call) = (&history.names, history.model, &operation.call);
    let name = name(model, call);
    let notation = find_notation_by_native_name(name, model);
    let (event_name, argument_encoding, answer_encoding) =
        notation.map_or((name, Encoding::Value, Encoding::Value), |notation| (notation.name, notation.argument, notation.answer));
    let mut parts =
        Parts { key: to_numeric_key(names.json(operation.key)), argument: call_json(names, model, call), answer: Json::Null };
    let argument = match argument_encoding {
        Encoding::Value | Encoding::ListOfAnswers | Encoding::FencingToken => parts.argument.clone(),
        Encoding::Constant(_) => Json::Null,
        Encoding::Pattern(pattern) => parts.fill(&parse_pattern(pattern)),
    };
    let (kind, value) = match (&operation.outcome, answer_encoding) {
        _ if !is_completion => ("invoke", argument),
        (Outcome::Unknown, _) => ("info", argument),
        (Outcome::Fail, _) => ("fail", argument),
        (Outcome::Ok(Answer::Flag(false)), _) if matches!(call, Call::Cas { .. }) => ("fail", argument),
        (Outcome::Ok(_), Encoding::Constant(_)) => ("ok", argument),
        (Outcome::Ok(answer), Encoding::Value | Encoding::ListOfAnswers | Encoding::FencingToken) => {
            ("ok", answer_json(names, model, call, answer))
        }
        (Outcome::Ok(answer), Encoding::Pattern(pattern)) => {
            parts.answer = answer_json(names, model, call, answer);
            ("ok", parts.fill(&parse_pattern(pattern)))
        }
    };
    let value = if matches!(call, Call::Transaction(_)) { with_numeric_keys(value) } else { value };
    let has_embedded_key = matches!(argument_encoding, Encoding::Pattern(pattern) if pattern.contains("$key"));
    let value = if operation.key == Value::NULL || has_embedded_key { value } else { json!([parts.key, value]) };
    (kind, event_name, value)
}

/// Converts a numeric string to a number, because Jepsen's keys are usually numbers.
fn to_numeric_key(key: Json) -> Json {
    let number = key.as_str().and_then(|text| text.parse::<i64>().ok().filter(|number| number.to_string() == text));
    number.map_or(key, Json::from)
}

/// Applies [`to_numeric_key`] to the key of each access of a transaction.
fn with_numeric_keys(mut accesses: Json) -> Json {
    for access in accesses.as_array_mut().into_iter().flatten() {
        access[1] = to_numeric_key(access[1].take());
    }
    accesses
}

/// The nesting depth of a transaction's accesses. A list at this depth begins with a keyword, such as `:r`.
const ACCESS_DEPTH: usize = 1;

/// Appends `json`, which is nested `depth` levels deep, as EDN.
fn write_edn(text: &mut String, json: &Json, depth: usize) {
    match json {
        Json::Null => text.push_str("nil"),
        Json::Array(values) => {
            text.push('[');
            for (index, value) in values.iter().enumerate() {
                if index > 0 {
                    text.push(' ');
                }
                match value {
                    Json::String(name) if depth == ACCESS_DEPTH && index == 0 => text.extend([":", name]),
                    _ => write_edn(text, value, depth + 1),
                }
            }
            text.push(']');
        }
        Json::Object(fields) => {
            text.push('{');
            for (index, (name, value)) in fields.iter().enumerate() {
                text.push_str(if index > 0 { ", " } else { "" });
                match to_numeric_key(name.as_str().into()) {
                    Json::String(name) if is_valid_keyword(&name) => text.extend([":", &name]),
                    key => write_edn(text, &key, depth + 1),
                }
                text.push(' ');
                write_edn(text, value, depth + 1);
            }
            text.push('}');
        }
        Json::Bool(_) | Json::Number(_) | Json::String(_) => text.push_str(&json.to_string()),
    }
}

fn is_valid_keyword(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
}

/// Lists the information in a history that events cannot represent. Each entry completes the sentence "events cannot express …".
fn losses(history: &History) -> Vec<String> {
    let mut losses = Vec::new();
    if history.init != Init::Default {
        let header: Json = serde_json::from_str(&header(history)).expect("the header is JSON");
        losses.push(format!("the initial value {}; pass it to the checker separately", header["init"]));
    }
    let count = |is_lost: fn(&Call, &Answer) -> bool| {
        let answers = history.operations.iter().filter_map(|operation| Some((&operation.call, operation.answer()?)));
        answers.filter(|(call, answer)| is_lost(call, answer)).count()
    };
    let failed_cas_count = count(|call, answer| matches!((call, answer), (Call::Cas { .. }, Answer::Flag(false))));
    if failed_cas_count > 0 {
        losses
            .push(format!("a compare-and-set that returned false ({failed_cas_count} in total); it becomes a failed operation"));
    }
    let change_count = count(|call, answer| matches!((call, answer), (Call::Add(_) | Call::Remove(_), Answer::Flag(_))));
    if change_count > 0 {
        losses.push(format!("whether an add or remove changed the set ({change_count} in total)"));
    }
    losses
}
