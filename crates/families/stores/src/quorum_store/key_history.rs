//! The operations on each key as clients saw them, and the key's final copies. Checks and metrics ask this module which writes a
//! value fails to reflect. It orders writes by real time alone, and never relies on the store's versions.

use super::actor::Node;
use super::object::{Request, Response};
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use std::fmt;

/// The position of an invocation or a response among all of a run. Unlike a time, it also orders the events of one instant.
type Position = u32;

pub(super) const NEVER: Position = Position::MAX;

#[derive(Clone, Copy)]
pub(super) struct Access<'a> {
    pub operation: OpId,
    pub request: Request,
    pub response: Option<&'a Response>,
    pub invoked: Time,
    /// [`Time::NEVER`] without a response.
    pub completed: Time,
    pub begin: Position,
    pub end: Position,
    pub is_retried: bool,
}

impl Access<'_> {
    /// The latest position at which a write may take effect. The attempt that a client gave up may still be under way.
    fn effect_end(&self) -> Position {
        if self.is_retried { NEVER } else { self.end }
    }

    /// The values that the client was told the key holds.
    pub(super) fn values(&self) -> &[Option<u64>] {
        match self.response {
            Some(Response::Values(values)) => values,
            Some(Response::Held(value)) => std::slice::from_ref(value),
            _ => &[],
        }
    }
}

/// Describes an acknowledged write.
impl fmt::Display for Access<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.request.value().map_or("the removal".to_string(), |value| format!("the write of {value}"));
        write!(f, "{name}, acknowledged at {}", self.completed)
    }
}

#[derive(Default)]
pub(super) struct KeyHistory<'a> {
    pub key: u32,
    /// The answered reads and failed compare-and-sets, in order of invocation.
    pub reads: Vec<Access<'a>>,
    /// The writes that may have taken effect, in order of invocation.
    pub writes: Vec<Access<'a>>,
    /// The acknowledged writes during which no other began and ended. Invocations and responses both ascend.
    frontier: Vec<Access<'a>>,
    effect_end_by_value: ChunkMap<u64, Position>,
    /// The invocation of each removal, with the latest [`Access::effect_end`] of the removals up to it.
    removals: Vec<(Position, Position)>,
    /// What a read of each live replica would return at the end.
    pub copies: Vec<(NodeId, Vec<Option<u64>>)>,
    /// The values in those copies and in undelivered hints.
    pub survivors: Vec<Option<u64>>,
}

impl<'a> KeyHistory<'a> {
    pub(super) fn of_run(run: &RunView<'a, Node>, outcome: &Outcome) -> Vec<KeyHistory<'a>> {
        let mut keys: ChunkMap<u32, KeyHistory<'a>> = ChunkMap::new();
        for (((request, response), result), number) in run.client_calls.iter().zip(&outcome.operations).zip(0..) {
            let Some(invoked) = result.invoked().filter(|_| result.status != OperationStatus::Refused) else { continue };
            let access = Access {
                operation: OpId(number),
                request: *request,
                response: response.as_ref(),
                invoked,
                completed: result.completed().unwrap_or(Time::NEVER),
                begin: result.client_event_numbers().0,
                end: result.completed().map_or(NEVER, |_| result.client_event_numbers().1),
                is_retried: result.retries() > 0,
            };
            let history = keys.entry(request.key()).or_insert_with(|| KeyHistory { key: request.key(), ..KeyHistory::default() });
            if !access.values().is_empty() {
                history.reads.push(access);
            }
            // A failed compare-and-set may have succeeded in another attempt.
            if !request.is_read() && (access.values().is_empty() || access.is_retried) {
                history.writes.push(access);
            }
        }
        for (key, row) in run.live().flat_map(|(_, node)| node.replica.hints.values().flatten()) {
            keys.entry(*key).and_modify(|history| history.survivors.extend(row.values()));
        }
        for history in keys.values_mut() {
            history.index_writes();
            history.read_copies(run);
        }
        keys.into_values().collect()
    }

    fn index_writes(&mut self) {
        self.reads.compact_sort_by_key(|read| read.begin);
        self.writes.compact_sort_by_key(|write| write.begin);
        self.effect_end_by_value =
            self.writes.iter().filter_map(|write| Some((write.request.value()?, write.effect_end()))).collect();
        let mut latest_end = 0;
        for removal in self.writes.iter().filter(|write| write.request.value().is_none()) {
            latest_end = latest_end.max(removal.effect_end());
            self.removals.push((removal.begin, latest_end));
        }
        let mut frontier: Vec<Access<'a>> = Vec::new();
        for write in self.acknowledged_writes() {
            while frontier.pop_if(|earlier| earlier.end >= write.end).is_some() {}
            frontier.push(*write);
        }
        self.frontier = frontier;
    }

    fn read_copies(&mut self, run: &RunView<'_, Node>) {
        for replica in run.options.placement.replicas(self.key) {
            let Some(node) = &run.replicas[replica.index()] else { continue };
            let values = node.replica.row(self.key).values();
            self.survivors.extend(&values);
            self.copies.push((replica, values));
        }
        self.survivors.compact_sort();
        self.survivors.dedup();
    }

    pub(super) fn acknowledged_writes(&self) -> impl Iterator<Item = &Access<'a>> {
        self.writes.iter().filter(|write| matches!(write.response, Some(Response::Done | Response::Swapped)))
    }

    pub(super) fn was_written(&self, value: u64) -> bool {
        self.effect_end_by_value.contains_key(&value)
    }

    /// Of the writes that were acknowledged before this position, the one that began last.
    pub(super) fn latest_write(&self, position: Position) -> Option<&Access<'a>> {
        self.frontier[..self.frontier.partition_point(|write| write.end < position)].last()
    }

    /// Whether `write` began after the writes of all these values had ended. The values were read before `read_end`.
    pub(super) fn is_newer(&self, write: &Access<'_>, values: &[Option<u64>], read_end: Position) -> bool {
        values.iter().all(|value| {
            let effect_end = match value {
                Some(value) => Some(self.effect_end_by_value.get(value).copied().unwrap_or(NEVER)),
                None => self.removals[..self.removals.partition_point(|(begin, _)| *begin < read_end)].last().map(|last| last.1),
            };
            effect_end < Some(write.begin)
        })
    }

    /// With version vectors: the acknowledged values that are gone, although no replica showed them to another write.
    pub(super) fn lost_siblings(&self, run: &RunView<'_, Node>) -> Vec<&Access<'a>> {
        let mut replaced: ChunkSet<OpId> = ChunkSet::new();
        for write in &self.writes {
            let shown = run.monitor.of(write.operation).into_iter().flat_map(|traffic| &traffic.shown);
            replaced.extend(shown.filter(|other| **other != write.operation));
        }
        let is_gone = |value: Option<u64>| value.is_some() && self.survivors.binary_search(&value).is_err();
        self.acknowledged_writes()
            .filter(|write| is_gone(write.request.value()) && !replaced.contains(&write.operation))
            .collect()
    }
}
