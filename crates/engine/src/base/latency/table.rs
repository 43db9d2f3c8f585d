//! Inverse transform sampling from a precomputed table of quantiles, without floating point.
//!
//! **Cells.** A draw is a point of the unit interval. Its distance from the nearer end determines the cell: distances are divided
//! into octaves (1/2 to 1/4, 1/4 to 1/8, …, down to 2^-48), and each octave into 32 equal cells. So the width of a cell is at
//! most 1/32 of its tail probability. The table holds the exact quantiles at the edges of the cells, rounded to nanoseconds, and
//! samples are interpolated between them. (For comparison, 1,024 cells of equal width have errors of up to 89 % at the lower end
//! of a lognormal distribution, and 7 % in the tail of a Pareto distribution.)
//!
//! **Error.** At cell edges, which include all 2^-k and 1 - 2^-k, the only error is rounding. Within a cell, interpolation adds a
//! relative error, which the tests measure over all cells. The error is at most 7e-5 for exponential distributions, whose mean
//! changes by 3e-5. For lognormal distributions, the error depends on the ratio of p99 to the median: 2e-4 at 33, 6e-4 at 1,000,
//! 1e-3 at 10,000 and 5e-3 at 10^8. If the quantile grows like p^-a, as in the tail of a Pareto distribution with shape 1/a, the
//! bound is a (a + 1) / 8192: 1.3e-4 for shape 1.51 and 1e-3 for shape 0.41. A truncated distribution stays within 1e-3 if the
//! original does. Draws within 2^-48 of an end (one in 10^14) yield the quantile at 2^-48. Quantiles above `u64::MAX` saturate.
//!
//! Discrete distributions do not use tables, because interpolation would add values between their steps.

use super::distribution::Tail;
use crate::base::random::{TWO_POW_64, wide_multiply};

/// The base-2 logarithm of the number of cells per octave.
const CELL_BITS: u32 = 5;
const CELLS_PER_OCTAVE: usize = 1 << CELL_BITS;
/// The number of octaves from 1/2 to the smallest tail probability in the table.
const OCTAVES: usize = 47;
/// The smallest distance from an end of the unit interval: the tail probability 2^-48, scaled by 2^64 like a draw.
const DISTANCE_MIN: u64 = 1 << (63 - OCTAVES);
/// The number of cells in each half of the table.
const HALF_CELLS: usize = OCTAVES * CELLS_PER_OCTAVE;
const EDGE_COUNT: usize = 2 * HALF_CELLS + 1;

/// A quantile table. It takes 24 kB, but nearly all draws read the same 2.5 kB, so it is cache-friendly.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Table {
    /// The latencies at the cell edges, from the lower end to the upper. Invariant: sorted, so that sampling is monotonic.
    quantiles_ns: Box<[u64; EDGE_COUNT]>,
}

impl Table {
    /// Builds a table. `quantile_ns` returns the exact quantile, rounded, for a tail and a probability of at most 1/2.
    pub(super) fn new(quantile_ns: impl Fn(Tail, f64) -> u64) -> Table {
        let mut quantiles_ns: Box<[u64; EDGE_COUNT]> = vec![0; EDGE_COUNT].try_into().expect("the vector has the array's length");
        for cell in 0..=HALF_CELLS {
            let p = edge_probability(cell);
            quantiles_ns[cell] = quantile_ns(Tail::Lower, p);
            quantiles_ns[EDGE_COUNT - 1 - cell] = quantile_ns(Tail::Upper, p);
        }
        // The two tails' approximations may disagree in the last bits where they meet, so enforce the order.
        for index in 1..EDGE_COUNT {
            quantiles_ns[index] = quantiles_ns[index].max(quantiles_ns[index - 1]);
        }
        Table { quantiles_ns }
    }

