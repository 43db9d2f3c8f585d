//! Writes histories in the native format `quorate/1`: JSON Lines with a header line followed by one operation per line.

use super::{
    Access, Act, Answer, Call, FinalMarks, History, Init, Message, Model, Operation, Outcome, ReadResult, Scalar, TimeUnit,
    Value, ValueTable,
};
use serde_json::{Map, Value as Json, json};

/// Formats the header line, without a line break.
pub fn header(history: &History) -> String {
    let names = &history.names;
    let init = match &history.init {
        Init::Default => Json::Null,
        Init::Value(value) => names.json(*value),
        Init::Keyed(pairs) => pairs.iter().map(|(key, value)| (key_text(names, *key), names.json(*value))).collect(),
        Init::Values(values) => list_json(names, values),
        Init::Number(number) => (*number).into(),
        Init::Held(held) => (*held).into(),
    };
    let mut header = json!({
        "history": "quorate/1",
        "model": history.model.name(),
        "init": init,
        "source": history.source,
        "ops": history.operations.len(),
    });
    match history.time {
        TimeUnit::Unspecified => {}
        TimeUnit::Nanoseconds => header["time"] = "ns".into(),
        TimeUnit::Picoseconds => header["time"] = "ps".into(),
    }
    header.to_string()
}

/// Formats the line of one operation, without a line break.
pub fn operation(history: &History, operation: &Operation) -> String {
    operation_json(history, operation).to_string()
}

fn operation_json(history: &History, operation: &Operation) -> Json {
    let (names, model) = (&history.names, history.model);
    let mut line = Map::new();
    line.insert("id".into(), operation.id.into());
    line.insert("process".into(), operation.process.into());
    line.insert("op".into(), name(model, &operation.call).into());
    if operation.key != Value::NULL {
        line.insert("key".into(), names.json(operation.key));
    }
    line.insert("value".into(), call_json(names, model, &operation.call));
    let result = operation.answer().map_or(Json::Null, |answer| answer_json(names, model, &operation.call, answer));
    line.insert("result".into(), result);
    let status = match operation.outcome {
        Outcome::Ok(_) => "ok",
        Outcome::Fail => "fail",
        Outcome::Unknown => "unknown",
    };
    line.insert("status".into(), status.into());
    line.insert("invoke".into(), operation.invoke.into());
    line.insert("return".into(), operation.response.into());
    Json::Object(line)
}

/// Formats the whole history.
pub fn text(history: &History) -> String {
    text_with_marks(history, &FinalMarks::new())
}

pub(super) fn text_with_marks(history: &History, marks: &FinalMarks) -> String {
    let mut text = header(history) + "\n";
    for operation in &history.operations {
        let mut line = operation_json(history, operation);
        if marks.contains(&operation.id) {
            line["final"] = true.into();
        }
        text += &line.to_string();
        text.push('\n');
    }
    text
}

/// The name of an operation in files.
pub fn name(model: Model, call: &Call) -> &'static str {
    match (call, model) {
        (Call::Read, Model::Kv) => "get",
        (Call::Read, _) => "read",
        (Call::Write(_), Model::Kv) => "put",
        (Call::Write(_), _) => "write",
        (Call::Cas { .. }, _) => "cas",
        (Call::Append(_), _) => "append",
        (Call::Acquire, _) => "acquire",
        (Call::Release, _) => "release",
        (Call::Insert(_), Model::Stack) => "push",
        (Call::Insert(_), _) => "enqueue",
        (Call::Take, Model::Stack) => "pop",
        (Call::Take, _) => "dequeue",
        (Call::Add(_), Model::Broadcast) => "broadcast",
        (Call::Add(_) | Call::Increment(_), _) => "add",
        (Call::Remove(_), _) => "remove",
        (Call::Contains(_), _) => "contains",
        (Call::Generate, _) => "generate",
        (Call::Transfer { .. }, _) => "transfer",
        (Call::Send(_), _) => "send",
        (Call::Poll, _) => "poll",
        (Call::Assign(_), _) => "assign",
        (Call::Subscribe(_), _) => "subscribe",
        (Call::Echo(_), _) => "echo",
        (Call::Transaction(_), _) => "txn",
    }
}

