//! The check `answered`. No protocol promises it for every timeout and network, so it runs only if a scenario expects it.

use super::reruns;
use quorate_engine::OpId;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome, StopReason};
use quorate_engine::time::{SECOND, Time};
use quorate_harness::job::Job;
use quorate_harness::judge::{Finding, Status};
use quorate_scenario::metrics::analysis::operations::population_index;
use quorate_scenario::numbers::{count_with_noun, format_count};
use quorate_scenario::plan::Plan;

/// No protocol promises an answer from a node in such a state.
const OTHER_EXCUSES: &[Impairment] = &[Impairment::Crashed, Impairment::Absent, Impairment::Byzantine, Impairment::Drifting];

/// An operation that started after the last fault and has no response.
struct Unanswered<'a> {
    number: usize,
    operation: &'a OperationOutcome,
    invoked: Time,
    /// When its client gives up; `None` if the client waits for ever.
    deadline: Option<Time>,
}

impl Unanswered<'_> {
    /// The deadline, if the run ended before it while a response could still come.
    fn pending_deadline(&self, outcome: &Outcome) -> Option<Time> {
        let may_be_answered = outcome.stopped == StopReason::Duration && !self.operation.ended_by_refusal();
        self.deadline.filter(|deadline| may_be_answered && *deadline >= outcome.ended)
    }
}

pub(super) fn judge(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Finding {
    let last_fault = outcome.faults().last_disruption();
    let period = last_fault.map_or_else(String::new, |time| format!(" after the last fault or repair at {time}"));
    let required = || outcome.operations.iter().filter(|operation| operation.invoked().is_some_and(|at| Some(at) >= last_fault));
    let started = count_with_noun(required().count() as u64, "operation");
    let (cut_off, failed): (Vec<_>, Vec<_>) =
        unanswered(job, outcome).partition(|operation| operation.pending_deadline(outcome).is_some());
    if let Some(Unanswered { number, operation, invoked, deadline }) = failed.iter().min_by_key(|operation| operation.invoked) {
        let timeout =
            deadline.map_or_else(String::new, |deadline| format!(" with a timeout of {}", Time(deadline.since(*invoked))));
        let evidence = format!(
            "no answer to {} of {started}{period}; the first is operation {number}, requested at {invoked}{timeout} and last sent to {}",
            format_count(failed.len() as u64),
            operation.to
        );
        let finding = Finding::violated(evidence).about(OpId(*number as u32)).on(operation.to).at(*invoked);
        let faults = outcome.faults();
        return match faults.obstacle().or_else(|| faults.cut()).or_else(|| faults.obstacle_among(OTHER_EXCUSES)) {
            Some(obstacle) => finding.because(Status::Undecided, format!("{obstacle}; end it with \"for\"")),
            None => finding,
        };
    }
    if let Some(last_deadline) = cut_off.iter().filter_map(|operation| operation.pending_deadline(outcome)).max() {
        let quiet = (last_deadline.since(outcome.ended) / SECOND + 1).saturating_mul(SECOND);
        let remedy = format!("decide this with {}", reruns::settings_for_longer_run(plan, outcome, quiet));
        let evidence = format!("no answer yet to {} of {started}{period}", format_count(cut_off.len() as u64));
        return Finding::stalled(evidence).because(Status::TooShort, remedy);
    }
    if required().next().is_none() {
        return Finding::undecided(format!("no operation started{period}; add one to [workload], or let the clients run longer"));
    }
    // Nodes that are down refuse too, so refusals alone do not show that the service works.
    if required().all(|operation| operation.status == OperationStatus::Refused) {
        return Finding::undecided(format!("every operation{period} was refused; bound availability to make that a failure"));
    }
    Finding::default().with_cases(required().count())
}

/// Whether a client has given up on an operation that the check requires, so that no longer run can satisfy the check.
pub(super) fn has_timeout_expired(job: &Job<'_>, outcome: &Outcome) -> bool {
    unanswered(job, outcome).any(|operation| operation.deadline.is_some() && operation.pending_deadline(outcome).is_none())
}

fn unanswered<'a>(job: &'a Job<'_>, outcome: &'a Outcome) -> impl Iterator<Item = Unanswered<'a>> {
    let last_fault = outcome.faults().last_disruption();
    let operations = outcome.operations.iter().enumerate();
    operations.filter(|(_, operation)| operation.status == OperationStatus::Unknown).filter_map(move |(number, operation)| {
        let invoked = operation.invoked().filter(|at| Some(*at) >= last_fault)?;
        let timeout = match population_index(job.setup, operation.client) {
            Some(index) => job.setup.populations[index].timeout,
            None => job.workload[number].timeout,
        };
        Some(Unanswered { number, operation, invoked, deadline: timeout.map(|timeout| Time(invoked.0.saturating_add(timeout))) })
    })
}
