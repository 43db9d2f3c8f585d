//! The time axis of a diagram. The axis is piecewise linear: long idle periods are compressed and marked.

use crate::describe::{format_rounded_duration, separate_unit};
use quorate_engine::Time;
use quorate_engine::collections::CompactSort;
use quorate_engine::time::{Nanos, format_duration};

/// Maps times to horizontal positions.
#[derive(Clone, Debug)]
pub(crate) struct Axis {
    /// The breakpoints of the mapping as (time, x), in ascending order.
    breakpoints: Vec<(Time, f64)>,
    /// The compressed idle periods as (left x, right x, real duration).
    pub(crate) compressed_periods: Vec<(f64, f64, Nanos)>,
    /// Whether the time between compressed periods is drawn to scale.
    is_to_scale: bool,
}

/// The maximum fraction of the axis that all compressed periods may occupy together.
const COMPRESSED_FRACTION_MAX: f64 = 0.35;
/// The maximum width of a compressed period, in pixels.
const COMPRESSED_WIDTH_MAX: f64 = 64.0;

/// The least distance between ticks, in pixels.
const TICK_DISTANCE: f64 = 110.0;

/// On an axis that is not to scale, a gap is marked as idle if it is this many times as long as the widest one.
const IDLE_FACTOR: Nanos = 10;

/// Sets the label precision for a single instant between two compressed periods, which has no duration of its own.
const SINGLE_TIME_SPAN_NS: Nanos = 100_000_000;

impl Axis {
    /// Creates an axis from `left` to `right` that keeps `times` visually apart.
    pub(crate) fn new(mut times: Vec<Time>, left: f64, right: f64) -> Axis {
        times.compact_sort();
        times.dedup();
        if times.len() < 2 {
            let at = times.first().copied().unwrap_or(Time::ZERO);
            return Axis {
                breakpoints: vec![(at, left), (Time(at.0.saturating_add(1)), right)],
                compressed_periods: Vec::new(),
                is_to_scale: true,
            };
        }
        let gaps: Vec<f64> = times.windows(2).map(|pair| pair[1].since(pair[0]) as f64).collect();
        let scaled_gap_max = longest_scaled_gap(&gaps);
        let is_compressed = |gap: &f64| *gap > scaled_gap_max;
        let compressed_width = (COMPRESSED_FRACTION_MAX * (right - left)
            / gaps.iter().filter(|gap| is_compressed(gap)).count().max(1) as f64)
            .min(COMPRESSED_WIDTH_MAX);
        let scaled_width = right - left - compressed_width * gaps.iter().filter(|gap| is_compressed(gap)).count() as f64;
        let scaled_duration: f64 = gaps.iter().filter(|gap| !is_compressed(gap)).sum();
        let (mut breakpoints, mut compressed_periods) = (vec![(times[0], left)], Vec::new());
        let mut position = left;
        for (pair, gap) in times.windows(2).zip(&gaps) {
            let next_position =
                if is_compressed(gap) { position + compressed_width } else { position + gap / scaled_duration * scaled_width };
            if is_compressed(gap) {
                compressed_periods.push((position, next_position, pair[1].since(pair[0])));
            }
            breakpoints.push((pair[1], next_position));
            position = next_position;
        }
        Axis { breakpoints, compressed_periods, is_to_scale: true }
    }

    /// Creates an axis for real programs, whose handlers, messages and timers differ by orders of magnitude. The width of a gap
    /// between `times` grows with the square root of its duration, up to that of `gap_max`. `page.js` does the same.
    pub(crate) fn not_to_scale(mut times: Vec<Time>, gap_max: Nanos, left: f64, right: f64) -> Axis {
        times.compact_sort();
        times.dedup();
        if times.len() < 2 {
            return Axis::new(times, left, right);
        }
        let weight = |pair: &[Time]| (pair[1].since(pair[0]).min(gap_max) as f64).sqrt();
        let scale = (right - left) / times.windows(2).map(weight).sum::<f64>();
        let (mut breakpoints, mut compressed_periods, mut x) = (vec![(times[0], left)], Vec::new(), left);
        for pair in times.windows(2) {
            let (gap, next_x) = (pair[1].since(pair[0]), x + weight(pair) * scale);
            compressed_periods.extend((gap > IDLE_FACTOR * gap_max).then_some((x, next_x, gap)));
            breakpoints.push((pair[1], next_x));
            x = next_x;
        }
        Axis { breakpoints, compressed_periods, is_to_scale: false }
    }

    /// Places ticks at breakpoints, each with enough digits to differ from its neighbours.
    fn ticks_at_breakpoints(&self) -> Vec<(f64, String)> {
        let mut chosen = self.breakpoints.clone();
        chosen.dedup_by(|(_, x), (_, last_x)| *x - *last_x < TICK_DISTANCE);
        let label = |index: usize| {
            let neighbours = &chosen[index.saturating_sub(1)..chosen.len().min(index + 2)];
            let distance = neighbours.windows(2).map(|pair| pair[1].0.since(pair[0].0)).min().unwrap_or(1);
            let at = chosen[index].0.0;
            let precision = 10u64.pow(distance.ilog10().min(at.max(1).ilog10().saturating_sub(2)));
            if at == 0 { format_rounded_duration(0) } else { separate_unit(&format_duration(at / precision * precision)) }
        };
        (0..chosen.len()).map(|index| (chosen[index].1, label(index))).collect()
    }

