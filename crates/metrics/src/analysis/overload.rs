//! Decides whether a run is overloaded: whether work arrives faster than it is served when the measurement window ends.
//!
//! Failed operations alone prove nothing, because a fault or a lossy link fails them too. Overload shows as delays that keep
//! growing or, where a limit stops that growth, as work that is turned away.

use super::window::{WindowedRun, busiest_queue};
use quorate_engine::meter::{MeteredLoad, QueueLoad};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::{Nanos, Time};
use quorate_engine::workload::LoadModel;

/// Fewer requests show no trend.
const REQUESTS_MIN: usize = 20;
/// A trend is sought over this many slices of equal length, each of which has [`BUCKETS`] buckets.
const SLICES: usize = 4;
const BUCKETS: usize = 5;
/// Two responses in each slice rise by chance in 1 of 2,520 runs.
const BURST_RESPONSES_MIN: usize = 2 * SLICES;
/// From this utilisation on, a host or link has no capacity to spare.
const SATURATION: f64 = 0.98;
/// The same in a window so short that the wait for the first request counts.
const SHORT_SATURATION: f64 = 0.9;
/// A backlog is at least this share of the requests.
const BACKLOG_SHARE_MIN: f64 = 1.0 / 3.0;

/// The observation that shows a run to be overloaded.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum OverloadSign {
    /// The wait at hosts grew from the first value to the second.
    HostWaits(Nanos, Nanos),
    SignatureWaits(Nanos, Nanos),
    LinkWaits(Nanos, Nanos),
    /// The wait in the protocol's own queues grew.
    ServiceWaits(Nanos, Nanos),
    /// The time until a response grew, counting responses that came after the client's timeout.
    ResponseTimes(Nanos, Nanos),
    /// A full queue was offered this multiple of the work that it can serve.
    FullQueue(f64),
    /// This share of the last requests was refused while a host or link was saturated.
    Refusals(f64),
    /// This share of the last requests failed, and hosts crashed on full inboxes.
    Crashes(f64),
    /// This share of the requests still waited behind a saturated host or link when the run ended.
    Backlog(f64),
}

/// Examines the longest period of the window.
pub(super) fn find_overload(run: &WindowedRun<'_>) -> Option<OverloadSign> {
    let &(from, until) = run.periods.iter().max_by_key(|(from, until)| until.since(*from))?;
    let period = Stretch { run, from, until };
    if period.requests().count() < REQUESTS_MIN {
        return None;
    }
    let operations = &run.outcome.operations;
    let responses = operations.iter().filter_map(|operation| operation.invoked().zip(operation.completed()));
    let late_responses = run.outcome.late_responses.iter().filter_map(|(id, at)| Some((operations[id.index()].invoked()?, *at)));
    let response_times = responses.chain(late_responses).map(|(requested, answered)| (answered, answered.since(requested)));
    let ([links, signatures, hosts], services) = (run.loads(), &run.outcome.protocol_load);
    // Clients that wait for each answer build no backlog. If their answers slow down without a queue, they contend for locks or keys.
    let has_queue = period.bottleneck().is_some_and(|(queue, _)| queue.busy > 0);
    let response_times = response_times.filter(|_| has_queue || !period.is_closed_loop());
    // The shorter stretches find an overload that begins late.
    let growth_sign = [1, 2, 4].into_iter().find_map(|divisor| {
        let stretch = period.last_part(divisor);
        let growth_min = stretch.chance_share()? * stretch.length() as f64;
        let growth_of = |load: &MeteredLoad, sign: fn(Nanos, Nanos) -> OverloadSign| {
            stretch.growth(load.longest_waits.iter().copied(), growth_min, sign)
        };
        growth_of(hosts, OverloadSign::HostWaits)
            .or_else(|| growth_of(signatures, OverloadSign::SignatureWaits))
            .or_else(|| growth_of(links, OverloadSign::LinkWaits))
            .or_else(|| growth_of(services, OverloadSign::ServiceWaits))
            .or_else(|| stretch.growth(response_times.clone(), growth_min, OverloadSign::ResponseTimes))
    });
    let full_queue_sign =
        || [hosts, links, services].into_iter().flat_map(|load| &load.queues).find_map(|queue| period.full_queue(queue));
    let limit_sign = || full_queue_sign().or_else(|| period.refusals()).or_else(|| period.crashes());
    growth_sign.or_else(limit_sign).or_else(|| period.burst()).or_else(|| period.backlog())
}

/// The excess of load that chance explains among this many arrivals, as a share of them. The backlog of a queue that is loaded
/// exactly to capacity is a random walk, which strays by about the square root of its steps.
fn chance_share(arrivals: f64) -> f64 {
    2.0 / libm::sqrt(arrivals)
}

