//! Builds the report of a Riak counter run: checks the final counters, and computes the metrics and the JSON details
//! (`evidence`). A key's *vnodes* are its replicas, which live on the nodes of the key's preference list. A counter has one
//! entry, or *tally*, per *actor* (writer): the actor's total increments and decrements.

use super::message::{Request, Response};
use super::monitor::Rule;
use super::monitor::{Event, Fact, gross_total};
use super::node::RiakNode;
use crate::types::dot::Origin;
use quorate::job::Report;
use quorate::judge::{Finding, IntoFinding, Status};
use quorate::measurements::{MetricSet, Waits, percentile};
use quorate::run::is_refuted;
use quorate::run_view::RunView;
use quorate_check::{Verdict, counter};
use quorate_derive::metrics;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::{Nanos, seconds};
use quorate_engine::{NodeId, OpId, Time};
use serde_json::{Value, json};

const READS_SHOWN_MAX: usize = 20;
/// If vnodes still differ this many anti-entropy intervals after the last operation or fault, they count as permanently diverged.
const CONVERGENCE_INTERVALS_MAX: u64 = 20;

/// A client's increment or decrement that may have taken effect.
struct Increment {
    request_id: OpId,
    amount: i64,
    invoked_at: Time,
    acknowledged_at: Option<Time>,
    /// Whether every disk that held the increment may have been lost. If so, the final value need not include the increment.
    may_be_lost: bool,
}

type IncrementsByKey = ChunkMap<u32, Vec<Increment>>;

pub(super) fn report(run: &RunView<'_, RiakNode>, report: &mut Report) {
    let increments_by_key = collect_increments(run, report);
    let (is_any_down, allowed) =
        (run.live().count() < run.replicas.len(), CONVERGENCE_INTERVALS_MAX * run.options.anti_entropy_interval);
    let vnodes_differ = run.live().any(|(_, node)| node.counters.keys().any(|key| !vnodes_agree(run, *key)));
    let since = last_activity(report);
    let is_decided = !is_any_down && (!vnodes_differ || report.outcome.ended.since(since) >= allowed);
    for (check, verdict) in
        [(Rule::BucketValue, check_final_values(run, &increments_by_key)), (Rule::SurvivorsKept, check_surviving_increments(run))]
    {
        let finding = match verdict {
            _ if is_any_down => Finding::not_judged("a node was down at the end, or byzantine"),
            Verdict::Violation(evidence) if vnodes_differ && is_decided => Finding::stalled(evidence),
            Verdict::Violation(evidence) if vnodes_differ => {
                let remedy = format!("set duration at least {} beyond the last fault and the clients' \"until\"", Time(allowed));
                Finding::stalled(evidence).because(Status::TooShort, remedy)
            }
            verdict => verdict.into_finding(),
        };
        report.judge(check, finding);
    }
    let delays = replication_delays(run, report);
    report.add_metrics(measure(run, report, &increments_by_key, &delays, is_decided));
    report.evidence = run.details_if_requested(|| build_evidence(run, report, &increments_by_key, delays.finished()));
}

#[metrics(pub(super) METRICS)]
fn measure(
    run: &RunView<'_, RiakNode>,
    report: &Report,
    increments: &IncrementsByKey,
    delays: &Waits,
    is_decided: bool,
) -> MetricSet {
    /// sum of the acknowledged increments that were lost with all disks that held them
    #[harm]
    count!("riak.lost_with_disks", is_decided.then(|| lost_amount(run, increments)));
    /// read repairs: stale vnodes that a read detected and updated
    count!("riak.read_repairs", run.monitor.read_repair_count);
    /// fraction of reads that returned less than the total acknowledged before they began; only for counters that never decrease
    #[harm]
    share!("riak.stale_reads", stale_read_fraction(run, report, increments));
    /// mean time from an increment at one vnode until another vnode has merged it
    seconds!("riak.remote_delay", delays.mean());
}

