//! Traces the elements of list reads to their writers. Every list read from a key must be a prefix of the key's longest list, so
//! only the elements of the longest list need tracing.

use super::{InvalidRead, InvalidReadKind, Key, NONE, Read, ReadLocation, TracedHistory, WriterChoices, Writes, for_each_read};
use crate::history::{Outcome, ReadResult, Value};
use crate::isolation::{KeyOrder, Level};

/// A read of a list before its writers are known.
struct ListRead {
    location: ReadLocation,
    /// The number of elements that precede the reader's own appends.
    prefix_length: u32,
    /// The reader's latest write to the key before the read, or [`NONE`].
    latest_own_write: u32,
}

/// The longest list read from a key, and the read that returned it.
#[derive(Clone, Copy)]
struct LongestList<'a> {
    list: &'a [Value],
    location: ReadLocation,
}

/// Traces reads in three steps: it collects the reads, finds the writers of each longest list, and numbers the versions.
struct ListTracer<'w, 'a> {
    writes: &'w Writes<'a>,
    level: Level,
    reads: Vec<ListRead>,
    longest: Vec<LongestList<'a>>,
    invalid_reads: Vec<InvalidRead>,
    /// The position of each write in its key's longest list, or [`NONE`].
    position: Vec<u32>,
    /// The writes in each key's longest list; [`NONE`] for elements that were never written.
    append_orders: Vec<Vec<u32>>,
    /// For each operation, whether a committed transaction read one of its writes.
    observed: Vec<bool>,
    ambiguity: Option<String>,
}

pub(super) fn trace<'a>(writes: Writes<'a>, level: Level, choices: &mut WriterChoices) -> TracedHistory<'a> {
    let nothing_read = |key| LongestList { list: &[], location: ReadLocation { operation: NONE, key, read_index: 0 } };
    let mut tracer = ListTracer {
        writes: &writes,
        level,
        reads: Vec::new(),
        longest: (0..writes.keys.len() as u32).map(nothing_read).collect(),
        invalid_reads: Vec::new(),
        position: vec![NONE; writes.operation.len()],
        append_orders: Vec::with_capacity(writes.keys.len()),
        observed: vec![false; writes.history.operations.len()],
        ambiguity: None,
    };
    for_each_read(&writes, |location, result, latest_own_write| match result {
        ReadResult::List(list) => tracer.add_read(location, list, latest_own_write),
        ReadResult::Value(_) => unreachable!("a read of a list found {result:?}"),
    });
    for key in 0..writes.keys.len() as u32 {
        tracer.find_writers(key, choices);
    }
    let (transaction_numbers, transactions) = writes.number_transactions(level, &tracer.observed);
    let (keys, versions) = tracer.collect_keys(&transaction_numbers);
    let reads = tracer.collect_versions_read(&transaction_numbers, &versions);
    let ListTracer { invalid_reads, ambiguity, .. } = tracer;
    TracedHistory { history: writes.history, transactions, keys, reads, invalid_reads, ambiguity, key_order: KeyOrder::Open }
}