    /// Returns the x coordinate of a time, clamped to the ends of the axis.
    pub(crate) fn x(&self, at: Time) -> f64 {
        let next_index = self.breakpoints.partition_point(|(time, _)| *time <= at);
        if next_index == 0 {
            return self.breakpoints[0].1;
        }
        let (from, left) = self.breakpoints[next_index - 1];
        let Some((to, right)) = self.breakpoints.get(next_index) else { return left };
        left + (right - left) * at.since(from) as f64 / to.since(from) as f64
    }

    /// Returns the ticks as (x, label): one at the start of each to-scale segment, and more at round times where they fit.
    pub(crate) fn ticks(&self) -> Vec<(f64, String)> {
        if !self.is_to_scale {
            return self.ticks_at_breakpoints();
        }
        let mut ticks: Vec<(f64, String)> = Vec::new();
        // A to-scale segment begins at the first breakpoint and after each compressed period.
        let ends_compressed_period =
            |index: &usize| self.compressed_periods.iter().any(|period| period.1 == self.breakpoints[*index].1);
        let segment_starts: Vec<usize> =
            [0].into_iter().chain((0..self.breakpoints.len()).filter(ends_compressed_period)).collect();
        for (index, start) in segment_starts.iter().enumerate() {
            let end = segment_starts.get(index + 1).map_or(self.breakpoints.len() - 1, |next| next - 1);
            let ((from, left), (to, right)) = (self.breakpoints[*start], self.breakpoints[end]);
            if ticks.last().is_none_or(|(last, _)| left - last > TICK_DISTANCE) {
                ticks
                    .push((left, format_time(from, if to > from { to.since(from).max(1_000_000) } else { SINGLE_TIME_SPAN_NS })));
            }
            let steps = ((right - left) / TICK_DISTANCE) as u64;
            if steps < 2 {
                continue;
            }
            let step = round_up_step(to.since(from) / steps);
            let mut time = Time((from.0 / step + 1) * step);
            while time < to {
                let x = self.x(time);
                if ticks.last().is_none_or(|(last, _)| x - last > TICK_DISTANCE * 0.8) {
                    ticks.push((x, separate_unit(&format_duration(time.0))));
                }
                time += step;
            }
        }
        ticks
    }
}

/// Returns the longest gap between events that is still drawn to scale. Longer gaps would leave much of the diagram empty.
fn longest_scaled_gap(gaps: &[f64]) -> f64 {
    /// A gap is compressed if it exceeds this fraction of the sum of the remaining gaps. The threshold rises when few gaps
    /// remain.
    const GAP_FRACTION_MAX: f64 = 0.16;
    let mut scaled_gaps = gaps.to_vec();
    scaled_gaps.compact_sort_by(f64::total_cmp);
    let mut total: f64 = scaled_gaps.iter().sum();
    while scaled_gaps.len() > 1
        && scaled_gaps[scaled_gaps.len() - 1] > GAP_FRACTION_MAX.max(1.5 / scaled_gaps.len() as f64) * total
    {
        total -= scaled_gaps.pop().unwrap_or(0.0);
    }
    scaled_gaps[scaled_gaps.len() - 1]
}

/// The smallest of 1, 2, 5, 10, ... that is not less than `nanos`.
fn round_up_step(nanos: Nanos) -> Nanos {
    let power_of_ten = 10u64.pow(nanos.max(1).ilog10());
    [1, 2, 5, 10].into_iter().map(|digit| digit * power_of_ten).find(|step| *step >= nanos).unwrap_or(10 * power_of_ten)
}

/// Formats a time with enough precision to distinguish times within a period of length `span`.
fn format_time(at: Time, span: Nanos) -> String {
    let precision = (round_up_step(span.max(1)) / 100).max(1);
    let rounded = (at.0 + precision / 2) / precision * precision;
    if rounded == 0 { format_rounded_duration(0) } else { separate_unit(&format_duration(rounded)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_increase_and_long_idle_periods_are_compressed() {
        let ms = |at: u64| Time(at * 1_000_000);
        let instants: Vec<Time> = (0..20).map(ms).chain((0..20).map(|at| ms(20_000 + at))).collect();
        let axis = Axis::new(instants.clone(), 0.0, 1_000.0);
        let positions: Vec<f64> = instants.iter().map(|at| axis.x(*at)).collect();
        assert!(positions.is_sorted() && positions[0] == 0.0 && (positions[39] - 1_000.0).abs() < 1e-6, "{positions:?}");
        assert_eq!(axis.compressed_periods.len(), 1);
        assert_eq!(axis.compressed_periods[0].2, ms(19_981).0);
        assert!(positions[19] > 350.0, "{positions:?}");
        let ticks = axis.ticks();
        assert!(ticks.len() < 12 && ticks.iter().any(|(_, label)| label == "20 s"), "{ticks:?}");
    }
}