/// Encodes the `value` field of an operation.
pub(super) fn call_json(names: &ValueTable, model: Model, call: &Call) -> Json {
    match call {
        Call::Read | Call::Acquire | Call::Release | Call::Take | Call::Generate | Call::Poll => Json::Null,
        Call::Write(value)
        | Call::Send(value)
        | Call::Append(value)
        | Call::Insert(value)
        | Call::Add(value)
        | Call::Remove(value)
        | Call::Contains(value)
        | Call::Echo(value) => names.json(*value),
        Call::Cas { expected, new } => Json::Array(vec![names.json(*expected), names.json(*new)]),
        Call::Increment(amount) => (*amount).into(),
        Call::Transfer { from, to, amount } => json!([names.json(*from), names.json(*to), amount]),
        Call::Assign(keys) | Call::Subscribe(keys) => list_json(names, keys),
        Call::Transaction(accesses) => accesses_json(names, model, accesses, &[]),
    }
}

/// Encodes the `result` field of an operation.
pub(super) fn answer_json(names: &ValueTable, model: Model, call: &Call, answer: &Answer) -> Json {
    match (answer, call) {
        (Answer::Done, _) => Json::Null,
        (Answer::Value(value), _) => names.json(*value),
        (Answer::Flag(flag), _) => (*flag).into(),
        (Answer::Number(number), _) => (*number).into(),
        (Answer::Balances(balances), _) => {
            balances.iter().map(|(account, balance)| (key_text(names, *account), Json::from(*balance))).collect()
        }
        (Answer::Messages(messages), _) => messages_json(names, messages),
        (Answer::Values(values), _) => list_json(names, values),
        (Answer::Found(results), Call::Transaction(accesses)) => accesses_json(names, model, accesses, results),
        (Answer::Found(_), _) => unreachable!("only transactions have several results"),
    }
}

/// The polled messages of each log, as `{key: [[offset, value], …]}`.
fn messages_json(names: &ValueTable, messages: &[Message]) -> Json {
    let mut logs: Map<String, Json> = Map::new();
    for message in messages {
        let log = logs.entry(key_text(names, message.key)).or_insert_with(|| Json::Array(Vec::new()));
        log.as_array_mut().expect("each log is a JSON array").push(json!([message.offset, names.json(message.value)]));
    }
    logs.into()
}

/// Formats a key as the name of a JSON field.
fn key_text(names: &ValueTable, key: Value) -> String {
    match names.scalar(key) {
        Scalar::Text(text) => text.to_string(),
        _ => names.describe(key),
    }
}

/// The accesses of a transaction. Reads without a result get `null`, as in a request.
fn accesses_json(names: &ValueTable, model: Model, accesses: &[Access], results: &[ReadResult]) -> Json {
    let mut results = results.iter();
    let access_json = |access: &Access| {
        let (function, value) = match access.act {
            Act::Write(value) => (write_access_name(model), names.json(value)),
            Act::Read => match results.next() {
                Some(ReadResult::Value(value)) => ("r", names.json(*value)),
                Some(ReadResult::List(values)) => ("r", list_json(names, values)),
                None => ("r", Json::Null),
            },
        };
        json!([function, names.json(access.key), value])
    };
    accesses.iter().map(access_json).collect()
}

/// The name of a write access in this model's transactions.
pub(super) fn write_access_name(model: Model) -> &'static str {
    if model == Model::ListAppend { "append" } else { "w" }
}

fn list_json(names: &ValueTable, values: &[Value]) -> Json {
    values.iter().map(|value| names.json(*value)).collect()
}
