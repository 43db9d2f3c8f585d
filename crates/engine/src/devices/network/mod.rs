//! The links between nodes, which decide whether and when each message arrives. A message passes three stages: the bandwidth
//! queues, the link's own `link_rules`, and the `degradations` that faults have added. A link that keeps the `order` of messages
//! may then delay it further, and so may the [`inbound`] queues. On a link with [`tcp`], flights of segments pass the same stages.
//!
//! Each message has one random number, its `draw`. Further independent values are derived from the draw and an index, called
//! a *lane*. A client's *home* is the replica next to which it is located.

mod degradations;
mod detours;
mod inbound;
mod order;
mod queues;
mod sites;
pub(crate) mod tcp;

use crate::base::activations::EndedActivations;
use crate::base::histogram::WaitTimes;
use crate::base::id::NodeId;
use crate::base::latency::{RandomDuration, Sampler};
use crate::base::link::{DropCause, Endpoints, LinkClass, Transit, TransitCorruption};
use crate::base::message::MessageKind;
use crate::base::meter::Meter;
use crate::base::random::lane;
use crate::base::route::Route;
use crate::base::time::{Nanos, Time};
use crate::base::wire::{ValueSize, Wire};
use crate::config::fault::Degradation;
use crate::config::fault::timeline::LinkHistory;
use crate::config::link_rules::{BurstStates, DUPLICATE_DELAY_LANE, LinkRules, MessageEffects};
use crate::config::link_tables::LinkKind;
use crate::config::setup;
use crate::config::setup::{NetworkChange, Packets, Routing, Setup};
use crate::config::topology::overlay::TopologyOverlay;
use crate::config::topology::{BroadcastTree, Graph, InvalidTopology, Routes, Topology};
use crate::config::workload::RecordedCosts;
pub(crate) use degradations::DegradationStats;
use degradations::{Degradations, Hop};
use detours::Detours;
pub(crate) use detours::RoutingView;
use inbound::InboundQueues;
use order::LinkOrder;
pub(crate) use queues::Burst;
use queues::Queues;
use sites::Sites;
use std::sync::Arc;
use tcp::Path;

/// The lane used when a client's message travels between the home and another replica. `link_rules` defines the other lanes.
const HOME_TO_REPLICA_LANE: u32 = 1 << 16;
const KIND_DELAY_LANE: u32 = 12;

#[derive(Clone, Debug)]
pub(crate) struct Links {
    /// Set only for a full mesh of identical links that keep no state, such as a queue or a burst of losses.
    fast_path: Option<FastPath>,
    /// Holds the value of `fast_path` while that path is disabled; see [`Links::inspect_every_message`].
    disabled_fast_path: Option<FastPath>,
    /// Takes the place of `fast_path` if the links have TCP.
    streamed_fast_path: Option<FastPath>,
    inspects_messages: bool,
    /// One entry for each link definition in the setup.
    kinds: Arc<[LinkKind]>,
    client_delay: Option<Sampler>,
    client_median: Nanos,
    /// Indexed by kind of message; see [`setup::Settings::delays_by_kind`].
    kind_delays: Vec<Option<Sampler>>,
    sites: Sites,
    /// The neighbours of each replica; `None` for a full mesh.
    graph: Option<Graph>,
    overlay: TopologyOverlay,
    routes: Routes,
    /// `None` while routing knows of no fault.
    detours: Option<Box<Detours>>,
    /// The changes so far, and the graph before them.
    history: LinkHistory,
    routing: Routing,
    queues: Queues,
    inbound: Option<Box<InboundQueues>>,
    loses_packets: bool,
    /// See [`setup::Settings::lossless_links_from`].
    pub(crate) lossless_from: Time,
    burst_states: BurstStates,
    degradations: Degradations,
    pub(crate) order: LinkOrder,
    /// A copy of [`setup::Settings::usual_value_size`], which every message needs.
    pub(crate) value_size: ValueSize,
    /// A copy of [`setup::Settings::value_size`], for messages with recorded sizes.
    configured_value_size: ValueSize,
    pub(crate) recorded: RecordedCosts,
}

/// A shortcut for the common case: a message between replicas that the link delays but does not otherwise affect.
#[derive(Clone, Debug)]
pub(crate) struct FastPath {
    latency: Sampler,
    /// `None` if the link has no effect but latency.
    rules: Option<Box<LinkRules>>,
}

