//! The time axis of a diagram. The axis is piecewise linear: long gaps between events are compressed and marked.

use crate::describe::{format_rounded_duration, separate_unit};
use quorate_engine::Time;
use quorate_engine::collections::CompactSort;
use quorate_engine::time::{Nanos, format_duration};

/// The start and the end of a period.
pub(crate) type Period = (Time, Time);

/// Maps times to horizontal positions.
#[derive(Clone, Debug)]
pub(crate) struct Axis {
    /// The breakpoints of the mapping as (time, x), in ascending order.
    breakpoints: Vec<(Time, f64)>,
    /// The compressed gaps as (left x, right x, real duration).
    pub(crate) compressed_periods: Vec<(f64, f64, Nanos)>,
    /// Whether the time between compressed periods is drawn to scale.
    is_to_scale: bool,
}

/// More compressed gaps would have no room for their labels.
const COMPRESSED_COUNT_MAX: usize = 20;
/// Each compressed gap breaks the scale, and must widen the rest of the diagram by this factor on average.
const GAIN_MIN: f64 = 1.06;
/// A typical message is wide enough once the axis is this many times as wide.
const READABLE_MESSAGE_COUNT: f64 = 25.0;
/// The maximum width of a compressed gap in which nothing waits, as a fraction of the other gaps together.
const IDLE_FRACTION_MAX: f64 = 0.07;
/// A compressed wait is this much wider than the widest message that takes less time.
const WAIT_FACTOR: f64 = 1.25;

/// The least distance between ticks, in pixels.
const TICK_DISTANCE: f64 = 110.0;

/// On an axis that is not to scale, a gap is marked as idle if it is this many times as long as the widest one.
const IDLE_FACTOR: Nanos = 10;

/// Sets the label precision for a single instant between two compressed periods, which has no duration of its own.
const SINGLE_TIME_SPAN_NS: Nanos = 100_000_000;

impl Axis {
    /// Creates an axis from `left` to `right` that keeps `times` visually apart. `flights` are the periods of messages. A gap within
    /// a flight or one of `waits` is wider than every shorter gap or flight. Other long gaps are idle, and stay narrow.
    pub(crate) fn new(mut times: Vec<Time>, flights: &[Period], waits: &[Period], left: f64, right: f64) -> Axis {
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
        let gaps: Vec<Nanos> = times.windows(2).map(|pair| pair[1].since(pair[0])).collect();
        let scaled_gap_max = longest_scaled_gap(&gaps, flights);
        let mut weights: Vec<f64> = gaps.iter().map(|gap| weight(*gap, scaled_gap_max)).collect();
        let mut compressed: Vec<usize> = (0..gaps.len()).filter(|index| gaps[*index] > scaled_gap_max).collect();
        compressed.compact_sort_by_key(|index| gaps[*index]);
        let (waiting, idle): (Vec<usize>, Vec<usize>) = compressed.iter().partition(|index| {
            flights.iter().chain(waits).any(|(from, until)| *from <= times[**index] && times[**index + 1] <= *until)
        });
        // A flight may span several gaps. Those of a shorter flight are shorter too, so their weights are already final.
        let index_of = |at: &Time| times.partition_point(|time| time < at).min(gaps.len());
        for &index in &waiting {
            let shorter_flights = flights.iter().filter(|(from, until)| until.since(*from) < gaps[index]);
            let widths = shorter_flights.map(|(from, until)| weights[index_of(from)..index_of(until)].iter().sum::<f64>());
            let widest = widths.fold(0.0, f64::max);
            weights[index] = weights[index].max((gaps[index] as f64).min(WAIT_FACTOR * widest));
        }
        let busy_weight = weights.iter().sum::<f64>() - idle.iter().map(|index| weights[*index]).sum::<f64>();
        idle.iter().for_each(|index| weights[*index] = weights[*index].min(IDLE_FRACTION_MAX * busy_weight));
        let scale = (right - left) / weights.iter().sum::<f64>();
        let (mut breakpoints, mut compressed_periods, mut x) = (vec![(times[0], left)], Vec::new(), left);
        for (index, gap) in gaps.into_iter().enumerate() {
            let next_x = x + weights[index] * scale;
            compressed_periods.extend((gap > scaled_gap_max).then_some((x, next_x, gap)));
            breakpoints.push((times[index + 1], next_x));
            x = next_x;
        }
        Axis { breakpoints, compressed_periods, is_to_scale: true }
    }

