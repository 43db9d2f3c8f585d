//! Lays out [`Panel`](crate::Panel)s in rows. Those of one row share their axes, which are labelled once.

use crate::area::axis_values;
use crate::canvas::{Anchor, Canvas, POINT, TextStyle};
use crate::layout::{LINE_HEIGHT, MARGIN, PAGE_HEIGHT, PITCHES, TEXT_STYLE, draw_page};
use crate::panel::{axis_labels, draw_panel, draw_x_label, draw_y_label, label_width};
use crate::{Axis, Chart, Plot, Scale, Width, text};

const CAPTION_STYLE: TextStyle = TextStyle { is_bold: true, ..TEXT_STYLE };
const COLUMNS_MAX: usize = 4;

/// Returns the canvas and the height of the figure. A grid that would overflow a page gets as many columns as fit.
pub(crate) fn draw_grid(chart: &Chart) -> (Canvas, i32) {
    let sets = share_axes(chart);
    let panel_count = sets.iter().map(Vec::len).max().unwrap_or(1);
    let columns_max = |width: Width| {
        let count = if width == Width::Single { COLUMNS_MAX / 2 } else { COLUMNS_MAX };
        // The names of rows need half of a plot's width.
        panel_count.min(if chart.plots.iter().any(Plot::is_horizontal) { count / 2 } else { count })
    };
    let draw = |width: Width, column_count: usize| {
        draw_page(chart, width.in_canvas_units(), &|canvas, top| draw_sets(canvas, &sets, column_count, top))
    };
    let column_count = match panel_count {
        4 if sets.len() == 1 => 2,
        3 | 5 | 6 | 9 => 3,
        _ => COLUMNS_MAX,
    };
    let drawn = draw(chart.width, column_count.min(columns_max(chart.width)));
    if drawn.1 <= PAGE_HEIGHT { drawn } else { draw(Width::Double, columns_max(Width::Double)) }
}

/// Groups the plots by their axes, and gives each the ranges and scales of its whole group.
fn share_axes(chart: &Chart) -> Vec<Vec<Plot>> {
    let indices = chart.axes_indices();
    let mut sets = vec![Vec::new(); indices.iter().max().map_or(0, |last| last + 1)];
    chart.plots.iter().zip(indices).for_each(|(plot, index)| sets[index].push(plot.clone()));
    sets.retain(|plots| !plots.is_empty());
    for plots in &mut sets {
        share_axis(plots, true, |plot| &mut plot.x);
        share_axis(plots, false, |plot| &mut plot.y);
    }
    sets
}

fn share_axis(plots: &mut [Plot], is_x: bool, axis_of: fn(&mut Plot) -> &mut Axis) {
    let mut values = Vec::from_iter(plots.iter().flat_map(|plot| axis_values(plot, is_x)));
    let is_positive = values.iter().all(|value| value.is_nan() || *value > 0.0);
    let mut axes = Vec::from_iter(plots.iter_mut().map(axis_of));
    values.extend(axes.iter().flat_map(|axis| &axis.included_values));
    let is_mixed = [Scale::Log, Scale::Linear].iter().all(|scale| axes.iter().any(|axis| axis.scale == *scale));
    for axis in &mut axes {
        axis.included_values.clone_from(&values);
        if is_mixed {
            axis.scale = if is_positive { Scale::Log } else { Scale::Linear };
        }
    }
}