impl FastPath {
    /// The delay of the message with this draw; `None` if the message may be lost, duplicated, reordered or corrupted.
    #[inline(always)]
    pub(crate) fn delay(&self, draw: u64) -> Option<Nanos> {
        match &self.rules {
            Some(rules) if rules.may_affect_message(draw) => None,
            _ => Some(self.latency.sample(draw)),
        }
    }
}

/// The next step on a message's route.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum NextHop {
    /// The receiver is a neighbour.
    Direct,
    /// This neighbour forwards the message.
    Via(NodeId),
    Unreachable,
}

impl Links {
    /// Builds the links of a run. Random topologies are drawn from the seed of the run.
    ///
    /// # Errors
    /// Fails if the topology does not fit the number of nodes, or if no connected graph was found.
    pub(crate) fn new(run: &Setup, message_kinds: &[MessageKind]) -> Result<Links, InvalidTopology> {
        let network = &run.network;
        let mut graph = network.topology.graph(run.nodes, run.seed)?;
        // A full mesh needs no graph, unless its links or routes change.
        let has_changing_links = network.changes.iter().any(|change| !matches!(change.change, NetworkChange::Move(..)));
        if graph.is_none() && (has_changing_links || network.reroute_after.is_some()) {
            let all_pairs: Vec<_> = (0..run.nodes).flat_map(|a| (a + 1..run.nodes).map(move |b| (a, b))).collect();
            graph = Some(Graph::new(run.nodes, &all_pairs));
        }
        let queues = Queues::new(run);
        let kinds = network.link_tables.get_or_build(&network.links);
        let order = LinkOrder::new(run);
        let value_size = run.settings.usual_value_size();
        let has_recorded_sizes = run.settings.request_traces.values().any(|trace| !trace.sizes.is_empty());
        let mut kind_delays = Vec::new();
        for (name, delay) in &run.settings.delays_by_kind {
            let kind = message_kinds.iter().position(|kind| kind.name == *name);
            kind_delays.resize(message_kinds.len(), None);
            kind_delays[kind.unwrap_or_else(|| panic!("the protocol has no kind of message {name:?}"))] = Some(delay.sampler());
        }
        let fast_path = match &kinds[..] {
            _ if !value_size.is_default() || has_recorded_sizes || !kind_delays.is_empty() => None,
            _ if !network.shared_links.is_empty() || run.hosts.iter().any(setup::HostGroup::limits_transfers) => None,
            [only] if graph.is_none() && !queues.has_interfaces() && (only.tcp.is_some() || !order.covers(LinkClass::FIRST)) => {
                only.fast_path()
            }
            _ => None,
        };
        let (streamed_fast_path, fast_path) = if network.has_tcp() { (fast_path, None) } else { (None, fast_path) };
        Ok(Links {
            fast_path,
            disabled_fast_path: None,
            streamed_fast_path,
            inspects_messages: false,
            kinds,
            client_delay: network.client_latency.as_ref().map(RandomDuration::sampler),
            client_median: network.client_latency.as_ref().map_or(0, |latency| latency.distribution().median()),
            kind_delays,
            sites: Sites::new(&network.sites, run.nodes),
            overlay: TopologyOverlay::default(),
            routes: Routes::new(),
            detours: None,
            history: LinkHistory::default(),
            routing: network.routing,
            graph,
            queues,
            inbound: InboundQueues::new(run),
            loses_packets: network.loses_packets,
            lossless_from: run.settings.lossless_links_from.unwrap_or(Time::NEVER),
            burst_states: BurstStates::new(run.seed),
            degradations: Degradations::new(run.seed),
            order,
            value_size,
            recorded: RecordedCosts::default(),
            configured_value_size: run.settings.value_size,
        })
    }

    /// The length of a message in bytes, with the sizes of its values.
    #[inline]
    pub(crate) fn wire_len(&self, content: &impl Wire) -> u64 {
        if self.recorded.has_sizes() {
            return self.recorded.wire_len(content, self.configured_value_size, self.value_size);
        }
        self.value_size.wire_len(content)
    }

    /// A full mesh that replaces an invalid topology, so that the world can be built and then report the error.
    pub(crate) fn placeholder(run: &Setup, message_kinds: &[MessageKind]) -> Links {
        let network =
            setup::Network { topology: Topology::Mesh, changes: Vec::new(), reroute_after: None, ..run.network.clone() };
        Links::new(&Setup { network, ..run.clone() }, message_kinds).expect("a full mesh is valid for any number of nodes")
    }

