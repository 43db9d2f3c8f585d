//! The assumptions about networks, disks and clocks that the promises of several protocols share. Times are in ns.

use quorate::assumptions::planned_drift_ppb_max;
use quorate::options::conditions::{Condition, Scope, custom};
use quorate_engine::fault::Fault;
use quorate_engine::topology::Topology;

/// A protocol that retries needs only most of its attempts to finish in time.
const USUAL_QUANTILE: f64 = 0.9;
/// On an ordered link, a late message delays all that follow.
const USUAL_QUANTILE_IF_ORDERED: f64 = 0.999;

/// The time of so many round trips and forced writes, if each step takes as long as it usually may and no fault delays it.
pub fn usual_time(scope: &Scope<'_>, round_trips: u32, forced_writes: u32) -> f64 {
    let setup = scope.job.setup;
    let is_ordered = setup.network.links.iter().any(|link| setup.keeps_order(link));
    time_at(scope, if is_ordered { USUAL_QUANTILE_IF_ORDERED } else { USUAL_QUANTILE }, round_trips, forced_writes)
}

/// Like [`usual_time`], if each step takes as long as it can. Infinite if a distribution has no bound.
pub fn longest_time(scope: &Scope<'_>, round_trips: u32, forced_writes: u32) -> f64 {
    // A connection may have to be opened, or wait for any number of timeouts.
    if scope.job.setup.network.has_tcp() {
        return f64::INFINITY;
    }
    time_at(scope, 1.0, round_trips, forced_writes)
}

/// Measures on the fastest clock, whose timers fire first.
fn time_at(scope: &Scope<'_>, quantile: f64, round_trips: u32, forced_writes: u32) -> f64 {
    let setup = scope.job.setup;
    let link_delays = setup.network.links.iter().map(|link| {
        let reordering = link.reordering.as_ref().filter(|reordering| reordering.probability.to_f64() > 1.0 - quantile);
        link.latency.quantile(quantile) + reordering.map_or(0.0, |reordering| reordering.extra.distribution().quantile(quantile))
    });
    let hops = if setup.network.topology == Topology::Mesh { 1 } else { setup.nodes.max(2) - 1 };
    let services = setup.hosts.iter().filter_map(|hosts| Some(hosts.service.as_ref()?.distribution().quantile(quantile)));
    let kind_delays = setup.settings.delays_by_kind.values().map(|delay| delay.distribution().quantile(quantile));
    let link_delay = link_delays.fold(0.0, f64::max) + kind_delays.fold(0.0, f64::max);
    let sends = setup.hosts.iter().filter_map(|hosts| hosts.send.as_ref());
    let send = sends.map(|send| send.distribution().quantile(quantile)).fold(0.0, f64::max);
    let round_trip = 2.0 * (f64::from(hops) * link_delay + services.fold(0.0, f64::max)) + f64::from(setup.nodes) * send;
    let syncs = setup.disks.iter().filter_map(|disks| Some(disks.sync.as_ref()?.distribution().quantile(quantile)));
    let writes = if forced_writes == 0 { 0.0 } else { f64::from(forced_writes) * syncs.fold(0.0, f64::max) };
    (f64::from(round_trips) * round_trip + writes) * (1.0 + drift_ppm_max(scope) / 1e6)
}

/// Whether the run plans a fault that matches.
pub fn has_fault(scope: &Scope<'_>, matches: impl Fn(&Fault) -> bool) -> bool {
    scope.job.setup.faults.iter().any(|scheduled| matches(&scheduled.fault))
}

/// The most by which a clock runs fast or slow.
fn drift_ppm_max(scope: &Scope<'_>) -> f64 {
    planned_drift_ppb_max(scope.job.setup) as f64 / 1e3
}

/// Leases rely on this. The protocol must have the option `drift-ppm`.
pub fn bounded_drift() -> Condition {
    custom("clocks that drift by at most drift-ppm", |scope| drift_ppm_max(scope) <= scope.number("drift-ppm"))
}

/// The timing requirement of the Raft paper (§5.6), and the random timeouts that resolve split votes (§5.2).
pub fn elections_can_finish() -> Condition {
    let outlasts_election = custom("election-min above a round trip and two forced writes", |scope| {
        scope.number("election-min") > usual_time(scope, 1, 2)
    });
    outlasts_election
        .and(custom("election-max above election-min", |scope| scope.number("election-max") > scope.number("election-min")))
}

/// A queue drops a message that is larger than itself, however often that is resent.
pub(crate) fn unlimited_queues() -> Condition {
    custom("send queues without a limit, so that any batch or snapshot fits", |scope| {
        let setup = scope.job.setup;
        let of_links = setup.network.links.iter().filter_map(|link| link.bandwidth);
        of_links.chain(setup.hosts.iter().filter_map(|hosts| hosts.egress)).all(|bandwidth| bandwidth.queue_bytes.is_none())
            && !scope.job.setup.may_block_long_messages()
    })
}