/// Returns the bottom of the last row.
fn draw_sets(canvas: &mut Canvas, sets: &[Vec<Plot>], column_count: usize, mut y: i32) -> i32 {
    let width = canvas.width / column_count as i32;
    let label_width = sets.iter().flatten().map(label_width).max().unwrap_or(0);
    let labels = Vec::from_iter(sets.iter().map(|plots| axis_labels(&plots[0], width)));
    let mut row_above: &[Plot] = &[];
    for (index, plots) in sets.iter().enumerate() {
        let [x_label, y_label] = &labels[index];
        y = draw_y_label(canvas, y_label, y + 2 * POINT);
        for row in plots.chunks(column_count) {
            // The captions above also head this row.
            if !row.iter().map(caption).eq(row_above.iter().map(caption)) {
                y = draw_captions(canvas, row, (width, label_width), y);
            }
            let top = y;
            for (plot, column) in row.iter().zip(0..) {
                let mut part = Canvas::new(width);
                y = y.max(draw_panel(&mut part, plot, top, label_width, PITCHES[0]));
                canvas.insert(column * width, &part);
            }
            row_above = row;
        }
        if labels.get(index + 1).is_none_or(|[next, _]| next != x_label) {
            let used_width = width * plots.len().min(column_count) as i32;
            y = draw_x_label(canvas, x_label, (used_width + label_width) / 2, y - 2 * POINT) + 2 * POINT;
        }
        y += 3 * POINT;
    }
    y
}

fn caption(plot: &Plot) -> &str {
    plot.panel.as_ref().map_or("", |panel| &panel.caption.label)
}

/// Centres each caption above its plot area, and returns their bottom.
fn draw_captions(canvas: &mut Canvas, row: &[Plot], (width, label_width): (i32, i32), top: i32) -> i32 {
    let mut bottom = top;
    for (plot, column) in row.iter().zip(0..) {
        let indent = if plot.is_horizontal() { 0 } else { label_width };
        // Bold text is about 13 % wider than measured.
        let lines = text::wrap(caption(plot), CAPTION_STYLE.size, (width - indent - 2 * MARGIN) * 87 / 100);
        for (line, number) in lines.iter().zip(1..) {
            let baseline = top + 3 * POINT + number * LINE_HEIGHT;
            canvas.text(line, (column * width + (width + indent) / 2, baseline), Anchor::Middle, CAPTION_STYLE);
            bottom = bottom.max(baseline);
        }
    }
    bottom
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::axis::ScaledAxis;
    use crate::{Caption, Curve, Mark, Point, Unit};

    fn chart(panel_count: u32, measure_count: usize) -> Chart {
        let plot = |(panel, measure): (u32, usize)| {
            let points = vec![Point::new(0.001, 1.0), Point::new(f64::from(panel), f64::from(panel * panel))];
            let [x, y] = [Unit::Seconds, Unit::Count].map(|unit| Axis::new("an axis", unit, Scale::Linear));
            Plot::new(x, y, vec![Curve::new("line".into(), 0, Mark::Line, points)])
                .in_panel(&Caption::plain(&format!("panel {panel}")), measure)
        };
        let places = (1..=panel_count).flat_map(|panel| (0..measure_count).map(move |measure| (panel, measure)));
        Chart::new("Title", "Note".into(), places.map(plot).collect())
    }

    #[test]
    fn the_panels_of_a_measure_have_the_same_ticks() {
        for plots in share_axes(&chart(5, 2)) {
            let axes = |plot: &Plot| {
                [(&plot.x, true), (&plot.y, false)]
                    .map(|(axis, is_x)| ScaledAxis::new(axis, axis_values(plot, is_x).into_iter(), 5))
            };
            assert!(plots.len() == 5 && plots.iter().all(|plot| axes(plot) == axes(&plots[4])));
        }
    }

    #[test]
    fn grids_fit_a_page_and_name_each_thing_once() {
        for (panel_count, measure_count) in [(2, 1), (4, 1), (16, 1), (3, 3), (4, 5)] {
            let mut chart = chart(panel_count, measure_count);
            chart.width = chart.natural_width();
            assert!(draw_grid(&chart).1 <= PAGE_HEIGHT, "{panel_count} panels of {measure_count} measures");
            let svg = chart.to_svg();
            assert_eq!([svg.matches("panel 2").count(), svg.matches("an axis (s)").count()], [1, 1]);
        }
    }
}
