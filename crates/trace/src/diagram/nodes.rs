//! Draws the lanes of nodes in the space-time diagram, with their roles and events. A fact is a node's statement about itself,
//! such as "voted in term 4".

use super::labels::label_xs_along;
use super::{Diagram, MARGIN, WIDTH};
use crate::colours::{DOWN_COLOUR, FAULT_COLOUR, MUTED_COLOUR, ROLE_COLOURS, TEXT_COLOUR};
use crate::describe::shorten;
use crate::evidence::violating_facts;
use crate::facts::fact_label;
use crate::node_name;
use crate::node_states::role_name;
use crate::program::focus::labelled_notes;
use crate::program::has_programs;
use crate::states::{StateInterval, has_epoch, highlights_roles, is_status_change, role_label, state_intervals, state_labels};
use crate::svg::{Anchor, bold_text_width, text_width};
use crate::twins::{acting_node, original_of, twin_periods};
use quorate_engine::collections::ChunkSet;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::trace::TraceEventKind;
use quorate_engine::{NodeId, Time};

/// More facts would hide the messages.
const FACTS_MAX: usize = 14;

/// The description of a replicated state, written on the line of a node.
pub(super) struct StateTag {
    left: f64,
    y: f64,
    width: f64,
    label: String,
    colour: &'static str,
}

