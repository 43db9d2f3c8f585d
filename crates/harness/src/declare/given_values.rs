//! Lets planned updates write the values that a scenario gives. A request with the number n writes the value n + 1, so it is enough
//! to choose the numbers.

use crate::jobs::job::{ClientOperation, Job, JobError};
use quorate_engine::setup::PlannedOperation;
use quorate_engine::wire::Wire;
use quorate_engine::workload::written_value;
use std::borrow::Cow;

fn given_value(job: &Job<'_>, index: usize) -> Option<u64> {
    match job.workload[index].ask {
        ClientOperation::Update { amount, .. } if job.setup.settings.amounts_are_values => Some(amount as u64),
        _ => None,
    }
}

/// What the numbers of all other requests are raised by, so that their values stay unique.
pub(crate) fn highest(job: &Job<'_>) -> u64 {
    (0..job.workload.len())
        .filter_map(|index| given_value(job, index))
        .fold(crate::declare::initial::highest_value(job), u64::max)
}

/// The number and the operation from which the protocol builds a planned request.
pub(crate) fn numbered<'j>(job: &Job<'j>, index: usize, highest: u64) -> (u64, Cow<'j, ClientOperation>) {
    let fresh = index as u64 + highest;
    match (given_value(job, index), &job.workload[index].ask) {
        (Some(value), &ClientOperation::Update { key, .. }) => {
            (value.checked_sub(1).unwrap_or(fresh), Cow::Owned(ClientOperation::Update { key, amount: 1 }))
        }
        (_, operation) => (fresh, Cow::Borrowed(operation)),
    }
}

/// Fails if a request lacks its given value.
pub(crate) fn check(job: &Job<'_>, planned: &[PlannedOperation<impl Wire>], has_values: bool) -> Result<(), JobError> {
    let is_ignored = |index: &usize| {
        let is_written = |value| has_values && written_value(&planned[*index].request) == Some(value);
        given_value(job, *index).is_some_and(|value| value > 0 && !is_written(value))
    };
    let reason = "the protocol takes no given value; remove it, or write amount for a counter or a proposal, or key for the element of a set";
    (0..planned.len()).find(is_ignored).map_or(Ok(()), |index| Err(JobError::Workload(index, reason.to_string())))
}
