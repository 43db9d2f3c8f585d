//! Draws the transactions of an anomaly as boxes, and the dependencies between them as arrows.

use super::{find_operation, truncate_to_width};
use crate::svg::{Anchor, Svg, escape};
use quorate_check::describe::access_labels;
use quorate_check::history::History;
use quorate_engine::collections::ChunkSet;
use serde_json::Value;
use std::fmt::Write;

/// Cycles with more transactions than this are listed edge by edge, but not drawn.
const TRANSACTIONS_MAX: usize = 12;
const FONT_SIZE: u32 = 12;
const LINE_HEIGHT: f64 = 16.0;
/// Maximum number of accesses shown per transaction.
const ACCESSES_MAX: usize = 6;
const BOX_WIDTH: f64 = 230.0;
/// Horizontal and vertical gap between boxes, in pixels. The arrow labels must fit into it.
const GAP: (f64, f64) = (130.0, 90.0);

/// A dependency between two transactions.
struct Edge<'a> {
    /// `from` and `to` are indices into the list of transactions.
    from: usize,
    to: usize,
    kind: &'a str,
    text: &'a str,
}

/// Renders one anomaly from `Judgement::facts` as HTML: a graph, and one sentence per edge.
pub(super) fn draw(history: &History, anomaly: &Value) -> String {
    let mut html = format!("<h3>{}</h3>\n", escape(anomaly["name"].as_str().unwrap_or_default()));
    let mut transactions: Vec<i64> = anomaly["transactions"].as_array().into_iter().flatten().filter_map(Value::as_i64).collect();
    // Deduplicate, because a transaction may belong to several cycles.
    let mut seen = ChunkSet::new();
    transactions.retain(|id| seen.insert(*id));
    let index_of = |id: &Value| transactions.iter().position(|other| Some(*other) == id.as_i64());
    let edges: Vec<Edge<'_>> = anomaly["edges"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|edge| {
            let (from, to) = (index_of(&edge["from"])?, index_of(&edge["to"])?);
            Some(Edge { from, to, kind: edge["kind"].as_str()?, text: edge["text"].as_str()? })
        })
        .collect();
    if (1..=TRANSACTIONS_MAX).contains(&transactions.len()) {
        html += &draw_graph(history, &transactions, &edges);
    }
    html += "<ol>\n";
    for edge in &edges {
        let _ = writeln!(html, "<li>{}</li>", escape(edge.text));
    }
    html + "</ol>\n"
}

