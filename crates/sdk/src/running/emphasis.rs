//! Draws the diagrams that mark a critical path, or the messages that a cell of a table counts.

use super::story::describe_run;
use quorate_engine::trace::TraceSelection;
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_lab_core::table::counted::CountedMessages;
use quorate_lab_core::why::bill::Bill;
use quorate_run::run::{RunFailure, trace_seed};
use quorate_scenario::plan::Plan;
use quorate_trace::diagram::emphasis::{Emphasis, Marked, Segment, emphasised_svg};

/// Of a larger cluster, the diagram shows only the nodes of the path.
const NODES_MAX: u32 = 9;

/// `heading` begins the title.
pub(crate) fn path_svg(plan: &Plan, seed: u64, bill: &Bill<'_>, heading: &str) -> Result<String, RunFailure> {
    let (segments, (from, until)) = (bill.segments(), bill.period());
    let on_path = || segments.iter().flat_map(|segment| [segment.start.0, segment.end.0]);
    let replicas: NodeSet = on_path().filter(|node| node.0 < plan.nodes).collect();
    let nodes = (plan.nodes > NODES_MAX && !replicas.is_empty()).then_some(replicas);
    let from = segments.iter().filter_map(|segment| Some(segment.message?.1)).fold(from, Time::min);
    let (report, mut trace) =
        trace_seed(plan, seed, TraceSelection { from, until: until + 1, nodes, ..TraceSelection::default() })?;
    trace.operations.retain(|operation| Some(operation.id) == bill.operation());
    // A trace of programs puts their services between the nodes and the clients.
    let in_trace =
        |(node, at): (NodeId, Time)| (node.0.checked_sub(plan.nodes).map_or(node, |client| NodeId(trace.nodes + client)), at);
    let segments = segments.into_iter().map(|segment| Segment {
        start: in_trace(segment.start),
        end: in_trace(segment.end),
        message: segment.message.map(|(name, at)| (name.to_string(), at)),
        label: segment.label,
    });
    let caption = format!("{} The band marks the critical path.", bill.describe_path());
    let emphasis =
        Emphasis { title: format!("{heading}{}", bill.sum_of_path()), caption, marked: Marked::Path(segments.collect()) };
    Ok(emphasised_svg(&trace, &describe_run(plan, &report), &emphasis))
}

pub(crate) fn counted_svg(plan: &Plan, seed: u64, counted: &CountedMessages) -> Result<String, RunFailure> {
    let (report, trace) = trace_seed(plan, seed, TraceSelection { from: counted.period.0, ..TraceSelection::default() })?;
    let counts = counted.kinds.iter().map(|(name, count, _)| (*name, *count)).collect();
    let emphasis = Emphasis {
        title: format!("{}: {}", plan.summary, counted.sum()),
        caption: "The sum is that of this seed. Faint messages are not counted.".to_string(),
        marked: Marked::Messages { period: counted.period, counts, operation: counted.operation },
    };
    Ok(emphasised_svg(&trace, &describe_run(plan, &report), &emphasis))
}
