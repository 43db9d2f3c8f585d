//! Judges a run of `adaptive-store` by its clients' operations, and measures its paths and modes.

use super::actor::{DENIED, Node};
use super::message::Fact;
use super::options::key_and_amount;
use crate::client_calls::ClientCall;
use crate::staleness;
use crate::sums::{COUNTED_ONCE, Stage, Sums, Totals};
use quorate::judge;
use quorate::judge::measuring::unless_measuring;
use quorate::machine::{Object, Response};
use quorate::measurements::{mean, mean_of, metrics_as_json};
use quorate::prelude::*;

const NEVER_OVERDRAWN: CheckInfo = CheckInfo::new(
    "never-overdrawn",
    "granted withdrawals never exceed the requested deposits, and no read returns a negative balance",
);
const DEPOSITS_VISIBLE: CheckInfo = CheckInfo::new(
    "deposits-visible",
    "reads and denied withdrawals reflect every deposit that their node had acknowledged, and no read exceeds the requested deposits",
);
const STRONG_KEYS: CheckInfo = CheckInfo::new("strong-keys-linearizable", "the operations on the strong keys are linearizable");
pub(super) const CHECKS: &[CheckInfo] = &[NEVER_OVERDRAWN, COUNTED_ONCE, DEPOSITS_VISIBLE, STRONG_KEYS];

/// The evidence lists only this many changes of mode.
const TRANSITIONS_MAX: usize = 100;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let calls = ClientCall::list(run.client_calls, &report.outcome);
    let sums = Sums::of(&calls);
    // A restarted node shows withdrawals only once Raft has told it again that they are committed.
    let wrong_read = sums.find_wrong_read(&calls, |key, call| Totals { subtracted: 0, ..sums.local_for(key, call) });
    let wrong_denial = || calls.iter().find_map(|call| find_wrong_denial(&sums, call));
    report.judge(NEVER_OVERDRAWN, calls.iter().find_map(|call| find_overdraft(&sums, call)));
    report.judge(COUNTED_ONCE, sums.check_final_sums(run, |node, key| node.accounts.balance(key)));
    report.judge(DEPOSITS_VISIBLE, wrong_read.or_else(wrong_denial));
    report.judge(STRONG_KEYS, judge_strong_keys(run, report));
    report.evidence = run.details_if_requested(|| {
        let transitions: Vec<_> =
            run.facts.iter().filter_map(|fact| describe_transition(run, fact)).take(TRANSITIONS_MAX).collect();
        json!({ "paths": metrics_as_json(&measure_paths(run, &calls)), "first_transitions": transitions })
    });
    report.add_metrics(measure(run, &calls, &sums, report));
}

fn find_overdraft(sums: &Sums, call: &ClientCall<'_>) -> Option<Finding> {
    let ((key, amount), time) = (key_and_amount(call.request), call.completed);
    let evidence = match *call.response? {
        Response::Count(balance) if balance < 0 => Some(format!("a read of key {key} returned {balance} at {time}")),
        Response::Done if amount < 0 => {
            let (withdrawn, deposited) =
                (sums.before(key, Stage::Acknowledged, time + 1).subtracted, sums.possible_for(key, call).added);
            (withdrawn > deposited).then(|| {
                format!("by {time}, clients had withdrawn {withdrawn} from key {key}, but deposited at most {deposited}")
            })
        }
        _ => None,
    };
    Some(Finding::violated(evidence?).at(time))
}

fn find_wrong_denial(sums: &Sums, call: &ClientCall<'_>) -> Option<Finding> {
    call.response.filter(|response| **response == DENIED)?;
    let (key, amount) = key_and_amount(call.request);
    let least = sums.local_for(key, call).added - sums.possible_for(key, call).subtracted;
    (least + amount >= 0).then(|| {
        let (amount, at) = (-amount, call.invoked);
        Finding::violated(format!(
            "a withdrawal of {amount} from key {key} at {at} was denied with a balance of at least {least}"
        ))
        .at(at)
    })
}

