//! The report of a point-to-point run: deliveries, losses, duplicates and the cost per message.

use super::dedup_window::DedupWindow;
use super::fact::Fact;
use super::node::Node;
use super::options::Guarantee;
use crate::MessageId;
use crate::{checks, costs};
use quorate::measurements::limits::loss;
use quorate::measurements::{mean_of, metrics_as_json};
use quorate::prelude::*;
use serde_json::{Value, json};

pub(super) const ARRIVAL_CHECK: CheckInfo = CheckInfo::new(
    "arrives",
    "every acknowledged message was delivered, and so was every message whose sender and receiver are up at the end",
);

const MESSAGES_SHOWN_MAX: usize = 10;

/// What happened to one message, reconstructed from the facts (events) that the nodes reported.
struct MessageTimeline {
    to: NodeId,
    /// The causal depth of the send: the length of the message chain that led to the send.
    sent_depth: u16,
    delivery_count: u64,
    /// Causal depth at which the sender received the acknowledgement.
    acked_depth: Option<u16>,
}

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    checks::add_to_report(run, report);
    let timelines = collect_timelines(run);
    report.judge(ARRIVAL_CHECK, check_arrival(run, &timelines));
    report.set_closed_form(ClosedForm::new("delivery", if run.options.uses_acks() { 2.0 } else { 1.0 }, timelines.len() as u64));
    let count_messages =
        |condition: fn(&MessageTimeline) -> bool| timelines.values().filter(|timeline| condition(timeline)).count();
    let dropped_duplicate_count = run.facts.iter().filter(|(.., fact)| matches!(fact, Fact::DuplicateDropped(_))).count();
    report.add_metrics(measure(run, report, &timelines));
    // The JSON details list the costs last, in this order.
    let cost_names =
        ["delivery.messages", "delivery.bytes", "delivery.forced_writes", "delivery.relative_cost", "delivery.delays"];
    report.metrics.compact_sort_by_key(|(name, _)| cost_names.iter().position(|cost| cost == name));
    let unacked_count: usize = run.live().map(|(_, node)| node.unacked_count()).sum();
    let list_messages = |condition: fn(&MessageTimeline) -> bool| {
        let selected = timelines.iter().filter(|(_, timeline)| condition(timeline)).take(MESSAGES_SHOWN_MAX);
        let describe = |(id, MessageTimeline { to, delivery_count, .. }): (&MessageId, &MessageTimeline)| json!({ "message": id.to_string(), "to": to.to_string(), "deliveries": delivery_count });
        selected.map(describe).collect::<Vec<Value>>()
    };
    report.evidence = run.details_if_requested(|| {
        json!({
            "guarantee": match run.options.guarantee {
                Guarantee::FireAndForget => "fire and forget",
                Guarantee::AtLeastOnce => "acknowledged: at least once",
                Guarantee::ExactlyOnce => "exactly once",
            },
            "messages": {
                "sent": timelines.len(),
                "delivered": count_messages(|timeline| timeline.delivery_count > 0),
                "delivered_more_than_once": count_messages(|timeline| timeline.delivery_count > 1),
                "confirmed": count_messages(|timeline| timeline.acked_depth.is_some()), // acknowledged
                "turned_away": dropped_duplicate_count,
                "tried_still": unacked_count, // still being retransmitted at the end
            },
            "never_delivered": list_messages(|timeline| timeline.delivery_count == 0),
            "delivered_again": list_messages(|timeline| timeline.delivery_count > 1),
            "sent": costs::sent_by_kind(report),
            // Rules of thumb for the relative cost of each guarantee, to compare with the measured `delivery.relative_cost`.
            "s2_claims": { "fire_and_forget": 1, "acknowledged": 2, "exactly_once": 5 },
            "measured": metrics_as_json(&report.metrics),
        })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, report: &Report, timelines: &ChunkMap<MessageId, MessageTimeline>) -> MetricSet {
    let (traffic, forced_writes) = (report.outcome.ledger.between_replicas(), report.outcome.ledger.forced_writes);
    let delivered_count = timelines.values().filter(|timeline| timeline.delivery_count > 0).count();
    let messages = Units::completed(delivered_count as u64).and_undone((timelines.len() - delivered_count) as u64);
    let delays_until_ack = |timeline: &MessageTimeline| {
        // With fire and forget, the sender waits for nothing.
        let acked_depth = if run.options.uses_acks() { timeline.acked_depth? } else { timeline.sent_depth };
        Some(acked_depth.saturating_sub(timeline.sent_depth))
    };
    let dedup_windows = run.live().flat_map(|(_, node)| node.dedup_windows.values());
    /// Messages that nodes sent for their clients
    count!("delivery.sent", timelines.len());
    /// Client messages that were delivered
    count!("delivery.arrived", delivered_count);
    /// Client messages still undelivered at the end of the run
    #[harm]
    count!("delivery.lost", loss(timelines.len() - delivered_count, &report.outcome));
    /// Repeated deliveries of the same message
    #[harm]
    count!("delivery.duplicates", timelines.values().map(|timeline| timeline.delivery_count.saturating_sub(1)).sum::<u64>());
    /// Duplicates that the receiver recognised and dropped
    fact_count!("delivery.turned_away", &report.outcome, "turned-away");
    /// Network messages per client message
    number!("delivery.messages", messages.per_unit(traffic.sent));
    /// Bytes sent per client message
    bytes!("delivery.bytes", messages.per_unit(traffic.bytes));
    /// Forced writes per client message
    number!("delivery.forced_writes", messages.per_unit(forced_writes));
    /// Number of message delays until the acknowledgement arrives; 0 with fire and forget
    number!("delivery.delays", mean_of(timelines.values().filter_map(delays_until_ack)));
    /// Network messages plus forced writes per client message; 1 with fire and forget
    number!("delivery.relative_cost", messages.per_unit(traffic.sent + forced_writes));
    /// Entries in the deduplication windows of all nodes at the end
    count!("delivery.remembered", dedup_windows.map(DedupWindow::len).sum::<usize>());
}

fn collect_timelines(run: &RunView<'_, Node>) -> ChunkMap<MessageId, MessageTimeline> {
    let mut timelines: ChunkMap<MessageId, MessageTimeline> = ChunkMap::new();
    for ((_, _, fact), depth) in run.facts.iter().zip(run.causal_depths) {
        match *fact {
            Fact::Sent { id, to } => {
                timelines.entry(id).or_insert(MessageTimeline { to, sent_depth: *depth, delivery_count: 0, acked_depth: None });
            }
            Fact::Delivered { id, .. } => _ = timelines.entry(id).and_modify(|timeline| timeline.delivery_count += 1),
            // A delivery replayed from the log is no duplicate. Count it only if the node crashed before reporting `Delivered`.
            Fact::RecoveredDelivery { id, .. } => {
                timelines.entry(id).and_modify(|timeline| timeline.delivery_count = timeline.delivery_count.max(1));
            }
            Fact::Acknowledged(id) => {
                timelines.entry(id).and_modify(|timeline| timeline.acked_depth = timeline.acked_depth.or(Some(*depth)));
            }
            Fact::DuplicateDropped(_) => {}
        }
    }
    timelines
}

/// Checks that a message was delivered if it was acknowledged, or if its sender and receiver are both up at the end.
fn check_arrival(run: &RunView<'_, Node>, timelines: &ChunkMap<MessageId, MessageTimeline>) -> Finding {
    if !run.options.uses_acks() {
        return Finding::not_judged("the sender never learns whether a message arrived");
    }
    let is_up = |node: NodeId| run.live().any(|(index, live)| index == node.0 && !live.has_lost_disk);
    for (id, MessageTimeline { to, acked_depth, .. }) in timelines.iter().filter(|(_, timeline)| timeline.delivery_count == 0) {
        let from = id.origin;
        if acked_depth.is_some() {
            return Finding::violated(format!("{from} received an acknowledgement for {id}, but {to} never delivered it"));
        }
        if is_up(from) && is_up(*to) {
            return Finding::stalled(format!("{from} sent {id} to {to} and both are up, but it was never delivered"))
                .on(from)
                .on(*to);
        }
    }
    Finding::default()
}
