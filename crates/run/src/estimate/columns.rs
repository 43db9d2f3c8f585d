//! Append-only columns that can be read any number of times. The columns of a `ColumnStore` share a memory budget, and write
//! the values beyond it to a file that the caller provides.
//!
//! The file consists of blocks. Each starts with two words, the offset of the column's next block and the length of its own
//! payload, so a column needs no index that would grow with its length.

use quorate_engine::outcome::Digest;
use quorate_scenario::statistics::{Latencies, Unserved};
use std::borrow::Cow;
use std::cell::RefCell;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::iter;

/// A column writes a block once it has this many bytes.
const BLOCK_BYTES: usize = 32 << 10;

/// Storage for the results that exceed the memory budget, such as a temporary file.
pub trait SpillFile: Read + Write + Seek + Send {}

impl<F: Read + Write + Seek + Send> SpillFile for F {}

/// A value that a column can hold.
pub trait Record: Clone + 'static {
    fn memory_bytes(&self) -> usize {
        size_of::<Self>()
    }

    fn encode(&self, bytes: &mut Vec<u8>);

    /// Decodes the first record of `words`, and returns it with the remaining words.
    fn decode(words: &[Word]) -> (Self, &[Word]);
}

type Word = [u8; 8];

impl Record for f64 {
    fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend(self.to_le_bytes());
    }

    fn decode(words: &[Word]) -> (f64, &[Word]) {
        (f64::from_le_bytes(words[0]), &words[1..])
    }
}

impl Record for Digest {
    fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend(self.0.to_le_bytes());
    }

    fn decode(words: &[Word]) -> (Digest, &[Word]) {
        let [low, high] = [words[0], words[1]].map(|word| u128::from(u64::from_le_bytes(word)));
        (Digest(high << 64 | low), &words[2..])
    }
}

impl Record for Latencies {
    fn memory_bytes(&self) -> usize {
        size_of::<Latencies>() + self.heap_bytes()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend((self.counts().len() as u64).to_le_bytes());
        for (max, count) in self.counts() {
            bytes.extend(max.to_le_bytes());
            bytes.extend(count.to_le_bytes());
        }
        bytes.extend(u64::from(self.unserved().is_some()).to_le_bytes());
        if let Some(unserved) = self.unserved() {
            unserved.refused_while_down.encode(bytes);
            unserved.in_flight.encode(bytes);
            bytes.extend(unserved.abandoned_count.to_le_bytes());
        }
        bytes.extend(u64::from(self.narrower_window().is_some()).to_le_bytes());
        self.narrower_window().into_iter().for_each(|window| window.encode(bytes));
    }

    fn decode(words: &[Word]) -> (Latencies, &[Word]) {
        let (buckets, rest) = words[1..].split_at(2 * u64::from_le_bytes(words[0]) as usize);
        let counts = buckets.as_chunks().0.iter().map(|[max, count]| (u64::from_le_bytes(*max), u64::from_le_bytes(*count)));
        let (unserved, rest) = decode_unserved(rest);
        let all = Latencies::from_counts(counts).with_unserved(unserved);
        if rest[0] == Word::default() {
            return (all, &rest[1..]);
        }
        let (window, rest) = Latencies::decode(&rest[1..]);
        (all.with_window(window), rest)
    }
}

fn decode_unserved(words: &[Word]) -> (Unserved, &[Word]) {
    if words[0] == Word::default() {
        return (Unserved::default(), &words[1..]);
    }
    let (refused_while_down, rest) = Latencies::decode(&words[1..]);
    let (in_flight, rest) = Latencies::decode(rest);
    (Unserved { refused_while_down, abandoned_count: u64::from_le_bytes(rest[0]), in_flight }, &rest[1..])
}

/// The memory budget and the file that several columns share.
pub(crate) struct ColumnStore {
    free_memory_bytes: usize,
    file: RefCell<Box<dyn SpillFile>>,
    /// A pass that cannot read a block ends early and leaves its error here, so that statistics can take plain iterators.
    read_error: RefCell<Option<io::Error>>,
}

impl ColumnStore {
    pub(crate) fn new(memory_bytes: usize, file: Box<dyn SpillFile>) -> ColumnStore {
        ColumnStore { free_memory_bytes: memory_bytes, file: RefCell::new(file), read_error: RefCell::new(None) }
    }

    /// Evaluates `passes`, which reads columns of this store. Discards the result if any of its reads failed.
    pub(crate) fn read<T>(&self, passes: impl FnOnce() -> T) -> io::Result<T> {
        let result = passes();
        self.read_error.take().map_or(Ok(result), Err)
    }

