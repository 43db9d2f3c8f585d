//! Measures outages as clients see them: periods without a successful response, and the time from a fault to the next success.

use super::operations::population_index;
use quorate_engine::collections::ChunkMap;
use quorate_engine::fault::timeline::Periods;
use quorate_engine::meter::MeteredPeriod;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time};

/// The times of requests and successful responses, either for all operations or for only the reads or the writes.
#[derive(Clone, Debug)]
pub struct ServiceTimeline {
    /// When each operation was requested, in ascending order.
    requested: Vec<Time>,
    /// `(response time, request time)` of each successful operation, in ascending order.
    successes: Vec<(Time, Time)>,
    /// `(request time, time at which the client stopped waiting)` of each other operation, in ascending order.
    failures: Vec<(Time, Time)>,
    /// The disjoint periods in which clients were active, in ascending order.
    active_periods: Vec<(Time, Time)>,
    run_end: Time,
}

/// Fewer requests without a success may have failed by chance.
const OUTAGE_REQUESTS_MIN: usize = 3;

/// After this many requests without a success, a gap is an outage even if an earlier one was longer.
const CERTAIN_OUTAGE_REQUESTS: usize = 20;

/// A period in which clients waited and no operation succeeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Gap {
    from: Time,
    to: Time,
    /// False if the gap lasted until the end of the run.
    ended_by_success: bool,
}

