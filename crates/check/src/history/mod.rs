//! Histories of operations as clients saw them, and the file format `quorate/1` in which they are exchanged with other programs.
//! `docs/histories.md` describes the format. This module does not judge histories.

#![warn(missing_docs)]

mod events;
mod input;
pub mod model;
pub mod names;
pub mod read;
mod recording;
pub mod write;

pub use events::{EventFormat, Events, Guess, events};
pub use input::HistoryReader;
pub use model::Model;
pub use names::{Scalar, ScalarRef, Value, ValueTable};
pub(crate) use recording::FinalMarks;
pub use recording::Recording;

/// The operations that clients ran on an object, with the results that the clients observed.
#[derive(Clone, Debug)]
pub struct History {
    /// The type of the object.
    pub model: Model,
    /// The object's state before the first operation.
    pub init: Init,
    /// A free-form note on where the history comes from. May be empty.
    pub source: String,
    /// The unit of all times.
    pub time: TimeUnit,
    /// The operations, sorted by invocation time. Invariant: no process has two operations in flight, or an operation after one
    /// with an unknown outcome.
    pub operations: Vec<Operation>,
    /// The intern table that resolves every [`Value`] and key in the history.
    pub names: ValueTable,
}

/// An object's state before the first operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Init {
    /// The model's default: unwritten, empty, unlocked or 0.
    Default,
    /// The value of every register, or the string under every key of a key-value store.
    Value(Value),
    /// The values of registers or accounts, sorted by key. All other keys are empty.
    Keyed(Vec<(Value, Value)>),
    /// The elements of a queue (first to last), a stack (bottom to top) or a set.
    Values(Vec<Value>),
    /// The value of a counter, the number of permits of a semaphore, or the maximum hold count of a reentrant lock.
    Number(i64),
    /// Whether some client holds the mutex.
    Held(bool),
}

/// The unit of a history's times.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants are self-explanatory")]
pub enum TimeUnit {
    /// The history states no unit. Its times may be positions in a log.
    Unspecified,
    Nanoseconds,
    Picoseconds,
}

/// An operation as its client saw it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// Identifies the operation in evidence; unique in the history.
    pub id: i64,
    /// The client. A client continues under a new number after an operation with an unknown outcome.
    pub process: i64,
    /// The key of the object if the history has several objects, and `null` otherwise.
    pub key: Value,
    /// The client's request.
    pub call: Call,
    /// The result, as far as the client knows it.
    pub outcome: Outcome,
    /// When the request was sent. One operation precedes another if its response is strictly before the other's invocation.
    pub invoke: i64,
    /// When the client learned the outcome. `None` if and only if the outcome is unknown.
    pub response: Option<i64>,
}

/// What a client knows about the result of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The operation took effect and returned this answer.
    Ok(Answer),
    /// The operation did not take effect and never will.
    Fail,
    /// The operation may take effect at any time after its invocation, or never.
    Unknown,
}

/// The request of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "most variants are self-explanatory")]
pub enum Call {
    Read,
    Write(Value),
    /// Compare-and-set: write `new` if the register holds `expected`.
    Cas {
        expected: Value,
        new: Value,
    },
    /// Append to a string.
    Append(Value),
    Acquire,
    Release,
    /// Enqueue or push an element.
    Insert(Value),
    /// Dequeue or pop an element.
    Take,
    /// Add an element to a set, or broadcast a message.
    Add(Value),
    /// Remove an element from a set.
    Remove(Value),
    /// Ask whether an element is in a set.
    Contains(Value),
    /// Add an amount to a counter.
    Increment(i64),
    /// Move an amount from one account to another.
    Transfer {
        from: Value,
        to: Value,
        amount: i64,
    },
    /// Append a message to a log.
    Send(Value),
    /// Read the next messages of all logs to which the client subscribes.
    Poll,
    /// Set the logs that the client polls, like Kafka's `assign`. The client then reads each log in order.
    Assign(Box<[Value]>),
    /// Set the logs that the client may poll, like Kafka's `subscribe`. The system can reassign them at any time.
    Subscribe(Box<[Value]>),
    /// Generate a unique id.
    Generate,
    /// Send a value for the service to return unchanged.
    Echo(Value),
    /// Several accesses that take effect atomically.
    Transaction(Box<[Access]>),
}

