//! The report of a sequencer run: how the sequencing load is spread, and how takeovers from failed sequencers delay deliveries.

use super::channel::Channel;
use super::epoch::Epoch;
use super::fact::Fact;
use super::message::Envelope;
use super::node::Process;
use super::options::MessagePattern;
use crate::MessageId;
use crate::costs::{self, MessageTimelines};
use crate::stored_by_majority::STORED_BY_MAJORITY;
use crate::{checks, request};
use quorate::dense_map::DenseMap;
use quorate::measurements::measured::add_notes;
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::time::seconds;
use serde_json::{Value, json};

const LIST_LENGTH_MAX: usize = 20;

struct Takeover {
    channel: u32,
    at: Time,
    epoch: Epoch,
}

struct Broadcast {
    channel: u32,
    at: Time,
    first_delivery: Option<Time>,
}

pub(super) fn report(run: &RunView<'_, Process>, report: &mut Report) {
    crate::state::report_deliveries(run, report);
    if !run.options.placement.all_nodes_deliver() {
        let verdict = Verdict::NotJudged("only a channel's members deliver its messages; see the agreement check".to_string());
        report.overrule(CONVERGES, verdict);
    }
    checks::add_to_report(run, report);
    crate::promises::excuse_loss_of_majority(run, report);
    if !run.options.allows_takeover() {
        report.revise(STORED_BY_MAJORITY, |_| Finding::not_judged("a sequencer that is never replaced needs no majority"));
    }
    let placement = &run.options.placement;
    let initial_sequencer = |channel: u32| placement.replicas(channel)[0];
    let mut current_sequencers: Vec<NodeId> = (0..placement.channel_count()).map(initial_sequencer).collect();
    let mut takeovers: Vec<Takeover> = Vec::new();
    let mut broadcasts: ChunkMap<MessageId, Broadcast> = ChunkMap::new();
    // How many sequence numbers each (channel, sequencer) assigned.
    let mut assigned_counts: ChunkMap<(u32, NodeId), u64> = ChunkMap::new();
    let mut delivered_ids: DenseMap<MessageId, ()> = DenseMap::default();
    for (time, _, fact) in run.facts {
        match *fact {
            Fact::BecameSequencer { channel, epoch } => {
                current_sequencers[channel as usize] = epoch.node;
                takeovers.extend((epoch.round > 0).then_some(Takeover { channel, at: *time, epoch }));
            }
            Fact::Broadcast(Envelope { id, channel, .. }) => {
                broadcasts.entry(id).or_insert(Broadcast { channel, at: *time, first_delivery: None });
            }
            Fact::Delivered { envelope: Envelope { id, channel, .. }, .. }
            | Fact::RecoveredDelivery { envelope: Envelope { id, channel, .. }, .. } => {
                if delivered_ids.insert(id, ()).is_none() {
                    *assigned_counts.entry((channel, current_sequencers[channel as usize])).or_default() += 1;
                    broadcasts.get_mut(&id).into_iter().for_each(|broadcast| broadcast.first_delivery = Some(*time));
                }
            }
            Fact::SealedEpoch { .. } => {}
        }
    }
    takeovers.compact_sort_by_key(|takeover| takeover.channel);
    let moved_channel_count =
        (0..).zip(&current_sequencers).filter(|(channel, sequencer)| **sequencer != initial_sequencer(*channel)).count();
    let assigned_by_node = count_assigned_numbers(run, &assigned_counts, &takeovers);
    report.add_metrics(measure(run, report, &takeovers, moved_channel_count, &assigned_by_node, &broadcasts));
    let has_other_gaps = placement.channel_count() > 1 && !takeovers.is_empty();
    for metric in ["leader.recovery", "leader.longest_gap", "leader.total_gap", "failover.leader"] {
        add_notes(report, metric, has_other_gaps.then_some(Note::of(NoteKind::OneLeader)));
    }
    report.set_closed_form(closed_form(run, &takeovers));
    let describe_takeover = |Takeover { channel, at, epoch }: &Takeover| json!({ "channel": channel, "at_sec": seconds(at.0), "sequencer": epoch.node.0, "epoch": epoch.round });
    report.evidence = run.details_if_requested(|| json!({
        "channels": placement.channel_count(),
        "sequencers": placement.sequencers().count(),
        "most_channels_for_one": placement.options.capacity(placement.sequencers().count() as u32), // a sequencer's capacity
        "broadcasts": request::count_broadcast_requests(run),
        "numbers_given_by": assigned_by_node.iter().take(LIST_LENGTH_MAX).map(|(node, count)| json!({ "node": node.0, "numbers": count })).collect::<Vec<Value>>(),
        "takeovers": takeovers.iter().take(LIST_LENGTH_MAX).map(describe_takeover).collect::<Vec<Value>>(),
        "channels_moved": moved_channel_count,
        "behind_at_the_end": describe_lagging_nodes(run).take(LIST_LENGTH_MAX).collect::<Vec<Value>>(),
    }));
}

