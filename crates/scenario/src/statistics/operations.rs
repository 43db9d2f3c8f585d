//! Pools the operation latencies of many runs and computes quantiles with confidence intervals. Operations of the same run are
//! correlated, so the intervals treat each run, rather than each operation, as one observation.
//!
//! A quantile `over = operations` treats each run's share of operations below a latency as one value. If these are skewed, it
//! uses Hoeffding's interval for the range from 0 to 1. If every run has at least five operations below that latency and five
//! above it, the observed range of the shares is used instead.

use super::bisection::bisect_integers;
use super::{Interval, LatencyScope, Moments, Quantile, Support};
use crate::metrics::{Range, Unanswered, Value};
use quorate_engine::collections::ChunkMap;
use quorate_engine::time::{Nanos, seconds};
use std::borrow::Cow;
use std::cell::Cell;

/// Latencies that agree in this many leading bits share a bucket.
const BUCKET_BITS: u32 = 11;
/// Up to this many runs, an interval buffers one number per run, which saves every second pass over their histograms.
const BUFFERED_RUNS_MAX: u64 = 1 << 16;

/// If every run has this many operations on both sides of a latency, the runs' shares are no rare events, and any skew among them is
/// bounded by their observed range.
const SPLIT_OPERATIONS_MIN: u64 = 5;

/// The latencies of one run's operations, as a histogram with a relative bucket width below 0.1 %.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Latencies {
    /// The nonempty buckets, in ascending order.
    buckets: Vec<Bucket>,
    /// The part that lies in the measurement window; `None` if that is all.
    window: Option<Box<Latencies>>,
    /// `None` if running replicas have answered all operations.
    unserved: Option<Box<Unserved>>,
}

/// The operations that no running replica has answered.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Unserved {
    /// The refusals by nodes that were down. The latencies of the answers include these.
    pub refused_while_down: Latencies,
    /// The operations on which their clients gave up.
    pub abandoned_count: u64,
    /// How long each open operation had waited at the end of the run.
    pub in_flight: Latencies,
}

/// A step of the cumulative distribution of latencies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BoundMet {
    pub bound: Nanos,
    pub met_count: u64,
    pub count: u64,
}

/// Stands for the latency of an operation without an answer.
const NEVER: Nanos = Nanos::MAX;

fn to_seconds(latency: Nanos) -> f64 {
    if latency == NEVER { f64::INFINITY } else { seconds(latency) }
}

/// Which latencies the operations without an answer have in a histogram.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// Those that have ended without an answer are left out, and those in flight end now.
    OfAnswers,
    /// Those that have ended without an answer are endless, and those in flight end now.
    Low,
    /// All are endless.
    High,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Bucket {
    /// The largest latency recorded in the bucket. This makes quantiles exact if the latencies in a bucket are all equal, as on
    /// links with a fixed latency.
    max: Nanos,
    /// Number of operations in this bucket and all lower ones.
    cumulative_count: u64,
}

/// Returns the inclusive upper limit of the bucket that contains `latency`.
fn bucket_end(latency: Nanos) -> Nanos {
    let ignored_bits = (u64::BITS - latency.leading_zeros()).saturating_sub(BUCKET_BITS);
    latency | ((1 << ignored_bits) - 1)
}

impl Latencies {
    pub fn of(latencies: impl IntoIterator<Item = Nanos>) -> Latencies {
        let mut all: Vec<Nanos> = latencies.into_iter().collect();
        all.sort_unstable();
        let buckets = all.chunk_by(|one, other| bucket_end(*one) == bucket_end(*other));
        Latencies::from_counts(buckets.map(|bucket| (bucket[bucket.len() - 1], bucket.len() as u64)))
    }

