//! The metrics that all stores share. A store includes [`METRICS`] and [`measure`] as a group of its own metrics.
//!
//! Staleness comes from the clients' history alone, as [`quorate_check::staleness`] defines it. A write is *known* from the first
//! response that acknowledged it or returned its value. A write to the same key that began after that time is *newer*. A read is
//! *stale* if a write newer than the one it returned was known when the read began, and its *age* is the time since then.
//! Concurrent writes are never newer than one another, so both figures are lower bounds. That checker judges a bound and finds
//! only the stalest read; this module measures every read, and accepts deletions (writes of null) and siblings.
//!
//! Common metrics cover the rest: `messages.per_node_max` and `hosts.utilisation` for the absolute load of the busiest node, and
//! `availability.majority` and `availability.minority` for the sides of a partition.

use crate::regions::bytes_between_regions;
use quorate::measurements::limits::traffic_per_answer;
use quorate::measurements::{mean, percentile, ratio};
use quorate::prelude::{Job, MetricSet, Report, metrics};
use quorate_check::history::{Act, Answer, Call, History, Operation, Outcome, ReadResult, Value};
use quorate_engine::collections::ChunkMap;
use quorate_engine::{Nanos, Time};

const PICOSECONDS_PER_NANOSECOND: u64 = 1_000;
const NEVER: i64 = i64::MAX;

/// `ages` has the age of each answered read, or `None` for a fresh one.
#[metrics(pub(crate) METRICS)]
pub(crate) fn measure(job: &Job<'_>, ages: &[Option<Nanos>], report: &Report) -> MetricSet {
    let staleness: Vec<Nanos> = ages.iter().map(|age| age.unwrap_or(0)).collect();
    let seconds = |duration: Nanos| Time(duration).seconds();

    let outcome = &report.outcome;
    let (ledger, busiest) = (&outcome.ledger, outcome.busiest.1);
    let messages = ledger.between_replicas();
    let busiest_messages = u64::from(busiest.sent) + u64::from(busiest.received);
    let region_bytes = bytes_between_regions(job.setup, ledger);
    let answered_count = outcome.operations.iter().filter(|operation| operation.completed().is_some()).count();

    /// Share of the answered reads whose value had been overwritten when they began, as far as the clients' history proves it
    #[harm]
    share!("store.stale_reads", ratio(ages.iter().flatten().count() as u64, ages.len() as u64));
    /// Mean time for which the value of a stale read had been overwritten
    seconds!("store.stale_age", mean(ages.iter().flatten().copied().map(seconds)));
    /// 99th percentile of the time for which a read's value had been overwritten; a fresh read counts as 0
    seconds!("store.staleness_p99", percentile(&staleness, 99).map(seconds));
    /// Longest time for which a read's value had been overwritten; 0 if none was stale
    seconds!("store.staleness_max", staleness.iter().copied().max().map(seconds));
    /// Messages sent and received by the busiest node, as a multiple of the mean over all nodes
    number!("store.busiest_load", ratio(busiest_messages * u64::from(job.setup.nodes), messages.sent + messages.delivered));
    /// Size of the messages between nodes in different regions; no value if links with a name of their own carry messages
    bytes!("store.region_bytes", region_bytes);
    /// store.region_bytes per answered operation
    bytes!(
        "store.region_bytes_per_op",
        traffic_per_answer(region_bytes.and_then(|bytes| ratio(bytes, answered_count as u64)), outcome, |amount| amount.bytes)
    );
}

/// Lists the age of each answered read, or `None` if it is fresh. The reads of a transaction count separately, and a read
/// of siblings is as fresh as the freshest of them. Values other than null must be unique for their key.
pub(crate) fn read_ages(history: &History) -> Vec<Option<Nanos>> {
    let mut keys: ChunkMap<Value, Accesses<'_>> = ChunkMap::new();
    for operation in history.operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
        add_accesses(&mut keys, operation);
    }
    keys.values().flat_map(Accesses::read_ages).collect()
}

/// The accesses to one key, in order of invocation.
#[derive(Default)]
struct Accesses<'a> {
    writes: Vec<(&'a Operation, Value)>,
    reads: Vec<(&'a Operation, &'a [Value])>,
}

fn add_accesses<'a>(keys: &mut ChunkMap<Value, Accesses<'a>>, operation: &'a Operation) {
    match (&operation.call, &operation.outcome) {
        (Call::Cas { .. }, Outcome::Ok(Answer::Flag(false))) => {}
        (Call::Write(value) | Call::Cas { new: value, .. }, _) => {
            keys.entry(operation.key).or_default().writes.push((operation, *value))
        }
        (Call::Read, Outcome::Ok(answer)) => {
            let values: &[Value] = match answer {
                Answer::Value(value) => std::slice::from_ref(value),
                Answer::Values(values) if values.is_empty() => &[Value::NULL],
                Answer::Values(values) => values,
                _ => return,
            };
            keys.entry(operation.key).or_default().reads.push((operation, values));
        }
        (Call::Transaction(accesses), outcome) => {
            let mut results = if let Outcome::Ok(Answer::Found(results)) = outcome { results.iter() } else { [].iter() };
            for access in accesses {
                let of_key = keys.entry(access.key).or_default();
                if let Act::Write(value) = access.act {
                    of_key.writes.push((operation, value));
                } else if let Some(ReadResult::Value(value)) = results.next() {
                    of_key.reads.push((operation, std::slice::from_ref(value)));
                }
            }
        }
        _ => {}
    }
}

fn response_time(operation: &Operation) -> i64 {
    operation.response.unwrap_or(NEVER)
}

impl Accesses<'_> {
    /// The time from which each value other than null was known.
    fn known_times(&self) -> ChunkMap<Value, i64> {
        let returned = self.reads.iter().flat_map(|(read, values)| values.iter().map(|value| (*read, *value)));
        let mut known = ChunkMap::new();
        for (operation, value) in self.writes.iter().copied().chain(returned).filter(|(_, value)| *value != Value::NULL) {
            let time = known.entry(value).or_insert(NEVER);
            *time = response_time(operation).min(*time);
        }
        known
    }

    fn read_ages(&self) -> Vec<Option<Nanos>> {
        let known = self.known_times();
        // Entry i is the first time at which any of `writes[i..]` was known.
        let mut first_known = vec![NEVER; self.writes.len() + 1];
        for (index, (write, value)) in self.writes.iter().enumerate().rev() {
            first_known[index] = first_known[index + 1].min(known.get(value).copied().unwrap_or(response_time(write)));
        }
        // Entry i is the last response to a deletion in `writes[..i]`. A read of null may have seen any of them.
        let mut last_deletion = vec![i64::MIN];
        for (index, (write, value)) in self.writes.iter().enumerate() {
            last_deletion.push(last_deletion[index].max(if *value == Value::NULL { response_time(write) } else { i64::MIN }));
        }
        let count_begun_by = |time: i64| self.writes.partition_point(|(write, _)| write.invoke <= time);
        let age = |read: &Operation, values: &[Value]| {
            let known_since =
                |value: &Value| known.get(value).copied().unwrap_or_else(|| last_deletion[count_begun_by(response_time(read))]);
            let overwritten = first_known[count_begun_by(values.iter().map(known_since).max()?)];
            (overwritten < read.invoke).then(|| read.invoke.abs_diff(overwritten) / PICOSECONDS_PER_NANOSECOND)
        };
        self.reads.iter().map(|(read, values)| age(read, values)).collect()
    }
}
