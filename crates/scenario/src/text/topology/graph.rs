//! The graph in a file of any format. The caller checks that its nodes exist.

use super::{dot, edge_list, gml, graphml};
use crate::text::cells::{Diagnostic, Repeated, Sheet};
use quorate_engine::collections::HashSet;
use quorate_engine::random::Probability;
use quorate_engine::time::Nanos;
use std::ops::Range;

/// An edge and its position in the text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Edge {
    pub(super) ends: (u32, u32),
    pub(super) span: Range<usize>,
}

/// The properties that a file gives to an edge.
#[derive(Clone, Copy, PartialEq, Default)]
pub(super) struct EdgeValues {
    pub(super) latency: Option<Nanos>,
    pub(super) loss: Option<Probability>,
}

/// The content of a file.
#[derive(Default)]
pub(super) struct Graph {
    /// In file order. Several edges may link the same nodes.
    pub(super) edges: Vec<Edge>,
    /// The values of each edge. Empty if the format has none.
    pub(super) values: Vec<EdgeValues>,
    /// Whether the values apply in the direction of their edge only.
    pub(super) is_directed: bool,
    /// The numbers of all nodes in ascending order, also of those without an edge.
    pub(super) nodes: Vec<u32>,
    /// Whether the file lists its nodes apart from its edges.
    pub(super) declares_nodes: bool,
    /// Whether the nodes have names, and the numbers of their order.
    pub(super) has_names: bool,
}

impl Graph {
    /// Returns the first edge between each pair of nodes.
    pub(super) fn distinct_edges(&self) -> Vec<(u32, u32)> {
        let mut seen = HashSet::default();
        self.edges.iter().map(|edge| edge.ends).filter(|&(a, b)| seen.insert((a.min(b), a.max(b)))).collect()
    }

    /// Replaces the ends of the edges, which must be indices into `numbers`.
    pub(super) fn renumber(&mut self, mut numbers: Vec<u32>) {
        for edge in &mut self.edges {
            edge.ends = (numbers[edge.ends.0 as usize], numbers[edge.ends.1 as usize]);
        }
        numbers.sort_unstable();
        numbers.dedup();
        self.nodes = numbers;
    }

    /// Shadow requires a loop for the hosts that share a node, and graphs of mail have one for each note to oneself.
    fn remove_loops(&mut self) -> Option<Diagnostic> {
        let is_loop = |edge: &Edge| edge.ends.0 == edge.ends.1;
        let mut loops = Repeated::default();
        for edge in self.edges.iter().filter(|edge| is_loop(edge)) {
            loops.add(|| Diagnostic::new(edge.span.clone(), "this edge from a node to itself is skipped"));
        }
        let mut edges = self.edges.iter();
        self.values.retain(|_| !is_loop(edges.next().expect("each value has an edge")));
        self.edges.retain(|edge| !is_loop(edge));
        loops.into_warning()
    }
}

/// Recognises the format by the content.
// The playground loads this code on demand, and finds it by its name.
#[inline(never)]
pub(super) fn parse_graph(sheet: Sheet<'_>, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
    let text = sheet.text;
    let mut graph = if gml::is_gml(text) {
        gml::parse_graph(text, warnings)?
    } else if dot::is_dot(text) {
        dot::parse_graph(text, warnings)?
    } else if graphml::is_graphml(text) {
        graphml::parse_graph(text, warnings)?
    } else if text.trim_start().starts_with(['<', '{', '[', '*']) {
        return Err(Diagnostic::new(
            0..0,
            "unknown format of a graph; write GraphML, GML, DOT, or one edge per line, such as 0 1",
        ));
    } else {
        edge_list::parse_graph(sheet, warnings)?
    };
    warnings.extend(graph.remove_loops());
    if graph.edges.is_empty() {
        return Err(Diagnostic::new(0..0, "the file has no edges; write one per line, such as 0 1"));
    }
    Ok(graph)
}

#[cfg(test)]
pub(super) fn parse_edges(text: &str) -> Result<Vec<(u32, u32)>, Diagnostic> {
    parse_graph(text.into(), &mut Vec::new()).map(|graph| graph.distinct_edges())
}
