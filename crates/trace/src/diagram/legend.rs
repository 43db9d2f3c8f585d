//! Draws the legend below the diagram.

use super::{Diagram, MARGIN, WIDTH, wrap};
use crate::colours::{MUTED_COLOUR, TEXT_COLOUR};
use crate::svg::{Anchor, text_width};
use quorate_engine::link::DropCause;

impl Diagram<'_> {
    /// Lists each kind of message in the time range shown, with its count. Returns the height of the whole diagram.
    pub(super) fn draw_legend(&mut self, top: f64, has_shared_client_line: bool) -> f64 {
        let styles = self.styles();
        let (mut x, mut y) = (MARGIN, top);
        let (from, until) = (self.excerpt.from, self.excerpt.until);
        let (mut entries, mut not_drawn) = (Vec::new(), Vec::new());
        for (kind, message_kind) in self.trace.kinds.iter().enumerate() {
            let arrows_of_kind =
                self.arrows.iter().filter(|arrow| arrow.kind == kind && arrow.ended_at >= from && arrow.sent_at <= until);
            let (mut count, mut lost, mut withdrawn, mut duplicates) = (0, 0, 0, 0);
            for arrow in arrows_of_kind {
                count += usize::from(!arrow.is_duplicate);
                duplicates += usize::from(arrow.is_duplicate);
                match arrow.loss {
                    Some(DropCause::Cancelled) => withdrawn += 1,
                    Some(_) => lost += 1,
                    None => {}
                }
            }
            if count == 0 {
                continue;
            }
            let drawn_count = self.excerpt.arrow_indices.iter().filter(|index| self.arrows[**index].kind == kind).count();
            let mut label = format!("{} {count}", message_kind.name);
            if duplicates > 0 {
                label.push_str(&format!(", {duplicates} duplicated"));
            }
            if lost > 0 {
                label.push_str(&format!(", {lost} lost"));
            }
            if withdrawn > 0 {
                label.push_str(&format!(", {withdrawn} withdrawn"));
            }
            if drawn_count > 0 { entries.push((kind, label)) } else { not_drawn.push(label) }
        }
        if !entries.is_empty() {
            let heading = "Messages sent:";
            self.svg.text((x, y + 4.0), heading, MUTED_COLOUR, 12, Anchor::Start, "");
            x += text_width(heading, 12) + 12.0;
        }
        for (kind, label) in entries {
            let entry_width = text_width(&label, 12) + 56.0;
            if x + entry_width > WIDTH - MARGIN {
                (x, y) = (MARGIN, y + 20.0);
            }
            let style = styles[kind];
            self.svg.line((x, y), (x + 20.0, y), style.colour, 1.8, style.dashes);
            self.draw_arrowhead((x + 26.0, y), (1.0, 0.0), 9.0, style, "");
            self.svg.text((x + 32.0, y + 4.0), &label, TEXT_COLOUR, 12, Anchor::Start, "");
            x += entry_width;
        }
        let mut notes = Vec::from_iter((!not_drawn.is_empty()).then(|| format!("Not drawn: {}.", not_drawn.join("; "))));
        if (1..=3).contains(&self.unlabelled_refusals.len()) {
            notes.push(format!("Without a label: {}.", self.unlabelled_refusals.join("; ")));
        }
        if has_shared_client_line {
            notes.push(
                "Each bar of the clients is an operation, and is green if it succeeds within the period shown.".to_string(),
            );
        }
        if !self.shown_stalls().is_empty() {
            notes.push("A hatched band beside a node is a stalled TCP connection from that node.".to_string());
        }
        if !self.axis.compressed_periods.is_empty() {
            notes.push("Grey stretches of time are drawn shorter than the rest.".to_string());
        }
        if self.shows_states {
            let explanation = match (self.spacing >= 26.0, self.fades_messages) {
                (true, true) => {
                    "Replicas in the same state have the same label and colour. Faint messages changed no replica's state."
                }
                (true, false) => "Replicas in the same state have the same label and colour.",
                (false, _) => "Replicas in the same state have lines of the same colour.",
            };
            notes.push(explanation.to_string());
        }
        for line in wrap(&notes.join(" "), 12).iter().filter(|line| !line.is_empty()) {
            y += 20.0;
            self.svg.text((MARGIN, y + 4.0), line, MUTED_COLOUR, 12, Anchor::Start, "");
        }
        y + 22.0
    }
}