/// The mean over all broadcasts, without batches and cumulative acknowledgements.
fn closed_form(run: &RunView<'_, Process>, takeovers: &[Takeover]) -> ClosedForm {
    let options = run.options;
    let messages_in = |channel: u32| {
        let others = options.placement.receivers(channel).len() as u64 - 1;
        let ordering = match options.pattern {
            MessagePattern::UnicastBroadcast => 1 + others,
            MessagePattern::BroadcastBroadcast => 2 * others,
            MessagePattern::UnicastUnicastBroadcast => 2 + others,
        };
        let acks = options.placement.replicas(channel).len() as u64 - 1;
        ordering + if options.allows_takeover() { acks + others } else { 0 }
    };
    let broadcasts = &run.monitor.broadcasts;
    let total = broadcasts.unsorted().map(|(_, (channel, _))| messages_in(*channel)).sum();
    let form = costs::closed_form(run, ratio(total, broadcasts.len() as u64).unwrap_or(0.0));
    if takeovers.is_empty() {
        return form;
    }
    form.exceeded_because("a sequencer was replaced; `patience` times `heartbeat` must exceed a round trip")
}

#[metrics(pub(super) METRICS)]
fn measure(
    run: &RunView<'_, Process>,
    report: &Report,
    takeovers: &[Takeover],
    moved_channel_count: usize,
    assigned_by_node: &ChunkMap<NodeId, u64>,
    broadcasts: &ChunkMap<MessageId, Broadcast>,
) -> MetricSet {
    let assigned_by_busiest = assigned_by_node.values().copied().max().unwrap_or(0);
    let longest_wait = |is_counted: &dyn Fn(u32) -> bool| {
        let due = broadcasts
            .iter()
            .filter(|(id, broadcast)| broadcast.first_delivery.is_some() || run.replicas[id.origin.index()].is_some());
        let counted = due.map(|(_, broadcast)| broadcast).filter(|broadcast| is_counted(broadcast.channel));
        Waits::of(&report.outcome, counted.map(|broadcast| (broadcast.at, broadcast.first_delivery))).longest()
    };
    let moved: ChunkSet<u32> = takeovers.iter().map(|takeover| takeover.channel).collect();
    let placement = &run.options.placement;
    let is_member = |id, node| broadcasts.get(&id).is_some_and(|broadcast| placement.replicas(broadcast.channel).contains(&node));
    let timelines = MessageTimelines::for_recipients(run, |id, node| placement.all_nodes_deliver() || is_member(id, node));
    group!(costs::METRICS, costs::measure(run, report, &timelines, &[]));
    /// Number of times that a sequencer, new or the same, took over a channel in a new epoch
    count!("sequencer.takeovers", takeovers.len());
    /// Channels whose final sequencer differs from the initial one
    count!("sequencer.moved_channels", moved_channel_count);
    /// Share of all sequence numbers that the busiest node assigned: 1 with a single sequencer
    share!("sequencer.busiest_share", ratio(assigned_by_busiest, assigned_by_node.values().sum()).unwrap_or(0.0));
    /// Longest time from a broadcast until its first delivery, on any channel
    seconds!("sequencer.longest_wait", longest_wait(&|_| true));
    /// Longest time from a broadcast until its first delivery, on channels without a takeover
    seconds!("sequencer.wait_unmoved", longest_wait(&|channel| !moved.contains(&channel)));
}

/// Counts the sequence numbers that each node assigned. For a channel without a takeover, uses the nodes' final state.
fn count_assigned_numbers(
    run: &RunView<'_, Process>,
    assigned_counts: &ChunkMap<(u32, NodeId), u64>,
    takeovers: &[Takeover],
) -> ChunkMap<NodeId, u64> {
    let mut by_node: ChunkMap<NodeId, u64> = ChunkMap::new();
    for channel in 0..run.options.placement.channel_count() {
        if takeovers.iter().any(|takeover| takeover.channel == channel) {
            for ((_, node), count) in assigned_counts.range((channel, NodeId(0))..=(channel, NodeId(u32::MAX))) {
                *by_node.entry(*node).or_default() += count;
            }
        } else {
            let delivered = run.live().map(|(_, process)| process.channels[channel as usize].durable_deliveries().len()).max();
            let node = run.options.placement.replicas(channel)[0];
            *by_node.entry(node).or_default() += delivered.unwrap_or(0) as u64;
        }
    }
    by_node.retain(|_, count| *count > 0);
    by_node
}

/// Describes each receiver that lags behind another receiver of the same channel.
fn describe_lagging_nodes<'a>(run: &'a RunView<'_, Process>) -> impl Iterator<Item = Value> + 'a {
    let placement = &run.options.placement;
    let receivers = move |channel: u32| {
        let is_receiver =
            move |(node, process): &(u32, &Process)| placement.is_receiver(channel, NodeId(*node)) && !process.has_lost_disk;
        run.live().filter(is_receiver).map(move |(node, process)| (node, &process.channels[channel as usize]))
    };
    (0..placement.channel_count()).flat_map(move |channel| {
        let delivered_count = |channel_state: &Channel| channel_state.durable_deliveries().len();
        let highest_count = receivers(channel).map(|(_, channel_state)| delivered_count(channel_state)).max().unwrap_or(0);
        receivers(channel).filter(move |(_, channel_state)| delivered_count(channel_state) < highest_count).map(
            move |(node, channel_state)| {
                json!({
                    "node": node,
                    "channel": channel,
                    "delivered": delivered_count(channel_state),
                    "of": highest_count, // deliveries at the receiver that is furthest ahead
                    "sequencer": channel_state.epoch.node.0,
                    "epoch": channel_state.epoch.round,
                })
            },
        )
    })
}
