//! Pairs each invocation event of a Jepsen log with the next completion event of the same process, to form operations.

use super::converter::split_pair;
use super::event::{Event, Field};
use super::texts::{TextArena, TextId};
use super::workloads::{self, ACCESSES, FINAL_READ, TRANSACTION};
use crate::history::read::{parse_whole_number_json, process_reuse_message, shorten};
use crate::history::{FinalMarks, Scalar, ScalarRef, Value, ValueTable};
use quorate_collections::{ChunkMap, ChunkSet};

/// The operations paired so far. Their arguments and answers are still JSON.
pub(super) struct Pairing {
    pub(super) operations: Vec<PairedOperation>,
    /// The index in `operations` of each process's latest operation.
    latest: ChunkMap<i64, usize>,
    /// The position of the latest event in the history. Positions serve as times.
    position: i64,
    /// The interned names of the operations.
    pub(super) names: ValueTable,
    /// The JSON of the arguments and answers.
    pub(super) texts: TextArena,
    /// The access types from [`ACCESSES`] that have occurred in a transaction, for guessing the model.
    pub(super) accesses: Vec<&'static str>,
    keys: KeyLocation,
    /// A sample answer of a `read`, for guessing the model.
    read_answer: Option<TextId>,
    /// A sample argument of a `write`, for guessing the model.
    written_value: Option<TextId>,
    /// The invocations, by position, of the operations that are marked as final.
    pub(super) final_marks: FinalMarks,
    /// The names of the client operations that a nemesis invoked.
    pub(super) nemesis_operations: ChunkSet<String>,
    /// The latest `time` of an invocation, and of a completion.
    latest_times: [Option<i64>; 2],
    /// The line of the first event whose `time` contradicts its position, and the number of such events.
    pub(super) misplaced: Option<(u64, u64)>,
}

/// Whether the operations have keys, and where the events give them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyLocation {
    /// Every value so far was a pair, which may be `[key, argument]`.
    MaybeInValue,
    /// Events give the key in a separate field.
    InKeyField,
    Absent,
}

/// An invocation with its completion.
pub(super) struct PairedOperation {
    /// The line number of the invocation event.
    pub(super) line: u64,
    pub(super) process: i64,
    pub(super) invoke: i64,
    pub(super) name: Value,
    pub(super) argument: TextId,
    pub(super) completion: Completion,
}

/// `Pending` means that no completion event has been seen yet.
pub(super) enum Completion {
    Pending,
    Ok { response: i64, answer: TextId },
    Fail { response: i64 },
    Unknown,
}

impl Default for Pairing {
    fn default() -> Pairing {
        Pairing {
            operations: Vec::new(),
            latest: ChunkMap::new(),
            position: -1,
            names: ValueTable::default(),
            texts: TextArena::default(),
            accesses: Vec::new(),
            keys: KeyLocation::MaybeInValue,
            read_answer: None,
            written_value: None,
            final_marks: FinalMarks::new(),
            nemesis_operations: ChunkSet::new(),
            latest_times: [None; 2],
            misplaced: None,
        }
    }
}

impl Pairing {
    pub(super) fn name(&self, name: Value) -> &str {
        match self.names.scalar(name) {
            Scalar::Text(name) => name,
            _ => unreachable!("the names of operations are texts"),
        }
    }

    /// Whether each stored argument and answer is a `[key, value]` pair.
    pub(super) fn has_keys(&self) -> bool {
        self.keys != KeyLocation::Absent
    }

    /// Returns the first non-null result of a read.
    pub(super) fn read_answer(&self) -> Option<&str> {
        self.without_key(self.read_answer?)
    }

    /// Returns the argument of the first write.
    pub(super) fn written_value(&self) -> Option<&str> {
        self.without_key(self.written_value?)
    }

