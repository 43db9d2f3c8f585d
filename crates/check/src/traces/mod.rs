//! Flattens a history into the reads and writes of each session, and finds the write that each read saw (the reads-from
//! relation). This is exact if each value is written only once to its key.
//!
//! Each process is a session, and an *event* is a single read or write. A transaction becomes a sequence of events. A successful
//! compare-and-set becomes a read and a write; a failed one is ignored. An operation with an unknown outcome counts as successful
//! if its value was read, and is ignored otherwise. If several writes could be the source of a read, the read is
//! [`Source::Ambiguous`]. A checker that ignores such reads finds only real violations, but cannot conclude that there are none.

pub(crate) mod graph;
mod pasts;
#[cfg(test)]
mod tests;
pub(crate) mod visible_writes;

use crate::history::{Access, Act, Answer, Call, History, Init, Model, Operation, ReadResult, ScalarRef, Value, read_results};
use crate::linearizable::for_each_written;
use crate::verdict::{Judgement, Verdict};
use quorate_collections::ChunkMap;
use std::ops::Range;

/// The reads and writes of a history.
pub(crate) struct AccessTrace<'a> {
    history: &'a History,
    /// Sorted by session, and within a session in program order.
    pub(crate) events: Vec<Event>,
    /// Describes one read with an ambiguous source, if there is any.
    pub(crate) ambiguity: Option<String>,
    /// Maps the (key, value) of each failed write to the index of its operation.
    failed_writes: ChunkMap<(Value, Value), usize>,
}

/// A read or write.
pub(crate) struct Event {
    /// The index in the history's operations.
    pub(crate) operation: usize,
    /// The 0-based number of the session.
    pub(crate) session: usize,
    pub(crate) key: Value,
    pub(crate) kind: EventKind,
}

pub(crate) enum EventKind {
    /// A write of a value, or an append to a list.
    Write(Value),
    Read(Source),
}

/// The origin of the value that a read returned.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Source {
    Initial,
    /// The read returned the value that the event with this index wrote.
    Write(usize),
    /// The read returned a list of the values that these events appended.
    List(Vec<usize>),
    NeverWritten(Value),
    /// The read returned a list that contains this element twice.
    Duplicate(Value),
    /// Several writes could be the source, or the read may not have taken effect.
    Ambiguous,
}

/// An access before the source of its value is known.
enum UntracedAccess {
    Write(Value),
    Read(ReadResult),
}

/// The events that wrote a given value to a given key. `Several` holds the first two.
#[derive(Clone, Copy)]
enum Writer {
    One(usize),
    Several(usize, usize),
}

/// All writes as (key, value, event), sorted for binary search.
struct WriterIndex(Vec<(Value, Value, usize)>);

impl WriterIndex {
    fn new(events: &[Event]) -> WriterIndex {
        let mut writers = Vec::with_capacity(events.len());
        for (event, Event { key, kind, .. }) in events.iter().enumerate() {
            if let EventKind::Write(value) = kind {
                writers.push((*key, *value, event));
            }
        }
        writers.sort_unstable();
        WriterIndex(writers)
    }

    fn find_writer(&self, key: Value, value: Value) -> Option<Writer> {
        let first = self.0.partition_point(|(written_key, written, _)| (*written_key, *written) < (key, value));
        let mut events =
            self.0[first..].iter().take(2).filter(|(written_key, written, _)| (*written_key, *written) == (key, value));
        match (events.next()?.2, events.next()) {
            (writer, None) => Some(Writer::One(writer)),
            (one, Some((.., other_writer))) => Some(Writer::Several(one, *other_writer)),
        }
    }
}

