//! Reads the native history format, `quorate/1`: JSON Lines with a header line followed by one operation per line. The caller
//! feeds the lines one by one, so the file need not fit into memory. Errors give the line, the column, and what to write instead.

mod errors;
mod ids;
mod scalars;
mod value_kind;
mod values;
mod whole_number;

use super::{FinalMarks, History, Model, Operation, Outcome, Recording, TimeUnit, Value, ValueTable};
use crate::wording::list_alternatives;
pub(super) use errors::{LineError, Result, error_at, shorten};
pub use errors::{Malformed, ReadError};
use errors::{error_in_field, json_error};
use ids::IdSet;
use quorate_collections::ChunkMap;
pub(super) use scalars::check_value_size;
use serde::Deserialize;
use serde::de::{Deserializer, Error, IgnoredAny};
use serde_json::value::RawValue;
pub(super) use value_kind::ValueKind;
pub(super) use values::{ValueReader, ValueSource};
pub(super) use whole_number::parse_whole_number_json;
use whole_number::{whole_number, whole_number_or_null};

/// The longest accepted line, in bytes.
pub const LINE_MAX: usize = 64 << 20;

/// Reads a history line by line.
pub struct Reader {
    /// `None` until the header has been read.
    history: Option<History>,
    /// The model to use instead of the one in the header.
    model_override: Option<Model>,
    /// The initial value to use instead of the one in the header, as JSON.
    init_override: Option<String>,
    /// The number of operations according to the header.
    declared_count: Option<i64>,
    line_number: u64,
    /// The line number at which the current run of blank lines began, if any.
    first_blank_line: Option<u64>,
    operation_bytes: u64,
    bytes_max: u64,
    ids: IdSet,
    /// The latest operation of each process.
    last_operations: ChunkMap<i64, LastOperation>,
    last_invoke_time: i64,
    value_kind: ValueKind,
    final_marks: FinalMarks,
}

struct LastOperation {
    line: u64,
    /// `None` if the outcome is unknown.
    response: Option<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "header fields are declared only to require that they are null")]
struct OperationLine<'a> {
    #[serde(deserialize_with = "whole_number")]
    id: i64,
    #[serde(deserialize_with = "whole_number")]
    process: i64,
    #[serde(borrow)]
    op: &'a RawValue,
    #[serde(borrow, default)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: &'a RawValue,
    #[serde(borrow)]
    result: &'a RawValue,
    #[serde(borrow)]
    status: &'a RawValue,
    #[serde(deserialize_with = "whole_number")]
    invoke: i64,
    #[serde(rename = "return", deserialize_with = "whole_number_or_null")]
    response: Option<i64>,
    #[serde(borrow, default, rename = "final")]
    is_final: Option<&'a RawValue>,
    #[serde(default, deserialize_with = "null_in_operation")]
    history: (),
    #[serde(default, deserialize_with = "null_in_operation")]
    model: (),
    #[serde(default, deserialize_with = "null_in_operation")]
    init: (),
    #[serde(default, deserialize_with = "null_in_operation")]
    source: (),
    #[serde(default, deserialize_with = "null_in_operation")]
    ops: (),
    #[serde(default, deserialize_with = "null_in_operation")]
    time: (),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "operation fields are declared only to require that they are null")]
struct Header<'a> {
    #[serde(borrow)]
    history: &'a RawValue,
    #[serde(borrow)]
    model: &'a RawValue,
    #[serde(borrow)]
    init: &'a RawValue,
    #[serde(default)]
    source: Option<String>,
    #[serde(default, deserialize_with = "whole_number_or_null")]
    ops: Option<i64>,
    #[serde(borrow, default)]
    time: Option<&'a RawValue>,
    #[serde(default, deserialize_with = "null_in_header")]
    id: (),
    #[serde(default, deserialize_with = "null_in_header")]
    process: (),
    #[serde(default, deserialize_with = "null_in_header")]
    op: (),
    #[serde(default, deserialize_with = "null_in_header")]
    key: (),
    #[serde(default, deserialize_with = "null_in_header")]
    value: (),
    #[serde(default, deserialize_with = "null_in_header")]
    result: (),
    #[serde(default, deserialize_with = "null_in_header")]
    status: (),
    #[serde(default, deserialize_with = "null_in_header")]
    invoke: (),
    #[serde(default, rename = "return", deserialize_with = "null_in_header")]
    response: (),
    #[serde(default, rename = "final", deserialize_with = "null_in_header")]
    is_final: (),
}