    #[inline]
    pub(crate) fn fast_path(&self) -> Option<&FastPath> {
        self.fast_path.as_ref()
    }

    #[inline]
    pub(crate) fn streamed_fast_path(&self) -> Option<&FastPath> {
        self.streamed_fast_path.as_ref().filter(|_| !self.inspects_messages)
    }

    /// The neighbours of a replica in ascending order; `None` if all replicas are linked.
    #[inline]
    pub(crate) fn neighbours(&self, node: NodeId) -> Option<&[NodeId]> {
        self.graph.as_ref().map(|graph| graph.neighbours(node))
    }

    /// The shortest-path tree along which the broadcasts of `origin` are forwarded; `None` in a full mesh.
    pub(crate) fn broadcast_tree(&mut self, origin: NodeId) -> Option<Arc<BroadcastTree>> {
        if let Some(detours) = &mut self.detours {
            return Some(detours.routes.tree(&detours.graph, origin));
        }
        self.graph.as_ref().map(|graph| self.routes.tree(graph, origin))
    }

    pub(crate) fn are_neighbours(&self, one: NodeId, other: NodeId) -> bool {
        self.graph.as_ref().is_none_or(|graph| graph.has_edge(one, other))
    }

    #[inline]
    pub(crate) fn next_hop(&mut self, from: NodeId, to: NodeId) -> NextHop {
        let Some(graph) = &self.graph else { return NextHop::Direct };
        if let Some(next) = self.detours.as_mut().and_then(|detours| detours.next_hop(from, to)) {
            return if next == to { NextHop::Direct } else { NextHop::Via(next) };
        }
        if graph.has_edge(from, to) {
            return NextHop::Direct;
        }
        match self.routing {
            Routing::Neighbours => NextHop::Unreachable,
            Routing::FewestHops => self.routes.next_hop(graph, from, to).map_or(NextHop::Unreachable, NextHop::Via),
        }
    }

    /// Whether replicas forward messages between replicas that are not neighbours.
    pub(crate) fn forwards_messages(&self) -> bool {
        self.graph.is_some() && self.routing == Routing::FewestHops
    }

    /// The link class under which messages from `from` to `to` are counted.
    #[inline]
    pub(crate) fn class(&self, from: NodeId, to: NodeId) -> LinkClass {
        if from == to {
            LinkClass::LOCAL
        } else if self.kinds.len() == 1 {
            LinkClass::FIRST
        } else {
            self.kind(from, to).class
        }
    }

    #[inline]
    fn kind(&self, from: NodeId, to: NodeId) -> &LinkKind {
        &self.kinds[self.sites.link(from, to)]
    }

    /// The size of a message on the link, including packet headers.
    #[inline]
    pub(crate) fn wire_bytes(&self, from: NodeId, to: NodeId, message_bytes: u64) -> u64 {
        self.kind(from, to).packets.map_or(message_bytes, |packets| packets.bytes(message_bytes))
    }

    /// Sends a message of `bytes` bytes to a neighbour. Also returns its packets as they leave the sender.
    /// `route` is set for the last hop of a relayed message.
    ///
    /// # Errors
    /// Returns the cause if the message is lost or a queue is full.
    #[inline]
    pub(crate) fn transmit(
        &mut self,
        now: Time,
        link: Endpoints,
        route: Option<&Route>,
        bytes: u64,
        draw: u64,
    ) -> Result<(Transit, Burst), DropCause> {
        self.transmit_over(now, link, link, route, bytes, draw)
    }

    /// Adds the delay that the setup gives to messages of this kind, if any.
    #[inline]
    pub(crate) fn add_kind_delay(&self, mut transit: Transit, kind: usize, draw: u64) -> Transit {
        if let Some(Some(delay)) = self.kind_delays.get(kind) {
            transit.add_delay(delay.sample(lane(draw, KIND_DELAY_LANE)));
        }
        transit
    }

    /// What the setup and the faults do to a message on a TCP link as a whole, rather than to its segments. `route` is set for the
    /// last hop of a relayed message.
    pub(crate) fn draw_streamed_fate(
        &mut self,
        link: Endpoints,
        route: Option<&Route>,
        kind: usize,
        draw: u64,
    ) -> Result<Transit, DropCause> {
        let delay = route.map_or(Some(0), |route| self.degradations.apply_by_ends(route, link, draw)).ok_or(DropCause::Loss)?;
        Ok(self.add_kind_delay(Transit::after(delay), kind, draw))
    }

