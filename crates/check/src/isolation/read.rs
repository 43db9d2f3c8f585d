//! Traces each value that was read back to the transaction that wrote it (the reads-from relation). Also detects *invalid* reads,
//! which no order of the transactions can explain. The solver then looks for dependency cycles in the result.

use super::groups::Groups;
use super::{KeyOrder, Level};
use crate::history::{Access, Act, Answer, Call, History, Model, Operation, Outcome, ReadResult, Value, read_results};

mod lists;
mod registers;

/// Marks the absence of a transaction, write or index.
pub(super) const NONE: u32 = u32::MAX;

/// A history in which every read has been assigned its writer.
pub(super) struct TracedHistory<'a> {
    pub(super) history: &'a History,
    /// The committed transactions, as indices of operations. A transaction's number is its index here.
    pub(super) transactions: Vec<u32>,
    pub(super) keys: Vec<Key>,
    /// The reads of committed transactions, excluding reads of their own writes.
    pub(super) reads: Vec<Read>,
    /// Reads that are invalid at this level.
    pub(super) invalid_reads: Vec<InvalidRead>,
    /// Describes one value that has several possible writers, if there is such a value.
    pub(super) ambiguity: Option<String>,
    /// An assumption about the versions of each register.
    pub(super) key_order: KeyOrder,
}

impl TracedHistory<'_> {
    /// The operation of the committed transaction with this number.
    pub(super) fn operation(&self, transaction: u32) -> &Operation {
        &self.history.operations[self.transactions[transaction as usize] as usize]
    }
}

/// A key with its committed versions. Version 0 is the initial version; the `observed` versions follow, then the `unobserved`.
pub(super) struct Key {
    pub(super) name: Value,
    /// The writers of versions whose order follows from reads, in that order.
    pub(super) observed: Vec<u32>,
    /// The writers of the remaining versions, which follow those of `observed` in an unknown order. Invariant: sorted.
    pub(super) unobserved: Vec<u32>,
}

/// A read of the initial version, or of a version that another transaction wrote.
pub(super) struct Read {
    pub(super) reader: u32,
    pub(super) key: u32,
    /// Numbered as in [`Key`].
    pub(super) version: u32,
    /// Whether the reader also wrote the key.
    pub(super) is_update: bool,
}

/// A read that no order of the transactions can explain.
#[derive(Clone, Copy)]
pub(super) struct InvalidRead {
    pub(super) kind: InvalidReadKind,
    /// The index of the reading operation.
    pub(super) reader: u32,
    /// The index of the other operation involved, such as the aborted writer, or [`NONE`].
    pub(super) other: u32,
    pub(super) key: Value,
    /// The value that makes the read invalid.
    pub(super) value: Value,
    /// The index among the operation's reads.
    pub(super) read_index: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum InvalidReadKind {
    /// A value that was never written.
    Garbage,
    /// A list that contains an element more often than it was written.
    Duplicates,
    /// Two lists of a key, neither of which is a prefix of the other.
    IncompatibleOrders,
    /// A read that contradicts the transaction's own earlier writes.
    Internal,
    /// A read of a value that the transaction itself wrote only later.
    FutureRead,
    /// A read of a value that a failed transaction wrote: Adya's G1a.
    AbortedRead,
    /// A read of a value that its writer overwrote: Adya's G1b.
    IntermediateRead,
}

/// Selects a writer for each read with several possible writers. Enumerates all combinations by backtracking.
#[derive(Default)]
pub(super) struct WriterChoices {
    /// For each choice, the selected index and the number of alternatives.
    selected: Vec<(u32, u32)>,
    next_choice: usize,
}

impl WriterChoices {
    /// Restarts the replay of the recorded selections at the first choice.
    pub(super) fn rewind(&mut self) {
        self.next_choice = 0;
    }

    /// Selects one of `count` alternatives. After [`WriterChoices::rewind`], this replays the recorded selections; a new choice
    /// starts with alternative 0.
    fn pick(&mut self, count: usize) -> usize {
        if self.next_choice == self.selected.len() {
            self.selected.push((0, count as u32));
        }
        self.next_choice += 1;
        self.selected[self.next_choice - 1].0 as usize
    }

