//! The periods in which TCP connections wait for their timeouts.

use super::TraceSelection;
use crate::base::collections::{ChunkMap, CompactSort};
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::time::Time;

/// A connection gets no acknowledgement, and times out at least once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stall {
    /// Either may be a client.
    pub from: NodeId,
    pub to: NodeId,
    /// When the first unanswered segment was sent.
    pub since: Time,
    /// When a segment was sent that gets an answer, or the connection was reset. `None` if the run ended before.
    pub until: Option<Time>,
}

/// Keeps the stalls that touch a selection, and at most as many ended ones as it has events.
#[derive(Clone, Default)]
pub(super) struct Stalls {
    open: ChunkMap<Endpoints, Time>,
    ended: Vec<Stall>,
}

impl Stalls {
    pub(super) fn begin(&mut self, (from, to): Endpoints, since: Time, selection: &TraceSelection) {
        if since < selection.until && selection.nodes.as_ref().is_none_or(|nodes| nodes.contains(from) || nodes.contains(to)) {
            self.open.insert((from, to), since);
        }
    }

    pub(super) fn end(&mut self, (from, to): Endpoints, at: Time, selection: &TraceSelection) {
        let Some(since) = self.open.remove(&(from, to)) else { return };
        if at >= selection.from && self.ended.len() < selection.events_max {
            self.ended.push(Stall { from, to, since, until: Some(at) });
        }
    }

    pub(super) fn finish(self) -> Vec<Stall> {
        let mut stalls = self.ended;
        stalls.extend(self.open.iter().map(|(&(from, to), &since)| Stall { from, to, since, until: None }));
        stalls.compact_sort_by_key(|stall| (stall.since, stall.from, stall.to));
        stalls
    }
}