/// Deserializes an operation field that appears in the header, where it must be `null`. Such fields are tolerated because tools
/// like pandas treat the file as one table and give all lines the same fields.
fn null_in_header<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<(), D::Error> {
    only_null(deserializer, "only operations have this field")
}

/// Deserializes a header field that appears in an operation, where it must be `null`.
fn null_in_operation<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<(), D::Error> {
    only_null(deserializer, "only the header has this field")
}

fn only_null<'de, D: Deserializer<'de>>(deserializer: D, message: &str) -> std::result::Result<(), D::Error> {
    match Option::<IgnoredAny>::deserialize(deserializer)? {
        None => Ok(()),
        Some(_) => Err(D::Error::custom(message)),
    }
}

impl Reader {
    /// Creates a reader that uses at most `bytes_max` bytes of memory. `model` overrides the one in the header.
    pub fn new(model: Option<Model>, bytes_max: u64) -> Reader {
        Reader {
            history: None,
            model_override: model,
            init_override: None,
            declared_count: None,
            line_number: 0,
            first_blank_line: None,
            operation_bytes: 0,
            bytes_max,
            ids: IdSet::default(),
            last_operations: ChunkMap::new(),
            last_invoke_time: i64::MIN,
            value_kind: ValueKind::default(),
            final_marks: FinalMarks::new(),
        }
    }

    /// Sets an initial value, as JSON, that overrides the one in the header.
    #[must_use]
    pub fn with_init(self, init: Option<String>) -> Reader {
        Reader { init_override: init, ..self }
    }

    /// The number of lines read so far.
    pub fn line_count(&self) -> u64 {
        self.line_number
    }

    /// Reads the next line, with or without its line break.
    pub fn line(&mut self, line: &[u8]) -> std::result::Result<(), ReadError> {
        self.line_number += 1;
        // Many tools end a file with blank lines. A blank line between operations, however, suggests a missing operation.
        if line.len() <= LINE_MAX && line.trim_ascii().is_empty() {
            self.first_blank_line.get_or_insert(self.line_number);
            return Ok(());
        }
        if let Some(blank_line) = self.first_blank_line {
            let message = "the line is empty; write one operation per line".to_string();
            return Err(ReadError::Malformed(Malformed { line: blank_line, column: 1, message }));
        }
        self.read_line(line).map_err(|LineError { column, message }| {
            ReadError::Malformed(Malformed { line: self.line_number, column, message })
        })?;
        let Some(history) = &self.history else { return Ok(()) };
        let bytes = self.operation_bytes + history.names.bytes() + self.ids.bytes();
        if bytes > self.bytes_max {
            return Err(ReadError::Memory { operations: history.operations.len(), bytes: self.bytes_max });
        }
        Ok(())
    }

    /// Returns the history after the last line.
    pub fn finish(self) -> std::result::Result<History, Malformed> {
        let error_at_end = |message: String| Malformed { line: self.line_number.max(1), column: 1, message };
        let Some(history) = self.history else {
            return Err(error_at_end(format!("the file is empty; the first line must be a header such as {HEADER_EXAMPLE}")));
        };
        let count = history.operations.len() as i64;
        match self.declared_count {
            Some(declared) if declared != count => Err(error_at_end(format!(
                "\"ops\" in the header is {declared}, but the number of operations is {count}; the file is truncated, \
                 or several files were concatenated"
            ))),
            _ => Ok(history),
        }
    }

    /// Like [`Reader::finish`], with the marks of the final reads.
    pub(super) fn finish_recording(mut self) -> std::result::Result<Recording, Malformed> {
        let final_marks = std::mem::take(&mut self.final_marks);
        self.finish().map(|history| Recording::new(history, final_marks))
    }

    fn read_line(&mut self, line: &[u8]) -> Result<()> {
        if line.len() > LINE_MAX {
            return Err(LineError { column: LINE_MAX, message: format!("the line is longer than {LINE_MAX} bytes") });
        }
        let has_line_break = line.last() == Some(&b'\n');
        let line = std::str::from_utf8(line)
            .map_err(|error| LineError { column: error.valid_up_to() + 1, message: "invalid UTF-8".to_string() })?;
        let line = line.trim_end_matches(['\n', '\r']);
        // Some editors begin a file with a byte order mark.
        let line = if self.line_number == 1 { line.trim_start_matches('\u{feff}') } else { line };
        if let Some(first_char) = line.trim_start().chars().next().filter(|first| *first != '{') {
            let message = match &self.history {
                None => format!(
                    "the line begins with {first_char:?}; a history must begin with a header such as {HEADER_EXAMPLE}, or with a \
                     Jepsen event such as {EVENT_EXAMPLE}"
                ),
                Some(_) => format!("the line begins with {first_char:?}; each line must be one JSON object, {{…}}"),
            };
            return Err(error_at(line, line, message));
        }
        let result = match self.history.take() {
            None => self.read_header(line),
            Some(mut history) => {
                let operation = self.read_operation(line, &mut history);
                let result = operation.map(|operation| {
                    self.operation_bytes += operation.bytes();
                    history.operations.push(operation);
                });
                self.history = Some(history);
                result
            }
        };
        result.map_err(|error| match !has_line_break && error.column >= line.len() {
            true => LineError { message: format!("{}; the file ends in the middle of this line", error.message), ..error },
            false => error,
        })
    }

