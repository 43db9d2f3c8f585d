//! Draws the time axis. In diagrams with many replicas, each tick shows how many of them agree.

use super::{Diagram, WIDTH};
use crate::colours::MUTED_COLOUR;
use crate::describe::format_rounded_duration;
use crate::states::count_states;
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
        let ticks = self.axis.ticks();
        // Dense lanes make agreement hard to see, so print the count.
        let counts = if self.shows_agreement() { self.count_agreeing(ticks.iter().map(|(x, _)| *x)) } else { Vec::new() };
        for (index, (x, label)) in ticks.into_iter().enumerate() {
            self.svg.line((x, top), (x, bottom_edge), "#e4e7eb", 1.0, "");
            self.svg.text((x, bottom_edge + 14.0), &label, MUTED_COLOUR, 11, Anchor::Middle, "");
            if let Some(count) = counts.get(index) {
                let text = format!("{count} of {} agree", self.trace.nodes);
                let x = x.min(WIDTH - 4.0 - text_width(&text, 11) / 2.0);
                self.svg.text((x, bottom_edge + 29.0), &text, "#007a5a", 11, Anchor::Middle, "");
            }
        }
    }

    /// Whether the ticks show how many replicas agree.
    pub(super) fn shows_agreement(&self) -> bool {
        self.shows_states && self.spacing < 26.0
    }

    /// For each position in ascending order, counts the replicas that are in the state to which most replicas have changed at
    /// the end of the excerpt.
    fn count_agreeing(&self, positions: impl Iterator<Item = f64>) -> Vec<usize> {
        let events = self.trace.events.iter().filter(|event| event.at <= self.excerpt.until);
        let changes = events.filter_map(|event| match event.kind {
            TraceEventKind::Publish(digest) => Some((event, Some(digest))),
            _ => None,
        });
        let mut states: Vec<Option<u64>> = self.trace.initial_states.iter().map(|state| state.published).collect();
        let mut final_states = vec![None; states.len()];
        changes
            .clone()
            .filter(|(event, _)| event.cause.is_some())
            .for_each(|(event, state)| final_states[event.node.index()] = state);
        let most_common = count_states(&final_states).into_iter().max_by_key(|(_, count)| *count).map(|(state, _)| state);
        let mut count = states.iter().filter(|state| **state == most_common).count();
        let mut changes = changes.peekable();
        let count_at = |x: f64| {
            while let Some((event, state)) = changes.next_if(|(event, _)| self.x(event.at) <= x) {
                count += usize::from(state == most_common);
                count -= usize::from(std::mem::replace(&mut states[event.node.index()], state) == most_common);
            }
            count
        };
        positions.map(count_at).collect()
    }
}
