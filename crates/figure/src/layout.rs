//! Lays out the title, legend, panels and note from top to bottom. Labels get as much space as they need, so no text overlaps the
//! data.

use crate::canvas::{Anchor, Canvas, POINT, TextStyle};
use crate::legend::draw_legend;
use crate::palette::{MUTED_COLOUR, TEXT_COLOUR};
use crate::panel;
use crate::{Chart, Width, text};

pub(crate) const MARGIN: i32 = 4 * POINT;
/// The style of ordinary text. Keep font sizes multiples of 25, or the backend writes them with a fraction.
pub(crate) const TEXT_STYLE: TextStyle = TextStyle { size: 15 * POINT / 2, colour: TEXT_COLOUR, is_bold: false };
/// The distance between lines of ordinary text.
pub(crate) const LINE_HEIGHT: i32 = 19 * POINT / 2;
const TITLE_STYLE: TextStyle = TextStyle { size: 35 * POINT / 4, colour: TEXT_COLOUR, is_bold: true };
const NOTE_STYLE: TextStyle = TextStyle { size: 25 * POINT / 4, colour: MUTED_COLOUR, is_bold: false };

impl Width {
    /// The width in canvas units (twentieths of a point).
    fn in_canvas_units(self) -> i32 {
        match self {
            Width::Single => 34 * 72 * POINT / 10,
            Width::Double => 7 * 72 * POINT,
        }
    }
}

/// The height of the text on a page of a paper.
const PAGE_HEIGHT: i32 = 9 * 72 * POINT;

/// Draws a figure. Returns the canvas and the height of the figure. Panels that would overflow a page stand side by side.
pub(crate) fn draw_chart(figure: &Chart) -> (Canvas, i32) {
    let mut best = draw_in_columns(figure, figure.width, 1);
    for column_count in [2, 3] {
        if best.1 > PAGE_HEIGHT {
            let wide = draw_in_columns(figure, Width::Double, column_count.min(figure.plots.len().max(1)));
            best = if wide.1 < best.1 { wide } else { best };
        }
    }
    best
}

fn draw_in_columns(figure: &Chart, width: Width, column_count: usize) -> (Canvas, i32) {
    let mut canvas = Canvas::new(width.in_canvas_units());
    let text_width = canvas.width - 2 * MARGIN;
    let mut y = MARGIN;
    // Bold text is about 13 % wider than measured.
    for line in text::wrap(&figure.title, TITLE_STYLE.size, text_width * 87 / 100).iter().filter(|line| !line.is_empty()) {
        y += 21 * POINT / 2;
        canvas.text(line, (MARGIN, y - 2 * POINT), Anchor::Start, TITLE_STYLE);
    }
    y = draw_legend(&mut canvas, figure, y + 3 * POINT);
    for row in figure.plots.chunks(column_count) {
        let top = y + 2 * POINT;
        for (panel, column) in row.iter().zip(0..) {
            // The measures of a sweep share their horizontal axis, so their panels are aligned.
            let aligned = figure.plots.iter().filter(|other| panel.y.is_measured && other.y.is_measured).chain([panel]);
            let label_width = aligned.map(panel::label_width).max().unwrap_or(0);
            let mut part = Canvas::new(canvas.width / column_count as i32);
            y = y.max(panel::draw_panel(&mut part, panel, top, label_width) + 3 * POINT);
            canvas.insert(column * part.width, &part);
        }
    }
    let corner = figure.corner_text.as_deref().unwrap_or_default();
    let corner_width = if corner.is_empty() { 0 } else { text::width(corner, NOTE_STYLE.size) + 6 * POINT };
    // Put the corner text beside the last line of the note, unless that leaves the note less than half the width.
    let corner_is_beside_note = text_width - corner_width > text_width / 2;
    let note_width = if corner_is_beside_note { text_width - corner_width } else { text_width };
    let mut note_lines = text::wrap(&figure.note, NOTE_STYLE.size, note_width);
    note_lines.retain(|line| !line.is_empty());
    for line in &note_lines {
        y += 15 * POINT / 2;
        canvas.text(line, (MARGIN, y), Anchor::Start, NOTE_STYLE);
    }
    if !corner.is_empty() {
        for line in text::wrap(corner, NOTE_STYLE.size, text_width) {
            if note_lines.is_empty() || !corner_is_beside_note {
                y += 15 * POINT / 2;
            }
            canvas.text(&line, (canvas.width - MARGIN, y), Anchor::End, NOTE_STYLE);
        }
    }
    (canvas, y + MARGIN)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Axis, Plot, Scale, Unit};

    #[test]
    fn panels_that_would_overflow_a_page_stand_side_by_side() {
        let axis = || Axis::new("time", Unit::Seconds, Scale::Linear).including([0.0, 1.0]).into();
        for (count, width) in [(3, Width::Single), (5, Width::Double), (9, Width::Double)] {
            let (canvas, height) =
                draw_chart(&Chart::new("Title".into(), String::new(), vec![Plot::new(axis(), axis(), Vec::new()); count]));
            assert!(height <= PAGE_HEIGHT && canvas.width == width.in_canvas_units(), "{count} panels are {height} high");
        }
    }
}
