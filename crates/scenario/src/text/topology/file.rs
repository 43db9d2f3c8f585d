//! Converts the graph in a file to a topology, and the latencies and losses of its edges to entries of `[[network.links]]`.

use super::graph::{EdgeValues, Graph, parse_graph};
use crate::plan::{DEFAULT_CLASS, LinkEntry, LinkOptions, LinkSelection, NodeSelection, starts_with_node_and_edge_counts};
use crate::text::cells::{Diagnostic, Repeated, Sheet};
use crate::text::network::check_entry_count;
use quorate_engine::collections::ChunkMap;
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::topology::{InvalidTopology, Topology};

/// `first` is the number that the file gives to node 0.
pub(super) fn parse_topology_file(
    sheet: Sheet<'_>,
    first: u32,
    node_count: u32,
    warnings: &mut Vec<Diagnostic>,
) -> Result<(Topology, Vec<LinkEntry>), Diagnostic> {
    let mut graph = parse_graph(sheet, warnings)?;
    if first == 0 {
        warnings.extend(close_gaps(&mut graph, node_count));
    }
    for edge in &mut graph.edges {
        let below_first = || format!("this node number is below first = {first}; write a lower \"first\"");
        let ends = edge.ends.0.checked_sub(first).zip(edge.ends.1.checked_sub(first));
        edge.ends = ends.ok_or_else(|| Diagnostic::new(edge.span.clone(), below_first()))?;
    }
    if let Some(edge) = graph.edges.iter().find(|edge| edge.ends.0.max(edge.ends.1) >= node_count) {
        let node = if edge.ends.0 >= node_count { edge.ends.0 } else { edge.ends.1 };
        let hint = if graph.has_names {
            let advice = "or else put names with spaces in quotes, and call the columns of any header source and target";
            format!("; the file names {0} nodes, so write nodes = {0}, {advice}", graph.nodes.len())
        } else if first > 0 {
            format!("; the file calls this node {}", u64::from(node) + u64::from(first))
        } else if *edge == graph.edges[0] && starts_with_node_and_edge_counts(&graph.distinct_edges()) {
            "; this line seems to contain the node and edge counts: remove it".to_string()
        } else if graph.edges.iter().all(|edge| edge.ends.0.min(edge.ends.1) > 0 && edge.ends.0.max(edge.ends.1) <= node_count) {
            "; if the file numbers nodes from 1, add first = 1 beside \"file\"".to_string()
        } else if let count = graph.nodes.len()
            && count <= node as usize
        {
            format!("; the file names {count} nodes, and with nodes = {count} they are renumbered")
        } else {
            String::new()
        };
        let invalid = InvalidTopology::UnknownNode { index: 0, node, nodes: node_count };
        return Err(Diagnostic::new(edge.span.clone(), format!("{invalid}{hint}")));
    }
    Ok((Topology::Edges(graph.distinct_edges().into()), link_entries(&graph, node_count, warnings)?))
}

/// Numbers the nodes from 0 if only gaps between their numbers keep them from fitting the scenario.
fn close_gaps(graph: &mut Graph, node_count: u32) -> Option<Diagnostic> {
    let (lowest, highest) = (*graph.nodes.first()?, *graph.nodes.last()?);
    let has_gaps = (highest - lowest) as usize >= graph.nodes.len();
    let exceeds = graph.edges.iter().any(|edge| edge.ends.0.max(edge.ends.1) >= node_count);
    // In a list with fewer nodes than the scenario, a high number is more likely a mistake.
    let fits = || match graph.declares_nodes {
        true => graph.nodes.len() <= node_count as usize,
        false => graph.nodes.len() == node_count as usize && !starts_with_node_and_edge_counts(&graph.distinct_edges()),
    };
    if !has_gaps || !exceeds || !fits() {
        return None;
    }
    let rank = |number: u32| graph.nodes.partition_point(|other| *other < number) as u32;
    for edge in &mut graph.edges {
        edge.ends = (rank(edge.ends.0), rank(edge.ends.1));
    }
    let numbering = format!("{lowest} is n0, and {highest} is n{}", rank(highest));
    Some(Diagnostic::new(0..0, format!("the numbers of the nodes have gaps, so the nodes count in ascending order: {numbering}")))
}

/// Returns one entry for each edge with a latency or loss, or a single entry if all edges are alike. A direction that a directed
/// graph omits takes the values of the opposite direction.
fn link_entries(graph: &Graph, node_count: u32, warnings: &mut Vec<Diagnostic>) -> Result<Vec<LinkEntry>, Diagnostic> {
    let selection = |low, high| NodeSelection { nodes: NodeSet::range(low, high), regions: Vec::new() };
    if graph.values.iter().all(|values| *values == graph.values[0]) {
        let all_links = LinkSelection::Within(selection(0, node_count));
        return Ok(graph.values.first().and_then(|values| link_entry(all_links, *values)).into_iter().collect());
    }
    let mut values_by_ends = ChunkMap::new();
    let mut conflicts = Repeated::default();
    for (edge, values) in graph.edges.iter().zip(&graph.values) {
        let (a, b) = edge.ends;
        let ends = if graph.is_directed { (a, b) } else { (a.min(b), a.max(b)) };
        if values_by_ends.entry(ends).or_insert(*values) != values {
            let message = "this edge is skipped, because an earlier one with other values links the same nodes";
            conflicts.add(|| Diagnostic::new(edge.span.clone(), message));
        }
    }
    warnings.extend(conflicts.into_warning());
    let mut entries = Vec::new();
    for (&(a, b), values) in &values_by_ends {
        let (from, to) = (selection(a, a + 1), selection(b, b + 1));
        let ends = match values_by_ends.get(&(b, a)) {
            Some(opposite) if opposite != values => LinkSelection::OneWay(from, to),
            Some(_) if a > b => continue,
            _ => LinkSelection::Between(from, to),
        };
        entries.extend(link_entry(ends, *values));
        check_entry_count(entries.len(), node_count, "edges with values of their own")
            .map_err(|message| Diagnostic::new(0..0, message))?;
    }
    Ok(entries)
}

fn link_entry(ends: LinkSelection, values: EdgeValues) -> Option<LinkEntry> {
    let latency = values.latency.map(|ns| Distribution::Constant { ns });
    let options = LinkOptions { latency, loss: values.loss, ..LinkOptions::default() };
    (values != EdgeValues::default()).then(|| LinkEntry { name: DEFAULT_CLASS.to_string(), ends, options })
}
