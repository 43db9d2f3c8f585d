//! Pairs the send and receive events of each message into an arrow.

use crate::excerpt::handler_of;
use crate::program::has_programs;
use crate::program::novelty::mark_new_messages;
use crate::stalls::mark_stalled;
use quorate_engine::collections::ChunkMap;
use quorate_engine::link::DropCause;
use quorate_engine::trace::{Trace, TraceEventKind};
use quorate_engine::{NodeId, Time};

/// A message, or a network duplicate of a message, as a diagram draws it.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Arrow {
    /// The index of the event that sent or duplicated the message.
    pub(crate) event: usize,
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) sent_at: Time,
    /// When the message was handled or lost. If it was still in flight at the end of the run, this is its scheduled arrival.
    pub(crate) ended_at: Time,
    /// The kind of message, as an index into [`Trace::kinds`].
    pub(crate) kind: usize,
    /// Why the message was lost, if it was.
    pub(crate) loss: Option<DropCause>,
    pub(crate) is_duplicate: bool,
    /// Whether the message waited in a stalled TCP connection.
    pub(crate) is_stalled: bool,
    /// Whether the run ended while the message was in a TCP connection, so that `ended_at` is no arrival.
    pub(crate) is_pending: bool,
    /// Whether handling the message caused a violation, or changed the receiver's role or replicated state. If the protocol does
    /// not report its replicated state, any fact (an event that a node reports) counts as a change. Between programs, any new
    /// message does.
    pub(crate) had_effect: bool,
}

impl Arrow {
    /// Whether the message's delay tells how fast its link is.
    pub(crate) fn has_usual_delay(&self) -> bool {
        self.loss.is_none() && !self.is_stalled && !self.is_pending
    }
}

/// Builds an arrow for each message, in send order. Messages from a node to itself are skipped.
pub(crate) fn collect_arrows(trace: &Trace) -> Vec<Arrow> {
    let mut arrows: Vec<Arrow> = Vec::new();
    let mut arrow_index_by_message: ChunkMap<u32, usize> = ChunkMap::new();
    let publishes_states = trace.events.iter().any(|event| matches!(event.kind, TraceEventKind::Publish(_)));
    let mut roles: Vec<&str> = trace.initial_states.iter().map(|initial_state| initial_state.summary.role).collect();
    let mut digests: ChunkMap<NodeId, u64> = ChunkMap::new();
    for (index, event) in trace.events.iter().enumerate() {
        match &event.kind {
            TraceEventKind::Send { message, to, kind, fate, .. } if *to != event.node => {
                arrow_index_by_message.insert(*message, arrows.len());
                arrows.push(Arrow {
                    event: index,
                    from: event.node,
                    to: *to,
                    sent_at: event.at,
                    ended_at: fate.as_ref().map_or(event.at, |at| *at),
                    kind: usize::from(*kind),
                    loss: fate.as_ref().err().copied(),
                    is_duplicate: false,
                    is_stalled: false,
                    is_pending: trace.has_tcp && fate.is_ok_and(|at| at >= trace.ended),
                    had_effect: false,
                });
            }
            TraceEventKind::Copy { message, copy_of: original_message, arrives } => {
                if let Some(original) =
                    arrow_index_by_message.get(original_message).map(|arrow_index| arrows[*arrow_index].clone())
                {
                    arrow_index_by_message.insert(*message, arrows.len());
                    arrows.push(Arrow { event: index, ended_at: *arrives, loss: None, is_duplicate: true, ..original });
                }
            }
            TraceEventKind::Receive { message, .. } => {
                if let Some(arrow_index) = arrow_index_by_message.get(message) {
                    arrows[*arrow_index].ended_at = event.at;
                    arrows[*arrow_index].is_pending = false;
                }
            }
            TraceEventKind::Lose { message, cause } => {
                if let Some(arrow_index) = arrow_index_by_message.get(message) {
                    (arrows[*arrow_index].ended_at, arrows[*arrow_index].loss) = (event.at, Some(*cause));
                    arrows[*arrow_index].is_pending = false;
                }
            }
            TraceEventKind::State(_) | TraceEventKind::Publish(_) | TraceEventKind::Fact(_) | TraceEventKind::Violation(_) => {
                let is_change = match &event.kind {
                    TraceEventKind::State(state) => {
                        let state = trace.state(*state);
                        std::mem::replace(&mut roles[event.node.index()], state.role) != state.role
                    }
                    TraceEventKind::Publish(digest) => digests.insert(event.node, *digest) != Some(*digest),
                    TraceEventKind::Fact(_) => !publishes_states,
                    _ => true,
                };
                if let Some(TraceEventKind::Receive { message, .. }) =
                    handler_of(trace, index).map(|handler| trace.events[handler].kind)
                    && let Some(arrow_index) = arrow_index_by_message.get(&message)
                {
                    arrows[*arrow_index].had_effect |= is_change;
                }
            }
            _ => {}
        }
    }
    mark_stalled(trace, &mut arrows);
    if has_programs(trace) {
        mark_new_messages(trace, &mut arrows);
    }
    arrows
}
