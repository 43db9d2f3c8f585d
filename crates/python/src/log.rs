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
    /// Those that must reach the disk: up to the last saved one, or the last for which a message waits.
    wanted: u64,
    /// Those that a forced write covers, complete or not.
    forced: u64,
    durable: u64,
    /// Each with the number of records that must be durable before it leaves.
    waiting: VecDeque<(u64, Outgoing)>,
    /// Likewise, the messages of `send_when_durable`, which hold back no others.
    after_sync: VecDeque<(u64, Outgoing)>,
}

impl Log {
    pub(crate) fn recovered(count: u64) -> Log {
        Log { appended: count, saved: count, wanted: count, forced: count, durable: count, ..Log::default() }
    }

    pub(crate) fn append(&mut self, ctx: &mut Ctx<'_>, record: Content, is_saved: bool) {
        ctx.append(record);
        self.appended += 1;
        if is_saved {
            self.saved = self.appended;
            self.wanted = self.appended;
        }
    }

    /// Forces the records so far, and sends the message once they are durable.
    pub(crate) fn send_when_durable(&mut self, ctx: &mut Ctx<'_>, outgoing: Outgoing) {
        self.wanted = self.appended;
        if self.wanted <= self.durable { send(ctx, outgoing) } else { self.after_sync.push_back((self.wanted, outgoing)) }
    }

    pub(crate) fn sync(&mut self, ctx: &mut Ctx<'_>) {
        ctx.sync();
        self.forced = self.appended;
    }

    /// Forces the saved records with group commit: one write at a time covers all that came before it.
    pub(crate) fn commit(&mut self, ctx: &mut Ctx<'_>) {
        if self.wanted > self.forced && self.forced == self.durable {
            self.sync(ctx);
        }
    }

    pub(crate) fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.durable = self.durable.max(upto);
        for queue in [&mut self.waiting, &mut self.after_sync] {
            let released = queue.iter().take_while(|(needed, _)| *needed <= self.durable).count();
            queue.drain(..released).for_each(|(_, outgoing)| send(ctx, outgoing));
        }
    }

    pub(crate) fn send(&mut self, ctx: &mut Ctx<'_>, outgoing: Outgoing) {
        if self.saved <= self.durable { send(ctx, outgoing) } else { self.waiting.push_back((self.saved, outgoing)) }
    }
}

fn send(ctx: &mut Ctx<'_>, outgoing: Outgoing) {
    match outgoing {
        Outgoing::Send(to, message) => ctx.send(to, message),
        Outgoing::Resend(to, message) => ctx.resend(to, message),
        Outgoing::CancelSend(to, message) => ctx.cancel_send(to, message),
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
