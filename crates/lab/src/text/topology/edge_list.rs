//! Parses edge lists: each line has two node numbers, separated by whitespace, a comma or a semicolon. The caller checks
//! that the nodes exist.

use super::dot;
use crate::text::cells::{self, Cell};
use crate::text::line_column;
use crate::units::quoted;
use quorate_engine::collections::HashMap;
use std::fmt;
use std::ops::Range;

/// An error in an edge list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EdgeListError {
    /// Byte range of the error. [`crate::text::line_column`] converts an offset to a line and column.
    pub span: Range<usize>,
    /// Describes the error and suggests a fix.
    pub message: String,
}

impl fmt::Display for EdgeListError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for EdgeListError {}

/// An edge and its position in the text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Edge {
    pub(super) ends: (u32, u32),
    pub(super) span: Range<usize>,
}

/// Parses an edge list, or a graph in Graphviz's DOT format. Edges have no direction: `0 1` and `1 0` together give one edge.
///
/// # Errors
/// Fails if a line is not an edge, links a node to itself or repeats an edge, or if the text has no edges.
pub fn parse_edge_list(text: &str) -> Result<Vec<(u32, u32)>, EdgeListError> {
    Ok(parse_edges(text)?.into_iter().map(|edge| edge.ends).collect())
}

/// Returns the byte range of the edge at `index` in the result of [`parse_edge_list`].
pub(super) fn edge_position(text: &str, index: usize) -> Option<Range<usize>> {
    Some(parse_edges(text).ok()?.into_iter().nth(index)?.span)
}

/// Parses all edges. If both directions of an edge appear, keeps only the first.
fn parse_edges(text: &str) -> Result<Vec<Edge>, EdgeListError> {
    let is_dot = dot::is_dot(text);
    let parsed = if is_dot {
        dot::parse_edges(text)?
    } else {
        parse_rows(text)?.iter().map(|row| parse_edge(text, row)).collect::<Result<_, _>>()?
    };
    let mut edges = Vec::with_capacity(parsed.len());
    let mut offset_by_edge = HashMap::default();
    for edge in parsed {
        let (a, b) = edge.ends;
        let error = |message| Err(EdgeListError { span: edge.span.clone(), message });
        if a == b {
            return error(format!("node {a} is linked to itself; remove this edge"));
        }
        match offset_by_edge.insert((a, b), edge.span.start) {
            // Parallel edges are common in DOT, so ignore them instead of failing.
            Some(_) if is_dot => {}
            Some(earlier_offset) => {
                let (line, _) = line_column(text.as_bytes(), earlier_offset);
                return error(format!("duplicate edge, already on line {line}; remove one"));
            }
            None if offset_by_edge.contains_key(&(b, a)) => {}
            None => edges.push(edge),
        }
    }
    if edges.is_empty() {
        let message = "the file has no edges; write one per line, such as 0 1".to_string();
        return Err(EdgeListError { span: 0..0, message });
    }
    Ok(edges)
}

/// Splits the file into rows, dropping an optional header row and trailing empty cells.
fn parse_rows(text: &str) -> Result<Vec<Vec<Cell<'_>>>, EdgeListError> {
    let separator = |line: &str| [';', ','].into_iter().find(|separator| line.contains(*separator));
    let mut rows = cells::parse_rows(text, separator).map_err(|(span, message)| EdgeListError { span, message })?;
    for row in &mut rows {
        while row.len() > 2 && row.last().is_some_and(|cell| cell.text.is_empty()) {
            row.pop();
        }
    }
    let is_word = |cell: &Cell<'_>| cell.text.starts_with(char::is_alphabetic);
    if rows.first().is_some_and(|header| header.len() >= 2 && header.iter().all(is_word)) {
        rows.remove(0);
    }
    Ok(rows)
}

fn parse_edge(text: &str, row: &[Cell<'_>]) -> Result<Edge, EdgeListError> {
    let span = row[0].span.start..row[row.len() - 1].span.end;
    let parse = |cell: &Cell<'_>| parse_node(cell.text).map_err(|message| EdgeListError { span: cell.span.clone(), message });
    match row {
        [a, b] => Ok(Edge { ends: (parse(a)?, parse(b)?), span }),
        [_, _, third, ..] => {
            let message = "unexpected third column; remove it. Latencies belong in the scenario, under [[network.links]]";
            Err(EdgeListError { span: third.span.clone(), message: message.to_string() })
        }
        _ => {
            let message = format!("invalid edge {}; write two nodes, such as 0 1 or 0,1", quoted(&text[span.clone()]));
            Err(EdgeListError { span, message })
        }
    }
}

fn parse_node(part: &str) -> Result<u32, String> {
    // pandas writes integers as floats (`3.0`) if the column has missing values.
    let part = part.strip_suffix(".0").unwrap_or(part);
    let has_only_digits = !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    match part.parse() {
        Ok(node) if has_only_digits => Ok(node),
        _ if has_only_digits => Err(format!("node number {part} is too large; the maximum is {}", u32::MAX)),
        _ => Err(format!("invalid node {}; write a whole number from 0", quoted(part))),
    }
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
    fn edge_position_finds_edges_by_index() {
        let text = "# two\n0 1\n\n  1,2 # the second";
        let text_of_edge = |index| edge_position(text, index).map(|span| &text[span]);
        assert_eq!((text_of_edge(0), text_of_edge(1), text_of_edge(2)), (Some("0 1"), Some("1,2"), None));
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
            assert!(error.message.contains(expected), "{text:?}: {error}");
            let found = (line_column(text.as_bytes(), error.span.start), error.span.len());
            assert_eq!(found, ((line, column), length), "{text:?}: {error}");
        }
    }
}
