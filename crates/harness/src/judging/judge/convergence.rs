//! The checks `converges` and `verified`. Replicas *publish* digests of their states, which the engine compares during the run.

use super::IntoFinding;
use quorate_check::eventual;
use quorate_engine::actor::UpdateGuarantee;
use quorate_engine::convergence::{ConvergenceOutcome, UpdateCoverage};
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::finding::{Finding, Status};
use quorate_engine::outcome::Outcome;
use quorate_engine::state::State;
use quorate_engine::{NodeId, Time};
use std::fmt::Debug;

/// A finding names at most this many replicas and operations.
const NAMED_MAX: usize = 5;

/// The input of the convergence check, without the protocol's types.
pub(crate) struct FinalStates<'a> {
    pub(crate) replicas: Vec<eventual::Replica>,
    pub(crate) guarantee: UpdateGuarantee,
    /// Looks up a request by the number of its operation.
    pub(crate) request_of: &'a dyn Fn(usize) -> Option<&'a dyn Debug>,
    /// The declared state of a live node.
    pub(crate) state_of: &'a dyn Fn(usize) -> State,
}

/// Checks that live replicas end in the same state and hold the acknowledged updates. The digests that they published during the
/// run must have converged too.
pub(crate) fn check_convergence(final_states: &FinalStates<'_>, outcome: &Outcome) -> Finding {
    let convergence = &outcome.convergence;
    if final_states.replicas.is_empty() && convergence.live > 0 {
        // The actor has no `replica_digest`.
        return match convergence.replicated {
            true => check_published_convergence(convergence),
            false => {
                Finding::undecided("no replica has reported its state; call ctx.report_digest at the start and after each change")
            }
        };
    }
    let must_keep_all_updates = final_states.guarantee == UpdateGuarantee::All;
    // Replicas need not hold a superseded update, unless some replica overwrote it with an older one (`lost`).
    let required =
        convergence.updates.iter().filter(|update| must_keep_all_updates && update.owed && (update.lost || !update.superseded));
    let describe = |update: &UpdateCoverage| {
        let request =
            (final_states.request_of)(update.operation.index()).map_or_else(String::new, |request| format!(" {request:?}"));
        let prefix = if update.acknowledged { "" } else { "an update's unacknowledged successor " };
        let name = format!("{prefix}{} (operation {}{request})", update.update, update.operation.0);
        eventual::AcknowledgedUpdate { name, holders: update.holders, lost: update.lost }
    };
    let replicas = &final_states.replicas;
    let missing = required.filter(|update| update.lost || (update.holders as usize) < replicas.len());
    let mut finding = eventual::judge(replicas, &missing.clone().map(describe).collect::<Vec<_>>()).into_finding();
    match finding.status {
        Status::Held if convergence.since.is_none() => {
            finding = Finding::stalled("the final states are equal, but some live replicas have not published their digests");
        }
        Status::Violated => {
            // No repair brings back an update that an older state has overwritten.
            finding.is_liveness = missing.clone().all(|update| !update.lost);
            let has_left = |node| outcome.faults().lasting(&[Impairment::Absent]).any(|episode| episode.node == Some(node));
            let is_taken_away = missing.clone().all(|update| update.holders == 0 && has_left(update.update.origin));
            finding.operations = missing.map(|update| update.operation).take(NAMED_MAX).collect();
            let differing = replicas.iter().filter(|replica| replica.digest != replicas[0].digest);
            finding.nodes = differing.map(|replica| NodeId(replica.replica)).take(NAMED_MAX).collect();
            finding.final_states = replicas.iter().map(|it| (NodeId(it.replica), it.digest)).collect();
            let is_only_flaw = is_taken_away && finding.nodes.is_empty();
            finding = finding.stalled_unless(is_only_flaw.then_some("a node left with the only copy of an update"));
        }
        _ => {}
    }
    count_updates(finding, convergence)
}

/// Evaluates `converges` from the published digests alone, for a protocol that does not promise it.
pub fn check_published_convergence(convergence: &ConvergenceOutcome) -> Finding {
    let ConvergenceOutcome { states, live, missing, lost, .. } = convergence;
    if !convergence.replicated {
        return Finding::undecided("the protocol publishes no replicated state");
    }
    let evidence = convergence.since.is_none().then(|| {
        format!(
            "at the end, {live} live replicas are in {states} different states; {missing} acknowledged updates have not reached \
             all of them, and {lost} were overwritten by older ones"
        )
    });
    count_updates(Finding::stalled_if(evidence), convergence)
}

/// The cases are the updates. Replicas that began in different states, or whose updates the engine does not track, are one case.
fn count_updates(finding: Finding, convergence: &ConvergenceOutcome) -> Finding {
    match convergence.updates.len().max(usize::from(convergence.since != Some(Time::ZERO))) {
        0 if finding.status == Status::Held => Finding::nothing_seen("no update was accepted, and the replicas never differed"),
        count => finding.with_cases(count),
    }
}

/// Compares the digests that replicas published with their states.
pub(crate) fn check_digests(outcome: &Outcome) -> Finding {
    let violation = outcome.mismatches.first().map(|first| {
        let (count, at, node) = (outcome.mismatches.len(), first.at, first.node);
        Finding::violated(format!(
            "{count} of {} digests are wrong; the first at {at} on {node}, which published {:x?} instead of {:x?}",
            outcome.verified, first.published, first.computed
        ))
        .at(at)
        .on(node)
    });
    violation.into_finding().with_cases(outcome.verified as usize)
}
