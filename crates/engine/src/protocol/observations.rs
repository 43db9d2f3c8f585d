//! A protocol's own measurements: the values that handlers pass to [`crate::Context::observe`], summarised in bounded memory,
//! and the marks that they pass to [`crate::Context::reached`].

#![warn(missing_docs)]

use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, OpId};
use crate::base::meter::ProtocolQueues;
use crate::base::time::Time;
use crate::base::wire::Wire;
use crate::protocol::coverage::Coverage;
use crate::protocol::stalls::Stalls;
use crate::protocol::wait_causes::HoldNote;

/// A quantity that a protocol measures. Usually derived.
pub trait Metric: Copy {
    /// The name in reports, such as `job.wait`.
    fn name(self) -> &'static str;

    /// The largest valid value.
    fn limit(self) -> f64 {
        f64::MAX
    }
}

/// A number that [`crate::Context::observe`] accepts.
pub trait Observable {
    /// The value as a float. `true` is 1, so the mean of a flag is the share of the times that it was set.
    fn to_f64(self) -> f64;
}

macro_rules! observable_numbers {
    ($($number:ty),*) => {$(
        impl Observable for $number {
            fn to_f64(self) -> f64 {
                self as f64
            }
        }
    )*};
}

observable_numbers!(u8, u16, u32, u64, usize, i32, i64, f64);

impl Observable for bool {
    fn to_f64(self) -> f64 {
        u8::from(self).into()
    }
}

/// Values share a bucket if they agree in their exponent and in this many bits of their fraction.
const BUCKET_BITS: u32 = 8;

/// A summary of the values of one metric. Its memory depends on the range of the values, not on their number: it has at most 256
/// buckets for each power of two.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Summary {
    buckets: ChunkMap<u32, Bucket>,
    count: u64,
    sum: f64,
}

/// No value is NaN.
impl Eq for Summary {}

#[derive(Clone, Copy, PartialEq, Default, Debug)]
struct Bucket {
    count: u64,
    largest: f64,
}

impl Summary {
    pub(crate) fn record(&mut self, value: f64) {
        self.record_many(value, 1);
    }

    #[inline]
    pub(crate) fn record_many(&mut self, value: f64, count: u64) {
        debug_assert!(count > 0, "no bucket is empty");
        // Floats without a sign are ordered like their bits. `abs` removes the sign of -0.
        let index = value.abs().to_bits() >> (f64::MANTISSA_DIGITS - 1 - BUCKET_BITS);
        let bucket = self.buckets.entry(index as u32).or_default();
        *bucket = Bucket { count: bucket.count + count, largest: bucket.largest.max(value.abs()) };
        self.count += count;
        self.sum += value * count as f64;
    }

    /// The largest value and the number of values of each bucket, in ascending order.
    pub fn buckets(&self) -> impl Iterator<Item = (f64, u64)> {
        self.buckets.values().map(|bucket| (bucket.largest, bucket.count))
    }

    /// Adds the values of `other`.
    pub fn add(&mut self, other: &Summary) {
        for (index, added) in &other.buckets {
            let bucket = self.buckets.entry(*index).or_default();
            *bucket = Bucket { count: bucket.count + added.count, largest: bucket.largest.max(added.largest) };
        }
        self.count += other.count;
        self.sum += other.sum;
    }

    /// The number of values.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The sum of the values.
    pub fn sum(&self) -> f64 {
        self.sum
    }

    /// The mean; `None` without values.
    pub fn mean(&self) -> Option<f64> {
        (self.count > 0).then(|| self.sum / self.count as f64)
    }

    /// The quantile `permille` / 1000 by nearest rank; `None` without values. The result is an observed value, at most 0.4 % above
    /// the exact quantile. It is exact for whole numbers up to 512, and for the maximum.
    pub fn quantile(&self, permille: u32) -> Option<f64> {
        self.at_rank((u128::from(self.count) * u128::from(permille)).div_ceil(1_000))
    }

    pub(crate) fn at_rank(&self, rank: u128) -> Option<f64> {
        let mut seen = 0;
        let bucket = self.buckets.values().find(|bucket| {
            seen += u128::from(bucket.count);
            seen >= rank
        });
        bucket.map(|bucket| bucket.largest)
    }
}

