//! Times how long each fault keeps clients from being served.

use crate::collections::CompactSort;
use crate::fault::Fault;
use crate::outcome::{OperationOutcome, OperationStatus};
use crate::time::{Nanos, Time};

/// A service works if at most one operation in so many fails.
const FAILURE_SHARE_DIVISOR: usize = 20;

/// What clients saw after a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Outage {
    pub fault: Time,
    /// The response that showed that the service works; `None` if there was none.
    pub served: Option<Time>,
    /// The time in which no client tried, between the last failure and that operation.
    pub pause: Nanos,
    /// Without `served`: the last time at which an operation failed, or the end of the run if one still waits.
    pub failed_until: Time,
    /// Whether operations went on failing after `served`, or one hung beyond it until the end.
    pub is_partly_served: bool,
    /// Whether clients asked nodes that were down or cut off before `served`. That time is part of `pause`.
    pub has_misdirected_requests: bool,
}

#[derive(Clone, Copy)]
struct Attempt {
    requested: Time,
    ended: Option<Time>,
    is_ok: bool,
}

/// What has happened before the request of an attempt.
#[derive(Clone, Copy, Default)]
struct Past {
    waited_until: Time,
    /// The total time in which no attempt waited.
    paused: Nanos,
    /// The index of the last attempt that did not succeed.
    last_failure: Option<usize>,
}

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

/// One entry for each of the `faults` that an operation has put to the test. `end` is that of the run.
pub(super) fn find<'o>(faults: &[Time], operations: impl Iterator<Item = &'o OperationOutcome>, end: Time) -> Vec<Outage> {
    if faults.is_empty() {
        return Vec::new();
    }
    let attempt = |outcome: &OperationOutcome| {
        Some(Attempt { requested: outcome.invoked()?, ended: outcome.ended(), is_ok: outcome.status == OperationStatus::Ok })
    };
    let mut attempts: Vec<Attempt> = operations.filter_map(attempt).collect();
    if !attempts.is_sorted_by_key(|attempt| attempt.requested) {
        attempts.compact_sort_by_key(|attempt| attempt.requested);
    }
    let position = |at: Time| attempts.partition_point(|attempt| attempt.requested < at);
    // An attempt that never ends may have been lost, and shows nothing after its request.
    let (mut pasts, mut past) = (Vec::with_capacity(attempts.len()), Past::default());
    for (index, attempt) in attempts.iter().enumerate() {
        past.paused += attempt.requested.since(past.waited_until);
        pasts.push(past);
        past.waited_until = past.waited_until.max(attempt.ended.unwrap_or(attempt.requested));
        past.last_failure = if attempt.is_ok { past.last_failure } else { Some(index) };
    }
    // For each attempt: the response and the request of the first success among it and the later ones.
    let mut first_successes = vec![(Time::NEVER, Time::NEVER); attempts.len() + 1];
    for (index, attempt) in attempts.iter().enumerate().rev() {
        let response = attempt.ended.filter(|_| attempt.is_ok);
        let later = first_successes[index + 1];
        first_successes[index] = response.map_or(later, |response| later.min((response, attempt.requested)));
    }
    let last_success = attempts.iter().rfind(|attempt| attempt.is_ok);
    let last_attempts = &attempts[last_success.map_or(0, |attempt| position(attempt.requested))..];
    let last_end = |is_ok: bool| last_attempts.iter().filter(|it| it.is_ok == is_ok).map(|it| it.ended.unwrap_or(end)).max();
    let (last_failure, last_response) = (last_end(false), last_end(true));
    // An operation that has waited for no longer than others took may still succeed.
    let latency_max = attempts.iter().filter_map(|attempt| Some(attempt.ended?.since(attempt.requested))).max().unwrap_or(0);
    let first_open = attempts.iter().find(|attempt| attempt.ended.is_none()).map(|attempt| attempt.requested);
    let first_open = first_open.filter(|requested| end.since(*requested) > latency_max);
    let outage = |&fault: &Time| {
        let (response, request) = first_successes[position(fault)];
        let plain = Outage {
            fault,
            served: None,
            pause: 0,
            failed_until: fault,
            is_partly_served: false,
            has_misdirected_requests: false,
        };
        if response != Time::NEVER {
            let (first, success) = (position(fault), pasts[position(request)]);
            let pause = match success.last_failure.filter(|failure| *failure >= first) {
                Some(failure) => success.paused - pasts[failure].paused,
                None => {
                    success.paused - pasts[first].paused + attempts[first].requested.since(pasts[first].waited_until.max(fault))
                }
            };
            let next_fault = faults.get(faults.partition_point(|other| *other <= fault)).copied().unwrap_or(Time::NEVER);
            let until_next = &attempts[..position(next_fault)];
            let later = until_next.get(position(response)..).unwrap_or_default();
            let has_failed = |attempt: &&Attempt| !attempt.is_ok && attempt.ended.is_some_and(|ended| ended < next_fault);
            let is_failing = later.iter().filter(has_failed).count() * FAILURE_SHARE_DIVISOR > later.len();
            let is_partly_served = is_failing || first_open.is_some_and(|requested| requested <= request);
            return Some(Outage { served: Some(response), pause, is_partly_served, ..plain });
        }
        match last_failure.filter(|failure| *failure >= fault) {
            Some(failed_until) => Some(Outage { failed_until, ..plain }),
            None => Some(Outage { served: Some(last_response.filter(|response| *response > fault)?), ..plain }),
        }
    };
    faults.iter().filter_map(outage).collect()
}

/// `operations` are those that [`find`] has not seen, because their nodes were not connected.
pub(super) fn note_misdirected<'o>(outages: &mut [Outage], operations: impl Iterator<Item = &'o OperationOutcome>) {
    if outages.is_empty() {
        return;
    }
    let failed = operations.filter(|outcome| outcome.status != OperationStatus::Ok);
    let mut requests: Vec<Time> = failed.filter_map(OperationOutcome::invoked).collect();
    requests.compact_sort();
    for outage in outages {
        let first = requests.get(requests.partition_point(|request| *request < outage.fault));
        outage.has_misdirected_requests = first.zip(outage.served).is_some_and(|(request, served)| *request < served);
    }
}
