//! The tables `facts`, `syncs` and `states`.

use super::fields::add_fields;
use super::table::{EventTable, table};
use quorate_engine::collections::ChunkMap;
use quorate_engine::event_log::{EventLog, LogEntry};
use quorate_engine::trace::TraceEventKind;
use quorate_engine::{Leadership, NodeId};
use std::collections::VecDeque;

pub(super) fn facts(log: &EventLog, with_fields: bool) -> Result<EventTable, String> {
    let rows = log.entries.iter().enumerate().filter_map(|(seq, (at, entry))| match entry {
        LogEntry::Fact(fact) => Some((seq, *at, fact)),
        _ => None,
    });
    let mut table = table! {
        for (seq, at, fact) in rows.clone();
        seq: Integer = seq,
        at_ns: Integer = at,
        node: Integer = fact.node,
        kind: Text = fact.kind.map(|kind| log.fact_kinds[kind].name),
        leadership: Text = fact.leadership.map(|change| if change == Leadership::Ends { "ends" } else { "begins" }),
        term: Integer = if let Some(Leadership::Begins { term }) = fact.leadership { Some(term) } else { None },
    };
    if with_fields {
        add_fields(&mut table, "facts", rows.map(|(_, _, fact)| fact.fields.read()))?;
    }
    Ok(table)
}

pub(super) fn syncs(log: &EventLog) -> EventTable {
    let (mut requests, mut ends) = (Vec::new(), Vec::new());
    let mut pending: ChunkMap<NodeId, VecDeque<usize>> = ChunkMap::new();
    for (seq, (at, entry)) in log.entries.iter().enumerate() {
        match *entry {
            LogEntry::SyncRequested { node, records, ancestry } => {
                pending.entry(node).or_default().push_back(requests.len());
                requests.push((seq, *at, node, records, ancestry));
                ends.push(("open", None, None));
            }
            LogEntry::SyncCompleted(node) => {
                let row = pending.get_mut(&node).and_then(VecDeque::pop_front).expect("a completed write was requested");
                ends[row] = ("ok", Some(seq), Some(*at));
            }
            LogEntry::Status(node, TraceEventKind::Crash) => {
                pending.remove(&node).into_iter().flatten().for_each(|row| ends[row] = ("interrupted", Some(seq), Some(*at)));
            }
            _ => {}
        }
    }
    table! {
        for ((seq, at, node, records, ancestry), (status, end_seq, end)) in requests.into_iter().zip(ends);
        seq: Integer = seq,
        at_ns: Integer = at,
        node: Integer = node,
        records: Integer = records,
        status: Text = status,
        end_seq: Integer = end_seq,
        end_ns: Integer = end,
        parent_seq: Integer = ancestry.parent,
        depth: Integer = u32::from(ancestry.depth),
    }
}

pub(super) fn states(log: &EventLog) -> EventTable {
    let mut last_states = ChunkMap::new();
    let rows = log.entries.iter().enumerate().filter_map(|(seq, (at, entry))| {
        let (node, digest) = match *entry {
            LogEntry::Published(node, digest) => (node, Some(digest)),
            LogEntry::Withdrew(node) => (node, None),
            LogEntry::Status(node, TraceEventKind::Crash) => {
                last_states.remove(&node);
                return None;
            }
            _ => return None,
        };
        (last_states.insert(node, digest) != Some(digest)).then_some((seq, *at, node, digest))
    });
    table! {
        for (seq, at, node, digest) in rows;
        seq: Integer = seq,
        at_ns: Integer = at,
        node: Integer = node,
        event: Text = digest.map_or("withdraw", |_| "publish"),
        digest: Text = digest.map(|digest| format!("{digest:016x}")),
    }
}
