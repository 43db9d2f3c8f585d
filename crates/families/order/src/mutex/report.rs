//! Reports entries into the critical section and their cost, and checks the history for overlaps and starvation.

use super::monitor::Fact;
use super::node::Node;
use super::options::Links;
use super::{MutexAlgorithm, NO_STARVATION, SECTIONS_DISJOINT};
use quorate::measurements::units::without_repairs;
use quorate::prelude::*;
use quorate_check::exclusion::{self, Section};
use quorate_engine::outcome::StopReason;
use quorate_engine::time::seconds;
use serde_json::{Map, Value, json};

/// Maximum number of nodes listed in the report's JSON details.
const NODES_SHOWN_MAX: usize = 100;
/// Maximum number of nodes named in a verdict.
const NODES_NAMED_MAX: usize = 5;

/// A node starves if, while it waits, the critical section is free for longer than this in total after the last injected fault.
const IDLE_TIME_MAX: Nanos = 5 * SECOND;
/// The same limit in resend intervals; the longer of the two limits applies. The value is generous because links back off for up
/// to 16 intervals and may then lose the retransmission too.
const IDLE_TIME_MAX_IN_RESENDS: u64 = 50;

/// The timeline of the critical section, reconstructed from the facts (events) that the nodes reported.
#[derive(Default)]
struct Timeline {
    /// One element per entry into the critical section.
    sections: Vec<Section>,
    /// When each node that is still waiting made its request.
    waiting_since: ChunkMap<NodeId, Time>,
    /// The time from each request to the corresponding entry.
    wait_durations: Vec<Nanos>,
    /// Synchronization delays: the time from an exit to the next entry, if the entering node was already waiting at the exit.
    sync_delays: Vec<Nanos>,
    /// Intervals in which the critical section was free.
    idle_intervals: Vec<(Time, Time)>,
    entry_counts: ChunkMap<NodeId, u64>,
    /// Nodes that restarted after a crash, and therefore withdrew.
    withdrawn: Vec<NodeId>,
}

fn collect_timeline<A: MutexAlgorithm>(run: &RunView<'_, Node<A>>, end: Time) -> Timeline {
    let mut timeline = Timeline::default();
    // Maps each node in the critical section to its index in `timeline.sections`.
    let mut occupants: ChunkMap<NodeId, usize> = ChunkMap::new();
    let mut last_exit: Option<Time> = None;
    let mut idle_since = Time::ZERO;
    for &(time, node, fact) in run.facts {
        match fact {
            Fact::Requested => _ = timeline.waiting_since.insert(node, time),
            Fact::Entered => {
                if occupants.is_empty() {
                    timeline.idle_intervals.push((idle_since, time));
                }
                occupants.insert(node, timeline.sections.len());
                timeline.sections.push(Section { holder: u64::from(node.0), enter: time.0, leave: None });
                *timeline.entry_counts.entry(node).or_default() += 1;
                if let Some(requested_at) = timeline.waiting_since.remove(&node) {
                    timeline.wait_durations.push(time.0 - requested_at.0);
                    timeline.sync_delays.extend(last_exit.filter(|exit| requested_at < *exit).map(|exit| time.0 - exit.0));
                }
            }
            Fact::Left => {
                if let Some(index) = occupants.remove(&node) {
                    timeline.sections[index].leave = Some(time.0);
                }
                (last_exit, idle_since) = (Some(time), time);
            }
            Fact::Withdrew => {
                timeline.waiting_since.remove(&node);
                timeline.withdrawn.push(node);
            }
        }
    }
    if occupants.is_empty() {
        timeline.idle_intervals.push((idle_since, end));
    }
    timeline
}

pub(super) fn report<A: MutexAlgorithm>(run: &RunView<'_, Node<A>>, report: &mut Report) {
    let timeline = collect_timeline(run, report.outcome.ended);
    let mut finding = exclusion::judge_sections(&timeline.sections).into_finding();
    if finding.is_refuted() {
        finding.times.extend(exclusion::start_of_overlap(&timeline.sections).map(Time));
    }
    report.judge(SECTIONS_DISJOINT, finding);
    report.judge(NO_STARVATION, check_no_starvation(run, report, &timeline));
    let entry_count = timeline.sections.len();
    let algorithm_kinds = report.outcome.ledger.by_kind().skip(LinkKinds::KINDS.len());
    let first_sends = algorithm_kinds.filter(|(kind, _)| kind.role == MessagePurpose::Protocol).map(|(_, counts)| counts.sent);
    let sent = first_sends.sum();
    let messages_per_entry = without_repairs(Units::completed(entry_count as u64).per_unit(sent), sent, &report.outcome);
    report.add_metrics(measure(run, report, &timeline, messages_per_entry));
    if let Some(form) = super::limits::closed_form(run, (entry_count + timeline.waiting_since.len()) as u64) {
        report.set_closed_form(form);
    }
    report.evidence = run.details_if_requested(|| {
        let describe_durations =
            |durations: &[Nanos]| json!({ "mean": mean_seconds(durations), "most": durations.iter().copied().max().map(seconds) });
        let inter_node_kinds = report.outcome.ledger.by_kind().filter(|(kind, _)| kind.role != MessagePurpose::Client);
        json!({
            "nodes": run.job.setup.nodes,
            "entries": entry_count,
            "entries_by_node": json_by_node(timeline.entry_counts.iter().map(|(node, count)| (*node, json!(count)))),
            "waiting_at_end_since_sec": json_by_node(timeline.waiting_since.iter().map(|(node, since)| (*node, json!(seconds(since.0))))),
            "crashed_and_out": timeline.withdrawn.iter().map(|node| node.0).collect::<Vec<u32>>(),
            "messages": inter_node_kinds.map(|(kind, counts)| (kind.name.to_string(), json!(counts.sent))).collect::<Map<_, _>>(),
            "closed_form": A::theoretical_cost(run.job.setup.nodes),
            "measured": {
                "messages_per_entry": messages_per_entry.value(),
                "wait_sec": describe_durations(&timeline.wait_durations),
                "sync_delay_sec": describe_durations(&timeline.sync_delays),
                "handed_on_to_one_that_waited": timeline.sync_delays.len(), // entries that have a sync delay
            },
        })
    });
}

