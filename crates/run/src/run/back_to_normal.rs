//! The check `back-to-normal`. A protocol that stays on its slow path, or keeps repairing, breaks no guarantee. So this check
//! compares the last quarter of the run with that of the same seed without faults.

use super::{has_expectation_on, launcher, run_protocol};
use quorate_engine::collections::CompactSort;
use quorate_engine::event_queries::{EventSource, Query, Selection};
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time};
use quorate_harness::job::{Job, ReportDetail};
use quorate_harness::judge::Finding;
use quorate_scenario::expect::checks::BACK_TO_NORMAL;
use quorate_scenario::metrics::analysis::operations::answered_operations;
use quorate_scenario::numbers::format_count;
use quorate_scenario::plan::Plan;

/// The two runs may differ in their leaders, batches and random choices. A count may therefore exceed the normal one by this factor,
/// and by some standard deviations of a Poisson count.
const FACTOR_MAX: f64 = 1.25;
const DEVIATIONS_MAX: f64 = 4.0;
/// Faults also leave larger numbers and longer version vectors behind.
const BYTES_FACTOR_MAX: f64 = 2.0;
/// Fewer latencies do not show their median.
const LATENCIES_MIN: usize = 10;

pub(super) fn is_named(plan: &Plan) -> bool {
    has_expectation_on(plan, BACK_TO_NORMAL.name) || plan.slices.iter().any(|slice| slice.check() == Some(BACK_TO_NORMAL.name))
}

fn start_of_last_quarter(plan: &Plan) -> Time {
    Time(plan.duration - plan.duration / 4)
}

/// These must be the last queries of the run.
pub(super) fn queries(plan: &Plan) -> [Query; 2] {
    let period = start_of_last_quarter(plan)..Time::NEVER;
    [EventSource::Messages, EventSource::ForcedWrites]
        .map(|source| Query::Sizes(Selection { period: period.clone(), ..Selection::all_of(source) }))
}

/// What happened in the last quarter of a run.
struct Quarter {
    messages: u64,
    bytes: u64,
    forced_writes: u64,
    /// Of the successful operations, sorted.
    latencies: Vec<Nanos>,
}

impl Quarter {
    fn of(outcome: &Outcome, start: Time) -> Quarter {
        let [messages, forced_writes] = outcome.event_answers.last_chunk().expect("the run has the queries");
        let successes = answered_operations(outcome).filter(|operation| operation.status == OperationStatus::Ok);
        let periods = successes.filter_map(|operation| operation.invoked().zip(operation.completed()));
        let mut latencies: Vec<Nanos> = periods.filter(|(from, _)| *from >= start).map(|(from, to)| to.since(from)).collect();
        latencies.compact_sort();
        let bytes = messages.sum().unwrap_or_default() as u64;
        Quarter { messages: messages.count(), bytes, forced_writes: forced_writes.count(), latencies }
    }

    /// The first value that is too far from the normal one, and both values as text. What a node that is down is sent depends on
    /// what it had acknowledged, so traffic counts only if all are up.
    fn excess_over(&self, normal: &Quarter, are_all_up: bool) -> Option<(&'static str, String, String)> {
        let bound = |count: u64| FACTOR_MAX * count as f64 + DEVIATIONS_MAX * (count as f64 + 1.0).sqrt();
        let (successes, normal_successes) = (self.latencies.len() as u64, normal.latencies.len() as u64);
        // Clients that wait for their answers ask more often if the answers come sooner.
        let load = (successes as f64 / normal_successes.max(1) as f64).max(1.0);
        let bytes_max = BYTES_FACTOR_MAX * normal.bytes as f64 * bound(normal.messages) / FACTOR_MAX / normal.messages as f64;
        let counts = [
            ("successful operations", successes, normal_successes, normal_successes as f64 > bound(successes)),
            ("messages", self.messages, normal.messages, are_all_up && self.messages as f64 > load * bound(normal.messages)),
            (
                "forced writes",
                self.forced_writes,
                normal.forced_writes,
                self.forced_writes as f64 > load * bound(normal.forced_writes),
            ),
            ("bytes", self.bytes, normal.bytes, are_all_up && self.bytes as f64 > load * bytes_max),
        ];
        if let Some((name, value, normal, _)) = counts.into_iter().find(|(.., is_excess)| *is_excess) {
            return Some((name, format_count(value), format_count(normal)));
        }
        let (median, normal_median) = (self.latency(50)?, normal.latency(50)?);
        let is_slow = median as f64 > FACTOR_MAX * normal.latency(90)? as f64;
        is_slow.then(|| ("median latency", Time(median).to_string(), Time(normal_median).to_string()))
    }

