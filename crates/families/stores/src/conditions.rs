//! The conditions on a scenario under which options of several stores apply.

use crate::regions::find_regions;
use quorate::options::conditions::{Condition, Scope, custom};
use quorate::prelude::*;
use quorate_engine::workload::OperationMix;

pub(crate) fn several_nodes() -> Condition {
    custom("at least 2 nodes", |scope| scope.job.setup.nodes >= 2)
}

/// Also holds if the regions are unclear.
pub(crate) fn several_regions() -> Condition {
    custom("at least 2 regions", |scope| !find_regions(scope.job.setup, "").is_ok_and(|regions| regions.len() == 1))
}

/// Whether the scenario schedules an operation of a kind, or has clients whose mix gives that kind a weight.
pub(crate) fn has_operation(scope: &Scope<'_>, is_kind: fn(&ClientOperation) -> bool, weight: fn(&OperationMix) -> u32) -> bool {
    job_has_operation(scope.job, is_kind, weight)
}

pub(crate) fn job_has_operation(job: &Job<'_>, is_kind: fn(&ClientOperation) -> bool, weight: fn(&OperationMix) -> u32) -> bool {
    job.workload.iter().any(|operation| is_kind(&operation.ask))
        || job.setup.populations.iter().any(|population| weight(&population.mix) > 0)
}

/// Whether every client waits at least this long for an answer, over all its attempts.
pub(crate) fn clients_wait(scope: &Scope<'_>, duration_ns: f64) -> bool {
    scope.job.setup.populations.iter().all(|population| {
        let retrying = population.retries.map(|retries| retries.attempt_timeout.saturating_mul(retries.attempts.into()));
        population.timeout.into_iter().chain(retrying).all(|patience| patience as f64 >= duration_ns)
    })
}

/// A read may wait for another read's fetch and then for its own. Each can time out at the shared cache, and in every attempt.
pub(crate) fn clients_outwait_fetches() -> Condition {
    custom("clients that wait at least 2 * (retries + 2) * timeout", |scope| {
        clients_wait(scope, 2.0 * (scope.number("retries") + 2.0) * scope.number("timeout"))
    })
}

/// One message carries all that a replica has missed, and a link drops a message that is longer than its queue every time.
pub(crate) fn links_carry_long_messages() -> Condition {
    custom("links without a limit on their queue, since a repair is one message of any length", |scope| {
        scope.job.setup.network.links.iter().all(|link| link.bandwidth.is_none_or(|bandwidth| bandwidth.queue_bytes.is_none()))
            && !scope.job.setup.may_block_long_messages()
    })
}
