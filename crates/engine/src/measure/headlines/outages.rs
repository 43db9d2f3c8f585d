//! Finds the longest time after the first fault in which updates went unserved.

use crate::base::collections::CompactSort;
use crate::base::operation_status::OperationStatus;
use crate::base::time::{Nanos, Time};
use crate::config::fault::Fault;
use crate::measure::outcome::OperationOutcome;

/// Fewer updates in a row may fail by chance. More than the second number do not, even if a longer row did before.
const FAILURES_BY_CHANCE: std::ops::Range<usize> = 3..20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Outage {
    pub from: Time,
    /// The longest time without service. If the outage is final, that may be the time of an earlier one.
    pub length: Nanos,
    /// Whether it lasted until the end of the run.
    pub is_final: bool,
    /// Whether the pauses of the clients decide the length, rather than the protocol.
    pub is_coarse: bool,
    /// The longest that an outage may have lasted. It exceeds `length` if nobody asked for most of that time.
    pub length_max: Nanos,
}

#[derive(Clone, Copy)]
struct Attempt {
    requested: Time,
    /// [`Time::NEVER`] while it is open.
    ended: Time,
    is_ok: bool,
    /// Whether a node served it without waiting for any message.
    is_local: bool,
    is_at_connected_node: bool,
}

/// The updates of a run, by their requests, without those that failed before the first fault.
pub(super) struct Attempts(Vec<Attempt>);

/// Crashes and pauses are left out, because each is also a change of a node's status.
pub(super) fn may_interrupt(fault: &Fault) -> bool {
    use Fault::*;
    match fault {
        Slow(_, permille) | SlowDisk(_, permille) => *permille != Fault::NORMAL_SPEED_PERMILLE,
        Partition(..) | Degrade(..) | Leave(_) | FullDisk(_) | Corrupt(..) | Wipe(_) | ClockJump(..) | Drift(..)
        | Byzantine(..) => true,
        Crash(..) | Pause(_) | Heal(_) | Mend(_) | Restart(_) | Resume(_) | Join(_) | RoomOnDisk(_) | UsualDrift(_)
        | Honest(_) => false,
    }
}