    fn latency(&self, percentile: usize) -> Option<Nanos> {
        (self.latencies.len() >= LATENCIES_MIN).then(|| self.latencies[(self.latencies.len() - 1) * percentile / 100])
    }
}

pub(super) fn judge(plan: &Plan, job: &Job<'_>, outcome: &Outcome) -> Finding {
    let (start, faults) = (start_of_last_quarter(plan), outcome.faults());
    if let Some(obstacle) = faults.lasting_fault().or_else(|| faults.obstacle_among(&[Impairment::Absent, Impairment::Byzantine]))
    {
        return Finding::undecided(format!("{obstacle}; end it with \"for\""));
    }
    if faults.timely_since() >= start {
        let reason = format!("the last fault or repair is at {}, and the last quarter begins at {start}", faults.timely_since());
        return Finding::undecided(format!("{reason}; end the faults earlier"));
    }
    if ![StopReason::Duration, StopReason::Quiet].contains(&outcome.stopped) {
        return Finding::undecided("the run ended before its duration");
    }
    let setup = without_passing_faults(job.setup, outcome);
    let job = Job { setup: &setup, keep: ReportDetail::Metrics, ..job.clone() };
    let calm_plan = Plan { timeline: setup.faults.clone(), nemesis: None, schedule: Default::default(), ..plan.clone() };
    let Ok(calm) = run_protocol(plan, || launcher::launch(&calm_plan, &job)) else {
        return Finding::undecided("the run without faults cannot be completed");
    };
    let (quarter, normal) = (Quarter::of(outcome, start), Quarter::of(&calm.outcome, start));
    let other = if setup.faults.is_empty() { "without faults" } else { "with only the crashes that last" };
    if normal.latencies.is_empty() && !outcome.operations.is_empty() {
        let asked = calm.outcome.operations.iter().filter(|operation| operation.invoked().is_some_and(|at| at >= start));
        if asked.count() >= LATENCIES_MIN {
            return Finding::violated(format!("no operation succeeds from {start} on, even {other}")).at(start);
        }
        return Finding::undecided(format!("too few operations begin from {start} on; let the clients run longer"));
    }
    if outcome.operations.is_empty() && quarter.messages + normal.messages == 0 {
        return Finding::undecided(format!("no node sends a message from {start} on; add clients"));
    }
    match quarter.excess_over(&normal, setup.faults.is_empty()) {
        Some((name, value, normal)) => {
            Finding::violated(format!("{name} from {start} on: {value}, against {normal} {other}")).at(start)
        }
        None => Finding::default(),
    }
}

/// Keeps only the crashes that last, because the other nodes cannot work as if those were up.
fn without_passing_faults(setup: &Setup, outcome: &Outcome) -> Setup {
    let crash = |at, node| ScheduledFault::new(at, Fault::Crash(NodeSet::one(node), UnsyncedTail::Lost));
    let lasting = outcome.faults().lasting(&[Impairment::Crashed]);
    let faults = lasting.filter_map(|episode| Some(crash(episode.period.from, episode.node?))).collect();
    let mut calm = Setup { faults, script: Default::default(), ..setup.clone() };
    let settings = &mut calm.settings;
    settings.nemesis = None;
    settings.extensions.clear();
    settings.branches.clear();
    settings.faults_before_branches.clear();
    calm
}