    /// The latency in nanoseconds for a draw of 64 random bits.
    #[inline]
    pub(super) fn sample(&self, draw: u64) -> u64 {
        // All ones if the draw is in the upper half, otherwise zero. A branch here would be mispredicted half of the time.
        let upper_mask = (draw as i64 >> 63) as u64;
        let distance = (draw ^ upper_mask).max(DISTANCE_MIN);
        let octave_bit = distance.ilog2();
        let octave = (octave_bit - DISTANCE_MIN.ilog2()) as usize;
        let cell_in_octave = (distance >> (octave_bit - CELL_BITS)) as usize & (CELLS_PER_OCTAVE - 1);
        let cells_from_end = octave * CELLS_PER_OCTAVE + cell_in_octave;
        // Mirror the upper half without branching. `cell` counts from the lower end; `position` is the offset in the cell * 2^64.
        let cell = (cells_from_end ^ upper_mask as usize).wrapping_add(upper_mask as usize & (2 * HALF_CELLS));
        let position = (distance << (63 - octave_bit + CELL_BITS) << 1) ^ upper_mask;
        interpolate(self.quantiles_ns[cell], self.quantiles_ns[cell + 1], position)
    }
}

/// The point between `low` and `high` at `position` / 2^64, rounded to the nearest integer.
#[inline]
fn interpolate(low: u64, high: u64, position: u64) -> u64 {
    let rise = wide_multiply(high - low, position) + (1 << 63);
    // At most `high`, because the rise is less than (high - low + 1) * 2^64.
    low + (rise >> 64) as u64
}

/// The tail probability at the outer edge of a cell, where `cell` counts from the nearer end. The float is exact.
fn edge_probability(cell: usize) -> f64 {
    let (octave, cell_in_octave) = (cell / CELLS_PER_OCTAVE, cell % CELLS_PER_OCTAVE);
    let distance = (DISTANCE_MIN << octave) as f64 * (1.0 + cell_in_octave as f64 / CELLS_PER_OCTAVE as f64);
    distance / TWO_POW_64
}

impl std::fmt::Debug for Table {
    /// Prints only the median, not all quantiles.
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Table").field("median_ns", &self.quantiles_ns[HALF_CELLS]).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Distribution;
    use super::super::distribution::round_to_ns;
    use super::super::parts::{self, Shape};
    use super::super::tests::draws_of_all_magnitudes;
    use super::*;
    use proptest::prelude::*;
    use quorate_effort::sample;

    const MS: u64 = 1_000_000;

    /// Test cases, from nearly constant to a p99 of 10^8 times the median, each with its tolerated relative error within cells.
    fn distributions() -> Vec<(Distribution, f64)> {
        let mut distributions = vec![
            (Distribution::Uniform { low_ns: 0, high_ns: 1_000_000_000 * MS }, 1e-4),
            (Distribution::Uniform { low_ns: MS, high_ns: 10 * MS }, 1e-4),
        ];
        for mean_ns in [10, 5 * MS, 1 << 50] {
            distributions.push((Distribution::Exponential { mean_ns }, 1e-4));
        }
        for (p99_over_median, tolerance) in [(1, 1e-4), (2, 1e-3), (8, 1e-3), (33, 1e-3), (1_000, 1e-3), (100_000_000, 6e-3)] {
            for median_ns in [50, 5 * MS, 1 << 40] {
                let p99_ns = median_ns.saturating_mul(p99_over_median);
                distributions.push((Distribution::Lognormal { median_ns, p99_ns }, tolerance));
            }
        }
        for (mean_ns, stddev_ns) in [(0, MS), (MS, 1 << 40), (5 * MS, 5 * MS), (5 * MS, MS), (8 * MS, MS), (50 * MS, MS)] {
            distributions.push((Distribution::Normal { mean_ns, stddev_ns }, 1e-3));
        }
        // Published distributions, and shapes around 1, where the mean becomes infinite.
        for (shape, tolerance) in
            [(0.3, 2e-3), (0.5, 1e-3), (1.0, 3e-4), (1.51, 2e-4), (3.35, 1e-4), (3.8, 1e-4), (10.0, 1e-4), (1e6, 1e-4)]
        {
            for scale_ns in [1, 235_000, 1 << 40] {
                distributions.push((Distribution::Pareto { scale_ns, shape }, tolerance));
            }
        }
        distributions.extend(truncated_and_shifted());
        distributions
    }

