//! Lays out the title, legend, panels and note from top to bottom. Labels get as much space as they need, so no text overlaps the
//! data.

use crate::canvas::{Anchor, Canvas, POINT, TextStyle};
use crate::columns::{PANEL_GAP, fill_columns};
use crate::legend::draw_legend;
use crate::palette::{MUTED_COLOUR, TEXT_COLOUR};
use crate::panel;
use crate::{Chart, Plot, Scale, Width, text};

pub(crate) const MARGIN: i32 = 4 * POINT;
/// The style of ordinary text. Keep font sizes multiples of 25, or the backend writes them with a fraction.
pub(crate) const TEXT_STYLE: TextStyle = TextStyle { size: 15 * POINT / 2, colour: TEXT_COLOUR, is_bold: false };
/// The distance between lines of ordinary text.
pub(crate) const LINE_HEIGHT: i32 = 19 * POINT / 2;
const TITLE_STYLE: TextStyle = TextStyle { size: 35 * POINT / 4, colour: TEXT_COLOUR, is_bold: true };
const NOTE_STYLE: TextStyle = TextStyle { size: 25 * POINT / 4, colour: MUTED_COLOUR, is_bold: false };

impl Width {
    /// The width in canvas units (twentieths of a point).
    pub(crate) fn in_canvas_units(self) -> i32 {
        match self {
            Width::Single => 34 * 72 * POINT / 10,
            Width::Double => 7 * 72 * POINT,
        }
    }
}

/// The height of the text on a page of a paper.
pub(crate) const PAGE_HEIGHT: i32 = 9 * 72 * POINT;

/// The height for each of the stacked points of a category: the usual one, and those that save space.
pub(crate) const PITCHES: [i32; 4] = [6 * POINT, 4 * POINT, 3 * POINT, 2 * POINT];

/// Smaller text cannot be read in print.
const SHRINK_PERCENT_MIN: i32 = 55;
const PANEL_WIDTH_MIN: i32 = 85 * POINT;

/// Draws a figure. Returns the canvas and the height of the figure. Panels that would overflow a page stand side by side. If
/// that is not enough, their categories continue in a second column, and then move closer together. Shrinking comes last.
pub(crate) fn draw_chart(figure: &Chart) -> (Canvas, i32) {
    if figure.plots.iter().any(|plot| plot.panel.is_some()) {
        return crate::grid::draw_grid(figure);
    }
    let mut best = draw_in_columns(figure, figure.width, 1);
    for column_count in [2, 3] {
        if best.1 > PAGE_HEIGHT {
            let wide = draw_in_columns(figure, Width::Double, column_count.min(figure.plots.len().max(1)));
            best = if wide.1 < best.1 { wide } else { best };
        }
    }
    for (pitch, column_count) in PITCHES.into_iter().flat_map(|pitch| [(pitch, 1), (pitch, 2)]) {
        if best.1 > PAGE_HEIGHT && figure.plots.iter().any(Plot::is_horizontal) {
            let continued = draw_continued(figure, column_count, pitch);
            best = if continued.1 < best.1 { continued } else { best };
        }
    }
    if best.1 <= PAGE_HEIGHT {
        return best;
    }
    let mut shrunk = (SHRINK_PERCENT_MIN..=100).rev().step_by(5).filter_map(|percent| draw_beside_names(figure, percent));
    shrunk.find(|(_, height)| *height <= PAGE_HEIGHT).unwrap_or(best)
}

/// Draws all panels in one row, at `percent` of their size. `None` unless they have the same categories, which appear only once.
fn draw_beside_names(figure: &Chart, percent: i32) -> Option<(Canvas, i32)> {
    let axis = &figure.plots.first()?.y;
    let Scale::Names(names) = &axis.scale else { return None };
    let page_width = Width::Double.in_canvas_units();
    let canvas_width = page_width * 100 / percent;
    let names_end = MARGIN + names.iter().map(|name| text::width(name, TEXT_STYLE.size)).max()?;
    let width = (canvas_width - names_end) / figure.plots.len() as i32;
    let mut panels = figure.plots.clone();
    panels.iter_mut().for_each(|panel| panel.y.scale = Scale::Names(vec![String::new(); names.len()]));
    let row = panel::row_height(&panels[0], page_width, POINT);
    let has_only_rows = |plot: &Plot| plot.y == *axis && plot.lanes.is_empty() && plot.curves_with_gaps().next().is_none();
    let are_aligned =
        figure.plots.iter().all(has_only_rows) && panels.iter().all(|panel| panel::row_height(panel, page_width, POINT) == row);
    if !are_aligned || !axis.label.is_empty() || width < PANEL_WIDTH_MIN {
        return None;
    }
    let (canvas, height) = draw_page(figure, canvas_width, &|canvas, top| {
        for (name, index) in names.iter().zip(0..) {
            let middle = top + 2 * POINT + index * row + row / 2;
            canvas.text(name, (names_end, middle + 5 * POINT / 2), Anchor::End, TEXT_STYLE);
        }
        let mut bottom = top;
        for (panel, column) in panels.iter().zip(0..) {
            let mut part = Canvas::new(width);
            bottom = bottom.max(panel::draw_panel(&mut part, panel, top, 0, POINT));
            canvas.insert(names_end + column * width, &part);
        }
        bottom + PANEL_GAP
    });
    Some((canvas.shrink(percent, page_width), height * percent / 100))
}

