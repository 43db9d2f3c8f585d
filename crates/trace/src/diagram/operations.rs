//! Draws the operations of clients with their outcomes.

use super::labels::label_xs_along;
use super::{Diagram, MARGIN};
use crate::colours::{TEXT_COLOUR, outcome_style};
use crate::describe::{describe_answer, describe_request, format_rounded_duration, shorten};
use crate::node_name;
use crate::program::has_programs;
use crate::svg::{Anchor, text_width};
use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::MILLISECOND;
use quorate_engine::trace::{Trace, TracedOperation};
use quorate_engine::{NodeId, OpId, Time};

impl Diagram<'_> {
    /// Draws the operations of many clients on a shared line.
    pub(super) fn draw_shared_client_line(&mut self) {
        // Clients are distributed over this many rows.
        const ROWS: usize = 8;
        let top = self.top - 78.0;
        self.svg.text((MARGIN, top + 22.0), "clients", TEXT_COLOUR, 13, Anchor::Start, " font-weight=\"600\"");
        let trace = self.trace;
        // Skip operations that would cover exactly the same pixels.
        let mut drawn_bars = ChunkSet::new();
        for operation in &trace.operations {
            let until = trace.end_of(operation).unwrap_or(self.excerpt.until).min(self.excerpt.until);
            if until < self.excerpt.from || operation.invoked > self.excerpt.until {
                continue;
            }
            let (left, right) = (self.x(operation.invoked), self.x(until));
            let y = top + 5.0 * (operation.client as usize % ROWS) as f64;
            let is_answered = operation.completed.is_some_and(|at| at <= self.excerpt.until);
            let (colour, _) = outcome_style(if is_answered { operation.status } else { OperationStatus::Unknown });
            let pixels = (operation.client as usize % ROWS, left as i64, (right - left) as i64, colour);
            if drawn_bars.insert(pixels) {
                self.svg.rect((left, y), ((right - left).max(1.0), 3.6), colour, " fill-opacity=\"0.8\"");
            }
        }
    }

    /// Draws operations on the line of their client, or of its replica if clients are local.
    pub(super) fn draw_operations(&mut self) {
        let trace = self.trace;
        // Identical operations on the same lane share one label.
        let mut drawn_labels = ChunkSet::new();
        // Thousands of operations would cover each other, so of those that begin and end near each other only the first is drawn.
        let is_crowded = trace.operations.len() > 1_000;
        let mut drawn_places = ChunkSet::new();
        // An operation that overlaps an earlier one at the same node is drawn above it, if there is room.
        let has_room = self.spacing >= if has_programs(trace) { 46.0 } else { 92.0 };
        let raised = if has_room { overlapping_operations(trace) } else { ChunkSet::new() };
        let mentioned = self.operation_fields();
        for (operation, next_start) in trace.operations.iter().zip(next_starts(trace)) {
            let until = trace.end_of(operation).unwrap_or(trace.ended);
            let client = NodeId(self.trace.nodes + operation.client);
            // A local client's bar follows its request from replica to replica. The longest stay has the label.
            let mut stays =
                if self.has_local_clients { stays(trace, operation, until) } else { vec![(client, operation.invoked, until)] };
            stays.retain(|(lane, ..)| self.y(*lane).is_some());
            let Some(&(lane, stay_from, stay_until)) = stays.iter().max_by_key(|(_, from, until)| until.since(*from)) else {
                continue;
            };
            let Some(y) = self.y(lane) else { continue };
            if until < self.excerpt.from || operation.invoked > self.excerpt.until {
                continue;
            }
            let (left, right) = (self.x(stay_from), self.x(stay_until.min(self.excerpt.until)));
            let (fill, _) = outcome_style(operation.status);
            if is_crowded && !drawn_places.insert((lane, left as i64 / 4, right as i64 / 4, fill)) {
                continue;
            }
            let text_colour = if operation.status == OperationStatus::Ok { "#22543d" } else { "#7a4100" };
            let mut label = operation_label(trace, operation, self.has_local_clients && lane != operation.to);
            let name = format!("operation {}", operation.id.0);
            if mentioned.contains(&name) || self.named_operations.iter().any(|named| named.id == operation.id) {
                label = format!("{name}: {label}");
            }
            self.svg.begin_tooltip_group(&label);
            if !self.has_local_clients {
                self.svg.rect((left, y - 8.0), (right - left, 16.0), "#ffffff", " rx=\"7\"");
                let outline = format!(" fill-opacity=\"0.25\" rx=\"7\" stroke=\"{fill}\"");
                self.svg.rect((left, y - 8.0), (right - left, 16.0), fill, &outline);
                self.svg.end_tooltip_group();
                // The client's next operation covers the rest of the bar.
                let right = right.min(self.x(next_start));
                if right - left > text_width(&label, 12) + 12.0 {
                    self.svg.text(((left + right) / 2.0, y + 4.0), &label, text_colour, 12, Anchor::Middle, "");
                } else if next_start > self.excerpt.from && drawn_labels.insert((lane, label.clone())) {
                    self.add_label(&[(left, y - 13.0), (left, y - 26.0)], &label, text_colour);
                }
                continue;
            }
            // With a local client, draw the operation above its replica's line.
            let height = (self.spacing * 0.22).min(13.0);
            let raised_height = height + if raised.contains(&operation.id) { 18.0 } else { 0.0 };
            if right - left > 3.0 {
                self.svg.rect((left, y - raised_height - 3.0), (right - left, 4.0), fill, " rx=\"2\"");
                if !is_crowded {
                    self.add_obstacle(left, right, y - raised_height - 1.0);
                }
            }
            for (other, from, until) in stays.into_iter().filter(|stay| *stay != (lane, stay_from, stay_until)) {
                let (left, right) = (self.x(from), self.x(until.min(self.excerpt.until)));
                if let Some(y) = self.y(other).filter(|_| right - left > 3.0) {
                    self.svg.rect((left, y - height - 3.0), (right - left, 4.0), fill, " rx=\"2\"");
                }
            }
            let size = (self.spacing / 8.0).clamp(3.0, 6.0);
            // A small triangle marks the start of the operation.
            let triangle = format!("M{left:.1} {:.1} l-{size} -{} l{} 0 z", y - 1.0, size * 1.6, size * 2.0);
            if stay_from >= self.excerpt.from {
                self.svg.path(&triangle, &format!(" fill=\"{fill}\" stroke=\"#ffffff\""));
                if !is_crowded {
                    self.add_obstacle(left - size, left + size, y - size - 1.0);
                }
            }
            self.svg.end_tooltip_group();
            let above = y - raised_height - 7.0;
            let before = left - text_width(&label, 12) - 8.0;
            // Without a bar, the label fits beside the triangle.
            let mut positions = if right - left > 3.0 { Vec::new() } else { vec![(left + 8.0, y - 6.0), (before, y - 6.0)] };
            positions.extend(label_xs_along(left + 8.0, right - left).map(|x| (x, above)));
            positions.extend([(left + 8.0, y + 20.0), (before, above)]);
            if drawn_labels.insert((lane, label.clone())) {
                self.add_label(&positions, &label, text_colour);
            }
        }
    }
}

