//! Finds operations that contradict a write which was acknowledged before they began. The times come from the clients, and the
//! timestamps from the disks.

use super::actor::Server;
use super::message::Version;
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;

#[derive(Default)]
pub(super) struct Anomalies {
    /// The numbers of answered operations.
    pub read_count: u64,
    pub write_count: u64,
    /// The start of each read that returned an older version than such a write.
    pub stale_reads: Vec<Time>,
    pub reversals: Vec<Reversal>,
}

/// The write of `second` began after that of `first` was acknowledged, but has no higher timestamp.
pub(super) struct Reversal {
    pub first: Version,
    pub second: Version,
    pub began: Time,
    pub ended: Time,
}

/// An answered operation.
#[derive(Clone, Copy)]
struct Access {
    key: u32,
    is_write: bool,
    /// The position among the durable versions of the one that was written or read.
    version: Option<usize>,
    began: Time,
    ended: Time,
}

/// The invocations (`false`) and responses (`true`) of all answered operations, in their true order.
fn client_events(run: &RunView<'_, Server>, outcome: &Outcome) -> Vec<(u32, bool, Access)> {
    // Each write has a value of its own.
    let positions: ChunkMap<u64, usize> = run.monitor.0.iter().map(|version| version.value).zip(0..).collect();
    let mut events = Vec::new();
    for (operation, call) in outcome.operations.iter().zip(run.client_calls) {
        let (OperationStatus::Ok, Some(began), Some(ended)) = (operation.status, operation.invoked(), operation.completed())
        else {
            continue;
        };
        let (key, is_write, value) = match *call {
            (Request::Write(key, value), _) => (key, true, Some(value)),
            (Request::Read(key), Some(Response::Value(value))) => (key, false, value),
            _ => continue,
        };
        let access = Access { key, is_write, version: value.and_then(|value| positions.get(&value).copied()), began, ended };
        let (invocation, response) = operation.client_event_numbers();
        events.extend([(invocation, false, access), (response, true, access)]);
    }
    events.sort_by_key(|(number, ..)| *number);
    events
}

pub(super) fn find(run: &RunView<'_, Server>, outcome: &Outcome) -> Anomalies {
    let mut anomalies = Anomalies::default();
    // Among the acknowledged writes: the newest of each key, and the one with the highest timestamp.
    let (mut newest_by_key, mut highest) = (ChunkMap::<u32, Option<usize>>::new(), None::<Version>);
    for (_, is_response, Access { key, is_write, version, began, ended }) in client_events(run, outcome) {
        let (newest, record) = (newest_by_key.entry(key).or_default(), version.map(|position| run.monitor.0[position]));
        match (is_write, is_response) {
            (true, false) => {
                anomalies.write_count += 1;
                let reversed = highest.zip(record).filter(|(first, second)| second.stamp <= first.stamp);
                anomalies.reversals.extend(reversed.map(|(first, second)| Reversal { first, second, began, ended }));
            }
            (true, true) => {
                *newest = version.max(*newest);
                highest = highest.into_iter().chain(record).max_by_key(|version| version.stamp);
            }
            (false, false) => {
                anomalies.read_count += 1;
                anomalies.stale_reads.extend((version < *newest).then_some(began));
            }
            (false, true) => {}
        }
    }
    anomalies
}
