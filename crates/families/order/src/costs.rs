//! The cost of broadcasts: messages, bytes and forced writes (fsyncs) per broadcast, and message delays until the last delivery.

use super::checks::{BroadcastActor, DeliveryMonitor, EventKind};
use crate::MessageId;
use quorate::dense_map::DenseMap;
use quorate::measurements::limits::chain_length;
use quorate::measurements::{mean_of, metrics_as_json};
use quorate::prelude::*;
use serde_json::{Map, Value, json};

const MESSAGES_SHOWN_MAX: usize = 20;

/// When each message was broadcast and delivered, collected from the facts (events) that the processes reported.
pub(crate) struct MessageTimelines {
    /// Sorted by id.
    by_message: Vec<(MessageId, MessageTimeline)>,
    /// The processes that are up at the end, and have not withdrawn.
    correct_nodes: Vec<NodeId>,
}

/// When one message was broadcast and last delivered.
#[derive(Default)]
struct MessageTimeline {
    broadcast: Option<Moment>,
    last_delivery: Option<Moment>,
    delivered_by: ChunkSet<NodeId>,
    /// The correct processes that must deliver the message, and have not.
    missing_count: usize,
}

/// When an event happened, in simulated time and in message delays.
#[derive(Clone, Copy)]
struct Moment {
    time: Time,
    /// The causal depth: the length of the message chain that led to the event.
    depth: u16,
}

impl MessageTimelines {
    pub(crate) fn collect<A: BroadcastActor>(run: &RunView<'_, A>) -> MessageTimelines {
        MessageTimelines::for_recipients(run, |_, _| true)
    }

    /// For a protocol in which only some processes deliver a message.
    pub(crate) fn for_recipients<A: BroadcastActor>(
        run: &RunView<'_, A>,
        is_recipient: impl Fn(MessageId, NodeId) -> bool,
    ) -> MessageTimelines {
        let mut by_message: DenseMap<MessageId, MessageTimeline> = DenseMap::default();
        for (&(time, node, ref fact), &depth) in run.facts.iter().zip(run.causal_depths) {
            let Some(event) = A::to_broadcast_event(fact) else { continue };
            let (timeline, now) = (by_message.get_or_insert_default(event.id), Moment { time, depth });
            if event.kind == EventKind::Broadcast {
                timeline.broadcast.get_or_insert(now);
            } else if timeline.delivered_by.insert(node) {
                let last = timeline.last_delivery.unwrap_or(now);
                timeline.last_delivery = Some(Moment { time: last.time.max(time), depth: last.depth.max(depth) });
            }
        }
        let correct = run.live().filter(|(_, process)| !process.has_withdrawn());
        let correct_nodes: Vec<NodeId> = correct.map(|(node, _)| NodeId(node)).collect();
        let is_correct = |node: &NodeId| correct_nodes.binary_search(node).is_ok();
        let mut by_message = by_message.into_sorted();
        for (id, timeline) in &mut by_message {
            // Nobody must deliver a message that only faulty processes have seen.
            if is_correct(&id.origin) || timeline.delivered_by.iter().any(is_correct) {
                let lacks = |node: &&NodeId| !timeline.delivered_by.contains(node) && is_recipient(*id, **node);
                timeline.missing_count = correct_nodes.iter().filter(lacks).count();
            }
        }
        MessageTimelines { by_message, correct_nodes }
    }

    /// The broadcast of each message, and its last delivery unless a correct process still lacks it.
    fn spans(&self) -> impl Iterator<Item = (Moment, Option<Moment>)> {
        self.by_message.iter().filter_map(|(_, timeline)| match timeline.missing_count {
            0 => Some((timeline.broadcast?, Some(timeline.last_delivery?))),
            _ => Some((timeline.broadcast?, None)),
        })
    }

    /// Lists the messages that some correct process has not delivered.
    pub(crate) fn describe_missing_deliveries(&self) -> Vec<Value> {
        let partially_delivered = self.by_message.iter().filter_map(|(id, timeline)| {
            let missing_at: Vec<String> =
                self.correct_nodes.iter().filter(|node| !timeline.delivered_by.contains(node)).map(ToString::to_string).collect();
            let delivered_by: Vec<String> = timeline.delivered_by.iter().map(ToString::to_string).collect();
            (!missing_at.is_empty())
                .then(|| json!({ "message": id.to_string(), "delivered_by": delivered_by, "not_by": missing_at }))
        });
        partially_delivered.take(MESSAGES_SHOWN_MAX).collect()
    }
}

