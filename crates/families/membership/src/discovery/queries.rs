//! Lookups that ask other nodes, and collect their answers until all have come or the time is up.

use super::{Ctx, Instances, Message, Timer};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Query {
    operation: OpId,
    /// On the monotonic clock.
    deadline: u64,
    /// `None` for a broadcast, which cannot know how many nodes will answer.
    awaited: Option<Vec<NodeId>>,
    /// `None` until the first answer, except in a broadcast, where silence means that there is no instance.
    found: Option<ChunkSet<NodeId>>,
}

impl Query {
    fn respond(self, ctx: &mut Ctx<'_>) {
        match self.found {
            Some(found) => ctx.reply(self.operation, Instances(found.into_iter().collect())),
            None => ctx.refuse(self.operation),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Queries {
    ids: IdGenerator,
    /// Deadlines ascend with the ids.
    open: ChunkMap<u64, Query>,
}

impl Queries {
    /// Asks the `recipients`, or all nodes.
    pub(super) fn start(&mut self, ctx: &mut Ctx<'_>, operation: OpId, service: u32, recipients: Option<Vec<NodeId>>) {
        let (query, timeout) = (self.ids.next(ctx), ctx.options().query_timeout);
        let message = Message::Query { service, query };
        if let Some(recipients) = &recipients {
            recipients.iter().for_each(|node| ctx.send(*node, message.clone()));
        } else {
            ctx.broadcast(message.clone());
            ctx.send(ctx.node(), message);
        }
        if self.open.is_empty() {
            ctx.set_timer(Timer::Query, timeout);
        }
        let found = recipients.is_none().then(ChunkSet::new);
        self.open.insert(query, Query { operation, deadline: ctx.monotonic_clock() + timeout, awaited: recipients, found });
    }

    pub(super) fn handle_answer(&mut self, ctx: &mut Ctx<'_>, from: NodeId, id: u64, instances: Vec<NodeId>) {
        let Some(query) = self.open.get_mut(&id) else { return };
        query.found.get_or_insert_default().extend(instances);
        let Some(awaited) = &mut query.awaited else { return };
        awaited.retain(|node| *node != from);
        if awaited.is_empty()
            && let Some(query) = self.open.remove(&id)
        {
            query.respond(ctx);
        }
    }

    pub(super) fn handle_timeouts(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        while let Some(oldest) = self.open.first_entry() {
            if oldest.get().deadline > now {
                return ctx.set_timer(Timer::Query, oldest.get().deadline - now);
            }
            oldest.remove().respond(ctx);
        }
    }
}