    /// Appends a block, links it to the block at `previous`, and returns its offset.
    fn write_block(&mut self, payload: &[u8], previous: Option<u64>) -> io::Result<u64> {
        let file = self.file.get_mut();
        let offset = file.seek(SeekFrom::End(0))?;
        file.write_all([0, payload.len() as u64].map(u64::to_le_bytes).as_flattened())?;
        file.write_all(payload)?;
        if let Some(previous) = previous {
            file.seek(SeekFrom::Start(previous))?;
            file.write_all(&offset.to_le_bytes())?;
        }
        Ok(offset)
    }

    /// Returns the payload of a block and the offset of the next one.
    fn read_block(&self, offset: u64) -> io::Result<(Vec<u8>, Option<u64>)> {
        let mut file = self.file.borrow_mut();
        let mut header = [Word::default(); 2];
        file.seek(SeekFrom::Start(offset))?;
        file.read_exact(header.as_flattened_mut())?;
        let [next, length] = header.map(u64::from_le_bytes);
        let mut payload = vec![0; length as usize];
        file.read_exact(&mut payload)?;
        // A block follows its predecessor in the file, so the offset 0 is free to mark the last block.
        Ok((payload, (next > 0).then_some(next)))
    }

    fn payloads(&self, first_block: Option<u64>) -> impl Iterator<Item = Vec<u8>> + Clone {
        let mut next_block = first_block;
        iter::from_fn(move || {
            let block = self.read_block(next_block.take()?);
            let (payload, next) = block.map_err(|error| self.read_error.replace(Some(error))).ok()?;
            next_block = next;
            Some(payload)
        })
    }
}

/// A sequence of values: first those that fit the memory budget, then those in the file, then those of an unfinished block.
pub struct Column<T> {
    in_memory: Vec<T>,
    first_block: Option<u64>,
    last_block: Option<u64>,
    unwritten: Vec<u8>,
}

impl<T: Record> Column<T> {
    pub(crate) fn new() -> Column<T> {
        Column { in_memory: Vec::new(), first_block: None, last_block: None, unwritten: Vec::new() }
    }

    pub(crate) fn push(&mut self, value: T, store: &mut ColumnStore) -> io::Result<()> {
        // Once the budget is spent it stays at 0, so a small value never overtakes a large one that was spilled.
        store.free_memory_bytes = store.free_memory_bytes.saturating_sub(value.memory_bytes());
        if store.free_memory_bytes > 0 {
            self.in_memory.push(value);
            return Ok(());
        }
        value.encode(&mut self.unwritten);
        if self.unwritten.len() >= BLOCK_BYTES {
            self.last_block = Some(store.write_block(&self.unwritten, self.last_block)?);
            self.first_block = self.first_block.or(self.last_block);
            self.unwritten.clear();
        }
        Ok(())
    }

    /// Returns one pass over the values. Call this only within [`ColumnStore::read`].
    pub(crate) fn iter<'c>(&'c self, store: &'c ColumnStore) -> impl Iterator<Item = Cow<'c, T>> + Clone {
        let payloads = store.payloads(self.first_block).map(Cow::Owned).chain([Cow::Borrowed(&self.unwritten[..])]);
        let spilled = payloads.flat_map(|payload| decode_block(&payload));
        self.in_memory.iter().map(Cow::Borrowed).chain(spilled.map(Cow::Owned))
    }
}

fn decode_block<T: Record>(payload: &[u8]) -> Vec<T> {
    let (mut records, mut words) = (Vec::new(), payload.as_chunks().0);
    while !words.is_empty() {
        let (record, rest) = T::decode(words);
        records.push(record);
        words = rest;
    }
    records
}

/// The values of one metric. Most metrics are the same in all runs, so the leading repetitions of the first value are only
/// counted. NaN stands for a missing value; no metric is ever NaN.
pub(crate) struct MetricColumn {
    first: f64,
    repetitions: usize,
    /// All values from the first that differs.
    rest: Option<Column<f64>>,
}

impl MetricColumn {
    pub(crate) fn new() -> MetricColumn {
        MetricColumn::missing(0)
    }

    /// The column of a metric for which none of `runs` runs has a value.
    pub(crate) fn missing(runs: usize) -> MetricColumn {
        MetricColumn { first: f64::NAN, repetitions: runs, rest: None }
    }

    pub(crate) fn push(&mut self, value: Option<f64>, store: &mut ColumnStore) -> io::Result<()> {
        let value = value.unwrap_or(f64::NAN);
        if self.rest.is_none() && (self.repetitions == 0 || value.to_bits() == self.first.to_bits()) {
            (self.first, self.repetitions) = (value, self.repetitions + 1);
            return Ok(());
        }
        self.rest.get_or_insert_with(Column::new).push(value, store)
    }

    pub(crate) fn iter<'c>(&'c self, store: &'c ColumnStore) -> impl Iterator<Item = Option<f64>> + Clone {
        let rest = self.rest.iter().flat_map(|rest| rest.iter(store)).map(|value| *value);
        iter::repeat_n(self.first, self.repetitions).chain(rest).map(|value| (!value.is_nan()).then_some(value))
    }
}
