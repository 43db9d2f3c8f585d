//! Accumulates one metric (a column) over the runs of one point of a sweep's parameter grid, without keeping all values in
//! memory. The first pass over the rows computes the moments; later passes, if needed, find the exact quantiles.

use super::summary::{LEVEL, MetricSummary};
use super::{Cell, Cells, Column, Dictionary};
use quorate_engine::collections::ChunkMap;
use quorate_scenario::statistics::select::{RankSelection, from_sort_key, sort_key};
use quorate_scenario::statistics::{Interval, MeanMethod, Moments, Quantile, Support, is_binary, quantile_ranks};
use std::iter::repeat_n;

/// The rank of a quantile and of the ends of its confidence interval. An end is `None` if it is unbounded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ranks {
    estimate: u64,
    low: Option<u64>,
    high: Option<u64>,
}

/// The running totals of a column. `min`, `max` and the keys of `histogram` are encoded with [`sort_key`].
#[derive(Clone, Debug)]
pub(super) struct ColumnTotals {
    pub(super) count: u64,
    sum: f64,
    /// The sum of the squared deviations from the mean.
    sum_of_squares: f64,
    /// The sum of the cubed deviations from the mean.
    sum_of_cubes: f64,
    /// Whether every value is 0 or 1.
    is_binary: bool,
    support: Support,
    min: u64,
    max: u64,
    /// Number of occurrences of each value, or `None` once there are too many distinct values. Most metrics are small counts
    /// and stay below the limit, so their quantiles need only one pass.
    histogram: Option<Histogram>,
    /// Every value of the column, if the point has few enough runs to keep them in memory.
    buffered: Vec<f64>,
    /// The search for the quantiles, which starts after the first pass.
    selection: Option<RankSelection>,
}

#[derive(Clone, Default, Debug)]
struct Histogram {
    dictionary: Dictionary,
    /// The number of occurrences of each key of `dictionary`.
    counts: Vec<u64>,
}

impl Histogram {
    /// Returns false if the key is new and the histogram is full.
    #[inline]
    fn add(&mut self, key: u64, count: u64) -> bool {
        let Some(index) = self.dictionary.intern(key) else { return false };
        match self.counts.get_mut(usize::from(index)) {
            Some(total) => *total += count,
            None => self.counts.push(count),
        }
        true
    }

    fn sorted(&self) -> ChunkMap<u64, u64> {
        self.dictionary.keys().iter().copied().zip(self.counts.iter().copied()).collect()
    }
}

impl Ranks {
    pub(super) fn of(quantile: Quantile, count: u64) -> Ranks {
        let (low, high) = quantile_ranks(count, quantile, LEVEL);
        Ranks { estimate: quantile.rank(count), low, high }
    }
}

