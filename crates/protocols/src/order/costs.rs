//! The cost of broadcasts: messages, bytes and forced writes per broadcast, and message delays until the last delivery.

use super::checks::{BroadcastActor, BroadcastEvent, Delivery, DeliveryMonitor};
use crate::order::MessageId;
use quorate::prelude::*;
use quorate_engine::time::seconds;
use serde_json::{Map, Value, json};

const BROADCAST_COUNT: MetricInfo = metric("broadcast.broadcasts", "", "Number of messages broadcast");
const DELIVERY_COUNT: MetricInfo = metric("broadcast.deliveries", "", "Number of deliveries, summed over all processes");
const MESSAGES_PER_BROADCAST: MetricInfo =
    metric("broadcast.messages", "", "Network messages per broadcast, excluding heartbeats and elections");
const BYTES_PER_BROADCAST: MetricInfo =
    metric("broadcast.bytes", "bytes", "Bytes sent per broadcast, excluding heartbeats and elections");
const MEAN_MESSAGE_DELAYS: MetricInfo =
    metric("broadcast.delays", "", "Mean number of message delays from a broadcast until the last process delivers it");
const MEAN_LATENCY: MetricInfo =
    metric("broadcast.latency", "s", "Mean time from a broadcast until the last process delivers it");
const FORCED_WRITES_PER_BROADCAST: MetricInfo = metric("broadcast.forced_writes", "", "Forced writes per broadcast");

/// Shorthand for a [`MetricInfo`]. Use the unit `""` for counts.
pub(crate) const fn metric(name: &'static str, unit: &'static str, summary: &'static str) -> MetricInfo {
    MetricInfo { name, unit, summary }
}

pub(crate) const METRICS: [MetricInfo; 7] = [
    BROADCAST_COUNT,
    DELIVERY_COUNT,
    MESSAGES_PER_BROADCAST,
    BYTES_PER_BROADCAST,
    MEAN_MESSAGE_DELAYS,
    MEAN_LATENCY,
    FORCED_WRITES_PER_BROADCAST,
];

const MESSAGES_SHOWN_MAX: usize = 20;

/// When each message was broadcast and delivered, collected from the facts that the processes reported.
pub(crate) struct MessageTimelines {
    by_message: BTreeMap<MessageId, MessageTimeline>,
}

/// When one message was broadcast and last delivered. Each tuple is (time, causal depth). The causal depth of an event is the
/// length of the message chain that led to it.
#[derive(Default)]
struct MessageTimeline {
    broadcast_at: Option<(Time, u16)>,
    last_delivery: Option<(Time, u16)>,
    delivered_by: BTreeSet<NodeId>,
}

impl MessageTimeline {
    /// Returns (message delays, latency in seconds) from the broadcast to the last delivery.
    fn delays_and_latency(&self) -> Option<(f64, f64)> {
        let ((sent_at, sent_depth), (delivered_at, delivered_depth)) = self.broadcast_at.zip(self.last_delivery)?;
        Some((f64::from(delivered_depth.saturating_sub(sent_depth)), seconds(delivered_at.0 - sent_at.0)))
    }
}

impl MessageTimelines {
    pub(crate) fn collect<A: BroadcastActor>(run: &RunView<'_, A>) -> MessageTimelines {
        let mut by_message: BTreeMap<MessageId, MessageTimeline> = BTreeMap::new();
        for ((time, node, fact), depth) in run.facts.iter().zip(run.depths) {
            match A::to_broadcast_event(fact) {
                None => {}
                Some(BroadcastEvent::Broadcast { id, .. }) => {
                    by_message.entry(id).or_default().broadcast_at.get_or_insert((*time, *depth));
                }
                Some(BroadcastEvent::Delivered(Delivery { id, .. }) | BroadcastEvent::RecoveredDelivery(Delivery { id, .. })) => {
                    let timeline = by_message.entry(id).or_default();
                    if timeline.delivered_by.insert(*node) {
                        let (last_at, last_depth) = timeline.last_delivery.unwrap_or((*time, *depth));
                        timeline.last_delivery = Some((last_at.max(*time), last_depth.max(*depth)));
                    }
                }
            }
        }
        MessageTimelines { by_message }
    }

