//! How a run ended: when it came to rest, after how many events, and what it had lost by then.

use super::counted;
use crate::analysis::operations::with_access;
use crate::meaning::{Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric};
use crate::value::{Range, Value};
use quorate_engine::convergence::ConvergenceOutcome;
use quorate_engine::monitor::UNIQUE_UPDATES;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::time::{Nanos, seconds};
use quorate_engine::workload::Access;
use quorate_harness::job::ScheduledOperation;
use quorate_harness::measurements::limits::loss;
use quorate_harness::metric_info::{MetricInfo, Nature};
use quorate_harness::registry::Protocol;

pub const REST_TIME: &str = "rest.time";
pub const UPDATES_LOST: &str = "updates.lost";
pub(crate) const LAST_PROGRESS: &str = "rest.last_progress";

const UNTIL_REST: Meaning = Meaning::of(Kind::Other).until_rest();

pub(super) const METRICS: &[Metric] = &[
    Metric::of_value(MetricInfo::seconds(REST_TIME, "Time from the duration until no operation, update or check of liveness was open. Infinite if work is stuck, or the run was still overloaded or spent its budget"), UNTIL_REST.wait(), rest_time).minor(),
    Metric::of_value(MetricInfo::seconds(LAST_PROGRESS, "Like rest.time, but stuck work counts only until its last progress"), UNTIL_REST.wait(), |run, _| time_or_never(run.facts.rest_time)).minor(),
    Metric::of_number(MetricInfo::count("events.total", "Number of message deliveries and timer expirations"), Meaning::PLAIN.in_every_run(), |run| counted(run.outcome.events)).labelled("simulated events"),
    Metric::of_value(MetricInfo::harm(Nature::Count, UPDATES_LOST, "Acknowledged updates that some live replica lacks at the end; successive writes to one key count once. An update whose only copies were lost counts if the protocol promises to keep it. For a program's counter: the fewest that explain its value"), UNTIL_REST.at_end().in_every_run(), lost_updates).beside_verdicts().labelled("lost updates"),
];

fn rest_time(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let is_stuck = !run.outcome.open_work.is_empty() && run.outcome.stopped != StopReason::Converged;
    time_or_never(run.facts.rest_time.filter(|_| !is_stuck))
}

/// A run that has given up on its rest misses every deadline.
fn time_or_never(time: Option<Nanos>) -> Measurement {
    time.map_or(Value::unfinished(None, Range::ENDLESS), |time| Value::point(seconds(time))).into()
}

fn lost_updates(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let (outcome, convergence) = (run.outcome, &run.outcome.convergence);
    let has_succeeded = run.operations(Some(Access::Write)).any(|write| write.status == OperationStatus::Ok);
    // The loss of an update does not show if no replica has reported it, or if another has its id.
    let is_unreported = has_unreported_updates(run.facts.protocol, run.facts.workload, outcome);
    let has_reused_id = outcome.violations.iter().any(|violation| violation.broken.property == UNIQUE_UPDATES);
    let is_blind = convergence.missing == 0 && has_reused_id || convergence.replicated && is_unreported;
    let count = counted(convergence.missing).filter(|_| !is_blind && shows_updates(run));
    let has_acknowledged = has_succeeded || convergence.updates.iter().any(|update| update.acknowledged);
    Measurement::from(loss(count, outcome))
        .untested_if(!has_acknowledged, "no update was acknowledged, so none could be lost")
        .untested_if(
            is_unreported,
            "updates succeeded, but the protocol does not report which it accepted, so no loss would show",
        )
}

/// Whether updates were acknowledged although no replica reported that it accepted one.
pub fn has_unreported_updates(protocol: &Protocol, workload: &[ScheduledOperation], outcome: &Outcome) -> bool {
    let mut writes = with_access(workload, outcome, Some(Access::Write));
    !protocol.is_opaque && outcome.convergence.updates.is_empty() && writes.any(|(_, write)| write.status == OperationStatus::Ok)
}

/// Only the final reads of some workloads show which updates a program has.
fn shows_updates(run: &MeasuredRun<'_>) -> bool {
    let (protocol, convergence) = (run.facts.protocol, &run.outcome.convergence);
    match protocol.hides_updates {
        true => do_states_show_updates(convergence),
        false => !protocol.is_opaque || convergence.replicated && (!run.facts.has_probes || convergence.missing > 0),
    }
}

/// Whether equal states alone tell who holds each acknowledged update: a node that accepted it is live, and at most one is in doubt.
fn do_states_show_updates(convergence: &ConvergenceOutcome) -> bool {
    let acknowledged = || convergence.updates.iter().filter(|update| update.acknowledged);
    let doubtful_count = acknowledged().filter(|update| update.holders < convergence.live).count();
    doubtful_count <= 1 && acknowledged().all(|update| update.holders > 0)
}
