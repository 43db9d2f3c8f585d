//! The metrics of protocols whose replicas report who the leader is.

use super::counted;
use super::headlines::FAILOVER_LEADER;
use crate::meaning::{Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric};
use crate::value::Value;
use quorate_engine::time::{Nanos, seconds};
use quorate_harness::metric_info::MetricInfo;

const GAP: Meaning = Meaning::of(Kind::Other).until_rest();

pub const METRICS: &[Metric] = &[
    Metric::of_value(MetricInfo::seconds("leader.longest_gap", "Longest time without a leader, including the time before the first one"), GAP, |run, _| gap(run, run.outcome.leaderless.longest)).labelled("longest time without a leader"),
    Metric::of_value(MetricInfo::seconds("leader.total_gap", "Total time without a leader, including the time before the first one"), GAP, |run, _| gap(run, run.outcome.leaderless.total)).beside_verdicts().labelled("total time without a leader"),
    Metric::of_value(MetricInfo::seconds("leader.recovery", "Time from the last loss of a leader (by a crash, pause, partition, resignation or lost quorum) until there was a leader again; 0 if no leader was lost. leader.longest_gap also covers earlier losses"), GAP.wait(), recovery)
        .rivals(FAILOVER_LEADER, "times only the last loss of a leader, and a run may lose its leader several times").labelled("time without a leader after its last loss"),
    Metric::of_number(MetricInfo::count("leader.changes", "Times that another node became the leader. A leadership that rotates by design counts only if a turn is missed"), Meaning::of(Kind::Other), |run| counted(run.outcome.takeover_count)),
];

fn gap(run: &MeasuredRun<'_>, time: Nanos) -> Measurement {
    Measurement::of_time(Some(time)).too_low_if(run.outcome.leaderless.recovery.is_none())
}

fn recovery(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let leaderless = &run.outcome.leaderless;
    match leaderless.recovery {
        None => Value::unfinished(None, run.facts.open_wait(seconds(leaderless.last))).into(),
        time => Measurement::of_time(time),
    }
}
