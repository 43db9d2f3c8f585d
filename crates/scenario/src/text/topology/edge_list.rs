//! Parses the file of a graph: DOT, GML, or an edge list with two node numbers on each line. The caller checks that the nodes
//! exist.

use super::{dot, gml};
use crate::text::cells::{self, Cell, Diagnostic, Shape, numbers};
use crate::text::line_column;
use crate::units::quoted;
use quorate_engine::collections::{HashMap, HashSet};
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
    /// The numbers of the nodes in ascending order, if the format declares them.
    pub(super) declared: Vec<u32>,
}

impl Graph {
    /// Returns the first edge between each pair of nodes.
    pub(super) fn distinct_edges(&self) -> Vec<(u32, u32)> {
        let mut seen = HashSet::default();
        self.edges.iter().map(|edge| edge.ends).filter(|&(a, b)| seen.insert((a.min(b), a.max(b)))).collect()
    }
}

/// Recognises the format by the content.
// The playground loads this code on demand, and finds it by its name.
#[inline(never)]
pub(super) fn parse_graph(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
    let graph = if gml::is_gml(text) {
        gml::parse_graph(text, warnings)?
    } else if dot::is_dot(text) {
        Graph { edges: dot::parse_edges(text, warnings)?, ..Graph::default() }
    } else if text.trim_start().starts_with(['<', '{', '[', '*', '%']) {
        return Err(Diagnostic::new(0..0, "unknown format of a graph; write GML, DOT, or one edge per line, such as 0 1"));
    } else {
        Graph { edges: parse_rows(text, warnings)?, ..Graph::default() }
    };
    if let Some(edge) = graph.edges.iter().find(|edge| edge.ends.0 == edge.ends.1) {
        return Err(Diagnostic::new(edge.span.clone(), format!("node {} is linked to itself; remove this edge", edge.ends.0)));
    }
    if graph.edges.is_empty() {
        return Err(Diagnostic::new(0..0, "the file has no edges; write one per line, such as 0 1"));
    }
    Ok(graph)
}

