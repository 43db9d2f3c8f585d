//! Exports a trace as a log for ShiViz (<https://bestchai.bitbucket.io/shiviz>). Each event takes two lines: the host with its
//! vector clock, then the description. ShiViz requires the host's own entry to start at 1 and grow by one per event.
//! The first line of an uploaded file must be the regular expression, and the second the delimiter of executions.

use crate::describe::describe_event;
use crate::{RunInfo, node_name};
use quorate_engine::NodeId;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::trace::{Trace, TraceEventKind};

/// The regular expression to enter in ShiViz for this log.
pub const EXPRESSION: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// The maximum number of hosts that a log should have. Each event has a vector clock, so the log grows with events times hosts.
pub const HOSTS_MAX: usize = 128;

/// Whether more than [`HOSTS_MAX`] nodes and clients have events. If so, the log has only the selected nodes.
pub fn has_too_many_hosts(trace: &Trace) -> bool {
    let mut hosts = ChunkSet::new();
    trace.events.iter().any(|event| hosts.insert(event.node) && hosts.len() > HOSTS_MAX)
}

/// Formats the trace as a log, computing vector clocks from the send and receive events.
pub fn export(trace: &Trace, _: &RunInfo) -> String {
    let mut clocks: ChunkMap<NodeId, ChunkMap<NodeId, u32>> = ChunkMap::new();
    // The vector clock of each message in flight when it was sent.
    let mut sent_clocks: ChunkMap<u32, ChunkMap<NodeId, u32>> = ChunkMap::new();
    let mut log = format!("{EXPRESSION}\n\n");
    let has_all_hosts = !has_too_many_hosts(trace);
    let is_selected =
        |node: NodeId| node.0 < trace.nodes && trace.selection.nodes.as_ref().is_none_or(|nodes| nodes.contains(node));
    for event in trace.events.iter().filter(|event| has_all_hosts || is_selected(event.node)) {
        let clock = clocks.entry(event.node).or_default();
        match &event.kind {
            TraceEventKind::Receive { message, .. } => {
                for (node, count) in sent_clocks.remove(message).into_iter().flatten() {
                    let entry = clock.entry(node).or_insert(0);
                    *entry = (*entry).max(count);
                }
            }
            // These events are invisible to the node, so they do not advance its clock. A duplicate inherits the clock of the
            // original.
            TraceEventKind::Lose { .. } | TraceEventKind::Copy { .. } | TraceEventKind::Publish(_) => {
                if let TraceEventKind::Copy { message, copy_of: original_message, .. } = &event.kind
                    && let Some(original_clock) = sent_clocks.get(original_message).cloned()
                {
                    sent_clocks.insert(*message, original_clock);
                }
                continue;
            }
            _ => {}
        }
        *clock.entry(event.node).or_insert(0) += 1;
        if let TraceEventKind::Send { message, .. } = &event.kind {
            sent_clocks.insert(*message, clock.clone());
        }
        let entries: Vec<String> = clock.iter().map(|(node, count)| format!("\"{}\":{count}", node_name(trace, *node))).collect();
        let (host, entries) = (node_name(trace, event.node), entries.join(","));
        log += &format!("{host} {{{entries}}}\n{}: {}\n", event.at, describe_event(trace, event));
    }
    log
}
