//! Traces each read of a register to the transaction that wrote its value, and reports reads that no valid write explains.

use super::{InvalidRead, InvalidReadKind, Key, NONE, Read, ReadLocation, TracedHistory, WriterChoices, Writes, for_each_read};
use crate::history::{Outcome, ReadResult, Value};
use crate::isolation::{KeyOrder, Level};

/// An external read: a read of a register that the reading transaction has not yet written.
struct RegisterRead {
    operation: u32,
    key: u32,
    /// The operation that wrote the value; [`NONE`] for the initial value.
    writer: u32,
}

pub(super) fn trace<'a>(writes: Writes<'a>, level: Level, choices: &mut WriterChoices) -> TracedHistory<'a> {
    let mut tracer = RegisterTracer {
        writes: &writes,
        level,
        initial_values: writes.keys.iter().map(|key| writes.history.initial(*key)).collect(),
        reads: Vec::new(),
        invalid_reads: Vec::new(),
        observed: vec![false; writes.history.operations.len()],
        ambiguity: None,
    };
    for_each_read(&writes, |location, result, latest_own_write| match result {
        ReadResult::Value(value) => tracer.add_read(location, *value, latest_own_write, choices),
        ReadResult::List(_) => unreachable!("a read of a register found {result:?}"),
    });
    let (transaction_numbers, transactions) = writes.number_transactions(level, &tracer.observed);
    let keys: Vec<Key> = (0..writes.keys.len() as u32).map(|key| collect_versions(&writes, key, &transaction_numbers)).collect();
    let convert_read = |read: &RegisterRead| {
        let version = match read.writer {
            NONE => 0,
            writer => {
                let position = keys[read.key as usize].unobserved.binary_search(&transaction_numbers[writer as usize]);
                // Uncommitted writes create no version.
                position.ok()? as u32 + 1
            }
        };
        let is_update = writes.own_writes(read.operation, read.key).next().is_some();
        Some(Read { reader: transaction_numbers[read.operation as usize], key: read.key, version, is_update })
    };
    let reads = tracer.reads.iter().filter_map(convert_read).collect();
    let RegisterTracer { invalid_reads, ambiguity, .. } = tracer;
    TracedHistory { history: writes.history, transactions, keys, reads, invalid_reads, ambiguity, key_order: KeyOrder::Open }
}

/// Lists the committed writers of a key. All count as unobserved, because reads of registers do not reveal the version order.
fn collect_versions(writes: &Writes<'_>, key: u32, transaction_numbers: &[u32]) -> Key {
    let mut unobserved: Vec<u32> =
        writes.writes_to(key).iter().map(|write| transaction_numbers[writes.operation[*write as usize] as usize]).collect();
    unobserved.retain(|writer| *writer != NONE);
    unobserved.sort_unstable();
    unobserved.dedup();
    Key { name: writes.keys[key as usize], observed: Vec::new(), unobserved }
}

struct RegisterTracer<'w, 'a> {
    writes: &'w Writes<'a>,
    level: Level,
    initial_values: Vec<Value>,
    reads: Vec<RegisterRead>,
    invalid_reads: Vec<InvalidRead>,
    /// For each operation, whether a committed transaction read one of its writes.
    observed: Vec<bool>,
    ambiguity: Option<String>,
}

impl RegisterTracer<'_, '_> {
    fn report(&mut self, kind: InvalidReadKind, location: ReadLocation, other_operation: u32, value: Value) {
        self.invalid_reads.push(self.writes.invalid_read(kind, location, other_operation, value));
    }

    /// Traces a read. If the transaction has already written the key, the read must return that value.
    fn add_read(&mut self, location: ReadLocation, value: Value, latest_own_write: u32, choices: &mut WriterChoices) {
        if latest_own_write == NONE {
            self.trace_read(location, value, choices);
        } else if value != self.writes.value[latest_own_write as usize] {
            let is_later = |write: u32| write > latest_own_write && self.writes.value[write as usize] == value;
            let is_future = self.writes.own_writes(location.operation, location.key).any(is_later);
            let kind = if is_future { InvalidReadKind::FutureRead } else { InvalidReadKind::Internal };
            self.report(kind, location, location.operation, value);
        }
    }

    /// Finds the writer of the value that an external read returned.
    fn trace_read(&mut self, location: ReadLocation, value: Value, choices: &mut WriterChoices) {
        let ReadLocation { operation, key, .. } = location;
        let (rank, mut candidates) = self.best_writers(operation, key, value);
        if candidates.is_empty() {
            return self.report(InvalidReadKind::Garbage, location, NONE, value);
        }
        if self.level == Level::ReadUncommitted && rank < WriterRank::OwnLater {
            // Uncommitted and intermediate writes say nothing about the order of versions, so their writers do not matter.
            return;
        }
        let writer = match candidates[..] {
            [first, second, ..] if rank == WriterRank::Valid => {
                self.ambiguity = Some(self.writes.describe_ambiguity(key, value, first, second));
                candidates.swap_remove(choices.pick(candidates.len()))
            }
            _ => candidates[0],
        };
        match rank {
            WriterRank::Valid => {}
            WriterRank::Intermediate => self.report(InvalidReadKind::IntermediateRead, location, writer, value),
            WriterRank::Aborted => return self.report(InvalidReadKind::AbortedRead, location, writer, value),
            WriterRank::OwnLater => return self.report(InvalidReadKind::FutureRead, location, writer, value),
        }
        if writer != NONE {
            self.observed[writer as usize] = true;
        }
        self.reads.push(RegisterRead { operation, key, writer });
    }

    /// Returns the best rank among the possible writers of a value, and the writers of that rank. [`NONE`] stands for the initial
    /// value.
    fn best_writers(&self, reader: u32, key: u32, value: Value) -> (WriterRank, Vec<u32>) {
        let mut ranked: Vec<(WriterRank, u32)> = Vec::new();
        if value == self.initial_values[key as usize] {
            ranked.push((WriterRank::Valid, NONE));
        }
        for write in self.writes.writes_of_value(key, value) {
            let writer = self.writes.operation[*write as usize];
            let rank = match self.writes.outcome(writer) {
                _ if writer == reader => WriterRank::OwnLater,
                Outcome::Fail => WriterRank::Aborted,
                _ if !self.writes.is_final[*write as usize] => WriterRank::Intermediate,
                _ => WriterRank::Valid,
            };
            ranked.push((rank, writer));
        }
        let best = ranked.iter().map(|(rank, _)| *rank).min().unwrap_or(WriterRank::Valid);
        (best, ranked.into_iter().filter(|(rank, _)| *rank == best).map(|(_, writer)| writer).collect())
    }
}

/// Ranks the writes that could explain a read, from best to worst. Read committed and stronger levels allow only `Valid`, and no
/// level allows `OwnLater`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum WriterRank {
    /// The initial value, or the final write of another transaction that did not fail.
    Valid,
    /// A write that its own transaction overwrote.
    Intermediate,
    Aborted,
    /// A write that the reader itself made after the read.
    OwnLater,
}
