//! Checks whether a run met the synchrony assumption of the bully and ring elections: a node that does not answer in time is
//! down.

use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::link::DropCause;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;
use quorate_engine::time::format_duration;

const BILLION: u128 = 1_000_000_000;

/// Returns a reason, if there is any, why a live node may have failed to answer within `round_trip_max` before `until`. The
/// ledger (the run's message statistics) has no timestamps, so a lost or late message counts even if it was sent after `until`.
pub(super) fn find_synchrony_violation(setup: &Setup, outcome: &Outcome, round_trip_max: Nanos, until: Time) -> Option<String> {
    let earlier_faults = || outcome.faults().changes().iter().take_while(|(at, _)| *at <= until).map(|(_, fault)| fault);
    let breaks_synchrony = |cause| match cause {
        DropCause::Down | DropCause::Reset => outcome.faults().periods(&[Impairment::RelayDown]).last_end(until).is_some(),
        DropCause::Partition => earlier_faults().any(|fault| matches!(fault, Fault::Partition(..))),
        _ => true,
    };
    let mut drops_by_cause = DropCause::ALL.into_iter().zip(outcome.ledger.between_replicas().dropped);
    if let Some((cause, count)) = drops_by_cause.find(|&(cause, count)| count > 0 && breaks_synchrony(cause)) {
        return Some(format!("messages were lost ({}: {count})", cause.name()));
    }
    // A message that is still in a stalled connection has no latency yet.
    if outcome.ledger.transport.is_some_and(|tcp| tcp.timeouts > 0) {
        return Some("a TCP connection timed out".to_string());
    }
    let mut drift_ppb_max = (0..setup.nodes).map(|node| setup.usual_drift(NodeId(node))).max().unwrap_or(0);
    for fault in earlier_faults() {
        match *fault {
            Fault::Pause(_) => return Some("a node was paused".to_string()),
            Fault::Byzantine(..) => return Some("a node was byzantine".to_string()),
            Fault::Drift(_, drift_ppb) => drift_ppb_max = drift_ppb_max.max(drift_ppb),
            _ => {}
        }
    }
    let delay_max = outcome.ledger.delays().quantile(1.0).unwrap_or(0) + outcome.host_waits.longest;
    // A fast clock makes the timeout fire early, so measure the round trip on the fastest clock.
    let round_trip = (2 * u128::from(delay_max) * (BILLION + drift_ppb_max.max(0) as u128) / BILLION) as Nanos;
    (round_trip >= round_trip_max).then(|| format!("a round trip could take {}", format_duration(round_trip)))
}
