//! The plot area: chooses the ranges of its axes, maps values to canvas positions, and clips lines at its edges.

use crate::axis::ScaledAxis;
use crate::canvas::Position;
use crate::{Plot, Point, Scale, Unit};

/// An axis grows by at most this factor to include overloaded points.
const OVERLOAD_FACTOR_MAX: f64 = 2.0;
const LOG_OVERLOAD_FACTOR_MAX: f64 = 10.0;
/// If an overloaded point lies beyond an axis, the axis grows by this factor, so that the rise of the curve is visible.
const HEADROOM_FACTOR: f64 = 1.2;
/// Intervals extend a measured logarithmic axis by at most this factor below its values, because they may end close to 0.
const LOG_INTERVAL_FACTOR_MAX: f64 = 2.0;

pub(crate) struct PlotArea {
    pub(crate) left: i32,
    pub(crate) right: i32,
    pub(crate) top: i32,
    pub(crate) bottom: i32,
    pub(crate) x: ScaledAxis,
    pub(crate) y: ScaledAxis,
    pub(crate) is_horizontal: bool,
}

/// Returns the values that the horizontal or the vertical axis must contain.
pub(crate) fn axis_values(plot: &Plot, is_x: bool) -> Vec<f64> {
    let value = |point: &Point| if is_x { point.x } else { point.y };
    let axis = if is_x { &plot.x } else { &plot.y };
    let floor = match axis.is_measured && axis.scale == Scale::Log {
        true => plot.points().map(value).filter(|value| *value > 0.0).fold(f64::INFINITY, f64::min) / LOG_INTERVAL_FACTOR_MAX,
        false => f64::NEG_INFINITY,
    };
    let with_interval = |point: &Point| {
        let interval = if is_x == plot.is_horizontal() { point.interval } else { point.x_interval.filter(|_| is_x) };
        let (low, high) = interval.unwrap_or((f64::NAN, f64::NAN));
        [value(point), if low.is_finite() { low.max(floor) } else { low }, high]
    };
    let mut values: Vec<f64> = plot.points().filter(|point| !point.is_overloaded).flat_map(with_interval).collect();
    // Under overload, waiting times and queues grow with the duration of the run, whereas rates and shares level off.
    let is_unlimited = axis.is_measured && axis.per_second.is_none() && axis.unit != Unit::Share;
    let may_cut = is_unlimited && axis.limits[1].is_none();
    let factor_max = if axis.scale == Scale::Log { LOG_OVERLOAD_FACTOR_MAX } else { OVERLOAD_FACTOR_MAX };
    let largest = plot.points().filter(|point| !point.is_overloaded).map(value).fold(0.0, f64::max);
    for point in plot.points().filter(|point| point.is_overloaded) {
        let is_cut = may_cut && largest > 0.0 && value(point) > largest * factor_max;
        values.push(if is_cut { largest * HEADROOM_FACTOR } else { value(point) });
    }
    values.extend(plot.curves.iter().filter(|_| is_x).flat_map(|curve| &curve.missing));
    values.extend(plot.bounds.iter().filter(|bound| bound.is_vertical == is_x).map(|bound| bound.value));
    values.extend(plot.lanes.iter().filter(|_| is_x).flat_map(|lane| &lane.spans).flat_map(|(from, to)| [*from, *to]));
    values
}

impl PlotArea {
    pub(crate) fn x_of(&self, value: f64) -> i32 {
        self.x_at(self.x.position(value))
    }

    pub(crate) fn y_of(&self, value: f64) -> i32 {
        self.y_at(self.y.position(value))
    }

    /// Converts a fraction of the horizontal axis to a canvas coordinate.
    pub(crate) fn x_at(&self, position: f64) -> i32 {
        self.left + libm::round(position * f64::from(self.right - self.left)) as i32
    }

    /// Converts a fraction of the vertical axis to a canvas coordinate. Categories run downwards, and values upwards.
    pub(crate) fn y_at(&self, position: f64) -> i32 {
        let from_top = if self.is_horizontal { position } else { 1.0 - position };
        self.top + libm::round(from_top * f64::from(self.bottom - self.top)) as i32
    }

    /// The position of a point, which may lie outside the area.
    pub(crate) fn position_of(&self, point: &Point) -> Position {
        (self.x_at(self.x.unclamped_position(point.x)), self.y_at(self.y.unclamped_position(point.y)))
    }

    /// The nearest position within the area.
    pub(crate) fn nearest(&self, (x, y): Position) -> Position {
        (x.clamp(self.left, self.right), y.clamp(self.top, self.bottom))
    }

    /// Splits a polyline into its pieces within the area.
    pub(crate) fn clip(&self, points: &[Position]) -> Vec<Vec<Position>> {
        let mut pieces: Vec<Vec<Position>> = Vec::new();
        for [from, to] in points.windows(2).filter_map(|pair| self.clip_segment(pair[0], pair[1])) {
            match pieces.last_mut().filter(|piece| piece.last() == Some(&from)) {
                Some(piece) => piece.push(to),
                None => pieces.push(vec![from, to]),
            }
        }
        pieces
    }

    /// The algorithm of Liang and Barsky.
    fn clip_segment(&self, from: Position, to: Position) -> Option<[Position; 2]> {
        let (mut enter, mut leave) = (0.0_f64, 1.0_f64);
        for (start, end, low, high) in [(from.0, to.0, self.left, self.right), (from.1, to.1, self.top, self.bottom)] {
            if start.max(end) < low || start.min(end) > high {
                return None;
            }
            if start != end {
                let [first, second] = [low, high].map(|edge| f64::from(edge - start) / f64::from(end - start));
                (enter, leave) = (enter.max(first.min(second)), leave.min(first.max(second)));
            }
        }
        let along = |start: i32, end: i32, share: f64| start + libm::round(share * f64::from(end - start)) as i32;
        (enter < leave).then(|| [enter, leave].map(|share| (along(from.0, to.0, share), along(from.1, to.1, share))))
    }
}
