//! How many operations succeeded, and how long clients went without service.

use super::headlines::FAILOVER_TIME;
use super::operations::no_success;
use crate::meaning::{Direction, Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric, Prominence};
use crate::value::Value;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::measurements::limits::since_last_fault;
use quorate_harness::metric_info::MetricInfo;

const GAP: Meaning = Meaning::of(Kind::Operations).until_rest();
const SHARE: Meaning = GAP.better(Direction::HigherIsBetter);
const RECOVERY: Meaning = GAP.wait();
const INCLUDES_PAUSES: &str = "may include the time in which clients pause";

pub(super) const METRICS: &[Metric] = &[
    Metric::of_value(MetricInfo::ratio("availability", "Share of the requested operations that succeeded"), SHARE, success_share).beside_verdicts().labelled("successful operations"),
    Metric::of_value(MetricInfo::seconds("availability.longest_gap", "Longest time during which clients waited and no operation succeeded"), GAP, longest_gap).shown(Prominence::IfPresent).labelled("longest time without service"),
    Metric::of_value(MetricInfo::seconds("availability.recovery", "Longest time from a fault that interrupted the service to the next successful response; 0 if no fault interrupted it"), RECOVERY, recovery).resembles(FAILOVER_TIME, INCLUDES_PAUSES).labelled("time until clients are served again"),
    Metric::of_value(MetricInfo::seconds("availability.after_heal", "Time from the last heal, restart or resume to the first success of an operation requested after it, even if clients are idle meanwhile"), RECOVERY, after_heal).resembles(FAILOVER_TIME, INCLUDES_PAUSES).shown(Prominence::IfPresent),
    Metric::of_number(MetricInfo::ratio("availability.majority", "Share of operations that succeeded at nodes connected to a majority, while any node was cut off or down. Also written availability(majority)"), SHARE, |run| run.sides().majority.availability()).shown(Prominence::IfPresent).labelled("successful operations at the majority"),
    Metric::of_number(MetricInfo::ratio("availability.minority", "Share of operations that succeeded at nodes that were down or not connected to a majority, without waiting for that to end. Also written availability(minority)"), SHARE, |run| run.sides().minority.availability()).shown(Prominence::IfPresent).labelled("successful operations at the minority"),
    Metric::of_value(MetricInfo::ratio("reads.availability", "Share of the requested reads that succeeded. Also written availability(reads)"), SHARE.only(Access::Read), success_share),
    Metric::of_value(MetricInfo::seconds("reads.longest_gap", "Like availability.longest_gap, for reads only. Also written availability.longest_gap(reads)"), GAP.only(Access::Read), longest_gap),
    Metric::of_value(MetricInfo::seconds("reads.recovery", "Like availability.recovery, for reads only. Also written availability.recovery(reads)"), RECOVERY.only(Access::Read), recovery).resembles(FAILOVER_TIME, INCLUDES_PAUSES),
    Metric::of_value(MetricInfo::ratio("writes.availability", "Share of the requested writes that succeeded; any operation that may change the state or takes a lock counts as a write. Also written availability(writes)"), SHARE.only(Access::Write), success_share),
    Metric::of_value(MetricInfo::seconds("writes.longest_gap", "Like availability.longest_gap, for writes only. Also written availability.longest_gap(writes)"), GAP.only(Access::Write), longest_gap),
    Metric::of_value(MetricInfo::seconds("writes.recovery", "Like availability.recovery, for writes only. Also written availability.recovery(writes)"), RECOVERY.only(Access::Write), recovery).resembles(FAILOVER_TIME, INCLUDES_PAUSES),
];

fn success_share(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let (mut requested, mut successful) = (0_u64, 0_u64);
    for operation in run.operations(metric.meaning.access).filter(|operation| operation.invoked().is_some()) {
        requested += 1;
        successful += u64::from(operation.status == OperationStatus::Ok && operation.completed().is_some());
    }
    let share = Measurement::of((requested > 0).then(|| successful as f64 / requested as f64));
    let is_untested = run.is_bounded(metric) && !run.fault_times().is_empty() && !has_operation_after_fault(run);
    share.untested_if(is_untested, "every request had ended before the first fault")
}

fn longest_gap(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let (access, service) = (metric.meaning.access, run.service(metric.meaning.access));
    let possible = || match service.ends_in_outage(run.fault_times()) {
        true => Some(f64::INFINITY),
        false => Some(longest_futile_wait(run, access, Time::ZERO)),
    };
    let gap = Measurement::of_time(service.longest_gap()).too_low_if(run.recovery(access).is_none());
    gap.up_to_if_bounded(run, metric, possible).noting(|_| no_success(run, access))
}

fn recovery(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let access = metric.meaning.access;
    let Some(time) = run.recovery(access) else {
        return Value::unfinished(None, run.facts.open_work(possible_outage(run, access).unwrap_or(0.0))).into();
    };
    let time = Measurement::of_time(Some(time)).up_to_if_bounded(run, metric, || possible_outage(run, access));
    let is_untested = run.is_bounded(metric) && !has_operation_after_fault(run);
    time.noting(|_| no_success(run, access))
        .untested_if(is_untested, "no operation followed a fault, so there was nothing to recover")
}

fn after_heal(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let Some(heal) = run.outcome.convergence.last_heal else { return Measurement::default() };
    match run.service(None).time_to_next_success(heal) {
        None if run.operations(None).any(|operation| operation.invoked() >= Some(heal)) => run.facts.unfinished_work(heal).into(),
        time => since_last_fault(time.map(seconds), run.outcome).into(),
    }
}

/// What the waits that ended without an answer could have made of an outage after the first fault.
pub(super) fn possible_outage(run: &MeasuredRun<'_>, access: Option<Access>) -> Option<f64> {
    Some(longest_futile_wait(run, access, *run.fault_times().first()?))
}

fn longest_futile_wait(run: &MeasuredRun<'_>, access: Option<Access>, since: Time) -> f64 {
    let blockades = run.outcome.faults().periods(&[Impairment::Partitioned, Impairment::Paused]);
    seconds(run.service(access).longest_futile_wait(since, &blockades))
}

fn has_operation_after_fault(run: &MeasuredRun<'_>) -> bool {
    let Some(first_fault) = run.fault_times().first() else { return false };
    let mut started = run.operations(None).filter(|operation| operation.invoked().is_some());
    started.any(|operation| operation.ended().is_none_or(|ended| ended >= *first_fault))
}
