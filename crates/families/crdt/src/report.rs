//! Builds the report of a CRDT run: the verdicts of the checks, the metrics, and a JSON section (`evidence`) with details. That
//! section includes a test that merging the run's states is commutative and idempotent.

use super::data::{AnyCrdt, AnyOperation, CrdtKind};
use super::judge::{self, NEVER_OVERDRAWN_CHECK, NO_LOST_UPDATE_CHECK, TextChecker};
use super::monitor::Rule;
use super::replica::message::{Envelope, Fact};
use super::replica::{Replica, costs};
use super::types::laws::{ExecutionResult, ReplicaRequest, execute_in_all_orders, results_converge};
use super::types::sets::all_tags;
use super::types::{self, Crdt, Dot, Request};
use quorate::endings::{describe_reads, final_values, report_ending};
use quorate::job::Report;
use quorate::judge::IntoFinding;
use quorate::judge::measuring::unless_measuring;
use quorate::measurements::limits::loss;
use quorate::measurements::{Measurements, MetricSet, mean_of};
use quorate::run::{CONVERGES, is_refuted, needed_others};
use quorate::run_view::RunView;
use quorate_derive::metrics;
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::seconds;
use quorate_epidemic::gossip::ROUNDS_METRIC;
use quorate_epidemic::gossip::report::{describe_spreading, rounds_metric};
use serde_json::{Value, json};

/// The maximum length of each list in the JSON evidence.
const ITEMS_SHOWN_MAX: usize = 100;
/// The maximum number of operations that the commutativity test permutes. Four operations have 24 permutations.
const PERMUTED_OPERATIONS_MAX: usize = 4;
/// The merge laws are tested on at most this many final states, and this many states that contain a single operation.
const SAMPLE_STATES_MAX: usize = 8;
/// States larger than this many bytes are neither printed in the report nor used to test the merge laws.
const STATE_BYTES_SHOWN_MAX: u64 = 10_000;

pub(super) fn report(protocol: &str, run: &RunView<'_, Replica>, report: &mut Report) {
    report_ending(run, report, || describe_reads(final_values(run, "value")));
    let text_checker = TextChecker::default();
    report.judge(Rule::Specified, unless_measuring(run.job, || judge::check_specification(run, &text_checker).into_finding()));
    let (verdict, lost_with_disks_count) = judge::check_nothing_lost(run, report);
    report.judge(Rule::NothingLost, verdict);
    let value_size = run.job.setup.settings.value_size;
    let state_sizes: Vec<u64> = run.live().map(|(_, replica)| value_size.wire_len(&replica.state)).collect();
    report.metrics.extend(measure(run, report, &state_sizes, lost_with_disks_count));
    add_type_specific_results(run, &text_checker, report);
    if let Some(closed_form) = costs::closed_form(run, report) {
        report.set_closed_form(closed_form);
    }
    let states_are_small = state_sizes.iter().all(|size| *size <= STATE_BYTES_SHOWN_MAX);
    report.evidence = run.details_if_requested(|| build_evidence(protocol, run, report, states_are_small));
}

/// Builds the JSON evidence. Values are shown for the first live replica.
fn build_evidence(protocol: &str, run: &RunView<'_, Replica>, report: &Report, states_are_small: bool) -> Value {
    let first_replica = run.live().next();
    let (rounds, config) = (&run.options.rounds, &run.options.config);
    let mut evidence = json!({
        "crdt_type": protocol.replace('-', "_"),
        "node_id": first_replica.map(|(node, _)| format!("n{node}")),
        "local_operations": local_operations_json(run, report),
        "vector_clock": first_replica.map(|(_, replica)| vector_clock_json(replica)),
        "current_value": first_replica.filter(|_| states_are_small).map(|(_, replica)| value_to_json(&replica.state.value(config))),
        "elements": first_replica.filter(|_| states_are_small).and_then(|(_, replica)| element_tags_json(&replica.state)),
        "merge_operations": merge_operations_json(run),
        "convergence_evidence": if states_are_small { test_merge_laws(run, report) } else { Value::Null },
        "gossip": describe_spreading(rounds.mode, rounds.fanout, run.job.setup.nodes, &report.outcome.convergence),
    });
    if run.options.kind == CrdtKind::Cart
        && let (Value::Object(evidence), Value::Object(cart_evidence)) = (&mut evidence, test_commutativity(run, report))
    {
        evidence.extend(cart_evidence);
    }
    evidence
}

