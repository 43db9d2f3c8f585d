//! The configuration of a run, apart from its protocol. This is plain data that the caller must validate: `quorate-scenario` checks
//! scenario files and reports errors with their positions.

use crate::base::id::{NodeId, NodeSet};
use crate::base::latency::{Distribution, RandomDuration};
use crate::base::random::{Probability, Purpose, RandomStreams};
use crate::base::spread::Spread;
use crate::base::time::{Nanos, Time};
pub use crate::config::branch::Branch;
use crate::config::clock_draws::configured_drift;
pub use crate::config::extension::{Extension, Pause, RestLimits};
use crate::config::fault::{BurstLoss, Corruption, ScheduledFault};
pub use crate::config::host_group::{HostGroup, KindService, OverflowPolicy, TimePerByte};
use crate::config::link_tables::LinkTables;
use crate::config::script::Script;
pub use crate::config::settings::Settings;
use crate::config::topology::Topology;
use crate::config::transport::Transport;
pub use crate::config::workload::{PlannedOperation, Population, Workload};
use std::sync::Arc;

/// The simulated system and the events planned for it.
#[derive(Clone, PartialEq, Debug)]
pub struct Setup {
    /// Determines all random choices of the run.
    pub seed: u64,
    /// The number of replicas, at least 1.
    pub nodes: u32,
    /// The number of clients whose operations the [`Workload`] lists in advance. Their node ids start at `nodes`; the clients of
    /// [`Setup::populations`] follow.
    pub clients: u32,
    /// Groups of clients that generate their operations during the run.
    pub populations: Vec<Population>,
    /// The requests and the faults end at this time. So does the run, unless it has [extensions](Settings::extensions).
    pub duration: Nanos,
    /// Whether the run may end earlier.
    pub until: StopCondition,
    /// The order of events at the same instant.
    pub ties: TieBreak,
    pub network: Network,
    /// Hosts with a service time or a limited network interface. All other replicas handle messages instantly.
    pub hosts: Vec<HostGroup>,
    /// Disks with a write latency or a capacity; all others are instant and unlimited.
    pub disks: Vec<DiskGroup>,
    /// Clocks with an offset, drift or jumps. All others show true time, the simulator's own time.
    pub clocks: Vec<ClockGroup>,
    /// The faults in ascending order of time. [`crate::nemesis`] generates random ones.
    pub faults: Vec<ScheduledFault>,
    /// Predetermined outcomes that override random draws.
    pub script: Arc<Script>,
    /// Whether to record the outcomes of all random draws in [`crate::outcome::Outcome::record`].
    pub records: bool,
    /// The length of a round, in ns. Reports show how far each update has spread after every round.
    pub round: Nanos,
    /// Whether to check the state digests that replicas publish by recomputing them, at sampled events and at the end.
    pub verify: bool,
    pub settings: Settings,
}

impl Setup {
    /// A minimal setup: a full mesh of replicas with perfect clocks, and no clients or faults.
    pub fn plain(seed: u64, nodes: u32, duration: Nanos, latency: Distribution) -> Setup {
        Setup {
            seed,
            nodes,
            clients: 0,
            populations: Vec::new(),
            duration,
            until: StopCondition::Duration,
            ties: TieBreak::Permuted,
            network: Network::faultless(latency),
            hosts: Vec::new(),
            disks: Vec::new(),
            clocks: Vec::new(),
            faults: Vec::new(),
            script: Arc::default(),
            records: false,
            round: crate::base::time::SECOND,
            verify: false,
            settings: Settings::default(),
        }
    }

    /// The configured drift of a node's clock, ignoring faults, in parts per billion.
    pub fn usual_drift(&self, node: NodeId) -> i64 {
        configured_drift(&self.clocks, RandomStreams::from_seed(self.seed).stream(Purpose::Clock), node)
    }

    /// Whether the run has faults, or may get some from a [`ReactiveNemesis`](crate::nemesis::ReactiveNemesis).
    pub fn may_have_faults(&self) -> bool {
        !self.faults.is_empty() || self.settings.may_add_faults()
    }

    /// Whether a late message on this link holds back those that follow it.
    pub fn keeps_order(&self, link: &Link) -> bool {
        link.transport.is_tcp() || self.settings.is_ordered(&self.network.classes[usize::from(link.class)])
    }

    /// The bandwidths of shared links and of incoming interfaces.
    pub fn inbound_bandwidths(&self) -> impl Iterator<Item = Bandwidth> {
        let of_links = self.network.shared_links.iter().map(|link| link.bandwidth);
        of_links.chain(self.hosts.iter().filter_map(|hosts| hosts.ingress))
    }

    /// Whether an inbound queue, or the loss of single packets, can drop a long message every time.
    pub fn may_block_long_messages(&self) -> bool {
        self.network.loses_packets || self.inbound_bandwidths().any(|bandwidth| bandwidth.queue_bytes.is_some())
    }

    /// The faults that the run would have with only its first `branch_count` branches.
    pub(crate) fn faults_with_branches(&self, branch_count: usize) -> &[ScheduledFault] {
        self.settings.faults_before_branches.get(branch_count).unwrap_or(&self.faults)
    }