/// A read or write within a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    /// The key of the register or list.
    pub key: Value,
    /// Whether the transaction reads or writes the key.
    pub act: Act,
}

/// The kind of an [`Access`]: a read or a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Act {
    /// Read the register's value, or the whole list.
    Read,
    /// Write a value, or append an element to a list.
    Write(Value),
}

/// The result of a successful operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// The operation returned no value.
    Done,
    /// The value that was read, dequeued, popped or generated; `null` if there was none.
    Value(Value),
    /// Whether a compare-and-set succeeded, a set changed, or a set contains the element.
    Flag(bool),
    /// The value of a counter, the offset of a message, or a fencing token.
    Number(i64),
    /// The balance of each account, sorted by account.
    Balances(Box<[(Value, i64)]>),
    /// The messages of a poll. The messages of each log are in the order in which the client received them.
    Messages(Box<[Message]>),
    /// The elements of a set, in any order.
    Values(Box<[Value]>),
    /// The results of a transaction's reads, in order.
    Found(Box<[ReadResult]>),
}

/// A message that a client polled from a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Message {
    /// The key that names the log.
    pub key: Value,
    /// The position in the log. There may be gaps between the offsets of successive messages.
    pub offset: i64,
    /// The payload.
    pub value: Value,
}

/// The result of one read in a transaction: the value of a register, or the elements of a list.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants are self-explanatory")]
pub enum ReadResult {
    Value(Value),
    List(Box<[Value]>),
}

impl History {
    /// The value of a register before the first operation.
    pub fn initial(&self, key: Value) -> Value {
        match &self.init {
            Init::Value(value) => *value,
            Init::Keyed(pairs) => pairs.binary_search_by_key(&key, |(name, _)| *name).map_or(Value::NULL, |index| pairs[index].1),
            _ => Value::NULL,
        }
    }

    /// The elements of a queue, stack or set before the first operation.
    pub(crate) fn initial_elements(&self) -> &[Value] {
        match &self.init {
            Init::Values(values) => values,
            _ => &[],
        }
    }
}

/// The results of a transaction's reads; empty without an answer.
pub(crate) fn read_results(answer: Option<&Answer>) -> &[ReadResult] {
    match answer {
        Some(Answer::Found(results)) => results,
        _ => &[],
    }
}

/// The name of a process in evidence.
pub(crate) fn process_name(process: impl std::fmt::Display) -> String {
    format!("process {process}")
}

impl Operation {
    /// The name of the operation's process in evidence.
    pub fn process_name(&self) -> String {
        process_name(self.process)
    }

    /// The answer, if the operation succeeded.
    pub fn answer(&self) -> Option<&Answer> {
        match &self.outcome {
            Outcome::Ok(answer) => Some(answer),
            Outcome::Fail | Outcome::Unknown => None,
        }
    }

    /// Whether the operation succeeded.
    pub fn is_ok(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(_))
    }

    /// Whether the operation may have taken effect, that is, whether it did not definitely fail.
    pub fn is_possible(&self) -> bool {
        !matches!(self.outcome, Outcome::Fail)
    }

    /// Approximate memory use in bytes.
    pub fn bytes(&self) -> u64 {
        const ALLOCATION_BYTES: usize = 16;
        let call_bytes = match &self.call {
            Call::Transaction(accesses) => size_of_val::<[Access]>(accesses),
            Call::Assign(keys) | Call::Subscribe(keys) => size_of_val::<[Value]>(keys),
            _ => 0,
        };
        let list_bytes = |result: &ReadResult| match result {
            ReadResult::List(list) => size_of_val::<[Value]>(list) + ALLOCATION_BYTES,
            ReadResult::Value(_) => 0,
        };
        let answer_bytes = match self.answer() {
            Some(Answer::Values(values)) => size_of_val::<[Value]>(values),
            Some(Answer::Balances(balances)) => size_of_val::<[(Value, i64)]>(balances),
            Some(Answer::Messages(messages)) => size_of_val::<[Message]>(messages),
            Some(Answer::Found(results)) => size_of_val::<[ReadResult]>(results) + results.iter().map(list_bytes).sum::<usize>(),
            _ => 0,
        };
        (size_of::<Operation>() + call_bytes + answer_bytes) as u64
    }
}