fn draw_in_columns(figure: &Chart, width: Width, column_count: usize) -> (Canvas, i32) {
    draw_page(figure, width.in_canvas_units(), &|canvas, mut y| {
        for row in figure.plots.chunks(column_count) {
            let top = y + 2 * POINT;
            for (panel, column) in row.iter().zip(0..) {
                // The measures of a sweep share their horizontal axis, so their panels are aligned.
                let aligned = figure.plots.iter().filter(|other| panel.y.is_measured && other.y.is_measured).chain([panel]);
                let label_width = aligned.map(panel::label_width).max().unwrap_or(0);
                let mut part = Canvas::new(canvas.width / column_count as i32);
                y = y.max(panel::draw_panel(&mut part, panel, top, label_width, PITCHES[0]) + 3 * POINT);
                canvas.insert(column * part.width, &part);
            }
        }
        y
    })
}

fn draw_continued(figure: &Chart, column_count: usize, pitch: i32) -> (Canvas, i32) {
    draw_page(figure, Width::Double.in_canvas_units(), &|canvas, top| {
        let width = canvas.width / column_count as i32;
        let mut bottom = top;
        for (panels, column) in fill_columns(&figure.plots, column_count, width, pitch).iter().zip(0..) {
            let (mut part, mut y) = (Canvas::new(width), top);
            for panel in panels {
                y = panel::draw_panel(&mut part, panel, y, panel::label_width(panel), pitch) + PANEL_GAP;
            }
            canvas.insert(column * width, &part);
            bottom = bottom.max(y);
        }
        bottom
    })
}

/// `draw_panels` takes the top of the panels, and returns their bottom.
pub(crate) fn draw_page(figure: &Chart, width: i32, draw_panels: &dyn Fn(&mut Canvas, i32) -> i32) -> (Canvas, i32) {
    let mut canvas = Canvas::new(width);
    let text_width = canvas.width - 2 * MARGIN;
    let mut y = MARGIN;
    // Bold text is about 13 % wider than measured.
    for line in text::wrap(&figure.title, TITLE_STYLE.size, text_width * 87 / 100).iter().filter(|line| !line.is_empty()) {
        y += 21 * POINT / 2;
        canvas.text(line, (MARGIN, y - 2 * POINT), Anchor::Start, TITLE_STYLE);
    }
    y = draw_legend(&mut canvas, figure, y + 3 * POINT);
    y = draw_panels(&mut canvas, y);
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
    use crate::{Axis, Curve, Mark, Point, Unit};

    /// The value of each point is the number of its row.
    fn table(row_count: u32, column_count: u32) -> Plot {
        let names = (0..row_count).map(|row| format!("the messages of one update with protocol {row}")).collect();
        let curve = |column: u32| {
            let point = |row: u32| Point::new(row.into(), f64::from(row) + f64::from(column) / 20.0 - 0.2);
            Curve::new(column.to_string(), column as usize, Mark::Dots, (0..row_count).map(point).collect())
        };
        let [x, y] = [Scale::Linear, Scale::Names(names)].map(|scale| Axis::new("", Unit::Count, scale));
        Plot::new(x, y, (0..column_count).map(curve).collect())
    }

    #[test]
    #[ignore = "slow: only the largest tables reach the end of the page"]
    fn the_largest_tables_fit_a_page() {
        for plots in
            [vec![table(48, 5)], vec![table(60, 6)], vec![table(120, 1); 6], vec![table(3, 4), table(40, 4), table(7, 4)]]
        {
            let (_, height) = draw_chart(&Chart::new("Title", "Note".into(), plots));
            assert!((PAGE_HEIGHT * 2 / 3..=PAGE_HEIGHT).contains(&height), "{height}");
        }
    }

    #[test]
    fn a_continued_plot_keeps_each_point_in_its_row_and_the_whole_axis() {
        let parts = fill_columns(&[table(31, 3)], 2, 250 * POINT, PITCHES[0]).concat();
        assert_eq!(Vec::from_iter(parts.iter().map(|part| part.points().count())), [16 * 3, 15 * 3]);
        for part in &parts {
            let Scale::Names(names) = &part.y.scale else { panic!("the rows have names") };
            for &Point { x, y, .. } in part.points() {
                assert!(names[libm::round(y) as usize].ends_with(&format!(" {x}")));
            }
            assert!([0.0, 30.0].iter().all(|end| part.x.included_values.contains(end)));
        }
    }

    #[test]
    fn panels_that_would_overflow_a_page_stand_side_by_side() {
        let axis = || Axis::new("time", Unit::Seconds, Scale::Linear).including([0.0, 1.0]);
        for (count, width) in [(3, Width::Single), (5, Width::Double), (9, Width::Double)] {
            let (canvas, height) =
                draw_chart(&Chart::new("Title", String::new(), vec![Plot::new(axis(), axis(), Vec::new()); count]));
            assert!(height <= PAGE_HEIGHT && canvas.width == width.in_canvas_units(), "{count} panels are {height} high");
        }
    }
}
