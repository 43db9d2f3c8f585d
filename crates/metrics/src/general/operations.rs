//! The latencies, outcomes and rates of the clients' operations.

use super::counted;
use crate::analysis::operations::{answered_operations, count_with_status, latencies_s, message_delays};
use crate::meaning::{Direction, Kind, LatencyScope, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric, Prominence};
use crate::statistic::{Quantile, Statistic};
use crate::value::Value;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::workload::Access;
use quorate_harness::measurements::limits::{chain_length, per_answer, until_last_event};
use quorate_harness::measurements::measured::noting;
use quorate_harness::metric_info::MetricInfo;

pub(super) const LATENCY: Meaning = Meaning::of(Kind::Latency).until_rest();
pub(super) const WINDOW_LATENCY: Meaning = Meaning::of(Kind::Latency).in_window();
const OPERATIONS: Meaning = Meaning::of(Kind::Operations);
const OUTCOMES: Meaning = OPERATIONS.until_rest().in_every_run();
const RATE: Meaning = OPERATIONS.per_second().better(Direction::HigherIsBetter);
const P50: Statistic = Statistic::Quantile(Quantile::P50);
const P90: Statistic = Statistic::Quantile(Quantile::P90);
const P99: Statistic = Statistic::Quantile(Quantile::P99);

pub(super) const METRICS: &[Metric] = &[
    Metric::of_value(MetricInfo::latency("op.latency", "Mean time from request to response, over the answered operations"), LATENCY, latency).beside_verdicts().labelled("operation latency"),
    Metric::of_value(MetricInfo::latency("op.latency_p50", "Median time from request to response, over the answered operations of the run"), LATENCY.statistic(P50), latency).labelled("median latency per run"),
    Metric::of_value(MetricInfo::latency("op.latency_p99", "99th percentile of the time from request to response, over the answered operations of the run"), LATENCY.statistic(P99), latency).labelled("99th percentile latency per run"),
    Metric::of_value(MetricInfo::latency("op.latency_max", "Longest time from request to response, over the answered operations of the run"), LATENCY.statistic(Statistic::Max), latency).labelled("maximum latency per run"),
    Metric::of_value(MetricInfo::number("op.delays", "Mean message delays per operation: the longest chain of messages from request to response. A timer ends a chain, so protocols that hold a lock or wait for a block have no value"), Meaning::of(Kind::OfAnswers).until_rest(), delays).labelled("message delays per operation"),
    Metric::of_number(MetricInfo::count("ops.ok", "Operations that succeeded"), OUTCOMES.better(Direction::HigherIsBetter), |run| count(run, OperationStatus::Ok)).beside_verdicts().labelled("operations that succeeded"),
    Metric::of_number(MetricInfo::count("ops.refused", "Operations that were refused and had no effect"), OUTCOMES, |run| count(run, OperationStatus::Refused)).beside_verdicts().labelled("operations that were refused"),
    Metric::of_number(MetricInfo::count("ops.unknown", "Operations whose client never learned the result"), OUTCOMES, |run| count(run, OperationStatus::Unknown)).beside_verdicts().labelled("operations that timed out"),
    Metric::of_number(MetricInfo::count("ops.retries", "Retries, over all operations"), OUTCOMES, |run| counted(run.operations(None).map(|operation| u64::from(operation.retries())).sum::<u64>())),
    Metric::of_number(MetricInfo::count("ops.redirects", "Redirects that clients followed, over all operations"), OUTCOMES, |run| counted(run.operations(None).map(|operation| u64::from(operation.redirects)).sum::<u64>())),
    Metric::of_value(MetricInfo::number("ops.throughput", "Successful operations per second of the run"), RATE, throughput).labelled("throughput"),
    Metric::of_number(MetricInfo::number("ops.goodput", "Successful operations per second of the measurement window: the time in which clients are active, without warm-up and cool-down"), RATE, |run| run.window.goodput(run.is_overloaded())).shown(Prominence::IfPresent).labelled("goodput"),
    Metric::of_number(MetricInfo::number("ops.offered", "Requested operations per second of the measurement window, not counting retries"), RATE.better(Direction::Neutral), |run| run.window.offered_rate()).shown(Prominence::IfPresent).labelled("offered load"),
    Metric::of_value(MetricInfo::ratio("ops.unanswered", "Share of the operations requested in the measurement window whose client never learned the result"), OPERATIONS, unanswered_share).minor().labelled("operations without an answer"),
    Metric::of_number(MetricInfo::ratio("ops.overloaded", "1 if work arrives faster than it is served when the measurement window ends, so that a backlog grows or is shed; otherwise 0"), OPERATIONS.in_every_run(), |run| counted(run.is_overloaded())).minor().beside_verdicts().labelled("overloaded runs"),
    Metric::of_number(MetricInfo::count("window.answered", "Operations requested in the measurement window that succeeded or were refused"), OPERATIONS.in_window().better(Direction::HigherIsBetter), |run| counted(run.window_latencies().len() as u64)).beside_verdicts(),
    Metric::of_number(MetricInfo::count("window.unknown", "Operations requested in the measurement window whose client never learned the result"), OPERATIONS.in_window(), |run| counted(run.window.unanswered_count() as u64)).beside_verdicts(),
    Metric::of_value(MetricInfo::latency("window.latency", "Mean time from request to response, over the answered operations of the measurement window"), WINDOW_LATENCY, latency).beside_verdicts().labelled("mean latency"),
    Metric::of_value(MetricInfo::latency("window.latency_p50", "Median time from request to response, over the answered operations of the measurement window"), WINDOW_LATENCY.statistic(P50), latency).labelled("median latency"),
    Metric::of_value(MetricInfo::latency("window.latency_p90", "90th percentile of the time from request to response, over the answered operations of the measurement window"), WINDOW_LATENCY.statistic(P90), latency).labelled("90th percentile latency"),
    Metric::of_value(MetricInfo::latency("window.latency_p99", "99th percentile of the time from request to response, over the answered operations of the measurement window"), WINDOW_LATENCY.statistic(P99), latency).labelled("99th percentile latency"),
];

