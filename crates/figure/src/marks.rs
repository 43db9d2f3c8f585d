//! Draws the data of a plot: bounds, intervals, lines and markers. Whatever lies beyond an axis ends in an arrowhead.

use crate::area::PlotArea;
use crate::canvas::{Anchor, Canvas, Fill, POINT, Position, TextStyle};
use crate::layout::TEXT_STYLE;
use crate::palette::{self, BOUND_DASHES, Colour, MUTED_COLOUR};
use crate::{Curve, Mark, Plot, Point, Scale};

/// Lines with more points than this have markers only at overloaded points.
const MARKED_POINTS_MAX: usize = 24;
/// The distance from the centre of a marker to the tip of its arrow.
pub(crate) const ARROW_LENGTH: i32 = 13 * POINT / 2;
/// The height above a plot for the points of one curve that have no value.
pub(crate) const MISSING_ROW_HEIGHT: i32 = 8 * POINT;
/// The distance from the centre of a marker to its label.
const LABEL_GAP: i32 = 4 * POINT;
/// The length of the error bar for an infinite end.
const OPEN_BAR_LENGTH: i32 = 11 * POINT;

pub(crate) fn draw_data(canvas: &mut Canvas, area: &PlotArea, plot: &Plot) {
    for (index, bound) in plot.bounds.iter().enumerate() {
        let (x, y) = area.position_of(&Point::new(bound.value, bound.value));
        let ends = if bound.is_vertical { [(x, area.bottom), (x, area.top)] } else { [(area.left, y), (area.right, y)] };
        if area.nearest(ends[0]) == ends[0] {
            draw_bound(canvas, ends, index);
        }
    }
    plot.curves.iter().for_each(|curve| draw_intervals(canvas, area, curve, plot.x.is_measured));
    // A ring would hide the marker that it surrounds.
    let (rings, others): (Vec<&Curve>, Vec<&Curve>) = plot.curves.iter().partition(|curve| curve.mark == Mark::Rings);
    rings.into_iter().chain(others).for_each(|curve| draw_curve(canvas, area, curve));
    for (curve, row) in plot.curves_with_gaps().zip(1..) {
        for x in curve.missing.iter().map(|x| area.x_at(area.x.unclamped_position(*x))) {
            if (area.left..=area.right).contains(&x) {
                draw_missing(canvas, (x, area.top - row * MISSING_ROW_HEIGHT + 2 * POINT), curve.style);
            }
        }
    }
}

/// Draws the mark of a point without a value: a cross within the outline of the curve's marker.
pub(crate) fn draw_missing(canvas: &mut Canvas, centre: Position, style: usize) {
    canvas.marker(centre, style, Fill::Ring);
    draw_cross(canvas, centre, 30, style);
}

fn draw_cross(canvas: &mut Canvas, (x, y): Position, radius: i32, style: usize) {
    for rise in [radius, -radius] {
        canvas.line(&[(x - radius, y - rise), (x + radius, y + rise)], palette::colour(style), POINT * 3 / 4, "");
    }
}

/// Draws the intervals of a curve, as a band or as error bars. Light bars are thin and have no caps, which suits bars in
/// both directions.
fn draw_intervals(canvas: &mut Canvas, area: &PlotArea, curve: &Curve, is_light: bool) {
    let colour = palette::colour(curve.style);
    let intervals = || curve.points.iter().filter_map(|point| Some((*point, point.interval?)));
    if matches!(curve.mark, Mark::Band | Mark::Steps) && intervals().count() > 1 {
        let edge = |end: fn((f64, f64)) -> f64| {
            let positions = intervals().map(|(point, interval)| (area.x_of(point.x), area.y_of(end(interval))));
            line_points(positions, curve.mark == Mark::Steps)
        };
        let mut upper = edge(|(_, high)| high);
        upper.reverse();
        canvas.polygon(&[edge(|(low, _)| low), upper].concat(), colour, 22);
        for (point, (low, high)) in intervals() {
            let open_ends = [(low, area.bottom, 1), (high, area.top, -1)].into_iter().filter(|(end, ..)| end.is_infinite());
            open_ends.for_each(|(_, y, down)| draw_cap(canvas, (area.x_of(point.x), y), (0, down), 40, colour));
        }
        return;
    }
    for point in &curve.points {
        for (interval, is_along_x) in [(point.interval, area.is_horizontal), (point.x_interval, true)] {
            interval.into_iter().for_each(|ends| draw_error_bar(canvas, area, *point, ends, is_along_x, (colour, is_light)));
        }
    }
}