/// The summaries of all metrics that the nodes of a run have observed.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Observations {
    by_name: Vec<(&'static str, Summary)>,
    /// The values of the current interval of a monitored run.
    in_interval: Vec<ObservedValues>,
    /// The start of each unfinished wait, by its metric and the hash of its key.
    open_waits: ChunkMap<(&'static str, u64), Time>,
    marks: Vec<(&'static str, u64)>,

    /// The waits that handlers passed to [`crate::Context::report_backlog`].
    pub stalls: Stalls,
    /// The times of [`crate::Context::note_declined_update`].
    pub declined_updates: Vec<Time>,
    /// Those of the running handler, until it publishes its digest.
    pub(crate) sightings: Vec<crate::protocol::observations::Sighting>,
    /// Those that the running handler has reported, until its next fact.
    pub(crate) voters: Option<crate::config::leader_quorum::Voters>,
    pub(crate) counters: crate::protocol::counters::Counters,
    pub(crate) coverage: Option<Box<Coverage>>,
    pub(crate) queues: Option<Box<ProtocolQueues>>,
    /// The notes of the running handler; `None` unless the run keeps a wait graph.
    pub(crate) holds: Option<Vec<HoldNote>>,
    /// The results of [`crate::actions::costs::judge_wait`] that the auditor has yet to take.
    pub(crate) judged_waits: Vec<(NodeId, Result<(), String>)>,
}

impl Observations {
    /// Each mark that the run reached or its protocol declares, and how often the nodes reached it.
    pub fn marks(&self) -> &[(&'static str, u64)] {
        &self.marks
    }

    /// Hashes of the kinds of situations that occurred, each with the time of its first occurrence. Empty without
    /// [`crate::setup::Settings::records_features`].
    pub fn features(&self) -> &[(u64, Time)] {
        self.coverage.as_ref().map_or(&[], |coverage| &coverage.features)
    }

    #[cold]
    pub(crate) fn reach(&mut self, now: Time, node: NodeId, mark: &'static str) {
        let count = self.count_of(mark);
        *count += 1;
        let magnitude = count.ilog2();
        if let Some(coverage) = &mut self.coverage {
            let event = mark.wire_digest();
            coverage.add_event(now, node, event);
            coverage.add_feature(now, event.wrapping_add(magnitude.into()));
        }
    }

    /// Lists these marks in [`Observations::marks`], even if the run did not reach them.
    pub fn declare_marks(&mut self, marks: &[&'static str]) {
        marks.iter().for_each(|mark| _ = self.count_of(mark));
    }

    pub(crate) fn count_of(&mut self, mark: &'static str) -> &mut u64 {
        let index = self.marks.iter().position(|(other, _)| *other == mark).unwrap_or_else(|| {
            self.marks.push((mark, 0));
            self.marks.len() - 1
        });
        &mut self.marks[index].1
    }

    /// The summary of a metric; `None` if no node observed it.
    pub fn get(&self, name: &str) -> Option<&Summary> {
        self.by_name.iter().find(|(other, _)| *other == name).map(|(_, summary)| summary)
    }

    /// When each wait of a metric began that no node has finished or cancelled.
    pub fn unfinished_waits(&self, name: &'static str) -> impl Iterator<Item = Time> {
        self.open_waits.range((name, 0)..=(name, u64::MAX)).map(|(_, start)| *start)
    }

    pub(crate) fn start_wait(&mut self, name: &'static str, key: u64, now: Time) {
        self.open_waits.entry((name, key)).or_insert(now);
    }

    /// Returns its start, if it is unfinished.
    pub(crate) fn remove_wait(&mut self, name: &'static str, key: u64) -> Option<Time> {
        self.open_waits.remove(&(name, key))
    }

    pub(crate) fn record(&mut self, name: &'static str, value: f64) {
        let index = self.by_name.iter().position(|(other, _)| *other == name).unwrap_or_else(|| {
            self.by_name.push((name, Summary::default()));
            self.by_name.len() - 1
        });
        self.by_name[index].1.record(value);
    }

    #[cold]
    pub(crate) fn record_in_interval(&mut self, name: &'static str, role: &str, value: f64) {
        let index = self.in_interval.iter().position(|values| values.name == name && values.role == role).unwrap_or_else(|| {
            self.in_interval.push(ObservedValues { name, role: role.to_string(), summary: Summary::default() });
            self.in_interval.len() - 1
        });
        self.in_interval[index].summary.record(value);
    }

    pub(crate) fn take_interval(&mut self) -> Vec<ObservedValues> {
        std::mem::take(&mut self.in_interval)
    }
}

/// An adapter has seen the update of an operation in a node's state, perhaps in the place of another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sighting {
    pub(crate) node: NodeId,
    pub(crate) operation: OpId,
    pub(crate) replaces: Option<OpId>,
}

/// The values of one metric that the nodes of one role observed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ObservedValues {
    /// The name of the metric.
    pub name: &'static str,
    /// Empty for nodes without a role.
    pub role: String,
    /// Durations are in ns.
    pub summary: Summary,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::random::StreamKey;

    fn summary_of(values: &[f64]) -> Summary {
        let mut summary = Summary::default();
        values.iter().for_each(|value| summary.record(*value));
        summary
    }

    #[test]
    fn quantiles_are_close_to_those_of_the_sorted_values() {
        let key = StreamKey::new(1, 2);
        let mut values: Vec<f64> = (0..100_000).map(|index| (key.draw(0, index) >> (24 + index % 16)) as f64 / 7.0).collect();
        let summary = summary_of(&values);
        values.sort_by(f64::total_cmp);
        for permille in 1..=1_000 {
            let (exact, found) = (values[permille as usize * 100 - 1], summary.quantile(permille).unwrap());
            assert!(exact <= found && found <= exact * 1.004, "at {permille} thousandths: {found} instead of {exact}");
        }
        assert_eq!(summary.quantile(1_000), values.last().copied());
        assert!(summary.buckets.len() <= 40 << BUCKET_BITS, "{} buckets", summary.buckets.len());
    }

    #[test]
    fn small_whole_numbers_are_exact() {
        let summary = summary_of(&(0..500).map(f64::from).collect::<Vec<_>>());
        assert!((1..=500).all(|rank| summary.quantile(2 * rank) == Some(f64::from(rank - 1))));
        assert_eq!((summary.count(), summary.mean()), (500, Some(249.5)));
        assert_eq!((summary_of(&[]).quantile(500), summary_of(&[-0.0, 1.0]).quantile(500)), (None, Some(0.0)));
    }
}
