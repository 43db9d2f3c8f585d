//! The check `answered`. No protocol promises it for every timeout and network, so it runs only if a scenario expects it.

use super::fault_periods::fault_periods;
use super::too_short;
use crate::plan::Plan;
use crate::report::text::numbers::{count_with_noun, format_count};
use quorate_check::Verdict;
use quorate_engine::outcome::{OperationOutcome, OperationStatus, Outcome, StopReason};
use quorate_engine::setup::Setup;
use quorate_engine::time::{SECOND, Time};
use quorate_harness::registry::{CheckInfo, Job};

pub(crate) const ANSWERED: CheckInfo = CheckInfo::new(
    "answered",
    "every operation that starts after the last fault has ended gets a response or a refusal; checked only if the scenario expects it",
);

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

pub(super) fn judge(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Verdict {
    let last_fault = last_fault_time(job.setup, outcome);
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
        return match lasting_fault(plan, outcome) {
            Some(kind) => {
                Verdict::Unknown(format!("the fault \"{kind}\" lasts until the end of the run; end it with \"for\"\n{evidence}"))
            }
            None => Verdict::Violation(evidence),
        };
    }
    if let Some(last_deadline) = cut_off.iter().filter_map(|operation| operation.pending_deadline(outcome)).max() {
        let quiet = (last_deadline.since(outcome.ended) / SECOND + 1).saturating_mul(SECOND);
        let remedy = format!("decide this with {}", too_short::settings_for_longer_run(plan, outcome, quiet));
        return too_short::verdict(
            &remedy,
            &format!("no answer yet to {} of {started}{period}", format_count(cut_off.len() as u64)),
        );
    }
    if required().next().is_none() {
        return Verdict::Unknown(format!("no operation started{period}; add one to [workload], or let the clients run longer"));
    }
    // Nodes that are down refuse too, so refusals alone do not show that the service works.
    if required().all(|operation| operation.status == OperationStatus::Refused) {
        return Verdict::Unknown(format!("every operation{period} was refused; bound availability to make that a failure"));
    }
    Verdict::Ok
}

/// Whether a client has given up on an operation that the check requires, so that no longer run can satisfy the check.
pub(super) fn has_timeout_expired(job: &Job<'_>, outcome: &Outcome) -> bool {
    unanswered(job, outcome).any(|operation| operation.deadline.is_some() && operation.pending_deadline(outcome).is_none())
}

fn unanswered<'a>(job: &'a Job<'_>, outcome: &'a Outcome) -> impl Iterator<Item = Unanswered<'a>> {
    let last_fault = last_fault_time(job.setup, outcome);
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

/// The index of a client's population, or `None` for a client of planned operations.
pub(super) fn population_index(setup: &Setup, client: u32) -> Option<usize> {
    let mut remaining = client.checked_sub(setup.clients)?;
    setup.populations.iter().position(|population| {
        let is_member = remaining < population.clients;
        remaining = remaining.saturating_sub(population.clients);
        is_member
    })
}

/// The last time at which a fault began or ended, or the network changed.
fn last_fault_time(setup: &Setup, outcome: &Outcome) -> Option<Time> {
    let faults = outcome.strikes.iter().filter_map(|record| record.instants.last()).map(|(at, _)| *at);
    faults.chain(setup.network.changes.iter().map(|change| change.at).filter(|at| *at <= outcome.ended)).max()
}

/// The kind of a fault that is still active at the end of the run.
fn lasting_fault(plan: &Plan, outcome: &Outcome) -> Option<&'static str> {
    let lasts = |periods: &[(Time, Time)]| periods.last().is_some_and(|(_, end)| *end == outcome.ended);
    fault_periods(outcome, plan.nodes).into_iter().find(|(_, periods)| lasts(periods)).map(|(kind, _)| kind)
}