    /// Creates an axis for real programs, whose handlers, messages and timers differ by orders of magnitude. The width of a gap
    /// between `times` grows with the square root of its duration, up to that of `gap_max`. `viewer/time.js` does the same.
    pub(crate) fn not_to_scale(mut times: Vec<Time>, gap_max: Nanos, left: f64, right: f64) -> Axis {
        times.compact_sort();
        times.dedup();
        if times.len() < 2 {
            return Axis::new(times, &[], &[], left, right);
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
            if ticks.last().is_none_or(|(last, _)| left - last > TICK_DISTANCE * 0.7) {
                // A narrow segment needs no more digits than its pixels can tell apart.
                let span = (to.since(from) as f64 * (TICK_DISTANCE / (right - left)).max(1.0)) as Nanos;
                ticks.push((left, format_time(from, if to > from { span.max(1_000_000) } else { SINGLE_TIME_SPAN_NS })));
            }
            let steps = ((right - left) / TICK_DISTANCE) as u64;
            if steps < 2 {
                continue;
            }
            let step = round_up_step(to.since(from) / steps);
            let mut time = Time((from.0 / step + 1) * step);
            while time < to {
                let x = self.x(time);
                // The tick after a compressed period tells more than a round time before it.
                let next_start = segment_starts.get(index + 1).map_or(f64::INFINITY, |next| self.breakpoints[*next].1);
                if ticks.last().is_none_or(|(last, _)| (x - last).min(next_start - x) > TICK_DISTANCE * 0.8) {
                    ticks.push((x, separate_unit(&format_duration(time.0))));
                }
                time += step;
            }
        }
        ticks
    }
}

/// Returns the longest gap between events that is still drawn to scale. It is at least as long as a typical message, because a
/// larger scale would show no more. `page.js` does the same.
fn longest_scaled_gap(gaps: &[Nanos], flights: &[Period]) -> Nanos {
    let mut gaps = gaps.to_vec();
    gaps.compact_sort();
    let mut delays: Vec<Nanos> = flights.iter().map(|(from, until)| until.since(*from)).filter(|delay| *delay > 0).collect();
    delays.compact_sort();
    let typical = delays.get(delays.len() / 2).copied().unwrap_or(gaps[(gaps.len() - 1) / 2]);
    let cost = |limit: Nanos| {
        let penalty: f64 = gaps.iter().filter(|gap| **gap > limit).map(|_| GAIN_MIN).product();
        let total: f64 = gaps.iter().map(|gap| limit.min(*gap) as f64).sum();
        let is_dominated_by_one_gap = 2.0 * limit as f64 > total;
        penalty * total.max(READABLE_MESSAGE_COUNT * typical as f64) * if is_dominated_by_one_gap { 2.0 } else { 1.0 }
    };
    let limits = gaps.iter().rev().take(COMPRESSED_COUNT_MAX + 1).map(|gap| typical.max(*gap));
    limits.map(|limit| (cost(limit), limit)).min_by(|a, b| a.0.total_cmp(&b.0)).map_or(typical, |(_, limit)| limit)
}

/// The duration that is as wide as the gap. Beyond `scaled_gap_max` it grows ever more slowly, towards three times that limit.
fn weight(gap: Nanos, scaled_gap_max: Nanos) -> f64 {
    let (gap, limit) = (gap as f64, scaled_gap_max as f64);
    if gap <= limit { gap } else { limit * (3.0 - 2.0 * (limit / gap).sqrt().sqrt()) }
}

/// The smallest of 1, 2, 5, 10, ... that is not less than `nanos`.
fn round_up_step(nanos: Nanos) -> Nanos {
    let power_of_ten = 10u64.pow(nanos.max(1).ilog10());
    [1, 2, 5, 10].into_iter().map(|digit| digit * power_of_ten).find(|step| *step >= nanos).unwrap_or(10 * power_of_ten)
}

/// Formats a time with enough precision to distinguish times within a period of length `span`.
fn format_time(at: Time, span: Nanos) -> String {
    let precision = 10u64.pow(round_up_step(span).ilog10().saturating_sub(2));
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
        let axis = Axis::new(instants.clone(), &[], &[], 0.0, 1_000.0);
        let positions: Vec<f64> = instants.iter().map(|at| axis.x(*at)).collect();
        assert!(positions.is_sorted() && positions[0] == 0.0 && (positions[39] - 1_000.0).abs() < 1e-6, "{positions:?}");
        assert_eq!(axis.compressed_periods.len(), 1);
        assert_eq!(axis.compressed_periods[0].2, ms(19_981).0);
        assert!(positions[19] > 350.0, "{positions:?}");
        let ticks = axis.ticks();
        assert!(ticks.len() < 12 && ticks.iter().any(|(_, label)| label == "20 s"), "{ticks:?}");
    }

    /// Tries all sequences of five gaps of very different lengths, with a message between each pair of events.
    #[test]
    fn a_wait_is_wider_than_every_shorter_message() {
        const GAPS_NS: [Nanos; 5] = [50, 1_000, 9_000, 20_000, 245_000];
        for choice in 0..GAPS_NS.len().pow(5) {
            let mut times = vec![Time::ZERO];
            for digit in 0..5 {
                times.push(times[digit as usize] + GAPS_NS[choice / GAPS_NS.len().pow(digit) % GAPS_NS.len()]);
            }
            let flights: Vec<Period> =
                (0..6).flat_map(|to| (0..to).map(move |from| (from, to))).map(|(from, to)| (times[from], times[to])).collect();
            let axis = Axis::new(times.clone(), &flights, &[], 0.0, 1_000.0);
            for wait in times.windows(2) {
                for (from, until) in flights.iter().filter(|(from, until)| until.since(*from) < wait[1].since(wait[0])) {
                    assert!(axis.x(*until) - axis.x(*from) < axis.x(wait[1]) - axis.x(wait[0]), "{times:?}");
                }
            }
        }
    }
}
