//! Selects and counts the operations of a run.

use quorate_engine::OpId;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::job::ScheduledOperation;
use quorate_harness::registry::Protocol;

/// Operations whose client received a response, including refusals.
pub fn answered_operations(outcome: &Outcome) -> impl Iterator<Item = &OperationOutcome> {
    outcome.operations.iter().filter(|operation| is_answered(operation))
}

fn is_answered(operation: &OperationOutcome) -> bool {
    matches!(operation.status, OperationStatus::Ok | OperationStatus::Refused)
}

/// The seconds from request to response of each answered operation.
pub fn latencies_s(outcome: &Outcome) -> impl Iterator<Item = f64> {
    answered_operations(outcome).filter_map(|operation| Some(seconds(operation.completed()?.since(operation.invoked()?))))
}

pub fn count_with_status(outcome: &Outcome, status: OperationStatus) -> u64 {
    outcome.operations.iter().filter(|operation| operation.status == status).count() as u64
}

/// The amount per answered operation; `None` if none was answered.
pub fn per_operation(amount: u64, outcome: &Outcome) -> Option<f64> {
    let answered = answered_operations(outcome).count();
    (answered > 0).then(|| amount as f64 / answered as f64)
}

/// The message delays of each answered operation.
pub fn message_delays<'a>(protocol: &Protocol, outcome: &'a Outcome) -> impl Iterator<Item = u16> + use<'a> {
    let has_chains = !protocol.updates_wait_for_timer;
    let answered = (0..).zip(&outcome.operations).filter(move |(_, operation)| has_chains && is_answered(operation));
    answered.map(|(id, _)| outcome.delays_of(OpId(id)))
}

/// All operations of a run with this workload, or those with one access.
pub fn with_access<'a>(
    workload: &'a [ScheduledOperation],
    outcome: &'a Outcome,
    access: Option<Access>,
) -> impl Iterator<Item = (OpId, &'a OperationOutcome)> {
    // The outcome lists the planned operations first, then those generated during the run.
    let access_of = move |id: OpId| match workload.get(id.index()) {
        Some(planned) => planned.ask.access(),
        None => outcome.accesses[id.index() - workload.len()],
    };
    let all = (0..).map(OpId).zip(&outcome.operations);
    all.filter(move |(id, _)| access.is_none_or(|access| access == access_of(*id)))
}

/// Returns the times at which faults began or ended, in ascending order. Ends count because they can disrupt service too: a
/// restarted server may force the leader to step down.
pub fn fault_times(outcome: &Outcome) -> Vec<Time> {
    let effective = outcome.strikes.iter().filter(|record| record.touched > 0);
    let mut times: Vec<Time> = effective.flat_map(|record| &record.instants).map(|(at, _)| *at).collect();
    times.sort_unstable();
    times
}

/// The index of a client's population, or `None` for a client of planned operations.
pub fn population_index(setup: &Setup, client: u32) -> Option<usize> {
    let mut remaining = client.checked_sub(setup.clients)?;
    setup.populations.iter().position(|population| {
        let is_member = remaining < population.clients;
        remaining = remaining.saturating_sub(population.clients);
        is_member
    })
}
