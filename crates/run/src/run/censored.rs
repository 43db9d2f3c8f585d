//! Finds the metrics of a run whose listed values leave out waits that never ended.

use super::RunReport;
use super::event_measures::EventMeasures;
use super::measure::{accesses, coverage, fault_times};
use super::ranking::{OperationTimes, are_all_answered};
use super::reruns::has_busy_clients;
use super::service::ServiceTimeline;
use super::window::WindowedRun;
use quorate_engine::OpId;
use quorate_engine::collections::ChunkMap;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::setup::Setup;
use quorate_engine::time::{Time, seconds};
use quorate_engine::workload::Access;
use quorate_harness::metric_info::Nature;
use quorate_scenario::expect::{Censoring, RunResults, Statistic, Term};
use quorate_scenario::metrics::headlines::FAILOVER_TIME;
use quorate_scenario::metrics::{EXTREME_LATENCIES, Trait, Unit, for_protocol};
use quorate_scenario::omissions::{Limit, Omission};
use quorate_scenario::statistics::LatencyScope;
use std::sync::Arc;

/// No list of declared metrics has this one, because it comes from the samples of a monitored run.
const SAMPLED_LATENCY: &str = "op.latency_p90";

impl RunReport<'_> {
    /// Covers every latency, and all else that the plan bounds or derives. `setup` is that of this run.
    pub(super) fn find_censored(&self, setup: &Setup, events: &EventMeasures<'_>) -> Vec<(Arc<str>, Censoring)> {
        let mut found = ChunkMap::from_iter(self.censored_latencies(setup, events));
        let bounded = self.plan.expectations.iter().flat_map(|expectation| expectation.claim.inputs());
        let derived_metrics = &self.plan.derived_metrics;
        for metric in bounded.chain(derived_metrics.iter().flat_map(|derived| derived.formula.inputs())) {
            if let Some(censoring) = self.censoring_by_marks(setup, &metric.name, metric.unit) {
                found.entry(metric.name).or_insert(censoring);
            }
        }
        for derived in derived_metrics.iter().filter(|derived| self.metric(&derived.metric.name).is_some()) {
            let of_inputs = derived.formula.inputs().into_iter().filter_map(|input| found.get(&input.name).copied());
            let Some(gravest) = of_inputs.max_by_key(|censoring| censoring.unanswered_count) else { continue };
            let evaluate = |side: fn(&Censoring) -> f64| {
                let mut value_of = |term: &Term| {
                    let Term::Metric(input) = term else { return None };
                    let missing = (input.unit == Unit::Seconds).then_some(f64::INFINITY);
                    found.get(&input.name).map(side).or(self.metric(&input.name)).or(missing)
                };
                derived.formula.evaluate_with_infinity(&mut value_of).unwrap_or(f64::NAN)
            };
            let censoring = Censoring { certain: evaluate(|it| it.certain), possible: evaluate(|it| it.possible), ..gravest };
            found.insert(derived.metric.name.clone(), censoring);
        }
        let differs = |(name, censoring): &(Arc<str>, Censoring)| {
            self.metric(name).is_some_and(|listed| listed != censoring.certain || listed != censoring.possible)
        };
        found.into_iter().filter(differs).collect()
    }

    /// The value of a headline measure, unless a wait that was cut off could have raised it.
    pub(crate) fn settled_value(&self, headline: &'static str) -> Option<f64> {
        let unit = Unit::of_metric(for_protocol(self.plan.protocol.0).find(|metric| metric.name == headline)?);
        let censoring = self.censoring_by_marks(&self.plan.setup(self.seed), headline, unit);
        self.metric(headline).filter(|_| censoring.is_none_or(|censoring| censoring.possible == censoring.certain))
    }

    /// The times of the operations in a scope, or only of those with this access.
    pub(super) fn operation_times(&self, window: Option<&WindowedRun<'_>>, access: Option<Access>) -> OperationTimes {
        let outcome = window.map_or(self.whole(), |window| window.outcome);
        let operations = (0..).map(OpId).zip(&outcome.operations).zip(accesses(self.plan, outcome));
        let of_access = operations.filter(|(_, own)| access.is_none_or(|access| access == *own)).map(|(operation, _)| operation);
        let in_scope = of_access.filter(|(_, operation)| window.is_none_or(|window| window.has_requested(operation)));
        OperationTimes::of(outcome, in_scope.map(|(id, _)| id))
    }

    fn censored_latencies(&self, setup: &Setup, events: &EventMeasures<'_>) -> Vec<(Arc<str>, Censoring)> {
        if are_all_answered(&self.outcome) {
            return Vec::new();
        }
        let window = WindowedRun::new(self.plan, setup, &self.outcome);
        let mut found = events.censored_operations(self.outcomes());
        let declared = for_protocol(self.plan.protocol.0).filter(|metric| metric.nature == Nature::Latency);
        let latencies = Vec::from_iter(declared.map(|metric| metric.name).chain(EXTREME_LATENCIES).chain([SAMPLED_LATENCY]));
        let mut times_by_scope = ChunkMap::new();
        let metrics = self.metrics.iter().map(|(name, value)| (*name, *value));
        let slices = self.slices.iter().take(self.plan.slices.len()).map(|(name, value)| (&**name, *value));
        for (name, listed) in metrics.chain(slices).filter_map(|(name, value)| Some((name, value?))) {
            if !latencies.contains(&name.split_once('(').map_or(name, |(metric, _)| metric)) {
                continue;
            }
            let is_in_window = LatencyScope::of_metric(name) == LatencyScope::Window;
            let access = access_of(name);
            let times = times_by_scope
                .entry((is_in_window, access.map(|access| access as u8)))
                .or_insert_with(|| self.operation_times(is_in_window.then_some(&window), access));
            let is_common = Trait::OperationLatency.is_of(name) || name.starts_with("window.");
            let censoring =
                if is_common { times.statistic(statistic_of(name)) } else { times.doubt_about(listed, statistic_of(name)) };
            found.extend(censoring.map(|censoring| (Arc::from(name), censoring)));
        }
        found
    }

    fn censoring_by_marks(&self, setup: &Setup, name: &str, unit: Unit) -> Option<Censoring> {
        let listed = self.metric(name)?;
        let possible = self.marks_of(name).into_iter().filter_map(|mark| match (mark, statistic_of(name)) {
            (Omission::Limit(Limit::LowerBound), _) => Some(f64::INFINITY),
            (Omission::Limit(Limit::ClientsPaused), _) if name == FAILOVER_TIME => {
                let outage = self.whole().headlines.as_ref()?.outage?;
                (outage.length_max > outage.length).then(|| seconds(outage.length_max))
            }
            (Omission::UnfinishedWaits { count, total, .. }, Statistic::Quantile(quantile))
                if quantile.rank(total) + count <= total =>
            {
                None
            }
            (Omission::UnfinishedWaits { oldest, .. }, _) if unit == Unit::Seconds => oldest.map(seconds),
            _ => None,
        });
        let possible = possible.chain(self.possible_gap(setup, name)).chain(self.possible_coverage(name)).reduce(f64::max)?;
        Some(Censoring::open(listed, possible.max(listed)))
    }

    /// If clients send until the duration, their last updates are always on their way then.
    fn possible_coverage(&self, metric: &str) -> Option<f64> {
        let at_rest = self.at_rest.as_ref().filter(|_| metric == "convergence.coverage" && has_busy_clients(self.plan))?;
        coverage(&at_rest.convergence)
    }

    /// For a metric of outages, what the waits that never ended could make of it.
    fn possible_gap(&self, setup: &Setup, metric: &str) -> Option<f64> {
        let (access, needs_fault) = match metric {
            "leader.longest_gap" | "leader.total_gap" => {
                return self.whole().leaderless.recovery.is_none().then_some(f64::INFINITY);
            }
            "availability.longest_gap" => (None, false),
            "reads.longest_gap" => (Some(Access::Read), false),
            "writes.longest_gap" => (Some(Access::Write), false),
            "availability.recovery" => (None, true),
            "reads.recovery" => (Some(Access::Read), true),
            "writes.recovery" | FAILOVER_TIME => (Some(Access::Write), true),
            _ => return None,
        };
        let faults = fault_times(self.whole());
        // A recovery begins no sooner than the first fault.
        let since = if needs_fault { *faults.first()? } else { Time::ZERO };
        let operations = self.whole().operations.iter().zip(accesses(self.plan, self.whole()));
        let operations = operations.filter(|(_, own)| access.is_none_or(|access| access == *own)).map(|(operation, _)| operation);
        let service = ServiceTimeline::new(setup, operations, self.whole().end());
        let blockades = self.whole().faults().periods(&[Impairment::Partitioned, Impairment::Paused]);
        // A recovery has no value if its outage is final.
        let is_open = !needs_fault && service.ends_in_outage(&faults);
        Some(if is_open { f64::INFINITY } else { seconds(service.longest_futile_wait(since, &blockades)) })
    }
}

/// The statistic that a metric's name ends with, as in `op.latency_p99`. Any other name stands for a mean.
fn statistic_of(metric: &str) -> Statistic {
    let without_part = metric.split_once('(').map_or(metric, |(name, _)| name);
    without_part.rsplit('_').next().and_then(Statistic::from_name).unwrap_or(Statistic::Mean)
}

/// The operations that a metric such as `quorum.read_latency` is about.
fn access_of(metric: &str) -> Option<Access> {
    let accesses = [(".read_", Access::Read), (".write_", Access::Write)];
    accesses.into_iter().find(|(word, _)| metric.contains(word)).map(|(_, access)| access)
}
