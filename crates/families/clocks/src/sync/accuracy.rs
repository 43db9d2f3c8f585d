//! The true error of each synchronised clock over time. Nodes read their clocks at different instants, so errors are interpolated
//! between readings before clocks are compared.

use super::actor::Node;
use super::message::Fact;
use crate::ns::Ns;
use quorate::prelude::*;

/// The errors of one clock from a start of its node until the next crash.
pub(super) struct ErrorCurve {
    pub node: NodeId,
    /// (true time, signed error) in the order of time. A step has two points at one time.
    pub points: Vec<(Time, Ns)>,
    /// Whether the node runs until the end.
    is_final: bool,
}

impl ErrorCurve {
    pub(super) fn all_of(run: &RunView<'_, Node>) -> Vec<ErrorCurve> {
        let (mut curves, mut current) = (Vec::new(), ChunkMap::new());
        for &(at, node, ref fact) in run.facts {
            match fact {
                Fact::Started => {
                    current.insert(node, curves.len());
                    curves.push(ErrorCurve { node, points: Vec::new(), is_final: false });
                }
                Fact::Read(reading) => curves[current[&node]].points.push((at, reading.time.error_at(at))),
                _ => {}
            }
        }
        current.into_iter().for_each(|(node, index)| curves[index].is_final = run.replicas[node.index()].is_some());
        curves
    }

    /// `None` while the node is down. The last reading of a running node counts until the end.
    pub(super) fn error_at(&self, at: Time) -> Option<Ns> {
        let next = self.points.partition_point(|(time, _)| *time <= at);
        let (from, before) = self.points[next.checked_sub(1)?];
        match self.points.get(next) {
            Some(&(until, after)) => Some(before + (after - before).scale(Ns::of(at - from).0, Ns::of(until - from).0)),
            None => self.is_final.then_some(before),
        }
    }
}

/// The mean size of the errors over all nodes and the time from `from` to `end`, in seconds.
pub(super) fn mean_error(curves: &[ErrorCurve], from: Time, end: Time) -> Option<f64> {
    let (mut area, mut duration) = (0.0, 0.0);
    for curve in curves.iter().filter(|_| from < end) {
        let point_at = |at| Some((at, curve.error_at(at)?));
        let later = curve.points.iter().copied().filter(|(at, _)| *at > from);
        let points: Vec<(Time, Ns)> = point_at(from).into_iter().chain(later).chain(point_at(end)).collect();
        for pair in points.windows(2) {
            let length = pair[1].0.since(pair[0].0) as f64;
            area += length * mean_size(pair[0].1.seconds(), pair[1].1.seconds());
            duration += length;
        }
    }
    (duration > 0.0).then(|| area / duration)
}

/// The mean absolute value along a straight line: a trapezoid, or two triangles if the line crosses zero.
fn mean_size(first: f64, last: f64) -> f64 {
    let sum = first.abs() + last.abs();
    if first * last < 0.0 { (first * first + last * last) / sum / 2.0 } else { sum / 2.0 }
}

/// The signed errors of all running clocks.
pub(super) fn errors_at(curves: &[ErrorCurve], at: Time) -> impl Iterator<Item = Ns> {
    curves.iter().filter_map(move |curve| curve.error_at(at))
}

/// The difference between the fastest and the slowest clock, if at least two run.
pub(super) fn skew_at(curves: &[ErrorCurve], at: Time) -> Option<Ns> {
    let errors: Vec<Ns> = errors_at(curves, at).collect();
    (errors.len() > 1).then_some(*errors.iter().max()? - *errors.iter().min()?)
}
