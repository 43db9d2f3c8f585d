//! Draws the time axis. In diagrams with many replicas, each tick shows how many of them agree.

use super::Diagram;
use crate::colours::MUTED_COLOUR;
use crate::describe::format_rounded_duration;
use crate::svg::{Anchor, text_width};
use quorate_engine::trace::TraceEventKind;

impl Diagram<'_> {
    /// Draws the axis and marks the compressed periods.
    pub(super) fn draw_time_axis(&mut self, bottom: f64) {
        let (top, bottom_edge) = (self.top - 24.0, bottom + 22.0);
        for (left, right, duration) in self.axis.compressed_periods.clone() {
            self.svg.rect((left + 2.0, top), (right - left - 4.0, bottom_edge - top), "#f5f7fa", "");
            let texts = [format!("{} later", format_rounded_duration(duration)), format_rounded_duration(duration)];
            if let Some(text) = texts.iter().find(|text| right - left > text_width(text, 11)) {
                self.idle_labels.push(((left + right) / 2.0, bottom_edge - 5.0, text.clone()));
            }
        }
        for (x, label) in self.axis.ticks() {
            self.svg.line((x, top), (x, bottom_edge), "#e4e7eb", 1.0, "");
            self.svg.text((x, bottom_edge + 14.0), &label, MUTED_COLOUR, 11, Anchor::Middle, "");
            // Dense lanes make agreement hard to see, so print the count.
            if self.shows_agreement() {
                let text = format!("{} of {} agree", self.count_agreeing(x), self.trace.nodes);
                self.svg.text((x, bottom_edge + 29.0), &text, "#007a5a", 11, Anchor::Middle, "");
            }
        }
    }

    /// Whether the ticks show how many replicas agree.
    pub(super) fn shows_agreement(&self) -> bool {
        self.shows_states && self.spacing < 26.0
    }

    /// Counts the replicas that, at position `x`, are in the state that most replicas have at the end of the excerpt.
    fn count_agreeing(&self, x: f64) -> usize {
        let mut states: Vec<Option<u64>> = self.trace.initial_states.iter().map(|state| state.published).collect();
        let mut states_at_x = states.clone();
        for event in self.trace.events.iter().filter(|event| event.at <= self.excerpt.until) {
            if let TraceEventKind::Publish(digest) = event.kind {
                states[event.node.index()] = Some(digest);
                if self.x(event.at) <= x {
                    states_at_x[event.node.index()] = Some(digest);
                }
            }
        }
        let count_in_state = |states: &[Option<u64>], state: Option<u64>| states.iter().filter(|other| **other == state).count();
        let most_common = states.iter().copied().flatten().max_by_key(|state| (count_in_state(&states, Some(*state)), *state));
        count_in_state(&states_at_x, most_common)
    }
}
