//! Builds the report of a hybrid counter run: checks the final value, computes the metrics, and measures the speedup of the fast
//! (local) path over the slow (consensus) path. A *tally* is one replica's running total of increments.

use super::HybridCounter;
use super::message::Request;
use super::monitor::Fact;
use super::monitor::Rule;
use super::node::HybridReplica;
use super::options::ReadMode;
use super::tally::Tallies;
use quorate::history::{self, HistoryAdapter};
use quorate::job::Report;
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{Finding, LINEARIZABLE, judge_linearizable};
use quorate::measurements::measured::add_notes;
use quorate::measurements::{Measurements, mean, percentile};
use quorate::run::{CONVERGES, is_refuted, needed_others};
use quorate::run_view::RunView;
use quorate_check::{Verdict, counter};
use quorate_derive::metrics;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::{MILLISECOND, Nanos, SECOND, seconds};
use quorate_engine::{NodeId, Time};
use serde_json::{Value, json};

const COMMITS_SHOWN_MAX: usize = 20;

/// A committed proposal, as seen by the proposer.
struct Commit {
    learned_at: Time,
    node: NodeId,
    /// The time from the first attempt until the proposer learned of the commit.
    latency: Nanos,
    proposed_tally: u64,
    /// The proposer's tally at `learned_at`, including increments that arrived after the proposal.
    tally_at_commit: u64,
}

