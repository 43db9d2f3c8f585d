//! Measures how stale reads were, and checks their staleness against a bound: in time, as Δ-atomicity (Golab, Li and Shah,
//! "Analyzing consistency properties for fun and profit", PODC 2011), and in versions, as k-atomicity (Aiyer, Alvisi and Bazzi,
//! DISC 2005). Applies to registers in which no value is written twice to the same key. The accesses of transactions count
//! separately.
//!
//! The result is a **lower bound**, because it counts only what the clients' observations prove. A write is *known* from the
//! earliest response that acknowledged it or returned its value. A write to the same key that was invoked after that time is
//! *newer*, and every write is newer than the initial value. A read is stale if a write newer than the one it read from was known
//! when the read began. Its staleness has two measures: the time since the first newer write became known, and the number of
//! newer writes. Concurrent writes never count as newer than one another, even if reads or compare-and-sets reveal their order,
//! so a read may have been staler than reported. Versions are assumed to follow the real-time order of the writes.

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{History, Model, Value};
use crate::traces::{AccessTrace, Source};
use crate::verdict::Judgement;
use crate::wording::pluralize;
use quorate_collections::{ChunkMap, CompactSort};

pub const MODELS: &[Model] = &[Model::Register, Model::CasRegister, Model::MultiRegister, Model::Kv, Model::RwRegister];

/// The staleness of a history's reads, as lower bounds.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Staleness {
    /// The number of measured reads. A read is excluded if several writes wrote its value.
    pub reads: u64,
    /// The number of stale reads.
    pub stale: u64,
    /// The read that was stale for the longest time.
    pub by_time: Option<StaleRead>,
    /// The read that missed the most versions.
    pub by_versions: Option<StaleRead>,
}

/// A read that returned an overwritten value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaleRead {
    /// The id of the reading operation.
    pub read: i64,
    /// How long the value had been overwritten when the read began, in the history's unit of time.
    pub time: u64,
    /// The number of newer writes that had certainly taken effect when the read began.
    pub versions: u64,
    /// Describes the read, for evidence.
    pub description: String,
}

/// The maximum permitted staleness. A field of `None` sets no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Bound {
    /// The maximum staleness in the history's unit of time.
    pub time_max: Option<u64>,
    /// The maximum number of missed versions.
    pub versions_max: Option<u64>,
}

/// Checks that no read provably exceeded the bound. Reports the facts `reads`, `stale`, `time_max` and `versions_max`. A
/// violation adds `operations` (the read).
pub fn judge(history: &History, bound: &Bound, budget: &mut Budget<'_>) -> Judgement {
    let trace = AccessTrace::new(history);
    if let Some((event, text)) = trace.find_thin_air_read() {
        return Judgement::violation(text, &[trace.id(event)]);
    }
    let staleness = match measure(history, budget) {
        Ok(staleness) => staleness,
        Err(exhausted) => return exhausted.into(),
    };
    let (by_time, by_versions) = (staleness.by_time.as_ref(), staleness.by_versions.as_ref());
    let exceeds = |value: u64, max: Option<u64>| max.is_some_and(|max| value > max);
    let stale_too_long = by_time.filter(|stale| exceeds(stale.time, bound.time_max));
    let missed_too_many = by_versions.filter(|stale| exceeds(stale.versions, bound.versions_max));
    let judgement = match stale_too_long.or(missed_too_many) {
        Some(stale) => {
            let text = format!(
                "{}, but that value was stale by at least {} and {}",
                stale.description,
                pluralize(stale.time, "time unit"),
                pluralize(stale.versions, "version")
            );
            Judgement::violation(text, &[stale.read])
        }
        None => trace.judgement_without_violation(),
    };
    judgement
        .with_fact("reads", staleness.reads)
        .with_fact("stale", staleness.stale)
        .with_fact("time_max", by_time.map_or(0, |stale| stale.time))
        .with_fact("versions_max", by_versions.map_or(0, |stale| stale.versions))
}