    /// Truncated and shifted distributions with bounds in the middle and in either tail, also nested.
    fn truncated_and_shifted() -> Vec<(Distribution, f64)> {
        let lognormal = || Distribution::Lognormal { median_ns: 5 * MS, p99_ns: 40 * MS };
        let exponential = || Distribution::Exponential { mean_ns: 5 * MS };
        let normal = || Distribution::Normal { mean_ns: 5 * MS, stddev_ns: 2 * MS };
        let pareto = |shape| Distribution::Pareto { scale_ns: 235_000, shape };
        let distributions = [
            lognormal().truncated(Some(MS), Some(50 * MS)),
            lognormal().truncated(Some(80 * MS), None),
            lognormal().truncated(None, Some(300_000)),
            lognormal().truncated(Some(5 * MS), Some(5 * MS + 100)),
            lognormal().shifted(75 * MS),
            lognormal().truncated(None, Some(50 * MS)).shifted(2 * MS).truncated(Some(4 * MS), None),
            exponential().truncated(Some(60 * MS), None),
            exponential().truncated(None, Some(MS)),
            normal().truncated(Some(12 * MS), Some(13 * MS)),
            normal().truncated(None, Some(100_000)),
            normal().shifted(1 << 45),
            pareto(1.51).truncated(None, Some(50 * MS)),
            pareto(1.51).truncated(Some(100 * MS), None),
            pareto(3.35).shifted(2 * MS),
            pareto(10.0).truncated(Some(250_000), Some(300_000)),
            pareto(0.1).truncated(None, Some(1_000 * MS)),
            Distribution::Lognormal { median_ns: 5 * MS, p99_ns: 5_000 * MS }.truncated(Some(10_000), Some(1_000 * MS)),
        ];
        distributions.into_iter().map(|distribution| (distribution, 1e-3)).collect()
    }

    /// The table that the sampler uses. Uniform distributions need none, but serve as the simplest test.
    fn build_table(distribution: &Distribution) -> Table {
        match &distribution.valid_parts()[..] {
            [part] => match &part.shape {
                Shape::Continuous(truncated) => Table::new(|tail, p| truncated.tail_quantile_ns(tail, p)),
                shape => Table::new(|tail, p| round_to_ns(shape.tail_quantile(tail, p))),
            },
            parts => panic!("a mixture of {} parts has no table", parts.len()),
        }
    }

    /// Compares a sample with the exact quantile. Allows the relative tolerance plus one nanosecond.
    fn assert_close(table: &Table, distribution: &Distribution, tail: Tail, distance: u64, tolerance: f64) {
        let p = (distance as f64 + 0.5) / TWO_POW_64;
        let exact = parts::tail_quantile(&distribution.valid_parts(), tail, p).min(u64::MAX as f64);
        let sampled = table.sample(if tail == Tail::Lower { distance } else { !distance }) as f64;
        // Interpolation is inaccurate in the cell whose outer edge saturates at `u64::MAX`.
        let is_saturated = exact > u64::MAX as f64 / 2.0 && sampled > u64::MAX as f64 / 4.0;
        let is_close = (sampled - exact).abs() <= tolerance * exact + 1.0;
        assert!(is_saturated || is_close, "{distribution:?} {tail:?} {distance:#x}: {sampled}, expected {exact}");
    }

    #[test]
    fn quantiles_are_exact_at_powers_of_two() {
        for (distribution, _) in distributions() {
            let table = build_table(&distribution);
            for k in 1..=48 {
                for tail in [Tail::Lower, Tail::Upper] {
                    let distance = 1_u64 << (64 - k);
                    assert_close(&table, &distribution, tail, distance - u64::from(k == 1), 1e-3);
                    assert_close(&table, &distribution, tail, distance.max(DISTANCE_MIN + 1) - 1, 1e-3);
                }
            }
        }
    }

    /// Checks each cell at a quarter, the middle and the end, where interpolation errors are largest. The errors stay below 1e-3
    /// for lognormal distributions with a p99 of up to 1,000 times the median, and for Pareto distributions with a finite mean.
    #[test]
    fn quantiles_are_close_within_cells() {
        for (distribution, tolerance) in distributions() {
            let table = build_table(&distribution);
            for cell in sample(101, 0..HALF_CELLS) {
                let octave_start = DISTANCE_MIN << (cell / CELLS_PER_OCTAVE);
                let width = octave_start / CELLS_PER_OCTAVE as u64;
                let begin = octave_start + width * (cell % CELLS_PER_OCTAVE) as u64;
                for distance in [begin + width / 4, begin + width / 2, begin + width - 1] {
                    assert_close(&table, &distribution, Tail::Lower, distance, tolerance);
                    assert_close(&table, &distribution, Tail::Upper, distance, tolerance);
                }
            }
        }
    }

