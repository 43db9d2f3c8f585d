//! Checks the clients' operations against the log of the database. The log orders concurrent writes, which a history cannot.

use super::observer::Observer;
use super::{CachingActor, Event, Row, Tier};
use quorate::judge::{Status, judge_written};
use quorate::objects::register::{Register, Request, Response};
use quorate::prelude::*;
use quorate_check::history::History;
use std::fmt;

pub(crate) const INVALIDATED: CheckInfo = CheckInfo::new(
    "stays-invalidated",
    "after a cache has acknowledged an invalidation, no read that begins there returns an older version",
);
pub(crate) const COHERENT: CheckInfo = CheckInfo::new(
    "coherent",
    "once all changes are acknowledged, every copy of a key equals the database's, even an expired one",
);
pub(crate) const WRITES_KEPT: CheckInfo =
    CheckInfo::new("nothing-lost", "the database's log has every acknowledged write exactly once");

/// An answered read or an acknowledged write.
pub(crate) struct Access {
    pub client: u32,
    /// The node that answered. Unknown if the client tried several.
    pub node: Option<NodeId>,
    pub key: u32,
    pub value: Option<u64>,
    /// `None` if the value never reached the database.
    pub version: Option<u32>,
    pub invoked: Time,
    pub completed: Time,
    /// The positions of the invocation and the response among all events of clients.
    pub event_numbers: (u32, u32),
    /// The tier that had the value of a read.
    pub source: Option<Tier>,
}

impl Access {
    /// `flaw` continues the description of this read.
    pub(crate) fn violation(&self, flaw: &str) -> Finding {
        Finding::violated(format!("{self}{flaw}")).at(self.invoked)
    }
}

/// Describes a read.
impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = self.node.map_or_else(String::new, |node| format!(" on {node}"));
        write!(f, "client {} read key {}{place} at {} and got {}", self.client, self.key, self.invoked, describe(self.value))
    }
}

pub(crate) fn describe(value: Option<u64>) -> String {
    value.map_or_else(|| "no value".to_string(), |value| format!("the value {value}"))
}

pub(crate) struct Audit<'a> {
    pub observer: &'a Observer,
    pub history: History,
    pub reads: Vec<Access>,
    pub writes: Vec<Access>,
    /// The last row of each key in the log.
    pub rows: ChunkMap<u32, Row>,
    /// The version of each key and value in the log.
    pub versions: ChunkMap<(u32, u64), u32>,
}

impl<'a> Audit<'a> {
    pub(crate) fn new<A: CachingActor>(run: &RunView<'_, A>, report: &Report, observer: &'a Observer) -> Audit<'a> {
        let history = quorate::history::history(&HistoryAdapter::of::<Register>(), run, &report.outcome.operations);
        let mut audit =
            Audit { observer, history, reads: Vec::new(), writes: Vec::new(), rows: ChunkMap::new(), versions: ChunkMap::new() };
        for write in &observer.log {
            let row = audit.rows.entry(write.key).or_default();
            *row = Row { value: Some(write.value), version: row.version + 1 };
            audit.versions.insert((write.key, write.value), row.version);
        }
        audit.add_operations(run, report);
        audit
    }

    fn add_operations<A: CachingActor>(&mut self, run: &RunView<'_, A>, report: &Report) {
        let mut sources = vec![None; run.client_calls.len()];
        for (_, _, fact) in run.facts {
            if let Event::Served { operation, source } = fact {
                sources[operation.index()].get_or_insert(*source);
            }
        }
        let mut retry_policies = run.job.setup.populations.iter().filter_map(|population| population.retries);
        let may_retry_elsewhere = retry_policies.any(|retries| retries.use_next_replica);
        for ((call, outcome), source) in run.client_calls.iter().zip(&report.outcome.operations).zip(sources) {
            let (Some(invoked), Some(completed)) = (outcome.invoked(), outcome.completed()) else { continue };
            let (accesses, key, value) = match *call {
                (Request::Read(key), Some(Response::Value(value))) => (&mut self.reads, key, value),
                (Request::Write(key, value), Some(_)) => (&mut self.writes, key, Some(value)),
                _ => continue,
            };
            let version = value.map_or(Some(0), |value| self.versions.get(&(key, value)).copied());
            let node = (outcome.attempts == 1 || !may_retry_elsewhere).then_some(outcome.to);
            let event_numbers = outcome.client_event_numbers();
            accesses.push(Access {
                client: outcome.client,
                node,
                key,
                value,
                version,
                invoked,
                completed,
                event_numbers,
                source,
            });
        }
    }

    pub(crate) fn judge_reads(&self) -> Finding {
        judge_written(quorate::machine::Object::Kv, &self.history)
    }

    pub(crate) fn judge_invalidations(&self) -> Finding {
        self.reads
            .iter()
            .find_map(|read| {
                let (at, invalidated) = self.observer.invalidation_before(read.node?, read.key, read.invoked)?;
                let version = read.version.filter(|version| *version < invalidated)?;
                Some(read.violation(&format!(
                    " (version {version}), although the node had acknowledged version {invalidated} at {at}"
                )))
            })
            .into_finding()
    }

    pub(crate) fn judge_writes(&self) -> Finding {
        let mut operations = ChunkSet::new();
        if let Some(write) = self.observer.log.iter().find(|write| !operations.insert(write.operation)) {
            return Finding::violated(format!("the database applied the write of {} to key {} twice", write.value, write.key));
        }
        self.writes.iter().find(|write| write.version.is_none()).map(describe_lost_write).into_finding()
    }

    /// `copies` are the final rows of all nodes. Changes of the `pending_keys` are still unacknowledged.
    pub(crate) fn judge_copies(&self, copies: impl Iterator<Item = (u32, (u32, Row))>, pending_keys: &ChunkSet<u32>) -> Finding {
        let current = |key| self.rows.get(&key).copied().unwrap_or_default();
        let outdated = copies.filter(|(_, (key, row))| row.value != current(*key).value);
        let Some((node, (key, row))) = outdated.min_by_key(|(_, (key, _))| pending_keys.contains(key)) else {
            return Finding::default();
        };
        let (held, written) = (describe(row.value), describe(current(key).value));
        let evidence = format!("n{node} ends with {held} for key {key}, but the last write has {written}");
        if pending_keys.contains(&key) {
            let finding = Finding::stalled(evidence).on(NodeId(node));
            return finding.because(Status::TooShort, "the change is still on its way, so end the clients and faults earlier");
        }
        Finding::violated(format!("{evidence}, and no invalidation is outstanding"))
    }
}

pub(crate) fn describe_lost_write(write: &Access) -> String {
    let Access { client, key, completed, .. } = write;
    let value = describe(write.value);
    format!("client {client} wrote {value} to key {key}, acknowledged at {completed}, but the database's log lacks it")
}