#[metrics(pub(super) METRICS)]
fn measure<A: MutexAlgorithm>(
    run: &RunView<'_, Node<A>>,
    report: &Report,
    timeline: &Timeline,
    messages_per_entry: Measured,
) -> MetricSet {
    let mut waits = Waits::of(&report.outcome, timeline.wait_durations.iter().map(|length| (Time::ZERO, Some(Time(*length)))));
    waits.add_unfinished(run.live().filter_map(|(node, _)| timeline.waiting_since.get(&NodeId(node)).copied()));
    /// entries into the critical section
    fact_count!("mutex.entries", &report.outcome, "entered");
    /// messages per entry into the critical section, excluding acknowledgements and retransmissions
    number!("mutex.messages_per_entry", messages_per_entry);
    /// mean time from a node's request until it enters the critical section
    latency!("mutex.wait", waits.qualify(mean_seconds(waits.finished())));
    /// mean time from one node's exit until the next waiting node enters (synchronization delay)
    seconds!("mutex.sync_delay", mean_seconds(&timeline.sync_delays));
}

fn json_by_node(values: impl Iterator<Item = (NodeId, Value)>) -> Map<String, Value> {
    values.take(NODES_SHOWN_MAX).map(|(node, value)| (node.to_string(), value)).collect()
}

fn mean_seconds(durations: &[Nanos]) -> Option<f64> {
    let sum: u128 = durations.iter().map(|duration| u128::from(*duration)).sum();
    (!durations.is_empty()).then(|| sum as f64 / durations.len() as f64 / SECOND as f64)
}

/// Checks that no node waits forever while the critical section is free. A finite run reveals a violation in two ways: a node is
/// waiting when the simulation runs out of events, or the section stays free for longer than any retransmission could take.
fn check_no_starvation<A: MutexAlgorithm>(run: &RunView<'_, Node<A>>, report: &Report, timeline: &Timeline) -> Finding {
    let outcome = &report.outcome;
    if timeline.sections.is_empty() && timeline.waiting_since.is_empty() {
        return Finding::nothing_seen("no node requested the critical section");
    }
    let is_down = |node: &NodeId| run.replicas[node.index()].is_none();
    let down = (0..run.job.setup.nodes).map(NodeId).filter(is_down);
    let crashed: ChunkSet<NodeId> = down.chain(timeline.withdrawn.iter().copied()).collect();
    if !crashed.is_empty() {
        let waiting: Vec<(&NodeId, &Time)> = timeline.waiting_since.iter().filter(|(node, _)| !is_down(node)).collect();
        let Some((_, earliest)) = waiting.iter().min_by_key(|(_, requested_at)| **requested_at) else {
            return Finding::default();
        };
        let waiting_phrase = if waiting.len() == 1 { "1 node is".to_string() } else { format!("{} nodes are", waiting.len()) };
        return Finding::not_judged(format!(
            "{} crashed, and the algorithm does not promise progress after a crash; {waiting_phrase} waiting at the end, the earliest since {earliest}",
            format_nodes(&crashed),
        ));
    }
    let lost_count = outcome.ledger.between_replicas().lost();
    if lost_count > 0 && run.options.links == Links::Lossless {
        return Finding::not_judged(format!("the network was configured as lossless, but lost {lost_count} of its messages"));
    }
    let resend_interval = if run.options.links == Links::Lossless { 0 } else { run.options.resend_interval };
    let idle_ns_max = IDLE_TIME_MAX.max(IDLE_TIME_MAX_IN_RESENDS * resend_interval);
    let is_deadlocked = outcome.stopped == StopReason::Quiet && timeline.sections.iter().all(|section| section.leave.is_some());
    for (node, requested_at) in &timeline.waiting_since {
        let since = outcome.faults().timely_since().max(*requested_at);
        let idle_ns: Nanos = timeline.idle_intervals.iter().map(|(from, to)| to.0.saturating_sub(from.max(&since).0)).sum();
        let symptom = if is_deadlocked {
            "is deadlocked: no events remain".to_string()
        } else if idle_ns > idle_ns_max {
            format!("is still waiting at the end, although the section was free for {} s after {since}", seconds(idle_ns))
        } else {
            continue;
        };
        return Finding::stalled(format!("{node} requested the critical section at {requested_at} and {symptom}"))
            .on(*node)
            .at(*requested_at);
    }
    Finding::default()
}

/// Formats a list of nodes for a verdict, abbreviating long lists.
fn format_nodes(nodes: &ChunkSet<NodeId>) -> String {
    let names: Vec<String> = nodes.iter().take(NODES_NAMED_MAX).map(NodeId::to_string).collect();
    match nodes.len().saturating_sub(NODES_NAMED_MAX) {
        0 => names.join(", "),
        count => format!("{} and {count} more", names.join(", ")),
    }
}