fn count(run: &MeasuredRun<'_>, status: OperationStatus) -> Option<f64> {
    counted(count_with_status(run.outcome, status))
}

pub(super) fn latency(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let meaning = &metric.meaning;
    let of_answers = meaning.statistic.of(match meaning.scope {
        LatencyScope::Run => latencies_s(run.outcome).collect(),
        LatencyScope::Window => run.window_latencies().to_vec(),
    });
    let value = match run.operation_times(meaning) {
        Some(times) => times.value(of_answers, meaning.statistic),
        None => of_answers.map(Value::point),
    };
    Measurement { value, ..Measurement::default() }.noting(|_| no_success(run, None))
}

fn delays(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let outcome = run.outcome;
    let mean = Statistic::Mean.of(message_delays(run.facts.protocol, outcome).map(f64::from).collect());
    let unanswered = count_with_status(outcome, OperationStatus::Unknown);
    let undone = Note::of_share(NoteKind::UndoneWork, unanswered, unanswered + answered_operations(outcome).count() as u64);
    chain_length(if undone.is_some() { noting(mean, undone) } else { per_answer(mean, outcome) }, outcome).into()
}

fn throughput(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let (outcome, successes) = (run.outcome, count_with_status(run.outcome, OperationStatus::Ok));
    until_last_event((outcome.ended.0 > 0).then(|| successes as f64 / outcome.ended.seconds()), outcome).into()
}

fn unanswered_share(run: &MeasuredRun<'_>, _: &Metric) -> Measurement {
    let unanswered = run.window.unanswered_count();
    let requested = unanswered + run.window_latencies().len();
    Measurement::of((requested > 0).then(|| unanswered as f64 / requested as f64)).noting(|_| no_success(run, None))
}

/// The note of a value that is about all operations, or those with this access, if none of them succeeded.
pub(super) fn no_success(run: &MeasuredRun<'_>, access: Option<Access>) -> Option<Note> {
    NoteKind::NoSuccess.when(run.operations(access).all(|operation| operation.status != OperationStatus::Ok))
}