fn add_type_specific_results(run: &RunView<'_, Replica>, text_checker: &TextChecker, report: &mut Report) {
    match run.options.kind {
        CrdtKind::Bounded => report.judge(NEVER_OVERDRAWN_CHECK, judge::check_never_overdrawn(run)),
        CrdtKind::LastWriterWins => {
            report.judge(NO_LOST_UPDATE_CHECK, unless_measuring(run.job, || judge::check_no_lost_update(run)));
            report.metrics.extend(measure_lww(run));
        }
        CrdtKind::Text => report.metrics.extend(measure_text(run, text_checker)),
        _ => {}
    }
    if matches!(run.options.kind, CrdtKind::Counter | CrdtKind::Bounded | CrdtKind::Log | CrdtKind::ReadModifyWrite) {
        report.add_metrics(measure_counter(run, report));
    }
}

#[metrics(pub(super) COMMON_METRICS)]
fn measure(run: &RunView<'_, Replica>, report: &Report, state_sizes: &[u64], lost_with_disks_count: u64) -> Measurements {
    /// rounds from the last update until it reached every live replica
    number!(ROUNDS_METRIC, rounds_metric(&report.outcome.convergence).map(|(_, rounds)| rounds));
    /// mean encoded size of the live replicas' states at the end
    bytes!("crdt.state_bytes", mean_of(state_sizes.iter().copied()));
    /// requests that a replica refused because its current state did not allow them
    count!("crdt.refused", run.monitor.refused_count);
    /// acknowledged operations that were lost because their only copy was on a lost disk
    #[harm]
    count!("crdt.gone_with_disks", lost_with_disks_count);
    /// distinct sets of applied operations on which strong convergence was checked
    count!("crdt.sets_compared", run.monitor.digest_by_operation_set.len());
}

#[metrics(pub(super) COUNTER_METRICS)]
fn measure_counter(run: &RunView<'_, Replica>, report: &Report) -> MetricSet {
    /// amount lost: the sum of all acknowledged updates minus the final value at the first live replica
    #[harm]
    #[signed]
    number!("crdt.missing", loss(lost_amount(run, report), &report.outcome));
    /// lowest global value of the counter, including its initial value; a negative value is an overdraft
    #[signed]
    number!("crdt.least_sum", (run.options.initial_sum() + run.monitor.minimum_sum) as f64);
}

#[metrics(pub(super) LWW_METRICS)]
fn measure_lww(run: &RunView<'_, Replica>) -> Measurements {
    let events = judge::collect_events(run);
    /// concurrent writes that last-writer-wins discarded: for each key, all but one of the latest concurrent writes
    #[harm]
    count!("crdt.unseen_losers", judge::count_discarded_writes(&events));
    /// writes with a lower timestamp than a write that their replica had already seen; last-writer-wins discards them at once
    #[harm]
    count!("crdt.backdated_writes", judge::count_backdated_writes(&events));
}

/// A *passage* is a run of consecutively typed characters.
#[metrics(pub(super) TEXT_METRICS)]
fn measure_text(run: &RunView<'_, Replica>, text_checker: &TextChecker) -> Measurements {
    if let Some(interleaving) = judge::count_interleaving(run, text_checker) {
        /// pairs of passages that two users typed concurrently at the same position
        count!("text.concurrent_runs", interleaving.pairs);
        /// pairs of passages that two users typed concurrently at the same position and that ended up interleaved
        #[harm]
        count!("text.interleaved", interleaving.interleaved);
    }
}

/// The amount that was lost: the final sum implied by the acknowledged requests, minus the actual sum at the first live replica.
fn lost_amount(run: &RunView<'_, Replica>, report: &Report) -> Option<f64> {
    let (_, replica) = run.live().next()?;
    let types::Value::Number(final_sum) = replica.state.value(&run.options.config) else { return None };
    let requested_amount = |request: &Request| match *request {
        Request::Add { amount, .. } => i128::from(amount),
        Request::Remove { amount, .. } => -i128::from(amount),
        _ => 0,
    };
    let operations = run.client_calls.iter().zip(&report.outcome.operations);
    let acknowledged = operations.filter(|(_, outcome)| outcome.status == OperationStatus::Ok);
    let requested_sum: i128 = acknowledged.map(|((request, _), _)| requested_amount(&request.data_request)).sum();
    Some((run.options.initial_sum() + requested_sum - i128::from(final_sum)) as f64)
}

fn value_to_json(value: &types::Value) -> Value {
    match value {
        types::Value::Number(number) => json!(number),
        types::Value::Register(written) => json!(written),
        types::Value::Siblings(values) => json!(values),
        types::Value::IsPresent(is_present) => json!(is_present),
        types::Value::Elements(elements) => json!(elements),
        types::Value::Entries(entries) => entries.iter().map(|(key, entry)| (key.to_string(), value_to_json(entry))).collect(),
        types::Value::Text(text) => json!(text),
        types::Value::Tree(parents) => parents.iter().map(|(node, parent)| (node.to_string(), *parent)).collect(),
    }
}

