//! Draws the operations of a violation on a timeline: a row per process, and a bar per operation. Long periods are compressed.

use super::{find_operation, operation_ids, truncate_to_width};
use crate::svg::{Anchor, Svg, escape, text_width};
use quorate_check::describe::{describe_operation, operation_label};
use quorate_check::history::{History, Operation, Value};
use quorate_engine::collections::{ChunkSet, CompactSort};
use serde_json::Map;
use std::cmp::Reverse;

/// Maximum number of operations drawn for the violation itself.
const OPERATIONS_MAX: usize = 40;
/// Maximum number of unrelated concurrent operations drawn as context.
const CONCURRENT_MAX: usize = 12;
const WIDTH: f64 = 1100.0;
const ROW_HEIGHT: f64 = 36.0;
const BAR_HEIGHT: f64 = 24.0;
const FONT_SIZE: u32 = 12;

/// The role of an operation in a violation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// Concurrent with the violation, but not part of it.
    Context,
    Involved,
    /// The operation that contradicts the others.
    Offending,
}

/// Draws and lists the operations of a violation. `facts` holds the checker's details; the result is empty if they name no
/// operations.
pub(super) fn draw(history: &History, facts: &Map<String, serde_json::Value>) -> String {
    let mut shown = choose_operations(history, facts);
    if shown.is_empty() {
        return String::new();
    }
    shown.compact_sort_by_key(|(operation, _)| (operation.invoke, operation.id));
    let shows_keys = shown.iter().map(|(operation, _)| operation.key).collect::<ChunkSet<Value>>().len() > 1;
    let svg = draw_bars(history, &shown, shows_keys);
    let item = |(operation, role): &(&Operation, Role)| {
        let class = if *role == Role::Offending { " class=\"wrong\"" } else { "" };
        format!("<li{class}>{}</li>\n", escape(&describe_operation(history, operation, shows_keys)))
    };
    format!("{svg}<ol>\n{}</ol>\n", shown.iter().map(item).collect::<String>())
}

/// Selects the operations to draw: the minimal violating subset if the checker found one, otherwise the operations that led up to
/// the violation. Adds a few concurrent operations as context.
fn choose_operations<'a>(history: &'a History, facts: &Map<String, serde_json::Value>) -> Vec<(&'a Operation, Role)> {
    let offending_id = facts.get("unplaceable").and_then(serde_json::Value::as_i64);
    let mut involved =
        ["minimal", "operations"].iter().map(|name| operation_ids(facts, name)).find(|ids| !ids.is_empty()).unwrap_or_default();
    if involved.is_empty() {
        involved = operation_ids(facts, "order").into_iter().chain(operation_ids(facts, "open")).collect();
    }
    involved.extend(offending_id);
    let response_time = |operation: &Operation| operation.response.unwrap_or(i64::MAX);
    let mut shown: Vec<(&Operation, Role)> = involved
        .into_iter()
        .collect::<ChunkSet<i64>>()
        .into_iter()
        .filter_map(|id| {
            Some((find_operation(history, id)?, if Some(id) == offending_id { Role::Offending } else { Role::Involved }))
        })
        .collect();
    // Keep the offending operation and the latest ones, which say the most about the violation.
    shown.compact_sort_by_key(|(operation, role)| Reverse((*role, response_time(operation))));
    shown.truncate(OPERATIONS_MAX);
    let Some(focus) = shown.first().map(|(operation, _)| *operation) else { return shown };
    let shown_ids: ChunkSet<i64> = shown.iter().map(|(operation, _)| operation.id).collect();
    let is_concurrent =
        |operation: &&Operation| operation.invoke <= response_time(focus) && focus.invoke <= response_time(operation);
    let others = history.operations.iter().filter(is_concurrent).filter(|operation| !shown_ids.contains(&operation.id));
    shown.extend(others.take(CONCURRENT_MAX).map(|operation| (operation, Role::Context)));
    shown
}

