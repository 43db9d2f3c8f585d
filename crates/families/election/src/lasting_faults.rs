//! Finds faults that are still in effect at the end of a run. Under such faults no protocol can guarantee to elect a leader in
//! time, so the report does not count a missing leader as a violation.

use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::ledger::DropCause;
use quorate_engine::outcome::Outcome;

/// Elections must succeed on links that lose up to this share of their messages.
const LOSS_PERCENT_MAX: u64 = 20;
/// The slowdown factor of a host or a disk that runs at normal speed.
const NORMAL_SPEED_PERMILLE: u32 = 1_000;

/// Returns a description of a fault that persists at the end of the run and may prevent an election, if there is such a fault.
pub(super) fn find_lasting_fault(outcome: &Outcome, node_count: u32) -> Option<String> {
    if has_unrepaired_fault(outcome) {
        return Some("the network has not settled".to_string());
    }
    if let Some((node, fault_name)) = find_slow_node(outcome, node_count) {
        return Some(format!("the {fault_name} fault on {node} has not ended"));
    }
    let loss_percent = baseline_loss_percent(outcome);
    (loss_percent > LOSS_PERCENT_MAX).then(|| format!("the links lose {loss_percent} % of the messages"))
}

/// Whether a partition, a degraded link or a byzantine node remains at the end.
fn has_unrepaired_fault(outcome: &Outcome) -> bool {
    // Count each fault that took effect as +1, and each repair as -1. `outcome.strikes` has a record per planned fault:
    // `times` counts the applications, and `touched` counts the affected nodes or, for a link repair, the ended faults.
    let active_fault_deltas = outcome.strikes.iter().map(|record| match record.planned.fault {
        Fault::Partition(..) | Fault::Degrade(..) if record.touched > 0 => i64::from(record.times),
        Fault::Byzantine(..) => record.touched as i64,
        Fault::Heal(_) | Fault::Mend(_) | Fault::Honest(_) => -(record.touched as i64),
        _ => 0,
    });
    active_fault_deltas.sum::<i64>() > 0
}

/// A node whose host or disk is still slow at the end, with the name of the fault.
fn find_slow_node(outcome: &Outcome, node_count: u32) -> Option<(NodeId, &'static str)> {
    let mut speed_changes = Vec::new();
    for record in outcome.strikes.iter().filter(|record| matches!(record.planned.fault, Fault::Slow(..) | Fault::SlowDisk(..))) {
        speed_changes.extend(record.instants.iter().map(|&(at, target)| (at, record.fault_at(target, node_count))));
    }
    speed_changes.compact_sort_by_key(|(at, _)| *at);
    let mut final_factors = ChunkMap::new();
    for (_, fault) in &speed_changes {
        if let Fault::Slow(nodes, factor) | Fault::SlowDisk(nodes, factor) = fault {
            final_factors.extend(nodes.iter().map(|node| ((node, fault.name()), *factor)));
        }
    }
    final_factors.into_iter().find(|(_, factor)| *factor > NORMAL_SPEED_PERMILLE).map(|(node_and_fault, _)| node_and_fault)
}

/// The percentage of messages lost or corrupted at the links' configured rates. Excludes the losses caused by `Degrade` faults,
/// because the caller has established that those faults have ended.
fn baseline_loss_percent(outcome: &Outcome) -> u64 {
    let counts = outcome.ledger.between_replicas();
    let drops_by_cause = DropCause::ALL.into_iter().zip(counts.dropped);
    let lost_count: u64 =
        drops_by_cause.filter(|(cause, _)| matches!(cause, DropCause::Loss | DropCause::Corrupt)).map(|(_, count)| count).sum();
    let degradations = outcome.strikes.iter().filter(|record| matches!(record.planned.fault, Fault::Degrade(..)));
    100 * lost_count.saturating_sub(degradations.map(|record| record.messages_lost).sum()) / counts.sent.max(1)
}
