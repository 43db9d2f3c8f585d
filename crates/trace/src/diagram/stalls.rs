//! Draws each stall of a TCP connection as a hatched band beside its sender's lane, on the side of its receiver.

use super::Diagram;
use super::labels::label_xs_along;
use crate::arrows::Arrow;
use crate::colours::STALL_COLOUR;
use crate::node_name;
use crate::stalls::{describe_period, end_of, holds_back, stalls_during};
use quorate_engine::Time;
use quorate_engine::trace::Stall;

/// With more stalls, only the legend names the bands.
const LABELLED_STALLS_MAX: usize = 12;

impl Diagram<'_> {
    pub(super) fn shown_stalls(&self) -> Vec<Stall> {
        let has_lanes = |stall: &&Stall| self.y(stall.from).is_some() && self.y(stall.to).is_some();
        stalls_during(self.trace, self.excerpt.from, self.excerpt.until).filter(has_lanes).copied().collect()
    }

    /// The band of a further receiver lies further out, but within the sender's lane.
    pub(super) fn band_y(&self, sender_y: f64, receiver_y: f64) -> f64 {
        let lane_count = (receiver_y - sender_y).abs() / self.spacing;
        sender_y + (self.spacing * (0.42 - 0.2 / lane_count)).copysign(receiver_y - sender_y)
    }

    /// When the last stall that holds a message back ends. `None` if there is none, or the message is lost.
    pub(super) fn release_of(&self, arrow: &Arrow) -> Option<Time> {
        if !arrow.is_stalled || arrow.loss.is_some() {
            return None;
        }
        self.trace.stalls.iter().rfind(|stall| holds_back(stall, arrow)).map(end_of)
    }

    pub(super) fn draw_stalls(&mut self) {
        let stalls = self.shown_stalls();
        for stall in &stalls {
            let (Some(sender_y), Some(receiver_y)) = (self.y(stall.from), self.y(stall.to)) else { continue };
            let y = self.band_y(sender_y, receiver_y);
            let left = self.x(stall.since.max(self.excerpt.from));
            let right = self.x(end_of(stall).min(self.excerpt.until)).max(left + 2.0);
            let [from, to] = [stall.from, stall.to].map(|node| node_name(self.trace, node));
            self.svg.begin_tooltip_group(&format!("The connection from {from} to {to} is stalled {}", describe_period(stall)));
            self.svg.line(
                (left, y),
                (right, y),
                STALL_COLOUR,
                (self.spacing / 14.0).clamp(1.0, 5.0),
                " stroke-dasharray=\"2 3\"",
            );
            self.svg.end_tooltip_group();
            if stalls.len() <= LABELLED_STALLS_MAX && self.spacing >= 46.0 {
                let positions = label_xs_along(left + 6.0, right - left).map(|x| (x, y + 4.0));
                self.add_label(&positions.collect::<Vec<_>>(), &format!("stalled to {to}"), STALL_COLOUR);
            }
        }
    }
}