    fn read_header(&mut self, line: &str) -> Result<()> {
        let header: Header<'_> = serde_json::from_str(line).map_err(|error| {
            let error = json_error(line, line, &error);
            let message = format!("{}; the first line must be a header such as {HEADER_EXAMPLE}", error.message);
            LineError { message, ..error }
        })?;
        let format = header.history.get();
        // Parse the string instead of comparing the raw JSON, because some tools escape slashes.
        if !serde_json::from_str::<String>(format).is_ok_and(|name| name == "quorate/1") {
            return Err(error_at(line, format, format!("\"history\" is {format}; it must be \"quorate/1\"")));
        }
        let model = match self.model_override {
            Some(model) => model,
            None => parse_model(line, header.model.get())?,
        };
        let time = match header.time.map(RawValue::get) {
            None | Some("null") => TimeUnit::Unspecified,
            Some("\"ns\"") => TimeUnit::Nanoseconds,
            Some("\"ps\"") => TimeUnit::Picoseconds,
            Some(unit) => {
                let message = format!("\"time\" is {unit}; it must be \"ns\" or \"ps\", or be omitted");
                return Err(error_at(line, unit, message));
            }
        };
        let mut names = ValueTable::default();
        let init = match self.init_override.take() {
            Some(init) => self.value_reader(&init, &mut names).read_init(model, &init),
            None => self.value_reader(line, &mut names).read_init(model, header.init.get()),
        }?;
        self.declared_count = header.ops;
        let source = header.source.unwrap_or_default();
        self.history = Some(History { model, init, source, time, operations: Vec::new(), names });
        Ok(())
    }

    fn value_reader<'a>(&'a mut self, line: &'a str, names: &'a mut ValueTable) -> ValueReader<'a> {
        let (line_number, value_kind) = (self.line_number, &mut self.value_kind);
        ValueReader { line, line_number, names, value_kind, source: ValueSource::Quorate }
    }

    /// Reads an operation and checks it against the earlier ones.
    fn read_operation(&mut self, line: &str, history: &mut History) -> Result<Operation> {
        let fields: OperationLine<'_> = serde_json::from_str(line).map_err(|error| json_error(line, line, &error))?;
        let OperationLine { id, process, invoke, response, .. } = fields;
        if !self.ids.insert(id) {
            let message = format!("\"id\" {id} is already used by an earlier operation; ids must be unique");
            return Err(error_in_field(line, "id", message));
        }
        let model = history.model;
        let mut values = self.value_reader(line, &mut history.names);
        let key = match fields.key.map(RawValue::get).filter(|key| *key != "null") {
            Some(key) if matches!(model, Model::ListAppend | Model::RwRegister) => {
                return Err(error_at(line, key, KEYED_TRANSACTION_MESSAGE));
            }
            Some(key) => values.read_key(key)?,
            None if model.info().needs_key => {
                return Err(error_in_field(line, "op", format!("a {} operation needs a \"key\"", model.name())));
            }
            None => Value::NULL,
        };
        let op = parse_operation_name(line, fields.op.get(), model)?;
        if model == Model::Log && (op == "send") == (key == Value::NULL) {
            let message =
                if op == "send" { "\"send\" needs a \"key\" that names its log" } else { "only \"send\" may have a \"key\"" };
            return Err(error_in_field(line, "op", message));
        }
        // A transaction names a key in each access, any other operation in `key`.
        if model == Model::MultiRegister && (op == "txn") != (key == Value::NULL) {
            let message = if op == "txn" { KEYED_TRANSACTION_MESSAGE } else { "the operation needs a \"key\"" };
            return Err(error_in_field(line, "op", message));
        }
        let call = values.read_call(model, op, fields.value.get())?;
        let result = fields.result.get();
        let outcome = match fields.status.get() {
            "\"ok\"" => Outcome::Ok(values.read_answer(model, &call, result)?),
            "\"fail\"" => Outcome::Fail,
            "\"unknown\"" => Outcome::Unknown,
            status => {
                let message = format!("\"status\" is {status}; it must be \"ok\", \"fail\" or \"unknown\"");
                return Err(error_at(line, status, message));
            }
        };
        if !matches!(outcome, Outcome::Ok(_)) && result != "null" {
            let result_text = shorten(result);
            let message =
                format!("\"result\" is {result_text}, but only operations with status \"ok\" have a result; write null");
            return Err(error_at(line, result, message));
        }
        // A data frame turns a column of booleans with gaps into numbers.
        match fields.is_final.map(RawValue::get) {
            None | Some("false" | "0" | "0.0") => {}
            Some("true" | "1" | "1.0") => drop(self.final_marks.insert(id)),
            Some(mark) => return Err(error_at(line, mark, format!("\"final\" is {}; it must be true or false", shorten(mark)))),
        }
        let operation = Operation { id, process, key, call, outcome, invoke, response };
        self.check_times(line, &operation)?;
        self.check_process(line, &operation)?;
        Ok(operation)
    }

    /// Checks that the operation has a return time if and only if its outcome is known, that it does not return before it is
    /// invoked, and that the lines are sorted by invocation time.
    fn check_times(&mut self, line: &str, operation: &Operation) -> Result<()> {
        let invoke = operation.invoke;
        let return_problem = match (&operation.outcome, operation.response) {
            (Outcome::Unknown, Some(response)) => {
                Some(format!("\"return\" is {response}, but the operation's status is \"unknown\"; write null"))
            }
            (Outcome::Ok(_) | Outcome::Fail, None) => Some(
                "\"return\" is null, but the operation's status is not \"unknown\"; write the time of the response".to_string(),
            ),
            (_, Some(response)) if response < invoke => Some(format!("\"return\" {response} is before \"invoke\" {invoke}")),
            _ => None,
        };
        if let Some(message) = return_problem {
            return Err(error_in_field(line, "return", message));
        }
        if invoke < self.last_invoke_time {
            let message = format!(
                "\"invoke\" {invoke} is earlier than {} on the previous line; sort the operations by \"invoke\"",
                self.last_invoke_time
            );
            return Err(error_in_field(line, "invoke", message));
        }
        self.last_invoke_time = invoke;
        Ok(())
    }

    /// Checks that the process runs one operation at a time, and runs no operation after one with an unknown outcome.
    fn check_process(&mut self, line: &str, operation: &Operation) -> Result<()> {
        let Operation { process, invoke, response, .. } = *operation;
        let current = LastOperation { line: self.line_number, response };
        let Some(previous) = self.last_operations.insert(process, current) else { return Ok(()) };
        let previous_line = previous.line;
        let message = match previous.response {
            None => process_reuse_message(process, previous_line),
            Some(response) if response > invoke => format!(
                "process {process} has two operations in flight at {invoke}: the one on line {previous_line} returns at \
                 {response}; concurrent operations need different process numbers"
            ),
            Some(_) => return Ok(()),
        };
        Err(error_in_field(line, "process", message))
    }
}