impl Diagram<'_> {
    /// Draws a band for each period in which a node has a highlighted role, such as leader.
    pub(super) fn draw_roles(&mut self, roles: &[(NodeId, StateSummary, Time, Time)]) {
        let height = (self.spacing * 0.3).min(18.0);
        let mut role_names: Vec<&str> = Vec::new();
        let mut drawn_labels = ChunkSet::new();
        let has_operations = self.has_local_clients && !self.trace.operations.is_empty();
        for (node, state, from, until) in roles.iter().copied() {
            let Some(y) = self.y(node) else { continue };
            let role_index = role_names.iter().position(|role| *role == state.role).unwrap_or(role_names.len());
            if role_index == role_names.len() {
                role_names.push(state.role);
            }
            let (fill, outline_colour) = ROLE_COLOURS[role_index % ROLE_COLOURS.len()];
            let (left, right) = (self.x(from), self.x(until));
            // Add an outline, because the fill alone is hardly visible in greyscale.
            let outline =
                format!(" fill-opacity=\"0.4\" rx=\"4\" stroke=\"{outline_colour}\" stroke-width=\"0.6\" stroke-opacity=\"0.7\"");
            self.svg.rect((left, y - height / 2.0), (right - left, height), fill, &outline);
            let label = role_label(&state);
            if drawn_labels.insert((has_epoch(&state).then_some(node), label.clone())) && self.spacing >= 26.0 {
                // The operations of local clients are drawn above the line.
                let (above, below) = (-height / 2.0 - 5.0, height / 2.0 + 13.0);
                let offsets = if has_operations { [below, above - 8.0] } else { [above, below] };
                let positions = label_xs_along(left + 4.0, right - left).flat_map(|x| offsets.map(|offset| (x, y + offset)));
                self.add_label(&positions.collect::<Vec<_>>(), &label, outline_colour);
            }
        }
    }

    /// Draws the nodes' lines: dotted while a node is down, grey while it is paused, and coloured by replicated state if there
    /// are few states.
    pub(super) fn draw_node_lines(&mut self) {
        let states = state_labels(self.trace, self.excerpt.until);
        let mut intervals_by_node = state_intervals(self.trace, &self.lanes, self.excerpt.from, self.excerpt.until);
        for lane in 0..self.lanes.len() {
            let (node, y) = (self.lanes[lane], self.top + self.spacing * lane as f64);
            // A name is 15 pixels high, so only every n-th lane is named when lanes are dense.
            let name_interval = (15.0 / self.spacing).ceil() as usize;
            if lane % name_interval.max(1) == 0 {
                let name = node_name(self.trace, node);
                let size = if self.spacing < 20.0 { 10 } else { 13 };
                self.svg.text((MARGIN, y + 4.5), &name, TEXT_COLOUR, size, Anchor::Start, " font-weight=\"600\"");
            }
            if let Some(role) = role_name(self.trace, node).filter(|_| self.spacing > 26.0) {
                self.svg.text((MARGIN, y + 19.0), &shorten(role, super::ROLE_LENGTH_MAX), MUTED_COLOUR, 11, Anchor::Start, "");
            }
            if let Some(original) = original_of(node) {
                self.draw_twin_line(original, y);
                continue;
            }
            let intervals = intervals_by_node.remove(&node).unwrap_or_default();
            let line_ends = (self.left, WIDTH - MARGIN);
            let interval_count = intervals.len();
            let mut previous_label = "";
            for (interval_index, StateInterval { from, until, is_down, is_paused, state }) in intervals.into_iter().enumerate() {
                let left = if interval_index == 0 { line_ends.0 } else { self.x(from) };
                let right = if interval_index + 1 == interval_count { line_ends.1 } else { self.x(until) };
                if is_down {
                    previous_label = "";
                    self.svg.line((left, y), (right, y), DOWN_COLOUR, 1.6, " stroke-dasharray=\"2 5\"");
                    continue;
                }
                if is_paused {
                    self.svg.rect((left, y - 7.0), (right - left, 14.0), "#cbd2d9", " fill-opacity=\"0.7\"");
                }
                match state.and_then(|state| states.get(&state)) {
                    None => self.svg.line((left, y), (right, y), TEXT_COLOUR, (self.spacing / 12.0).clamp(0.6, 1.6), ""),
                    Some((label, colour)) => {
                        let stroke_width = (self.spacing / 8.0).clamp(1.6, 7.0);
                        self.svg.line((left, y), (right, y), colour, stroke_width, "");
                        if self.spacing >= 26.0 && !label.is_empty() && std::mem::replace(&mut previous_label, label) != label {
                            self.label_state((left, right), y, label, colour);
                        }
                    }
                }
            }
        }
    }

    /// Draws the line of a twin for the periods in which the twin exists.
    fn draw_twin_line(&mut self, original: NodeId, y: f64) {
        for (from, until) in twin_periods(self.trace, original, self.excerpt.from, self.excerpt.until) {
            let left = if from <= self.excerpt.from { self.left } else { self.x(from) };
            let right = if until >= self.excerpt.until { WIDTH - MARGIN } else { self.x(until) };
            self.svg.line((left, y), (right, y), FAULT_COLOUR, (self.spacing / 12.0).clamp(0.6, 1.6), "");
        }
    }

    /// Writes a state onto its stretch of a node's line, or beside the stretch if that is too short.
    fn label_state(&mut self, (left, right): (f64, f64), y: f64, label: &str, colour: &'static str) {
        let width = (bold_text_width(label, 11) + 10.0).max(16.0);
        if right - left < width + 8.0 {
            let starts = [left - 4.0, right - text_width(label, 12)];
            let positions: Vec<_> = [22.0, -12.0, 35.0].iter().flat_map(|offset| starts.map(|x| (x, y + offset))).collect();
            return self.add_label(&positions, label, TEXT_COLOUR);
        }
        self.state_tags.push(StateTag { left: left + 8.0, y, width, label: label.to_string(), colour });
    }

    /// Draws the states on the lines of nodes, above the messages that cross them.
    pub(super) fn draw_state_tags(&mut self) {
        for StateTag { left, y, width, label, colour } in std::mem::take(&mut self.state_tags) {
            let outline = format!(" fill-opacity=\"0.9\" rx=\"8\" stroke=\"{colour}\" stroke-width=\"2\"");
            self.occupied.push((left, y - 8.0, left + width, y + 8.0));
            self.svg.rect((left, y - 8.0), (width, 16.0), "#ffffff", &outline);
            self.svg.text((left + width / 2.0, y + 4.0), &label, TEXT_COLOUR, 11, Anchor::Middle, " font-weight=\"600\"");
        }
    }

    /// Labels the facts involved in the first violation. These labels are queued first, so they get the best positions.
    pub(super) fn label_facts(&mut self) {
        for (x, y, text) in self.visible_facts() {
            let label_width = text_width(&text, 12);
            let starts = [x + 8.0, x - label_width / 2.0, x - label_width - 14.0];
            // Drop positions at which the text would run past the right edge.
            let starts = starts.iter().filter(|start| **start + label_width < WIDTH - 8.0);
            let positions: Vec<(f64, f64)> = starts.flat_map(|x| [-10.0, 21.0, -24.0].map(|offset| (*x, y + offset))).collect();
            self.add_label(&positions, &text, TEXT_COLOUR);
        }
    }

    /// Marks each fact involved in the first violation with a diamond.
    pub(super) fn mark_facts(&mut self) {
        for (x, y, _) in self.visible_facts() {
            let diamond = format!("M{x:.1} {:.1} l5 5 l-5 5 l-5 -5 z", y - 5.0);
            self.svg.path(&diamond, &format!(" fill=\"{TEXT_COLOUR}\" stroke=\"#ffffff\""));
        }
    }

    /// Returns the facts involved in the first violation, or else [a few](Diagram::few_facts), as (x, y, text). Empty if the lanes are too dense for labels.
    fn visible_facts(&self) -> Vec<(f64, f64, String)> {
        let visible_fact = |index: usize| {
            let event = &self.trace.events[index];
            let y = self.y(acting_node(self.trace, event))?;
            let is_visible = self.is_in_excerpt(event.at) && self.spacing >= 26.0;
            is_visible.then_some((self.x(event.at), y, fact_label(self.trace, event)?))
        };
        let facts = if has_programs(self.trace) {
            labelled_notes(self.trace, &self.named_operations)
        } else {
            Some(violating_facts(self.trace)).filter(|facts| !facts.is_empty()).unwrap_or_else(|| self.few_facts())
        };
        facts.into_iter().filter_map(visible_fact).collect()
    }

    /// All facts of the excerpt, if they are few and the lines show neither roles nor states.
    fn few_facts(&self) -> Vec<usize> {
        let (trace, is_bare) = (self.trace, !self.shows_states && !highlights_roles(self.trace));
        let is_shown =
            |index: &usize| self.is_in_excerpt(trace.events[*index].at) && fact_label(trace, &trace.events[*index]).is_some();
        let facts: Vec<usize> = (0..if is_bare { trace.events.len() } else { 0 }).filter(is_shown).take(FACTS_MAX + 1).collect();
        if facts.len() > FACTS_MAX { Vec::new() } else { facts }
    }

    /// Draws crashes, restarts, pauses and the first violation.
    pub(super) fn draw_events(&mut self, bottom: f64) {
        let mut has_drawn_violation = false;
        let trace = self.trace;
        let is_drawn = |kind: &TraceEventKind| is_status_change(kind) || matches!(kind, TraceEventKind::Violation(_));
        for event in trace.events.iter().filter(|event| is_drawn(&event.kind)) {
            let Some(y) = self.y(event.node).filter(|_| self.is_in_excerpt(event.at)) else { continue };
            let x = self.x(event.at);
            let size = self.mark_size();
            let label_positions = [(x + 9.0, y - 9.0), (x + 9.0, y + 19.0), (x - 50.0, y - 9.0), (x - 50.0, y + 19.0)];
            let has_labels = self.spacing >= 26.0;
            match &event.kind {
                TraceEventKind::Crash => {
                    let (left, top, side) = (x - size, y - size, 2.0 * size);
                    let cross = format!("M{left:.1} {top:.1} l{side} {side} m0 -{side} l-{side} {side}");
                    self.svg.path(&cross, &format!(" fill=\"none\" stroke=\"{FAULT_COLOUR}\" stroke-width=\"2.6\""));
                    if has_labels {
                        self.add_label(&label_positions, "crash", FAULT_COLOUR);
                    }
                }
                TraceEventKind::Restart => {
                    self.svg.circle(
                        (x, y),
                        size * 0.8,
                        &format!(" fill=\"#ffffff\" stroke=\"{TEXT_COLOUR}\" stroke-width=\"1.8\""),
                    );
                    if has_labels {
                        // On the left, it would seem to precede a crash just before.
                        self.add_label(
                            &[-9.0, 19.0, -22.0, 32.0].map(|offset| ((x + 9.0).min(WIDTH - 50.0), y + offset)),
                            "restart",
                            TEXT_COLOUR,
                        );
                    }
                }
                TraceEventKind::Pause if has_labels => self.add_label(&label_positions, "paused", MUTED_COLOUR),
                TraceEventKind::Violation(violation) if !has_drawn_violation => {
                    has_drawn_violation = true;
                    self.draw_violation(event.at, event.node, trace.violation(*violation).property, bottom);
                }
                _ => {}
            }
        }
    }

    /// Marks the place at which a property is violated with a ring and a vertical line.
    pub(super) fn draw_violation(&mut self, at: Time, node: NodeId, property: &str, bottom: f64) {
        let Some(y) = self.y(node).filter(|_| self.is_in_excerpt(at)) else { return };
        let (x, size) = (self.x(at), self.mark_size());
        self.svg.line((x, self.top - 24.0), (x, bottom + 22.0), FAULT_COLOUR, 1.4, " stroke-dasharray=\"5 3\"");
        self.svg.circle((x, y), size + 4.0, &format!(" fill=\"none\" stroke=\"{FAULT_COLOUR}\" stroke-width=\"3\""));
        [-size, size].into_iter().for_each(|offset| self.add_obstacle(x - size - 4.0, x + size + 4.0, y + 1.5 * offset));
        let label = format!("{property} is violated here");
        let left = x - text_width(&label, 12) - 6.0;
        let positions = [self.top - 28.0, self.top - 40.0, y - 16.0, y + 26.0].map(|y| (left, y));
        self.add_label(&positions, &label, FAULT_COLOUR);
    }

    /// Half the width of the mark of an event, in pixels.
    fn mark_size(&self) -> f64 {
        (self.spacing / 10.0).clamp(2.0, 6.0)
    }
}
