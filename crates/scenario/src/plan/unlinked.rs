//! Detects edge lists that were probably misread, because they number nodes from 1 or start with a header of node and edge
//! counts.

use super::NetworkPlan;
use quorate_engine::collections::HashSet;
use quorate_engine::topology::Topology;

impl NetworkPlan {
    /// Returns a warning if an edge list leaves some nodes isolated for the whole run.
    pub fn unlinked_warning(&self, node_count: u32) -> Option<String> {
        let Topology::Edges(edges) = &self.topology else { return None };
        if !self.changes.is_empty() {
            return None;
        }
        let linked_nodes: HashSet<u32> = edges.iter().flat_map(|(a, b)| [*a, *b]).collect();
        let first_unlinked = (0..node_count).find(|node| !linked_nodes.contains(node))?;
        let problem = match node_count as usize - linked_nodes.len() {
            1 => format!("node {first_unlinked} has no links, so it receives no messages"),
            count => format!("{count} nodes have no links, so they receive no messages; the first is node {first_unlinked}"),
        };
        let hint = match first_unlinked {
            0 if starts_with_node_and_edge_counts(edges) => {
                "; the first line of the list seems to contain the numbers of nodes and edges: remove it, and add first = 1 to the \
                 scenario"
            }
            0 => "; if the file numbers nodes from 1, add first = 1 beside \"file\"",
            _ => "",
        };
        Some(format!("{problem}{hint}"))
    }
}

/// Whether the first "edge" is really a header with the node count and edge count of the remaining list.
pub(crate) fn starts_with_node_and_edge_counts(edges: &[(u32, u32)]) -> bool {
    let Some((&(node_count, edge_count), remaining_edges)) = edges.split_first() else { return false };
    let nodes_in_rest: HashSet<u32> = remaining_edges.iter().flat_map(|(a, b)| [*a, *b]).collect();
    // The header may count both directions of each edge, whereas the parser keeps only one.
    [remaining_edges.len(), 2 * remaining_edges.len()].contains(&(edge_count as usize))
        && nodes_in_rest.len() == node_count as usize
}