    /// Moves to the next combination. Returns `false` after the last.
    pub(super) fn next_combination(&mut self) -> bool {
        while let Some((choice, count)) = self.selected.pop() {
            if choice + 1 < count {
                self.selected.push((choice + 1, count));
                return true;
            }
        }
        false
    }
}

/// Finds the writers of all reads, as selected by `choices`.
pub(super) fn trace_history<'a>(history: &'a History, level: Level, choices: &mut WriterChoices) -> TracedHistory<'a> {
    let writes = Writes::new(history);
    match history.model {
        Model::ListAppend => lists::trace(writes, level, choices),
        _ => registers::trace(writes, level, choices),
    }
}

pub(super) fn accesses(operation: &Operation) -> &[Access] {
    match &operation.call {
        Call::Transaction(accesses) => accesses,
        other => unreachable!("{other:?} in a history of transactions"),
    }
}

/// Describes the first transaction whose number of results differs from its number of reads, if any.
pub(super) fn find_wrong_result_count(history: &History) -> Option<String> {
    history.operations.iter().find_map(|operation| {
        let Some(Answer::Found(results)) = operation.answer() else { return None };
        let read_count = accesses(operation).iter().filter(|access| access.act == Act::Read).count();
        let describe =
            || format!("operation {} needs one result per read: expected {read_count}, found {}", operation.id, results.len());
        (read_count != results.len()).then(describe)
    })
}

/// All writes of a history in order, as parallel arrays indexed by write number.
struct Writes<'a> {
    history: &'a History,
    keys: Vec<Value>,
    /// Maps a key's [`Value::index`] to its index in `keys`.
    key_index: Vec<u32>,
    /// The number of each operation's first write. A final entry holds the total number of writes.
    first_write: Vec<u32>,
    /// The operation of each write.
    operation: Vec<u32>,
    /// The key of each write, as an index in `keys`.
    key: Vec<u32>,
    value: Vec<Value>,
    /// The previous write to the same key by the same transaction, or [`NONE`].
    previous_write: Vec<u32>,
    /// Whether each write is its transaction's last write to the key.
    is_final: Vec<bool>,
    /// The writes to each key, sorted by value and number.
    by_key: Groups,
}

/// Identifies one read within the history.
#[derive(Clone, Copy)]
struct ReadLocation {
    operation: u32,
    /// An index in [`Writes::keys`].
    key: u32,
    /// The index among the operation's reads.
    read_index: u32,
}