/// Collects, by key, all increments that may have taken effect. An increment may legitimately be lost if at least a write quorum
/// of the key's vnodes later lost their disks, including the vnode that applied the increment.
fn collect_increments(run: &RunView<'_, RiakNode>, report: &Report) -> IncrementsByKey {
    // Both collections store `(event index, node)`. The index tells whether a disk was lost before or after an increment.
    let mut applied_at: ChunkMap<OpId, (usize, NodeId)> = ChunkMap::new();
    let mut disk_losses: Vec<(usize, NodeId)> = Vec::new();
    for (event_index, event) in run.monitor.events.iter().enumerate() {
        match *event {
            Event::Incremented(request_id, node) => _ = applied_at.insert(request_id, (event_index, node)),
            Event::LostDisk(node) => disk_losses.push((event_index, node)),
        }
    }
    let may_have_lost_all_copies = |request_id: OpId, key: u32| {
        let Some(&(event_index, applying_node)) = applied_at.get(&request_id) else { return false };
        let preference_list = run.options.preference_list(key);
        let later_losses =
            disk_losses.iter().filter(|(loss_index, node)| *loss_index > event_index && preference_list.contains(node));
        let nodes_without_disk: ChunkSet<NodeId> = later_losses.map(|(_, node)| *node).collect();
        nodes_without_disk.contains(&applying_node) && nodes_without_disk.len() >= run.options.write_quorum as usize
    };
    let mut increments_by_key: IncrementsByKey = ChunkMap::new();
    for (index, ((request, _), outcome)) in (0..).zip(run.client_calls.iter().zip(&report.outcome.operations)) {
        let (Request::Add { key, amount }, Some(invoked_at)) = (*request, outcome.invoked()) else { continue };
        if outcome.status == OperationStatus::Refused {
            continue;
        }
        let request_id = OpId(index);
        let acknowledged_at = outcome.completed().filter(|_| outcome.status == OperationStatus::Ok);
        let may_be_lost = may_have_lost_all_copies(request_id, key);
        let increment = Increment { request_id, amount, invoked_at, acknowledged_at, may_be_lost };
        increments_by_key.entry(key).or_default().push(increment);
    }
    increments_by_key
}

/// The time of the last fault, request or response.
fn last_activity(report: &Report) -> Time {
    let operation_times = report.outcome.operations.iter().flat_map(|operation| [operation.invoked(), operation.completed()]);
    operation_times.flatten().fold(report.outcome.faults().timely_since(), Time::max)
}

/// The live nodes in a key's preference list.
fn live_vnodes<'a>(run: &'a RunView<'_, RiakNode>, key: u32) -> impl Iterator<Item = (u32, &'a RiakNode)> {
    let preference_list = run.options.preference_list(key);
    run.live().filter(move |(node, _)| preference_list.contains(&NodeId(*node)))
}

fn vnodes_agree(run: &RunView<'_, RiakNode>, key: u32) -> bool {
    let mut counters = live_vnodes(run, key).map(|(_, node)| node.counter(key));
    let first = counters.next();
    counters.all(|counter| Some(&counter) == first.as_ref())
}

/// Checks that the vnodes of each key agree, and that their value includes every acknowledged increment that cannot have been
/// lost with a disk. All other increments are optional.
fn check_final_values(run: &RunView<'_, RiakNode>, increments_by_key: &IncrementsByKey) -> Verdict {
    let mut undecided = None;
    for (key, increments) in increments_by_key {
        let to_final_value =
            |(replica, vnode): (u32, &RiakNode)| counter::FinalValue { replica, value: vnode.counter(*key).sum() };
        let final_values: Vec<counter::FinalValue> = live_vnodes(run, *key).map(to_final_value).collect();
        if !vnodes_agree(run, *key) {
            let values: Vec<String> =
                final_values.iter().map(|vnode| format!("n{} has {}", vnode.replica, vnode.value)).collect();
            return Verdict::Violation(format!("the vnodes of counter {key} disagree: {}", values.join(", ")));
        }
        let to_checker_input = |increment: &Increment| {
            let acknowledged = increment.acknowledged_at.is_some() && !increment.may_be_lost;
            counter::Addition { amount: increment.amount, acknowledged }
        };
        let checker_input: Vec<counter::Addition> = increments.iter().map(to_checker_input).collect();
        // The vnodes agree, so their value is final and must include all mandatory increments.
        let is_settled = true;
        match counter::judge(&checker_input, &final_values, is_settled) {
            Verdict::Violation(reason) => return Verdict::Violation(format!("counter {key}: {reason}")),
            Verdict::Ok => {}
            unknown => undecided = Some(unknown),
        }
    }
    undecided.unwrap_or(Verdict::Ok)
}