    /// All sets of replicas that the setup names, except in faults and network changes.
    pub(crate) fn node_sets(&self) -> impl Iterator<Item = &NodeSet> {
        let clocks_and_hosts = self.clocks.iter().map(|clocks| &clocks.nodes).chain(self.hosts.iter().map(|hosts| &hosts.nodes));
        let disks = self.disks.iter().map(|disks| &disks.nodes);
        let homes = self.populations.iter().map(|population| &population.homes);
        let roles_and_contacts = self.settings.roles.iter().map(|(_, nodes)| nodes).chain(&self.settings.contacts);
        clocks_and_hosts.chain(disks).chain(&self.network.sites.members).chain(homes).chain(roles_and_contacts)
    }
}

/// When a run ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopCondition {
    /// When the configured duration has elapsed.
    Duration,
    /// As soon as all planned events have happened, no operation is in progress or scheduled, and the replicas have converged.
    Converged,
}

/// The order of events at the same instant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TieBreak {
    /// By a seed-dependent permutation of the source nodes, so that no node wins every race.
    Permuted,
    /// By the id of the source node.
    Source,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Network {
    pub topology: Topology,
    pub routing: Routing,
    /// How long routes take to avoid a crashed relay or a cut link, and to return afterwards. They never do if `None`.
    pub reroute_after: Option<Nanos>,
    /// The link definitions, at least one. The first applies wherever [`Sites`] does not select another.
    pub links: Vec<Link>,
    /// The names of the link classes, 1 to [`LINK_CLASSES_MAX`] of them. Traffic between replicas is counted by class.
    pub classes: Vec<String>,
    /// The site (such as a region) of each replica, and the links between sites.
    pub sites: Sites,
    /// The one-way delay between a client and its home, the replica next to which it is located. This connection has the loss and
    /// reordering of the first link, but no bandwidth limit. If `None`, it has neither delay nor loss.
    pub client_latency: Option<RandomDuration>,
    /// Whether each client is located at the site of its home replica. If so, its messages to and from any other replica also
    /// cross a link equivalent to the link between the two replicas, with the same partitions and degradations. Otherwise all
    /// replicas are equally close to every client.
    pub clients_at_sites: bool,
    /// Changes of the topology, in ascending order of time.
    pub changes: Vec<ScheduledChange>,
    pub shared_links: Vec<SharedLink>,
    /// For each entry of [`Sites::between`], an index into `shared_links`. May be empty.
    pub shared_between: Vec<Option<u32>>,
    /// Whether a probability of loss applies to each packet, on the links that have packets.
    pub loses_packets: bool,
    pub link_tables: LinkTables,
}

/// The maximum number of link classes between replicas.
pub const LINK_CLASSES_MAX: usize = 200;

impl Network {
    /// A full mesh of links that only delay messages. Clients have no latency.
    pub fn faultless(latency: Distribution) -> Network {
        Network::mesh(Link::faultless(latency))
    }

    /// A full mesh of copies of `link`. Clients have no latency.
    pub fn mesh(link: Link) -> Network {
        Network {
            topology: Topology::Mesh,
            routing: Routing::FewestHops,
            reroute_after: None,
            links: vec![link],
            classes: vec!["plain".to_string()],
            sites: Sites::default(),
            client_latency: None,
            clients_at_sites: false,
            changes: Vec::new(),
            shared_links: Vec::new(),
            shared_between: Vec::new(),
            loses_packets: false,
            link_tables: LinkTables::default(),
        }
    }

    pub fn has_tcp(&self) -> bool {
        self.links.iter().any(|link| link.transport.is_tcp())
    }
}

/// How messages reach replicas that are not neighbours.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Routing {
    /// Replicas on a path with the fewest hops forward the message. Each hop counts as a message.
    FewestHops,
    /// No relaying: messages to replicas that are not neighbours are dropped.
    Neighbours,
}

/// A link in one direction. Each ordered pair of replicas has its own.
#[derive(Clone, PartialEq, Debug)]
pub struct Link {
    /// The class under which messages on this link are counted: an index into [`Network::classes`].
    pub class: u8,
    /// One-way delay of a message, without queueing and transmission time.
    pub latency: Distribution,
    pub loss: Probability,
    /// Additional losses that come in bursts.
    pub bursts: Option<BurstLoss>,
    /// Random corruption of the content of messages.
    pub corruption: Option<Corruption>,
    /// The probability that a message arrives twice. Each copy has its own delay.
    pub duplication: Probability,
    /// Extra delays that let other messages overtake.
    pub reordering: Option<Reordering>,
    /// How messages are split into packets. If `None`, datagrams have no packet overhead, and TCP uses [`Packets::ETHERNET`].
    pub packets: Option<Packets>,
    /// If `None`, the bandwidth is unlimited.
    pub bandwidth: Option<Bandwidth>,
    /// With TCP, loss, bursts and corruption apply to each segment, and nothing is duplicated.
    pub transport: Transport,
}