fn draw_error_bar(
    canvas: &mut Canvas,
    area: &PlotArea,
    point: Point,
    (low, high): (f64, f64),
    is_along_x: bool,
    (colour, is_light): (Colour, bool),
) {
    let centre = area.position_of(&point);
    // Each end is (position, direction from the centre, whether the interval ends there).
    let ends = [(low, -1), (high, 1)].map(|(value, sign)| {
        let direction = if is_along_x { (sign, 0) } else { (0, -sign) };
        let wanted = match value.is_finite() {
            true => area.position_of(&if is_along_x { Point { x: value, ..point } } else { Point { y: value, ..point } }),
            false => (centre.0 + direction.0 * OPEN_BAR_LENGTH, centre.1 + direction.1 * OPEN_BAR_LENGTH),
        };
        let (x, y) = area.nearest(wanted);
        ((x, y), direction, value.is_finite() && (x, y) == wanted)
    });
    // The caps of a bar that is shorter than the marker would only blur its shape.
    let length = (ends[0].0.0 - ends[1].0.0).abs() + (ends[0].0.1 - ends[1].0.1).abs();
    // A rate of 0 lies below a logarithmic axis, but its upper limit does not.
    let is_below = !is_along_x && area.nearest(centre) == (centre.0, area.bottom);
    if area.nearest(centre) != centre && !is_below || length < 4 * POINT {
        return;
    }
    canvas.line(&ends.map(|(position, ..)| position), colour, if is_light { POINT / 2 } else { POINT * 3 / 4 }, "");
    for (position, direction, is_closed) in ends.into_iter().filter(|(.., is_closed)| !(is_light && *is_closed)) {
        draw_cap(canvas, position, direction, if is_closed { 0 } else { 40 }, colour);
    }
}

/// Draws an arrowhead that points in a direction, or a straight cap if `depth` is 0.
fn draw_cap(canvas: &mut Canvas, (x, y): Position, (right, down): (i32, i32), depth: i32, colour: Colour) {
    let corner = |side: i32| (x - right * depth + side * down.abs() * 26, y - down * depth + side * right.abs() * 26);
    canvas.line(&[corner(-1), (x, y), corner(1)], colour, POINT * 3 / 4, "");
}

/// Draws the line and the markers of a curve. A point beyond an axis gets its marker on the edge, with an arrow.
fn draw_curve(canvas: &mut Canvas, area: &PlotArea, curve: &Curve) {
    let positions = || curve.points.iter().map(|point| area.position_of(point));
    // A line to a value that a logarithmic axis cannot show would be vertical, like an error bar.
    let can_show = |point: &Point| area.y.scale != Scale::Log || point.y > 0.0;
    let is_unbroken =
        |from: &Point, to: &Point| can_show(from) && can_show(to) && !curve.missing.iter().any(|x| from.x < *x && *x < to.x);
    for stretch in curve.points.chunk_by(is_unbroken) {
        let points = line_points(stretch.iter().map(|point| area.position_of(point)), curve.mark == Mark::Steps);
        area.clip(&points).iter().for_each(|piece| draw_line(canvas, piece, curve));
    }
    let is_crowded = curve.mark == Mark::Line && curve.points.len() > MARKED_POINTS_MAX;
    for (point, position) in curve.points.iter().zip(positions()).filter(|(point, _)| !is_crowded || point.is_overloaded) {
        let (x, y) = area.nearest(position);
        // Beyond the horizontal axis, a marker would pile up with the others of its curve, whose line shows where it goes.
        if position.0 != x && !area.is_horizontal && !point.is_overloaded {
            continue;
        }
        let direction = if position.1 == y { ((position.0 - x).signum(), 0) } else { (0, (position.1 - y).signum()) };
        if direction != (0, 0) && matches!(curve.mark, Mark::Line | Mark::Dots) {
            let tip = (x + direction.0 * ARROW_LENGTH, y + direction.1 * ARROW_LENGTH);
            canvas.line(&[(x, y), tip], palette::colour(curve.style), POINT * 3 / 4, "");
            draw_cap(canvas, tip, direction, 40, palette::colour(curve.style));
        }
        draw_mark(canvas, (x, y), curve.mark, curve.style, point.is_overloaded);
    }
    for (basis, (x, y)) in curve.bases.iter().zip(positions().map(|position| area.nearest(position))) {
        let fits_on_right = x + LABEL_GAP + crate::text::width(&basis.label, TEXT_STYLE.size) <= area.right;
        let (x, anchor) = if fits_on_right { (x + LABEL_GAP, Anchor::Start) } else { (x - LABEL_GAP, Anchor::End) };
        canvas.text(&basis.label, (x, y - POINT), anchor, TextStyle { colour: palette::colour(curve.style), ..TEXT_STYLE });
    }
}

/// Draws the line of a curve, if it has one.
pub(crate) fn draw_line(canvas: &mut Canvas, points: &[Position], curve: &Curve) {
    let colour = palette::colour(curve.style);
    match curve.mark {
        Mark::Line | Mark::Band | Mark::Steps => {
            canvas.line(points, colour, 6 * POINT / 5, palette::dashes(curve.dashes.unwrap_or(curve.style)));
        }
        Mark::Formula => canvas.line(points, colour, POINT * 9 / 10, "20 40"),
        Mark::Dots | Mark::Rings | Mark::Crosses => {}
    }
}

pub(crate) fn draw_bound(canvas: &mut Canvas, ends: [Position; 2], index: usize) {
    canvas.line(&ends, MUTED_COLOUR, POINT * 3 / 4, BOUND_DASHES[index % BOUND_DASHES.len()]);
}

/// Draws the marker of a point, if its kind of curve has one.
pub(crate) fn draw_mark(canvas: &mut Canvas, (x, y): Position, mark: Mark, style: usize, is_overloaded: bool) {
    match mark {
        Mark::Line | Mark::Dots => canvas.marker((x, y), style, if is_overloaded { Fill::Hollow } else { Fill::Solid }),
        Mark::Rings => canvas.marker((x, y), style, Fill::Ring),
        Mark::Crosses => draw_cross(canvas, (x, y), 52, style),
        Mark::Band | Mark::Steps | Mark::Formula => {}
    }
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
