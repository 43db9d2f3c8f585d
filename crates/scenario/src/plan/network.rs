//! The validated contents of `[network]` and `[regions]`.

use quorate_engine::fault::{BurstLoss, Corruption};
use quorate_engine::groups::group_in_order;
use quorate_engine::id::NodeSet;
use quorate_engine::latency::{Distribution, RandomDuration};
use quorate_engine::random::Probability;
use quorate_engine::setup::{Bandwidth, Link, Packets, Reordering, Routing};
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::topology::Topology;
use quorate_engine::transport::Transport;
use std::fmt;

/// The `[network]` section.
#[derive(Clone, PartialEq, Debug)]
pub struct NetworkPlan {
    pub topology: Topology,
    pub routing: Routing,
    pub reroute_after: Option<Nanos>,
    /// The default for all links.
    pub link: Link,
    /// One-way delay between a client and its home replica. `None` means no delay.
    pub client_latency: Option<RandomDuration>,
    pub matrix: Option<Matrix>,
    /// Links that differ from the default. The first entry that matches a link applies.
    pub links: Vec<LinkEntry>,
    pub changes: Vec<ChangeEntry>,
}

/// A region, or a zone such as `eu/a` of the region `eu`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Region {
    pub name: String,
    /// The nodes at the start of the run. No node is in two regions.
    pub nodes: NodeSet,
}

impl NetworkPlan {
    /// Returns the mean round-trip time between nodes, or `None` if the latency may differ between links or change during the
    /// run.
    pub fn rtt(&self) -> Option<Nanos> {
        let has_latency_override = self.links.iter().any(|entry| entry.options.latency.is_some());
        let is_uniform = self.matrix.is_none() && !has_latency_override && self.changes.is_empty();
        is_uniform.then(|| libm::round(2.0 * self.link.latency.mean()) as Nanos)
    }

    pub fn has_packets(&self) -> bool {
        self.link.packets.is_some() || self.links.iter().any(|entry| entry.options.packets.is_some()) || self.has_tcp()
    }

    pub fn has_tcp(&self) -> bool {
        self.link.transport.is_tcp() || self.links.iter().any(|entry| entry.options.transport.is_some_and(Transport::is_tcp))
    }
}

impl Region {
    /// Strips the zone from a name: both `eu/a` and `eu` give `eu`.
    pub fn region_part(name: &str) -> &str {
        name.split_once('/').map_or(name, |(region, _)| region)
    }

    /// Returns the nodes of each region, including those of its zones. Regions are in order of first appearance.
    pub fn with_zones(regions: &[Region]) -> Vec<NodeSet> {
        let groups = group_in_order(regions.iter().map(|region| (Region::region_part(&region.name), region.nodes.ranges())));
        groups.into_iter().map(|(_, ranges)| NodeSet::from_ranges(ranges.concat())).collect()
    }

    /// Whether `name` refers to this entry, either exactly or as the region that contains this zone.
    pub fn matches(&self, name: &str) -> bool {
        self.name == name || Region::region_part(&self.name) == name
    }
}

/// Row indices in a latency matrix, as `[zone, region]`. An index is `None` if the matrix lacks that name.
pub(crate) type MatrixIndices = [Option<usize>; 2];

/// The `[network.matrix]` section: latencies between regions.
#[derive(Clone, PartialEq, Debug)]
pub struct Matrix {
    /// Regions or zones, in the order of rows and columns.
    pub regions: Vec<String>,
    /// One-way latencies, indexed as `[sender][receiver]`. `None` marks a missing value.
    pub one_way: Vec<Vec<Option<Distribution>>>,
}

impl Matrix {
    /// Looks up both the zone `name` and the region that contains it.
    pub(crate) fn indices(&self, name: &str) -> MatrixIndices {
        let index = |name: &str| self.regions.iter().position(|region| region == name);
        [index(name), index(Region::region_part(name))]
    }

    /// Returns the one-way latency between two locations, if the matrix has a value. A zone's value takes precedence over its
    /// region's.
    pub(crate) fn between(&self, from: MatrixIndices, to: MatrixIndices) -> Option<&Distribution> {
        let pairs = from.into_iter().flat_map(|from| to.map(|to| Some((from?, to?))));
        pairs.flatten().find_map(|(from, to)| self.one_way[from][to].as_ref())
    }
}

