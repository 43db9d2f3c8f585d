//! A server's batches, and its pool of connections to the database. A connection carries one batch at a time.

use super::actor::{Alarm, CacheNode, Ctx};
use super::message::{Msg, Read};
use super::options::DATABASE;
use super::tasks::{Purpose, Stage};
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum BatchKind {
    Reads,
    Writes,
}

/// A batch of tasks that has a connection.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Query {
    tasks: Vec<u64>,
    handshakes_left: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Pool {
    /// Indexed by [`BatchKind`].
    open_batches: [Vec<u64>; 2],
    closed_batches: VecDeque<Vec<u64>>,
    queries: ChunkMap<u64, Query>,
    query_ids: IdGenerator,
    /// For each idle connection, the end of its last use, in ascending order.
    idle_since: VecDeque<Nanos>,
}

impl Pool {
    pub(super) fn close_connection(&mut self, query: u64) {
        self.queries.remove(&query);
    }

    /// Closes the connections that were idle for too long. Returns whether another one was left to take.
    fn take_idle_connection(&mut self, ctx: &mut Ctx<'_>) -> bool {
        let (options, now) = (ctx.options(), ctx.monotonic_clock());
        while self.idle_since.len() + self.queries.len() > options.min_connections as usize
            && self.idle_since.front().is_some_and(|since| now - since >= options.idle_timeout)
        {
            self.idle_since.pop_front();
        }
        self.idle_since.pop_back().is_some()
    }
}

impl CacheNode {
    pub(super) fn add_to_batch(&mut self, ctx: &mut Ctx<'_>, kind: BatchKind, task: u64) {
        let options = ctx.options();
        let window = if kind == BatchKind::Reads { options.read_window } else { options.write_window };
        let batch = &mut self.pool.open_batches[kind as usize];
        batch.push(task);
        if window == 0 || batch.len() >= options.max_batch_size as usize {
            self.close_batch(kind);
        } else {
            self.deadlines.set_if_absent(ctx, Alarm::Window(kind), window);
        }
    }

    pub(super) fn close_batch(&mut self, kind: BatchKind) {
        self.deadlines.cancel(Alarm::Window(kind));
        self.pool.closed_batches.push_back(std::mem::take(&mut self.pool.open_batches[kind as usize]));
    }

    /// Gives each waiting batch a connection, as far as the pool allows.
    pub(super) fn dispatch_batches(&mut self, ctx: &mut Ctx<'_>) {
        let options = ctx.options();
        while self.pool.queries.len() < options.max_connections as usize
            && let Some(mut tasks) = self.pool.closed_batches.pop_front()
        {
            tasks.retain(|id| self.tasks.contains_key(id));
            if tasks.is_empty() {
                continue;
            }
            for id in &tasks {
                self.tasks.entry(*id).and_modify(|task| task.stage = Stage::AskedDatabase);
            }
            let handshakes_left = if self.pool.take_idle_connection(ctx) { 0 } else { options.handshakes };
            let query = self.pool.query_ids.next(ctx);
            self.pool.queries.insert(query, Query { tasks, handshakes_left });
            self.continue_query(ctx, query);
        }
    }

    pub(super) fn handle_connected(&mut self, ctx: &mut Ctx<'_>, id: u64, step: u32) {
        if let Some(query) = self.pool.queries.get_mut(&id).filter(|query| query.handshakes_left == step) {
            query.handshakes_left -= 1;
            self.continue_query(ctx, id);
        }
    }

    /// Sends the next handshake or, after the last, the tasks that have not ended in the meantime.
    fn continue_query(&mut self, ctx: &mut Ctx<'_>, query: u64) {
        self.deadlines.set(ctx, Alarm::Query(query), ctx.options().timeout);
        let Query { tasks, handshakes_left } = &self.pool.queries[&query];
        if *handshakes_left > 0 {
            return ctx.send(DATABASE, Msg::Connect { query, step: *handshakes_left });
        }
        let (mut reads, mut writes) = (Vec::new(), Vec::new());
        for (&id, task) in tasks.iter().filter_map(|id| self.tasks.get_key_value(id)) {
            task.readers.iter().for_each(|reader| ctx.attribute_to(reader.operation));
            match task.purpose {
                Purpose::Fetch | Purpose::Refresh => reads.push(Read { key: task.key, task: id }),
                Purpose::Write(write) => {
                    ctx.attribute_to(write.operation);
                    writes.push((write, id));
                }
            }
        }
        if !reads.is_empty() {
            ctx.send(DATABASE, Msg::Read { reads, query });
        } else if !writes.is_empty() {
            ctx.send(DATABASE, Msg::Write { writes, query });
        } else {
            self.release_connection(ctx, query);
        }
    }

    pub(super) fn release_connection(&mut self, ctx: &mut Ctx<'_>, query: u64) {
        if self.pool.queries.remove(&query).is_some() {
            self.deadlines.cancel(Alarm::Query(query));
            self.pool.idle_since.push_back(ctx.monotonic_clock());
        }
    }
}
