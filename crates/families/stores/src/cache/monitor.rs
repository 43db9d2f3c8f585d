//! Watches the messages and the disk of `cache`.

use super::actor::CacheNode;
use super::message::{Msg, Read};
use super::options::Settings;
use crate::caching::Event;
use crate::caching::database::Record;
use crate::caching::observer::Observer;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct FetchMonitor {
    pub observer: Observer,
    /// By server and key: the task of the last read, unless the server has given it up.
    last_fetches: ChunkMap<(NodeId, u32), u64>,
    /// By server and key: the newest task that the database has answered. A retry can cross that answer.
    answered: ChunkMap<(NodeId, u32), u64>,
    /// Describes the first fetch that overlapped another.
    pub duplicate_fetch: Option<(Time, NodeId, String)>,
}

impl FetchMonitor {
    fn note_read(&mut self, at: Time, server: NodeId, Read { key, task }: Read) {
        self.observer.database_read_count += 1;
        let answered = self.answered.get(&(server, key)).copied().unwrap_or(0);
        // An id begins with the node's restart count, and a crash ends all fetches.
        let is_rival = |other: u64| other != task && other > answered && other >> u32::BITS == task >> u32::BITS;
        if self.last_fetches.insert((server, key), task).is_some_and(is_rival) {
            let describe =
                || format!("at {at}, {server} asked the database for key {key} while its previous fetch was unanswered");
            self.duplicate_fetch.get_or_insert_with(|| (at, server, describe()));
        }
    }
}

impl Monitor<CacheNode> for FetchMonitor {
    const PROPERTIES: &'static [&'static str] = &[];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Settings, node: NodeId, fact: &Event) -> Result<(), PropertyViolation> {
        if let Event::FetchFailed { key } = *fact {
            self.last_fetches.remove(&(node, key));
        }
        Ok(())
    }

    fn durable(&mut self, _: NodeId, records: &[Record]) {
        self.observer.note_durable(records);
    }

    fn message_sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &Msg) {
        match message {
            Msg::Read { reads, .. } => reads.iter().for_each(|read| self.note_read(at, from, *read)),
            Msg::Rows { rows, .. } => {
                for (_, read) in &rows.found {
                    let newest = self.answered.entry((to, read.key)).or_default();
                    *newest = read.task.max(*newest);
                }
            }
            Msg::Invalidated(notice) => self.observer.note_acknowledged(at, from, *notice),
            _ => {}
        }
    }
}

/// The operations and values of the durable writes.
#[derive(Clone, Default)]
pub(super) struct OnDisk {
    operations: ChunkSet<OpId>,
    values: ChunkSet<u64>,
}

impl DurableState<CacheNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        if let Record::Write(write) = record {
            self.operations.insert(write.operation);
            self.values.insert(write.value);
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Msg) -> PromiseResult {
        match message {
            Msg::Written { receipts, .. } => {
                require_durable(receipts.iter().all(|written| self.operations.contains(&written.operation)), "the write")
            }
            Msg::Rows { rows, .. } => {
                let mut values = rows.found.iter().filter_map(|(row, _)| row.value);
                require_durable(values.all(|value| self.values.contains(&value)), "the value")
            }
            _ => Ok(()),
        }
    }
}
