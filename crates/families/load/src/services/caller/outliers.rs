//! Outlier detection, as in Envoy and gRPC (gRFC A50): a caller ejects replicas that fail, each time for longer.

use super::pool::Pool;
use crate::services::Ctx;
use crate::services::agenda::Alarm;
use crate::services::messages::Event;
use crate::services::options::CallOptions;
use crate::services::replica::{Replica, own_service};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Health {
    pub(super) ejected_until: Option<Nanos>,
    /// The last ejection lasted this many times `base-ejection-time`.
    ejection_factor: u64,
    consecutive_failures: u32,
    results: Results,
}

/// The attempts that have ended since the last sweep.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
struct Results {
    count: u64,
    failure_count: u64,
}

impl Results {
    fn success_rate(self) -> f64 {
        1.0 - self.failure_count as f64 / self.count as f64
    }
}

impl Health {
    /// Returns whether the replica has failed too often in a row.
    pub(super) fn record_result(&mut self, options: &CallOptions, is_success: bool) -> bool {
        if !options.ejects() || self.ejected_until.is_some() {
            return false;
        }
        self.results.count += 1;
        self.results.failure_count += u64::from(!is_success);
        self.consecutive_failures = if is_success { 0 } else { self.consecutive_failures + 1 };
        if is_success && options.ejection_interval == 0 {
            self.ejection_factor = 0;
        }
        options.eject_after > 0 && self.consecutive_failures >= options.eject_after
    }
}

impl Pool {
    /// Returns the duration of the ejection, or `None` if the limits allow no further one.
    fn eject(&mut self, options: &CallOptions, replica: usize, now: Nanos) -> Option<Nanos> {
        let by_percent = self.active_count * options.max_ejection_percent / 100;
        let ejected_max = by_percent.max(options.always_eject_one.into());
        let health = &mut self.hosts[replica].health;
        let is_last = self.ejected_count + 1 >= self.active_count;
        if health.ejected_until.is_some() || self.ejected_count >= ejected_max || is_last && !options.eject_last {
            return None;
        }
        let base = options.base_ejection_time;
        let duration_max = options.ejection_time_max();
        health.ejection_factor += u64::from(health.ejection_factor * base < duration_max + base);
        let duration = duration_max.min(health.ejection_factor * base);
        health.ejected_until = Some(now + duration);
        health.consecutive_failures = 0;
        self.list_usable(options);
        Some(duration)
    }

    pub(crate) fn readmit(&mut self, options: &CallOptions, replica: usize) {
        self.hosts[replica].health.ejected_until = None;
        self.list_usable(options);
    }

    /// The replicas that are not ejected and have at least `volume` results, unless fewer than `minimum-hosts` have.
    fn comparable(&self, options: &CallOptions, volume: u64) -> Vec<(usize, Results)> {
        let healths = self.hosts[..self.active_count].iter().map(|host| &host.health).enumerate();
        let busy = healths.filter(|(_, health)| health.ejected_until.is_none() && health.results.count >= volume);
        let busy: Vec<(usize, Results)> = busy.map(|(replica, health)| (replica, health.results)).collect();
        if busy.len() >= options.minimum_hosts { busy } else { Vec::new() }
    }

    /// The replicas whose results since the last sweep are too bad, compared with the others or with a threshold.
    fn outliers(&self, options: &CallOptions) -> Vec<usize> {
        let mut outliers = Vec::new();
        if options.success_rate_stdev_factor > 0.0 {
            let hosts = self.comparable(options, options.success_rate_request_volume);
            let rates = || hosts.iter().map(|(_, results)| results.success_rate());
            let mean = rates().sum::<f64>() / hosts.len() as f64;
            let variance = rates().map(|rate| (rate - mean) * (rate - mean)).sum::<f64>() / hosts.len() as f64;
            let threshold = mean - options.success_rate_stdev_factor * variance.sqrt();
            outliers.extend(hosts.iter().filter(|(_, results)| results.success_rate() < threshold).map(|(replica, _)| replica));
        }
        if options.failure_percentage_threshold > 0 {
            let hosts = self.comparable(options, options.failure_percentage_request_volume);
            let fails = |results: &Results| 100 * results.failure_count >= options.failure_percentage_threshold * results.count;
            outliers.extend(hosts.iter().filter(|(_, results)| fails(results)).map(|(replica, _)| replica));
        }
        outliers
    }
}

impl Replica {
    pub(super) fn eject(&mut self, ctx: &mut Ctx<'_>, edge_index: usize, replica: usize) {
        let edge = &own_service(ctx).edges[edge_index];
        let Some(duration) = self.caller.pool(edge_index).eject(&edge.options, replica, self.agenda.now) else { return };
        ctx.fact(Event::Ejected { callee: edge.node(replica) });
        if edge.options.ejection_interval == 0 {
            self.agenda.add(duration, Alarm::Readmit { edge: edge_index, replica });
        }
    }

    pub(crate) fn start_sweeps(&mut self, ctx: &Ctx<'_>) {
        for (index, edge) in own_service(ctx).edges.iter().enumerate() {
            let may_eject =
                edge.options.eject_after > 0 || edge.options.ejects() && edge.nodes.len() >= edge.options.minimum_hosts;
            if may_eject && edge.options.ejection_interval > 0 {
                self.agenda.add(edge.options.ejection_interval, Alarm::Sweep { edge: index });
            }
        }
    }

    pub(crate) fn sweep(&mut self, ctx: &mut Ctx<'_>, edge: usize) {
        let options = &own_service(ctx).edges[edge].options;
        for replica in self.caller.pool(edge).outliers(options) {
            self.eject(ctx, edge, replica);
        }
        let pool = self.caller.pool(edge);
        for health in pool.hosts.iter_mut().map(|host| &mut host.health) {
            health.results = Results::default();
            match health.ejected_until {
                None => health.ejection_factor = health.ejection_factor.saturating_sub(1),
                Some(until) if until <= self.agenda.now => health.ejected_until = None,
                Some(_) => {}
            }
        }
        pool.list_usable(options);
        self.agenda.add(options.ejection_interval, Alarm::Sweep { edge });
    }
}
