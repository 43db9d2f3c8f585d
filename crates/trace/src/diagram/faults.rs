//! Draws faults in the space-time diagram: partitions as bars between the lanes of nodes, and other faults as notes.

use super::Diagram;
use super::labels::label_xs_along;
use crate::colours::FAULT_COLOUR;
use crate::describe::{format_rounded_duration, shorten};
use crate::lanes::{PartitionBar, bar_lanes};
use crate::program::replica_count;
use crate::stalls::stalls_during;
use crate::svg::text_width;
use quorate_engine::Time;
use quorate_engine::fault::Fault;

impl Diagram<'_> {
    /// Draws each partition as a bar between its sides. Falls back to a note if the lanes of the sides are interleaved.
    pub(super) fn draw_partitions(&mut self, bars: &[PartitionBar]) {
        for bar in bars {
            let (left, right) = (self.x(bar.from), self.x(bar.until.min(self.excerpt.until)));
            let Some(lanes_below_bars) = bar_lanes(bar, &self.lanes, replica_count(self.trace)) else {
                self.draw_note(bar.from, &format!("{:#}", bar.partition));
                continue;
            };
            for lane in lanes_below_bars {
                let y = self.top + self.spacing * (lane as f64 - 0.5);
                self.svg.rect((left, y - 2.0), (right - left, 4.0), FAULT_COLOUR, " fill-opacity=\"0.75\" rx=\"2\"");
                self.add_obstacle(left, right, y);
            }
        }
    }

    /// Labels the bars of the first partition. A long bar has many places for its label, so other labels choose first.
    pub(super) fn label_partition(&mut self, bars: &[PartitionBar]) {
        let Some(bar) = bars.first() else { return };
        let (left, right) = (self.x(bar.from), self.x(bar.until.min(self.excerpt.until)));
        let duration = format_rounded_duration(bar.until.min(self.trace.ended).since(bar.from));
        let has_stalls = stalls_during(self.trace, bar.from, bar.until).next().is_some();
        let text = if has_stalls {
            format!("partition for {duration}: messages wait in their connections")
        } else {
            format!("partition: no messages pass for {duration}")
        };
        let lanes = bar_lanes(bar, &self.lanes, replica_count(self.trace)).unwrap_or_default();
        for lane in lanes.into_iter().take(if self.spacing >= 26.0 { usize::MAX } else { 1 }) {
            let y = self.top + self.spacing * (lane as f64 - 0.5);
            let positions = label_xs_along(left + 6.0, right - left).flat_map(|x| [-6.0, 15.0].map(|offset| (x, y + offset)));
            self.add_label(&positions.collect::<Vec<_>>(), &text, FAULT_COLOUR);
        }
    }

    /// Draws a tick and a text above the top lane.
    fn draw_note(&mut self, at: Time, text: &str) {
        let x = self.x(at);
        self.svg.line((x, self.top - 26.0), (x, self.top - 12.0), FAULT_COLOUR, 1.6, "");
        let text = shorten(text, 60);
        let starts = [x + 5.0, x - text_width(&text, 12) - 5.0];
        let positions = starts.map(|x| [-20.0, -33.0].map(|offset| (x, self.top + offset)));
        self.add_label(positions.as_flattened(), &text, FAULT_COLOUR);
    }

    /// Draws a note for each fault that is not visible otherwise.
    pub(super) fn draw_faults(&mut self) {
        for (at, fault) in self.trace.faults.clone() {
            if !is_drawn_elsewhere(&fault) && self.is_in_excerpt(at) {
                self.draw_note(at, &format!("{fault:#}"));
            }
        }
    }
}

/// Whether the fault is shown by a partition's bar or a node's line.
pub(crate) fn is_drawn_elsewhere(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Partition(..) | Fault::Heal(_) | Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_)
    )
}
