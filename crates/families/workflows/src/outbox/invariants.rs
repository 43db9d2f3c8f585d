//! The invariants of `outbox`, on which its proof of delivery and order rests.

use super::actor::OutboxNode;
use super::message::{Msg, Record, RequestId, Row, Write};
use super::options::{DATABASE, Settings};
use crate::log_audit::{Audited, ensure};
use crate::step_rule::{StepRule, Trusting};
use quorate::invariants::{Input, Reply, Step};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;
use std::collections::VecDeque;

pub(super) const ANSWERS_COMPLETE: ActionCheck<OutboxNode> = ActionCheck::invariant::<Trusting<Tables>>(
    "answers-complete",
    "a batch has only committed rows of its consumer, in order, and skips no unmarked one; a read misses no processed event",
);
pub(super) const RELAY_IN_ORDER: ActionCheck<OutboxNode> = ActionCheck::invariant::<Trusting<Relays>>(
    "relay-in-order",
    "a relay delivers a batch in order, within request-size and max-in-flight, and marks it only when all of it is acknowledged",
);

/// The database's and the consumers' records. A *position* counts the durable records of all nodes.
#[derive(Default)]
struct Tables {
    position: u64,
    committed: Vec<Write>,
    /// By consumer and id.
    rows: ChunkMap<(NodeId, u64), Write>,
    /// The position of each row for which no mark has arrived.
    unmarked: ChunkMap<(NodeId, u64), u64>,
    /// The position at the arrival of each unanswered fetch. The database answers them in order.
    fetches: VecDeque<u64>,
    /// By key, and by key and value: the position of the last event that was processed.
    last_processed: ChunkMap<u32, u64>,
    processed: ChunkMap<(u32, u64), u64>,
    /// The entry of `last_processed` when each read first arrived.
    reads: ChunkMap<OpId, Option<u64>>,
}

impl Tables {
    fn add_row(&mut self, options: &Settings, Row { id, write }: Row) -> Audited {
        let place = (options.consumer_of(write.key), id);
        self.unmarked.insert(place, self.position);
        ensure!(self.rows.insert(place, write).is_none(), "a second row with the id {id}");
        Ok(())
    }
}

impl StepRule<OutboxNode> for Tables {
    fn note(&mut self, step: &Step<'_, OutboxNode>, input: &Input<'_, OutboxNode>) {
        match input {
            Input::Message(_, Msg::Fetch(_)) => self.fetches.push_back(self.position),
            Input::Message(_, Msg::Mark(request, ids)) => {
                ids.iter().for_each(|id| _ = self.unmarked.remove(&(request.consumer, *id)))
            }
            Input::Request(operation, Request::Read(key)) => {
                self.reads.entry(*operation).or_insert(self.last_processed.get(key).copied());
            }
            Input::Restart { .. } if step.node == DATABASE => self.fetches.clear(),
            _ => {}
        }
    }

    fn check_record(&mut self, step: &Step<'_, OutboxNode>, record: &Record) -> Audited {
        self.position += 1;
        match *record {
            Record::Committed(row) => {
                self.committed.push(row.write);
                self.add_row(step.options, row)
            }
            Record::Replayed { last_id } => (last_id + 1..)
                .zip(self.committed.clone())
                .try_for_each(|(id, write)| self.add_row(step.options, Row { id, write })),
            Record::Processed(write) => {
                self.last_processed.insert(write.key, self.position);
                self.processed.insert((write.key, write.value), self.position);
                Ok(())
            }
            Record::Marked(..) | Record::Reset => Ok(()),
        }
    }

