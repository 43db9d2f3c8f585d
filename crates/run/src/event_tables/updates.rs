//! The table `updates`: what the replicas have reported, without any rule that infers more.

use super::table::{EventTable, table};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::event_log::{EventLog, LogEntry};
use quorate_engine::trace::TraceEventKind;
use quorate_engine::{NodeId, OpId, UpdateId};

struct Row {
    seq: usize,
    node: NodeId,
    event: &'static str,
    update: usize,
    overwritten: Option<usize>,
}

/// Names an update by its index in `updates`.
#[derive(Default)]
struct Reports {
    rows: Vec<Row>,
    updates: Vec<(UpdateId, OpId)>,
    indices: ChunkMap<UpdateId, usize>,
    held: ChunkMap<NodeId, ChunkSet<usize>>,
    withdrawn: ChunkSet<NodeId>,
}

impl Reports {
    fn add(&mut self, seq: usize, entry: &LogEntry) {
        match *entry {
            LogEntry::Accepted(node, operation, id) => {
                let update = *self.indices.entry(id).or_insert(self.updates.len());
                if update == self.updates.len() {
                    self.updates.push((id, operation));
                    self.rows.push(Row { seq, node, event: "begin", update, overwritten: None });
                }
                // Otherwise the node violates `unique-updates`, and holds something else under this name.
                if self.updates[update].1 == operation {
                    self.gain(seq, node, update);
                }
            }
            LogEntry::Holds { node, origin, first, last } => {
                for number in first..=last {
                    if let Some(&update) = self.indices.get(&UpdateId { origin, number }) {
                        self.gain(seq, node, update);
                    }
                }
            }
            LogEntry::Superseded { node, old, new } => {
                if let (Some(&old), Some(&update)) = (self.indices.get(&old), self.indices.get(&new)) {
                    self.rows.push(Row { seq, node, event: "overwrite", update, overwritten: Some(old) });
                    self.gain(seq, node, update);
                }
            }
            LogEntry::Published(node, _) => _ = self.withdrawn.remove(&node),
            LogEntry::Withdrew(node) if !self.withdrawn.contains(&node) => {
                self.withdrawn.insert(node);
                self.lose_all(seq, node);
            }
            LogEntry::Status(node, TraceEventKind::Crash) => {
                self.withdrawn.remove(&node);
                self.lose_all(seq, node);
            }
            _ => {}
        }
    }

    fn gain(&mut self, seq: usize, node: NodeId, update: usize) {
        if self.held.entry(node).or_default().insert(update) {
            self.rows.push(Row { seq, node, event: "gain", update, overwritten: None });
        }
    }

    fn lose_all(&mut self, seq: usize, node: NodeId) {
        let held = self.held.remove(&node).into_iter().flatten();
        self.rows.extend(held.map(|update| Row { seq, node, event: "lose", update, overwritten: None }));
    }
}

pub(super) fn table(log: &EventLog) -> EventTable {
    let mut reports = Reports::default();
    log.entries.iter().enumerate().for_each(|(seq, (_, entry))| reports.add(seq, entry));
    table! {
        for (row, (id, operation)) in reports.rows.iter().map(|row| (row, reports.updates[row.update]));
        seq: Integer = row.seq,
        at_ns: Integer = log.entries[row.seq].0,
        node: Integer = row.node,
        event: Text = row.event,
        update_id: Integer = row.update,
        overwritten: Integer = row.overwritten,
        operation: Integer = operation,
        origin: Integer = id.origin,
        number: Integer = id.number,
    }
}
