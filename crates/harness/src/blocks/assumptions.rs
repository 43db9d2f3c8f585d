//! Properties of links and clocks on which the promises of several families depend.

use crate::jobs::options::conditions::{Condition, Scope, custom};
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;

/// Promises disregard latencies above this quantile.
const LATENCY_QUANTILE: f64 = 0.999_999;

/// The time of a round trip on the slowest link without faults, in ns. Over TCP, it includes the handshake.
pub fn round_trip(scope: &Scope<'_>) -> f64 {
    let setup = scope.job.setup;
    let latencies = setup.network.links.iter().map(|link| link.latency.quantile(LATENCY_QUANTILE));
    let extras = setup.settings.delays_by_kind.values().map(|delay| delay.distribution().quantile(LATENCY_QUANTILE));
    let handshakes = setup.network.links.iter().filter_map(|link| Some(link.transport.tcp()?.handshakes)).max().unwrap_or(0);
    2.0 * (f64::from(1 + handshakes) * latencies.fold(0.0, f64::max) + extras.fold(0.0, f64::max))
}

pub fn long_messages() -> Condition {
    custom("links without limited queues or lost packets, so that long messages arrive", |scope| {
        let (links, hosts) = (&scope.job.setup.network.links, &scope.job.setup.hosts);
        let bandwidths = links.iter().map(|link| link.bandwidth).chain(hosts.iter().map(|hosts| hosts.egress));
        let loses_packets = links.iter().any(|link| link.packets.is_some() && !link.loss.is_never());
        !loses_packets
            && !scope.job.setup.may_block_long_messages()
            && bandwidths.flatten().all(|bandwidth| bandwidth.queue_bytes.is_none())
    })
}

/// The most by which the setup lets a clock run fast or slow, in parts per billion.
pub fn planned_drift_ppb_max(setup: &Setup) -> i64 {
    let usual = setup.clocks.iter().flat_map(|clocks| clocks.nodes.iter()).map(|node| setup.usual_drift(node));
    let injected =
        setup.faults.iter().filter_map(|planned| if let Fault::Drift(_, ppb) = planned.fault { Some(ppb) } else { None });
    let wander_ppb = setup.clocks.iter().filter_map(|clocks| Some(clocks.wander?.amplitude_ppb)).max().unwrap_or(0);
    usual.chain(injected).map(i64::abs).max().unwrap_or(0) + wander_ppb
}
