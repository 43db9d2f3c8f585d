//! The report and the metrics of `obligations`.

use super::checks::{horizon, judge};
use super::node::Node;
use super::timeline::Timeline;
use quorate::judge::lost_disk;
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let timelines = Timeline::all_of(run);
    report.judge_first(judge(run, &report.outcome, &timelines));
    report.excuse_all(lost_disk(&report.outcome));
    report.add_metrics(measure(&timelines, run.options.grace, &report.outcome));
}

#[metrics(pub(super) METRICS)]
fn measure(timelines: &[Timeline], grace: Nanos, outcome: &Outcome) -> MetricSet {
    let ended = horizon(outcome);
    let sum = |term: &dyn Fn(&Timeline) -> u64| timelines.iter().map(term).sum::<u64>();
    let is_on_time = |timeline: &Timeline| timeline.done.is_some() && !timeline.is_missed(grace, ended);
    let on_time_count = sum(&|timeline| is_on_time(timeline).into());
    let missed_count = sum(&|timeline| timeline.is_missed(grace, ended).into());
    let lateness = Waits::of(outcome, timelines.iter().map(|timeline| (timeline.due, timeline.done)));
    /// Obligations that took effect
    count!("obligation.done", sum(&|timeline| timeline.done.is_some().into()));
    /// Obligations that were not done within their grace period
    #[harm]
    count!("obligation.missed", missed_count);
    /// Obligations whose escalation reached the recipient
    count!("obligation.escalated", sum(&|timeline| timeline.is_escalation_received.into()));
    /// Mean time from the due time to the effect
    seconds!("obligation.lateness", lateness.mean());
    /// The longest time from a due time to its effect
    seconds!("obligation.lateness_max", lateness.longest());
    /// Share done within the grace period, of the obligations that were done or missed
    share!("obligation.on_time", ratio(on_time_count, on_time_count + missed_count));
    /// Escalations of work that was done in time, but confirmed too late
    #[harm]
    count!("obligation.false_alarms", sum(&|timeline| (timeline.is_escalation_received && is_on_time(timeline)).into()));
    /// Assignments that reached a worker, beyond the first of each obligation
    count!("obligation.redeliveries", sum(&|timeline| timeline.assignments.len().saturating_sub(1) as u64));
    /// Effects beyond the first of each obligation
    #[harm]
    count!("obligation.duplicates", sum(&|timeline| timeline.effect_count.saturating_sub(1).into()));
    /// Obligations that were not done at the end, whether due or not
    count!("obligation.open", sum(&|timeline| timeline.done.is_none().into()));
}