    /// Adds the cost metrics to the report. Heartbeats, recovery traffic and `excluded_kinds` are not counted. If the run was too
    /// long to keep all facts, delays and latency cover only its beginning.
    pub(crate) fn add_metrics<A: BroadcastActor<Monitor = DeliveryMonitor>>(
        &self,
        run: &RunView<'_, A>,
        excluded_kinds: &[&str],
        report: &mut Report,
    ) {
        let ledger = &report.outcome.ledger;
        let is_counted = |kind: &MessageKind| {
            matches!(kind.role, MessagePurpose::Protocol | MessagePurpose::Retry) && !excluded_kinds.contains(&kind.name)
        };
        let counted_kinds = || ledger.by_kind().filter(|(kind, _)| is_counted(kind));
        let broadcast_count = run.monitor.broadcasts.len();
        let mut metrics =
            vec![(BROADCAST_COUNT.name, broadcast_count as f64), (DELIVERY_COUNT.name, run.monitor.delivery_count() as f64)];
        if broadcast_count > 0 {
            let per_broadcast = |amount: u64| amount as f64 / broadcast_count as f64;
            metrics.push((MESSAGES_PER_BROADCAST.name, per_broadcast(counted_kinds().map(|(_, counts)| counts.sent).sum())));
            metrics.push((BYTES_PER_BROADCAST.name, per_broadcast(counted_kinds().map(|(_, counts)| counts.bytes).sum())));
            metrics.push((FORCED_WRITES_PER_BROADCAST.name, per_broadcast(ledger.forced_writes)));
        }
        let samples: Vec<(f64, f64)> = self.by_message.values().filter_map(MessageTimeline::delays_and_latency).collect();
        if !samples.is_empty() {
            let mean = |sum: f64| sum / samples.len() as f64;
            metrics.push((MEAN_MESSAGE_DELAYS.name, mean(samples.iter().map(|(delays, _)| delays).sum())));
            metrics.push((MEAN_LATENCY.name, mean(samples.iter().map(|(_, latency)| latency).sum())));
        }
        report.metrics.extend(metrics);
    }

    /// Lists the messages that some correct process has not delivered.
    pub(crate) fn describe_missing_deliveries<A: BroadcastActor>(&self, run: &RunView<'_, A>) -> Vec<Value> {
        let correct_nodes: Vec<NodeId> =
            run.live().filter(|(_, process)| !process.has_withdrawn()).map(|(node, _)| NodeId(node)).collect();
        let partially_delivered = self.by_message.iter().filter_map(|(id, timeline)| {
            let missing_at: Vec<String> =
                correct_nodes.iter().filter(|node| !timeline.delivered_by.contains(node)).map(ToString::to_string).collect();
            let delivered_by: Vec<String> = timeline.delivered_by.iter().map(ToString::to_string).collect();
            (!missing_at.is_empty())
                .then(|| json!({ "message": id.to_string(), "delivered_by": delivered_by, "not_by": missing_at }))
        });
        partially_delivered.take(MESSAGES_SHOWN_MAX).collect()
    }
}

/// Describes each process and its first deliveries, for the report's evidence. `delivered_ids` returns a process's deliveries in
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

/// Counts the sent messages by kind, for the report's evidence.
pub(crate) fn sent_by_kind(report: &Report) -> Map<String, Value> {
    let sent = report.outcome.ledger.by_kind().filter(|(_, counts)| counts.sent > 0);
    sent.map(|(kind, counts)| (kind.name.to_string(), json!(counts.sent))).collect()
}

/// Adds the metrics that have a value. A mean or a ratio has none if the run produced no samples.
pub(crate) fn add_optional_metrics(report: &mut Report, metrics: impl IntoIterator<Item = (&'static str, Option<f64>)>) {
    report.metrics.extend(metrics.into_iter().filter_map(|(name, value)| Some((name, value?))));
}

/// Returns the report's metrics as a JSON object, for the report's evidence.
pub(crate) fn metrics_by_name(report: &Report) -> Map<String, Value> {
    report.metrics.iter().map(|(name, value)| ((*name).to_string(), json!(value))).collect()
}
