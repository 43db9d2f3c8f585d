//! Properties of links and clocks on which the promises of several families depend.

use crate::jobs::options::conditions::{Condition, Scope, custom};
use quorate_engine::fault::Fault;
use quorate_engine::setup::{OverflowPolicy, Setup};
use quorate_engine::transport::Opening;

/// Promises disregard latencies above this quantile.
const LATENCY_QUANTILE: f64 = 0.999_999;

/// The time of a round trip on the slowest link without faults, in ns. Over TCP, it includes the handshake, if the run may need one.
pub fn round_trip(scope: &Scope<'_>) -> f64 {
    let setup = scope.job.setup;
    let latencies = setup.network.links.iter().map(|link| link.latency.quantile(LATENCY_QUANTILE));
    let extras = setup.settings.delays_by_kind.values().map(|delay| delay.distribution().quantile(LATENCY_QUANTILE));
    2.0 * (f64::from(1 + handshakes_max(setup)) * latencies.fold(0.0, f64::max) + extras.fold(0.0, f64::max))
}

/// The most round trips that a message waits for its connection. One that starts open needs a handshake only after a reset.
fn handshakes_max(setup: &Setup) -> u32 {
    let may_reset = setup.may_have_faults() || setup.hosts.iter().any(|hosts| hosts.overflow != OverflowPolicy::Shed);
    let connections = setup.network.links.iter().filter_map(|link| link.transport.tcp());
    connections.filter(|tcp| may_reset || tcp.opening == Opening::OnDemand).map(|tcp| tcp.handshakes).max().unwrap_or(0)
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

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::fault::ScheduledFault;
    use quorate_engine::latency::Distribution;
    use quorate_engine::transport::{Tcp, Transport};
    use quorate_engine::{NodeSet, Time};

    #[test]
    fn only_a_connection_that_may_be_closed_needs_a_handshake() {
        for (opening, has_fault, expected) in
            [(Opening::AtStart, false, 0), (Opening::AtStart, true, 2), (Opening::OnDemand, false, 2)]
        {
            let mut setup = Setup::plain(1, 2, 1_000, Distribution::Constant { ns: 1 });
            setup.network.links[0].transport = Transport::Tcp(Tcp { opening, handshakes: 2, ..Tcp::default() });
            setup.faults.extend(has_fault.then(|| ScheduledFault::new(Time(1), Fault::Restart(NodeSet::range(0, 1)))));
            assert_eq!(handshakes_max(&setup), expected, "{opening:?}, {has_fault}");
        }
    }
}
