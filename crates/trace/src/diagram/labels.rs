//! Places the labels of the space-time diagram in the free space that remains after everything else is drawn.

use super::contents::{has_several_keys, label_fields};
use super::{Diagram, Line, WIDTH};
use crate::arrows::Arrow;
use crate::colours::MUTED_COLOUR;
use crate::node_name;
use crate::program::has_programs;
use crate::svg::{Anchor, text_width};
use crate::words::{fields_of, negative_outcome};
use quorate_engine::collections::{ChunkMap, ChunkSet};

const FONT_SIZE: u32 = 12;
const LINE_HEIGHT: f64 = 14.0;
const DUPLICATED: &str = "duplicated";
pub(super) const FALSIFIED: &str = "falsified";

/// The space that a text takes, as (left, top, right, bottom).
pub(super) type TextBox = (f64, f64, f64, f64);

/// One way to write a label.
struct Layout {
    rows: Vec<String>,
    /// Candidate positions for the start of the first row, best first.
    positions: Vec<(f64, f64)>,
}

/// A text to be placed near an element.
pub(super) struct Label {
    /// The first layout for which there is space is drawn.
    layouts: Vec<Layout>,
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
            layouts: vec![Layout { rows: vec![text.to_string()], positions: positions.to_vec() }],
            fill,
            crossings_max: usize::MAX,
            kind_quota: None,
            own_lines: Vec::new(),
        });
    }

    /// Makes labels avoid a horizontal bar or a mark, twice as much as a message.
    pub(super) fn add_obstacle(&mut self, left: f64, right: f64, y: f64) {
        self.drawn_lines.extend([((left, y), (right, y)); 2]);
    }

    /// Labels messages with their kind and content where there is space, and each remaining kind beside one of its arrows.
    pub(super) fn label_messages(&mut self) {
        const LABELS_PER_KIND_MAX: usize = 6;
        if self.spacing < 46.0 {
            return;
        }
        // The lines of each label, keyed by (whether it has only the kind, kind, fields).
        let mut lines_by_label: ChunkMap<(bool, usize, Vec<String>), Vec<Line>> = ChunkMap::new();
        let shows_keys = has_several_keys(self.trace, self.arrow_lines.iter().map(|(index, _)| self.arrows[*index].event));
        for (index, line) in &self.arrow_lines {
            let arrow = &self.arrows[*index];
            // The bar of an operation already has its request and its answer.
            let is_between_replicas = arrow.from.0.max(arrow.to.0) < self.trace.nodes;
            // With a constant latency, the original's line hides that of the duplicate.
            let is_hidden = arrow.is_duplicate && has_programs(self.trace);
            let fields = if is_hidden { vec![DUPLICATED.to_string()] } else { label_fields(self.trace, arrow, shows_keys) };
            if is_between_replicas && !fields.is_empty() {
                lines_by_label.entry((false, arrow.kind, fields)).or_default().push(*line);
            }
            lines_by_label.entry((true, arrow.kind, Vec::new())).or_default().push(*line);
        }
        let styles = self.styles();
        for ((has_only_kind, kind, fields), lines) in lines_by_label {
            let layout = |rows: Vec<String>| {
                let positions = lines.iter().flat_map(|line| self.positions_beside(line, size_of_rows(&rows))).collect();
                Layout { rows, positions }
            };
            let layouts = arrangements(self.trace.kinds[kind].name, fields).into_iter().map(layout).collect();
            let own_lines = if has_only_kind { Vec::new() } else { lines };
            let kind_quota = Some((kind, if has_only_kind { 0 } else { LABELS_PER_KIND_MAX - 1 }));
            self.labels.push(Label { layouts, fill: styles[kind].text_colour, crossings_max: 0, kind_quota, own_lines });
        }
    }

    /// The positions for a label beside a message's line that lie between two lanes, clear of both.
    pub(super) fn positions_beside(&self, ((x1, y1), (x2, y2)): &Line, (width, height): (f64, f64)) -> Vec<(f64, f64)> {
        let mut centres = Vec::new();
        let slope = (y2 - y1).abs() / (x2 - x1).abs().max(0.1);
        for fraction in [0.5, 0.35, 0.65, 0.25, 0.75, 0.17, 0.83] {
            let (x, y) = (x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction);
            let offset = width / 2.0 + if slope < 0.1 { 7.0 } else { 4.0 + (height / 2.0 + 1.0) / slope };
            centres.extend([(x + offset, y), (x - offset, y)]);
            if slope < 0.3 {
                let distance = width / 2.0 * slope + height / 2.0 + 3.0;
                centres.extend([(x, y - distance), (x, y + distance)]);
            }
        }
        centres.retain(|(x, y)| {
            let lane = (y - self.top) / self.spacing;
            let is_clear = (lane - lane.round()).abs() * self.spacing > height / 2.0 + 10.0;
            let is_inside = x - width / 2.0 >= self.left - 12.0 && x + width / 2.0 <= WIDTH - 8.0;
            (0.0..=self.lanes.len() as f64 - 1.0).contains(&lane) && is_clear && is_inside
        });
        centres.into_iter().map(|(x, y)| (x - width / 2.0, y - height / 2.0 + 11.0)).collect()
    }

    /// Finds the box for a layout that overlaps no other label and crosses the fewest lines.
    fn best_box(&self, label: &Label, layout: &Layout) -> Option<TextBox> {
        let (width, height) = size_of_rows(&layout.rows);
        let candidate_boxes = layout.positions.iter().map(|(x, y)| {
            let left = x.min(WIDTH - 8.0 - width).max(self.left - 12.0);
            (left, y - 11.0, left + width, y - 11.0 + height)
        });
        let is_free = |(left, top, right, bottom): &TextBox| {
            let is_disjoint =
                |other: &TextBox| right + 6.0 < other.0 || other.2 + 6.0 < *left || *bottom <= other.1 || other.3 <= *top;
            self.occupied.iter().all(is_disjoint)
        };
        let count_crossings = |label_box: &TextBox| self.drawn_lines.iter().filter(|line| crosses(line, label_box)).count();
        let is_unambiguous = |(left, top, right, bottom): &TextBox| {
            let is_near = |(index, line): &(usize, Line)| {
                // The colour tells a label from the lines of other kinds.
                let is_same_kind = label.kind_quota.is_some_and(|(kind, _)| kind == self.arrows[*index].kind);
                let margin = if is_same_kind { 30.0 } else { 10.0 };
                !label.own_lines.contains(line) && crosses(line, &(left - margin, *top, right + margin, *bottom))
            };
            label.own_lines.is_empty() || !self.arrow_lines.iter().any(is_near)
        };
        // One crossing costs as much as eight ranks of preference.
        let best = candidate_boxes
            .filter(is_free)
            .filter(is_unambiguous)
            .filter(|label_box| count_crossings(label_box) <= label.crossings_max)
            .enumerate()
            .min_by_key(|(rank, label_box)| (count_crossings(label_box) * 4 + rank / 2, *rank));
        best.map(|(_, label_box)| label_box)
    }

    /// Without its label, a message such as `vote: not granted` would look like its neighbours that grant.
    fn note_missing_refusal(&mut self, label: &Label) {
        let own = self.arrow_lines.iter().filter(|(_, line)| label.own_lines.contains(line));
        let arrows: Vec<&Arrow> = own.map(|(index, _)| &self.arrows[*index]).collect();
        let Some(first) = arrows.first().filter(|_| arrows.len() <= 4 && !has_programs(self.trace)) else { return };
        if let Some(refusal) = negative_outcome(&fields_of(self.trace, &self.trace.events[first.event])) {
            let senders: ChunkSet<String> = arrows.iter().map(|arrow| node_name(self.trace, arrow.from)).collect();
            let senders = senders.into_iter().collect::<Vec<_>>().join(", ");
            self.unlabelled_refusals.push(format!("{}: {refusal}, from {senders}", self.trace.kinds[first.kind].name));
        }
    }

    /// Draws the labels in the order in which they were queued. Omits labels for which there is no space.
    pub(super) fn draw_labels(&mut self) {
        let mut counts_by_kind = vec![0; self.trace.kinds.len()];
        for label in std::mem::take(&mut self.labels) {
            if label.kind_quota.is_some_and(|(kind, count_max)| counts_by_kind[kind] > count_max) {
                continue;
            }
            let placed = label.layouts.iter().find_map(|layout| Some((layout, self.best_box(&label, layout)?)));
            let Some((layout, label_box)) = placed else {
                self.note_missing_refusal(&label);
                continue;
            };
            self.occupied.push(label_box);
            if let Some((kind, _)) = label.kind_quota {
                counts_by_kind[kind] += 1;
            }
            let halo = " paint-order=\"stroke\" stroke=\"#ffffff\" stroke-width=\"4\" stroke-linejoin=\"round\"";
            for (index, row) in layout.rows.iter().enumerate() {
                let baseline = label_box.1 + 11.0 + LINE_HEIGHT * index as f64;
                self.svg.text((label_box.0, baseline), row, label.fill, FONT_SIZE, Anchor::Start, halo);
            }
        }
        for (x, y, text) in std::mem::take(&mut self.idle_labels) {
            let half_width = text_width(&text, 11) / 2.0 + 2.0;
            let is_disjoint = |(left, top, right, bottom): &TextBox| {
                x + half_width < *left || *right < x - half_width || y + 3.0 <= *top || *bottom <= y - 10.0
            };
            if self.occupied.iter().all(is_disjoint) {
                self.occupied.push((x - half_width, y - 10.0, x + half_width, y + 3.0));
                self.svg.text((x, y), &text, MUTED_COLOUR, 11, Anchor::Middle, " font-style=\"italic\"");
            }
        }
    }
}

/// The rows in which the label of a message can be written: one row, or for a narrow space a row for each field.
fn arrangements(kind: &str, fields: Vec<String>) -> Vec<Vec<String>> {
    match &fields[..] {
        [] => vec![vec![kind.to_string()]],
        [only] if only == DUPLICATED || only == FALSIFIED => vec![vec![format!("{kind}, {only}")]],
        [first, lie] if first == FALSIFIED => {
            vec![vec![format!("{kind}, {first}:"), lie.clone()], vec![format!("{kind}, {first}")]]
        }
        _ => vec![vec![format!("{kind}: {}", fields.join(", "))], [format!("{kind}:")].into_iter().chain(fields).collect()],
    }
}

fn size_of_rows(rows: &[String]) -> (f64, f64) {
    (rows.iter().map(|row| text_width(row, FONT_SIZE)).fold(0.0, f64::max), LINE_HEIGHT * rows.len() as f64)
}

/// Whether a line segment intersects a box (Liang-Barsky clipping).
fn crosses(line: &Line, label_box: &TextBox) -> bool {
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
