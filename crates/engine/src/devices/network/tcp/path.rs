//! What the links do to the segments of a connection.

use super::super::degradations::Hop;
use super::super::{Burst, HOME_TO_REPLICA_LANE, Links};
use super::timer::TIMEOUT_MARGIN;
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::meter::InboundQueue;
use crate::base::random::lane;
use crate::base::time::{Nanos, Time};
use crate::config::link_rules::MessageEffects;
use crate::config::link_tables::LinkKind;
use crate::config::partitions::Partitions;
use crate::config::setup::{Bandwidth, Packets};
use crate::config::transport::Tcp;

/// The way from a sender to a receiver, either of which may be a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Path {
    pub(crate) endpoints: Endpoints,
    /// The replicas whose link the path crosses, if any. A client's home stands in for the client.
    pub(crate) link: Option<Endpoints>,
    pub(crate) client: Option<NodeId>,
}

impl Path {
    #[inline]
    pub(crate) fn between_replicas(endpoints: Endpoints) -> Path {
        Path { endpoints, link: Some(endpoints), client: None }
    }

    #[inline]
    pub(crate) fn reversed(self) -> Path {
        let swap = |(from, to)| (to, from);
        Path { endpoints: swap(self.endpoints), link: self.link.map(swap), ..self }
    }

    /// The first leg of the path that a partition currently blocks. A client is always on the same side as its home replica.
    #[inline]
    pub(crate) fn blocked_leg(&self, partitions: &Partitions) -> Option<Endpoints> {
        if !partitions.any_active {
            return None;
        }
        [Some(self.endpoints), self.link].into_iter().flatten().find(|(from, to)| partitions.blocks(*from, *to))
    }
}

/// Whether a latency is so long that it alone may cause a timeout. Later packets can overtake such a *straggler*.
#[inline]
pub(super) fn straggles(latency: Nanos, healthy_latency: Nanos) -> bool {
    latency.saturating_sub(healthy_latency) > TIMEOUT_MARGIN
}

impl Links {
    /// The definition of the path's link. The first one also applies between a client and its home.
    #[inline(always)]
    pub(in crate::devices::network) fn kind_on(&self, path: &Path) -> &LinkKind {
        match path.link {
            Some((from, to)) if self.kinds.len() > 1 => self.kind(from, to),
            _ => &self.kinds[0],
        }
    }

    /// `None` if the path carries datagrams.
    #[inline(always)]
    pub(crate) fn tcp_on(&self, path: &Path) -> Option<&Tcp> {
        self.kind_on(path).tcp.as_ref()
    }

    #[inline(always)]
    pub(crate) fn segments_on(&self, path: &Path) -> Packets {
        self.kind_on(path).segments()
    }

    /// The median latency now, without queues. Acknowledgements take exactly this long.
    #[inline]
    pub(super) fn usual_latency(&self, path: &Path) -> Nanos {
        self.healthy_latency(path).saturating_add(path.link.map_or(0, |link| self.degradations.median_delay(link)))
    }

    /// The median latency without queues and faults.
    #[inline]
    pub(super) fn healthy_latency(&self, path: &Path) -> Nanos {
        let to_home = if path.client.is_some() { self.client_median } else { 0 };
        to_home.saturating_add(path.link.map_or(0, |(from, to)| self.kind(from, to).median))
    }

    pub(super) fn healthy_round_trip(&self, path: &Path) -> Nanos {
        self.healthy_latency(path).saturating_add(self.healthy_latency(&path.reversed()))
    }

    /// Whether the path loses everything now, although no partition blocks it.
    #[inline]
    pub(super) fn is_dead(&self, path: &Path) -> bool {
        path.link.is_some_and(|link| self.kind(link.0, link.1).rules.loses_all() || self.degradations.loses_all(link))
    }

    /// Whether the segments of a flight may have different fates.
    #[inline]
    pub(super) fn may_lose_segments(&self, path: &Path) -> bool {
        let is_lossy_to_home = path.client.is_some() && self.kinds[0].rules.may_lose();
        is_lossy_to_home || self.kind_on(path).rules.may_lose() || self.has_degradations()
    }

