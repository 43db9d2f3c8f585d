//! Draws one panel of a figure: its axes, grid, series and lanes. A lane is a named set of periods, shaded in the plot area.

use crate::axis::{ScaledAxis, Tick};
use crate::canvas::{Anchor, Canvas, POINT, Position, TextStyle};
use crate::layout::{LINE_HEIGHT, MARGIN, TEXT_STYLE};
use crate::palette::{self, Colour, GRID_COLOUR, LANE_COLOUR, MUTED_COLOUR, SHADE_COLOUR, TEXT_COLOUR};
use crate::{Mark, Panel, Point, Scale, Series, text};

const LANE_HEIGHT: i32 = 8 * POINT;
/// Lines with more points than this have no markers.
const MARKED_POINTS_MAX: usize = 24;

/// The plot area, with the axes that map values to canvas positions.
struct PlotArea {
    left: i32,
    right: i32,
    top: i32,
    bottom: i32,
    x: ScaledAxis,
    y: ScaledAxis,
    is_horizontal: bool,
}

impl PlotArea {
    fn x_of(&self, value: f64) -> i32 {
        self.x_at(self.x.position(value))
    }

    fn y_of(&self, value: f64) -> i32 {
        self.y_at(self.y.position(value))
    }

    /// Converts a fraction of the horizontal axis (0 to 1) to a canvas coordinate.
    fn x_at(&self, position: f64) -> i32 {
        self.left + libm::round(position * f64::from(self.right - self.left)) as i32
    }

    /// Converts a fraction of the vertical axis (0 to 1) to a canvas coordinate. Categories run downwards, and values upwards.
    fn y_at(&self, position: f64) -> i32 {
        let from_top = if self.is_horizontal { position } else { 1.0 - position };
        self.top + libm::round(from_top * f64::from(self.bottom - self.top)) as i32
    }

    /// The position of a point, shifted to the right by `shift`.
    fn position_of(&self, point: &Point, shift: i32) -> Position {
        (self.x_of(point.x) + shift, self.y_of(point.y))
    }

    /// Returns the positions of both ends of a point's interval. An infinite end is drawn a short distance from the point or, for
    /// a band, at the end of the axis.
    fn interval_ends(&self, point: &Point, shift: i32, is_band: bool) -> Option<IntervalEnds> {
        let (low, high) = point.interval?;
        let (x, y) = self.position_of(point, shift);
        let end_position = |value: f64| {
            let is_finite = value.is_finite();
            let offset = if value > 0.0 { 11 * POINT } else { -11 * POINT };
            let position = match (self.is_horizontal, is_finite || is_band) {
                (true, true) => (self.x_of(value), y),
                (true, false) => ((x + offset).clamp(self.left, self.right), y),
                (false, true) => (x, self.y_of(value)),
                (false, false) => (x, (y - offset).clamp(self.top, self.bottom)),
            };
            (position, is_finite)
        };
        Some([end_position(low), end_position(high)])
    }
}

/// The lower and upper end of an interval, each as (position, whether the end is finite).
type IntervalEnds = [(Position, bool); 2];

