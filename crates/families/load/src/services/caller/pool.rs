//! A caller's knowledge about the replicas of one service: their loads, their response times, and which ones it may use.

use super::Attempt;
use super::outliers::Health;
use crate::services::agenda::AlarmId;
use crate::services::options::{CallOptions, LoadSignal, Service};
use quorate::prelude::*;
use std::collections::VecDeque;

/// A new sample has one part in this many of a moving average.
const SMOOTHING: i64 = 10;
/// Weights count in thousandths.
const UNIT_WEIGHT: f64 = 1_000.0;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Pool {
    pub(super) hosts: Vec<Host>,
    /// The replicas among which the balancer chooses, in ascending order. Empty only with `eject-last`.
    pub(super) usable: Vec<usize>,
    /// The replica that round robin chose last.
    pub(super) turn: usize,
    /// Stands in for the timing of a replica that has not answered yet.
    pub(super) latest_timing: Timing,
    pub(super) active_count: usize,
    /// Counts only active replicas.
    pub(super) ejected_count: usize,
    unanswered_count: u32,
    /// The failures that still count as load: when each expires, and its replica.
    penalties: VecDeque<(Nanos, usize)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Host {
    pub(super) weight: i64,
    /// Weighted round robin chooses the replica with the most credit.
    pub(super) credit: i64,
    pub(super) timing: Option<Timing>,
    unanswered_count: u32,
    reported_load: u32,
    penalty_count: u32,
    pub(super) health: Health,
    /// The next attempt to connect, while the caller skips the replica because it drains or has crashed.
    pub(super) reconnect: Option<AlarmId>,
}

/// Moving averages, in ns.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Timing {
    pub(super) response: i64,
    /// The response time divided by the attempt's position at the replica.
    pub(super) per_request: i64,
    pub(super) updated: Nanos,
}

impl Host {
    pub(super) fn load(&self, options: &CallOptions) -> u32 {
        self.penalty_count + if options.load == LoadSignal::Reports { self.reported_load } else { self.unanswered_count }
    }
}

impl Pool {
    pub(super) fn new(service: &Service, options: &CallOptions, caller: NodeId) -> Pool {
        let weight = |node| service.group_of(NodeId(node)).map_or(1.0, |group| group.weight);
        let hosts = service.nodes.clone().map(|node| Host { weight: (weight(node) * UNIT_WEIGHT) as i64, ..Host::default() });
        // Callers start their rounds at different replicas.
        let replicas = service.options.replicas;
        let mut pool = Pool { hosts: hosts.collect(), turn: ((caller.0 + replicas - 1) % replicas) as usize, ..Pool::default() };
        pool.scale(options, replicas);
        pool
    }

    pub(super) fn unanswered_count(&self) -> u32 {
        self.unanswered_count
    }

    pub(crate) fn record_report(&mut self, replica: usize, load: u32) {
        self.hosts[replica].reported_load = load;
    }

    /// Returns the replica's load with this attempt.
    pub(super) fn record_attempt(&mut self, options: &CallOptions, replica: usize) -> u32 {
        let position = self.hosts[replica].load(options) + 1;
        self.hosts[replica].unanswered_count += 1;
        self.unanswered_count += 1;
        position
    }

    /// Stops counting an attempt as unanswered.
    pub(super) fn release(&mut self, replica: usize) {
        self.hosts[replica].unanswered_count -= 1;
        self.unanswered_count -= 1;
    }

    pub(super) fn record_response(&mut self, attempt: &Attempt, now: Nanos, response_time: i64, penalty: Nanos) {
        self.release(attempt.replica);
        let host = &mut self.hosts[attempt.replica];
        let response = response_time.max(penalty as i64);
        let sample = Timing { response, per_request: response / i64::from(attempt.position), updated: now };
        let timing = host.timing.get_or_insert(sample);
        timing.response += (sample.response - timing.response) / SMOOTHING;
        timing.per_request += (sample.per_request - timing.per_request) / SMOOTHING;
        timing.updated = now;
        self.latest_timing = *timing;
        if penalty > 0 {
            host.penalty_count += 1;
            self.penalties.push_back((now + penalty, attempt.replica));
        }
    }

    pub(super) fn expire_penalties(&mut self, now: Nanos) {
        while let Some(&(expiry, replica)) = self.penalties.front()
            && expiry <= now
        {
            self.hosts[replica].penalty_count -= 1;
            self.penalties.pop_front();
        }
    }

    pub(crate) fn scale(&mut self, options: &CallOptions, replicas: u32) {
        self.active_count = replicas as usize;
        self.list_usable(options);
    }

    pub(super) fn has_connection(&self) -> bool {
        self.usable.iter().any(|replica| self.hosts[*replica].reconnect.is_none())
    }

    pub(super) fn list_usable(&mut self, options: &CallOptions) {
        self.usable = (0..self.active_count).filter(|replica| self.hosts[*replica].health.ejected_until.is_none()).collect();
        self.ejected_count = self.active_count - self.usable.len();
        let is_panicking = 100 * self.usable.len() < options.panic_threshold * self.active_count;
        // Scaling down can leave only ejected replicas.
        if is_panicking || self.usable.is_empty() && !options.eject_last {
            self.usable = (0..self.active_count).collect();
        }
        // Without any connection, attempts go out and are refused, so that the policy for retries applies.
        if self.has_connection() {
            self.usable.retain(|replica| self.hosts[*replica].reconnect.is_none());
        }
    }
}