impl<'a> AccessTrace<'a> {
    /// Extracts the accesses of a history of registers, a kv store or transactions.
    pub(crate) fn new(history: &'a History) -> AccessTrace<'a> {
        let mut trace = AccessTrace { history, events: Vec::new(), ambiguity: None, failed_writes: ChunkMap::new() };
        let keys_with_appends = trace.keys_with_appends();
        let mut read_results: Vec<Option<ReadResult>> = Vec::new();
        for (session, operations) in operations_by_process(history).into_values().enumerate() {
            for index in operations {
                if keys_with_appends.binary_search(&history.operations[index].key).is_err() {
                    trace.add_operation(session, index, &mut read_results);
                }
            }
        }
        trace.resolve_reads(read_results);
        trace
    }

    /// Returns the sorted keys of a key-value store that were appended to, and records them as an ambiguity. The checkers skip
    /// these keys, because one read of such a key combines several writes.
    fn keys_with_appends(&mut self) -> Vec<Value> {
        let is_append = |operation: &&Operation| matches!(operation.call, Call::Append(_)) && operation.is_possible();
        let mut keys: Vec<Value> = self.history.operations.iter().filter(is_append).map(|operation| operation.key).collect();
        keys.sort_unstable();
        keys.dedup();
        if let Some(operation) = self.history.operations.iter().find(is_append) {
            self.ambiguity = Some(format!(
                "operation {} appends to {}, so reads of this key combine several writes and are not checked",
                operation.id,
                self.history.names.describe(operation.key)
            ));
        }
        keys
    }

    /// Adds the events of an operation. Each event gets an entry in `read_results`: the result of a read, or `None` for a write.
    fn add_operation(&mut self, session: usize, index: usize, read_results: &mut Vec<Option<ReadResult>>) {
        let operation = &self.history.operations[index];
        for (key, access) in untraced_accesses(operation) {
            let (kind, read_result) = match access {
                UntracedAccess::Write(value) if operation.is_possible() => (EventKind::Write(value), None),
                UntracedAccess::Read(result) if operation.is_possible() => (EventKind::Read(Source::Ambiguous), Some(result)),
                UntracedAccess::Write(value) => {
                    self.failed_writes.insert((key, value), index);
                    continue;
                }
                UntracedAccess::Read(_) => continue,
            };
            self.events.push(Event { operation: index, session, key, kind });
            read_results.push(read_result);
        }
    }

    /// Finds the source of each read.
    fn resolve_reads(&mut self, read_results: Vec<Option<ReadResult>>) {
        let writers = WriterIndex::new(&self.events);
        // The read of a compare-and-set with an unknown outcome counts only if the value it wrote was read.
        let is_successful = |trace: &AccessTrace<'_>, event: usize| trace.operation(event).is_ok();
        let mut took_effect = vec![false; self.events.len()];
        let mut pending: Vec<usize> = (0..self.events.len()).filter(|event| is_successful(self, *event)).collect();
        while let Some(event) = pending.pop() {
            let Some(read_result) = &read_results[event] else { continue };
            let source = self.find_source(event, read_result, &writers);
            let writers_seen = match &source {
                Source::Write(writer) => std::slice::from_ref(writer),
                Source::List(writers) => writers,
                _ => &[],
            };
            for &writer in writers_seen {
                if !is_successful(self, writer) && !std::mem::replace(&mut took_effect[writer], true) {
                    let operation = self.events[writer].operation;
                    pending.extend(writer.checked_sub(1).filter(|previous| self.events[*previous].operation == operation));
                }
            }
            self.events[event].kind = EventKind::Read(source);
        }
    }

    fn find_source(&mut self, event: usize, read_result: &ReadResult, writers: &WriterIndex) -> Source {
        let key = self.events[event].key;
        let value = match read_result {
            ReadResult::Value(value) => *value,
            ReadResult::List(list) => return self.find_list_sources(event, list, writers),
        };
        let is_initial = value == initial_value(self.history, key);
        match writers.find_writer(key, value) {
            None if is_initial => Source::Initial,
            None => Source::NeverWritten(value),
            Some(Writer::One(writer)) if !is_initial => Source::Write(writer),
            Some(Writer::One(writer)) => self.mark_ambiguous(event, value, writer, None),
            Some(Writer::Several(writer, other)) => self.mark_ambiguous(event, value, writer, Some(other)),
        }
    }

    /// Finds the writers of the elements of a list.
    fn find_list_sources(&mut self, event: usize, list: &[Value], writers: &WriterIndex) -> Source {
        let key = self.events[event].key;
        let mut sources = Vec::with_capacity(list.len());
        for value in list {
            match writers.find_writer(key, *value) {
                None => return Source::NeverWritten(*value),
                Some(Writer::One(writer)) => sources.push(writer),
                Some(Writer::Several(writer, other)) => return self.mark_ambiguous(event, *value, writer, Some(other)),
            }
        }
        let mut sorted = sources.clone();
        sorted.sort_unstable();
        match sorted.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) => match self.events[pair[0]].kind {
                EventKind::Write(value) => Source::Duplicate(value),
                EventKind::Read(_) => unreachable!("the source of a list element is a write"),
            },
            None => Source::List(sources),
        }
    }

    /// Records that a read has two possible sources: `writer` and `other`, or `writer` and the initial value if `other` is
    /// `None`.
    fn mark_ambiguous(&mut self, event: usize, value: Value, writer: usize, other: Option<usize>) -> Source {
        if self.ambiguity.is_none() {
            let id_of = |event: usize| self.operation(event).id;
            let reason = match other {
                Some(other) => format!("operations {} and {} both wrote it", id_of(writer), id_of(other)),
                None => format!("operation {} wrote it, but it is also the initial value", id_of(writer)),
            };
            self.ambiguity = Some(format!(
                "operation {} read {}{}, and {reason}, so its source is ambiguous",
                id_of(event),
                self.history.names.describe(value),
                self.key_suffix(self.events[event].key, "from")
            ));
        }
        Source::Ambiguous
    }

    pub(crate) fn operation(&self, event: usize) -> &'a Operation {
        &self.history.operations[self.events[event].operation]
    }

    /// The id of an event's operation, for evidence.
    pub(crate) fn id(&self, event: usize) -> i64 {
        self.operation(event).id
    }

    /// The source of a read. `None` for writes and for reads with an ambiguous source.
    pub(crate) fn source(&self, event: usize) -> Option<&Source> {
        match &self.events[event].kind {
            EventKind::Read(source) if *source != Source::Ambiguous => Some(source),
            _ => None,
        }
    }

    pub(crate) fn is_write(&self, event: usize) -> bool {
        matches!(self.events[event].kind, EventKind::Write(_))
    }

    /// The previous event of the same session.
    pub(crate) fn previous(&self, event: usize) -> Option<usize> {
        event.checked_sub(1).filter(|before| self.events[*before].session == self.events[event].session)
    }

    /// The events that wrote to each key.
    pub(crate) fn writes_by_key(&self) -> ChunkMap<Value, Vec<usize>> {
        let mut writes: ChunkMap<Value, Vec<usize>> = ChunkMap::new();
        for event in (0..self.events.len()).filter(|event| self.is_write(*event)) {
            writes.entry(self.events[event].key).or_default().push(event);
        }
        writes
    }

    /// The writes whose values a read returned. Empty for other events.
    pub(crate) fn writes_returned(&self, event: usize) -> &[usize] {
        match self.source(event) {
            Some(Source::Write(write)) => std::slice::from_ref(write),
            Some(Source::List(list)) => list,
            _ => &[],
        }
    }

    /// The events of each session.
    pub(crate) fn sessions(&self) -> impl Iterator<Item = Range<usize>> {
        let sessions = self.events.chunk_by(|event, next| event.session == next.session);
        sessions.scan(0, |end, events| Some(std::mem::replace(end, *end + events.len())..*end))
    }

    /// Describes an event: `operation 5 (process 1 wrote 3 to x)`.
    pub(crate) fn describe(&self, event: usize) -> String {
        let Event { key, kind, .. } = &self.events[event];
        let operation = self.operation(event);
        let names = &self.history.names;
        let access = match kind {
            EventKind::Write(value) => {
                let verb = if self.history.model == Model::ListAppend { "appended" } else { "wrote" };
                format!("{verb} {}{}", names.describe(*value), self.key_suffix(*key, "to"))
            }
            EventKind::Read(source) => format!("read {}{}", self.describe_source(source, *key), self.key_suffix(*key, "from")),
        };
        format!("operation {} ({} {access})", operation.id, operation.process_name())
    }

    fn describe_source(&self, source: &Source, key: Value) -> String {
        let names = &self.history.names;
        let describe_written = |event: &usize| match self.events[*event].kind {
            EventKind::Write(value) => names.describe(value),
            EventKind::Read(_) => unreachable!("the source of a read is a write"),
        };
        match source {
            Source::Initial if initial_value(self.history, key) == ABSENT => "nothing".to_string(),
            Source::Initial => names.describe(initial_value(self.history, key)),
            Source::Write(event) => describe_written(event),
            Source::List(events) => format!("[{}]", events.iter().map(describe_written).collect::<Vec<_>>().join(", ")),
            Source::NeverWritten(value) | Source::Duplicate(value) => names.describe(*value),
            Source::Ambiguous => "a value".to_string(),
        }
    }

    /// Returns a suffix such as ` from x`, or an empty string if the history has no keys.
    fn key_suffix(&self, key: Value, preposition: &str) -> String {
        if key == Value::NULL { String::new() } else { format!(" {preposition} {}", self.history.names.describe(key)) }
    }

    /// Finds and describes a read of a value that no successful write explains. Such a read violates every guarantee.
    pub(crate) fn find_thin_air_read(&self) -> Option<(usize, String)> {
        (0..self.events.len()).find_map(|event| {
            let (value, problem) = match self.source(event)? {
                Source::NeverWritten(value) => match self.failed_writes.get(&(self.events[event].key, *value)) {
                    Some(failed) => {
                        let id = self.history.operations[*failed].id;
                        (value, format!(", which was written only by operation {id}, and that operation failed"))
                    }
                    None => (value, ", which was never written".to_string()),
                },
                Source::Duplicate(value) => (value, " twice, although it was written once".to_string()),
                _ => return None,
            };
            Some((event, format!("{} saw {}{problem}", self.describe(event), self.history.names.describe(*value))))
        })
    }

    /// The judgement for a history in which no violation was found: *unknown* if some reads are ambiguous, otherwise *ok*.
    pub(crate) fn judgement_without_violation(&self) -> Judgement {
        match &self.ambiguity {
            Some(ambiguity) => Verdict::Unknown(ambiguity.clone()).into(),
            None => Verdict::Ok.into(),
        }
    }
}