    #[test]
    fn extreme_draws_give_the_outermost_quantiles() {
        for (distribution, _) in distributions() {
            let table = build_table(&distribution);
            for draw in [0, 1, DISTANCE_MIN - 1, DISTANCE_MIN] {
                assert_eq!(table.sample(draw), table.quantiles_ns[0], "{distribution:?}");
                assert_eq!(table.sample(!draw), table.quantiles_ns[EDGE_COUNT - 1], "{distribution:?}");
            }
        }
        let overflowing = build_table(&Distribution::Lognormal { median_ns: 1 << 40, p99_ns: u64::MAX });
        assert_eq!(overflowing.sample(u64::MAX), u64::MAX);
        assert!(overflowing.sample(u64::MAX / 2) < 1 << 41);
    }

    #[test]
    fn both_halves_meet_at_the_median() {
        let table = build_table(&Distribution::Lognormal { median_ns: 1 << 40, p99_ns: 1 << 43 });
        let (below, above) = (table.sample((1 << 63) - 1), table.sample(1 << 63));
        assert!(below.abs_diff(1 << 40) <= 1 && above.abs_diff(1 << 40) <= 1, "{below}, {above}");
    }

    #[test]
    fn greater_draws_never_give_lower_latencies() {
        let draws = draws_of_all_magnitudes(20_000);
        for (distribution, _) in distributions() {
            let table = build_table(&distribution);
            assert!(draws.windows(2).all(|pair| table.sample(pair[0]) <= table.sample(pair[1])), "{distribution:?}");
        }
    }

    /// Averages samples at evenly spaced draws, so that only the table's own error remains.
    #[test]
    fn means_are_accurate() {
        const POINTS: u64 = 1 << 18;
        for (distribution, tolerance) in [
            (Distribution::Uniform { low_ns: 1_000_000, high_ns: 10_000_000 }, 1e-6),
            (Distribution::Exponential { mean_ns: 5_000_000 }, 1e-4),
            (Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 10_000_000 }, 1e-4),
            (Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 40_000_000 }, 1e-4),
            (Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 165_000_000 }, 2e-4),
            (Distribution::Normal { mean_ns: 5_000_000, stddev_ns: 1_000_000 }, 1e-5),
            (Distribution::Normal { mean_ns: 5_000_000, stddev_ns: 10_000_000 }, 1e-5),
            (Distribution::Pareto { scale_ns: 235_000, shape: 10.0 }, 1e-5),
            (Distribution::Pareto { scale_ns: 3_000_000, shape: 3.35 }, 1e-4),
            (Distribution::Pareto { scale_ns: 1_050_000, shape: 1.51 }.truncated(None, Some(1_000_000_000)), 1e-4),
            (Distribution::Pareto { scale_ns: 1_050_000, shape: 1.0 }.truncated(Some(2_000_000), Some(40_000_000)), 1e-4),
            (Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 40_000_000 }.truncated(Some(MS), Some(9 * MS)), 1e-5),
            (Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 40_000_000 }.truncated(Some(50 * MS), None), 1e-5),
            (Distribution::Exponential { mean_ns: 5_000_000 }.truncated(Some(MS), Some(2 * MS)).shifted(MS), 1e-5),
            (Distribution::Normal { mean_ns: 5_000_000, stddev_ns: 1_000_000 }.truncated(Some(9 * MS), None), 1e-5),
        ] {
            let table = build_table(&distribution);
            let width = u64::MAX / POINTS + 1;
            let sum: u128 = (0..POINTS).map(|n| u128::from(table.sample(n * width + width / 2))).sum();
            let mean = sum as f64 / POINTS as f64;
            assert!(
                (mean / distribution.mean() - 1.0).abs() < tolerance,
                "{distribution:?}: {mean}, expected {}",
                distribution.mean()
            );
        }
    }

    proptest! {
        #[test]
        fn interpolation_stays_between_its_ends(a: u64, b: u64, position: u64) {
            let (low, high) = (a.min(b), a.max(b));
            let point = interpolate(low, high, position);
            prop_assert!(low <= point && point <= high);
            prop_assert!(interpolate(low, high, position.saturating_add(1)) >= point);
        }
    }
}