/// Checks that every increment that survived on any disk has reached all vnodes of its key.
fn check_surviving_increments(run: &RunView<'_, RiakNode>) -> Verdict {
    for (&(key, actor, disk_owner), tally) in &run.monitor.tallies_on_disk {
        for (node, vnode) in live_vnodes(run, key) {
            let final_tally = vnode.counter(key).tally(actor);
            if final_tally.added < tally.added || final_tally.removed < tally.removed {
                let (on_disk, at_end) = (gross_total(tally), gross_total(&final_tally));
                let evidence = format!("{disk_owner} has a count of {on_disk} on disk, but n{node} ends with {at_end}");
                return Verdict::Violation(format!("counter {key}, actor {actor}: {evidence}"));
            }
        }
    }
    Verdict::Ok
}

/// A lower bound on the total amount of acknowledged increments that are missing at some vnode.
fn lost_amount(run: &RunView<'_, RiakNode>, increments_by_key: &IncrementsByKey) -> i64 {
    let lost_of_key = |(key, increments): (&u32, &Vec<Increment>)| {
        let acknowledged = increments.iter().filter(|increment| increment.acknowledged_at.is_some());
        let acknowledged_sum: i64 = acknowledged.clone().map(|increment| increment.amount).sum();
        // What any vnode has is not lost, nor is an increment whose disks have survived.
        let missing = live_vnodes(run, *key).map(|(_, node)| acknowledged_sum - node.counter(*key).sum()).min().unwrap_or(0);
        let at_risk = acknowledged.filter(|increment| increment.may_be_lost).map(|increment| increment.amount.max(0));
        missing.clamp(0, at_risk.sum())
    };
    increments_by_key.iter().map(lost_of_key).sum()
}

/// The delay from each increment until another vnode merged it. There is one delay per increment and merging vnode.
fn replication_delays(run: &RunView<'_, RiakNode>, report: &Report) -> Waits {
    // By `(key, actor)`: the time of each increment, and the actor's gross total (increments plus decrements) afterwards.
    let mut increments: ChunkMap<(u32, Origin), Vec<(Time, u64)>> = ChunkMap::new();
    // By `(key, actor, merging node)`: the highest gross total that the node has merged.
    let mut merged_totals: ChunkMap<(u32, Origin, NodeId), u64> = ChunkMap::new();
    let mut delays = Waits::new(&report.outcome);
    for (time, node, fact) in run.facts {
        match fact {
            Fact::Incremented { key, actor, tally, .. } => {
                increments.entry((*key, *actor)).or_default().push((*time, gross_total(tally)))
            }
            Fact::Merged { key, changed_entries } => {
                // A gross total never decreases, so the increments between the previous and the new total are the merged ones.
                for (actor, tally) in changed_entries.iter().filter(|(actor, _)| actor.node != *node) {
                    let previous = merged_totals.insert((*key, *actor, *node), gross_total(tally)).unwrap_or(0);
                    let history = increments.get(&(*key, *actor)).map_or(&[][..], Vec::as_slice);
                    let first_new = history.partition_point(|(_, total)| *total <= previous);
                    let new_increments = history[first_new..].iter().take_while(|(_, total)| *total <= gross_total(tally));
                    new_increments.for_each(|(incremented_at, _)| delays.add(*incremented_at, Some(*time)));
                }
            }
            _ => {}
        }
    }
    for (&(key, actor), history) in &increments {
        let others = live_vnodes(run, key).map(|(node, _)| NodeId(node)).filter(|node| *node != actor.node);
        let totals = Vec::from_iter(others.map(|node| merged_totals.get(&(key, actor, node)).copied().unwrap_or(0)));
        // An increment that was only on a lost disk is no longer on its way. The metrics of losses count it.
        let surviving = match report.outcome.faults().has_lost_disk(actor.node) {
            true => totals.iter().copied().max().unwrap_or(0),
            false => u64::MAX,
        };
        for merged in totals {
            let pending = history.iter().filter(|(_, total)| merged < *total && *total <= surviving);
            delays.add_unfinished(pending.map(|(incremented_at, _)| *incremented_at));
        }
    }
    delays
}