impl Link {
    /// A link that only delays messages.
    pub fn faultless(latency: Distribution) -> Link {
        Link {
            class: 0,
            latency,
            loss: Probability::never(),
            bursts: None,
            corruption: None,
            duplication: Probability::never(),
            reordering: None,
            packets: None,
            bandwidth: None,
            transport: Transport::Datagram,
        }
    }
}

/// One queue for the messages of several pairs of nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SharedLink {
    /// For reports, such as `eu to us`.
    pub name: String,
    /// The key of the scenario that sets the bandwidth.
    pub key: &'static str,
    pub bandwidth: Bandwidth,
}

/// Reorders messages by delaying some of them.
#[derive(Clone, PartialEq, Debug)]
pub struct Reordering {
    pub probability: Probability,
    /// The additional delay of a reordered message.
    pub extra: RandomDuration,
}

/// The rate at which a link or a network interface transmits messages, one after the other in the order of sending.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bandwidth {
    /// At least 1.
    pub bytes_per_second: u64,
    /// The size of the queue, including the message in transmission. Messages that do not fit are dropped. Unlimited if `None`.
    pub queue_bytes: Option<u64>,
}

/// How messages are split into packets. Headers count as bytes sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Packets {
    /// Message bytes per packet, at least 1.
    pub payload_bytes: u32,
    pub header_bytes: u32,
}

/// Groups replicas into sites, such as regions. A replica without a site reaches all others over the first link definition.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Sites {
    /// The replicas of each site. A replica has at most one site; a site may be empty.
    pub members: Vec<NodeSet>,
    /// Indices into [`Network::links`], as a row-major matrix with a row per sending site and a column per receiving site.
    pub between: Vec<u32>,
}

/// A change of the network at a fixed time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScheduledChange {
    pub at: Time,
    pub change: NetworkChange,
}

/// A change of the topology or of the replicas' sites.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NetworkChange {
    /// `Links(id, linked, pairs)`: links (`true`) or unlinks (`false`) these pairs of nodes, until this change is undone or a
    /// later change names the same pair.
    Links(u32, bool, Vec<(u32, u32)>),
    /// Undoes the change with this id. Each of its pairs reverts to the latest remaining change that names the pair, or else
    /// to the original topology.
    Undo(u32),
    /// `Attach(nodes, neighbours)`: `nodes` lose all their links and are linked to `neighbours` instead. Earlier changes of their
    /// links no longer apply.
    Attach(NodeSet, NodeSet),
    /// These replicas move to another site: an index into [`Sites::members`], or `None` for no site.
    Move(NodeSet, Option<u16>),
}

/// The disks of a group of replicas. All other disks are unlimited, and complete forced writes (`fsync`) instantly.
#[derive(Clone, PartialEq, Debug)]
pub struct DiskGroup {
    /// A replica belongs to at most one group of disks.
    pub nodes: NodeSet,
    /// The duration of a forced write; `None` if writes complete instantly. A disk performs forced writes one at a time in FIFO
    /// order. Each covers the records that were appended before it was requested.
    pub sync: Option<RandomDuration>,
    /// The capacity of the disk; unlimited if `None`. Every record counts, whether forced or not, with
    /// [`crate::disk::FRAME_BYTES`] of framing. See [`crate::Actor::disk_full`].
    pub capacity_bytes: Option<u64>,
}

/// How the clocks of a group of replicas deviate from true time.
#[derive(Clone, PartialEq, Debug)]
pub struct ClockGroup {
    /// A replica belongs to at most one group of clocks.
    pub nodes: NodeSet,
    /// The error of the wall clock at the start, in ns.
    pub offset_ns: Spread,
    /// How much faster than true time the clocks run, in parts per billion.
    pub drift_ppb: Spread,
    pub wander: Option<Wander>,
    pub jumps: Option<ClockJumps>,
    /// The bound on the wall clock's error that replicas read with [`crate::Context::clock_bound`], in ns. It is not enforced,
    /// but the outcome reports clocks that exceeded it.
    pub bound_ns: Option<u64>,
}

impl ClockGroup {
    /// Clocks of the first `nodes` replicas, with an offset and a drift.
    pub fn of_all(nodes: u32, offset_ns: Spread, drift_ppb: Spread) -> Vec<ClockGroup> {
        vec![ClockGroup { nodes: NodeSet::range(0, nodes), offset_ns, drift_ppb, wander: None, jumps: None, bound_ns: None }]
    }
}

/// A periodic change of the drift, as daily temperature cycles cause in a crystal. Each clock has its own phase.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Wander {
    /// The maximum change of the drift in either direction, in parts per billion; not negative.
    pub amplitude_ppb: i64,
    /// The period in ns: at least [`crate::clock::WANDER_STEPS`].
    pub period: Nanos,
}

/// Random jumps of a wall clock, as when a time service steps the clock.
#[derive(Clone, PartialEq, Debug)]
pub struct ClockJumps {
    /// The true time between two jumps, at least 1 ns.
    pub every: RandomDuration,
    /// The signed size of a jump, in ns.
    pub by_ns: Spread,
}