impl ColumnTotals {
    pub(super) fn new(column: &Column) -> ColumnTotals {
        ColumnTotals {
            count: 0,
            sum: 0.0,
            sum_of_squares: 0.0,
            sum_of_cubes: 0.0,
            is_binary: true,
            support: Support::of(column.unit, column.meaning.is_signed),
            min: u64::MAX,
            max: 0,
            histogram: Some(Histogram::default()),
            buffered: Vec::new(),
            selection: None,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Adds a block of rows during the first pass.
    pub(super) fn add_block(&mut self, column: &Cells, should_buffer: bool) {
        match column {
            Cells::Constant { cell, len } => {
                if let Some(value) = cell.value() {
                    self.add_constant(value, *len, should_buffer);
                }
            }
            Cells::Varying(cells) => self.add_varying(cells, should_buffer),
        }
    }

    fn add_constant(&mut self, value: f64, count: usize, should_buffer: bool) {
        self.merge_moments(count as f64, value, 0.0, 0.0);
        self.record_occurrences([value].into_iter(), count as u64);
        // A product would round differently from the sum in row order. Zeros, the most common constant, need no additions.
        if value != 0.0 {
            self.sum = repeat_n(value, count).fold(self.sum, |sum, value| sum + value);
        }
        if should_buffer {
            self.buffered.extend(repeat_n(value, count));
        }
    }

    fn add_varying(&mut self, cells: &[Cell], should_buffer: bool) {
        let present_values = || cells.iter().filter_map(|cell| cell.value());
        // Summing in row order gives exactly the same mean as other reports of these runs.
        let (count, block_sum, sum) = present_values()
            .fold((0_u64, -0.0, self.sum), |(count, block_sum, sum), value| (count + 1, block_sum + value, sum + value));
        let mean = block_sum / count as f64;
        let (squares, cubes) = present_values().map(|value| value - mean).fold((-0.0, -0.0), |(squares, cubes), deviation| {
            (squares + deviation * deviation, cubes + deviation * deviation * deviation)
        });
        self.merge_moments(count as f64, mean, squares, cubes);
        self.sum = sum;
        self.record_occurrences(present_values(), 1);
        if should_buffer {
            self.buffered.extend(present_values());
        }
    }

    /// Records `count` occurrences of each value. Discards the histogram once it has too many distinct values.
    fn record_occurrences(&mut self, values: impl Iterator<Item = f64> + Clone, count: u64) {
        if let Some(mut histogram) = self.histogram.take() {
            let known_count = histogram.counts.len();
            if values.clone().all(|value| histogram.add(sort_key(value), count)) {
                histogram.dictionary.keys()[known_count..].iter().for_each(|key| self.update_range(*key));
                self.histogram = Some(histogram);
                return;
            }
        }
        values.for_each(|value| self.update_range(sort_key(value)));
    }

    fn update_range(&mut self, key: u64) {
        (self.min, self.max) = (self.min.min(key), self.max.max(key));
        self.is_binary = self.is_binary && is_binary(from_sort_key(key));
    }

    /// Merges the sums of squares and cubes of another sample (Chan, Golub and LeVeque 1983, pairwise update; for cubes Pébay
    /// 2008).
    fn merge_moments(&mut self, count: f64, mean: f64, sum_of_squares: f64, sum_of_cubes: f64) {
        let previous_count = self.count as f64;
        if self.count > 0 {
            let (delta, total_count) = (mean - self.sum / previous_count, previous_count + count);
            self.sum_of_cubes +=
                delta * delta * delta * (previous_count * count * (previous_count - count) / (total_count * total_count));
            self.sum_of_cubes += 3.0 * delta * (previous_count * sum_of_squares - count * self.sum_of_squares) / total_count;
            self.sum_of_squares += delta * delta * (previous_count * count / total_count);
        }
        self.sum_of_squares += sum_of_squares;
        self.sum_of_cubes += sum_of_cubes;
        self.count += count as u64;
    }

    /// Starts the search for the quantiles. If the histogram or the values are in memory, the search completes immediately.
    pub(super) fn finish_first_pass(&mut self, ranks: &[Ranks; 3], should_buffer: bool) {
        let wanted_ranks = ranks.iter().flat_map(|ranks| [Some(ranks.estimate), ranks.low, ranks.high]).flatten();
        self.selection = Some(match self.histogram.take() {
            Some(histogram) => RankSelection::from_counts(&histogram.sorted(), wanted_ranks),
            None => {
                let mut selection = RankSelection::new(self.min, self.max, self.count, wanted_ranks);
                while should_buffer && selection.needs_pass() {
                    self.buffered.iter().for_each(|value| selection.add(*value));
                    selection.end_pass();
                }
                selection
            }
        });
        self.buffered = Vec::new();
    }

    /// Adds a block of rows during a later pass.
    pub(super) fn add_in_later_pass(&mut self, column: &Cells) {
        let Some(selection) = &mut self.selection else { return };
        let add = |cell: Cell| cell.value().into_iter().for_each(|value| selection.add(value));
        match column {
            Cells::Constant { cell, len } => repeat_n(*cell, *len).for_each(add),
            Cells::Varying(cells) => cells.iter().copied().for_each(add),
        }
    }

    pub(super) fn end_pass(&mut self) {
        self.selection.iter_mut().for_each(RankSelection::end_pass);
    }

    pub(super) fn needs_pass(&self) -> bool {
        self.selection.as_ref().is_some_and(RankSelection::needs_pass)
    }

    /// Returns the mean, which is exact if all values are equal.
    fn mean(&self) -> f64 {
        if self.varies() { self.sum / self.count as f64 } else { from_sort_key(self.min) }
    }

    fn varies(&self) -> bool {
        self.min < self.max
    }

    /// Returns the statistics of the metric. Call this only after the last pass.
    pub(super) fn summarise(&self, ranks: &[Ranks; 3]) -> MetricSummary {
        let count = self.count as f64;
        let variance = if self.varies() { self.sum_of_squares / (count - 1.0) } else { 0.0 };
        let has_several_values = self.count > 1;
        let moments = Moments {
            count: self.count,
            mean: self.mean(),
            sum_of_squares: self.sum_of_squares,
            sum_of_cubes: self.sum_of_cubes,
            min: from_sort_key(self.min),
            max: from_sort_key(self.max),
            is_binary: self.is_binary,
        };
        let selection = self.selection.as_ref().expect("the first pass must be finished before summarising");
        let quantile = |ranks: &Ranks| {
            let end = |rank: Option<u64>, unbounded: f64| rank.map_or(unbounded, |rank| selection.value_at(rank));
            (
                selection.value_at(ranks.estimate),
                Interval { low: end(ranks.low, f64::NEG_INFINITY), high: end(ranks.high, f64::INFINITY) },
            )
        };
        MetricSummary {
            values: self.count,
            mean: self.mean(),
            interval: moments.interval(self.support, LEVEL),
            method: mean_method(moments, self.support),
            stddev: (has_several_values && variance.is_finite()).then(|| libm::sqrt(variance)),
            min: from_sort_key(self.min),
            max: from_sort_key(self.max),
            quantiles: [quantile(&ranks[0]), quantile(&ranks[1]), quantile(&ranks[2])],
        }
    }
}

/// In a sweep, the skew of the two extreme runs decides whether Student's t is marked as rough.
fn mean_method(moments: Moments, support: Support) -> Option<MeanMethod> {
    let cubes = [moments.min, moments.max].map(|end| end - moments.mean).map(|deviation| deviation * deviation * deviation);
    let is_rough = Moments { sum_of_cubes: cubes.iter().sum(), ..moments }.rough_below().is_some();
    moments.method(support).map(|method| match method {
        MeanMethod::Student | MeanMethod::RoughStudent if is_rough => MeanMethod::RoughStudent,
        MeanMethod::RoughStudent => MeanMethod::Student,
        other => other,
    })
}