    /// Whether the `add` operations look like those of a counter: whole numbers of which some repeat, unlike elements of a set.
    pub(super) fn adds_amounts(&self) -> bool {
        let mut additions = self.operations.iter().filter(|operation| self.name(operation.name) == "add");
        let is_number =
            |addition: &PairedOperation| self.without_key(addition.argument).and_then(parse_whole_number_json).is_some();
        let mut arguments = ChunkSet::new();
        additions.clone().all(is_number) && additions.any(|addition| !arguments.insert(self.texts.get(addition.argument)))
    }

    fn without_key(&self, value: TextId) -> Option<&str> {
        let value = self.texts.get(value);
        if self.has_keys() { split_pair(value).map(|(_, value)| value) } else { Some(value) }
    }

    /// Approximate memory use in bytes.
    pub(super) fn bytes(&self) -> u64 {
        (self.operations.capacity() * size_of::<PairedOperation>()) as u64 + self.texts.bytes() + self.names.bytes()
    }

    /// Adds an event, which is on line `line` of the file.
    pub(super) fn add(&mut self, event: &Event, line: u64) -> Result<(), String> {
        let index = parse_whole_number_json(event.field(Field::Index)).filter(|index| *index > self.position);
        self.position = index.unwrap_or(self.position.saturating_add(1));
        let process = match event.field(Field::Process) {
            // The history of a single client may omit the process.
            "null" => 0,
            process => match parse_whole_number_json(process) {
                Some(process) => process,
                None => return self.skip_named_process(event, process),
            },
        };
        self.compare_time(event, line);
        match event.field(Field::Type) {
            "\"invoke\"" => self.handle_invocation(event, process, line),
            "\"ok\"" | "\"fail\"" | "\"info\"" => self.handle_completion(event, process),
            other => Err(format!("\"type\" is {}; it must be \"invoke\", \"ok\", \"fail\" or \"info\"", shorten(other))),
        }
    }

    /// Only the order between an invocation and a completion can change a verdict. An unknown outcome has no time.
    fn compare_time(&mut self, event: &Event, line: u64) {
        let kind = event.field(Field::Type);
        let Some(time) = event.field(Field::Time).parse::<i64>().ok().filter(|_| kind != "\"info\"") else { return };
        let own = usize::from(kind != "\"invoke\"");
        if self.latest_times[1 - own].is_some_and(|latest| time < latest) {
            self.misplaced.get_or_insert((line, 0)).1 += 1;
        }
        self.latest_times[own] = self.latest_times[own].max(Some(time));
    }

    /// Skips an event of a process that is not a number. Fails if the process acts like a client, because no verdict could be
    /// trusted without its operations.
    fn skip_named_process(&mut self, event: &Event, process: &str) -> Result<(), String> {
        let name = match event.field(Field::Operation) {
            _ if workloads::is_transaction(event.field(Field::Value)) => TRANSACTION,
            name => name.trim_matches('"'),
        };
        if event.field(Field::Type) == "\"info\"" || !workloads::is_client_operation(name) {
            return Ok(());
        }
        if process.contains("nemesis") {
            self.nemesis_operations.insert(name.to_string());
            return Ok(());
        }
        Err(format!(
            "process {} runs a {name} operation, but only a process that is a whole number counts as a client; give each client a \
             number, or call the process \"nemesis\" to have it skipped",
            shorten(process)
        ))
    }