    /// The latency of a segment; `None` if it is lost or corrupted. A fault counts a delay only if the segment `leads` its flight.
    #[inline]
    pub(super) fn draw_segment(&mut self, now: Time, path: &Path, draw: u64, leads: bool) -> Option<Nanos> {
        let (to_home, draw) = match path.client {
            Some(client) => (self.draw_segment_to_home(client, draw)?, lane(draw, HOME_TO_REPLICA_LANE)),
            None => (0, draw),
        };
        let Some(link) = path.link else { return Some(to_home) };
        let (from, to) = path.endpoints;
        let kind = &self.kinds[self.sites.link(link.0, link.1)];
        let effects = match now >= self.lossless_from && !kind.rules.loses_all() {
            true => MessageEffects::default(),
            false => kind.rules.apply(from, to, draw, 1, &mut self.burst_states)?,
        };
        let of_faults = self.degradations.apply_to_segment(Hop { endpoints: path.endpoints, link, route: None }, draw, leads)?;
        let on_link = kind.delay.sample(draw).saturating_add(effects.delay_of_segment()?).saturating_add(of_faults);
        Some(to_home.saturating_add(on_link))
    }

    fn draw_segment_to_home(&mut self, client: NodeId, draw: u64) -> Option<Nanos> {
        let (latency, effects) = self.draw_client_link(client, draw)?;
        Some(latency.saturating_add(effects.delay_of_segment()?))
    }

    /// The sender's outgoing interface, if the path passes a limited one.
    pub(super) fn egress_on(&self, path: &Path) -> Option<Bandwidth> {
        path.link.and_then(|_| self.queues.interface(path.endpoints.0)).map(|(bandwidth, _)| bandwidth)
    }

    /// When the sender's outgoing interface will be free.
    pub(super) fn egress_free_at(&self, path: &Path) -> Time {
        self.queues.interface(path.endpoints.0).map_or(Time::ZERO, |(_, free_at)| free_at)
    }

    /// The bandwidth of the path's own link.
    fn link_on(&self, path: &Path) -> Option<(usize, Option<Bandwidth>)> {
        let index = path.link.map(|(from, to)| self.sites.link(from, to))?;
        Some((index, self.kinds[index].bandwidth))
    }

    #[inline]
    pub(super) fn has_sender_queues(&self, path: &Path) -> bool {
        path.link.is_some() && self.queues.may_delay(path.endpoints.0, self.kind_on(path).bandwidth.as_ref())
    }

    /// Returns the burst as it leaves the sender's queues, or `None` if they drop all of it.
    pub(super) fn pass_sender_queues(&mut self, path: &Path, burst: Burst) -> Option<Burst> {
        let (index, bandwidth) = self.link_on(path).expect("only a link has queues at its sender");
        self.queues.enqueue(burst, path.endpoints, (index, bandwidth.as_ref()))
    }

    #[inline]
    pub(super) fn first_inbound_queue_on(&self, path: &Path) -> Option<InboundQueue> {
        self.first_inbound_queue(path.link, path.endpoints.1)
    }

    /// The time to transmit a message if nothing else uses the path, and the time that the receiver's interface adds to that.
    pub(super) fn transmission_times(&self, path: &Path, wire_bytes: u64) -> (Nanos, Nanos) {
        let to = path.endpoints.1;
        let first_bytes = wire_bytes.min(self.segments_on(path).full_bytes());
        // The first packet takes its time at each stage, and the rest that of the slowest.
        let time_over = |stages: &[Bandwidth]| {
            let of_first = stages.iter().map(|stage| stage.transmission_time(first_bytes)).fold(0, Nanos::saturating_add);
            let of_rest = stages.iter().map(|stage| stage.transmission_time(wire_bytes - first_bytes)).max();
            of_first.saturating_add(of_rest.unwrap_or(0))
        };
        let shared_link = self.first_inbound_queue_on(path).filter(|queue| *queue != InboundQueue::Ingress);
        let own_link = self.link_on(path).and_then(|(_, bandwidth)| bandwidth);
        let stages = [self.egress_on(path), own_link, shared_link.map(|queue| self.inbound_bandwidth(queue, to))];
        let mut stages: Vec<Bandwidth> = stages.into_iter().flatten().collect();
        let transmission = time_over(&stages);
        stages.extend(self.first_inbound_queue(None, to).map(|ingress| self.inbound_bandwidth(ingress, to)));
        (transmission, time_over(&stages) - transmission)
    }
}