    /// Like [`Links::transmit`], but applies the rules and degradations of the link `link_endpoints`. The queue and the
    /// burst-loss state still belong to `from` and `to`.
    #[inline(always)]
    fn transmit_over(
        &mut self,
        now: Time,
        (from, to): Endpoints,
        link_endpoints: Endpoints,
        route: Option<&Route>,
        bytes: u64,
        draw: u64,
    ) -> Result<(Transit, Burst), DropCause> {
        let index = self.sites.link(link_endpoints.0, link_endpoints.1);
        let kind = &self.kinds[index];
        let mut burst = Burst::of_message(now, bytes, kind.packet_bytes());
        if self.queues.may_delay(from, kind.bandwidth.as_ref()) {
            burst = self.queues.enqueue(burst, (from, to), (index, kind.bandwidth.as_ref())).ok_or(DropCause::Queue)?;
            if self.first_inbound_queue(Some(link_endpoints), to).is_none() {
                self.queues.waits.record(burst.waited);
            }
        }
        let loss_trials = kind.packets.filter(|_| self.loses_packets).map_or(1, |packets| packets.count_in(bytes));
        let effects = match now >= self.lossless_from && !kind.rules.loses_all() {
            true => MessageEffects::default(),
            false => kind.rules.apply(from, to, draw, loss_trials, &mut self.burst_states).ok_or(DropCause::Loss)?,
        };
        let mut transit = Transit {
            delay: kind.delay.sample(draw).saturating_add(effects.reordering_delay),
            copy_delay: effects.duplicated.then(|| kind.delay.sample(lane(draw, DUPLICATE_DELAY_LANE))),
            corruption: effects.corruption,
        };
        if !self.degradations.is_empty() {
            let hop = Hop { endpoints: (from, to), link: link_endpoints, route };
            self.degradations.apply(hop, draw, loss_trials, &kind.delay, &mut transit)?;
        }
        transit.add_delay(burst.tail - now);
        Ok((transit, burst))
    }

    /// The packets of a message that meets no queue at its sender.
    pub(crate) fn unqueued_burst(&self, now: Time, path: &Path, bytes: u64) -> Burst {
        Burst::of_message(now, bytes, self.kind_on(path).packet_bytes())
    }

    /// Empties the queues of a node's network interface and of its links.
    pub(crate) fn clear_queues(&mut self, node: NodeId, now: Time) {
        self.queues.clear(node, now);
    }

    /// Determines only whether a message is corrupted. Used by replay, which needs neither delays nor losses.
    pub(crate) fn draw_corruption(&self, link: Endpoints, route: Option<&Route>, draw: u64) -> Option<TransitCorruption> {
        let link_corruption = self.kind(link.0, link.1).rules.draw_corruption(draw);
        let hop = Hop { endpoints: link, link, route };
        degradations::combine_corruptions(link_corruption, self.degradations.draw_corruption(hop, draw))
    }

    /// The delay between a client and its home replica; `None` if the message is lost.
    pub(crate) fn client_delay(&mut self, client: NodeId, draw: u64) -> Option<Nanos> {
        let (latency, effects) = self.draw_client_link(client, draw)?;
        // Corruption of a client message is always detected, so a corrupted message is lost.
        effects.corruption.is_none().then(|| latency.saturating_add(effects.reordering_delay))
    }

    /// The latency between a client and its home, and what the rules of the first link do there; `None` if they lose the packet.
    #[inline]
    fn draw_client_link(&mut self, client: NodeId, draw: u64) -> Option<(Nanos, MessageEffects)> {
        let Some(delay) = &self.client_delay else { return Some((0, MessageEffects::default())) };
        let effects = self.kinds[0].rules.apply(client, client, draw, 1, &mut self.burst_states)?;
        Some((delay.sample(draw), effects))
    }

    /// The delay of a client's message between its home replica and another replica, and its packets as they leave the queues. In
    /// `link_endpoints`, the home replica stands in for the client. Each client has its own queues, so a client delays neither
    /// other clients nor the replicas.
    ///
    /// # Errors
    /// See [`Links::transmit`].
    pub(crate) fn transmit_for_client(
        &mut self,
        now: Time,
        endpoints: Endpoints,
        link_endpoints: Endpoints,
        bytes: u64,
        draw: u64,
    ) -> Result<(Nanos, Burst), DropCause> {
        let draw = lane(draw, HOME_TO_REPLICA_LANE);
        let (transit, burst) = self.transmit_over(now, endpoints, link_endpoints, None, bytes, draw)?;
        if transit.corruption.is_some() { Err(DropCause::Loss) } else { Ok((transit.delay, burst)) }
    }

