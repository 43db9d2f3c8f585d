//! The report of the coordination patterns: the message cost of an update, the time until all nodes have the update, and the time
//! until the node that the client contacted learns that all nodes have it (the *confirmation*).

use super::monitor::Fact;
use super::node::Node;
use super::options::{Options, Pattern};
use crate::sums::{Request, Response};
use quorate::measurements::units::without_repairs;
use quorate::measurements::{count_sent, mean, metrics_as_json, sent_counts_as_json};
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::seconds;
use serde_json::{Value, json};

/// Maximum number of updates listed in the report's JSON details.
const UPDATES_SHOWN_MAX: usize = 10;

/// How one update spread through the cluster.
struct UpdateTimeline {
    operation: OpId,
    /// The node that the client contacted, or the last such node if the client retried.
    contacted_node: NodeId,
    /// When the client sent its request.
    requested_at: Time,
    /// Nodes that are up at the end and lack the update.
    nodes_without_update: Vec<u32>,
    /// When the last live node received the update, or `None` if a live node lacks it.
    propagated_at: Option<Time>,
    /// When the contacted node learned that all nodes have the update.
    confirmed_at: Option<Time>,
    /// The number of nodes that have the update, according to the response to the client. `None` without a response.
    reported_holder_count: Option<u32>,
}

impl UpdateTimeline {
    fn seconds_until(&self, end: Option<Time>) -> Option<f64> {
        Some(seconds(end?.0.saturating_sub(self.requested_at.0)))
    }
}

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    match run.options.non_convergence_reason() {
        Some(reason) => report.overrule(CONVERGES, Finding::not_judged(reason)),
        None => skip_convergence_if_tree_is_cut(run, report),
    }
    let node_count = run.job.setup.nodes;
    let timelines = collect_timelines(run, report);
    let metrics = measure(run, report, &timelines);
    report.evidence = run.details_if_requested(|| {
        json!({
            "pattern": run.options.pattern.name(),
            "nodes": node_count,
            "down_at_end": (0..node_count).filter(|node| run.replicas[*node as usize].is_none()).collect::<Vec<u32>>(),
            // The expected number of messages per update, if none is lost.
            "messages_an_update_closed_form": expected_message_count(run.options, node_count),
            "last_update": timelines.last().map(describe_update),
            "sent": sent_counts_as_json(&report.outcome.ledger),
            "busiest": report.outcome.busiest.0.to_string(),
            "measured": metrics_as_json(&metrics.values),
            "updates": timelines.iter().take(UPDATES_SHOWN_MAX).map(describe_update).collect::<Vec<Value>>(),
        })
    });
    report.add_metrics(metrics);
    if let Some(count) = expected_message_count(run.options, node_count) {
        report.set_closed_form(ClosedForm::new("update", count as f64, timelines.len() as u64));
    }
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, report: &Report, timelines: &[UpdateTimeline]) -> MetricSet {
    let (node_count, live_count) = (run.job.setup.nodes, run.live().count());
    let (ledger, (_, busiest_traffic)) = (&report.outcome.ledger, report.outcome.busiest);
    let waits = |end: fn(&UpdateTimeline) -> Option<Time>| {
        Waits::of(&report.outcome, timelines.iter().map(|timeline| (timeline.requested_at, end(timeline))))
    };
    let propagation = waits(|timeline| timeline.propagated_at);
    // Some patterns do not try to reach all nodes.
    let updates = if run.options.non_convergence_reason().is_some() {
        Units::completed(timelines.len() as u64)
    } else {
        propagation.units()
    };
    let sent = count_sent(ledger, MessagePurpose::Protocol);
    let mean_by = |value: &dyn Fn(&UpdateTimeline) -> Option<f64>| mean(timelines.iter().filter_map(value));
    let coverage = |timeline: &UpdateTimeline| 1.0 - timeline.nodes_without_update.len() as f64 / live_count as f64;
    /// Messages between nodes per update, excluding retries
    number!("pattern.messages", without_repairs(updates.per_unit(sent), sent, &report.outcome));
    /// Retransmissions and the replies to them, per update
    number!("pattern.retries", updates.per_unit(count_sent(ledger, MessagePurpose::Retry)));
    /// Messages that the busiest node sends and receives per update
    number!("pattern.busiest", updates.per_unit(u64::from(busiest_traffic.sent) + u64::from(busiest_traffic.received)));
    /// Mean time from the request until the last live node has the update, over updates that reached all live nodes
    seconds!("pattern.time_all_have", propagation.mean());
    /// Mean time from the request until the contacted node knows that all nodes have the update, over confirmed updates
    seconds!("pattern.time_known", waits(|timeline| timeline.confirmed_at).mean());
    /// Mean share of live nodes that have an update at the end
    share!("pattern.reached", mean_by(&|timeline| (live_count > 0).then(|| coverage(timeline))));
    /// Mean number of nodes that had not confirmed an update when the client was answered
    number!("pattern.unacknowledged", mean_by(&|timeline| Some(f64::from(node_count - timeline.reported_holder_count?))));
}

