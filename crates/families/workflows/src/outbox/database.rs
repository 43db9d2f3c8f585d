//! The producer's database, with its outbox table.

use super::actor::{Ctx, Io};
use super::message::{Event, Record, Row, TimerId, Write};
use super::options::{Mistake, Settings};
use quorate::objects::register::Response;
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Database {
    /// The open transactions of each entity. The first holds the lock, so the ids of one entity follow the order of its commits.
    lock_queues: ChunkMap<u32, VecDeque<Write>>,
    /// Whether each known operation has committed.
    operations: ChunkMap<OpId, bool>,
    committed: Vec<Write>,
    /// By consumer and id.
    unmarked: ChunkMap<(NodeId, u64), Write>,
    /// The highest marked id of each consumer, for [`Mistake::SequenceGap`].
    cursors: ChunkMap<NodeId, u64>,
    last_id: u64,
    has_replayed: bool,
}

impl Database {
    pub(super) fn recover(&mut self, options: &Settings, io: &mut Io, records: &[Record]) {
        records.iter().for_each(|record| self.apply(options, record));
        if options.has(Mistake::DualWrite) {
            self.unmarked.clear();
        }
        if options.replay_at > 0 && !self.has_replayed {
            io.set_deadline(TimerId::Replay, options.replay_at);
        }
    }

    pub(super) fn write(&mut self, ctx: &mut Ctx<'_>, io: &mut Io, write: Write) {
        match self.operations.get(&write.operation) {
            Some(true) => io.reply(write.operation, Response::Done),
            Some(false) => {}
            None => {
                self.operations.insert(write.operation, false);
                let queue = self.lock_queues.entry(write.key).or_default();
                queue.push_back(write);
                begin_wait(ctx, write.operation, Delay::Lock);
                if queue.len() == 1 {
                    self.begin(ctx, io, write);
                }
            }
        }
    }

    fn begin(&mut self, ctx: &mut Ctx<'_>, io: &mut Io, write: Write) {
        end_wait(ctx, write.operation);
        let options = ctx.options();
        self.last_id += 1;
        if options.has(Mistake::PublishFirst) {
            self.insert(options, Row { id: self.last_id, write });
        }
        let duration = ctx.draw(&options.transaction_time);
        io.set_timer(ctx, TimerId::Commit { key: write.key, id: self.last_id }, duration);
    }

    pub(super) fn commit(&mut self, ctx: &mut Ctx<'_>, io: &mut Io, key: u32, id: u64) {
        let write = self.lock_queues.get_mut(&key).and_then(VecDeque::pop_front).expect("the transaction holds the lock");
        self.log(ctx, io, Record::Committed(Row { id, write }));
        io.fact(Event::Committed(write));
        io.reply(write.operation, Response::Done);
        match self.lock_queues[&key].front() {
            Some(next) => self.begin(ctx, io, *next),
            None => _ = self.lock_queues.remove(&key),
        }
    }

    pub(super) fn fetch(&self, options: &Settings, consumer: NodeId) -> Vec<Row> {
        let first_id = self.cursors.get(&consumer).filter(|_| options.has(Mistake::SequenceGap)).map_or(0, |id| id + 1);
        let rows = self.unmarked.range((consumer, first_id)..=(consumer, u64::MAX));
        rows.take(options.batch_size as usize).map(|(&(_, id), &write)| Row { id, write }).collect()
    }

    pub(super) fn replay(&mut self, ctx: &mut Ctx<'_>, io: &mut Io) {
        self.log(ctx, io, Record::Replayed { last_id: self.last_id });
        io.fact(Event::Replayed);
    }

    pub(super) fn log(&mut self, ctx: &mut Ctx<'_>, io: &mut Io, record: Record) {
        self.apply(ctx.options(), &record);
        io.append(ctx, record);
    }

    fn apply(&mut self, options: &Settings, record: &Record) {
        match record {
            Record::Committed(row) => {
                self.operations.insert(row.write.operation, true);
                self.committed.push(row.write);
                self.insert(options, *row);
            }
            Record::Marked(consumer, ids) => {
                let cursor = self.cursors.entry(*consumer).or_default();
                for id in ids {
                    self.unmarked.remove(&(*consumer, *id));
                    *cursor = *id.max(cursor);
                }
            }
            Record::Replayed { last_id } => {
                self.has_replayed = true;
                (last_id + 1..).zip(self.committed.clone()).for_each(|(id, write)| self.insert(options, Row { id, write }));
            }
            Record::Processed(_) | Record::Reset => {}
        }
    }

    fn insert(&mut self, options: &Settings, Row { id, write }: Row) {
        self.unmarked.insert((options.consumer_of(write.key), id), write);
        self.last_id = self.last_id.max(id);
    }
}
