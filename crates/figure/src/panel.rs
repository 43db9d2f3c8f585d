//! Draws one panel of a figure: its axes, grid and lanes. A lane is a named set of periods, shaded in the plot area.

use crate::area::{PlotArea, axis_values};
use crate::axis::{ScaledAxis, Tick};
use crate::canvas::{Anchor, Canvas, POINT, TextStyle};
use crate::layout::{LINE_HEIGHT, MARGIN, TEXT_STYLE};
use crate::marks::{ARROW_LENGTH, MISSING_ROW_HEIGHT, draw_data};
use crate::palette::{GRID_COLOUR, LANE_COLOUR, MUTED_COLOUR, SHADE_COLOUR, TEXT_COLOUR};
use crate::{Plot, Scale, text};

const LANE_HEIGHT: i32 = 8 * POINT;
/// The narrow plots of a grid would be too flat for their ticks.
const GRID_PLOT_HEIGHT_MIN: i32 = 72 * POINT;

fn horizontal_axis(panel: &Plot, canvas_width: i32) -> ScaledAxis {
    let tick_count = ((canvas_width - 2 * MARGIN) / (38 * POINT)).max(3) as usize;
    ScaledAxis::new(&panel.x, axis_values(panel, true).into_iter(), tick_count)
}

/// The labels of the horizontal and the vertical axis, with their units.
pub(crate) fn axis_labels(panel: &Plot, canvas_width: i32) -> [String; 2] {
    [horizontal_axis(panel, canvas_width).label, vertical_axis(panel).label]
}

/// Draws the label of a vertical axis below `top`, and returns its bottom.
pub(crate) fn draw_y_label(canvas: &mut Canvas, label: &str, mut top: i32) -> i32 {
    for line in text::wrap(label, TEXT_STYLE.size, canvas.width - 2 * MARGIN).iter().filter(|_| !label.is_empty()) {
        top += LINE_HEIGHT;
        canvas.text(line, (MARGIN, top - 2 * POINT), Anchor::Start, TEXT_STYLE);
    }
    top
}

/// Draws the label of a horizontal axis on the lines after `baseline`, and returns the last baseline.
pub(crate) fn draw_x_label(canvas: &mut Canvas, label: &str, middle: i32, mut baseline: i32) -> i32 {
    let width_max = 2 * (middle - MARGIN).min(canvas.width - MARGIN - middle);
    for line in text::wrap(label, TEXT_STYLE.size, width_max) {
        baseline += LINE_HEIGHT;
        canvas.text(&line, (middle, baseline), Anchor::Middle, TEXT_STYLE);
    }
    baseline
}

fn vertical_axis(panel: &Plot) -> ScaledAxis {
    let tick_count = match panel.y.scale {
        _ if panel.is_flat => 4,
        Scale::Log => 8,
        _ => 5,
    };
    ScaledAxis::new(&panel.y, axis_values(panel, false).into_iter(), tick_count)
}

/// The width of the widest label beside the vertical axis of a panel that is not horizontal.
pub(crate) fn label_width(panel: &Plot) -> i32 {
    let ticks = vertical_axis(panel).ticks;
    let labels = ticks.iter().map(|tick| &tick.label).chain(panel.lanes.iter().map(|lane| &lane.name));
    labels.map(|label| text::width(label, TEXT_STYLE.size)).max().unwrap_or(0)
}

