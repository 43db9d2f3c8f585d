//! Network topologies, which define the nodes that are directly linked. [`Topology`] describes one, [`Graph`] stores its links,
//! and [`Routes`] finds shortest paths.
//!
//! The topology of a scenario is first validated ([`Topology::validate`]) and then built once per run ([`Topology::graph`]).
//! Graphs are undirected and simple: no node is linked to itself, and no two nodes are linked twice. Random graphs are drawn from
//! the seed by our own generators, so that a seed gives the same links on every platform and in every version.
//!
//! `petgraph` is only a test oracle for components and shortest paths. It lacks these generators
//! and a search that prefers the lowest next hop, and its graphs take several times as much memory.
//!
//! Topologies are independent of latencies, faults and partitions: a link exists even if its ends are down. Clients are not part
//! of a topology.

mod erdos_renyi;
mod fixed;
mod graph;
pub(crate) mod overlay;
mod regular;
mod routes;
mod scale_free;
mod small_world;
mod validity;

pub use graph::Graph;
pub use routes::{BroadcastTree, Routes};
pub use validity::InvalidTopology;

use crate::base::id::NodeId;
use crate::base::random::{Draw, Probability, Purpose, RandomStreams};
use rand_chacha::rand_core::Rng;
use std::sync::Arc;

/// The maximum number of edges in a graph. That many edges take 2 GiB, and another 2 GiB while the graph is built.
pub const EDGES_MAX: u64 = 1 << 28;

/// The maximum number of attempts to generate a connected random graph.
pub const TRIES_MAX: u32 = 100;

/// The description of a topology. Use [`Topology::validate`] to check its parameters against the number of nodes.
#[derive(Clone, PartialEq, Debug, Default)]
pub enum Topology {
    /// All nodes are linked. No graph is built for it, because a million nodes would have 5 * 10^11 edges.
    #[default]
    Mesh,
    /// Each node is linked only to the hub.
    Star { hub: NodeId },
    /// A tree with the root 0, whose levels are filled from the left. Node `i` has the parent `(i - 1) / branching`.
    Tree {
        /// The maximum number of children of a node: at least 1.
        branching: u32,
    },
    /// A ring in the order of node numbers. Each node is linked to the nearest `reach` nodes on either side.
    Ring {
        /// From 1 to half the number of nodes.
        reach: u32,
    },
    /// Each node is linked to the next one in the order of node numbers.
    Line,
    /// A grid of `columns` nodes per row, numbered row by row. Each node has up to four neighbours. The last row may be shorter.
    Grid {
        /// From 1 to the number of nodes. `None`: the smallest number such that there are no more rows than columns.
        columns: Option<u32>,
        /// Whether the two ends of each row and column are linked as well, which makes the grid a torus.
        wraps: bool,
    },
    /// Groups of consecutive nodes, such as regions, of nearly equal size. The first nodes of each group are its gateways, and
    /// all gateways are linked.
    TwoLevel {
        /// From 1 to the number of nodes.
        groups: u32,
        /// Gateways per group: from 1 to the size of the smallest group.
        gateways: u32,
        inside: GroupLinks,
    },
    /// A graph drawn from a random graph model.
    Random {
        model: RandomGraphModel,
        /// Whether to regenerate the graph until it is connected, at most [`TRIES_MAX`] times. The result then follows the
        /// model's distribution conditioned on connectivity. Scale-free graphs are always connected.
        connected: bool,
        /// A separate seed, so that all runs use the same graph. `None`: the seed of the run.
        seed: Option<u64>,
    },
    /// An explicit, non-empty edge list. No edge may occur twice, in either direction.
    Edges(Arc<[(u32, u32)]>),
}

/// How the nodes of a group are linked in [`Topology::TwoLevel`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum GroupLinks {
    #[default]
    Mesh,
    /// Each node is linked to the group's gateways only.
    Star,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum RandomGraphModel {
    /// All nodes have the same degree, and all such graphs are about equally likely (Steger and Wormald 1999).
    Regular {
        /// From 1 to the number of nodes minus 1. The degree and the number of nodes cannot both be odd.
        degree: u32,
    },
    /// Each pair of nodes is linked with the same probability, independently of the others: G(n, p) (Gilbert 1959; usually named
    /// after Erdős and Rényi).
    ErdosRenyi(EdgeDensity),
    /// A ring in which some edges are rewired to a random node (Watts and Strogatz 1998).
    SmallWorld {
        /// The mean degree: even, from 2 to the number of nodes minus 1.
        degree: u32,
        /// The probability that an edge is rewired.
        rewire: Probability,
    },
    /// Nodes join one by one and link to existing nodes with probabilities proportional to their degrees (Barabási and Albert
    /// 1999). The first `edges` + 1 nodes are all linked.
    ScaleFree {
        /// The number of edges with which each node joins: from 1 to the number of nodes minus 1.
        edges: u32,
    },
}