/// The fraction of reads that returned less than the sum acknowledged before they began. `None` if any counter was decremented.
fn stale_read_fraction(run: &RunView<'_, RiakNode>, report: &Report, increments_by_key: &IncrementsByKey) -> Option<f64> {
    let mut running_sums_by_key: ChunkMap<u32, Vec<(Time, i64)>> = ChunkMap::new();
    for (key, increments) in increments_by_key {
        let mut sums: Vec<(Time, i64)> =
            increments.iter().filter_map(|increment| Some((increment.acknowledged_at?, increment.amount))).collect();
        if sums.iter().any(|(_, amount)| *amount < 0) {
            return None;
        }
        // Turn the acknowledged amounts into their running sum over time.
        sums.compact_sort();
        (1..sums.len()).for_each(|index| sums[index].1 = sums[index].1.saturating_add(sums[index - 1].1));
        running_sums_by_key.insert(*key, sums);
    }
    let (mut read_count, mut stale_count) = (0u32, 0u32);
    for AnsweredRead { key, value, outcome } in answered_reads(run, report) {
        let Some(invoked) = outcome.invoked() else { continue };
        let sums = running_sums_by_key.get(&key).map_or(&[][..], Vec::as_slice);
        let earlier_sums = &sums[..sums.partition_point(|(time, _)| *time < invoked)];
        read_count += 1;
        stale_count += u32::from(value < earlier_sums.last().map_or(0, |(_, sum)| *sum));
    }
    (read_count > 0).then(|| f64::from(stale_count) / f64::from(read_count))
}

struct AnsweredRead<'a> {
    key: u32,
    value: i64,
    outcome: &'a OperationOutcome,
}

fn answered_reads<'a>(run: &'a RunView<'_, RiakNode>, report: &'a Report) -> impl Iterator<Item = AnsweredRead<'a>> {
    run.client_calls.iter().zip(&report.outcome.operations).filter_map(|(client_call, outcome)| {
        let (Request::Read(key), Some(Response::Value(value))) = *client_call else { return None };
        (outcome.status == OperationStatus::Ok).then_some(AnsweredRead { key, value, outcome })
    })
}

/// Builds the JSON evidence: the details of the first acknowledged increment, and the values that reads of its counter returned.
fn build_evidence(run: &RunView<'_, RiakNode>, report: &Report, increments_by_key: &IncrementsByKey, delays: &[Nanos]) -> Value {
    let keyed = increments_by_key.iter().flat_map(|(key, increments)| increments.iter().map(move |increment| (*key, increment)));
    let acknowledged = keyed.filter(|(_, increment)| increment.acknowledged_at.is_some());
    let first_acknowledged = acknowledged.min_by_key(|(_, increment)| increment.request_id);
    let Some((key, increment)) = first_acknowledged else { return json!({ "riak_crdt_operation": null }) };
    let waits_for_quorum = run.options.write_quorum > 1;
    let applying_node = run.monitor.events.iter().find_map(|event| match event {
        Event::Incremented(request_id, node) if *request_id == increment.request_id => Some(*node),
        _ => None,
    });
    let percentile_seconds = |percent| percentile(delays, percent).map(seconds);
    let reads = answered_reads(run, report).filter(|read| read.key == key).take(READS_SHOWN_MAX);
    // `asked` is the node that the client contacted.
    let read_results = reads.map(|AnsweredRead { value, outcome, .. }| {
    json!({ "at_sec": outcome.invoked().map(Time::seconds), "asked": outcome.to.to_string(), "value": value })
    });
    json!({
        "riak_crdt_operation": {
            "bucket": "counters",
            "key": key,
            "operation": "increment",
            "amount": increment.amount,
            "coordination": waits_for_quorum,
            "answered_after_sec": increment.acknowledged_at.map(|time| seconds(time.0 - increment.invoked_at.0)),
            "preference_list": run.options.preference_list(key).iter().map(NodeId::to_string).collect::<Vec<_>>(),
            "replicas_updated": {
                "local_vnode": applying_node.map(|node| format!("{node}: before the answer")),
                "remote_vnodes": if waits_for_quorum { format!("{} before the answer, the others async", run.options.write_quorum - 1) } else { "async".to_string() },
            },
            "consistency": {
                "model": (!is_refuted(report, &[Rule::BucketValue.name(), Rule::SurvivorsKept.name()])).then_some("eventual_consistency"),
                "convergence_guarantee": vnodes_agree(run, key).then_some("the vnodes agree at the end"),
                "conflict_resolution": "join of the actors' entries",
            },
        },
        // Replication delays, over all increments.
        "remote_vnodes_measured": { "merges": delays.len(), "p50_sec": percentile_seconds(50), "p99_sec": percentile_seconds(99) },
        "client_visible": read_results.collect::<Vec<Value>>(),
        "vnodes_at_the_end": live_vnodes(run, key).map(|(node, vnode)| json!({ "vnode": format!("n{node}"), "value": vnode.counter(key).sum() })).collect::<Vec<Value>>(),
    })
}