/// Measures the staleness of all reads. The budget is charged for sorting the accesses.
pub fn measure(history: &History, budget: &mut Budget<'_>) -> Result<Staleness, Exhausted> {
    if !MODELS.contains(&history.model) {
        return Ok(Staleness::default());
    }
    let trace = AccessTrace::new(history);
    budget.spend(3 * sorting_steps(trace.events.len()))?;
    let effect_times = effect_times(&trace);
    let mut reads_by_key: ChunkMap<Value, Vec<TimedRead>> = ChunkMap::new();
    for event in 0..trace.events.len() {
        let known_since = match trace.source(event) {
            Some(Source::Initial) => i64::MIN,
            Some(Source::Write(write)) => match effect_times[*write] {
                Some(effect_time) => effect_time,
                // The value was read only by a compare-and-set with an unknown outcome.
                None => continue,
            },
            _ => continue,
        };
        let read = TimedRead { event, known_since, invoke: trace.operation(event).invoke };
        reads_by_key.entry(trace.events[event].key).or_default().push(read);
    }
    let writes = trace.writes_by_key();
    let mut staleness = Staleness::default();
    for (key, mut reads) in reads_by_key {
        let known_writes: Vec<(i64, i64)> = writes.get(&key).map_or(Vec::new(), |writes| {
            writes.iter().filter_map(|write| Some((trace.operation(*write).invoke, effect_times[*write]?))).collect()
        });
        reads.compact_sort_by_key(|read| read.invoke);
        for (read, time, versions) in measure_reads(known_writes, &reads) {
            staleness.record(&trace, read, time, versions);
        }
    }
    Ok(staleness)
}

/// A read event. `known_since` is the time from which its source write was known.
#[derive(Clone, Copy)]
struct TimedRead {
    event: usize,
    known_since: i64,
    invoke: i64,
}

impl Staleness {
    fn record(&mut self, trace: &AccessTrace<'_>, read: TimedRead, time: u64, versions: u64) {
        self.reads += 1;
        if versions == 0 {
            return;
        }
        self.stale += 1;
        let stale_read = || StaleRead { read: trace.id(read.event), time, versions, description: trace.describe(read.event) };
        if self.by_time.as_ref().is_none_or(|longest| longest.time < time) {
            self.by_time = Some(stale_read());
        }
        if self.by_versions.as_ref().is_none_or(|most| most.versions < versions) {
            self.by_versions = Some(stale_read());
        }
    }
}

/// Returns, for each write event, the earliest time at which it was known to have taken effect, if any.
fn effect_times(trace: &AccessTrace<'_>) -> Vec<Option<i64>> {
    let mut effect_times: Vec<Option<i64>> = (0..trace.events.len()).map(|event| trace.operation(event).response).collect();
    for event in 0..trace.events.len() {
        if let (Some(Source::Write(write)), Some(response)) = (trace.source(event), trace.operation(event).response) {
            effect_times[*write] = Some(effect_times[*write].map_or(response, |known| known.min(response)));
        }
    }
    effect_times
}

/// Returns (read, staleness in time, staleness in versions) for the reads of one key, which must be sorted by invocation. Each of
/// `writes` is (invocation time, time at which it became known).
fn measure_reads(mut writes: Vec<(i64, i64)>, reads: &[TimedRead]) -> Vec<(TimedRead, u64, u64)> {
    writes.sort_unstable();
    // Suffix minima: for each write, the earliest time at which it or a later-invoked write became known.
    let mut first_known = vec![i64::MAX; writes.len() + 1];
    for (index, (_, known)) in writes.iter().enumerate().rev() {
        first_known[index] = first_known[index + 1].min(*known);
    }
    let mut by_effect: Vec<usize> = (0..writes.len()).collect();
    by_effect.compact_sort_by_key(|index| writes[*index].1);
    let mut known_writes = FenwickTree::new(writes.len());
    let mut not_yet_known = by_effect.into_iter().peekable();
    let mut staleness_of_reads = Vec::with_capacity(reads.len());
    for read in reads {
        while let Some(index) = not_yet_known.next_if(|index| writes[*index].1 < read.invoke) {
            known_writes.mark(index);
        }
        let first_newer = writes.partition_point(|(invoke, _)| *invoke <= read.known_since);
        let versions = known_writes.count_from(first_newer);
        let time = if versions == 0 { 0 } else { read.invoke.abs_diff(first_known[first_newer]) };
        staleness_of_reads.push((*read, time, versions));
    }
    staleness_of_reads
}

/// Counts the marked positions in a suffix in logarithmic time (Fenwick, "A new data structure for cumulative frequency tables",
/// 1994).
struct FenwickTree(Vec<u64>);

impl FenwickTree {
    fn new(length: usize) -> FenwickTree {
        FenwickTree(vec![0; length + 1])
    }