/// How many of the possible edges exist, as a probability or as a mean degree.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum EdgeDensity {
    Probability(Probability),
    /// From 0 to the number of nodes minus 1.
    MeanDegree(f64),
}

impl Topology {
    /// The name in scenario files.
    pub fn name(&self) -> &'static str {
        match self {
            Topology::Mesh => "mesh",
            Topology::Star { .. } => "star",
            Topology::Tree { .. } => "tree",
            Topology::Ring { .. } => "ring",
            Topology::Line => "line",
            Topology::Grid { .. } => "grid",
            Topology::TwoLevel { .. } => "two-level",
            Topology::Random { model, .. } => match model {
                RandomGraphModel::Regular { .. } => "random-regular",
                RandomGraphModel::ErdosRenyi(_) => "erdos-renyi",
                RandomGraphModel::SmallWorld { .. } => "small-world",
                RandomGraphModel::ScaleFree { .. } => "scale-free",
            },
            Topology::Edges(_) => "edge-list",
        }
    }

    /// Builds the graph of a run; `None` for a mesh, which needs no graph.
    ///
    /// # Errors
    /// Fails if [`Topology::validate`] fails, or if none of [`TRIES_MAX`] random graphs was connected.
    pub fn graph(&self, nodes: u32, run_seed: u64) -> Result<Option<Graph>, InvalidTopology> {
        self.validate(nodes)?;
        let edges = match *self {
            Topology::Mesh => return Ok(None),
            Topology::Star { hub } => fixed::star(nodes, hub.0),
            Topology::Tree { branching } => fixed::tree(nodes, branching),
            Topology::Ring { reach } => fixed::ring(nodes, reach),
            Topology::Line => fixed::line(nodes),
            Topology::Grid { columns, wraps } => fixed::grid(nodes, columns, wraps),
            Topology::TwoLevel { groups, gateways, inside } => fixed::two_level(nodes, groups, gateways, inside),
            Topology::Random { model, connected, seed } => {
                return model.generate_graph(nodes, connected, seed.unwrap_or(run_seed)).map(Some);
            }
            Topology::Edges(ref edges) => edges.to_vec(),
        };
        Ok(Some(Graph::new(nodes, &edges)))
    }
}

impl RandomGraphModel {
    /// Generates a random graph. With `must_be_connected`, retries until the graph is connected.
    fn generate_graph(self, nodes: u32, must_be_connected: bool, seed: u64) -> Result<Graph, InvalidTopology> {
        let mut rng = TopologyRng(RandomStreams::from_seed(seed).sequential_generator(Purpose::Topology));
        let tries = if must_be_connected { TRIES_MAX } else { 1 };
        let graphs = (0..tries).map(|_| Graph::new(nodes, &self.edges(nodes, &mut rng)));
        let mut accepted = graphs.filter(|graph| !must_be_connected || graph.is_connected());
        accepted.next().ok_or(InvalidTopology::Unconnected { tries })
    }

    fn edges(self, nodes: u32, rng: &mut TopologyRng<impl Rng>) -> Vec<Edge> {
        match self {
            RandomGraphModel::Regular { degree } => regular::regular(nodes, degree, rng),
            RandomGraphModel::ErdosRenyi(density) => erdos_renyi::erdos_renyi(nodes, density.probability(nodes), rng),
            RandomGraphModel::SmallWorld { degree, rewire } => small_world::small_world(nodes, degree, rewire, rng),
            RandomGraphModel::ScaleFree { edges } => scale_free::scale_free(nodes, edges, rng),
        }
    }
}

impl EdgeDensity {
    pub fn probability(self, nodes: u32) -> f64 {
        match self {
            EdgeDensity::Probability(probability) => probability.to_f64(),
            EdgeDensity::MeanDegree(_) if nodes < 2 => 0.0,
            EdgeDensity::MeanDegree(mean) => mean / f64::from(nodes - 1),
        }
    }
}

/// The ids of two linked nodes, in either order.
type Edge = (u32, u32);

/// The source of randomness for all random graph models.
struct TopologyRng<R>(R);

impl<R: Rng> TopologyRng<R> {
    fn draw(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// A random number below `bound`, which must not be 0.
    fn below(&mut self, bound: usize) -> usize {
        Draw(self.draw()).below(bound as u64) as usize
    }
}