/// An entry of `[[network.links]]`.
#[derive(Clone, PartialEq, Debug)]
pub struct LinkEntry {
    /// The link class: the name under which message statistics list these links.
    pub name: String,
    pub ends: LinkSelection,
    pub options: LinkOptions,
}

/// Overrides for a link's properties. `None` leaves a property unchanged.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct LinkOptions {
    pub latency: Option<Distribution>,
    pub loss: Option<Probability>,
    pub duplication: Option<Probability>,
    pub reordering: Option<Reordering>,
    pub bursts: Option<BurstLoss>,
    pub corruption: Option<Corruption>,
    pub packets: Option<Packets>,
    pub bandwidth: Option<Bandwidth>,
    pub transport: Option<Transport>,
}

/// Selects links by their endpoints.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LinkSelection {
    /// From the first set to the second.
    OneWay(NodeSelection, NodeSelection),
    /// Between two sets, in both directions.
    Between(NodeSelection, NodeSelection),
    /// Between nodes of the same set.
    Within(NodeSelection),
}

/// Nodes selected by number or by region. Regions are kept by name, because nodes can move between regions during the run.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct NodeSelection {
    pub nodes: NodeSet,
    /// Names of regions or zones.
    pub regions: Vec<String>,
}

/// An entry of `[[network.changes]]`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangeEntry {
    pub at: Time,
    /// Time after which the change is undone.
    pub duration: Option<Nanos>,
    pub change: ChangeKind,
}

impl fmt::Display for ChangeEntry {
    /// Formats the entry like `remove link 0-1 for 5s`. The alternate form `{:#}` prints node ranges with an inclusive end.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.change {
            ChangeKind::Add(links) => f.write_str(&describe_links("add", links))?,
            ChangeKind::Remove(links) => f.write_str(&describe_links("remove", links))?,
            ChangeKind::Attach(nodes, to) if f.alternate() => write!(f, "attach {nodes:#} to {to:#} only")?,
            ChangeKind::Move(nodes, to) if f.alternate() => write!(f, "move {nodes:#} to {to}")?,
            ChangeKind::Attach(nodes, to) => write!(f, "attach {{{nodes}}} to {{{to}}} only")?,
            ChangeKind::Move(nodes, to) => write!(f, "move {{{nodes}}} to {to}")?,
        }
        self.duration.map_or(Ok(()), |duration| write!(f, " for {}", format_duration(duration)))
    }
}

/// Lists up to five links; for more, prints only their count.
fn describe_links(verb: &str, links: &[(u32, u32)]) -> String {
    let pairs = || links.iter().map(|(a, b)| format!("{a}-{b}")).collect::<Vec<String>>().join(", ");
    match links.len() {
        1 => format!("{verb} link {}", pairs()),
        2..=5 => format!("{verb} links {}", pairs()),
        count => format!("{verb} {count} links"),
    }
}

/// A change of the network during the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangeKind {
    Add(Vec<(u32, u32)>),
    Remove(Vec<(u32, u32)>),
    /// `Attach(nodes, neighbours)` replaces all links of `nodes` with links to `neighbours`.
    Attach(NodeSet, NodeSet),
    /// Moves nodes to the region or zone with this name.
    Move(NodeSet, String),
}

impl LinkSelection {
    /// Returns the one or two endpoint selections, in file order.
    pub(crate) fn sets(&self) -> Vec<&NodeSelection> {
        match self {
            LinkSelection::OneWay(first, second) | LinkSelection::Between(first, second) => vec![first, second],
            LinkSelection::Within(set) => vec![set],
        }
    }
}

impl LinkOptions {
    pub(crate) fn apply(&self, link: &mut Link) {
        let LinkOptions { latency, loss, duplication, reordering, bursts, corruption, packets, bandwidth, transport } = self;
        link.latency = latency.as_ref().unwrap_or(&link.latency).clone();
        link.loss = loss.unwrap_or(link.loss);
        link.duplication = duplication.unwrap_or(link.duplication);
        link.reordering = reordering.clone().or(link.reordering.take());
        link.bursts = bursts.or(link.bursts);
        link.corruption = corruption.or(link.corruption);
        link.packets = packets.or(link.packets);
        link.bandwidth = bandwidth.or(link.bandwidth);
        link.transport = transport.unwrap_or(link.transport);
    }
}