impl ServiceTimeline {
    pub fn new<'a>(setup: &Setup, operations: impl Iterator<Item = &'a OperationOutcome>, run_end: Time) -> ServiceTimeline {
        // A population, or all planned operations together, are active from their first request until they have stopped waiting.
        let mut activity: ChunkMap<Option<usize>, MeteredPeriod> = ChunkMap::new();
        let mut failures = Vec::new();
        let requested = operations.filter_map(|operation| {
            let (invoked, population) = (operation.invoked()?, population_index(setup, operation.client));
            let period = activity.entry(population).or_insert_with(|| {
                let clients = population.map(|index| &setup.populations[index]).filter(|clients| clients.operations.is_none());
                MeteredPeriod::new(invoked, clients.map_or(invoked, |clients| clients.until.min(run_end)), None)
            });
            (period.from, period.until) = (period.from.min(invoked), period.until.max(operation.ended().unwrap_or(run_end)));
            if operation.status != OperationStatus::Ok {
                failures.push((invoked, operation.ended().unwrap_or(run_end)));
            }
            Some((invoked, operation.completed().filter(|_| operation.status == OperationStatus::Ok)))
        });
        let timeline = ServiceTimeline::of(requested, run_end);
        failures.sort_unstable();
        ServiceTimeline {
            failures,
            active_periods: MeteredPeriod::union(&activity.into_values().collect::<Vec<_>>()),
            ..timeline
        }
    }

    /// Builds the timeline from `(request time, time of the successful response if any)` pairs.
    fn of(operations: impl Iterator<Item = (Time, Option<Time>)>, run_end: Time) -> ServiceTimeline {
        let active_periods = vec![(Time::ZERO, run_end)];
        let capacity = operations.size_hint().1.unwrap_or(0);
        let mut service = ServiceTimeline {
            requested: Vec::with_capacity(capacity),
            successes: Vec::with_capacity(capacity),
            failures: Vec::new(),
            active_periods,
            run_end,
        };
        for (requested, response) in operations {
            service.requested.push(requested);
            if let Some(response) = response {
                service.successes.push((response, requested));
            }
        }
        service.requested.sort_unstable();
        service.successes.sort_unstable();
        service
    }

    /// The longest period in which clients waited and no operation succeeded; `None` if there were no operations.
    pub fn longest_gap(&self) -> Option<Nanos> {
        self.gaps().chain(self.stalls()).map(|gap| self.waiting_time(gap)).max()
    }

    /// The longest part of the gap in which clients were active.
    fn waiting_time(&self, gap: Gap) -> Nanos {
        self.active_periods.iter().map(|(from, until)| gap.to.min(*until).since(gap.from.max(*from))).max().unwrap_or(0)
    }

    /// If the service had worked, and an outage lasted until the end, returns its start.
    pub(crate) fn final_outage(&self) -> Option<Time> {
        let request_count = |gap: &Gap| self.requested.len() - self.requested.partition_point(|requested| *requested < gap.from);
        let is_outage = |gap: &Gap| request_count(gap) >= OUTAGE_REQUESTS_MIN && !self.successes.is_empty();
        let gap = self.stalls().pop().filter(|gap| !gap.ended_by_success).or_else(|| self.gaps().next().filter(is_outage))?;
        let length = self.waiting_time(gap);
        let is_certain = request_count(&gap) >= CERTAIN_OUTAGE_REQUESTS || Some(length) == self.longest_gap();
        (is_certain && length > 2 * self.median_latency_before(gap.from)).then_some(gap.from)
    }

    /// The longest time after `since` in which a client waited in vain, and no operation succeeded. Had its answer come, that
    /// would have been a gap. Once a later request has succeeded, the operation counts as lost, unless one of the `blockades` may
    /// be holding it back.
    pub(crate) fn longest_futile_wait(&self, since: Time, blockades: &Periods) -> Nanos {
        // The failures are in the order of their requests, so each is overtaken no sooner than the one before.
        let mut successes = self.successes.iter().peekable();
        let wait = |(from, gave_up): &(Time, Time)| {
            while successes.next_if(|(_, requested)| requested < from).is_some() {}
            let overtaken = successes.peek().map_or(Time::NEVER, |(response, _)| *response);
            let released = blockades.last_end(overtaken.min(*gave_up)).unwrap_or(Time::ZERO);
            MeteredPeriod::new(*from, overtaken.max(released).min(*gave_up), None)
        };
        let waits = Vec::from_iter(self.failures.iter().map(wait).filter(|wait| wait.until > since));
        let mut longest = 0;
        for (start, until) in MeteredPeriod::union(&waits) {
            let mut from = start.max(since);
            let later = &self.successes[self.successes.partition_point(|(response, _)| *response < from)..];
            for to in later.iter().map(|(response, _)| *response).take_while(|response| *response < until).chain([until]) {
                longest = longest.max(to.since(from));
                from = to;
            }
        }
        longest
    }

    /// Whether clients were without service at the end of the run. `faults` are in ascending order.
    pub(crate) fn ends_in_outage(&self, faults: &[Time]) -> bool {
        self.successes.is_empty() || self.final_outage().is_some() || self.recovery(faults).is_none()
    }

    /// The periods after a success in which most recent operations were stuck: those that waited in vain outnumber the successes
    /// since the first of them was requested. In ascending order.
    fn stalls(&self) -> Vec<Gap> {
        let mut ends: Vec<Time> = self.failures.iter().map(|(_, ended)| *ended).collect();
        ends.sort_unstable();
        let (mut stalls, mut oldest, mut requested_count, mut last_end) = (Vec::new(), 0, 0, Time::ZERO);
        for (index, (from, _)) in self.successes.iter().enumerate().take_while(|_| !ends.is_empty()) {
            while let Some((_, ended)) = self.failures.get(requested_count).filter(|(requested, _)| requested <= from) {
                (requested_count, last_end) = (requested_count + 1, last_end.max(*ended));
            }
            let waiting_count = requested_count - ends.partition_point(|ended| ended <= from);
            if waiting_count < OUTAGE_REQUESTS_MIN {
                continue;
            }
            oldest += self.failures[oldest..].iter().take_while(|(_, ended)| ended <= from).count();
            let success_count = index + 1 - self.successes.partition_point(|(response, _)| *response < self.failures[oldest].0);
            if waiting_count > success_count {
                let next_success = self.successes.get(index + 1).map(|(response, _)| *response);
                let is_retried = self.requested.get(self.requested.partition_point(|requested| requested <= from));
                let until = if is_retried.is_some_and(|requested| *requested <= last_end) { self.run_end } else { last_end };
                stalls.push(Gap {
                    from: *from,
                    to: next_success.map_or(until, |at| at.min(until)),
                    ended_by_success: next_success.is_some(),
                });
            }
        }
        stalls
    }

    /// The time from `since` to the first success of an operation requested after it.
    pub(crate) fn time_to_next_success(&self, since: Time) -> Option<Nanos> {
        let later = &self.successes[self.successes.partition_point(|(response, _)| *response < since)..];
        later.iter().find(|(_, requested)| *requested >= since).map(|(response, _)| response.since(since))
    }

    /// The longest time from a fault that interrupted the service to the next success. 0 if no fault interrupted it, `None` if
    /// the run ended before the service recovered. `faults` are in ascending order.
    pub fn recovery(&self, faults: &[Time]) -> Option<Nanos> {
        let Some(first_fault) = faults.first() else { return Some(0) };
        if self.final_outage().is_some() {
            return None;
        }
        let tolerated_wait = 2 * self.median_latency_before(*first_fault);
        let mut longest = 0;
        for gap in self.gaps().chain(self.stalls()).filter(|gap| gap.to.since(gap.from) > tolerated_wait) {
            let Some(start) = self.interruption_start(gap, faults) else { continue };
            if gap.to.since(start.max(gap.from)) <= tolerated_wait {
                continue;
            }
            if !gap.ended_by_success {
                return None;
            }
            longest = longest.max(gap.to.since(start));
        }
        Some(longest)
    }

    /// Attributes a gap to a fault. Returns the time from which to measure recovery, or `None` if no fault caused the gap.
    fn interruption_start(&self, gap: Gap, faults: &[Time]) -> Option<Time> {
        let next_fault_index = faults.partition_point(|fault| *fault <= gap.from);
        let previous_fault = next_fault_index.checked_sub(1).map(|last| faults[last]);
        // For the final gap, count only the time until the last request: one lost response does not prove an outage until the end
        // of the run.
        let tried_until = if gap.ended_by_success { gap.to } else { self.requested.last().copied()? };
        // The fault is a plausible cause if the delay between the fault and the gap is at most the time that clients kept trying.
        let is_recent = |fault: Time| gap.from.since(fault) <= tried_until.since(gap.from);
        match previous_fault {
            // No request sent after the fault has succeeded; any later responses were already in flight. Measure from the fault,
            // unless clients were idle for long after it.
            Some(fault) if !self.has_succeeded_since(fault, gap.from) => Some(if is_recent(fault) { fault } else { gap.from }),
            // Some faults take effect with a delay: an isolated leader can serve reads until its lease expires.
            Some(fault) if is_recent(fault) => Some(gap.from),
            _ => faults.get(next_fault_index).copied().filter(|fault| *fault < tried_until),
        }
    }

    /// Whether an operation requested after the fault succeeded by `until`.
    fn has_succeeded_since(&self, fault: Time, until: Time) -> bool {
        let first = self.successes.partition_point(|(response, _)| *response < fault);
        self.successes[first..].iter().take_while(|(response, _)| *response <= until).any(|(_, requested)| *requested >= fault)
    }

    /// The median latency of the successes before the first fault. A wait of up to twice this time is not an interruption.
    fn median_latency_before(&self, first_fault: Time) -> Nanos {
        let before = &self.successes[..self.successes.partition_point(|(response, _)| *response < first_fault)];
        let mut latencies: Vec<Nanos> = before.iter().map(|(response, requested)| response.since(*requested)).collect();
        let median_index = latencies.len().saturating_sub(1) / 2;
        if latencies.is_empty() { 0 } else { *latencies.select_nth_unstable(median_index).1 }
    }

    /// Yields all gaps in reverse order. A gap starts at the previous success if an operation that succeeded later was already
    /// pending at that time, and otherwise at the next request. Operations that never succeeded do not count as pending, because
    /// a lost message is no outage; but see [`ServiceTimeline::stalls`].
    fn gaps(&self) -> impl Iterator<Item = Gap> + '_ {
        let (mut to, mut ended_by_success, mut earliest_pending) = (self.run_end, false, Time::NEVER);
        // The index of the first request after the current response.
        let mut next = self.requested.len();
        self.successes.iter().rev().map(Some).chain([None]).filter_map(move |response| {
            let from = match response {
                Some((response, _)) if earliest_pending <= *response => *response,
                Some((response, _)) => {
                    next = self.requested[..next].iter().rposition(|requested| requested <= response).map_or(0, |last| last + 1);
                    self.requested.get(next).copied().unwrap_or(Time::NEVER)
                }
                None => *self.requested.first()?,
            };
            let gap = Gap { from: from.min(to), to, ended_by_success };
            if let Some((response, requested)) = response {
                (to, ended_by_success, earliest_pending) = (*response, true, earliest_pending.min(*requested));
            }
            Some(gap)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Operations as pairs of request and response times. 0 stands for no success.
    fn service(operations: &[(u64, u64)], ended: u64) -> ServiceTimeline {
        let operations =
            operations.iter().map(|(requested, response)| (Time(*requested), Some(Time(*response)).filter(|at| at.0 > 0)));
        ServiceTimeline::of(operations, Time(ended))
    }

    /// Generates a request every 10 ticks from 0 to 990, each answered 4 ticks later. For a request during an outage,
    /// `during_outage` maps the end of the outage to the response time.
    fn steady_load(outages: &[(u64, u64)], during_outage: fn(u64) -> u64) -> Vec<(u64, u64)> {
        let response = |requested: u64| match outages.iter().find(|(from, to)| (*from..*to).contains(&(requested + 2))) {
            Some((_, end)) => during_outage(*end),
            None => requested + 4,
        };
        (0..100).map(|index| (index * 10, response(index * 10))).collect()
    }

    #[test]
    fn recovery_starts_with_the_fault_that_interrupted_the_service() {
        let recovery = |operations: &[(u64, u64)], faults: &[u64]| {
            service(operations, 1_000).recovery(&faults.iter().copied().map(Time).collect::<Vec<_>>())
        };
        let never = (500, 2_000);
        for (outages, faults, expected) in [
            (&[][..], &[][..], Some(0)),
            (&[], &[500], Some(0)),
            (&[], &[501, 502, 503, 700], Some(0)),
            // At 203, the response to the request at 200 is in flight.
            (&[(203, 400)], &[203], Some(201)),
            // Further faults before, during and after the outage, which interrupt nothing.
            (&[(203, 400)], &[100, 203, 300, 600], Some(201)),
            // Two interruptions; the longer one counts.
            (&[(203, 400), (600, 650)], &[203, 600], Some(201)),
            (&[(203, 250), (600, 800)], &[203, 600], Some(204)),
            // The outage begins too long after the fault to be caused by it.
            (&[(600, 650)], &[203], Some(0)),
            // The service fails some time after the fault, and the interruption starts then.
            (&[(243, 400)], &[203], Some(154)),
            (&[(243, 400)], &[203, 380], Some(154)),
            (&[never], &[500], None),
            (&[(203, 400), never], &[203, 500], None),
        ] {
            assert_eq!(recovery(&steady_load(outages, |_| 0), faults), expected, "{outages:?}, {faults:?}");
        }
        // Responses to delayed requests show that the service has recovered.
        assert_eq!(recovery(&steady_load(&[(203, 400)], |end| end + 2), &[203]), Some(199));
        // A single client that sends its next request after each response.
        assert_eq!(recovery(&[(0, 2), (10, 13), (20, 90), (100, 102)], &[21]), Some(69));
        // Without requests there is no interruption.
        assert_eq!(recovery(&[(0, 2), (10, 13), (900, 902)], &[21]), Some(0));
        // The first request after the fault waits until the service recovers.
        assert_eq!(recovery(&[(0, 2), (10, 13), (30, 90)], &[21]), Some(69));
        // One lost response at the end of the workload is not an interruption, but it is one if no request since the fault
        // succeeded.
        assert_eq!(recovery(&[(0, 2), (10, 13), (30, 33), (40, 0)], &[21]), Some(0));
        assert_eq!(recovery(&[(0, 2), (10, 13), (20, 0)], &[500]), Some(0));
        assert_eq!(recovery(&[(0, 2), (10, 13), (30, 0), (40, 0)], &[21]), None);
        assert_eq!(recovery(&[], &[21]), Some(0));
    }

    /// Brute-force oracle that checks every instant. A client is waiting if its request came after the last success, or if its
    /// response is still to come.
    fn longest_gap_by_definition(operations: &[(u64, u64)], ended: u64) -> u64 {
        let is_anyone_waiting = |at: u64| {
            let responses = operations.iter().map(|(_, response)| *response);
            let last = responses.filter(|response| (1..=at).contains(response)).max().unwrap_or(0);
            let is_waiting = |requested, response| requested <= at && (response > at || requested > last || last == 0);
            operations.iter().any(|(requested, response)| is_waiting(*requested, *response))
        };
        let (mut longest, mut length) = (0, 0);
        for at in 0..ended {
            if operations.iter().any(|(_, response)| *response == at) {
                length = 0;
            }
            length = if is_anyone_waiting(at) { length + 1 } else { 0 };
            longest = longest.max(length);
        }
        longest
    }

    #[test]
    fn longest_gap_matches_its_definition() {
        let mut state = 1u64;
        let mut draw = |below: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % below
        };
        for _ in 0..20_000 {
            let mut operations = Vec::new();
            for _ in 0..=draw(5) {
                let requested = 1 + draw(12);
                operations.push((requested, if draw(3) == 0 { 0 } else { requested + draw(14 - requested) }));
            }
            let expected = longest_gap_by_definition(&operations, 14);
            assert_eq!(service(&operations, 14).longest_gap(), Some(expected), "{operations:?}");
        }
    }
}