/// Parses one edge from each row, after an optional header.
fn parse_rows(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<Vec<Edge>, Diagnostic> {
    let mut edges = Vec::new();
    let mut offset_by_edge = HashMap::default();
    let (mut is_first_row, mut index_columns) = (true, 0);
    cells::for_each_row(text.into(), Shape::Pairs, warnings, |row| {
        let row = &row[..row.len().min(cells::trimmed(row).len().max(2))];
        if std::mem::take(&mut is_first_row) {
            let names = &row[cells::unnamed_columns(row)..];
            if names.len() >= 2 && names.iter().all(|cell| cell.text.starts_with(char::is_alphabetic)) {
                index_columns = row.len() - names.len();
                return Ok(());
            }
        }
        let edge = parse_edge(text, &row[index_columns.min(row.len() - 1)..])?;
        if let Some(earlier_offset) = offset_by_edge.insert(edge.ends, edge.span.start) {
            let (line, _) = line_column(text.as_bytes(), earlier_offset);
            return Err(Diagnostic::new(edge.span, format!("duplicate edge, already on line {line}; remove one")));
        }
        edges.push(edge);
        Ok(())
    })?;
    Ok(edges)
}

fn parse_edge(text: &str, row: &[Cell<'_>]) -> Result<Edge, Diagnostic> {
    let whole_row = cells::joined(text, row);
    match row {
        // networkx writes the attributes of each edge, even if there are none.
        [a, b] | [a, b, Cell { text: "{}", .. }] => Ok(Edge { ends: (parse_node(a)?, parse_node(b)?), span: whole_row.span }),
        [_, _, third, ..] => Err(third.diagnostic(
            "unexpected third column; remove it. Latencies belong in the scenario, under [[network.links]], or in a GML file",
        )),
        _ => Err(whole_row.diagnostic(format!("invalid edge {}; write two nodes, such as 0 1 or 0,1", quoted(whole_row.text)))),
    }
}

pub(super) fn parse_node(cell: &Cell<'_>) -> Result<u32, Diagnostic> {
    if let Some(node) = cell.text.parse().ok().filter(|_| numbers::starts_with_digit(cell.text)) {
        return Ok(node);
    }
    // pandas and numpy write whole numbers as floats: `3.0`, `3.000000000000000000e+00`. But `3.000` may be three thousand.
    let decimal = numbers::expand_exponent(&cell.text.replace(',', ".")).unwrap_or_default();
    let (digits, fraction) = decimal.split_once('.').unwrap_or((&decimal, ""));
    let is_whole = fraction.bytes().all(|byte| byte == b'0') && (fraction.len() != 3 || cell.text.contains(['e', 'E']));
    if !numbers::is_digits(digits) || !is_whole {
        return Err(cell.diagnostic(format!("invalid node {}; write a whole number from 0", quoted(cell.text))));
    }
    digits.parse().map_err(|_| cell.diagnostic(format!("node number {digits:.40} is too large; the maximum is {}", u32::MAX)))
}

#[cfg(test)]
pub(super) fn parse_edge_list(text: &str) -> Result<Vec<(u32, u32)>, Diagnostic> {
    parse_graph(text, &mut Vec::new()).map(|graph| graph.distinct_edges())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_forms_of_edge_lists_are_accepted() {
        let text = "# a comment\n0 1\n\n  1,2\r\n2\t 3   # beside it\n3 , 0\n4294967295 0";
        assert_eq!(parse_edge_list(text), Ok(vec![(0, 1), (1, 2), (2, 3), (3, 0), (u32::MAX, 0)]));
        for text in [
            "source,target\n0,1\n1,2\n",
            "From To\n0 1\n1 0\n1 2\n2 1",
            "\"0\";\"1\";\r\n1;2;\r\n;;\r\n",
            "u,v,\n0.0,1.0,\n1.0,2.0,",
        ] {
            assert_eq!(parse_edge_list(text), Ok(vec![(0, 1), (1, 2)]), "{text:?}");
        }
    }

    #[test]
    fn errors_have_positions() {
        for (text, line, column, length, expected) in [
            ("0 1\n0 x", 2, 3, 1, "invalid node \"x\"; write a whole number from 0"),
            ("# ü\n0 1 12.5", 2, 5, 4, "unexpected third column; remove it"),
            ("0,1\n#N/A,3", 2, 1, 4, "#N/A is a spreadsheet error"),
            ("0", 1, 1, 1, "invalid edge \"0\""),
            ("0,,1", 1, 4, 1, "unexpected third column"),
            ("0,", 1, 3, 0, "invalid node \"\""),
            ("0, 1 2", 1, 4, 3, "invalid node \"1 2\""),
            ("source,1\n0,1", 1, 1, 6, "invalid node \"source\""),
            ("0 -1", 1, 3, 2, "invalid node \"-1\""),
            ("0 +1", 1, 3, 2, "invalid node \"+1\""),
            ("0 1.5", 1, 3, 3, "invalid node \"1.5\""),
            ("0 4294967296", 1, 3, 10, "node number 4294967296 is too large; the maximum is 4294967295"),
            ("0 1\n  2 2", 2, 3, 3, "node 2 is linked to itself"),
            ("0 1\n\n0 1", 3, 1, 3, "duplicate edge, already on line 1; remove one"),
            ("", 1, 1, 0, "the file has no edges; write one per line, such as 0 1"),
            ("# nothing\n", 1, 1, 0, "the file has no edges"),
        ] {
            let error = parse_edge_list(text).unwrap_err();
            assert!(error.message.contains(expected), "{text:?}: {error:?}");
            let found = (line_column(text.as_bytes(), error.span.start), error.span.len());
            assert_eq!(found, ((line, column), length), "{text:?}: {error:?}");
        }
    }
}
