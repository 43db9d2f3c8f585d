//! The metrics of each service, over the whole run, for each tenth of it, and within the measurement window.

use super::Replica;
use super::messages::Event;
use super::options::{Service, Settings};
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{SECOND, format_duration, seconds};

const PERIODS: usize = 10;

pub(super) const RECOVERY_TIME: MetricInfo = MetricInfo::seconds(
    "overload.recovery",
    "Time from the end of the last fault or burst of load until new operations succeed about as often as before; no value if they never do",
);

pub(super) const SERVICES: PartTable = PartTable::new(&[
    PartColumn::high_is_worse("service.errors"),
    PartColumn::high_is_worse("service.wait"),
    PartColumn::high_is_worse("service.amplification"),
    PartColumn::high_is_worse("service.queue_max"),
    PartColumn::low_is_worse("service.goodput"),
])
.defaulting_to_last();

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Time of a successful call, including its retries.
    #[metric("call.latency", latency)]
    Latency,
    /// Length of the queue that an arriving request finds.
    #[metric("request.queue")]
    Queue,
    /// Replicas that a service uses when its autoscaler decides.
    #[metric("scaling.replicas")]
    Replicas,
}

/// One tally for each service.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Tallies {
    run: Vec<Tally>,
    /// Empty if there is no window.
    window: Vec<Tally>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Tally {
    requests: [u64; PERIODS],
    successes: [u64; PERIODS],
    queue_max: [Option<u64>; PERIODS],
    requests_by_replica: Vec<u64>,
    /// The attempts of calls, and the operations of clients, that were sent to the service.
    attempt_count: u64,
    successful_attempt_count: u64,
    urgent_waits: Waits,
    other_waits: Waits,
    waited_count: u64,
    shed_count: u64,
    busy_ns: u128,
    timeout_count: u64,
    last_timeout: Option<Time>,
    opening_count: u64,
    ejection_count: u64,
    denied_retry_count: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
struct Waits {
    count: u64,
    total_ns: u128,
}

fn mean_wait(parts: &[Waits]) -> Option<f64> {
    let (count, total_ns) = parts.iter().fold((0, 0), |(count, total), part| (count + part.count, total + part.total_ns));
    (count > 0).then(|| total_ns as f64 / count as f64 / SECOND as f64)
}

fn period_length(settings: &Settings) -> Nanos {
    settings.duration.div_ceil(PERIODS as u64)
}

fn period_of(settings: &Settings, at: Time) -> usize {
    (at.0 / period_length(settings)).min(PERIODS as u64 - 1) as usize
}

fn is_in_window(settings: &Settings, at: Time) -> bool {
    settings.window.iter().any(|(from, until)| (*from..=*until).contains(&at))
}

impl Tallies {
    fn start(&mut self, settings: &Settings) {
        if self.run.is_empty() {
            let empty = |service: &Service| Tally { requests_by_replica: vec![0; service.nodes.len()], ..Tally::default() };
            self.run = settings.services.iter().map(empty).collect();
            self.window = if settings.window.is_empty() { Vec::new() } else { self.run.clone() };
        }
    }

    /// Counts something that happened to a service at the time `at`.
    fn update(&mut self, settings: &Settings, service: usize, at: Time, change: impl Fn(&mut Tally)) {
        self.start(settings);
        change(&mut self.run[service]);
        if is_in_window(settings, at) {
            change(&mut self.window[service]);
        }
    }

    pub(super) fn record_attempt(&mut self, settings: &Settings, sent: Time, to: NodeId) {
        self.update(settings, settings.index_of(to), sent, |tally| tally.attempt_count += 1);
    }

    fn record_successful_attempt(&mut self, settings: &Settings, sent: Time, to: NodeId) {
        self.update(settings, settings.index_of(to), sent, |tally| tally.successful_attempt_count += 1);
    }

    pub(super) fn record(&mut self, settings: &Settings, now: Time, node: NodeId, event: &Event) {
        let service = match *event {
            Event::AttemptEnded { callee, is_success: true, response_time, .. } => {
                return self.record_successful_attempt(settings, Time(now.0.saturating_sub(response_time.max(0) as u64)), callee);
            }
            Event::Sent | Event::AttemptEnded { .. } | Event::HedgeDue { .. } => return,
            Event::TimedOut { callee } | Event::Ejected { callee } => settings.index_of(callee),
            Event::CallEnded { edge, .. } | Event::BreakerOpened { edge, .. } | Event::RetryDenied { edge, .. } => {
                settings.service_of(node).edges[edge].callee
            }
            _ => settings.index_of(node),
        };
        let period = period_of(settings, now);
        self.update(settings, service, now, |tally| match *event {
            Event::Arrived { queue_length } => {
                tally.requests[period] += 1;
                tally.queue_max[period] = tally.queue_max[period].max(Some(queue_length));
                tally.requests_by_replica[(node.0 - settings.services[service].nodes.start) as usize] += 1;
            }
            Event::Began { wait, is_urgent, .. } => {
                let waits = if is_urgent { &mut tally.urgent_waits } else { &mut tally.other_waits };
                *waits = Waits { count: waits.count + 1, total_ns: waits.total_ns + u128::from(wait) };
                tally.waited_count += u64::from(wait > 0);
            }
            Event::Shed => tally.shed_count += 1,
            Event::TimedOut { .. } => (tally.timeout_count, tally.last_timeout) = (tally.timeout_count + 1, Some(now)),
            Event::CallEnded { is_success: true, .. } => tally.successes[period] += 1,
            Event::BreakerOpened { .. } => tally.opening_count += 1,
            Event::Ejected { .. } => tally.ejection_count += 1,
            Event::RetryDenied { .. } => tally.denied_retry_count += 1,
            _ => {}
        });
        if let Event::Began { service_time, .. } = *event {
            let overlap = |from: Time, until: Time| u128::from(until.min(now + service_time).since(from.max(now)));
            self.run[service].busy_ns += overlap(Time::ZERO, Time(settings.duration));
            settings.window.iter().for_each(|(from, until)| self.window[service].busy_ns += overlap(*from, *until));
        }
    }
}

/// Declares `service.window_NAME` for each `service.NAME`.
macro_rules! window_metrics {
    ($($nature:ident $name:literal),*) => {
        &[$(MetricInfo::$nature(concat!("service.window_", $name), concat!("Like service.", $name, ", within [window]"))),*]
    };
}

const WINDOW_METRICS: &[MetricInfo] = window_metrics!(
    ratio "errors", number "amplification", number "goodput", number "queue_max", count "requests", ratio "shed",
    seconds "wait", seconds "wait_urgent", seconds "wait_others", ratio "waited", number "busy_workers", number "imbalance",
    count "timeouts", count "breaker_openings", count "ejections", count "retries_denied"
);

/// Gives the measurements of the window their own names.
fn rename_for_window(measured: &Measurements) -> Measurements {
    let renamed = measured.iter().filter_map(|(name, value)| {
        let is_same = |metric: &&MetricInfo| metric.name.strip_prefix("service.window_") == name.strip_prefix("service.");
        Some((WINDOW_METRICS.iter().find(is_same)?.name, *value))
    });
    renamed.collect()
}

#[metrics(pub(super) METRICS)]
fn measure_service(service: &Service, tally: &Tally, operation_count: u64, duration: Nanos) -> Measurements {
    let requests = tally.requests.iter().sum();
    let busiest = tally.requests_by_replica.iter().max().unwrap_or(&0);
    let spares = &tally.requests_by_replica[service.options.replicas as usize..];
    let replica_count = u64::from(service.options.replicas) + spares.iter().filter(|count| **count > 0).count() as u64;
    /// Requests that a service received for each operation. Write service.amplification(NAME), and likewise for the other metrics
    /// of a service; without a name, they describe the last service
    number!("service.amplification", ratio(requests, operation_count));
    /// Calls and operations that a service answered successfully and in time, per second of the run
    number!("service.goodput", tally.successes.iter().sum::<u64>() as f64 / seconds(duration));
    /// Longest queue that a request found at a replica of a service
    number!("service.queue_max", tally.queue_max.into_iter().flatten().max());
    /// Requests that a service received, including retries and hedges
    count!("service.requests", requests);
    /// Share of a service's requests that a full queue, CoDel or a deadline shed
    share!("service.shed", ratio(tally.shed_count, requests));
    /// Mean time in the queue, over the requests that a service began to serve
    seconds!("service.wait", mean_wait(&[tally.urgent_waits, tally.other_waits]));
    /// Like service.wait, for the key 0, which has the highest priority
    seconds!("service.wait_urgent", mean_wait(&[tally.urgent_waits]));
    /// Like service.wait, for all other keys
    seconds!("service.wait_others", mean_wait(&[tally.other_waits]));
    /// Share of the requests that a service began to serve that had to wait
    share!("service.waited", ratio(tally.waited_count, tally.urgent_waits.count + tally.other_waits.count));
    /// Service time that a service's workers spent per second of the run
    number!("service.busy_workers", tally.busy_ns as f64 / duration as f64);
    /// Requests of a service's busiest replica, divided by the mean of its replicas. Those that scaling may add count only if they got a request
    number!("service.imbalance", ratio(busiest * replica_count, requests));
    /// Attempts to call a service that timed out
    count!("service.timeouts", tally.timeout_count);
    /// Time at which the last attempt to call a service timed out
    seconds!("service.last_timeout", tally.last_timeout.map(Time::seconds));
    /// Number of times that a circuit breaker for a service opened
    count!("service.breaker_openings", tally.opening_count);
    /// Number of times that a caller ejected a replica of a service
    count!("service.ejections", tally.ejection_count);
    // This belongs to no service. The check `recovers` adds its value.
    shared!(RECOVERY_TIME, None::<f64>);
    /// Share of the attempts and operations sent to a service that failed, timed out or were never answered
    share!("service.errors", ratio(tally.attempt_count.saturating_sub(tally.successful_attempt_count), tally.attempt_count));
    // `report` adds their values.
    group!(WINDOW_METRICS, Measurements::new());
    /// Retries and hedges of calls to a service that a retry budget or max-requests denied
    #[harm]
    count!("service.retries_denied", tally.denied_retry_count);
}

impl Tally {
    fn over_time(&self, operations: &[u64; PERIODS], period: Nanos) -> serde_json::Value {
        let rounded = |value: f64| (value * 100.0).round() / 100.0;
        let amplification = self.requests.iter().zip(operations).map(|(requests, count)| ratio(*requests, *count).map(rounded));
        json!({
            "goodput": self.successes.map(|count| rounded(count as f64 / seconds(period))),
            "amplification": amplification.collect::<Vec<_>>(),
            "queue_max": self.queue_max,
        })
    }
}

pub(super) fn report(run: &RunView<'_, Replica>, report: &mut Report) {
    let (settings, mut tallies) = (run.options, run.monitor.tallies.clone());
    let (mut operations, mut operations_in_window) = ([0; PERIODS], 0);
    tallies.start(settings);
    for operation in &report.outcome.operations {
        let Some(invoked) = operation.invoked() else { continue };
        operations[period_of(settings, invoked)] += 1;
        operations_in_window += u64::from(is_in_window(settings, invoked));
        tallies.record_attempt(settings, invoked, operation.to);
        if let (OperationStatus::Ok, Some(at)) = (operation.status, operation.completed()) {
            tallies.record_successful_attempt(settings, invoked, operation.to);
            tallies.update(settings, settings.index_of(operation.to), at, |tally| tally.successes[period_of(settings, at)] += 1);
        }
    }
    let window_length = settings.window.iter().map(|(from, until)| until.since(*from)).sum();
    for (index, service) in settings.services.iter().enumerate() {
        let mut measured = measure_service(service, &tallies.run[index], operations.iter().sum(), settings.duration);
        if let Some(tally) = tallies.window.get(index) {
            measured.extend(rename_for_window(&measure_service(service, tally, operations_in_window, window_length)));
        }
        if index + 1 == settings.services.len() {
            report.metrics.extend(&measured);
        }
        report.add_part(service.name, measured);
    }
    report.evidence = run.details_if_requested(|| {
        let mut evidence = json!({ "period": format_duration(period_length(settings)) });
        for (service, tally) in settings.services.iter().zip(&tallies.run) {
            evidence["service"][service.name] = tally.over_time(&operations, period_length(settings));
        }
        evidence
    });
}