/// Draws a panel below `top`, and returns the y coordinate of its bottom edge.
pub(crate) fn draw_panel(canvas: &mut Canvas, panel: &Panel, mut top: i32) -> i32 {
    let is_horizontal = panel.is_horizontal();
    // Intervals extend only the axis along which they lie. The other axis gets NaN, which it ignores.
    let points = || panel.series.iter().flat_map(|series| &series.points);
    let interval_ends = |is_along_axis: bool| {
        points().flat_map(move |point| match point.interval {
            Some((low, high)) if is_along_axis => [low, high],
            _ => [f64::NAN; 2],
        })
    };
    let spans = panel.lanes.iter().flat_map(|lane| &lane.spans).flat_map(|(from, to)| [*from, *to]);
    let width = canvas.width - 2 * MARGIN;
    let x_tick_count = (width / (38 * POINT)) as usize;
    let x =
        ScaledAxis::new(&panel.x, points().map(|point| point.x).chain(interval_ends(is_horizontal)).chain(spans), x_tick_count);
    let y_tick_count = if panel.y.scale == Scale::Log { 8 } else { 5 };
    let y = ScaledAxis::new(&panel.y, points().map(|point| point.y).chain(interval_ends(!is_horizontal)), y_tick_count);
    let wrap_name = |tick: &Tick| text::wrap(&tick.label, TEXT_STYLE.size, width * 42 / 100, 3);
    // The wrapped name of each category, if categories run down the vertical axis.
    let row_names: Vec<Vec<String>> = if is_horizontal { y.ticks.iter().map(wrap_name).collect() } else { Vec::new() };
    if !y.label.is_empty() {
        for line in text::wrap(&y.label, TEXT_STYLE.size, width, 3) {
            top += LINE_HEIGHT;
            canvas.text(&line, (MARGIN, top - 2 * POINT), Anchor::Start, TEXT_STYLE);
        }
    }
    // Half of the top tick's label extends above the axes.
    top += if is_horizontal { 2 * POINT } else { 5 * POINT };
    let labels = y.ticks.iter().map(|tick| tick.label.as_str()).chain(panel.lanes.iter().map(|lane| lane.name.as_str()));
    // Renderers without Helvetica or Arial fall back to DejaVu Sans, which is about a seventh wider.
    let name_widths = row_names.iter().flatten().map(|line| text::width(line, TEXT_STYLE.size) * 8 / 7);
    let label_width =
        if is_horizontal { name_widths.max() } else { labels.map(|label| text::width(label, TEXT_STYLE.size)).max() };
    let left = MARGIN + label_width.unwrap_or(0).min(width / 2) + if is_horizontal { 9 } else { 4 } * POINT;
    // The last label of the horizontal axis is centred below its tick, so half of it may extend beyond the axis.
    let overhang =
        x.ticks.iter().filter(|tick| tick.position > 0.9).map(|tick| text::width(&tick.label, TEXT_STYLE.size) / 2).max();
    let right =
        canvas.width - MARGIN - if matches!(panel.x.scale, Scale::Names(_)) { 0 } else { overhang.unwrap_or(0).min(width / 6) };
    let lanes_top = top;
    top += LANE_HEIGHT * panel.lanes.len() as i32 + if panel.lanes.is_empty() { 0 } else { 5 * POINT };
    let height = if is_horizontal { total_row_height(panel, &row_names) } else { ((right - left) * 58 / 100).min(160 * POINT) };
    let area = PlotArea { left, right, top, bottom: top + height, x, y, is_horizontal };
    draw_lanes(canvas, panel, &area, lanes_top);
    draw_axes(canvas, &area, &row_names);
    let shifts = series_shifts(panel, is_horizontal);
    panel.series.iter().zip(&shifts).for_each(|(series, shift)| draw_intervals(canvas, &area, series, *shift));
    panel.series.iter().zip(&shifts).for_each(|(series, shift)| draw_series(canvas, &area, series, *shift));
    draw_horizontal_axis(canvas, &area)
}

/// The total height of the category rows in a horizontal panel. All rows get the same height: the largest that any row needs for
/// its wrapped name or its stacked points.
fn total_row_height(panel: &Panel, row_names: &[Vec<String>]) -> i32 {
    let mut vertical_values: Vec<f64> = panel.series.iter().flat_map(|series| &series.points).map(|point| point.y).collect();
    vertical_values.sort_unstable_by(f64::total_cmp);
    vertical_values.dedup();
    let count_in_row = |row: usize| vertical_values.iter().filter(|value| libm::round(**value) as usize == row).count() as i32;
    let row_height = |row: usize| (count_in_row(row) * 6 * POINT).max(row_names[row].len() as i32 * 8 * POINT);
    (((0..row_names.len()).map(row_height).max()).unwrap_or(0) + 5 * POINT) * row_names.len() as i32
}

/// Shades the periods of the lanes, and draws their bars above the axes.
fn draw_lanes(canvas: &mut Canvas, panel: &Panel, area: &PlotArea, lanes_top: i32) {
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
    let has_space = |stride: &usize| {
        let kept: Vec<_> = labels.iter().step_by(*stride).collect();
        kept.windows(2).all(|pair| pair[0].0 + half_width(pair[0].1) <= pair[1].0 - half_width(pair[1].1))
    };
    let stride = (1..=labels.len().max(1)).find(has_space).unwrap_or(1);
    labels.into_iter().step_by(stride).collect()
}

/// Draws the ticks and labels of the horizontal axis, and returns the y coordinate of their bottom edge.
fn draw_horizontal_axis(canvas: &mut Canvas, area: &PlotArea) -> i32 {
    let PlotArea { left, right, bottom, .. } = *area;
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
    let middle = left.midpoint(right);
    let width_max = 2 * (middle - MARGIN).min(canvas.width - MARGIN - middle);
    for line in text::wrap(&area.x.label, TEXT_STYLE.size, width_max, 2) {
        baseline += LINE_HEIGHT;
        canvas.text(&line, (middle, baseline), Anchor::Middle, TEXT_STYLE);
    }
    baseline + 2 * POINT
}

/// Draws the category names below the axis, wrapped to the width of a category. Returns the lowest baseline.
fn draw_names(canvas: &mut Canvas, area: &PlotArea, names: &[String], top_baseline: i32) -> i32 {
    let width_max = (area.right - area.left) / names.len().max(1) as i32 - 2 * POINT;
    let mut lowest_baseline = top_baseline;
    for (name, index) in names.iter().zip(0..) {
        for (line, line_index) in text::wrap(name, TEXT_STYLE.size, width_max, 3).iter().zip(0..) {
            let baseline = top_baseline + line_index * 8 * POINT;
            canvas.text(line, (area.x_of(f64::from(index)), baseline), Anchor::Middle, TEXT_STYLE);
            lowest_baseline = lowest_baseline.max(baseline);
        }
    }
    lowest_baseline
}

