//! The storage backend for `omnipaxos`. The library expects a write to be durable when the call returns, but here it is only in
//! memory at that point. The replica then appends it to the simulated log, and holds back all messages until it is durable.

use crate::packet::Round;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{NoSnapshot, StopSign, Storage, StorageOp, StorageResult};
use quorate::objects::machine::Command;
use quorate::prelude::*;
use std::cell::RefCell;
use std::rc::Rc;

/// An entry of the replicated log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Entry(pub Command);

impl omnipaxos::storage::Entry for Entry {
    type Snapshot = NoSnapshot;
}

/// A group of writes that is atomic across crashes.
pub type Record = Vec<Write>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Write {
    Append(Vec<Entry>),
    /// Replaces the log from this position onwards.
    Replace(u64, Vec<Entry>),
    Promise(Round),
    AcceptedRound(Round),
    DecidedUpto(u64),
}

/// The state that `omnipaxos` has stored.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Stored {
    log: Vec<Entry>,
    promise: Option<Round>,
    accepted_round: Option<Round>,
    decided_upto: usize,
    /// The writes that are not yet in the simulated log.
    new_records: Vec<Record>,
}

/// A handle to the stored state, shared by `omnipaxos` and the replica.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Disk(Rc<RefCell<Stored>>);

impl Disk {
    /// Rebuilds the storage at startup from the records that survived.
    pub fn recovered(records: &[Record]) -> Disk {
        let mut stored = Stored::default();
        records.iter().flatten().for_each(|write| stored.apply(write));
        Disk(Rc::new(RefCell::new(stored)))
    }

    /// Removes and returns the writes made since the last call.
    pub fn take_new_records(&self) -> Vec<Record> {
        std::mem::take(&mut self.0.borrow_mut().new_records)
    }

    fn write(&self, record: Record) -> StorageResult<()> {
        let mut stored = self.0.borrow_mut();
        record.iter().for_each(|write| stored.apply(write));
        stored.new_records.push(record);
        Ok(())
    }
}

impl std::hash::Hash for Disk {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.0.borrow().hash(state);
    }
}

impl Stored {
    fn apply(&mut self, write: &Write) {
        match write {
            Write::Append(entries) => self.log.extend_from_slice(entries),
            Write::Replace(from, entries) => {
                self.log.truncate(*from as usize);
                self.log.extend_from_slice(entries);
            }
            Write::Promise(round) => self.promise = Some(*round),
            Write::AcceptedRound(round) => self.accepted_round = Some(*round),
            Write::DecidedUpto(index) => self.decided_upto = *index as usize,
        }
    }
}

impl Storage<Entry> for Disk {
    fn write_atomically(&mut self, operations: Vec<StorageOp<Entry>>) -> StorageResult<()> {
        let write = |operation| match operation {
            StorageOp::AppendEntry(entry) => Write::Append(vec![entry]),
            StorageOp::AppendEntries(entries) => Write::Append(entries),
            StorageOp::AppendOnPrefix(from, entries) => Write::Replace(from as u64, entries),
            StorageOp::SetPromise(ballot) => Write::Promise(Round(ballot)),
            StorageOp::SetDecidedIndex(index) => Write::DecidedUpto(index as u64),
            StorageOp::SetAcceptedRound(ballot) => Write::AcceptedRound(Round(ballot)),
            StorageOp::SetCompactedIdx(_) | StorageOp::Trim(_) | StorageOp::SetSnapshot(_) => never_compacted(),
            StorageOp::SetStopsign(_) => never_reconfigured(),
        };
        self.write(operations.into_iter().map(write).collect())
    }

    fn append_entry(&mut self, entry: Entry) -> StorageResult<()> {
        self.write(vec![Write::Append(vec![entry])])
    }

    fn append_entries(&mut self, entries: Vec<Entry>) -> StorageResult<()> {
        // `omnipaxos` also appends empty batches, which need no record.
        if entries.is_empty() { Ok(()) } else { self.write(vec![Write::Append(entries)]) }
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Entry>) -> StorageResult<()> {
        self.write(vec![Write::Replace(from as u64, entries)])
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(vec![Write::Promise(Round(ballot))])
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write(vec![Write::DecidedUpto(index as u64)])
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(vec![Write::AcceptedRound(Round(ballot))])
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.0.borrow().decided_upto)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.0.borrow().accepted_round.map(|round| round.0))
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.0.borrow().promise.map(|round| round.0))
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Entry>> {
        Ok(self.0.borrow().log.get(from..to).unwrap_or_default().to_vec())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Entry>> {
        Ok(self.0.borrow().log.get(from..).unwrap_or_default().to_vec())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.0.borrow().log.len())
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(0)
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }

    fn trim(&mut self, _: usize) -> StorageResult<()> {
        never_compacted()
    }

    fn set_compacted_idx(&mut self, _: usize) -> StorageResult<()> {
        never_compacted()
    }

    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> StorageResult<()> {
        never_compacted()
    }

    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> {
        never_reconfigured()
    }
}

fn never_compacted<T>() -> T {
    unreachable!("the replica never asks the crate to compact the log")
}

fn never_reconfigured<T>() -> T {
    unreachable!("the replica never asks the crate for another configuration")
}
