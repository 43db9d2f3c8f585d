//! The data that the protocol of real programs reads from its trace, and adds to it for stories and diagrams.

use super::{CLIENT_KIND_COUNT, Trace, TraceEvent, TraceEventKind};
use crate::base::collections::ChunkMap;
use crate::base::id::NodeId;
use crate::protocol::actor::Actor;

/// Empty in the traces of other protocols.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct ProgramDetails {
    /// The initial offset in ns and drift in ppb.
    pub clocks: ChunkMap<NodeId, (i64, i64)>,
    /// Lines of standard error, by the index of their fact.
    pub logged_lines: ChunkMap<u32, String>,
    /// Words that follow a node's name, by the index of their fact.
    pub notes: ChunkMap<u32, String>,
    /// Where the body begins in the text of a message to or from a service, by the id of the message.
    pub body_starts: ChunkMap<u32, usize>,
}

impl ProgramDetails {
    pub fn of(trace: &Trace) -> &ProgramDetails {
        &trace.program_details
    }

    pub fn of_mut(trace: &mut Trace) -> &mut ProgramDetails {
        &mut trace.program_details
    }
}

/// The fact that the event states. `A` must be the traced actor.
pub fn stated_fact<'t, A: Actor>(trace: &'t Trace, event: &TraceEvent) -> Option<&'t A::Fact> {
    if let TraceEventKind::Fact(fact) = event.kind { Some(trace.details.facts.value(fact)) } else { None }
}

/// The message that the event sends between replicas. `A` must be the traced actor.
pub fn sent_message<'t, A: Actor>(trace: &'t Trace, event: &TraceEvent) -> Option<&'t A::Message> {
    let TraceEventKind::Send { kind, content, .. } = event.kind else { return None };
    (usize::from(kind) < trace.kinds.len() - CLIENT_KIND_COUNT).then(|| trace.details.messages.value(content))
}
