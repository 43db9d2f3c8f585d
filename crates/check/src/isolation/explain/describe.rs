//! Renders the dependency cycles and invalid reads of an isolation violation as sentences and JSON. `T5` is the transaction with
//! id 5; ww, wr and rw mark write-write, write-read and read-write dependencies.

use super::cycles::CycleEdge;
use super::{Anomaly, EdgeKind};
use crate::history::{Access, Act, Model, Operation, ReadResult, Value, read_results};
use crate::isolation::edges::Certainty;
use crate::isolation::read::{InvalidRead, InvalidReadKind, NONE, TracedHistory, accesses};
use serde_json::json;

pub(super) struct Describer<'a> {
    pub(super) trace: &'a TracedHistory<'a>,
}

/// The maximum number of list elements to show. A longer list is cut to its last elements.
const ELEMENTS_MAX: usize = 8;

impl Describer<'_> {
    pub(super) fn id(&self, transaction: u32) -> i64 {
        self.trace.operation(transaction).id
    }

    fn is_list(&self) -> bool {
        self.trace.history.model == Model::ListAppend
    }

    fn describe_value(&self, value: Value) -> String {
        self.trace.history.names.describe(value)
    }

    /// Describes a cycle, one line for each edge.
    pub(super) fn describe_cycle(&self, name: &str, cycle: &[CycleEdge]) -> Anomaly {
        let transactions: Vec<i64> = cycle.iter().map(|cycle_edge| self.id(cycle_edge.from)).collect();
        let path: Vec<String> = transactions.iter().chain(&transactions[..1]).map(|id| format!("T{id}")).collect();
        let mut text = format!("{name}: {}", path.join(" -> "));
        let mut edges = Vec::new();
        for cycle_edge in cycle {
            let sentence = self.describe_edge(cycle_edge);
            text += &format!("\n  {sentence}");
            edges.push(json!({
                "from": self.id(cycle_edge.from),
                "to": self.id(cycle_edge.to),
                "kind": kind_name(cycle_edge.kind),
                "key": self.trace.history.names.json(self.key_of(cycle_edge)),
                "text": sentence,
            }));
        }
        text += "\n  so each of these transactions would have to precede itself";
        Anomaly { name: name.to_string(), transactions, edges, description: text }
    }

    /// The key of a ww, wr or rw edge; `null` for other edges.
    fn key_of(&self, cycle_edge: &CycleEdge) -> Value {
        if cycle_edge.key == NONE { Value::NULL } else { self.trace.keys[cycle_edge.key as usize].name }
    }

    /// Describes why one transaction precedes another.
    fn describe_edge(&self, cycle_edge: &CycleEdge) -> String {
        let (from, to) = (self.trace.operation(cycle_edge.from), self.trace.operation(cycle_edge.to));
        let (from_id, to_id) = (from.id, to.id);
        let justification = match cycle_edge.certainty {
            Certainty::Known => "",
            Certainty::Forced => ", because the opposite order leads to a cycle",
            Certainty::Assumed => ", as assumed in this case",
            Certainty::KeyOrder => ", by the assumed key order",
        };
        let key = self.key_of(cycle_edge);
        let key_name = self.describe_value(key);
        match cycle_edge.kind {
            EdgeKind::Ww => {
                let (earlier, later) = (self.describe_last_write(from, key), self.describe_first_write(to, key));
                match self.is_list() {
                    true => format!(
                        "T{to_id} appended {later} to {key_name} after T{from_id}'s append of {earlier} (ww){justification}"
                    ),
                    false => {
                        format!("T{to_id} wrote {key_name} = {later} after T{from_id}'s write of {earlier} (ww){justification}")
                    }
                }
            }
            EdgeKind::Wr if self.is_list() => {
                format!("T{to_id} saw T{from_id}'s append of {} to {key_name} (wr)", self.describe_last_seen(from, to, key))
            }
            EdgeKind::Wr => {
                format!("T{to_id} read {key_name} = {}, which T{from_id} wrote (wr)", self.describe_last_seen(from, to, key))
            }
            EdgeKind::Rw => {
                let (write, read) = (self.describe_first_write(to, key), self.describe_read_missing_write(from, to, key));
                let sentence = match self.is_list() {
                    true => format!("T{from_id} did not see T{to_id}'s append of {write} to {key_name}: it read {read}"),
                    false => format!("T{from_id} read {key_name} = {read}, before T{to_id} wrote {write}"),
                };
                format!("{sentence} (rw){justification}")
            }
            EdgeKind::Process => format!("T{to_id} ran after T{from_id} in {} (process order)", to.process_name()),
            _ => {
                let response = from.response.unwrap_or(i64::MAX);
                format!("T{from_id} returned at {response}, before T{to_id} was invoked at {} (real time)", to.invoke)
            }
        }
    }

    fn describe_first_write(&self, operation: &Operation, key: Value) -> String {
        self.writes(operation, key).next().map_or_else(String::new, |value| self.describe_value(value))
    }

    fn describe_last_write(&self, operation: &Operation, key: Value) -> String {
        self.writes(operation, key).next_back().map_or_else(String::new, |value| self.describe_value(value))
    }

    /// Describes the value that the reader last wrote to the key before the read.
    fn describe_own_write_before(&self, reader: &Operation, read: &InvalidRead) -> String {
        let (mut latest, mut reads_left) = (Value::NULL, read.read_index);
        for access in accesses(reader) {
            match access.act {
                Act::Write(value) if access.key == read.key => latest = value,
                Act::Write(_) => {}
                Act::Read if reads_left == 0 => break,
                Act::Read => reads_left -= 1,
            }
        }
        self.describe_value(latest)
    }

    /// The values that a transaction wrote to a key, in order.
    fn writes<'o>(&self, operation: &'o Operation, key: Value) -> impl DoubleEndedIterator<Item = Value> + 'o {
        let written_value = move |access: &Access| match access.act {
            Act::Write(value) if access.key == key => Some(value),
            _ => None,
        };
        accesses(operation).iter().filter_map(written_value)
    }

    /// The results of a transaction's reads of a key, in order.
    fn reads<'o>(&self, operation: &'o Operation, key: Value) -> impl Iterator<Item = &'o ReadResult> {
        let keys = accesses(operation).iter().filter(|access| access.act == Act::Read).map(|access| access.key);
        keys.zip(read_results(operation.answer())).filter(move |(read_key, _)| *read_key == key).map(|(_, result)| result)
    }

    /// Describes the last value that `writer` wrote to the key and that `reader` saw.
    fn describe_last_seen(&self, writer: &Operation, reader: &Operation, key: Value) -> String {
        let is_seen = |value: &Value| self.reads(reader, key).any(|result| contains(result, *value));
        let last_value = self.writes(writer, key).rev().find(is_seen);
        last_value.map_or_else(|| self.describe_last_write(writer, key), |value| self.describe_value(value))
    }

    /// Describes a read by `reader` that does not contain `writer`'s write to the key.
    fn describe_read_missing_write(&self, reader: &Operation, writer: &Operation, key: Value) -> String {
        let lacks_write = |result: &&ReadResult| !self.writes(writer, key).any(|value| contains(result, value));
        let result = self.reads(reader, key).find(lacks_write).or_else(|| self.reads(reader, key).next());
        result.map_or_else(String::new, |result| self.describe_result(result))
    }

    fn describe_result(&self, result: &ReadResult) -> String {
        match result {
            ReadResult::Value(value) => self.describe_value(*value),
            ReadResult::List(list) => {
                let last_values: Vec<String> =
                    list.iter().skip(list.len().saturating_sub(ELEMENTS_MAX)).map(|value| self.describe_value(*value)).collect();
                let ellipsis = if list.len() > ELEMENTS_MAX { "…, " } else { "" };
                format!("[{ellipsis}{}]", last_values.join(", "))
            }
        }
    }

    /// Describes the version of `key` that `reader` read, by quoting the result of its first read. Version 0 is the initial one.
    pub(super) fn describe_version(&self, reader: u32, key: Value, version: u32) -> String {
        match self.reads(self.trace.operation(reader), key).next() {
            _ if version == 0 => "the initial value".to_string(),
            Some(result) => self.describe_result(result),
            None => "the same version".to_string(),
        }
    }

    /// Describes a read that no order of the transactions can explain.
    pub(super) fn describe_invalid_read(&self, invalid_read: &InvalidRead) -> Anomaly {
        let operations = &self.trace.history.operations;
        let reader = &operations[invalid_read.reader as usize];
        let result = self.describe_result(&read_results(reader.answer())[invalid_read.read_index as usize]);
        let (id, key, value) = (reader.id, self.describe_value(invalid_read.key), self.describe_value(invalid_read.value));
        let other_id = operations.get(invalid_read.other as usize).map_or(id, |operation| operation.id);
        let (name, problem) = match invalid_read.kind {
            InvalidReadKind::Garbage => ("garbage-read", format!("but {value} was never written")),
            InvalidReadKind::Duplicates => ("duplicates", format!("which contains {value} twice, although it was written once")),
            InvalidReadKind::IncompatibleOrders => ("incompatible-orders", self.describe_incompatible_order(invalid_read)),
            InvalidReadKind::Internal if self.is_list() => {
                ("internal", format!("which does not end with its own append of {value}"))
            }
            InvalidReadKind::Internal => {
                ("internal", format!("although its own last write was {}", self.describe_own_write_before(reader, invalid_read)))
            }
            InvalidReadKind::FutureRead => ("future-read", format!("but did not write {value} until after that read")),
            InvalidReadKind::AbortedRead => ("G1a", format!("but T{other_id}, which wrote {value}, aborted")),
            InvalidReadKind::IntermediateRead => ("G1b", format!("but {value} was not T{other_id}'s final write to {key}")),
        };
        let text = format!("{name}: T{id} read {key} = {result}, {problem}");
        let mut transactions = vec![id];
        if other_id != id {
            transactions.push(other_id);
        }
        let edge = json!({
            "from": other_id, "to": id, "kind": "read", "key": self.trace.history.names.json(invalid_read.key), "text": text,
        });
        Anomaly { name: name.to_string(), transactions, edges: vec![edge], description: text }
    }

    /// Describes how the list that was read contradicts either another read or the order of one transaction's appends.
    fn describe_incompatible_order(&self, invalid_read: &InvalidRead) -> String {
        let other_operation = &self.trace.history.operations[invalid_read.other as usize];
        let reader = &self.trace.history.operations[invalid_read.reader as usize];
        let ReadResult::List(list) = &read_results(reader.answer())[invalid_read.read_index as usize] else {
            return String::new();
        };
        let contradicts = |result: &&ReadResult| match result {
            ReadResult::List(other) => !other.starts_with(list) && !list.starts_with(other),
            ReadResult::Value(_) => false,
        };
        match self.reads(other_operation, invalid_read.key).find(contradicts) {
            Some(result) => {
                format!("but T{} read {}, and neither is a prefix of the other", other_operation.id, self.describe_result(result))
            }
            None => format!(
                "where T{}'s append of {} is not preceded by its earlier append",
                other_operation.id,
                self.describe_value(invalid_read.value)
            ),
        }
    }
}

fn contains(result: &ReadResult, value: Value) -> bool {
    match result {
        ReadResult::Value(read) => *read == value,
        ReadResult::List(list) => list.contains(&value),
    }
}

fn kind_name(kind: EdgeKind) -> &'static str {
    match kind {
        EdgeKind::Ww => "ww",
        EdgeKind::Wr => "wr",
        EdgeKind::Rw => "rw",
        EdgeKind::Process => "process",
        EdgeKind::RealTime => "realtime",
        EdgeKind::StartToCommit | EdgeKind::Link => "within",
    }
}
