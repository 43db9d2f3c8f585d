//! The defaults of resend intervals, which follow the network's round trip.

use quorate_engine::Nanos;
use quorate_engine::latency::RandomDuration;
use quorate_engine::setup::{Bandwidth, DiskGroup, HostGroup, Link, Network, Packets, Settings};
use quorate_engine::time::SECOND;
use quorate_harness::options::{Field, OptionType, OptionValue};
use quorate_harness::registry::ProtocolRef;

/// An omitted interval lasts at least so many round trips. The margin covers some jitter.
const ROUND_TRIPS_MIN: f64 = 1.25;

/// The options whose defaults follow the round trip.
pub(crate) fn resend_intervals(protocol: &ProtocolRef) -> impl Iterator<Item = &'static Field> {
    protocol.options.iter().filter(|field| field.table_key().is_none() && protocol.rules().follows_round_trip(field.name))
}

/// The mean time until an idle peer answers a request that carries a client's value, in ns: the slowest link in both directions,
/// slow start, the transmission, the handling of both messages, and a forced write.
pub(crate) fn request_round_trip(
    network: &Network,
    hosts: &[HostGroup],
    disks: &[DiskGroup],
    settings: &Settings,
    nodes: u32,
) -> f64 {
    fn longest(times: impl Iterator<Item = f64>) -> f64 {
        times.fold(0.0, f64::max)
    }
    let mean = |time: &Option<RandomDuration>| time.as_ref().map_or(0.0, |time| time.distribution().mean());
    let value_bytes = f64::from(settings.value_size.bytes());
    let transmission =
        |rate: Option<Bandwidth>| rate.map_or(0.0, |rate| value_bytes * SECOND as f64 / rate.bytes_per_second as f64);
    let latencies =
        |link: &Link| 2.0 * link.latency.mean() * f64::from(1 + slow_start_rounds(link, settings.value_size.bytes().into()));
    let on_link = longest(network.links.iter().map(|link| latencies(link) + transmission(link.bandwidth)));
    // The copies for all peers share the sender's interface.
    let copies = f64::from(nodes.saturating_sub(1));
    let in_hosts = |host: &HostGroup| copies * transmission(host.egress) + transmission(host.ingress) + 2.0 * mean(&host.service);
    on_link + longest(hosts.iter().map(in_hosts)) + longest(disks.iter().map(|disk| mean(&disk.sync)))
}

/// The round trips for which a cold TCP connection waits until it has sent so many bytes.
fn slow_start_rounds(link: &Link, mut bytes: u64) -> u32 {
    let Some(tcp) = link.transport.tcp() else { return 0 };
    let segment = u64::from(link.packets.unwrap_or(Packets::ETHERNET).payload_bytes);
    let window_max = tcp.max_window_bytes.max(segment);
    let mut window = u64::from(tcp.initial_window) * segment;
    let mut rounds = 0;
    while window < bytes.min(window_max) {
        bytes -= window;
        window *= 2;
        rounds += 1;
    }
    rounds + (bytes.saturating_sub(1) / window_max) as u32
}

/// The value of an omitted option, presets aside. A protocol's intervals grow together, so that they keep their proportions.
pub(crate) fn default_at_round_trip(field: &Field, protocol: &ProtocolRef, round_trip: f64) -> OptionValue {
    let default_of = |field: &Field| if let OptionType::Duration { default, .. } = field.kind { Some(default) } else { None };
    // An interval of 0 turns its timer off.
    let shortest = resend_intervals(protocol).filter_map(default_of).filter(|default| *default > 0).min();
    match (field.kind, shortest) {
        (OptionType::Duration { default, high, .. }, Some(shortest)) if protocol.rules().follows_round_trip(field.name) => {
            let factor = ROUND_TRIPS_MIN * round_trip / shortest as f64;
            OptionValue::Duration((libm::round(factor * default as f64) as Nanos).clamp(default, high))
        }
        _ => field.default_value(),
    }
}