/// Draws a panel below `top`, and returns the y coordinate of its bottom edge. Each stacked point of a category gets `pitch`.
/// A grid labels the axes of its panels itself.
pub(crate) fn draw_panel(canvas: &mut Canvas, panel: &Plot, mut top: i32, label_width: i32, pitch: i32) -> i32 {
    let is_horizontal = panel.is_horizontal();
    let width = canvas.width - 2 * MARGIN;
    let x = horizontal_axis(panel, canvas.width);
    let y = vertical_axis(panel);
    let row_names = row_names(panel, canvas.width);
    let is_in_grid = panel.panel.is_some();
    if !is_in_grid {
        top = draw_y_label(canvas, &y.label, top);
    }
    // Half of the top tick's label extends above the axes, as do the arrows of points beyond them.
    let has_arrows = panel.points().any(|point| y.unclamped_position(point.y) > 1.001);
    top += if is_horizontal {
        2 * POINT
    } else if has_arrows {
        ARROW_LENGTH + 2 * POINT
    } else {
        5 * POINT
    };
    let lane_names = panel.lanes.iter().filter(|_| is_horizontal).map(|lane| &lane.name);
    let name_widths = row_names.iter().flatten().chain(lane_names).map(|line| text::width(line, TEXT_STYLE.size));
    let label_width = name_widths.max().unwrap_or(label_width);
    let left = MARGIN + label_width.min(width / 2) + if is_horizontal { 9 } else { 4 } * POINT;
    // The last label of the horizontal axis is centred below its tick, so half of it may extend beyond the axis.
    let overhang =
        x.ticks.iter().filter(|tick| tick.position > 0.9).map(|tick| text::width(&tick.label, TEXT_STYLE.size) / 2).max();
    let right = canvas.width - MARGIN - if panel.x.has_names() { 0 } else { overhang.unwrap_or(0).min(width / 6) };
    let lanes_top = top;
    top += LANE_HEIGHT * panel.lanes.len() as i32 + if panel.lanes.is_empty() { 0 } else { 5 * POINT };
    top += MISSING_ROW_HEIGHT * panel.curves_with_gaps().count() as i32;
    let height_percent = if panel.x.is_measured { 72 } else { 58 };
    let height = if is_horizontal {
        row_height(panel, canvas.width, pitch) * row_names.len() as i32
    } else {
        let height_min = if is_in_grid { GRID_PLOT_HEIGHT_MIN } else { 0 };
        ((right - left) * height_percent / 100).clamp(height_min, 160 * POINT) / if panel.is_flat { 2 } else { 1 }
    };
    let area = PlotArea { left, right, top, bottom: top + height, x, y, is_horizontal };
    draw_lanes(canvas, panel, &area, lanes_top);
    draw_axes(canvas, &area, &row_names);
    draw_data(canvas, &area, panel);
    let baseline = draw_horizontal_axis(canvas, &area);
    2 * POINT + if is_in_grid { baseline } else { draw_x_label(canvas, &area.x.label, left.midpoint(right), baseline) }
}

/// The wrapped name of each category, if categories run down the vertical axis.
fn row_names(panel: &Plot, canvas_width: i32) -> Vec<Vec<String>> {
    let wrap_name = |tick: &Tick| text::wrap(&tick.label, TEXT_STYLE.size, (canvas_width - 2 * MARGIN) * 46 / 100);
    if panel.is_horizontal() { vertical_axis(panel).ticks.iter().map(wrap_name).collect() } else { Vec::new() }
}

/// The height of each category in a horizontal panel: the largest that any needs for its wrapped name or its stacked points.
pub(crate) fn row_height(panel: &Plot, canvas_width: i32, pitch: i32) -> i32 {
    let row_names = row_names(panel, canvas_width);
    let mut vertical_values: Vec<f64> = panel.points().map(|point| point.y).collect();
    vertical_values.sort_unstable_by(f64::total_cmp);
    vertical_values.dedup();
    let count_in_row = |row: usize| vertical_values.iter().filter(|value| libm::round(**value) as usize == row).count() as i32;
    let row_height = |row: usize| (count_in_row(row) * pitch).max(row_names[row].len().max(1) as i32 * 8 * POINT);
    (0..row_names.len()).map(row_height).max().unwrap_or(0) + pitch - POINT
}

/// Shades the periods of the lanes, and draws their bars above the axes.
fn draw_lanes(canvas: &mut Canvas, panel: &Plot, area: &PlotArea, lanes_top: i32) {
    for (lane, lane_index) in panel.lanes.iter().zip(0..) {
        let middle = lanes_top + lane_index * LANE_HEIGHT + LANE_HEIGHT / 2;
        for (from, to) in &lane.spans {
            // Give short periods a minimum width, so that they stay visible.
            let (from, to) = (area.x_of(*from), area.x_of(*to));
            let to = to.max(from + POINT / 2);
            canvas.rectangle((from, area.top), (to, area.bottom), SHADE_COLOUR);
            canvas.rectangle((from, middle - 2 * POINT), (to, middle + 2 * POINT), LANE_COLOUR);
        }
        let name_end = (area.left - 4 * POINT, middle + 5 * POINT / 2);
        canvas.text(&lane.name, name_end, Anchor::End, TextStyle { colour: MUTED_COLOUR, ..TEXT_STYLE });
    }
}