/// The accesses of an operation, with their keys. Omits reads without a known result.
fn untraced_accesses(operation: &Operation) -> Vec<(Value, UntracedAccess)> {
    let key = operation.key;
    let read = |value: &Value| (key, UntracedAccess::Read(ReadResult::Value(*value)));
    match (&operation.call, operation.answer()) {
        (Call::Read, Some(Answer::Value(value))) => vec![read(value)],
        (Call::Write(value), _) => vec![(key, UntracedAccess::Write(*value))],
        (Call::Cas { .. }, Some(Answer::Flag(false))) => Vec::new(),
        (Call::Cas { expected, new }, _) => vec![read(expected), (key, UntracedAccess::Write(*new))],
        (Call::Transaction(accesses), answer) => {
            let mut results = read_results(answer).iter();
            let with_key = |access: &Access| match access.act {
                Act::Write(value) => Some((access.key, UntracedAccess::Write(value))),
                Act::Read => results.next().map(|result| (access.key, UntracedAccess::Read(result.clone()))),
            };
            accesses.iter().filter_map(with_key).collect()
        }
        _ => Vec::new(),
    }
}

/// A quick test that is sufficient for [`AccessTrace::ambiguity`] to be `None`: no value is written twice, whatever the key, no
/// initial value is written, and nothing is appended to a key-value store.
pub(crate) fn has_only_unique_writes(history: &History) -> bool {
    let mut is_written = vec![false; history.names.count()];
    history.operations.iter().all(|operation| {
        let mut is_unique = !matches!(operation.call, Call::Append(_));
        for_each_written(operation, |key, value| {
            is_unique &= !std::mem::replace(&mut is_written[value.index()], true) && value != initial_value(history, key);
        });
        is_unique
    })
}

/// Stands for a value that does not occur in the history.
const ABSENT: Value = Value(u32::MAX);

/// The initial value of a key. Lists always start empty and have none.
pub(crate) fn initial_value(history: &History, key: Value) -> Value {
    match &history.init {
        // If the empty string was never interned, it does not occur in the history.
        Init::Default if history.model == Model::Kv => history.names.find(ScalarRef::Text("")).unwrap_or(ABSENT),
        _ => history.initial(key),
    }
}

/// The operations of each process in order, by index.
fn operations_by_process(history: &History) -> ChunkMap<i64, Vec<usize>> {
    let mut processes: ChunkMap<i64, Vec<usize>> = ChunkMap::new();
    for (index, operation) in history.operations.iter().enumerate() {
        processes.entry(operation.process).or_default().push(index);
    }
    processes
}
