//! Finds the messages and forced writes that belong to each operation, and arranges them in a tree.

use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, OpId};

/// A *step* is a message or a forced write. The index of the event that starts it identifies it.
pub(super) struct Steps<'t> {
    trace: &'t Trace,
    /// The steps that each operation caused.
    by_operation: ChunkMap<OpId, ChunkSet<usize>>,
    /// The arrival, loss, completion or crash that ended each step.
    pub(super) ends: ChunkMap<usize, usize>,
    /// The facts and violations of the handler that each step ran.
    pub(super) notes: ChunkMap<usize, Vec<usize>>,
}

fn is_step(event: &TraceEvent) -> bool {
    matches!(event.kind, TraceEventKind::Send { .. } | TraceEventKind::Copy { .. } | TraceEventKind::Sync(_))
}

/// The nearest step among the causes of an event.
fn previous_step(trace: &Trace, event: usize) -> Option<usize> {
    let cause_of = |index: &usize| trace.events[*index].cause.map(|cause| cause as usize);
    std::iter::successors(cause_of(&event), cause_of).find(|index| is_step(&trace.events[*index]))
}

impl<'t> Steps<'t> {
    pub(super) fn of(trace: &'t Trace) -> Steps<'t> {
        let mut notes: ChunkMap<usize, Vec<usize>> = ChunkMap::new();
        for (index, event) in trace.events.iter().enumerate() {
            if matches!(event.kind, TraceEventKind::Fact(_) | TraceEventKind::Violation(_))
                && let Some(step) = previous_step(trace, index)
            {
                notes.entry(step).or_default().push(index);
            }
        }
        Steps { trace, by_operation: steps_by_operation(trace), ends: find_ends(trace), notes }
    }

    /// The operation's steps in order, each with its parent. A step without a parent follows from the operation itself.
    pub(super) fn tree(&self, operation: &TracedOperation) -> Vec<(usize, Option<usize>)> {
        let (steps, events) = (self.with_causes_of_responses(operation), &self.trace.events);
        let mut arrivals: ChunkMap<(NodeId, usize), usize> = ChunkMap::new();
        let mut tree = Vec::new();
        for &step in &steps {
            let node = events[step].node;
            // After a timer or a queue, the work continues from the operation's last arrival at the node.
            let last_arrival = || arrivals.range((node, 0)..(node, step)).next_back().map(|(_, step)| *step);
            let parent = previous_step(self.trace, step).filter(|parent| steps.contains(parent)).or_else(last_arrival);
            tree.push((step, parent.filter(|_| node.0 < self.trace.nodes)));
            let arrival = self.ends.get(&step).filter(|end| matches!(events[**end].kind, TraceEventKind::Receive { .. }));
            arrivals.extend(arrival.map(|arrival| ((events[*arrival].node, *arrival), step)));
        }
        tree
    }

    /// Adds the steps that led to a response although a timer or another operation caused them, as in a batch.
    fn with_causes_of_responses(&self, operation: &TracedOperation) -> ChunkSet<usize> {
        let (trace, mut steps) = (self.trace, self.by_operation.get(&operation.id).cloned().unwrap_or_default());
        let is_response =
            |step: &usize| matches!(trace.events[*step].kind, TraceEventKind::Send { to, .. } if to.0 >= trace.nodes);
        let is_relevant = |step: &usize| trace.events[*step].at >= operation.invoked && trace.events[*step].node.0 < trace.nodes;
        for mut step in steps.clone().into_iter().filter(is_response) {
            while let Some(cause) = previous_step(trace, step).filter(is_relevant).filter(|cause| steps.insert(*cause)) {
                step = cause;
            }
        }
        steps
    }
}

fn steps_by_operation(trace: &Trace) -> ChunkMap<OpId, ChunkSet<usize>> {
    let mut steps: ChunkMap<OpId, ChunkSet<usize>> = ChunkMap::new();
    // The operation that the effects of each event inherit.
    let mut owners: Vec<Option<OpId>> = Vec::with_capacity(trace.events.len());
    for (index, event) in trace.events.iter().enumerate() {
        let named: Vec<OpId> = match event.kind {
            TraceEventKind::Send { to, .. } if to.max(event.node).0 >= trace.nodes => event.operation.into_iter().collect(),
            TraceEventKind::Send { message, .. } => trace.added_causes(message).collect(),
            _ => Vec::new(),
        };
        let owner = named.last().copied().or_else(|| owners[event.cause? as usize]);
        owners.push(owner);
        for operation in named.into_iter().chain(owner).filter(|_| is_step(event)) {
            steps.entry(operation).or_default().insert(index);
        }
    }
    steps
}

fn find_ends(trace: &Trace) -> ChunkMap<usize, usize> {
    let mut ends = ChunkMap::new();
    // For each node, the number of records and the step of its unfinished forced writes. One completion may end several.
    let mut writes: ChunkMap<NodeId, Vec<(u32, usize)>> = ChunkMap::new();
    for (index, event) in trace.events.iter().enumerate() {
        match event.kind {
            TraceEventKind::Receive { .. } | TraceEventKind::Lose { .. } => {
                ends.extend(event.cause.map(|send| (send as usize, index)))
            }
            TraceEventKind::Sync(records) => writes.entry(event.node).or_default().push((records, index)),
            TraceEventKind::Synced(durable) => {
                let finished = writes.entry(event.node).or_default().extract_if(.., |(records, _)| *records <= durable);
                ends.extend(finished.map(|(_, step)| (step, index)));
            }
            TraceEventKind::Crash => ends.extend(writes.remove(&event.node).into_iter().flatten().map(|(_, step)| (step, index))),
            _ => {}
        }
    }
    ends
}