    fn mark(&mut self, position: usize) {
        // Reverse the index, so that the tree's prefix sums count suffixes.
        let mut node = self.0.len() - 1 - position;
        while node < self.0.len() {
            self.0[node] += 1;
            node += node.isolate_lowest_one();
        }
    }

    /// The number of marked positions at or after `position`.
    fn count_from(&self, position: usize) -> u64 {
        let mut node = self.0.len() - 1 - position;
        let mut sum = 0;
        while node > 0 {
            sum += self.0[node];
            node -= node.isolate_lowest_one();
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Answer, Call, Operation, Outcome};
    use crate::testing::{
        HistoryBuilder, Random, Slot, assert_verdict, effect_order, parse_timed, random_slots, test_many_seeds, unlimited_budget,
    };
    use serde_json::json;

    /// `lines` are in the notation of [`parse_timed`], with the actions `w1`, `r1`, and `r` for a read of nothing.
    fn history(lines: &[&str]) -> History {
        parse_timed(Model::Register, lines, |builder, action| {
            let value = action[1..].parse().map_or(Value::NULL, |value| builder.int(value));
            if action.starts_with('w') { (Call::Write(value), Answer::Done) } else { (Call::Read, Answer::Value(value)) }
        })
    }

    /// Asserts the maximum staleness in time and in versions, and the verdict for a bound of 5 time units and 1 version.
    fn check(lines: &[&str], time: u64, versions: u64, expected: &str) {
        let judgement = judge(&history(lines), &Bound { time_max: Some(5), versions_max: Some(1) }, &mut unlimited_budget());
        assert_verdict(&judgement.verdict, expected);
        let facts = (&judgement.facts["time_max"], &judgement.facts["versions_max"]);
        assert_eq!(facts, (&json!(time), &json!(versions)), "{lines:?}");
    }

    #[test]
    fn fresh_reads_pass() {
        check(&[], 0, 0, "ok");
        check(&["1-2 w1", "3-4 r1"], 0, 0, "ok");
        check(&["1-2 w1", "3-9 w2", "4-20 r1"], 0, 0, "ok");
        // Concurrent writes are not newer than one another, whatever is read.
        check(&["1-5 w1", "1-5 w2", "10-11 r1", "20-21 r2", "30-31 r1"], 0, 0, "ok");
        check(&["1-2 w1", "3-? w2", "99-100 r1"], 0, 0, "ok");
        check(&["1-2 w1", "3-4 w2", "7-8 r1"], 3, 1, "ok");
    }

    #[test]
    fn stale_reads_are_measured() {
        let expected =
            "violation: operation 2 (process 2 read 1), but that value was stale by at least 6 time units and 1 version";
        check(&["1-2 w1", "3-4 w2", "10-11 r1"], 6, 1, expected);
        check(&["1-2 w1", "3-4 w2", "4-5 w3", "6-7 w4", "8-9 r2"], 1, 1, "ok");
        check(&["1-2 w1", "3-4 w2", "5-6 w3", "8-9 r1"], 4, 2, "violation: operation 3");
        check(&["1-2 w1", "9-10 r"], 7, 1, "violation");
        // A write with an unknown outcome is known to have taken effect once it is read.
        check(&["1-2 w1", "3-? w2", "4-5 r2", "20-21 r1"], 15, 1, "violation: operation 3");
        check(&["1-? w1", "2-3 r1", "4-5 w2", "20-21 r1"], 15, 1, "violation: operation 3");
        let check_unbounded = |lines: &[&str], mut budget: Budget<'_>, expected: &str| {
            assert_verdict(&judge(&history(lines), &Bound::default(), &mut budget).verdict, expected);
        };
        check_unbounded(&["1-2 r7"], unlimited_budget(), "violation: operation 0 (process 0 read 7) saw");
        check_unbounded(&["1-2 w7", "3-4 w7", "5-6 r7"], unlimited_budget(), "unknown: operation 2");
        check_unbounded(&["1-2 w7"], Budget::new(2, 0), "unknown: the step limit of 2");
    }

