//! The end-of-run report of PBFT and HotStuff: checks validity and termination, and measures the cost of a decision.

use super::durable_locks::DECISIONS_LOCKED;
use super::monitor::{ACCOUNTABILITY, AGREEMENT, EquivocationProof, Fact, TERMINATION, VALIDITY, describe_proof};
use super::options::{Algorithm, quorum};
use super::service::BftReplica;
use quorate::judge;
use quorate::liveness::{UNANSWERED_OPERATIONS, unanswered_metric};
use quorate::measurements::ratio;
use quorate::measurements::units::without_repairs;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use serde_json::json;

pub(super) const CHECKS: &[CheckInfo] = &[
    CheckInfo::new(AGREEMENT, "no two honest replicas decide different batches for a sequence number"),
    CheckInfo::new(ACCOUNTABILITY, "only replicas that are byzantine or have lost their disk are caught equivocating"),
    CheckInfo::new(VALIDITY, "honest replicas decide only requests that clients made"),
    CheckInfo::new(
        TERMINATION,
        "once the network has settled, every honest replica executes each new request; judged only if a quorum is honest and up",
    ),
    CheckInfo::new(
        DECISIONS_LOCKED,
        "a quorum has durably locked each decision, and later views support nothing that contradicts it",
    ),
    judge::LINEARIZABLE,
    judge::SESSION_GUARANTEES,
    judge::STRICT_SERIALIZABLE,
    judge::MUTUAL_EXCLUSION,
    judge::FENCING_TOKENS,
    judge::READS_WERE_WRITTEN,
];

pub(super) fn report<A: BftReplica>(run: &RunView<'_, A>, report: &mut Report) {
    report.judge(VALIDITY, check_validity(run));
    report.judge(TERMINATION, check_termination(run, &report.outcome));
    report.judge(DECISIONS_LOCKED, check_decisions_locked(run));
    report.judge_all(judge::consistency_findings(run.options.object, run, report));

    let decision_count = run.monitor.decisions.values().filter(|decision| !decision.batch.is_empty()).count() as u64;
    let normal_case_kinds = report.outcome.ledger.by_kind().filter(|(kind, _)| A::NORMAL_CASE_KINDS.contains(&kind.name));
    let (message_count, bytes) =
        normal_case_kinds.fold((0, 0), |(sent, bytes), (_, counts)| (sent + counts.sent, bytes + counts.bytes));
    report.add_metrics(measure(run, report, decision_count, message_count, bytes));
    let form = closed_form(run, &report.outcome, decision_count);
    report.evidence = run.details_if_requested(|| {
        let expected_message_count = json!({ format!("messages_per_{}", form.unit): form.messages_per_unit as u64 });
        let describe_equivocator =
            |(node, proof): (&NodeId, &EquivocationProof)| (node.to_string(), json!(describe_proof(proof)));
        json!({
            "tolerated_faults": run.options.faulty_max(),
            "quorum": run.options.quorum(),
            "equivocators": run.monitor.equivocation_proofs.iter().map(describe_equivocator).collect::<serde_json::Map<_, _>>(),
            "closed_form": expected_message_count,
            "measured": { "messages_per_decision": ratio(message_count, decision_count) },
        })
    });
    report.set_closed_form(form);
}

/// PBFT: n-1 pre-prepares, (n-1)^2 prepares and n(n-1) commits. HotStuff: eight steps of n-1 messages to or from the leader, or two
/// steps per block if chained.
fn closed_form<A: BftReplica>(run: &RunView<'_, A>, outcome: &Outcome, decision_count: u64) -> ClosedForm {
    let n = f64::from(run.options.node_count);
    let form = match run.options.algorithm {
        Algorithm::Pbft => ClosedForm::new("decision", 2.0 * n * (n - 1.0), decision_count),
        Algorithm::HotStuff => ClosedForm::new("decision", 8.0 * (n - 1.0), decision_count),
        // The last three blocks only decide their ancestors.
        Algorithm::ChainedHotStuff => {
            ClosedForm::new("block", 2.0 * (n - 1.0), run.monitor.decisions.len() as u64 + 3 * u64::from(decision_count > 0))
        }
    };
    let others = outcome.ledger.kinds().iter().map(|kind| kind.name).filter(|name| !A::NORMAL_CASE_KINDS.contains(name));
    let form = form.without(&others.collect::<Vec<_>>());
    if run.facts.iter().any(|(_, _, fact)| matches!(fact, Fact::ViewChanged { .. })) {
        return form.exceeded_because("view changes abandon proposals (view-timeout)");
    }
    form
}

