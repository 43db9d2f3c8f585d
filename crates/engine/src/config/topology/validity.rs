//! Validates the parameters of a topology against the number of nodes, and formats the errors for users.

use super::{EDGES_MAX, EdgeDensity, GroupLinks, RandomGraphModel, Topology, fixed};
use crate::base::collections::HashMap;
use std::fmt;

impl Topology {
    /// Checks whether the parameters fit the number of nodes.
    ///
    /// # Errors
    /// Returns the first invalid parameter.
    pub fn validate(&self, nodes: u32) -> Result<(), InvalidTopology> {
        match *self {
            Topology::Mesh => Ok(()),
            Topology::Star { hub } if hub.0 >= nodes => Err(InvalidTopology::Hub { hub: hub.0, nodes }),
            Topology::Tree { branching: 0 } => Err(InvalidTopology::NoBranching),
            Topology::Star { .. } | Topology::Tree { .. } | Topology::Line => check_edge_count(u64::from(nodes)),
            // A ring of one or two nodes may have a reach of 1.
            Topology::Ring { reach } if reach == 0 || reach > (nodes / 2).max(1) => Err(InvalidTopology::Reach { reach, nodes }),
            Topology::Ring { reach } => check_edge_count(u64::from(nodes) * u64::from(reach)),
            Topology::Grid { columns: Some(columns), .. } if columns == 0 || columns > nodes => {
                Err(InvalidTopology::Columns { columns, nodes })
            }
            Topology::Grid { .. } => check_edge_count(2 * u64::from(nodes)),
            Topology::TwoLevel { groups, gateways, inside } => validate_two_level(nodes, groups, gateways, inside),
            Topology::Random { model, connected, .. } => model.validate(nodes, connected),
            Topology::Edges(ref edges) => check_edge_list(edges, nodes),
        }
    }
}

impl RandomGraphModel {
    fn validate(self, nodes: u32, connected: bool) -> Result<(), InvalidTopology> {
        let other_nodes = nodes.saturating_sub(1);
        let pairs = u64::from(nodes) * u64::from(other_nodes) / 2;
        use RandomGraphModel::*;
        match self {
            Regular { degree: 0 } | SmallWorld { degree: 0, .. } => Err(InvalidTopology::NoDegree),
            Regular { degree } | SmallWorld { degree, .. } if degree > other_nodes => {
                Err(InvalidTopology::DegreeTooLarge { degree, nodes })
            }
            SmallWorld { degree, .. } if degree % 2 == 1 => Err(InvalidTopology::OddDegree { degree }),
            Regular { degree } if degree % 2 == 1 && nodes % 2 == 1 => Err(InvalidTopology::OddDegreeSum { degree, nodes }),
            Regular { degree: 1 } if connected && nodes > 2 => Err(InvalidTopology::SeparatePairs { nodes }),
            Regular { degree } | SmallWorld { degree, .. } => check_edge_count(u64::from(nodes) * u64::from(degree) / 2),
            // This check also rejects NaN.
            ErdosRenyi(EdgeDensity::MeanDegree(mean)) if !(0.0..=f64::from(other_nodes)).contains(&mean) => {
                Err(InvalidTopology::MeanDegree { mean, others: other_nodes })
            }
            ErdosRenyi(density) => {
                let expected = density.probability(nodes) * pairs as f64;
                // With a margin of six standard deviations, only one graph in 10^9 exceeds this estimate.
                check_edge_count((expected + 6.0 * expected.sqrt()) as u64)
            }
            ScaleFree { edges } if edges == 0 || edges > other_nodes => Err(InvalidTopology::EdgesPerNode { edges, nodes }),
            ScaleFree { edges } => check_edge_count(u64::from(nodes) * u64::from(edges)),
        }
    }
}

fn validate_two_level(nodes: u32, groups: u32, gateways: u32, inside: GroupLinks) -> Result<(), InvalidTopology> {
    if groups == 0 || groups > nodes {
        return Err(InvalidTopology::Groups { groups, nodes });
    }
    let smallest_group = nodes / groups;
    if gateways == 0 || gateways > smallest_group {
        return Err(InvalidTopology::Gateways { gateways, smallest: smallest_group });
    }
    check_edge_count(fixed::two_level_edge_bound(nodes, groups, gateways, inside))
}

fn check_edge_count(edges: u64) -> Result<(), InvalidTopology> {
    if edges > EDGES_MAX { Err(InvalidTopology::TooManyEdges { edges }) } else { Ok(()) }
}