/// Draws the grid, the labels of the vertical axis, and the line of the horizontal axis.
fn draw_axes(canvas: &mut Canvas, area: &PlotArea, row_names: &[Vec<String>]) {
    let PlotArea { left, right, top, bottom, .. } = *area;
    for (index, tick) in area.y.ticks.iter().enumerate() {
        let y = area.y_at(tick.position);
        if area.is_horizontal {
            let lines = &row_names[index];
            let first_baseline = y - (lines.len() as i32 - 1) * 4 * POINT + 5 * POINT / 2;
            for (line, line_index) in lines.iter().zip(0..) {
                canvas.text(line, (left - 9 * POINT, first_baseline + line_index * 8 * POINT), Anchor::End, TEXT_STYLE);
            }
            if index > 0 {
                let border = top + (bottom - top) * index as i32 / row_names.len() as i32;
                canvas.line(&[(MARGIN, border), (right, border)], GRID_COLOUR, POINT / 2, "");
            }
        } else if tick.label.is_empty() {
            canvas.line(&[(left, y), (left + 2 * POINT, y)], TEXT_COLOUR, POINT / 2, "");
        } else {
            canvas.line(&[(left, y), (right, y)], GRID_COLOUR, POINT / 2, "");
            canvas.text(&tick.label, (left - 3 * POINT, y + 5 * POINT / 2), Anchor::End, TEXT_STYLE);
        }
    }
    if area.is_horizontal {
        for tick in area.x.ticks.iter().filter(|tick| !tick.label.is_empty()) {
            let x = area.x_at(tick.position);
            canvas.line(&[(x, top), (x, bottom)], GRID_COLOUR, POINT / 2, "");
        }
    }
    canvas.line(&[(left, bottom), (right, bottom)], TEXT_COLOUR, 3 * POINT / 4, "");
}

/// Returns the tick labels of the horizontal axis as (x, label). If they would overlap, keeps only every n-th label.
fn non_overlapping_labels(area: &PlotArea) -> Vec<(i32, &str)> {
    let labelled_ticks = area.x.ticks.iter().filter(|tick| !tick.label.is_empty());
    let labels: Vec<(i32, &str)> = labelled_ticks.map(|tick| (area.x_at(tick.position), tick.label.as_str())).collect();
    let half_width = |label: &str| text::width(label, TEXT_STYLE.size) / 2 + 2 * POINT;
    let are_apart = |left: &(i32, &str), right: &(i32, &str)| left.0 + half_width(left.1) <= right.0 - half_width(right.1);
    let every = |stride: usize| labels.iter().copied().step_by(stride).collect::<Vec<_>>();
    let has_space = |kept: &Vec<(i32, &str)>| kept.windows(2).all(|pair| are_apart(&pair[0], &pair[1]));
    let mut kept = (1..=labels.len()).map(every).find(has_space).unwrap_or_default();
    let gaps = || labels.windows(2).map(|pair| pair[1].0 - pair[0].0);
    // Uneven ticks have no rhythm to keep. The last label comes first, because the axis needs a scale at its end.
    if kept.len() < labels.len() && gaps().max() > gaps().min().map(|gap| 2 * gap) {
        kept.clear();
        for label in labels.iter().rev().take(1).chain(&labels) {
            kept.extend(kept.iter().all(|other| are_apart(label, other) || are_apart(other, label)).then_some(*label));
        }
        kept.sort_unstable();
    }
    kept
}

/// Draws the ticks of the horizontal axis with their labels, and returns the lowest baseline.
fn draw_horizontal_axis(canvas: &mut Canvas, area: &PlotArea) -> i32 {
    let bottom = area.bottom;
    for tick in &area.x.ticks {
        let x = area.x_at(tick.position);
        canvas.line(&[(x, bottom), (x, bottom + 2 * POINT)], TEXT_COLOUR, POINT / 2, "");
    }
    let mut baseline = bottom + 10 * POINT;
    if let Scale::Names(names) = area.x.scale() {
        baseline = draw_names(canvas, area, names, baseline);
    } else {
        for (x, label) in non_overlapping_labels(area) {
            canvas.text(label, (x, baseline), Anchor::Middle, TEXT_STYLE);
        }
    }
    baseline
}

/// Draws the category names below the axis, wrapped to the width of a category. Returns the lowest baseline.
fn draw_names(canvas: &mut Canvas, area: &PlotArea, names: &[String], top_baseline: i32) -> i32 {
    let width_max = (area.right - area.left) / names.len().max(1) as i32 - 2 * POINT;
    let mut lowest_baseline = top_baseline;
    for (name, index) in names.iter().zip(0..) {
        for (line, line_index) in text::wrap(name, TEXT_STYLE.size, width_max).iter().zip(0..) {
            let baseline = top_baseline + line_index * 8 * POINT;
            canvas.text(line, (area.x_of(f64::from(index)), baseline), Anchor::Middle, TEXT_STYLE);
            lowest_baseline = lowest_baseline.max(baseline);
        }
    }
    lowest_baseline
}