/// Heartbeats, recovery traffic and the message kinds in `excluded_kinds` are not counted.
#[metrics(pub(crate) METRICS)]
pub(crate) fn measure<A: BroadcastActor<Monitor = DeliveryMonitor>>(
    run: &RunView<'_, A>,
    report: &Report,
    timelines: &MessageTimelines,
    excluded_kinds: &[&str],
) -> MetricSet {
    let ledger = &report.outcome.ledger;
    let is_counted = |kind: &MessageKind| {
        matches!(kind.role, MessagePurpose::Protocol | MessagePurpose::Retry) && !excluded_kinds.contains(&kind.name)
    };
    let counted_kinds = || ledger.by_kind().filter(|(kind, _)| is_counted(kind));
    let waits = Waits::of(&report.outcome, timelines.spans().map(|(start, end)| (start.time, end.map(|end| end.time))));
    let (broadcast_count, finished_count) = (run.monitor.broadcasts.len() as u64, waits.finished().len() as u64);
    let broadcasts =
        Units::completed(finished_count.min(broadcast_count)).and_undone(broadcast_count.saturating_sub(finished_count));
    let delays = timelines.spans().filter_map(|(start, end)| Some(end?.depth.saturating_sub(start.depth)));
    /// Number of messages broadcast
    count!("broadcast.broadcasts", broadcast_count);
    /// Number of deliveries, summed over all processes
    count!("broadcast.deliveries", run.monitor.delivery_count());
    /// Network messages per broadcast, excluding heartbeats and elections
    number!("broadcast.messages", broadcasts.per_unit(counted_kinds().map(|(_, counts)| counts.sent).sum()));
    /// Bytes sent per broadcast, excluding heartbeats and elections
    bytes!("broadcast.bytes", broadcasts.per_unit(counted_kinds().map(|(_, counts)| counts.bytes).sum()));
    /// Mean number of message delays from a broadcast until the last process delivers it
    number!("broadcast.delays", chain_length(waits.qualify(mean_of(delays)), &report.outcome));
    /// Mean time from a broadcast until the last process delivers it
    latency!("broadcast.latency", waits.mean());
    /// Forced writes per broadcast
    number!("broadcast.forced_writes", broadcasts.per_unit(ledger.forced_writes));
}

pub(crate) fn closed_form<A: Actor<Monitor = DeliveryMonitor>>(run: &RunView<'_, A>, messages: f64) -> ClosedForm {
    ClosedForm::new("broadcast", messages, run.monitor.broadcasts.len() as u64)
}

/// The metrics as JSON for the report, which lists the forced writes before the delays.
pub(crate) fn measured_as_json(report: &Report) -> Map<String, Value> {
    let mut metrics = report.metrics.clone();
    metrics.compact_sort_by_key(|(name, _)| ["broadcast.delays", "broadcast.latency", "broadcast.held"].contains(name));
    metrics_as_json(&metrics)
}

/// Describes each process and its first deliveries as JSON for the report. `delivered_ids` returns a process's deliveries in
/// order.
pub(crate) fn describe_processes<A: BroadcastActor>(
    run: &RunView<'_, A>,
    delivered_ids: impl Fn(&A) -> Vec<MessageId>,
) -> Vec<Value> {
    let describe = |(node, process): (usize, &Option<A>)| {
        let name = format!("n{node}");
        match process {
            None => json!({ "process": name, "is": "down" }),
            Some(process) if process.has_withdrawn() => json!({ "process": name, "is": "without its disk" }),
            Some(process) => {
                let delivered = delivered_ids(process);
                let first_ids: Vec<String> = delivered.iter().take(MESSAGES_SHOWN_MAX).map(ToString::to_string).collect();
                json!({ "process": name, "delivered": delivered.len(), "first": first_ids })
            }
        }
    };
    run.replicas.iter().enumerate().map(describe).collect()
}

/// The number of messages sent, by kind, as JSON for the report.
pub(crate) fn sent_by_kind(report: &Report) -> Map<String, Value> {
    let sent = report.outcome.ledger.by_kind().filter(|(_, counts)| counts.sent > 0);
    sent.map(|(kind, counts)| (kind.name.to_string(), json!(counts.sent))).collect()
}