/// Returns a horizontal offset for each series, so that error bars do not overlap. All offsets are 0 if exact positions matter,
/// such as next to a formula's curve.
fn series_shifts(panel: &Panel, is_horizontal: bool) -> Vec<i32> {
    let count = panel.series.len() as i32;
    let can_shift = |series: &Series| matches!(series.mark, Mark::Line | Mark::Dots);
    if is_horizontal || count < 2 || !panel.series.iter().all(can_shift) {
        return vec![0; panel.series.len()];
    }
    let step = (3 * POINT).min(16 * POINT / count);
    (0..count).map(|index| (2 * index - (count - 1)) * step / 2).collect()
}

/// Draws the intervals of a series, as a band or as error bars.
fn draw_intervals(canvas: &mut Canvas, area: &PlotArea, series: &Series, shift: i32) {
    let is_band = matches!(series.mark, Mark::Band | Mark::Steps);
    let intervals: Vec<IntervalEnds> =
        series.points.iter().filter_map(|point| area.interval_ends(point, shift, is_band)).collect();
    let colour = palette::colour(series.style);
    if is_band && intervals.len() > 1 {
        let is_stepped = series.mark == Mark::Steps;
        let lower = line_points(intervals.iter().map(|ends| ends[0].0), is_stepped);
        let mut upper = line_points(intervals.iter().map(|ends| ends[1].0), is_stepped);
        upper.reverse();
        return canvas.polygon(&[lower, upper].concat(), colour, 22);
    }
    for ends in intervals.iter().filter(|[low, high]| low.0 != high.0) {
        canvas.line(&ends.map(|(position, _)| position), colour, POINT * 3 / 4, "");
        for (((x, y), is_finite), direction) in ends.iter().zip([-1, 1]) {
            // Draw a bar across a finite end, and an arrowhead at an infinite one. `direction` is -1 at the lower end and 1 at
            // the upper one.
            let arrow_length = if *is_finite { 0 } else { direction * 40 };
            let cap = if area.is_horizontal {
                [(x - arrow_length, y - 26), (*x, *y), (x - arrow_length, y + 26)]
            } else {
                [(x - 26, y + arrow_length), (*x, *y), (x + 26, y + arrow_length)]
            };
            canvas.line(&cap, colour, POINT * 3 / 4, "");
        }
    }
}

/// Draws the line and the markers of a series.
fn draw_series(canvas: &mut Canvas, area: &PlotArea, series: &Series, shift: i32) {
    let positions = line_points(series.points.iter().map(|point| area.position_of(point, shift)), series.mark == Mark::Steps);
    if positions.len() > 1 {
        draw_line(canvas, &positions, series.style, series.mark);
    }
    match series.mark {
        Mark::Line | Mark::Dots if series.points.len() <= MARKED_POINTS_MAX || series.mark == Mark::Dots => {
            positions.iter().for_each(|position| canvas.marker(*position, series.style, false));
        }
        Mark::Rings => positions.iter().for_each(|position| canvas.marker(*position, series.style, true)),
        Mark::Crosses => positions.iter().for_each(|position| draw_cross(canvas, *position, palette::colour(series.style))),
        _ => {}
    }
}

/// Draws the line of a series, if it has one.
pub(crate) fn draw_line(canvas: &mut Canvas, points: &[Position], series_style: usize, mark: Mark) {
    match mark {
        Mark::Line | Mark::Band | Mark::Steps => {
            canvas.line(points, palette::colour(series_style), 6 * POINT / 5, palette::dashes(series_style))
        }
        Mark::Formula => canvas.line(points, palette::colour(series_style), POINT * 9 / 10, "20 40"),
        Mark::Dots | Mark::Rings | Mark::Crosses => {}
    }
}

/// Draws a cross that is visible around a dot at the same position.
pub(crate) fn draw_cross(canvas: &mut Canvas, (x, y): Position, colour: Colour) {
    canvas.line(&[(x - 52, y - 52), (x + 52, y + 52)], colour, POINT * 3 / 4, "");
    canvas.line(&[(x - 52, y + 52), (x + 52, y - 52)], colour, POINT * 3 / 4, "");
}

/// Builds a polyline without consecutive duplicates. With `is_stepped`, adds corners so that each value holds until the next
/// point.
fn line_points(positions: impl Iterator<Item = Position>, is_stepped: bool) -> Vec<Position> {
    let mut points: Vec<Position> = Vec::new();
    for position in positions {
        if let Some(&(_, last_y)) = points.last().filter(|last| is_stepped && last.1 != position.1) {
            points.push((position.0, last_y));
        }
        if points.last() != Some(&position) {
            points.push(position);
        }
    }
    points
}