/// A part of the window.
#[derive(Clone, Copy)]
struct Stretch<'w> {
    run: &'w WindowedRun<'w>,
    from: Time,
    until: Time,
}

impl<'w> Stretch<'w> {
    fn length(self) -> Nanos {
        self.until.since(self.from)
    }

    fn is_closed_loop(self) -> bool {
        let populations = &self.run.setup.populations;
        !populations.is_empty() && populations.iter().all(|clients| matches!(clients.load_model, LoadModel::Closed { .. }))
    }

    fn last_part(self, divisor: u64) -> Stretch<'w> {
        Stretch { from: Time(self.until.0 - self.length() / divisor), ..self }
    }

    fn requests(self) -> impl Iterator<Item = &'w OperationOutcome> {
        let is_within = move |at: Time| self.from <= at && at <= self.until;
        self.run.outcome.operations.iter().filter(move |operation| operation.invoked().is_some_and(is_within))
    }

    /// The busiest queue of a host, a link or the protocol, with its utilisation.
    fn bottleneck(self) -> Option<(&'w QueueLoad, f64)> {
        let services = &self.run.outcome.protocol_load;
        let service = busiest_queue(services).zip(self.run.utilisation(services));
        self.run.bottleneck().into_iter().chain(service).max_by_key(|(queue, _)| queue.busy)
    }

    /// See [`chance_share`]. `None` if there are too few requests.
    fn chance_share(self) -> Option<f64> {
        let requests = Some(self.requests().count()).filter(|count| *count >= REQUESTS_MIN)? as f64;
        // If many hosts share the requests, each of their queues is a shorter random walk.
        let jobs = self.bottleneck().filter(|(_, utilisation)| *utilisation >= 0.5).zip(self.run.length());
        let jobs = jobs.map(|((queue, _), window)| queue.served as f64 * self.length() as f64 / window as f64);
        Some(chance_share(jobs.map_or(requests, |jobs| jobs.min(requests))))
    }

    /// Finds delays that rise from each slice to the next, by `growth_min` in all, and have not fallen back at the end. A sample
    /// is an instant and a delay. A bucket counts with its longest delay, so that fast reads do not hide slow writes, and a slice
    /// with its median bucket, so that the burst after an outage does not count.
    fn growth(
        self,
        samples: impl Iterator<Item = (Time, Nanos)>,
        growth_min: f64,
        sign: fn(Nanos, Nanos) -> OverloadSign,
    ) -> Option<OverloadSign> {
        let mut buckets = [None; SLICES * BUCKETS];
        let bucket_length = self.length().div_ceil(buckets.len() as u64);
        for (at, delay) in samples.filter(|(at, _)| self.from <= *at && *at < self.until) {
            let longest = &mut buckets[(at.since(self.from) / bucket_length) as usize];
            *longest = Some(delay).max(*longest);
        }
        let median = |slice: &[Option<Nanos>]| {
            let mut delays: Vec<Nanos> = slice.iter().copied().flatten().collect();
            delays.sort_unstable();
            delays.get(delays.len().checked_sub(1)? / 2).copied()
        };
        let levels: Vec<Nanos> = buckets.chunks(BUCKETS).map(median).collect::<Option<_>>()?;
        let (first, last) = (levels[0], buckets.into_iter().flatten().next_back()?);
        let rise = |from: Nanos, to: Nanos| to.saturating_sub(from) as f64;
        let step_min = growth_min / (SLICES - 1) as f64 / 2.0;
        let is_steady = levels.windows(2).all(|pair| rise(pair[0], pair[1]) >= step_min);
        (is_steady && rise(first, levels[SLICES - 1]) >= growth_min && last >= levels[SLICES - 2]).then(|| sign(first, last))
    }

    /// Finds a backlog that grows so fast that too few responses fall into the window to show a trend. The trend then shows in
    /// the order of the requests, as far as they are answered before the run ends. An outage has the opposite trend, because its
    /// first requests wait longest.
    fn burst(self) -> Option<OverloadSign> {
        if self.is_closed_loop() {
            return None;
        }
        let operations = &self.run.outcome.operations;
        let served = operations.iter().filter(|operation| operation.status == OperationStatus::Ok);
        let responses = served.filter_map(|operation| operation.invoked().zip(operation.completed()));
        let late_responses = self.run.outcome.late_responses.iter();
        let late_responses = late_responses.filter_map(|(id, at)| Some((operations[id.index()].invoked()?, *at)));
        let responses = responses.chain(late_responses).filter(|(requested, _)| (self.from..=self.until).contains(requested));
        let timely_count = responses.clone().filter(|(_, answered)| *answered <= self.until).count();
        if self.length() == 0 || 2 * timely_count >= self.requests().count() {
            return None;
        }
        let mut responses: Vec<(Time, Time)> = responses.collect();
        responses.sort_unstable();
        if responses.len() < BURST_RESPONSES_MIN || responses.len() == timely_count {
            return None;
        }
        // As in `growth`, a bucket counts with its longest delay. Here the buckets have equal numbers of responses.
        let bucket_count = SLICES * BUCKETS.min(responses.len() / SLICES);
        let longest = |bucket: usize| {
            let [start, end] = [bucket, bucket + 1].map(|bucket| bucket * responses.len() / bucket_count);
            responses[start..end].iter().map(|(requested, answered)| answered.since(*requested)).max().unwrap_or(0)
        };
        let mut buckets: Vec<Nanos> = (0..bucket_count).map(longest).collect();
        let width = bucket_count / SLICES;
        buckets.chunks_mut(width).for_each(<[Nanos]>::sort_unstable);
        let median = |slice: usize| buckets[slice * width + (width - 1) / 2];
        // Random latencies may exceed the window by far, so a slice must also exceed the longest delay of the slice before.
        let is_steady = (1..SLICES).all(|slice| median(slice) > buckets[slice * width - 1]);
        let growth_min = chance_share(responses.len() as f64) * self.length() as f64;
        (is_steady && median(SLICES - 1).saturating_sub(median(0)) as f64 >= growth_min)
            .then(|| OverloadSign::ResponseTimes(median(0), buckets[bucket_count - 1]))
    }

    /// Finds the same backlog if the run ends with the window, and so has no later responses.
    fn backlog(self) -> Option<OverloadSign> {
        let share =
            self.significant_share(|operation| operation.ended().is_none()).filter(|share| *share >= BACKLOG_SHARE_MIN)?;
        self.bottleneck().filter(|(_, utilisation)| *utilisation >= SHORT_SATURATION && !self.is_closed_loop())?;
        let last = self.last_part(4);
        let ended_count = self.requests().filter(|operation| operation.ended() >= Some(last.from)).count();
        (last.requests().count() > ended_count).then_some(OverloadSign::Backlog(share))
    }

    /// Finds a queue that drops work until the end, and could not have served it with any length. A short queue also drops work
    /// below its capacity.
    fn full_queue(self, queue: &QueueLoad) -> Option<OverloadSign> {
        let (first_drop, last_drop) = (queue.first_drop?, queue.last_drop?);
        if first_drop.at > self.last_part(4).from || last_drop < self.last_part(20).from {
            return None;
        }
        let periods = self.run.periods.iter();
        let length: Nanos = periods.map(|(from, until)| until.since(first_drop.at.max(*from))).sum();
        let served = Some(queue.served - first_drop.served).filter(|served| *served > 0)? as f64;
        let arrivals = served + queue.dropped as f64;
        let demand = queue.busy.saturating_sub(first_drop.busy) as f64 / length as f64 * arrivals / served;
        // The estimate errs with the arrivals and with the service times.
        (demand > 1.0 + 1.5 * chance_share(served)).then_some(OverloadSign::FullQueue(demand))
    }

    /// Finds a protocol that keeps its queue short by refusing requests. A closed loop saturates a host without being too much.
    fn refusals(self) -> Option<OverloadSign> {
        let is_open_loop =
            self.run.setup.populations.iter().any(|clients| !matches!(clients.load_model, LoadModel::Closed { .. }));
        self.bottleneck().filter(|(_, utilisation)| is_open_loop && *utilisation >= SATURATION)?;
        let is_refused =
            |operation: &OperationOutcome| operation.status == OperationStatus::Refused || operation.ended_by_refusal();
        let lasts = self.last_part(20).requests().any(is_refused);
        self.last_part(4).significant_share(is_refused).filter(|_| lasts).map(OverloadSign::Refusals)
    }

    fn crashes(self) -> Option<OverloadSign> {
        let has_failed = |operation: &OperationOutcome| operation.status != OperationStatus::Ok;
        (self.run.outcome.overflows > 0).then(|| self.last_part(4).significant_share(has_failed))?.map(OverloadSign::Crashes)
    }

    /// The share of the requests that satisfy the condition, if it exceeds [`chance_share`].
    fn significant_share(self, condition: impl Fn(&OperationOutcome) -> bool) -> Option<f64> {
        let requests = self.requests().count() as f64;
        Some(self.requests().filter(|operation| condition(operation)).count() as f64 / requests)
            .filter(|share| *share > chance_share(requests))
    }
}