/// Draws the dependency graph. The boxes form two rows, so that the cycle runs clockwise.
fn draw_graph(history: &History, transactions: &[i64], edges: &[Edge<'_>]) -> String {
    let accesses: Vec<Vec<String>> = transactions
        .iter()
        .map(|id| {
            let mut labels = find_operation(history, *id).map_or_else(Vec::new, |operation| access_labels(history, operation));
            if labels.len() > ACCESSES_MAX {
                labels.truncate(ACCESSES_MAX - 1);
                labels.push("…".to_string());
            }
            labels
        })
        .collect();
    let lines_max = accesses.iter().map(Vec::len).max().unwrap_or(0);
    let box_size = (BOX_WIDTH, LINE_HEIGHT * (lines_max as f64 + 1.0) + 14.0);
    // Up to two transactions share a single row.
    let columns = if transactions.len() <= 2 { transactions.len() } else { transactions.len().div_ceil(2) };
    let grid_cell = |index: usize| match index < columns {
        true => (index, 0),
        false => (transactions.len() - 1 - index, 1),
    };
    let top_left = |index: usize| {
        let (column, row) = grid_cell(index);
        (1.0 + column as f64 * (box_size.0 + GAP.0), 1.0 + row as f64 * (box_size.1 + GAP.1))
    };
    let rows = if transactions.len() > columns { 2.0 } else { 1.0 };
    let (width, height) = (columns as f64 * (box_size.0 + GAP.0) - GAP.0 + 2.0, rows * (box_size.1 + GAP.1) - GAP.1 + 2.0);
    let mut svg = Svg::default();
    for ((id, accesses), index) in transactions.iter().zip(&accesses).zip(0..) {
        let (left, top) = top_left(index);
        svg.rect((left, top), box_size, "#f5f7fa", " rx=\"6\" class=\"box\"");
        let process =
            find_operation(history, *id).map_or_else(String::new, |operation| format!(", process {}", operation.process));
        let title = format!("T{id}{process}");
        svg.text((left + 10.0, top + 18.0), &title, "#1f2933", FONT_SIZE, Anchor::Start, " font-weight=\"600\"");
        for (access, line) in accesses.iter().zip(1..) {
            let baseline = top + 18.0 + LINE_HEIGHT * f64::from(line);
            svg.text(
                (left + 10.0, baseline),
                &truncate_to_width(access, FONT_SIZE, box_size.0 - 20.0),
                "#1f2933",
                FONT_SIZE,
                Anchor::Start,
                "",
            );
        }
    }
    let centre = |index: usize| (top_left(index).0 + box_size.0 / 2.0, top_left(index).1 + box_size.1 / 2.0);
    for (edge, number) in edges.iter().zip(1..).filter(|(edge, _)| edge.from != edge.to) {
        let has_reverse = edges.iter().any(|other| (other.from, other.to) == (edge.to, edge.from));
        draw_edge(&mut svg, edge, number, (centre(edge.from), centre(edge.to)), box_size, has_reverse);
    }
    svg.element(width, height, "Transactions and their dependencies")
}

/// Draws an arrow between two boxes, with its number and kind.
fn draw_edge(
    svg: &mut Svg,
    edge: &Edge<'_>,
    number: u32,
    ((x1, y1), (x2, y2)): ((f64, f64), (f64, f64)),
    box_size: (f64, f64),
    has_reverse: bool,
) {
    const ARROWHEAD_LENGTH: f64 = 9.0;
    let (dx, dy) = (x2 - x1, y2 - y1);
    // Shift opposite arrows apart, so that they do not overlap.
    let lateral_offset = if has_reverse { 16.0 } else { 0.0 };
    let shift = if dx.abs() >= dy.abs() { (0.0, lateral_offset * dx.signum()) } else { (-lateral_offset * dy.signum(), 0.0) };
    // The fraction of the centre-to-centre line that lies inside each box.
    let inside_fraction = (box_size.0 / 2.0 / dx.abs().max(0.1)).min(box_size.1 / 2.0 / dy.abs().max(0.1)).min(0.5);
    let point_at = |fraction: f64| (x1 + dx * fraction + shift.0, y1 + dy * fraction + shift.1);
    let (start, end) = (point_at(inside_fraction), point_at(1.0 - inside_fraction));
    svg.begin_tooltip_group(edge.text);
    let class = if edge.kind == "rw" { "edge rw" } else { "edge" };
    svg.line(start, end, "#1f2933", 1.5, &format!(" class=\"{class}\""));
    let length = (dx * dx + dy * dy).sqrt().max(0.1);
    let (ux, uy) = (dx / length * ARROWHEAD_LENGTH, dy / length * ARROWHEAD_LENGTH);
    let base = (end.0 - ux, end.1 - uy);
    let arrowhead = format!(
        "M{:.1} {:.1}L{:.1} {:.1}L{:.1} {:.1}z",
        end.0,
        end.1,
        base.0 - uy / 2.0,
        base.1 + ux / 2.0,
        base.0 + uy / 2.0,
        base.1 - ux / 2.0
    );
    svg.path(&arrowhead, " class=\"head\"");
    let (x, y) = point_at(0.5);
    let label = format!("{number} {}", edge.kind);
    svg.text((x, y - 5.0), &label, "#1f2933", FONT_SIZE, Anchor::Middle, " class=\"halo\"");
    svg.end_tooltip_group();
}