/// Builds the JSON field `elements`: each element's live tags (addition ids). A set with tombstones also lists removed elements.
fn element_tags_json(state: &AnyCrdt) -> Option<Value> {
    // `(element, tag)` pairs, with `None` for a removed tag.
    let tags: Vec<(u32, Option<Dot>)> = match state {
        AnyCrdt::TombstoneSet(set) => all_tags(set).collect(),
        AnyCrdt::AddWinsSet(set) => set.dots().map(|(element, dot)| (element, Some(dot))).collect(),
        _ => return None,
    };
    let mut tags_by_element: ChunkMap<u32, Vec<Value>> = ChunkMap::new();
    for (element, live_dot) in tags {
        let tag = live_dot.map(|dot| json!({ "node": dot.origin.to_string(), "sequence": dot.number }));
        tags_by_element.entry(element).or_default().extend(tag);
    }
    let describe_element =
        |(element, tags): (u32, Vec<Value>)| (element.to_string(), json!({ "present": !tags.is_empty(), "tags": tags }));
    Some(tags_by_element.into_iter().map(describe_element).collect())
}

/// Builds the JSON field `vector_clock`: each replica's contribution to a counter or, for other types, the version vector.
fn vector_clock_json(replica: &Replica) -> Value {
    match &replica.state {
        AnyCrdt::Counter(counter) => {
            let tallies = counter.tallies().take(ITEMS_SHOWN_MAX);
            tallies.map(|(origin, tally)| (origin.to_string(), tally.saturating_value())).collect()
        }
        _ => replica.version_vector.iter().take(ITEMS_SHOWN_MAX).map(|(origin, count)| (origin.to_string(), count)).collect(),
    }
}

/// An operation that a client requested and that took effect.
struct RequestedOperation<'a> {
    /// When the client sent the request, in seconds.
    invoked_at: f64,
    envelope: &'a Envelope,
    /// The index of the client's request in `RunView::client_calls` and in the operation outcomes.
    request_index: usize,
}

/// The operations that clients requested and that took effect, in the order of the requests.
fn requested_operations<'a>(run: &'a RunView<'_, Replica>, report: &Report) -> Vec<RequestedOperation<'a>> {
    let applied = run.monitor.applied_operations().filter_map(|(envelope, request_id)| {
        let request_index = request_id?.index();
        let invoked_at = report.outcome.operations.get(request_index)?.invoked().map_or(0.0, |at| at.seconds());
        Some(RequestedOperation { invoked_at, envelope, request_index })
    });
    let mut operations: Vec<RequestedOperation<'_>> = applied.collect();
    operations.compact_sort_by(|a, b| a.invoked_at.total_cmp(&b.invoked_at));
    operations
}

/// Builds the JSON field `local_operations`: the first acknowledged operations.
fn local_operations_json(run: &RunView<'_, Replica>, report: &Report) -> Vec<Value> {
    let is_acknowledged =
        |requested: &RequestedOperation<'_>| report.outcome.operations[requested.request_index].status == OperationStatus::Ok;
    let describe_operation = |RequestedOperation { invoked_at, envelope, .. }: RequestedOperation<'_>| {
        let mut entry = json!({ "timestamp": invoked_at, "node_id": envelope.dot.origin.node.to_string() });
        match envelope.operation {
            AnyOperation::Counter(amount) if amount < 0 => entry["decrement"] = json!(amount.unsigned_abs()),
            AnyOperation::Counter(amount) => entry["increment"] = json!(amount),
            _ => entry["operation"] = json!(judge::describe_operation(&envelope.operation)),
        }
        entry
    };
    let requested = requested_operations(run, report).into_iter();
    requested.filter(is_acknowledged).take(ITEMS_SHOWN_MAX).map(describe_operation).collect()
}

