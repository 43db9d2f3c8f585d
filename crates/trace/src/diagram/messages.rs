//! Draws the messages of the space-time diagram as arrows between the lanes of nodes.

use super::Diagram;
use crate::arrows::Arrow;
use crate::colours::{ArrowHead, ArrowStyle, arrow_styles};
use crate::describe::describe_content;
use crate::lanes::{PartitionBar, bar_lanes};
use crate::node_name;
use crate::twins::split_among_twins;
use quorate_engine::collections::CompactSort;
use quorate_engine::link::DropCause;
use quorate_engine::time::{Nanos, Time};

impl Diagram<'_> {
    /// Draws the selected messages. Lost ones end in a cross instead of an arrowhead.
    pub(super) fn draw_messages(&mut self, partitions: &[PartitionBar]) {
        let styles = self.styles();
        let drawn_arrows = self.excerpt.arrow_indices.iter().map(|index| &self.arrows[*index]);
        let delivered_arrows = drawn_arrows.filter(|arrow| arrow.has_usual_delay());
        let mut delays: Vec<Nanos> = delivered_arrows.map(|arrow| arrow.ended_at.since(arrow.sent_at)).collect();
        delays.compact_sort();
        let median_delay = delays.get(delays.len() / 2).copied().unwrap_or(1_000_000);
        let is_dense = self.spacing < 20.0;
        let (stroke_width, head_size) = if is_dense { (0.7, 4.5) } else { (1.5, 9.0) };
        // Few messages do not hide each other, so even the faint ones can stay easy to follow.
        let faint_opacity = if self.excerpt.arrow_indices.len() <= 60 { " opacity=\"0.45\"" } else { " opacity=\"0.25\"" };
        let split =
            |index: &usize| split_among_twins(self.trace, &self.arrows[*index]).into_iter().zip(std::iter::repeat(*index));
        for (arrow, index) in self.excerpt.arrow_indices.iter().flat_map(split).collect::<Vec<_>>() {
            let (Some(y1), Some(y2)) = (self.y(arrow.from), self.y(arrow.to)) else { continue };
            let style = styles[arrow.kind];
            let x1 = self.x(arrow.sent_at);
            // A message that is in flight at an edge of the picture begins or ends between the lanes.
            let progress_at = |at: Time| at.since(arrow.sent_at) as f64 / arrow.ended_at.since(arrow.sent_at).max(1) as f64;
            let y_at = |at: Time| y1 + (y2 - y1) * progress_at(at).clamp(0.15, 0.8);
            let is_in_flight = arrow.is_pending || arrow.loss.is_none() && arrow.ended_at > self.excerpt.until;
            // A stalled message first runs to the end of its stall's band, so that it does not cross a partition.
            let (release, band_y) = (self.release_of(&arrow), self.band_y(y1, y2));
            let bend = release.filter(|at| self.is_in_excerpt(*at)).map(|at| (self.x(at), band_y));
            let (y1, y2) = (
                match arrow.sent_at < self.excerpt.from {
                    true if release.is_some() => band_y,
                    true => y_at(self.excerpt.from),
                    false => y1,
                },
                match is_in_flight {
                    true if release > Some(self.excerpt.until) => band_y,
                    true => y_at(self.excerpt.until),
                    false => y2,
                },
            );
            // A message dropped at the sender has no flight time. Use the median delay, so that its line is visible.
            let is_dropped_at_sender = arrow.ended_at == arrow.sent_at && arrow.loss.is_some();
            let end_time = if is_dropped_at_sender { arrow.sent_at + median_delay } else { arrow.ended_at };
            let mut end = (self.x(end_time).max(x1 + if arrow.loss.is_some() { 10.0 } else { 0.0 }), y2);
            if arrow.loss.is_some() {
                let fraction = self.fraction_before_partition(partitions, &arrow, y1, y2).unwrap_or(0.6);
                end = (x1 + (end.0 - x1) * fraction, y1 + (y2 - y1) * fraction);
            }
            self.svg.begin_tooltip_group(&self.describe_arrow(&arrow));
            self.drawn_lines.push(((x1, y1), bend.unwrap_or(end)));
            self.drawn_lines.extend(bend.map(|bend| (bend, end)));
            self.arrow_lines.push((index, ((x1, y1), bend.unwrap_or(end))));
            let is_marked = self.marked_arrows.as_ref().map(|marked| marked.contains(&index));
            let is_faint = is_marked == Some(false) || self.fades_messages && !arrow.had_effect && arrow.loss.is_none();
            let stroke_width = stroke_width * is_marked.map_or(1.0, |is_marked| if is_marked { 1.5 } else { 0.5 });
            let last_start = bend.unwrap_or((x1, y1));
            let (dx, dy) = (end.0 - last_start.0, end.1 - last_start.1);
            let length = (dx * dx + dy * dy).sqrt().max(1.0);
            let (ux, uy) = (dx / length, dy / length);
            let arrowhead_length = if arrow.loss.is_some() { 0.0 } else { head_size * 0.7 };
            let line_end = (end.0 - arrowhead_length * ux, end.1 - arrowhead_length * uy);
            let dashes = if arrow.is_duplicate { " stroke-dasharray=\"1 3\"" } else { style.dashes };
            let opacity_attribute = if is_faint { faint_opacity } else { "" };
            for (from, to) in bend.map(|bend| ((x1, y1), bend)).into_iter().chain([(last_start, line_end)]) {
                self.svg.line(from, to, style.colour, stroke_width, &format!("{dashes}{opacity_attribute}"));
            }
            if arrow.loss.is_some() {
                // Count the cross as four lines, so that labels strongly avoid it.
                self.drawn_lines.extend([((end.0 - 5.0, end.1), (end.0 + 5.0, end.1)); 4]);
                let half_size = head_size / 2.0;
                let cross = format!(
                    "M{:.1} {:.1} l{head_size} {head_size} m0 -{head_size} l-{head_size} {head_size}",
                    end.0 - half_size,
                    end.1 - half_size
                );
                self.svg
                    .path(&cross, &format!(" fill=\"none\" stroke=\"{}\" stroke-width=\"{}\"", style.colour, stroke_width * 1.4));
            } else {
                self.draw_arrowhead(end, (ux, uy), head_size, style, opacity_attribute);
            }
            self.svg.end_tooltip_group();
        }
    }

    fn describe_arrow(&self, arrow: &Arrow) -> String {
        let [from, to] = [arrow.from, arrow.to].map(|node| node_name(self.trace, node));
        let mut text = format!("{from} sends {} to {to}", self.trace.kinds[arrow.kind].name);
        text.extend(arrow.is_duplicate.then_some(", duplicated by the network"));
        text.extend(arrow.is_stalled.then_some(", held back by a stalled connection"));
        text.extend(arrow.is_pending.then_some(", not delivered by the end of the run"));
        text.extend(arrow.loss.map(|cause| match cause {
            DropCause::Cancelled => ", withdrawn".to_string(),
            _ => format!(", lost: {}", cause.name()),
        }));
        let content = describe_content(self.trace, &self.trace.events[arrow.event], 160);
        let lie = crate::describe::describe_lie(self.trace, &self.trace.events[arrow.event]);
        if content.is_empty() { text + &lie } else { format!("{text}: {content}{lie}") }
    }

    pub(super) fn styles(&self) -> Vec<ArrowStyle> {
        arrow_styles(self.trace, self.excerpt.arrow_indices.iter().map(|index| &self.arrows[*index]))
    }

    /// Draws an arrowhead with its tip at `(x, y)`, pointing along the unit vector `(ux, uy)`.
    pub(super) fn draw_arrowhead(
        &mut self,
        (x, y): (f64, f64),
        (ux, uy): (f64, f64),
        length: f64,
        style: ArrowStyle,
        attributes: &str,
    ) {
        let half_width = length * 0.42;
        let corner = |side: f64| (x - length * ux - side * half_width * uy, y - length * uy + side * half_width * ux);
        let ((x1, y1), (x2, y2)) = (corner(1.0), corner(-1.0));
        let path = format!("M{x1:.1} {y1:.1} L{x:.1} {y:.1} L{x2:.1} {y2:.1}");
        let ArrowStyle { colour, head, .. } = style;
        let stroke_width = (length / 7.0).min(1.3);
        match head {
            ArrowHead::Filled => self.svg.path(&format!("{path} z"), &format!(" fill=\"{colour}\"{attributes}")),
            ArrowHead::Hollow => {
                let outline = format!(" fill=\"#ffffff\" stroke=\"{colour}\" stroke-width=\"{stroke_width:.1}\"{attributes}");
                self.svg.path(&format!("{path} z"), &outline);
            }
            ArrowHead::Open => {
                let stroke_width = stroke_width * 1.5;
                let outline = format!(" fill=\"none\" stroke=\"{colour}\" stroke-width=\"{stroke_width:.1}\"{attributes}");
                self.svg.path(&path, &outline);
            }
        }
    }

    /// If a partition dropped the message, or held it back over TCP until it was lost, returns the fraction of its line at which it hits the partition's bar.
    fn fraction_before_partition(&self, partitions: &[PartitionBar], arrow: &Arrow, y1: f64, y2: f64) -> Option<f64> {
        if arrow.loss != Some(DropCause::Partition) && !self.trace.has_tcp {
            return None;
        }
        let (from, to) = (*self.lane_indices.get(&arrow.from)?, *self.lane_indices.get(&arrow.to)?);
        let partition = partitions.iter().find(|bar| bar.from <= arrow.ended_at && arrow.sent_at < bar.until)?;
        let lanes = bar_lanes(partition, &self.lanes, self.trace.nodes)?;
        let is_crossed = |bar_lane: &&usize| (from.min(to) + 1..=from.max(to)).contains(*bar_lane);
        let bar_lane = if from < to { lanes.iter().find(is_crossed) } else { lanes.iter().rev().find(is_crossed) }?;
        let y = self.top + self.spacing * (*bar_lane as f64 - 0.5);
        Some((y - y1) / (y2 - y1))
    }
}
