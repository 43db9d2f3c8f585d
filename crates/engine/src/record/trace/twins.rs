//! Which events of a trace belong to a node's twin (see [`crate::fault::Behaviour::Twins`]). Messages and facts are marked by
//! their own numbers, which stay valid when events are removed from the trace.

use super::{Trace, TraceEvent, TraceEventKind};
use crate::base::collections::{ChunkMap, ChunkSet};

#[derive(Clone, PartialEq, Default, Debug)]
pub(super) struct TwinEvents {
    pub(super) sent: ChunkSet<u32>,
    /// For each message that a twin received, whether the original received it too.
    pub(super) received: ChunkMap<u32, bool>,
    pub(super) facts: ChunkSet<u32>,
}

impl Trace {
    /// Whether the node's twin, and not the original, sent or received the message or stated the fact. `false` for other events.
    pub fn is_by_twin(&self, event: &TraceEvent) -> bool {
        let twins = &self.details.twins;
        match event.kind {
            TraceEventKind::Send { message, .. } | TraceEventKind::Copy { copy_of: message, .. } => twins.sent.contains(&message),
            TraceEventKind::Receive { message, .. } => self.receiving_copies(message) == [false, true],
            TraceEventKind::Fact(fact) => twins.facts.contains(&fact),
            _ => false,
        }
    }

    /// Whether the message with this id went to the original of its receiver, and whether it went to the twin.
    pub fn receiving_copies(&self, message: u32) -> [bool; 2] {
        self.details.twins.received.get(&message).map_or([true, false], |is_shared| [*is_shared, true])
    }
}