    /// Those of the operations in a scope.
    pub fn select(run: Cow<'_, Latencies>, scope: LatencyScope) -> Cow<'_, Latencies> {
        match (scope, run) {
            (LatencyScope::Window, Cow::Borrowed(Latencies { window: Some(window), .. })) => Cow::Borrowed(&**window),
            (LatencyScope::Window, Cow::Owned(Latencies { window: Some(window), .. })) => Cow::Owned(*window),
            (_, run) => run,
        }
    }

    pub fn count(&self) -> u64 {
        self.buckets.last().map_or(0, |bucket| bucket.cumulative_count)
    }

    /// Returns the nearest-rank quantile in seconds, at most 0.1 % above the exact value. Returns `None` if there are no
    /// operations.
    pub fn quantile(&self, quantile: Quantile) -> Option<f64> {
        self.bucket_index(quantile).map(|bucket_index| to_seconds(self.buckets[bucket_index].max))
    }

    /// The longest latency, in seconds.
    pub fn longest(&self) -> Option<f64> {
        self.buckets.last().map(|bucket| seconds(bucket.max))
    }

    #[must_use]
    pub fn with_unserved(self, unserved: Unserved) -> Latencies {
        Latencies { unserved: (unserved != Unserved::default()).then(|| Box::new(unserved)), ..self }
    }

    /// Whether running replicas have answered all operations.
    pub fn is_exact(&self) -> bool {
        self.unserved.is_none()
    }

    pub fn unserved(&self) -> Option<&Unserved> {
        self.unserved.as_deref()
    }

    /// The latencies of all operations, at one end of their ranges.
    pub fn at(run: Cow<'_, Latencies>, end: End) -> Cow<'_, Latencies> {
        let Some(unserved) = run.unserved() else { return run };
        let ended = run.ended(end != End::OfAnswers);
        let open = match end {
            End::High => {
                Latencies::from_counts([(NEVER, unserved.in_flight.count())].into_iter().filter(|(_, count)| *count > 0))
            }
            End::OfAnswers | End::Low => unserved.in_flight.clone(),
        };
        Cow::Owned(MergedLatencies::of([&ended, &open].into_iter().map(Cow::Borrowed)).all)
    }

    /// The answers of running replicas, and if it `counts_unanswered`, the other operations that have ended as infinitely slow.
    fn ended(&self, counts_unanswered: bool) -> Latencies {
        let refused = self.unserved().into_iter().flat_map(|unserved| unserved.refused_while_down.counts());
        let refused = ChunkMap::from_iter(refused.map(|(max, count)| (bucket_end(max), count)));
        let answered = self.counts().map(|(max, count)| (max, count - refused.get(&bucket_end(max)).unwrap_or(&0)));
        let unanswered = counts_unanswered.then(|| (NEVER, self.unanswered().count));
        Latencies::from_counts(answered.chain(unanswered).filter(|(_, count)| *count > 0))
    }

    pub fn unanswered(&self) -> Unanswered {
        let Some(unserved) = self.unserved() else { return Unanswered { count: 0, total: self.count() } };
        let total = self.count() + unserved.abandoned_count + unserved.in_flight.count();
        Unanswered { count: unserved.refused_while_down.count() + unserved.abandoned_count, total }
    }

    /// The value of a quantile in one run. `None` without operations.
    pub fn value(&self, quantile: Quantile) -> Option<Value> {
        if self.unserved.is_none() {
            return self.quantile(quantile).map(Value::point);
        }
        let [low, high] = [End::Low, End::High].map(|end| Latencies::at(Cow::Borrowed(self), end).quantile(quantile));
        let listed = self.ended(false).quantile(quantile).or(Some(f64::INFINITY));
        Some(Value { listed, exceeds: None, range: Range { low: low?, high: high? }, unanswered: self.unanswered() })
    }

    /// The operations of all runs together, without their windows.
    pub fn pool(runs: &[Latencies]) -> Latencies {
        let merge =
            |part: fn(&Latencies) -> Option<&Latencies>| MergedLatencies::of(runs.iter().filter_map(part).map(Cow::Borrowed)).all;
        merge(|run| Some(run)).with_unserved(Unserved {
            refused_while_down: merge(|run| Some(&run.unserved()?.refused_while_down)),
            abandoned_count: runs.iter().filter_map(Latencies::unserved).map(|unserved| unserved.abandoned_count).sum(),
            in_flight: merge(|run| Some(&run.unserved()?.in_flight)),
        })
    }

    /// For each latency of an answer, in ascending order: the operations that meet it as a bound, and those that have ended or outwaited it.
    pub fn bounds_met(&self) -> Vec<BoundMet> {
        let ended = self.ended(true);
        let in_flight = self.unserved().map(|unserved| &unserved.in_flight);
        let bound_met = |&Bucket { max, cumulative_count }: &Bucket| {
            let overdue_count = in_flight.map_or(0, |waits| waits.count() - waits.count_up_to(max));
            BoundMet { bound: max, met_count: cumulative_count, count: ended.count() + overdue_count }
        };
        ended.buckets.iter().filter(|bucket| bucket.max != NEVER).map(bound_met).collect()
    }

    fn bucket_index(&self, quantile: Quantile) -> Option<usize> {
        let rank = quantile.rank(self.count());
        (rank > 0).then(|| self.buckets.partition_point(|bucket| bucket.cumulative_count < rank))
    }

    /// Counts the operations in all buckets whose latencies are at most `end`.
    fn count_up_to(&self, end: Nanos) -> u64 {
        let buckets = self.buckets.partition_point(|bucket| bucket.max <= end);
        buckets.checked_sub(1).map_or(0, |last| self.buckets[last].cumulative_count)
    }

    /// Builds the histogram from each bucket's `(largest latency, number of operations)`, in ascending order.
    pub fn from_counts(buckets: impl Iterator<Item = (Nanos, u64)>) -> Latencies {
        let mut cumulative_count = 0;
        let buckets = buckets.map(|(max, count)| {
            cumulative_count += count;
            Bucket { max, cumulative_count }
        });
        Latencies { buckets: buckets.collect(), ..Latencies::default() }
    }

    /// Adds the latencies of the measurement window.
    pub fn with_window(self, window: Latencies) -> Latencies {
        Latencies { window: (window != self).then(|| Box::new(window)), ..self }
    }

    /// The latencies of the measurement window, if they are not all.
    pub fn narrower_window(&self) -> Option<&Latencies> {
        self.window.as_deref()
    }

    /// The inverse of [`Latencies::from_counts`].
    pub fn counts(&self) -> impl ExactSizeIterator<Item = (Nanos, u64)> {
        let mut previous_cumulative = 0;
        self.buckets.iter().map(move |Bucket { max, cumulative_count }| {
            (*max, cumulative_count - std::mem::replace(&mut previous_cumulative, *cumulative_count))
        })
    }

    pub fn heap_bytes(&self) -> usize {
        self.buckets.capacity() * size_of::<Bucket>()
            + self.window.as_ref().map_or(0, |window| size_of::<Latencies>() + window.heap_bytes())
            + self
                .unserved()
                .map_or(0, |it| size_of::<Unserved>() + it.refused_while_down.heap_bytes() + it.in_flight.heap_bytes())
    }

    /// Returns the cumulative histogram as `(latency in seconds, number of operations that took no longer)`.
    pub fn cumulative_counts(&self) -> Vec<(f64, u64)> {
        self.buckets.iter().map(|bucket| (to_seconds(bucket.max), bucket.cumulative_count)).collect()
    }
}

/// The latencies of several runs, both per run and merged.
#[derive(Clone, Debug)]
pub struct PooledLatencies<'r> {
    runs: Vec<&'r Latencies>,
    merged: MergedLatencies,
}

impl<'r> PooledLatencies<'r> {
    /// Pools the latencies of several runs. The order of the runs does not matter.
    pub fn of(runs: impl IntoIterator<Item = &'r Latencies>) -> PooledLatencies<'r> {
        let runs: Vec<&Latencies> = runs.into_iter().collect();
        let merged = MergedLatencies::of(runs.iter().copied().map(Cow::Borrowed));
        PooledLatencies { runs, merged }
    }

    /// Returns the merged histogram of all runs.
    pub fn all(&self) -> &Latencies {
        &self.merged.all
    }

    /// The confidence interval of a quantile, in seconds. An end is infinite if there are too few runs to bound it.
    pub fn interval(&self, quantile: Quantile, level: f64) -> Interval {
        self.merged.interval(self.runs.iter().copied().map(Cow::Borrowed), quantile, level)
    }
}

/// The merged latencies of several runs. The size does not depend on the number of runs, which the caller keeps.
#[derive(Clone, Debug)]
pub struct MergedLatencies {
    pub all: Latencies,
    run_count: u64,
    /// The largest number of operations in one run.
    largest_run_size: u64,
}

impl MergedLatencies {
    pub fn of<'r>(runs: impl Iterator<Item = Cow<'r, Latencies>>) -> MergedLatencies {
        // Maps the upper limit of each bucket to (largest latency, number of operations).
        let mut counts: ChunkMap<Nanos, (Nanos, u64)> = ChunkMap::new();
        let (mut run_count, mut largest_run_size) = (0, 0);
        for run in runs {
            run_count += 1;
            largest_run_size = largest_run_size.max(run.count());
            for (max, count) in run.counts() {
                let (merged_max, merged_count) = counts.entry(bucket_end(max)).or_default();
                (*merged_max, *merged_count) = ((*merged_max).max(max), *merged_count + count);
            }
        }
        MergedLatencies { all: Latencies::from_counts(counts.into_values()), run_count, largest_run_size }
    }

