//! Places the labels of the space-time diagram in the free space that remains after everything else is drawn.

use super::{Diagram, Line, WIDTH};
use crate::colours::MUTED_COLOUR;
use crate::describe::describe_content;
use crate::program::has_programs;
use crate::svg::{Anchor, text_width};
use quorate_engine::collections::ChunkMap;

/// A text to be placed near an element.
pub(super) struct Label {
    /// Candidate positions for the start of the text, best first.
    positions: Vec<(f64, f64)>,
    text: String,
    fill: &'static str,
    /// The label is omitted if every position would cross more messages than this.
    crossings_max: usize,
    /// For the label of a message, its kind, and how many labels of that kind may already be drawn.
    kind_quota: Option<(usize, usize)>,
    /// The lines whose content the label gives. It keeps its distance from other lines, to which it does not apply.
    own_lines: Vec<Line>,
}

/// Returns candidate x coordinates for a label along a horizontal element, one every 40 pixels from `first_x`.
pub(super) fn label_xs_along(first_x: f64, width: f64) -> impl Iterator<Item = f64> {
    let count = (width / 40.0).clamp(1.0, 20.0) as u32;
    (0..count).map(move |index| first_x + 40.0 * f64::from(index))
}

impl Diagram<'_> {
    /// Queues a label, which is later drawn at the best free position in `positions`.
    pub(super) fn add_label(&mut self, positions: &[(f64, f64)], text: &str, fill: &'static str) {
        self.labels.push(Label {
            positions: positions.to_vec(),
            text: text.to_string(),
            fill,
            crossings_max: usize::MAX,
            kind_quota: None,
            own_lines: Vec::new(),
        });
    }

    /// Labels messages with their kind and content where there is space, and each remaining kind beside one of its arrows.
    pub(super) fn label_messages(&mut self) {
        const CONTENT_LENGTH_MAX: usize = 26;
        const LABELS_PER_KIND_MAX: usize = 4;
        if self.spacing < 46.0 {
            return;
        }
        // Each label with its lines, keyed by (whether it has only the kind, kind, text).
        let mut lines_by_label: ChunkMap<(bool, usize, String), Vec<Line>> = ChunkMap::new();
        for (index, line) in &self.arrow_lines {
            let arrow = &self.arrows[*index];
            let name = self.trace.kinds[arrow.kind].name;
            // The bar of an operation already has its request and its answer.
            let is_between_replicas = arrow.from.0.max(arrow.to.0) < self.trace.nodes;
            let content = describe_content(self.trace, &self.trace.events[arrow.event], CONTENT_LENGTH_MAX);
            if is_between_replicas && arrow.is_duplicate && has_programs(self.trace) {
                // With a constant latency, the original's line hides that of the duplicate.
                lines_by_label.entry((false, arrow.kind, format!("{name}, duplicated"))).or_default().push(*line);
            } else if is_between_replicas && !content.is_empty() {
                lines_by_label.entry((false, arrow.kind, format!("{name}: {content}"))).or_default().push(*line);
            }
            lines_by_label.entry((true, arrow.kind, name.to_string())).or_default().push(*line);
        }
        let styles = self.styles();
        for ((has_only_kind, kind, text), lines) in lines_by_label {
            let positions = lines.iter().flat_map(|line| self.positions_beside(line, text_width(&text, 12))).collect();
            let own_lines = if has_only_kind { Vec::new() } else { lines };
            let kind_quota = Some((kind, if has_only_kind { 0 } else { LABELS_PER_KIND_MAX - 1 }));
            self.labels.push(Label { positions, text, fill: styles[kind].text_colour, crossings_max: 0, kind_quota, own_lines });
        }
    }

    /// The positions for a label beside a message's line that lie between two lanes, clear of both.
    fn positions_beside(&self, ((x1, y1), (x2, y2)): &Line, label_width: f64) -> Vec<(f64, f64)> {
        let mut positions = Vec::new();
        let slope = (y2 - y1).abs() / (x2 - x1).abs().max(0.1);
        for fraction in [0.5, 0.35, 0.65, 0.2, 0.8] {
            let (x, y) = (x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction + 4.0);
            let offset = if slope < 0.1 { 7.0 } else { 5.0 + 8.0 / slope };
            positions.extend([(x + offset, y), (x - label_width - offset, y)]);
            if slope < 0.5 {
                let distance = label_width / 2.0 * slope + 10.0;
                positions.extend([(x - label_width / 2.0, y - distance), (x - label_width / 2.0, y + distance)]);
            }
        }
        positions.retain(|(_, y)| {
            let lane = (y - 4.0 - self.top) / self.spacing;
            (0.0..=self.lanes.len() as f64 - 1.0).contains(&lane) && (lane - lane.round()).abs() * self.spacing > 17.0
        });
        positions
    }

    /// Draws the labels where they overlap no other label and cross the fewest messages. Omits labels for which there is no
    /// space.
    pub(super) fn draw_labels(&mut self) {
        const FONT_SIZE: u32 = 12;
        // Bounding boxes of the labels drawn so far, as (left, top, right, bottom).
        let mut occupied: Vec<(f64, f64, f64, f64)> = Vec::new();
        let mut counts_by_kind = vec![0; self.trace.kinds.len()];
        for Label { positions, text, fill, crossings_max, kind_quota, own_lines } in std::mem::take(&mut self.labels) {
            if kind_quota.is_some_and(|(kind, count_max)| counts_by_kind[kind] > count_max) {
                continue;
            }
            let width = text_width(&text, FONT_SIZE);
            let candidate_boxes = positions.iter().map(|(x, y)| {
                let left = x.min(WIDTH - 8.0 - width).max(self.left - 6.0);
                (left, y - 11.0, left + width, y + 3.0)
            });
            let is_free = |label_box: &(f64, f64, f64, f64)| {
                let is_disjoint = |other: &(f64, f64, f64, f64)| {
                    label_box.2 + 6.0 < other.0 || other.2 + 6.0 < label_box.0 || label_box.3 <= other.1 || other.3 <= label_box.1
                };
                occupied.iter().all(is_disjoint)
            };
            let count_crossings =
                |label_box: &(f64, f64, f64, f64)| self.drawn_lines.iter().filter(|line| crosses(line, label_box)).count();
            let is_unambiguous = |(left, top, right, bottom): &(f64, f64, f64, f64)| {
                let is_near =
                    |line: &Line| !own_lines.contains(line) && crosses(line, &(left - 20.0, *top, right + 20.0, *bottom));
                own_lines.is_empty() || !self.drawn_lines.iter().any(is_near)
            };
            // Choose the free position with the lowest penalty. One crossing costs as much as eight ranks of preference.
            let best = candidate_boxes
                .filter(is_free)
                .filter(is_unambiguous)
                .filter(|label_box| count_crossings(label_box) <= crossings_max)
                .enumerate()
                .min_by_key(|(rank, label_box)| (count_crossings(label_box) * 4 + rank / 2, *rank));
            if let Some((_, label_box)) = best {
                occupied.push(label_box);
                if let Some((kind, _)) = kind_quota {
                    counts_by_kind[kind] += 1;
                }
                let halo = " paint-order=\"stroke\" stroke=\"#ffffff\" stroke-width=\"4\" stroke-linejoin=\"round\"";
                self.svg.text((label_box.0, label_box.3 - 3.0), &text, fill, FONT_SIZE, Anchor::Start, halo);
            }
        }
        for (x, y, text) in std::mem::take(&mut self.idle_labels) {
            let half_width = text_width(&text, 11) / 2.0;
            let is_disjoint = |(left, top, right, bottom): &(f64, f64, f64, f64)| {
                x + half_width < *left || *right < x - half_width || y + 3.0 <= *top || *bottom <= y - 10.0
            };
            if occupied.iter().all(is_disjoint) {
                self.svg.text((x, y), &text, MUTED_COLOUR, 11, Anchor::Middle, " font-style=\"italic\"");
            }
        }
    }
}

/// Whether a line segment intersects a box (Liang-Barsky clipping).
fn crosses(line: &((f64, f64), (f64, f64)), label_box: &(f64, f64, f64, f64)) -> bool {
    let ((x1, y1), (x2, y2)) = *line;
    // The range of the segment that survives clipping, as fractions of its length.
    let (mut start_fraction, mut end_fraction) = (0.0f64, 1.0f64);
    for (start, delta, low, high) in [(x1, x2 - x1, label_box.0, label_box.2), (y1, y2 - y1, label_box.1, label_box.3)] {
        if delta.abs() < 1e-9 {
            if start < low || start > high {
                return false;
            }
            continue;
        }
        let (near, far) = ((low - start) / delta, (high - start) / delta);
        (start_fraction, end_fraction) = (start_fraction.max(near.min(far)), end_fraction.min(near.max(far)));
    }
    start_fraction <= end_fraction
}
