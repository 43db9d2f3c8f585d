//! Edge lists of the deterministic topologies. For very few nodes, a list may repeat an edge, which [`super::Graph`] ignores.

use super::{Edge, GroupLinks};

pub(super) fn star(nodes: u32, hub: u32) -> Vec<Edge> {
    (0..nodes).filter(|&node| node != hub).map(|node| (hub, node)).collect()
}

pub(super) fn tree(nodes: u32, branching: u32) -> Vec<Edge> {
    (1..nodes).map(|node| ((node - 1) / branching, node)).collect()
}

/// Links each node to the next `reach` nodes on the ring.
pub(super) fn ring(nodes: u32, reach: u32) -> Vec<Edge> {
    let successor = |node: u32, steps: u32| ((u64::from(node) + u64::from(steps)) % u64::from(nodes)) as u32;
    (0..nodes).flat_map(|node| (1..=reach).map(move |steps| (node, successor(node, steps)))).collect()
}

pub(super) fn line(nodes: u32) -> Vec<Edge> {
    (1..nodes).map(|node| (node - 1, node)).collect()
}

/// Links each node to its right and lower neighbours. With `wraps`, also links the two ends of each row and column.
pub(super) fn grid(nodes: u32, columns: Option<u32>, wraps: bool) -> Vec<Edge> {
    let columns = columns.unwrap_or_else(|| default_columns(nodes));
    let mut edges = Vec::new();
    for node in 0..nodes {
        let row_start = node - node % columns;
        let is_row_end = node + 1 == nodes || node + 1 == row_start + columns;
        let right = if is_row_end { wraps.then_some(row_start) } else { Some(node + 1) };
        let below = node.checked_add(columns).filter(|&below| below < nodes).or(wraps.then_some(node % columns));
        edges.extend([right, below].into_iter().flatten().map(|neighbour| (node, neighbour)));
    }
    edges
}

/// The smallest number of columns such that there are no more rows than columns.
fn default_columns(nodes: u32) -> u32 {
    let root = nodes.isqrt();
    if root * root == nodes { root } else { root + 1 }
}

/// The first node of a group. For `group == groups`, the end of the last group.
fn group_start(nodes: u32, groups: u32, group: u32) -> u32 {
    (u64::from(nodes) * u64::from(group) / u64::from(groups)) as u32
}

/// Links all gateways (the first nodes of each group) to each other, and the nodes within each group according to `group_links`.
pub(super) fn two_level(nodes: u32, groups: u32, gateways: u32, group_links: GroupLinks) -> Vec<Edge> {
    let group_ranges = || (0..groups).map(|group| group_start(nodes, groups, group)..group_start(nodes, groups, group + 1));
    let all_gateways: Vec<u32> = group_ranges().flat_map(|range| range.start..range.start + gateways).collect();
    let gateway_edges =
        all_gateways.iter().enumerate().flat_map(|(index, &a)| all_gateways[index + 1..].iter().map(move |&b| (a, b)));
    let group_edges = group_ranges().flat_map(|range| {
        // The gateways are already linked to each other.
        let members = range.start + gateways..range.end;
        members.flat_map(move |member| {
            let neighbours = match group_links {
                GroupLinks::Mesh => range.start..member,
                GroupLinks::Star => range.start..range.start + gateways,
            };
            neighbours.map(move |other| (other, member))
        })
    });
    gateway_edges.chain(group_edges).collect()
}

/// An upper bound on the number of edges of [`two_level`], assuming that every group is as large as the largest group.
pub(super) fn two_level_edge_bound(nodes: u32, groups: u32, gateways: u32, group_links: GroupLinks) -> u64 {
    let pairs = |count: u64| count * count.saturating_sub(1) / 2;
    let largest_group = u64::from(nodes.div_ceil(groups));
    let group_edges = match group_links {
        GroupLinks::Mesh => u64::from(groups) * pairs(largest_group),
        GroupLinks::Star => u64::from(nodes) * u64::from(gateways),
    };
    pairs(u64::from(groups) * u64::from(gateways)).saturating_add(group_edges)
}