    /// Generates a register history whose reads lag behind. Also returns the true staleness of each operation as (time,
    /// versions).
    fn lagging_history(random: &mut Random, slots: &[Slot]) -> (History, Vec<(i64, u64)>) {
        let is_write: Vec<bool> = slots.iter().map(|_| random.one_in(2)).collect();
        let order = effect_order(slots);
        let versions: Vec<usize> = order.into_iter().filter(|index| is_write[*index]).collect();
        let mut builder = HistoryBuilder::new(Model::Register);
        let mut true_staleness = Vec::new();
        for (index, slot) in slots.iter().enumerate() {
            let effect_time = slot.effect_time.unwrap_or(0);
            let lag = random.within(0, 12);
            let versions_by =
                |time: i64| versions.iter().filter(|write| slots[**write].effect_time.is_some_and(|point| point <= time)).count();
            let (seen_count, version_count) = (versions_by(effect_time - lag), versions_by(effect_time));
            let replaced_at =
                versions.get(seen_count).filter(|_| seen_count < version_count).and_then(|write| slots[*write].effect_time);
            true_staleness.push((replaced_at.map_or(0, |at| effect_time - at), (version_count - seen_count) as u64));
            let (call, answer) = match is_write[index] {
                true => (Call::Write(builder.int(index as i64)), Answer::Done),
                false => {
                    let value = seen_count.checked_sub(1).map_or(Value::NULL, |last| builder.int(versions[last] as i64));
                    (Call::Read, Answer::Value(value))
                }
            };
            let outcome = if slot.is_unknown { Outcome::Unknown } else { Outcome::Ok(answer) };
            builder.push(slot.process, Value::NULL, call, outcome, slot.invoke, slot.response);
        }
        (builder.finish(), true_staleness)
    }

    /// Computes the time and versions of each read directly from the definition.
    fn expected_staleness(history: &History) -> Vec<(u64, u64)> {
        let operations = &history.operations;
        let effect_time_of = |value: Value| {
            let revealing_operations = operations
                .iter()
                .filter(|operation| operation.call == Call::Write(value) || operation.answer() == Some(&Answer::Value(value)));
            revealing_operations.filter_map(|operation| operation.response).min()
        };
        let staleness_of = |read: &Operation| {
            let Some(Answer::Value(seen)) = read.answer() else { return (0, 0) };
            let known_since = if *seen == Value::NULL { Some(i64::MIN) } else { effect_time_of(*seen) };
            let newer_effects: Vec<i64> = operations
                .iter()
                .filter_map(|write| match write.call {
                    Call::Write(value) if known_since.is_some_and(|since| write.invoke > since) => effect_time_of(value),
                    _ => None,
                })
                .filter(|effect| *effect < read.invoke)
                .collect();
            (newer_effects.iter().min().map_or(0, |first| read.invoke.abs_diff(*first)), newer_effects.len() as u64)
        };
        operations.iter().map(staleness_of).collect()
    }

    fn compare_with_definition(seeds: std::ops::Range<u64>) -> [u64; 2] {
        let mut counts = [0; 2];
        for seed in seeds {
            let mut random = Random::new(seed);
            let count = random.below(12);
            let slots = random_slots(&mut random, count, 3, 8);
            let (history, true_staleness) = lagging_history(&mut random, &slots);
            let expected = expected_staleness(&history);
            for ((time, versions), (true_time, true_versions)) in expected.iter().zip(&true_staleness) {
                assert!(
                    *time as i64 <= *true_time && versions <= true_versions,
                    "seed {seed}: a lower bound must not exceed the true staleness"
                );
            }
            let staleness = measure(&history, &mut unlimited_budget()).expect("the budget is unlimited");
            let expected_of = |stale: &Option<StaleRead>| stale.as_ref().map_or((0, 0), |stale| expected[stale.read as usize]);
            let time_max = expected.iter().map(|(time, _)| *time).max().unwrap_or(0);
            let versions_max = expected.iter().map(|(_, versions)| *versions).max().unwrap_or(0);
            let (by_time, by_versions) = (&staleness.by_time, &staleness.by_versions);
            assert_eq!(by_time.as_ref().map_or(0, |stale| stale.time), time_max, "seed {seed}");
            assert_eq!(by_versions.as_ref().map_or(0, |stale| stale.versions), versions_max, "seed {seed}");
            assert_eq!(
                (expected_of(by_time).0, expected_of(by_versions).1),
                (time_max, versions_max),
                "seed {seed}: the stalest read must be reported"
            );
            assert_eq!(staleness.stale, expected.iter().filter(|(_, versions)| *versions > 0).count() as u64, "seed {seed}");
            counts[usize::from(staleness.stale == 0)] += 1;
        }
        counts
    }

    test_many_seeds!(compare_with_definition, each_count_above 300);
}