    fn handle_invocation(&mut self, event: &Event, process: i64, line: u64) -> Result<(), String> {
        if let Some(previous) = self.latest.get(&process).map(|index| &self.operations[*index]) {
            let previous_line = previous.line;
            match previous.completion {
                Completion::Pending => {
                    return Err(format!(
                        "process {process} invokes an operation before its previous one (line {previous_line}) has completed; \
                         concurrent operations need different process numbers"
                    ));
                }
                Completion::Unknown => return Err(process_reuse_message(process, previous_line)),
                Completion::Ok { .. } | Completion::Fail { .. } => {}
            }
        }
        let value = event.field(Field::Value);
        let name = match event.field(Field::Operation) {
            _ if workloads::is_transaction(value) || self.keys == KeyLocation::MaybeInValue && is_keyed_transaction(value) => {
                TRANSACTION
            }
            "null" => return Err("the event has no operation name; add an \"f\" field, such as :f :read".to_string()),
            name => name.trim_matches('"'),
        };
        if name == FINAL_READ || event.is_marked_final() {
            self.final_marks.insert(self.position);
        }
        let name = if name == FINAL_READ { "read" } else { name };
        if name == TRANSACTION {
            let occurs = |access: &&str| value.contains(&format!("[\"{access}\","));
            let new_accesses = ACCESSES.iter().filter(|access| !self.accesses.contains(access) && occurs(access));
            self.accesses.extend(new_accesses.collect::<Vec<_>>());
        }
        let argument = self.add_argument(name, event.field(Field::Key), value)?;
        if name == "write" {
            self.written_value.get_or_insert(argument);
        }
        self.latest.insert(process, self.operations.len());
        let (name, invoke) = (self.names.text(name), self.position);
        self.operations.push(PairedOperation { line, process, invoke, name, argument, completion: Completion::Pending });
        Ok(())
    }

    /// Stores the argument of an operation, as a pair with its key if there is one.
    fn add_argument(&mut self, name: &str, key: &str, value: &str) -> Result<TextId, String> {
        match (key, self.keys) {
            ("null", KeyLocation::InKeyField) => return Err("the event has no \"key\", but earlier events have one".to_string()),
            ("null", KeyLocation::MaybeInValue) if !has_key(name, value) => self.keys = KeyLocation::Absent,
            ("null", _) | (_, KeyLocation::InKeyField) => {}
            _ if self.operations.is_empty() => self.keys = KeyLocation::InKeyField,
            _ => return Err("the event has a \"key\", but earlier events have none".to_string()),
        }
        Ok(match self.keys {
            KeyLocation::InKeyField => self.texts.add(&format!("[{key},{value}]")),
            KeyLocation::MaybeInValue | KeyLocation::Absent => self.texts.add(value),
        })
    }

    fn handle_completion(&mut self, event: &Event, process: i64) -> Result<(), String> {
        let latest = self.latest.get(&process).map(|index| &mut self.operations[*index]);
        let kind = event.field(Field::Type);
        let Some(operation) = latest.filter(|operation| matches!(operation.completion, Completion::Pending)) else {
            return match kind {
                // An `info` event without an invocation is only a log message.
                "\"info\"" => Ok(()),
                _ => Err(format!(
                    "process {process} completes an operation that it did not invoke; add an \"invoke\" event before this one"
                )),
            };
        };
        if event.is_marked_final() {
            self.final_marks.insert(operation.invoke);
        }
        let response = self.position;
        operation.completion = match (kind, event.field(Field::Value)) {
            ("\"info\"", _) => Completion::Unknown,
            ("\"fail\"", _) => Completion::Fail { response },
            (_, value) => {
                let answer = match self.keys {
                    KeyLocation::InKeyField => self.texts.add(&format!("[null,{value}]")),
                    KeyLocation::MaybeInValue | KeyLocation::Absent => self.texts.add(value),
                };
                let is_read = self.names.find(ScalarRef::Text("read")) == Some(operation.name);
                if is_read && self.read_answer.is_none() && !value.ends_with("null") && !value.ends_with("null]") {
                    self.read_answer = Some(answer);
                }
                Completion::Ok { response, answer }
            }
        };
        Ok(())
    }
}

/// Whether a value is a pair of a key and a list of accesses.
fn is_keyed_transaction(value: &str) -> bool {
    value.ends_with("]]]") && split_pair(value).is_some_and(|(_, accesses)| workloads::is_transaction(accesses))
}

/// Whether the value of an operation can be read as `[key, argument]`.
fn has_key(name: &str, value: &str) -> bool {
    match split_pair(value) {
        Some((_, argument)) if name == "cas" => split_pair(argument).is_some(),
        Some(_) => !workloads::is_transaction(value),
        None => false,
    }
}
