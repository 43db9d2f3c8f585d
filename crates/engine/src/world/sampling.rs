//! Takes the samples of a monitored run. The end of an interval lowers the timeline's horizon, so the main loop needs no test of
//! its own.

use super::{NodeStatus, World};
use crate::base::id::{NodeId, OpId};
use crate::base::operation_status::OperationStatus;
use crate::base::time::{Nanos, Time};
use crate::measure::convergence::Convergence;
use crate::measure::ledger::{CLIENT_KINDS, Ledger, Observer};
use crate::measure::monitoring::{Sample, Traffic};
use crate::measure::outcome::OperationOutcome;
use crate::protocol::actor::Actor;
use std::collections::VecDeque;
use std::mem::replace;

#[derive(Clone, Default)]
pub(super) struct Sampler {
    interval: Nanos,
    finished: Vec<Sample>,
    pub(super) current: Sample,
    /// The ledger's totals at the start of the current interval.
    earlier_traffic: Vec<Traffic>,
    earlier_forced_writes: u64,
    /// The answered operations whose updates may not have reached all replicas yet, oldest first.
    spreading: VecDeque<(Time, OpId)>,
}

impl Sampler {
    #[cold]
    pub(super) fn count_fact(&mut self, kind: usize) {
        let facts = &mut self.current.facts;
        facts.resize(facts.len().max(kind + 1), 0);
        facts[kind] += 1;
    }

    #[cold]
    pub(super) fn end_operation(&mut self, now: Time, operation: OpId, outcome: &OperationOutcome) {
        match (outcome.status, outcome.invoked()) {
            (OperationStatus::Ok, Some(invoked)) => {
                self.current.latencies.record(now.since(invoked) as f64);
                self.spreading.push_back((now, operation));
            }
            (OperationStatus::Refused, _) => self.current.refused += 1,
            _ => self.current.unknown += 1,
        }
    }

    fn measure_costs(&mut self, ledger: &Ledger) {
        self.earlier_traffic.resize(ledger.kinds().len() - CLIENT_KINDS.len(), Traffic::default());
        for ((_, counts), earlier) in ledger.by_kind().zip(&mut self.earlier_traffic) {
            let (sent, bytes, lost) = (counts.sent, counts.bytes, counts.lost());
            let old = replace(earlier, Traffic { sent, bytes, lost });
            self.current.traffic.push(Traffic { sent: sent - old.sent, bytes: bytes - old.bytes, lost: lost - old.lost });
        }
        self.current.forced_writes = ledger.forced_writes - replace(&mut self.earlier_forced_writes, ledger.forced_writes);
    }

    fn end_interval(&mut self, until: Time, ledger: &Ledger, convergence: &Convergence) {
        self.measure_costs(ledger);
        while self.spreading.front().is_some_and(|(_, operation)| !convergence.is_spreading(*operation)) {
            self.spreading.pop_front();
        }
        let replication_lag = self.spreading.front().map_or(0, |(answered, _)| until.since(*answered));
        let next = Sample { from: until, until: until + self.interval, ..Sample::default() };
        self.finished.push(Sample { until, replication_lag, ..replace(&mut self.current, next) });
    }
}

impl<A: Actor, O: Observer, S> World<A, O, S> {
    /// Starts the first interval, if the run is monitored.
    pub(crate) fn start_sampling(&mut self) {
        let (Some(monitoring), Some(_)) = (&self.run.settings.monitoring, self.observer.ledger()) else { return };
        let interval = monitoring.interval;
        assert!(interval > 0, "the interval of monitoring must not be 0");
        let current = Sample { until: Time(interval), ..Sample::default() };
        self.sampler = Some(Box::new(Sampler { interval, current, ..Sampler::default() }));
        self.timeline.set_next_sample(Time(interval));
    }

    /// Calls `record` if the run is monitored.
    #[inline(always)]
    pub(super) fn sample(&mut self, record: impl FnOnce(&mut Sampler)) {
        if let Some(sampler) = &mut self.sampler {
            record(sampler);
        }
    }

    /// Ends the current interval if its end is the horizon, which the run must have reached. Returns whether it did.
    #[cold]
    #[inline(never)]
    pub(crate) fn take_due_sample(&mut self) -> bool {
        self.timeline.is_sample_next() && self.take_sample(Time::NEVER)
    }

    /// Returns all samples up to `end`.
    pub(crate) fn finish_sampling(&mut self, end: Time) -> Vec<Sample> {
        while self.take_sample(end) {}
        self.sampler.take().map_or_else(Vec::new, |sampler| sampler.finished)
    }

    /// Ends the current interval, at `end` at the latest. Returns false if no interval begins before `end`.
    #[inline(never)]
    fn take_sample(&mut self, end: Time) -> bool {
        let sampler = self.sampler.as_mut().filter(|sampler| sampler.current.from < end);
        let (Some(sampler), Some(ledger)) = (sampler, self.observer.ledger()) else { return false };
        let sample = &mut sampler.current;
        sample.observed = self.observations.take_interval();
        sample.open_operations = self.open_operation_count;
        sample.running_nodes = self.nodes.iter().filter(|node| node.status == NodeStatus::Up).count() as u32;
        sample.inbox_len_max = (0..self.run.nodes).map(|node| self.hosts.inbox_len(NodeId(node))).max().unwrap_or(0);
        let until = sample.until.min(end);
        sampler.end_interval(until, ledger, &self.convergence);
        self.timeline.set_next_sample(sampler.current.until);
        true
    }
}