impl<'a> ListTracer<'_, 'a> {
    fn report(&mut self, kind: InvalidReadKind, location: ReadLocation, other_operation: u32, value: Value) {
        self.invalid_reads.push(self.writes.invalid_read(kind, location, other_operation, value));
    }

    /// Compares a read with the reader's own earlier writes, and with the longest list of the key.
    fn add_read(&mut self, location: ReadLocation, list: &'a [Value], latest_own_write: u32) {
        match self.length_before_own_appends(list, latest_own_write) {
            Err(missing_write) => {
                let value = self.writes.value[missing_write as usize];
                self.report(InvalidReadKind::Internal, location, location.operation, value);
            }
            Ok(prefix_length) if self.merge_with_longest(list, location) => {
                self.reads.push(ListRead { location, prefix_length, latest_own_write })
            }
            Ok(_) => {}
        }
    }

    /// Counts the elements that precede the reader's own appends, which must end the list. Returns `Err(write)` if one of those
    /// appends is missing.
    fn length_before_own_appends(&self, list: &[Value], latest_own_write: u32) -> Result<u32, u32> {
        let (mut write, mut prefix_length) = (latest_own_write, list.len());
        while write != NONE {
            match prefix_length.checked_sub(1) {
                Some(last) if list[last] == self.writes.value[write as usize] => prefix_length = last,
                _ => return Err(write),
            }
            write = self.writes.previous_write[write as usize];
        }
        Ok(prefix_length as u32)
    }

    /// Returns whether `list` is a prefix or an extension of the key's longest list so far. An extension becomes the new longest
    /// list; a mismatch is reported as an invalid read.
    fn merge_with_longest(&mut self, list: &'a [Value], location: ReadLocation) -> bool {
        let longest = self.longest[location.key as usize];
        if let Some((value, _)) = list.iter().zip(longest.list).find(|(value, expected)| value != expected) {
            self.report(InvalidReadKind::IncompatibleOrders, location, longest.location.operation, *value);
            return false;
        }
        if list.len() > longest.list.len() {
            self.longest[location.key as usize] = LongestList { list, location };
        }
        true
    }

    /// Finds the writer of each element of the key's longest list.
    fn find_writers(&mut self, key: u32, choices: &mut WriterChoices) {
        let LongestList { list, location } = self.longest[key as usize];
        let mut order = Vec::with_capacity(list.len());
        for (value, index) in list.iter().zip(0..) {
            let write = self.pick_write(key, *value, choices);
            order.push(write);
            if write == NONE {
                let value_writes = self.writes.writes_of_value(key, *value);
                let kind = if value_writes.is_empty() { InvalidReadKind::Garbage } else { InvalidReadKind::Duplicates };
                let writer = value_writes.first().map_or(NONE, |write| self.writes.operation[*write as usize]);
                self.report(kind, location, writer, *value);
                continue;
            }
            self.position[write as usize] = index;
            self.check_writer(write, location);
        }
        self.append_orders.push(order);
    }

    /// Picks the write that appended `value` to the longest list. Returns [`NONE`] if every write of the value is already used.
    fn pick_write(&mut self, key: u32, value: Value, choices: &mut WriterChoices) -> u32 {
        let writes = self.writes;
        let operation_of = |write: u32| writes.operation[write as usize];
        let is_available = |write: &u32| {
            let previous_write = writes.previous_write[*write as usize];
            // If a transaction wrote a value several times, its writes are used in order.
            let is_next_of_its_transaction = writes
                .own_writes(operation_of(*write), key)
                .all(|own| own >= *write || writes.value[own as usize] != value || self.position[own as usize] != NONE);
            self.position[*write as usize] == NONE && (previous_write == NONE || is_next_of_its_transaction)
        };
        let value_writes = writes.writes_of_value(key, value);
        if let [write] = value_writes {
            return if self.position[*write as usize] == NONE { *write } else { NONE };
        }
        let mut candidates: Vec<u32> = value_writes.iter().copied().filter(is_available).collect();
        // Prefer writes that did not abort, because reading an aborted write is a violation.
        if self.level != Level::ReadUncommitted && candidates.iter().any(|write| !writes.is_failed(operation_of(*write))) {
            candidates.retain(|write| !writes.is_failed(operation_of(*write)));
        }
        match candidates[..] {
            [] => NONE,
            [write] => write,
            [first, second, ..] => {
                self.ambiguity = Some(writes.describe_ambiguity(key, value, operation_of(first), operation_of(second)));
                candidates[choices.pick(candidates.len())]
            }
        }
    }

    /// Reports a write in the list if its transaction aborted, or if that transaction's previous append is missing. Marks the
    /// writer as observed.
    fn check_writer(&mut self, write: u32, location: ReadLocation) {
        let writer = self.writes.operation[write as usize];
        let (value, previous) = (self.writes.value[write as usize], self.writes.previous_write[write as usize]);
        let is_read_uncommitted = self.level == Level::ReadUncommitted;
        match self.writes.outcome(writer) {
            Outcome::Fail if is_read_uncommitted => return,
            Outcome::Fail => return self.report(InvalidReadKind::AbortedRead, location, writer, value),
            Outcome::Unknown if is_read_uncommitted => return,
            Outcome::Unknown | Outcome::Ok(_) => self.observed[writer as usize] = true,
        }
        // The appends of a transaction keep their order.
        if previous != NONE && self.position[previous as usize] == NONE {
            self.report(InvalidReadKind::IncompatibleOrders, location, writer, value);
        }
    }

    /// Returns the keys with their versions, and for each key the version that ends at each position of its longest list.
    /// `transaction_numbers` is indexed by operation.
    fn collect_keys(&self, transaction_numbers: &[u32]) -> (Vec<Key>, Vec<Vec<u32>>) {
        let writer_number =
            |write: u32| if write == NONE { NONE } else { transaction_numbers[self.writes.operation[write as usize] as usize] };
        let key_with_versions = |(order, key): (&Vec<u32>, u32)| {
            let mut observed = Vec::new();
            let mut versions = Vec::with_capacity(order.len());
            for write in order {
                let writer = writer_number(*write);
                if writer != NONE && observed.last() != Some(&writer) {
                    observed.push(writer);
                }
                versions.push(observed.len() as u32);
            }
            // Writes that no read observed come after the others, in an unknown order.
            let unobserved_writes = self.writes.writes_to(key).iter().filter(|write| self.position[**write as usize] == NONE);
            let mut unobserved: Vec<u32> = unobserved_writes.map(|write| writer_number(*write)).collect();
            unobserved.retain(|writer| *writer != NONE && observed.last() != Some(writer));
            unobserved.sort_unstable();
            unobserved.dedup();
            (Key { name: self.writes.keys[key as usize], observed, unobserved }, versions)
        };
        self.append_orders.iter().zip(0..).map(key_with_versions).unzip()
    }

    /// Returns the versions that were read, and reports reads that are invalid.
    fn collect_versions_read(&mut self, transaction_numbers: &[u32], versions: &[Vec<u32>]) -> Vec<Read> {
        let mut reads = Vec::with_capacity(self.reads.len());
        for read in std::mem::take(&mut self.reads) {
            let ListRead { location, prefix_length, latest_own_write } = read;
            let ReadLocation { operation, key, .. } = location;
            let is_update = match self.check_own_writes(&read) {
                Err(write) => {
                    // The reader's own write appears among the other transactions' elements. It is either a write made after the
                    // read, or a duplicate of an earlier write.
                    let kind = if latest_own_write == NONE || write > latest_own_write {
                        InvalidReadKind::FutureRead
                    } else {
                        InvalidReadKind::Duplicates
                    };
                    self.report(kind, location, operation, self.writes.value[write as usize]);
                    continue;
                }
                Ok(is_update) => is_update,
            };
            if let Some(write) = self.find_displaced_write(&read) {
                self.report(InvalidReadKind::Internal, location, operation, self.writes.value[write as usize]);
                continue;
            }
            let version = prefix_length.checked_sub(1).map_or(0, |last| versions[key as usize][last as usize]);
            reads.push(Read { reader: transaction_numbers[operation as usize], key, version, is_update });
            self.check_last_element(&read);
        }
        reads
    }

    /// Returns whether the reader writes the key, or `Err(write)` if its own write appears among the other transactions'
    /// elements.
    fn check_own_writes(&self, read: &ListRead) -> Result<bool, u32> {
        let mut is_update = false;
        for write in self.writes.own_writes(read.location.operation, read.location.key) {
            is_update = true;
            if self.position[write as usize] < read.prefix_length {
                return Err(write);
            }
        }
        Ok(is_update)
    }

    /// Finds an own append that should end the list, but whose position there was assigned to another write of the same value.
    fn find_displaced_write(&self, read: &ListRead) -> Option<u32> {
        let not_none = |write: u32| Some(write).filter(|write| *write != NONE);
        let previous_write = |write: &u32| not_none(self.writes.previous_write[*write as usize]);
        let own_writes: Vec<u32> = std::iter::successors(not_none(read.latest_own_write), previous_write).collect();
        let is_displaced = |(write, index): &(u32, u32)| self.position[*write as usize] != *index;
        own_writes.into_iter().rev().zip(read.prefix_length..).find(is_displaced).map(|(write, _)| write)
    }

    /// Reports a read that ends with a write that is not its transaction's last write to the key (Adya's G1b).
    fn check_last_element(&mut self, read: &ListRead) {
        let Some(last_index) = read.prefix_length.checked_sub(1) else { return };
        let write = self.append_orders[read.location.key as usize][last_index as usize];
        if self.level == Level::ReadUncommitted || write == NONE || self.writes.is_final[write as usize] {
            return;
        }
        let writer = self.writes.operation[write as usize];
        if !self.writes.is_failed(writer) {
            let value = self.writes.value[write as usize];
            self.report(InvalidReadKind::IntermediateRead, read.location, writer, value);
        }
    }
}