#[metrics(pub(super) METRICS)]
fn measure<A: BftReplica>(run: &RunView<'_, A>, report: &Report, decision_count: u64, sent: u64, bytes: u64) -> MetricSet {
    let per_decision = |amount| without_repairs(Units::completed(decision_count).per_unit(amount), sent, &report.outcome);
    /// Non-empty batches or blocks decided by an honest replica
    count!("byzantine.decisions", decision_count);
    /// Proposals, votes, phase certificates and HotStuff new-view messages per decision, including those resent or sent after a
    /// timeout
    number!("byzantine.messages_per_decision", per_decision(sent));
    /// Bytes per decision in the messages that byzantine.messages_per_decision counts
    bytes!("byzantine.bytes_per_decision", per_decision(bytes));
    let view_entered_by_honest_replica = |(_, node, fact): &(Time, NodeId, Fact)| match fact {
        Fact::ViewChanged { view } if !run.byzantine_nodes.contains(node) => Some(*view),
        _ => None,
    };
    /// View changes that an honest replica completed after a timeout
    count!("byzantine.view_changes", run.facts.iter().filter_map(view_entered_by_honest_replica).collect::<ChunkSet<_>>().len());
    /// Replicas caught equivocating
    count!("byzantine.equivocators", run.monitor.equivocation_proofs.len());
    /// Signatures made by replicas
    count!("signatures.made", report.outcome.signatures.made);
    /// Signatures and certificates checked by replicas
    count!("signatures.verified", report.outcome.signatures.verified);
    /// Signatures and certificates rejected as invalid
    count!("signatures.rejected", report.outcome.signatures.rejected);
    shared!(UNANSWERED_OPERATIONS, unanswered_metric(run, report).1);
}

fn check_decisions_locked<A: BftReplica>(run: &RunView<'_, A>) -> Verdict {
    let (faulty_count, faulty_max) = (run.monitor.faulty_count(), run.options.faulty_max());
    if faulty_count > faulty_max as usize {
        return Verdict::NotJudged(format!(
            "{faulty_count} replicas lied or lost their disks, and the protocol tolerates {faulty_max}"
        ));
    }
    run.monitor.locks.violation.clone().map_or(Verdict::Ok, Verdict::Violation)
}

/// Checks that a client made every decided request. Compares the contents of the requests instead of trusting signatures.
fn check_validity<A: BftReplica>(run: &RunView<'_, A>) -> Verdict {
    for (sequence, decision) in &run.monitor.decisions {
        for (operation, request) in decision.batch.iter().map(|signed| &**signed) {
            if run.client_calls.get(operation.index()).is_none_or(|(client_request, _)| client_request != request) {
                let (node, operation) = (decision.node, operation.0);
                let decided = format!("{node} decided {request:?} for operation {operation} at sequence {sequence}");
                return Verdict::Violation(format!("{decided}, but no client made that request"));
            }
        }
    }
    Verdict::Ok
}

/// Checks that every live honest replica has executed each request that was made after the network settled. Ignores requests
/// made within the grace period before the end of the run.
fn check_termination<A: BftReplica>(run: &RunView<'_, A>, outcome: &Outcome) -> Finding {
    let (honest_count, quorum_size) = (run.live().count(), quorum(run.options.node_count));
    if honest_count < quorum_size as usize {
        return Finding::not_judged(format!(
            "progress needs {quorum_size} live honest replicas, but the run ends with {honest_count}"
        ));
    }
    let settled_at = outcome.faults().last_benign_change();
    // Extend the grace period for the worst case: the faulty replicas lead in turn, and each of their views times out.
    let faulty_count = run.options.node_count - honest_count as u32;
    let grace_ns = (0..faulty_count)
        .map(|failed_view_count| run.options.view_timeout_after(failed_view_count))
        .fold(run.options.termination_grace, Nanos::saturating_add);
    let checked_period = settled_at..=Time(run.job.setup.duration.saturating_sub(grace_ns));
    let mut request_count = 0;
    for (operation, operation_outcome) in (0..).map(OpId).zip(&outcome.operations) {
        let Some(invoked) = operation_outcome.invoked().filter(|time| checked_period.contains(time)) else { continue };
        let has_executed = |replica: &A| replica.service().machine.has_applied(operation);
        // Skip a request that no honest replica has received, because the network may have lost all copies.
        if !run.live().any(|(_, replica)| has_executed(replica) || replica.service().pending_requests.contains_key(&operation)) {
            continue;
        }
        if let Some((node, _)) = run.live().find(|(_, replica)| !has_executed(replica)) {
            let evidence = format!("n{node} never executed operation {}, which was requested at {invoked}", operation.0);
            let cause = format!("the network and the honest replicas were stable from {settled_at}");
            return Finding::stalled(format!("{evidence}; {cause}")).on(NodeId(node)).about(operation);
        }
        request_count += 1;
    }
    if request_count > 0 {
        return Finding::default().with_cases(request_count);
    }
    Finding::nothing_seen(format!(
        "no request reached an honest replica after the last fault and at least {} before the end (`grace`, plus the view timeouts of faulty leaders)",
        Time(grace_ns)
    ))
}