impl Attempts {
    /// Each operation comes with whether its node was connected.
    pub(super) fn new<'o>(operations: impl Iterator<Item = (&'o OperationOutcome, bool)>, first_fault: Time) -> Attempts {
        let attempt = |(outcome, is_at_connected_node): (&OperationOutcome, bool)| {
            let (is_ok, ended) = (outcome.status == OperationStatus::Ok, outcome.ended().unwrap_or(Time::NEVER));
            let is_local = outcome.delays == 0 && outcome.retries() == 0;
            let attempt = Attempt { requested: outcome.invoked()?, ended, is_ok, is_local, is_at_connected_node };
            (is_ok || ended >= first_fault).then_some(attempt)
        };
        let mut attempts: Vec<Attempt> = operations.filter_map(attempt).collect();
        if !attempts.is_sorted_by_key(|attempt| attempt.requested) {
            attempts.compact_sort_by_key(|attempt| attempt.requested);
        }
        Attempts(attempts)
    }

    pub(super) fn has_request(&self, from: Time, until: Time) -> bool {
        let first = self.0.get(self.0.partition_point(|attempt| attempt.requested < from));
        first.is_some_and(|attempt| attempt.requested < until)
    }

    /// `None` if nothing shows how the service worked after the first of the `faults`. `end` is that of the run.
    pub(super) fn longest_outage(&self, faults: &[Time], repairs: &[Time], end: Time) -> Option<Outage> {
        let mut successes = Vec::from_iter(self.0.iter().filter(|attempt| attempt.is_ok));
        if !successes.is_sorted_by_key(|success| success.ended) {
            successes.compact_sort_by_key(|success| success.ended);
        }
        let mut longest: Option<Outage> = None;
        // An update tells nothing about the service once a later one has succeeded.
        let (mut unserved, mut last_success, mut last_served) = (&self.0[..], faults[0], None);
        for success in successes {
            if success.ended >= faults[0] {
                let count = unserved.iter().take_while(|attempt| attempt.requested < success.requested).count();
                let outage = outage_before(success, &unserved[..count], last_success, [faults, repairs]);
                let length_max = longest.map_or(0, |longest| longest.length_max).max(outage.length_max);
                let longer = longest.filter(|longest| longest.length >= outage.length).unwrap_or(outage);
                longest = Some(Outage { length_max, is_coarse: length_max > longer.length, ..longer });
                last_success = success.ended;
            }
            unserved = &unserved[unserved.iter().take_while(|attempt| attempt.requested <= success.requested).count()..];
            last_served = last_served.max(Some(success.requested));
        }
        let untested_fault = faults.iter().copied().find(|fault| Some(*fault) > last_served);
        if !self.has_ended_unserved(unserved, untested_fault, [last_success, end]) {
            return longest;
        }
        let from = unserved[0].requested.max(last_success);
        let tried = unserved.iter().map(|attempt| attempt.ended.min(end).since(from));
        let length = tried.chain(longest.map(|longest| longest.length)).max()?;
        // A repair may have brought the service back while nobody asked.
        let is_untested = |repair: &Time| unserved.iter().all(|attempt| attempt.requested < *repair && attempt.ended < end);
        Some(Outage { from, length, length_max: length, is_final: true, is_coarse: repairs.last().is_some_and(is_untested) })
    }

    /// `unserved` are the updates after the last successful one, and `fault` is the first after its request.
    fn has_ended_unserved(&self, unserved: &[Attempt], fault: Option<Time>, [last_success, end]: [Time; 2]) -> bool {
        let earlier = &self.0[..self.0.len() - unserved.len()];
        let latencies = earlier.iter().filter(|attempt| attempt.is_ok).map(|success| success.ended.since(success.requested));
        let latency_max = latencies.max().unwrap_or(0);
        let hangs = |attempt: &Attempt| attempt.ended == Time::NEVER && end.since(attempt.requested) > latency_max;
        let is_telling = |attempt: &Attempt| hangs(attempt) || fault.is_some_and(|fault| attempt.ended >= fault);
        let mut unserved = unserved.iter().filter(|attempt| attempt.ended >= last_success);
        let lost_count = unserved.clone().filter(|attempt| attempt.ended != Time::NEVER || hangs(attempt)).count();
        let earlier_count = earlier.split(|attempt| attempt.is_ok).map(<[Attempt]>::len).max().unwrap_or(0);
        lost_count >= (earlier_count + 1).clamp(FAILURES_BY_CHANCE.start, FAILURES_BY_CHANCE.end)
            || unserved.any(|attempt| attempt.is_at_connected_node && is_telling(attempt))
    }
}

/// The outage that ends with `success`, and begins no earlier than `start`. `unserved` are the updates requested before it.
fn outage_before(success: &Attempt, unserved: &[Attempt], start: Time, changes: [&[Time]; 2]) -> Outage {
    let is_in_gap = |times: &[Time]| times.partition_point(|at| *at < start) < times.partition_point(|at| *at <= success.ended);
    // Nodes that answer by themselves have no outage while one is down, unless the clients ask only that one.
    let is_service_up = || {
        success.is_local && unserved.iter().all(|attempt| !attempt.is_at_connected_node) && !changes.into_iter().all(is_in_gap)
    };
    let unserved = if unserved.is_empty() || is_service_up() { &[] } else { unserved };
    let from = unserved.first().unwrap_or(success).requested.max(start);
    let (mut waited_until, mut longest_pause) = (from, from..from);
    for attempt in unserved.iter().chain([success]) {
        if attempt.requested.since(waited_until) > longest_pause.end.since(longest_pause.start) {
            longest_pause = waited_until..attempt.requested;
        }
        waited_until = waited_until.max(attempt.ended);
    }
    let length_max = success.ended.since(from);
    let is_coarse = longest_pause.end.since(longest_pause.start) > length_max / 2;
    // The service may have been back in so long a pause, which then divides the outage.
    let (before, after) = (longest_pause.start.since(from), success.ended.since(longest_pause.end));
    let (from, length) = match is_coarse {
        false => (from, length_max),
        true if before >= after => (from, before),
        true => (longest_pause.end, after),
    };
    Outage { from, length, length_max, is_final: false, is_coarse }
}
