//! The settings under which a graph recovers. Without them it may stay overloaded for good, or wait for longer than `recovery-time`.

use super::{Edge, Service, Settings};
use crate::timing::round_trip;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom};
use quorate::prelude::*;
use quorate_engine::workload::LoadModel;

/// The rest of the workers' time clears the backlog that a trigger leaves.
const UTILISATION_MAX: f64 = 0.7;

pub(crate) fn declare(rules: &mut OptionRules) {
    let waits = "required calls whose breakers, reconnections and ejections of all replicas end within recovery-time";
    rules.promise(&["recovers"], custom(waits, resumes_in_time));
    let capacity = "required services that are at most 70 % busy if all calls use all attempts, or whose full queue is served within \
        their callers' timeouts";
    rules.promise(&["recovers"], custom(capacity, has_capacity));
    // They say what the check accepts.
    rules.never_draw(&["recovery-time", "recovery-share"]);
}

fn required_edges(service: &Service) -> impl Iterator<Item = &Edge> {
    service.edges.iter().filter(|edge| !edge.options.optional)
}

fn resumes_in_time(scope: &Scope<'_>) -> bool {
    let Ok(settings) = Settings::from_job(scope.job) else { return false };
    settings.services.iter().flat_map(required_edges).all(|Edge { options, .. }| {
        let breaker = if options.breaker { options.open_duration } else { 0 };
        let ejection =
            if options.ejects() && options.eject_last { options.ejection_time_max() + options.ejection_interval } else { 0 };
        breaker.max(ejection).max(options.reconnect_every) <= settings.recovery_time
    })
}

/// The worst case of one service. Times are in ns.
#[derive(Clone, Copy)]
struct Strain {
    requests_per_ns: f64,
    is_required: bool,
    /// The shortest timeout of a caller.
    patience: f64,
}

fn has_capacity(scope: &Scope<'_>) -> bool {
    let Ok(settings) = Settings::from_job(scope.job) else { return false };
    let (services, round_trip) = (&settings.services, round_trip(scope));
    let mut strains =
        vec![Strain { requests_per_ns: 0.0, is_required: false, patience: settings.recovery_time as f64 }; services.len()];
    let rates = scope.job.setup.populations.iter().map(|clients| match &clients.load_model {
        LoadModel::Open { interval } => 1.0 / interval.distribution().mean(),
        LoadModel::Closed { think_time } => f64::from(clients.clients) / (think_time.distribution().mean() + round_trip),
        LoadModel::Listed { .. } => 0.0,
    });
    strains[0] = Strain { requests_per_ns: rates.sum(), is_required: true, ..strains[0] };
    let order = callers_first(services);
    for &index in &order {
        let caller = strains[index];
        for Edge { callee, options, .. } in &services[index].edges {
            let requests = f64::from(options.fanout) * f64::from(options.attempts) * if options.optimistic { 2.0 } else { 1.0 };
            let strain = &mut strains[*callee];
            strain.requests_per_ns += caller.requests_per_ns * options.probability * requests;
            strain.is_required |= caller.is_required && !options.optional;
            let limits = [options.timeout, options.deadline].into_iter().filter(|limit| *limit > 0);
            strain.patience = limits.fold(strain.patience, |patience, limit| patience.min(limit as f64));
        }
    }
    let mut response_times = vec![0.0; services.len()];
    order.iter().rev().all(|&index| {
        let (service, strain) = (&services[index], strains[index]);
        let waits = service.edges.iter().map(|Edge { callee, options, .. }| {
            let attempt_time = if options.timeout > 0 { options.timeout as f64 } else { response_times[*callee] + round_trip };
            f64::from(options.attempts) * attempt_time
        });
        response_times[index] = service.mean_service_time as f64 + waits.sum::<f64>();
        let options = &service.options;
        let busy_time = if options.blocking { response_times[index] } else { service.mean_service_time as f64 };
        let gap = busy_time / f64::from(options.workers);
        !strain.is_required
            || strain.requests_per_ns * gap <= UTILISATION_MAX * f64::from(options.replicas)
            || options.queue_limit as f64 * gap + busy_time <= strain.patience
    })
}

/// The indices of the services in topological order.
fn callers_first(services: &[Service]) -> Vec<usize> {
    let mut caller_counts = vec![0; services.len()];
    services.iter().flat_map(|service| &service.edges).for_each(|edge| caller_counts[edge.callee] += 1);
    let mut order: Vec<usize> = (0..services.len()).filter(|index| caller_counts[*index] == 0).collect();
    for position in 0..services.len() {
        for edge in &services[order[position]].edges {
            caller_counts[edge.callee] -= 1;
            order.extend((caller_counts[edge.callee] == 0).then_some(edge.callee));
        }
    }
    order
}