    fn check_message(&mut self, step: &Step<'_, OutboxNode>, _: NodeId, message: &Msg) -> Audited {
        let Msg::Batch(RequestId { consumer, .. }, rows) = message else { return Ok(()) };
        let (asked_at, size) = (self.fetches.pop_front().unwrap_or(0), step.options.batch_size as usize);
        ensure!(rows.len() <= size, "batch-size is {size}");
        ensure!(rows.is_sorted_by(|first, second| first.id < second.id), "its rows are not in the order of their ids");
        for Row { id, write } in rows {
            ensure!(self.rows.get(&(*consumer, *id)) == Some(write), "{write} is not the committed row {id} for {consumer}");
        }
        let last_id = rows.last().filter(|_| rows.len() == size).map_or(u64::MAX, |row| row.id);
        for ((_, id), position) in self.unmarked.range((*consumer, 0)..=(*consumer, last_id)) {
            let is_sent = rows.binary_search_by_key(id, |row| row.id).is_ok();
            ensure!(is_sent || *position > asked_at, "it skips row {id}, which is committed and not marked");
        }
        Ok(())
    }

    fn check_reply(&mut self, _: &Step<'_, OutboxNode>, reply: &Reply<'_, OutboxNode>) -> Audited {
        let (Request::Read(key), Response::Value(value)) = (*reply.request, *reply.response) else { return Ok(()) };
        let position = value.and_then(|value| self.processed.get(&(key, value))).copied();
        ensure!(
            position >= self.reads.get(&reply.operation).copied().flatten(),
            "it had processed a later event before the read"
        );
        Ok(())
    }
}

/// What the relay of each consumer has asked and been told since its start.
#[derive(Default)]
struct Relays {
    loops: ChunkMap<NodeId, Loop>,
    last_numbers: ChunkMap<NodeId, u64>,
}

#[derive(Default)]
struct Loop {
    unanswered: ChunkSet<u64>,
    batch: Vec<Row>,
    sent_count: usize,
}

impl StepRule<OutboxNode> for Relays {
    fn note(&mut self, step: &Step<'_, OutboxNode>, input: &Input<'_, OutboxNode>) {
        match input {
            Input::Message(_, answer @ (Msg::Batch(request, _) | Msg::Delivered(request) | Msg::Marked(request))) => {
                let relay = self.loops.entry(request.consumer).or_default();
                if let (true, Msg::Batch(_, rows)) = (relay.unanswered.remove(&request.number), answer) {
                    (relay.batch, relay.sent_count) = (rows.clone(), 0);
                }
            }
            Input::Restart { .. } => {
                step.options.consumers_served_by(step.node).for_each(|consumer| _ = self.loops.remove(&NodeId(consumer)));
            }
            _ => {}
        }
    }

    fn check_message(&mut self, &Step { options, .. }: &Step<'_, OutboxNode>, _: NodeId, message: &Msg) -> Audited {
        let (Msg::Fetch(request) | Msg::Deliver(request, _) | Msg::Mark(request, _)) = message else { return Ok(()) };
        let relay = self.loops.entry(request.consumer).or_default();
        let waiting_count = relay.unanswered.len();
        if !relay.unanswered.insert(request.number) {
            return Ok(());
        }
        let last_number = self.last_numbers.insert(request.consumer, request.number);
        ensure!(last_number < Some(request.number), "it has used the number of that request before");
        let unsent = relay.batch.get(relay.sent_count..).unwrap_or_default();
        if let Msg::Deliver(_, writes) = message {
            relay.sent_count += writes.len();
            ensure!(waiting_count < options.max_in_flight as usize, "max-in-flight is {}", options.max_in_flight);
            ensure!(writes.len() <= options.request_size as usize, "request-size is {}", options.request_size);
            let next = unsent.iter().take(writes.len()).map(|row| &row.write);
            ensure!(next.eq(writes), "these are not the next events of its batch");
            return Ok(());
        }
        ensure!(waiting_count == 0, "an earlier request has no answer yet");
        ensure!(unsent.is_empty(), "it has not delivered {} events of its batch", unsent.len());
        if let Msg::Mark(_, ids) = message {
            ensure!(relay.batch.iter().map(|row| &row.id).eq(ids), "these are not the rows of its batch");
        }
        Ok(())
    }
}