    /// The confidence interval of a quantile, in seconds. For each candidate latency, every run contributes the fraction of its
    /// operations that took no longer, and a confidence interval of the mean fraction decides whether the candidate is plausible.
    /// `runs` must be the runs that were merged. Each candidate takes one or two passes over them.
    pub fn interval<'r>(
        &self,
        runs: impl Iterator<Item = Cow<'r, Latencies>> + Clone,
        quantile: Quantile,
        level: f64,
    ) -> Interval {
        let Some(bucket_index) = self.all.bucket_index(quantile) else { return Interval::UNBOUNDED };
        let (probability, buckets) = (quantile.to_f64(), &self.all.buckets);
        let largest_run_size = self.largest_run_size as f64;
        // Computes the confidence interval of the fraction of operations that fall into `buckets`. Each run is one observation,
        // weighted by its number of operations and shifted so that the mean equals `probability` exactly when the pooled fraction
        // does.
        let share_up_to = |buckets: &[Bucket]| -> Interval {
            let end = buckets.last().map(|bucket| bucket_end(bucket.max));
            let count_up_to = |run: &Latencies| end.map_or(0, |end| run.count_up_to(end));
            let splits_every_run = Cell::new(true);
            let weighted_share = |run: &Latencies| {
                let count = count_up_to(run);
                splits_every_run.set(splits_every_run.get() && count.min(run.count() - count) >= SPLIT_OPERATIONS_MIN);
                probability + (count as f64 - probability * run.count() as f64) / largest_run_size
            };
            let shares = runs.clone().map(|run| weighted_share(&run).clamp(0.0, 1.0));
            let (_, moments) = match self.run_count <= BUFFERED_RUNS_MAX {
                true => Moments::in_passes(Vec::from_iter(shares).iter().copied()),
                false => Moments::in_passes(shares),
            };
            match splits_every_run.get() {
                true => moments.interval_within_range(level),
                false => moments.conservative_interval(Support::Share, level),
            }
        };
        // Search outwards from the point estimate for the first bucket on each side that the runs rule out.
        let steps_up = exponential_search(buckets.len() - bucket_index, |step| {
            share_up_to(&buckets[..=bucket_index + step]).low >= probability
        });
        let steps_down =
            exponential_search(bucket_index + 1, |step| share_up_to(&buckets[..bucket_index - step]).high < probability);
        Interval {
            low: steps_down.map_or(f64::NEG_INFINITY, |step| to_seconds(buckets[bucket_index - step].max)),
            high: steps_up.map_or(f64::INFINITY, |step| to_seconds(buckets[bucket_index + step].max)),
        }
    }
}