    pub(crate) fn start_degradation(&mut self, now: Time, id: u32, degradation: &Degradation, fault_index: usize) {
        self.degradations.start(now, id, degradation, fault_index);
    }

    pub(crate) fn end_degradations(&mut self, id: u32, to_end: EndedActivations) -> Vec<DegradationStats> {
        self.degradations.end(id, to_end)
    }

    /// Adds the degradations of a link to the route of a message that crosses it.
    pub(crate) fn meet_degradations(&self, route: &mut Route, link: Endpoints) {
        self.degradations.meet(route, link);
    }

    /// See [`Route::is_named_by_ends`].
    pub(crate) fn degrades_by_ends(&self, route: &Route, last_link: Endpoints) -> bool {
        self.degradations.any_names_ends(route, last_link)
    }

    pub(crate) fn has_degradations(&self) -> bool {
        !self.degradations.is_empty()
    }

    pub(crate) fn degradation_stats(&self) -> Vec<DegradationStats> {
        self.degradations.stats().collect()
    }

    /// While inspection is `enabled`, every message takes the slow path. Turning inspection off restores the fast path.
    pub(crate) fn inspect_every_message(&mut self, enabled: bool) {
        if enabled != std::mem::replace(&mut self.inspects_messages, enabled) {
            std::mem::swap(&mut self.fast_path, &mut self.disabled_fast_path);
        }
    }

    pub(crate) fn apply_change(&mut self, now: Time, change: &NetworkChange) {
        self.history.changes.push((now, change.clone()));
        if let NetworkChange::Move(nodes, site) = change {
            return self.sites.move_to(nodes, *site);
        }
        let Some(graph) = &mut self.graph else { return };
        let (add, remove) = self.overlay.apply(graph, change);
        let before = std::mem::replace(graph, graph.with_changes(&add, &remove));
        self.history.initial_graph.get_or_insert(before);
        self.routes.clear();
        self.renew_detours();
    }

    /// Hands over the graph at the end of a run.
    pub(crate) fn take_history(&mut self) -> LinkHistory {
        LinkHistory { final_graph: self.graph.take(), ..std::mem::take(&mut self.history) }
    }

    pub(crate) fn queueing_times(&self) -> &WaitTimes {
        &self.queues.waits
    }

    pub(crate) fn meter(&mut self) -> &mut Meter {
        &mut self.queues.meter
    }
}

impl LinkKind {
    /// The size of a full packet. A link without packets still passes a long message on before its end has come.
    fn packet_bytes(&self) -> u64 {
        self.segments().full_bytes()
    }

    #[inline]
    fn segments(&self) -> Packets {
        self.packets.unwrap_or(Packets::ETHERNET)
    }

    fn fast_path(&self) -> Option<FastPath> {
        let rules = (!self.rules.is_noop()).then(|| Box::new(self.rules.clone()));
        let is_eligible = !self.rules.has_bursts() && self.bandwidth.is_none() && (self.packets.is_none() || self.tcp.is_some());
        is_eligible.then(|| FastPath { latency: self.delay.clone(), rules })
    }
}

impl Packets {
    /// A segment of TCP over IPv4 in a frame of 1,500 bytes.
    pub const ETHERNET: Packets = Packets { payload_bytes: 1_460, header_bytes: 40 };

    fn full_bytes(&self) -> u64 {
        u64::from(self.payload_bytes) + u64::from(self.header_bytes)
    }

    /// The number of packets of a message that has this size with its headers.
    fn count_in(&self, wire_bytes: u64) -> u64 {
        wire_bytes.div_ceil(self.full_bytes()).max(1)
    }

    /// The number of packets of a message that has this size without headers. An empty message takes one.
    #[inline]
    fn count_for(&self, message_bytes: u64) -> u64 {
        let payload_bytes = u64::from(self.payload_bytes);
        if message_bytes <= payload_bytes { 1 } else { message_bytes.div_ceil(payload_bytes) }
    }

    /// The size of a message including packet headers.
    #[inline]
    pub fn bytes(&self, message_bytes: u64) -> u64 {
        message_bytes.saturating_add(self.count_for(message_bytes).saturating_mul(u64::from(self.header_bytes)))
    }
}