impl<'a> Writes<'a> {
    fn new(history: &'a History) -> Writes<'a> {
        let mut writes = Writes {
            history,
            keys: Vec::new(),
            key_index: vec![NONE; history.names.count()],
            first_write: Vec::with_capacity(history.operations.len() + 1),
            operation: Vec::new(),
            key: Vec::new(),
            value: Vec::new(),
            previous_write: Vec::new(),
            is_final: Vec::new(),
            by_key: Groups::new(0, std::iter::empty()),
        };
        writes.collect_writes();
        let mut by_key = Groups::new(writes.keys.len(), writes.key.iter().copied().zip(0..));
        for key in 0..writes.keys.len() as u32 {
            let range = by_key.range(key);
            by_key.items[range].sort_unstable_by_key(|write| (writes.value[*write as usize], *write));
        }
        writes.by_key = by_key;
        writes
    }

    /// Fills all arrays except `by_key`.
    fn collect_writes(&mut self) {
        // The latest write of each key so far.
        let mut latest: Vec<u32> = Vec::new();
        for (operation, index) in self.history.operations.iter().zip(0..) {
            let first_write = self.operation.len() as u32;
            self.first_write.push(first_write);
            for access in accesses(operation) {
                let key = &mut self.key_index[access.key.index()];
                if *key == NONE {
                    *key = self.keys.len() as u32;
                    self.keys.push(access.key);
                    latest.push(NONE);
                }
                let Act::Write(value) = access.act else { continue };
                let previous = std::mem::replace(&mut latest[*key as usize], self.operation.len() as u32);
                let previous_own = if previous != NONE && previous >= first_write { previous } else { NONE };
                if previous_own != NONE {
                    self.is_final[previous_own as usize] = false;
                }
                self.operation.push(index);
                self.key.push(*key);
                self.value.push(value);
                self.previous_write.push(previous_own);
                self.is_final.push(true);
            }
        }
        self.first_write.push(self.operation.len() as u32);
    }

    /// The writes to a key, sorted by value.
    fn writes_to(&self, key: u32) -> &[u32] {
        self.by_key.group(key)
    }

    /// The writes of a value to a key, in order.
    fn writes_of_value(&self, key: u32, value: Value) -> &[u32] {
        let key_writes = self.writes_to(key);
        let start = key_writes.partition_point(|write| self.value[*write as usize] < value);
        let count = key_writes[start..].partition_point(|write| self.value[*write as usize] == value);
        &key_writes[start..start + count]
    }

    /// The writes of a transaction to a key, in order.
    fn own_writes(&self, operation: u32, key: u32) -> impl Iterator<Item = u32> {
        let transaction_writes = self.first_write[operation as usize]..self.first_write[operation as usize + 1];
        transaction_writes.filter(move |write| self.key[*write as usize] == key)
    }

    fn outcome(&self, operation: u32) -> &Outcome {
        &self.history.operations[operation as usize].outcome
    }

    fn is_failed(&self, operation: u32) -> bool {
        *self.outcome(operation) == Outcome::Fail
    }

    fn invalid_read(&self, kind: InvalidReadKind, location: ReadLocation, other: u32, value: Value) -> InvalidRead {
        let ReadLocation { operation: reader, key, read_index } = location;
        InvalidRead { kind, reader, other, key: self.keys[key as usize], value, read_index }
    }

    /// Describes a value with two writers, such as `7 was written to x by T1 and by T2`. [`NONE`] stands for the initial value.
    fn describe_ambiguity(&self, key: u32, value: Value, first: u32, second: u32) -> String {
        let names = &self.history.names;
        let describe_writer = |operation: u32| match operation {
            NONE => "initially".to_string(),
            index => format!("by T{}", self.history.operations[index as usize].id),
        };
        let (value, key) = (names.describe(value), names.describe(self.keys[key as usize]));
        if first == second {
            format!("{value} was written to {key} twice {}", describe_writer(first))
        } else {
            format!("{value} was written to {key} {} and {}", describe_writer(first), describe_writer(second))
        }
    }

    /// Numbers the committed transactions. These are the successful transactions and, above read uncommitted, the transactions
    /// with an unknown outcome that `observed` marks. Returns (transaction number of each operation, operation index of each
    /// transaction).
    fn number_transactions(&self, level: Level, observed: &[bool]) -> (Vec<u32>, Vec<u32>) {
        let (mut numbers, mut transactions) = (vec![NONE; observed.len()], Vec::new());
        for ((operation, is_observed), index) in self.history.operations.iter().zip(observed).zip(0..) {
            let is_unknown = operation.outcome == Outcome::Unknown;
            if operation.is_ok() || (is_unknown && *is_observed && level != Level::ReadUncommitted) {
                numbers[index as usize] = transactions.len() as u32;
                transactions.push(index);
            }
        }
        (numbers, transactions)
    }
}

/// Calls `visit(location, result, latest_own_write)` for each read of a successful transaction. `latest_own_write` is the
/// transaction's latest earlier write to the key, or [`NONE`].
fn for_each_read<'a>(writes: &Writes<'a>, mut visit: impl FnMut(ReadLocation, &'a ReadResult, u32)) {
    // The latest write to each key so far, by any transaction.
    let mut latest_writes = vec![NONE; writes.keys.len()];
    let operations: &'a [Operation] = &writes.history.operations;
    for (transaction, operation) in operations.iter().zip(0..).filter(|(transaction, _)| transaction.is_ok()) {
        let first_write = writes.first_write[operation as usize];
        let (mut next_write, mut results) = (first_write, read_results(transaction.answer()).iter().zip(0..));
        for access in accesses(transaction) {
            let key = writes.key_index[access.key.index()];
            let latest_write = &mut latest_writes[key as usize];
            if let Act::Write(_) = access.act {
                *latest_write = next_write;
                next_write += 1;
            } else {
                let (result, read_index) = results.next().expect("every read has a result");
                let latest_own_write = if *latest_write < first_write { NONE } else { *latest_write };
                visit(ReadLocation { operation, key, read_index }, result, latest_own_write);
            }
        }
    }
}