/// Maps times to horizontal positions, as sorted (time, x) pairs. Periods much longer than the average are compressed.
struct Axis(Vec<(i64, f64)>);

impl Axis {
    fn new(mut times: Vec<i64>, left: f64, right: f64) -> Axis {
        /// A period is drawn with length `PERIOD_MIN` plus its duration in units of the average period, capped at `PERIOD_MAX`.
        const PERIOD_MAX: f64 = 2.0;
        const PERIOD_MIN: f64 = 0.5;
        times.compact_sort();
        times.dedup();
        let gaps: Vec<f64> = times.windows(2).map(|pair| pair[1].abs_diff(pair[0]) as f64).collect();
        let average = gaps.iter().sum::<f64>() / gaps.len().max(1) as f64;
        let lengths: Vec<f64> = gaps.iter().map(|gap| PERIOD_MIN + (gap / average).min(PERIOD_MAX)).collect();
        let scale = (right - left) / lengths.iter().sum::<f64>().max(PERIOD_MIN);
        let mut position = left;
        let mut breakpoints = vec![(times[0], left)];
        for (time, length) in times[1..].iter().zip(lengths) {
            position += length * scale;
            breakpoints.push((*time, position));
        }
        Axis(breakpoints)
    }

    fn x(&self, time: i64) -> f64 {
        let index = self.0.partition_point(|(breakpoint, _)| *breakpoint < time);
        self.0[index.min(self.0.len() - 1)].1
    }
}

fn draw_bars(history: &History, shown: &[(&Operation, Role)], shows_keys: bool) -> String {
    let processes: Vec<i64> =
        shown.iter().map(|(operation, _)| operation.process).collect::<ChunkSet<i64>>().into_iter().collect();
    let names: Vec<String> = processes.iter().map(|process| format!("process {process}")).collect();
    let left = names.iter().map(|name| text_width(name, FONT_SIZE)).fold(0.0, f64::max) + 16.0;
    let times = shown.iter().flat_map(|(operation, _)| [Some(operation.invoke), operation.response]).flatten().collect();
    // Leave room on the right for operations that never got a response.
    let axis = Axis::new(times, left, WIDTH - 40.0);
    let row = |process: i64| processes.partition_point(|other| *other < process) as f64 * ROW_HEIGHT;
    let mut svg = Svg::default();
    for (process, name) in processes.iter().zip(&names) {
        let middle = row(*process) + ROW_HEIGHT / 2.0;
        svg.line((left, middle), (WIDTH, middle), "#e4e7eb", 1.0, " class=\"row\"");
        svg.text((0.0, middle + 4.0), name, "#52606d", FONT_SIZE, Anchor::Start, " class=\"soft\"");
    }
    for ((operation, role), number) in shown.iter().zip(1..) {
        let (from, to) = (axis.x(operation.invoke), operation.response.map_or(WIDTH - 4.0, |response| axis.x(response)));
        let top = row(operation.process) + (ROW_HEIGHT - BAR_HEIGHT) / 2.0;
        let mut class = match role {
            Role::Context => "bar other",
            Role::Involved => "bar",
            Role::Offending => "bar wrong",
        }
        .to_string();
        class += if operation.response.is_none() { " open" } else { "" };
        svg.begin_tooltip_group(&describe_operation(history, operation, shows_keys));
        svg.rect((from, top), ((to - from).max(3.0), BAR_HEIGHT), "#9cc9e3", &format!(" rx=\"4\" class=\"{class}\""));
        let label = format!("{number} {}", operation_label(history, operation, shows_keys));
        let label = truncate_to_width(&label, FONT_SIZE, to - from - 8.0);
        if !label.is_empty() {
            svg.text(((from + to) / 2.0, top + 16.0), &label, "#1f2933", FONT_SIZE, Anchor::Middle, "");
        }
        svg.end_tooltip_group();
    }
    svg.element(WIDTH, processes.len() as f64 * ROW_HEIGHT, "Operations over time")
}
