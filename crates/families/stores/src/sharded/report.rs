//! Judges a run of `sharded-store`, and measures its balance, its redirects and its migrations.

use super::actor::Node;
use super::by_shard;
use super::controller::{CONTROLLER, Controller};
use super::message::{Fact, keys_of, writes_of};
use crate::client_calls::ClientCall;
use crate::staleness;
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{self, LINEARIZABLE};
use quorate::machine::{Object, Request};
use quorate::measurements::{mean, ratio, sent_counts_as_json};
use quorate::prelude::*;
use quorate_check::history::History;

const KEYS_KEPT: CheckInfo = CheckInfo::new(
    "keys-kept",
    "in the end each written key is on exactly one shard, with a value that no acknowledged write has replaced; keys that are locked or in transit are exempt",
);
pub(super) const CHECKS: &[CheckInfo] = &[LINEARIZABLE, KEYS_KEPT];

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let history = judge::history(Object::Kv, run, report);
    let calls = ClientCall::list(run.client_calls, &report.outcome);
    report.judge(judge::LINEARIZABLE, unless_measuring(run.job, || judge::judge_linearizable(&history)));
    report.judge(KEYS_KEPT, judge_final_keys(run, &calls));

    report.add_metrics(measure(run, &calls, &history, report));
    by_shard::add_metrics(run, report);
    let ledger = &report.outcome.ledger;
    report.evidence = run.details_if_requested(|| {
        json!({ "one_slot": describe_scope(run, &calls, 1..2), "several_slots": describe_scope(run, &calls, 2..usize::MAX), "messages": sent_counts_as_json(ledger) })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, calls: &[ClientCall<'_>], history: &History, report: &Report) -> MetricSet {
    let ledger = &report.outcome.ledger;
    let sent = |name: &str| {
        let kind = ledger.kinds().iter().position(|kind| kind.name == name)?;
        Some(ledger.of(kind).map(|(_, counts)| counts.sent).sum::<u64>())
    };
    // A shard that crashes may report a step twice.
    let batch =
        |fact: &Fact| if let Fact::Exported { step, key_count } = *fact { Some((step, u64::from(key_count))) } else { None };
    let batches: ChunkMap<_, u64> = run.facts.iter().filter_map(|(_, _, fact)| batch(fact)).collect();
    let changes = calls.iter().filter(|call| matches!(call.request, Request::Change(_)));
    /// MOVED redirects that shards sent
    count!("shard.moved", sent("moved"));
    /// ASK redirects that shards sent
    count!("shard.asked", sent("ask"));
    /// Votes to abort because an older transaction held a lock
    count!("shard.conflicts", sent("conflict"));
    /// Keys that migrations moved
    count!("shard.keys_moved", batches.values().sum::<u64>());
    /// Mean latency of the answered changes of members
    latency!("shard.resharding_time", mean(changes.filter_map(ClientCall::latency_sec)));
    /// Live nodes with an open operation, lock or migration at the end
    count!("shard.unfinished", run.live().filter(|(_, node)| node.is_busy()).count());
    if let Some(node) = run.replicas[CONTROLLER.index()].as_ref().filter(|node| !node.controller.is_busy()) {
        group!(BALANCE_METRICS, measure_balance(run, &node.controller));
    }
    /// Number of the slot whose keys clients accessed most often
    number!("shard.hottest_slot", hottest_slot(run, calls));
    group!(staleness::METRICS, staleness::measure(run.job, &staleness::read_ages(history), report));
    // `by_shard::add_metrics` adds their values.
    group!(by_shard::METRICS, Measurements::new());
}

/// The number and the latency of the answered operations with that many slots.
fn describe_scope(run: &RunView<'_, Node>, calls: &[ClientCall<'_>], slot_counts: std::ops::Range<usize>) -> serde_json::Value {
    let slots = |request| ChunkSet::from_iter(keys_of(request).into_iter().map(|key| run.options.slot_of(key)));
    let in_scope = calls.iter().filter(|call| slot_counts.contains(&slots(call.request).len()));
    let latencies: Vec<f64> = in_scope.filter_map(ClientCall::latency_sec).collect();
    json!({ "answered": latencies.len(), "latency_ms": mean(latencies.iter().map(|sec| sec * 1e3)) })
}

fn hottest_slot(run: &RunView<'_, Node>, calls: &[ClientCall<'_>]) -> Option<u32> {
    let mut counts: ChunkMap<u32, u64> = ChunkMap::new();
    calls.iter().flat_map(|call| keys_of(call.request)).for_each(|key| *counts.entry(run.options.slot_of(key)).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(slot, _)| slot)
}