fn judge_strong_keys(run: &RunView<'_, Node>, report: &Report) -> Finding {
    if run.options.strong_keys == 0 {
        return Finding::not_judged("strong-keys is 0");
    }
    let mut history = judge::history(Object::Counter, run, report);
    history.operations.retain(|operation| key_and_amount(&run.client_calls[operation.id as usize].0).0 < run.options.strong_keys);
    unless_measuring(run.job, || judge::judge_linearizable(&history))
        .with_cases(history.operations.iter().filter(|operation| operation.is_ok()).count())
}

#[metrics(PATH_METRICS)]
fn measure_paths(run: &RunView<'_, Node>, calls: &[ClientCall<'_>]) -> Measurements {
    let latency = |is_strong| {
        mean(
            calls.iter().filter(|call| run.options.is_coordinated(call.request) == is_strong).filter_map(ClientCall::latency_sec),
        )
    };
    /// Mean latency of the answered operations on the local path
    latency!("adaptive.local_latency", latency(false));
    /// Mean latency of the answered operations on the coordinated path
    latency!("adaptive.strong_latency", latency(true));
    /// Share of the operations that need the coordinated path
    share!("adaptive.strong_share", mean_of(run.client_calls.iter().map(|(request, _)| run.options.is_coordinated(request))));
    /// Withdrawals that the known balance did not cover
    count!("adaptive.denied", calls.iter().filter(|call| call.response == Some(&DENIED)).count());
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, calls: &[ClientCall<'_>], sums: &Sums, report: &Report) -> MetricSet {
    let (mut degraded_since, mut catching_up_since) = (ChunkMap::new(), ChunkMap::new());
    let (mut degraded, mut catching_up) = (Waits::new(&report.outcome), Waits::new(&report.outcome));
    let (mut degradations, mut replayed) = (0.0, 0.0);
    for (time, node, fact) in run.facts {
        let finish = |waits: &mut Waits, start: Option<Time>| start.into_iter().for_each(|start| waits.add(start, Some(*time)));
        match fact {
            Fact::Degraded { .. } => {
                degradations += 1.0;
                degraded_since.insert(node.0, *time);
            }
            Fact::CatchUp { buffered, .. } => {
                replayed += f64::from(*buffered);
                finish(&mut degraded, degraded_since.remove(&node.0));
                catching_up_since.insert(node.0, *time);
            }
            Fact::CaughtUp { .. } => finish(&mut catching_up, catching_up_since.remove(&node.0)),
            _ => {}
        }
    }
    degraded.add_unfinished(run.live().filter_map(|(node, _)| degraded_since.get(&node).copied()));
    catching_up.add_unfinished(run.live().filter_map(|(node, _)| catching_up_since.get(&node).copied()));
    let behind = run.live().filter(|(node, _)| degraded_since.contains_key(node) || catching_up_since.contains_key(node));
    group!(PATH_METRICS, measure_paths(run, calls));
    /// Times that a node entered the degraded mode
    count!("adaptive.degradations", degradations);
    /// Buffered deposits that nodes had when they began to catch up
    count!("adaptive.replayed", replayed);
    /// Mean length of the degraded periods that ended
    seconds!("adaptive.degraded_time", degraded.mean());
    /// Mean length of the catch-ups that led to the normal mode
    seconds!("adaptive.catch_up_time", catching_up.mean());
    /// Live nodes that are degraded or catching up at the end
    count!("adaptive.behind", behind.count());
    group!(staleness::METRICS, staleness::measure(run.job, &sums.read_ages(calls), report));
}

fn describe_transition(run: &RunView<'_, Node>, (time, node, fact): &(Time, NodeId, Fact)) -> Option<serde_json::Value> {
    let (mode, trigger, reachable, buffered) = match *fact {
        Fact::Degraded { reachable } => ("degraded", "network_partition_detected", reachable, None),
        Fact::CatchUp { reachable, buffered } => ("catch-up", "partition_healed_or_restart", reachable, Some(buffered)),
        Fact::CaughtUp { reachable } => ("normal", "merged_with_majority", reachable, None),
        _ => return None,
    };
    let evidence = json!({ "gossip_peers_reachable": reachable, "gossip_peers_total": run.replicas.len() - 1, "buffered_operations": buffered });
    Some(json!({ "at_sec": time.seconds(), "node": node.0, "mode": mode, "trigger": trigger, "evidence": evidence }))
}