/// Returns the error message for a process that continues after an operation with an unknown outcome, found on line `line`.
pub(super) fn process_reuse_message(process: i64, line: u64) -> String {
    format!(
        "process {process} has an earlier operation with an unknown outcome (line {line}), which may still be in progress; after such an \
         operation the client needs a new process number"
    )
}

pub(super) const EVENT_EXAMPLE: &str = "{:type :invoke, :process 0, :f :read, :value nil}";
const HEADER_EXAMPLE: &str = r#"{"history":"quorate/1","model":"register","init":null,"source":"…","ops":3}"#;
const KEYED_TRANSACTION_MESSAGE: &str = "a transaction must not have a \"key\"; put a key in each access instead";

fn parse_model(line: &str, json: &str) -> Result<Model> {
    let name: Option<String> = serde_json::from_str(json).ok();
    name.as_deref().and_then(Model::named).ok_or_else(|| {
        let names: Vec<&str> = super::model::MODELS.iter().map(|info| info.name).collect();
        error_at(line, json, format!("\"model\" is {}; it must be {}", shorten(json), list_alternatives(&names)))
    })
}

fn parse_operation_name<'a>(line: &str, json: &'a str, model: Model) -> Result<&'a str> {
    let names = model.info().operations;
    serde_json::from_str(json).ok().filter(|name| names.contains(name)).ok_or_else(|| {
        let message = format!("\"op\" is {json}; for model {} it must be {}", model.name(), list_alternatives(names));
        error_at(line, json, message)
    })
}

#[cfg(test)]
mod tests;