/// Returns the first step in `0..steps` at which the monotonic predicate `holds` is true. Uses exponential search (steps 0, 1, 3,
/// 7, …) followed by bisection.
fn exponential_search(steps: usize, holds: impl Fn(usize) -> bool) -> Option<usize> {
    let mut step = 0;
    let mut last_failed = None;
    while !holds(step) {
        if step + 1 >= steps {
            return None;
        }
        (last_failed, step) = (Some(step), (2 * step + 1).min(steps - 1));
    }
    Some(last_failed.map_or(step, |failed| bisect_integers(step as u64, failed as u64, |step| holds(step as usize)).0 as usize))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::effort;
    use quorate_engine::random::mix;

    const P99: Quantile = Quantile::P99;

    #[test]
    fn pooled_quantiles_match_those_of_the_sorted_list() {
        for (runs, operations) in [(1, 1), (3, 7), (20, 500)] {
            let latency = |run: u64, index: u64| mix(run, index) >> (index % 40 + 10);
            let latencies = |run| (0..operations * (1 + run % 3)).map(|index| latency(run, index)).collect();
            let lists: Vec<Vec<Nanos>> = (0..runs).map(latencies).collect();
            let mut all: Vec<Nanos> = lists.iter().flatten().copied().collect();
            all.sort_unstable();
            let latencies: Vec<Latencies> = lists.into_iter().map(Latencies::of).collect();
            let pooled = PooledLatencies::of(&latencies);
            let backwards = PooledLatencies::of(latencies.iter().rev());
            assert_eq!((pooled.all().count(), pooled.all()), (all.len() as u64, backwards.all()));
            for quantile in [Quantile::P50, Quantile::P90, P99] {
                let exact = seconds(all[quantile.rank(all.len() as u64) as usize - 1]);
                let found = pooled.all().quantile(quantile).unwrap();
                assert!(found >= exact && found <= exact * 1.001, "{quantile}: {found}, {exact}");
                assert_eq!(pooled.interval(quantile, 0.95), backwards.interval(quantile, 0.95));
            }
            assert_eq!(pooled.all().longest(), all.last().copied().map(seconds));
        }
        assert_eq!(PooledLatencies::of([]).all().quantile(P99), None);
        assert_eq!(PooledLatencies::of([&Latencies::default()]).interval(P99, 0.95), Interval::UNBOUNDED);
    }

    #[test]
    fn pooled_quantiles_weigh_operations_and_not_runs() {
        // One run in ten is slow, so a tenth of all operations takes 1 s.
        let runs: Vec<Latencies> =
            (0..100).map(|run| Latencies::of(vec![if run % 10 == 0 { 1_000_000_000 } else { 5_000_000 }; 50])).collect();
        let pooled = PooledLatencies::of(&runs);
        assert_eq!(pooled.all().quantile(P99), Some(1.0));
        assert_eq!(pooled.all().quantile(Quantile::of_percent_digits("89").unwrap()), Some(0.005));
    }

    #[test]
    fn a_few_long_runs_give_intervals_of_steady_width() {
        let exponential =
            |run: u64, index: u64| (-libm::log(((mix(run, index) >> 11) + 1) as f64 / (1u64 << 53) as f64) * 1e9) as Nanos;
        let mut covered = 0;
        for batch in 0..effort(20, 1_000) {
            let runs: Vec<Latencies> =
                (0..5).map(|run| Latencies::of((0..2_000).map(|index| exponential(5 * batch + run, index)))).collect();
            let Interval { low, high } = PooledLatencies::of(&runs).interval(Quantile::P90, 0.95);
            assert!(high - low < 0.5, "batch {batch}: {low} to {high}");
            covered += u32::from((low..=high).contains(&libm::log(10.0)));
        }
        assert!(covered >= effort(18, 900), "{covered}");
    }

    #[test]
    fn operations_of_one_run_count_as_one_observation() {
        let run = |latency: Nanos| Latencies::of(vec![latency; 10_000]);
        // There are 200,000 equal latencies but only 20 independent runs, so one run in ten could still behave differently.
        let equal = vec![run(5_000_000); 20];
        assert_eq!(PooledLatencies::of(&equal).interval(P99, 0.95), Interval { low: 0.005, high: f64::INFINITY });
        assert_eq!(PooledLatencies::of(&equal).interval(Quantile::P50, 0.95), Interval { low: 0.005, high: 0.005 });
        let many = vec![run(5_000_000); 368];
        assert_eq!(PooledLatencies::of(&many).interval(P99, 0.95), Interval { low: 0.005, high: 0.005 });
        let halves: Vec<Latencies> = (0..20).map(|index| run(if index % 2 == 0 { 1_000_000 } else { 2_000_000 })).collect();
        assert_eq!(PooledLatencies::of(&halves).interval(Quantile::P50, 0.95), Interval { low: 0.001, high: 0.002 });
    }
}