fn check_edge_list(edges: &[(u32, u32)], nodes: u32) -> Result<(), InvalidTopology> {
    if edges.is_empty() {
        return Err(InvalidTopology::NoEdges);
    }
    check_edge_count(edges.len() as u64)?;
    let mut edge_positions = HashMap::default();
    for (index, &(a, b)) in edges.iter().enumerate() {
        if let Some(node) = [a, b].into_iter().find(|&node| node >= nodes) {
            return Err(InvalidTopology::UnknownNode { index, node, nodes });
        }
        if a == b {
            return Err(InvalidTopology::SelfLoop { index, node: a });
        }
        if let Some(first) = edge_positions.insert((a.min(b), a.max(b)), index) {
            return Err(InvalidTopology::RepeatedEdge { index, first, edge: (a, b) });
        }
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum InvalidTopology {
    Hub { hub: u32, nodes: u32 },
    NoBranching,
    Reach { reach: u32, nodes: u32 },
    Columns { columns: u32, nodes: u32 },
    Groups { groups: u32, nodes: u32 },
    Gateways { gateways: u32, smallest: u32 },
    NoDegree,
    DegreeTooLarge { degree: u32, nodes: u32 },
    OddDegree { degree: u32 },
    OddDegreeSum { degree: u32, nodes: u32 },
    SeparatePairs { nodes: u32 },
    MeanDegree { mean: f64, others: u32 },
    EdgesPerNode { edges: u32, nodes: u32 },
    NoEdges,
    UnknownNode { index: usize, node: u32, nodes: u32 },
    SelfLoop { index: usize, node: u32 },
    RepeatedEdge { index: usize, first: usize, edge: (u32, u32) },
    TooManyEdges { edges: u64 },
    Unconnected { tries: u32 },
}

impl fmt::Display for InvalidTopology {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use InvalidTopology::*;
        match *self {
            Hub { hub, nodes } => write!(f, "the hub, node {hub}, does not exist; {}", describe_nodes(nodes)),
            NoBranching => f.write_str("the branching factor of a tree must be at least 1"),
            Reach { reach, nodes } => {
                let max = (nodes / 2).max(1);
                write!(f, "the reach of a ring of {nodes} nodes must be 1 to {max}, not {reach}")
            }
            Columns { columns, nodes } => {
                write!(f, "a grid of {nodes} nodes must have 1 to {nodes} columns, not {columns}")
            }
            Groups { groups, nodes } => write!(f, "the number of groups must be 1 to {nodes} (the node count), not {groups}"),
            Gateways { gateways, smallest } => {
                write!(f, "the gateways per group must be 1 to {smallest} (the size of the smallest group), not {gateways}")
            }
            NoDegree => f.write_str("the degree must be at least 1"),
            DegreeTooLarge { degree, nodes } => {
                write!(f, "the degree must be below {nodes} (the node count), not {degree}")
            }
            OddDegree { degree } => {
                let (below, above) = (degree - 1, degree + 1);
                write!(f, "the degree of a small-world graph must be even, not {degree}; write {below} or {above}")
            }
            OddDegreeSum { degree, nodes } => write!(
                f,
                "no regular graph has {nodes} nodes of degree {degree}, because the sum of degrees, {}, is odd; make the \
                 degree or the number of nodes even",
                u64::from(degree) * u64::from(nodes)
            ),
            SeparatePairs { nodes } => {
                write!(f, "{nodes} nodes of degree 1 form disconnected pairs; raise the degree or write connected = false")
            }
            MeanDegree { mean, others } => {
                write!(f, "the mean degree must be 0 to {others} (the node count minus 1), not {mean}")
            }
            EdgesPerNode { edges, nodes } => {
                write!(f, "the edges per new node must be at least 1 and below {nodes} (the node count), not {edges}")
            }
            NoEdges => f.write_str("the edge list is empty; write at least one edge, such as [[0, 1]]"),
            UnknownNode { node, nodes, .. } => write!(f, "node {node} does not exist; {}", describe_nodes(nodes)),
            SelfLoop { node, .. } => write!(f, "an edge links node {node} to itself"),
            RepeatedEdge { first, edge: (a, b), .. } => {
                write!(f, "nodes {a} and {b} are already linked by edge {first} of the list (counting from 0)")
            }
            TooManyEdges { edges } => write!(f, "the topology could have {edges} edges; the maximum is {EDGES_MAX}"),
            Unconnected { tries } => {
                write!(f, "none of {tries} random graphs was connected; make the graph denser or write connected = false")
            }
        }
    }
}

fn describe_nodes(nodes: u32) -> String {
    match nodes {
        1 => "the only node is 0".to_string(),
        _ => format!("the nodes are 0 to {}", nodes.saturating_sub(1)),
    }
}

impl std::error::Error for InvalidTopology {}
