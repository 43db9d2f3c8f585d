//! A node's log. After `ctx.save`, all that the node sends waits until the record is on disk.

use crate::effects::Outgoing;
use crate::facts::NodeFact;
use crate::message::Content;
use crate::node::Ctx;
use std::collections::VecDeque;

/// The numbers count records from the start of the log.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(crate) struct Log {
    appended: u64,
    /// Those up to the last saved one.
    saved: u64,
    /// Those that a forced write covers, complete or not.
    forced: u64,
    durable: u64,
    /// Each with the number of records that must be durable before it leaves.
    waiting: VecDeque<(u64, Outgoing)>,
}

impl Log {
    pub(crate) fn recovered(count: u64) -> Log {
        Log { appended: count, saved: count, forced: count, durable: count, waiting: VecDeque::new() }
    }

    pub(crate) fn append(&mut self, ctx: &mut Ctx<'_>, record: Content, is_saved: bool) {
        ctx.append(record);
        self.appended += 1;
        if is_saved {
            self.saved = self.appended;
        }
    }

    pub(crate) fn sync(&mut self, ctx: &mut Ctx<'_>) {
        ctx.sync();
        self.forced = self.appended;
    }

    /// Forces the saved records with group commit: one write at a time covers all that came before it.
    pub(crate) fn commit(&mut self, ctx: &mut Ctx<'_>) {
        if self.saved > self.forced && self.forced == self.durable {
            self.sync(ctx);
        }
    }

    pub(crate) fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.durable = self.durable.max(upto);
        let released = self.waiting.iter().take_while(|(needed, _)| *needed <= self.durable).count();
        self.waiting.drain(..released).for_each(|(_, outgoing)| send(ctx, outgoing));
    }

    pub(crate) fn send(&mut self, ctx: &mut Ctx<'_>, outgoing: Outgoing) {
        if self.saved <= self.durable { send(ctx, outgoing) } else { self.waiting.push_back((self.saved, outgoing)) }
    }
}

fn send(ctx: &mut Ctx<'_>, outgoing: Outgoing) {
    match outgoing {
        Outgoing::Send(to, message) => ctx.send(to, message),
        Outgoing::Resend(to, message) => ctx.resend(to, message),
        Outgoing::Broadcast(message) => ctx.broadcast(message),
        Outgoing::Multicast(to, message) => ctx.multicast(to, message),
        Outgoing::Reply(operation, response) => ctx.reply(operation, response),
        Outgoing::Refuse(operation) => ctx.refuse(operation),
        Outgoing::Redirect(operation, to) => ctx.redirect(operation, to),
        Outgoing::Step(step) => {
            let description = ctx.options().class.description;
            let index = description.offers.problem().and_then(|problem| problem.index_of(step));
            ctx.fact(NodeFact::Step { kind: description.facts.len() + index.expect("the worker knows the offer"), step });
        }
    }
}