#[metrics(BALANCE_METRICS)]
fn measure_balance(run: &RunView<'_, Node>, controller: &Controller) -> Measurements {
    let (options, members) = (run.options, &controller.members);
    let (mut shares, mut moved) = (vec![0.0; run.replicas.len()], 0.0);
    for (slot, owner) in controller.table.owners(options).into_iter().enumerate() {
        shares[owner.index()] += options.share_of(slot);
        if owner != options.first_owners[slot] {
            moved += options.share_of(slot);
        }
    }
    let relative_shares = || members.iter().map(|member| shares[member.index()] * members.len() as f64);
    let key_counts: Option<Vec<u64>> =
        members.iter().map(|member| Some(run.replicas[member.index()].as_ref()?.shard.entries.len() as u64)).collect();
    /// Share of the hash space that has another owner at the end than at the start
    share!("shard.share_moved", f64::min(moved, 1.0));
    /// Largest share of the hash space that a member owns at the end, as a multiple of the mean
    number!("shard.share_max", relative_shares().reduce(f64::max));
    /// Standard deviation of the members' shares of the hash space at the end, divided by their mean
    number!("shard.share_cv", mean(relative_shares().map(|share| (share - 1.0) * (share - 1.0))).map(libm::sqrt));
    /// Most keys that a member stores at the end, as a multiple of the mean
    number!("shard.keys_max", key_counts.and_then(|counts| ratio(counts.iter().max()? * members.len(), counts.iter().sum())));
}

fn judge_final_keys(run: &RunView<'_, Node>, calls: &[ClientCall<'_>]) -> Finding {
    let (mut stored, mut exempt) = (ChunkMap::new(), ChunkSet::<u32>::new());
    for (node, Node { shard, .. }) in run.live() {
        exempt.extend(shard.locks.keys().chain(shard.migrations.keys_in_transit().into_iter().flat_map(ChunkMap::keys)));
        for (key, entry) in &shard.entries {
            if let Some((other, _)) = stored.insert(*key, (node, entry.value)) {
                return Finding::violated(format!("key {key} is on both n{other} and n{node}"));
            }
        }
    }
    let writes =
        || calls.iter().flat_map(|call| writes_of(call.request, call.response).into_iter().map(move |write| (write, call)));
    let completions: ChunkMap<(u32, u64), Time> = writes().map(|(write, call)| (write, call.completed)).collect();
    let are_all_up = run.live().count() == run.replicas.len();
    let mut required = writes().filter(|((key, _), call)| call.response.is_some() && !exempt.contains(key));
    let violation = required.find_map(|((key, value), call)| {
        let found = match stored.get(&key) {
            None if !are_all_up => return None,
            None | Some((_, None)) => "no value".to_string(),
            Some((_, Some(last))) if completions.get(&(key, *last)).is_some_and(|end| *end >= call.invoked) => return None,
            Some((node, Some(last))) => format!("the older value {last} on n{node}"),
        };
        Some(format!("the write of {value} to key {key} was acknowledged at {}, but the key ends with {found}", call.completed))
    });
    if violation.is_none() && !are_all_up {
        return Finding::not_judged("a node is down at the end, so its keys cannot be read");
    }
    violation.into_finding()
}