/// Tests commutativity by executing the run's first operations in every order. Each order is executed twice: once on a single
/// replica, and once with each operation on the replica that issued it, followed by a merge of all replicas.
fn test_commutativity(run: &RunView<'_, Replica>, report: &Report) -> Value {
    let (config, initial_state) = (&run.options.config, AnyCrdt::new(run.options.kind));
    let mut first_operations = requested_operations(run, report);
    first_operations.truncate(PERMUTED_OPERATIONS_MAX);
    let to_request = |RequestedOperation { envelope, request_index, .. }: &RequestedOperation<'_>| {
        (envelope.dot.origin.node.0, run.client_calls[*request_index].0.data_request.clone())
    };
    let requests: Vec<ReplicaRequest> = first_operations.iter().map(to_request).collect();
    let single_replica_requests: Vec<ReplicaRequest> = requests.iter().map(|(_, request)| (0, request.clone())).collect();
    let on_one_replica = execute_in_all_orders(&initial_state, config, &single_replica_requests);
    let on_original_replicas = execute_in_all_orders(&initial_state, config, &requests);
    let all_results: Vec<ExecutionResult> = on_one_replica.iter().chain(&on_original_replicas).cloned().collect();
    let converges = results_converge(&all_results);
    let final_value = |result: &ExecutionResult| match &result.values[..] {
        [first, rest @ ..] if rest.iter().all(|other| other == first) => value_to_json(first),
        values => values.iter().map(value_to_json).collect(),
    };
    let describe_order = |(single_replica_result, merged_result): (&ExecutionResult, &ExecutionResult)| {
        let names: Vec<String> = single_replica_result.order.iter().map(|index| format!("op{}", index + 1)).collect();
        json!({ "order": names.join("→"), "result": final_value(single_replica_result), "merged": final_value(merged_result) })
    };
    let distinct_values: ChunkSet<String> =
        all_results.iter().flat_map(|result| &result.values).map(ToString::to_string).collect();
    json!({
        "operation_type": "shopping_cart_update",
        "operations": first_operations.iter().zip(&requests).map(cart_operation_json).collect::<Vec<_>>(),
        "execution_orders": on_one_replica.iter().zip(&on_original_replicas).map(describe_order).collect::<Vec<_>>(),
        "commutativity_proof": {
            "property": "all_execution_orders_converge",
            "holds": converges,
            "result": distinct_values.into_iter().collect::<Vec<_>>().join(" or "),
            "coordination_avoided": converges,
        },
    })
}

/// Builds one row of a cart's JSON field `operations`.
fn cart_operation_json((operation, (replica, request)): (&RequestedOperation<'_>, &ReplicaRequest)) -> Value {
    let (op, item, qty) = match *request {
        Request::Add { key, amount, .. } => ("add", key, amount),
        Request::Remove { key, amount } => ("remove", key, amount),
        _ => unreachable!("a cart supports only additions and removals"),
    };
    json!({ "node": format!("n{replica}"), "timestamp": operation.invoked_at, "op": op, "item": item, "qty": qty })
}

/// Builds the JSON field `merge_operations`: the first merges that changed a counter.
fn merge_operations_json(run: &RunView<'_, Replica>) -> Vec<Value> {
    let merges = run.facts.iter().filter_map(|(time, node, fact)| {
        let Fact::Merged { from, changes } = fact else { return None };
        let changes: Value = changes.iter().map(|(origin, old, new)| (origin.to_string(), format!("{old}->{new}"))).collect();
        let (node, from) = (node.to_string(), from.to_string());
        Some(json!({ "timestamp": seconds(time.0), "node_id": node, "merged_from": from, "changes": changes }))
    });
    merges.take(ITEMS_SHOWN_MAX).collect()
}

/// Tests the merge laws on the run's final states. Converged states are all equal and would prove little, so the sample also
/// includes states that contain a single operation. The JSON field `deterministic` is true if merging the sample forwards and
/// backwards gives the same state, and no convergence check failed.
fn test_merge_laws(run: &RunView<'_, Replica>, report: &Report) -> Value {
    let config = &run.options.config;
    let mut samples: Vec<AnyCrdt> = run.live().take(SAMPLE_STATES_MAX).map(|(_, replica)| replica.state.clone()).collect();
    let initial_state = AnyCrdt::new(run.options.kind);
    // Only operations without causal dependencies can be applied to the empty state.
    let independent_operations = run.monitor.applied_operations().filter(|(envelope, _)| envelope.causal_past.is_empty());
    samples.extend(independent_operations.take(SAMPLE_STATES_MAX).map(|(envelope, _)| {
        let mut state = initial_state.clone();
        state.apply(config, envelope.dot, &envelope.operation);
        state
    }));
    let is_commutative = samples.iter().all(|a| samples.iter().all(|b| a.merged(config, b) == b.merged(config, a)));
    let absorbs = |state: &AnyCrdt, other: &AnyCrdt| state.merged(config, other) == *state;
    let is_idempotent = samples.iter().all(|a| absorbs(a, a) && samples.iter().all(|b| absorbs(&a.merged(config, b), b)));
    let merged_forwards = samples.iter().fold(initial_state.clone(), |joined, state| joined.merged(config, state));
    let merged_backwards = samples.iter().rev().fold(initial_state, |joined, state| joined.merged(config, state));
    // Ignore the edits of a recorded editing session, which wait for other replicas only to reproduce the recording.
    let mut operations = run.client_calls.iter().zip(&report.outcome.operations);
    let needed_coordination = operations.any(|((request, _), outcome)| request.seen_counts.is_none() && needed_others(outcome));
    json!({
        "deterministic": merged_forwards == merged_backwards && !is_refuted(report, &[Rule::StronglyConverges.name(), CONVERGES.name]),
        "commutative": is_commutative,
        "idempotent": is_idempotent,
        "coordination_required": needed_coordination,
    })
}