pub(super) fn report(run: &RunView<'_, HybridReplica>, report: &mut Report) {
    let increments = collect_increments(run, report);
    let final_total = eventual_total(run);
    report.judge(Rule::HybridValue, check_final_value(run, &increments, final_total));
    let linearizable = match run.options.read_mode {
        ReadMode::Linearizable => unless_measuring(run.job, || {
            judge_linearizable(&history::history(&HistoryAdapter::of::<HybridCounter>(), run, &report.outcome.operations))
        }),
        ReadMode::Fast => Finding::not_judged("fast reads miss the uncommitted increments of other replicas"),
    };
    report.judge(LINEARIZABLE, linearizable);
    let acked_sum: i64 = increments.iter().filter(|increment| increment.acknowledged).map(|increment| increment.amount).sum();
    let lost_sum = acked_sum.saturating_sub(final_total.cast_signed()).max(0);
    let all_replicas_are_up = run.live().count() == run.job.setup.nodes as usize;
    let fast_latencies: Vec<Nanos> =
        fast_path_outcomes(run, report).filter_map(|outcome| Some(outcome.completed()?.0 - outcome.invoked()?.0)).collect();
    let commits = collect_commits(run);
    let fast_latency_mean = mean(fast_latencies.iter().map(|nanos| *nanos as f64));
    let slow_latency_mean = mean(commits.iter().map(|commit| commit.latency as f64));
    let speedup = fast_latency_mean.zip(slow_latency_mean).filter(|(fast, _)| *fast > 0.0).map(|(fast, slow)| slow / fast);
    let lost_sum = all_replicas_are_up.then_some(lost_sum);
    report.metrics.extend(measure(lost_sum, fast_latencies.len(), commits.len(), slow_latency_mean, speedup));
    // The replicas agree on what is committed, but each also reads its own increments. Their cost is still to come.
    let read_values: ChunkSet<u64> = run.live().map(|(_, replica)| replica.fast_read_value()).collect();
    for metric in ["convergence.time", "convergence.rounds", "cost.messages", "cost.bytes", "cost.syncs"] {
        add_notes(report, metric, (read_values.len() > 1).then_some(Note::of(NoteKind::ReadsDiffer)));
    }
    let run_seconds = seconds(report.outcome.ended.0).max(f64::MIN_POSITIVE);
    let to_milliseconds = |nanos: f64| nanos / MILLISECOND as f64;
    let operation_count = fast_latencies.len() + commits.len();
    report.evidence = run.details_if_requested(|| {
        json!({
            "coordination_strategy": "hybrid_local_fast_global_slow",
            "fast_path": {
                "operations": fast_latencies.len(),
                "operations_per_second": fast_latencies.len() as f64 / run_seconds,
                "latency_mean_ms": fast_latency_mean.map(to_milliseconds),
                "latency_p99_ms": percentile(&fast_latencies, 99).map(|nanos| to_milliseconds(nanos as f64)),
                "coordination": fast_path_outcomes(run, report).any(needed_others), // true if any waited for a peer
                "consistency": (!is_refuted(report, &[CONVERGES.name, Rule::HybridValue.name()])).then_some("eventual"),
            },
            "slow_path": {
                "sync_interval_sec": seconds(run.options.sync_interval),
                "consensus_latency_ms": slow_latency_mean.map(to_milliseconds),
                "agreements": commits.len(), // committed proposals
                "operations_per_hour": commits.len() as f64 / run_seconds * 3_600.0,
                "coordination": report.outcome.ledger.between_replicas().delivered > 0 && !commits.is_empty(),
                "consistency": (!is_refuted(report, &[LINEARIZABLE.name])).then_some("linearizable, for the values that replicas have proposed"),
            },
            "performance_gain": {
                "fast_path_percent": (operation_count > 0).then(|| 100.0 * fast_latencies.len() as f64 / operation_count as f64),
                "latency_ratio": speedup,
                "throughput_ratio": (!commits.is_empty()).then(|| fast_latencies.len() as f64 / commits.len() as f64),
            },
            // Unmeasured figures that are claimed for this design, for comparison with `performance_gain`.
            "s1_claims": {
                "fast_path_percent": 99.9,
                "latency_ratio": 100,
                "latency_ratio_of_its_own_numbers": 150, // the ratio of the latencies that are quoted with the claim
                "throughput_ratio": 1000,
            },
            "increments": {
                "acknowledged": acked_sum,
                "counted": final_total, // the counter's final value
                "lost": lost_sum,
                "fast_reads_now": run.live().map(|(_, replica)| replica.fast_read_value()).collect::<Vec<u64>>(), // at the end
            },
            "agreements": commits.iter().take(COMMITS_SHOWN_MAX).map(describe_commit).collect::<Vec<Value>>(),
        })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(
    lost_sum: Option<i64>,
    fast_count: usize,
    slow_count: usize,
    slow_latency_ns: Option<f64>,
    speedup: Option<f64>,
) -> Measurements {
    /// sum of the acknowledged increments missing from the final value
    #[harm]
    count!("hybrid.lost", lost_sum);
    /// operations that a replica answered without contacting others
    count!("hybrid.fast_path", fast_count);
    /// slow-path proposals that were committed
    count!("hybrid.slow_path", slow_count);
    /// mean time from a proposal until its replica learns that it is committed
    latency!("hybrid.slow_latency", slow_latency_ns.map(|mean| mean / SECOND as f64));
    /// mean latency of a slow-path proposal divided by that of a fast-path operation
    number!("hybrid.gain", speedup);
}

fn describe_commit(commit: &Commit) -> Value {
    json!({
        "at_sec": commit.learned_at.seconds(),
        "node": commit.node.to_string(),
        "took_ms": commit.latency as f64 / MILLISECOND as f64,
        "proposed": commit.proposed_tally,
        "tally_then": commit.tally_at_commit,
    })
}

/// The increments that may have taken effect, each marked as acknowledged or not.
fn collect_increments(run: &RunView<'_, HybridReplica>, report: &Report) -> Vec<counter::Addition> {
    let operations = run.client_calls.iter().zip(&report.outcome.operations);
    let to_increment = |((request, _), outcome): (&(Request, _), &OperationOutcome)| {
        let Request::Increment(amount) = *request else { return None };
        let acknowledged = match outcome.status {
            OperationStatus::Ok => true,
            OperationStatus::Unknown => false,
            OperationStatus::Refused | OperationStatus::Unsent => return None,
        };
        Some(counter::Addition { amount: i64::from(amount), acknowledged })
    };
    operations.filter_map(to_increment).collect()
}

/// The value that the counter would have once every live replica's tally is committed.
fn eventual_total(run: &RunView<'_, HybridReplica>) -> u64 {
    let mut tallies = Tallies::default();
    for (_, replica) in run.live() {
        tallies.merge(&replica.committed);
        tallies.raise(replica.origin, replica.tally);
    }
    tallies.sum()
}

/// Checks that the final value is the sum of all acknowledged increments and some subset of the unanswered ones.
fn check_final_value(run: &RunView<'_, HybridReplica>, increments: &[counter::Addition], final_total: u64) -> Verdict {
    let Some((replica, _)) = run.live().next() else {
        return Verdict::Unknown("no replica was up at the end".to_string());
    };
    if run.live().count() < run.job.setup.nodes as usize {
        return Verdict::NotJudged("a replica was down at the end, so its uncommitted increments are unknown".to_string());
    }
    // Every replica is up, so `final_total` is final and must include all acknowledged increments.
    let is_settled = true;
    counter::judge(increments, &[counter::FinalValue { replica, value: final_total.cast_signed() }], is_settled)
}

/// The outcomes of the successful fast-path operations.
fn fast_path_outcomes<'a>(run: &'a RunView<'_, HybridReplica>, report: &'a Report) -> impl Iterator<Item = &'a OperationOutcome> {
    let operations = run.client_calls.iter().zip(&report.outcome.operations);
    let is_fast = move |request: &Request| *request != Request::Read || run.options.read_mode == ReadMode::Fast;
    let answered = operations.filter(move |((request, _), outcome)| is_fast(request) && outcome.status == OperationStatus::Ok);
    answered.map(|(_, outcome)| outcome)
}

fn collect_commits(run: &RunView<'_, HybridReplica>) -> Vec<Commit> {
    let mut proposal_times: ChunkMap<NodeId, Time> = ChunkMap::new();
    let mut commits = Vec::new();
    for &(learned_at, node, ref fact) in run.facts {
        if let Fact::Proposed(_) = fact {
            proposal_times.insert(node, learned_at);
        } else if let Fact::ProposalCommitted { proposed, tally, .. } = *fact
            && let Some(proposed_at) = proposal_times.remove(&node)
        {
            let latency = learned_at.0 - proposed_at.0;
            commits.push(Commit { learned_at, node, latency, proposed_tally: proposed, tally_at_commit: tally });
        }
    }
    commits
}