/// The request of an operation, and the value that it returned.
pub fn describe_exchange(operation: &TracedOperation) -> String {
    let answer = describe_answer(operation).filter(|answer| answer != "done");
    shorten(&describe_request(operation), 48) + &answer.map_or(String::new(), |answer| format!(" → {}", shorten(&answer, 24)))
}

/// `is_elsewhere` says that the label does not stand at the replica that answered.
pub(crate) fn operation_label(trace: &Trace, operation: &TracedOperation, is_elsewhere: bool) -> String {
    label_with_outcome(describe_exchange(operation), trace, operation, is_elsewhere)
}

/// Like [`operation_label`], with the operation's number in the place of its request and its answer.
pub(crate) fn brief_operation_label(trace: &Trace, operation: &TracedOperation) -> String {
    label_with_outcome(format!("operation {}", operation.id.0), trace, operation, false)
}

fn label_with_outcome(exchange: String, trace: &Trace, operation: &TracedOperation, is_elsewhere: bool) -> String {
    let (_, outcome) = outcome_style(operation.status);
    let duration = trace.end_of(operation).unwrap_or(trace.ended).since(operation.invoked);
    // No operation of a program is instant, and a short duration is not worth the space in its label.
    let duration = if has_programs(trace) && duration < 100 * MILLISECOND { 0 } else { duration };
    match (operation.completed, duration) {
        (None, _) => format!("{exchange}: never answered"),
        (_, 0) if operation.status == OperationStatus::Ok => exchange,
        _ if is_elsewhere => {
            format!("{exchange}: {outcome} at {} after {}", node_name(trace, operation.to), format_rounded_duration(duration))
        }
        (_, 0) => format!("{exchange}: {outcome}"),
        _ => format!("{exchange}: {outcome} after {}", format_rounded_duration(duration)),
    }
}

/// Each replica that had the operation, with the start and the end of that time.
pub(crate) fn stays(trace: &Trace, operation: &TracedOperation, end: Time) -> Vec<(NodeId, Time, Time)> {
    let mut from = operation.invoked;
    let ends =
        trace.former_targets(operation.id).iter().map(|target| (target.replica, target.until)).chain([(operation.to, end)]);
    ends.map(|(replica, until)| (replica, std::mem::replace(&mut from, until), until)).collect()
}

/// For each operation, the time at which its client invokes the next one.
fn next_starts(trace: &Trace) -> Vec<Time> {
    let mut starts_by_client = ChunkMap::new();
    let next_start =
        |operation: &TracedOperation| starts_by_client.insert(operation.client, operation.invoked).unwrap_or(Time::NEVER);
    let mut starts: Vec<Time> = trace.operations.iter().rev().map(next_start).collect();
    starts.reverse();
    starts
}

/// The operations that begin while their node has another one, which is not itself among them.
fn overlapping_operations(trace: &Trace) -> ChunkSet<OpId> {
    let mut operations: Vec<&TracedOperation> = trace.operations.iter().collect();
    operations.compact_sort_by_key(|operation| operation.invoked);
    let (mut busy_until, mut overlapping) = (ChunkMap::new(), ChunkSet::new());
    for operation in operations {
        if busy_until.get(&operation.to).is_some_and(|until| *until > operation.invoked) {
            overlapping.insert(operation.id);
        } else {
            busy_until.insert(operation.to, trace.end_of(operation).unwrap_or(Time::NEVER));
        }
    }
    overlapping
}