/// Marks a failed `converges` check as not judged if a crashed node stops updates from spreading. An inner node of the tree
/// always stops them; a leaf does so only if sends are sequential.
fn skip_convergence_if_tree_is_cut(run: &RunView<'_, Node>, report: &mut Report) {
    let node_count = run.job.setup.nodes;
    let Some(tree) = run.options.tree(node_count) else { return };
    let disconnects_tree = |node: &NodeId| run.options.is_sequential || tree.neighbours(*node).count() > 1;
    let mut down_nodes = (0..node_count).map(NodeId).filter(|node| run.replicas[node.index()].is_none());
    let Some(node) = down_nodes.find(disconnects_tree) else { return };
    report.excuse(&[CONVERGES], Some(format!("{node} is down at the end, and updates travel through it")));
}

/// Builds the timeline of every update that was not refused, including those that reached no node.
fn collect_timelines(run: &RunView<'_, Node>, report: &Report) -> Vec<UpdateTimeline> {
    let mut received_at: ChunkMap<(OpId, NodeId), Time> = ChunkMap::new();
    let mut confirmation_times: ChunkMap<(OpId, NodeId), Time> = ChunkMap::new();
    for (time, node, fact) in run.facts {
        match fact {
            Fact::Stored(operation) => _ = received_at.entry((*operation, *node)).or_insert(*time),
            Fact::ConfirmedAll(operation) => _ = confirmation_times.entry((*operation, *node)).or_insert(*time),
            Fact::LearnedHolders(..) | Fact::Answered(..) => {}
        }
    }
    let updates_by_node: ChunkMap<u32, ChunkSet<OpId>> =
        run.live().map(|(node_id, node)| (node_id, node.durable_updates().map(|update| update.operation).collect())).collect();
    let client_calls = run.client_calls.iter().zip(&report.outcome.operations).zip(0..);
    type ClientCall = (Request, Option<Response<u32>>);
    let to_timeline = |(((request, response), outcome), operation_index): ((&ClientCall, &OperationOutcome), u32)| {
        if !matches!(request, Request::Add { .. }) || outcome.status == OperationStatus::Refused {
            return None;
        }
        let operation = OpId(operation_index);
        let nodes_without_update: Vec<u32> =
            updates_by_node.iter().filter(|(_, updates)| !updates.contains(&operation)).map(|(node_id, _)| *node_id).collect();
        // `None` if a live node has no `Stored` fact.
        let receive_times: Option<Vec<Time>> =
            updates_by_node.keys().map(|node| received_at.get(&(operation, NodeId(*node))).copied()).collect();
        Some(UpdateTimeline {
            operation,
            contacted_node: report.outcome.responder(operation),
            requested_at: outcome.invoked()?,
            propagated_at: receive_times.filter(|_| nodes_without_update.is_empty()).and_then(|times| times.into_iter().max()),
            nodes_without_update,
            confirmed_at: confirmation_times.get(&(operation, report.outcome.responder(operation))).copied(),
            reported_holder_count: if let Some(Response::Added(count)) = response { Some(*count) } else { None },
        })
    };
    client_calls.filter_map(to_timeline).collect()
}

/// The number of messages per update when none is lost. `None` for gossip, whose count is random.
fn expected_message_count(options: &Options, node_count: u32) -> Option<u64> {
    let peer_count = u64::from(node_count) - 1;
    match options.pattern {
        Pattern::None => Some(0),
        Pattern::Master | Pattern::Tree => Some(2 * peer_count),
        Pattern::Mesh => Some((peer_count + 1) * peer_count),
        Pattern::Gossip => None,
    }
}

/// Builds the JSON for one update.
fn describe_update(timeline: &UpdateTimeline) -> Value {
    json!({
        "update": timeline.operation.0,
        "asked_of": timeline.contacted_node.to_string(),
        "all_have_after_sec": timeline.seconds_until(timeline.propagated_at),
        "known_after_sec": timeline.seconds_until(timeline.confirmed_at),
        "client_was_told_of": timeline.reported_holder_count,
        "never_reached": timeline.nodes_without_update,
    })
}
