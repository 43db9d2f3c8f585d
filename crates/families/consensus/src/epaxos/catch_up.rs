//! Fills the gaps in a replica's instances: from a peer that has committed them, or else by recovery.

use super::message::{Id, Message, Timer, Value};
use super::replica::{Ctx, Replica};
use super::waits::Awaited;
use quorate::prelude::{NodeId, VersionVector};
use quorate::retransmission::Backoff;

/// The most commits in one message.
const BATCH_MAX: usize = 256;
/// A replica recovers unseen instances only this far beyond a coordinator's committed prefix. Fetching a long gap is much cheaper.
const GAP_WINDOW: u32 = 64;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct CatchUp {
    /// The instances up to these numbers are known to exist.
    pub(super) mentioned: VersionVector,
    watched: VersionVector,
    /// The last heartbeat went to the replica this many places behind this one.
    heartbeat_offset: u32,
    source: Option<Source>,
    backoff: Backoff<2>,
}

/// A peer that is ahead.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Source {
    peer: NodeId,
    committed: VersionVector,
    is_asked: bool,
}

impl Replica {
    pub(super) fn send_heartbeat(&mut self, ctx: Ctx<'_, '_>) {
        self.catch_up.heartbeat_offset = self.catch_up.heartbeat_offset % ctx.others().len() + 1;
        let peer = NodeId((ctx.node().0 + self.catch_up.heartbeat_offset) % ctx.nodes());
        if self.waits.patience_for(ctx.node()) > 0 {
            self.waits.review_own_patience(ctx, true);
        }
        let heartbeat = self.heartbeat(ctx);
        ctx.send(peer, heartbeat);
        ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat);
    }

    pub(super) fn handle_heartbeat(&mut self, ctx: Ctx<'_, '_>, peer: NodeId, committed: VersionVector) {
        self.catch_up.mentioned.merge(&committed);
        if self.catch_up.source.is_none() && !self.instances.committed_prefix.covers(&committed) {
            self.catch_up.source = Some(Source { peer, committed, is_asked: false });
            // The commits may still be on their way.
            ctx.set_timer(Timer::CatchUp, ctx.options().heartbeat);
        }
    }

    /// Gives up a source that has not answered. The next heartbeat names another.
    pub(super) fn handle_catch_up_timeout(&mut self, ctx: Ctx<'_, '_>) {
        let resend = ctx.options().resend;
        match &self.catch_up.source {
            Some(Source { is_asked: false, .. }) => self.fetch(ctx),
            Some(source) if !self.waits.requests.try_resend(ctx, source.peer, Awaited::CatchUp, resend) => {
                ctx.set_timer(Timer::CatchUp, resend);
            }
            _ => self.catch_up.source = None,
        }
    }

    fn fetch(&mut self, ctx: Ctx<'_, '_>) {
        let Some(source) = &mut self.catch_up.source else { return };
        let ranges = source.committed.ahead_of(&self.instances.committed_prefix);
        let ids = ranges.flat_map(|(origin, first, last)| (first..=last).map(move |number| Id { origin, number }));
        let missing: Vec<Id> = ids.filter(|id| !self.instances.is_committed(*id)).take(BATCH_MAX).collect();
        if missing.is_empty() {
            self.catch_up.source = None;
            return ctx.cancel_timer(Timer::CatchUp);
        }
        source.is_asked = true;
        self.waits.requests.forget(source.peer, Awaited::CatchUp);
        self.waits.requests.sent(ctx, source.peer, Awaited::CatchUp, ctx.options().resend);
        ctx.send(source.peer, Message::CatchUp(missing));
        ctx.set_timer(Timer::CatchUp, self.catch_up.backoff.next_wait(ctx.options().resend));
    }

    pub(super) fn handle_catch_up(&self, ctx: Ctx<'_, '_>, from: NodeId, missing: Vec<Id>) {
        let commits = missing.into_iter().filter_map(|id| Some((id, self.instances.committed.get(&id)?.clone())));
        ctx.send(from, Message::CaughtUp(commits.collect()));
    }

    pub(super) fn handle_caught_up(&mut self, ctx: Ctx<'_, '_>, commits: Vec<(Id, Value)>) {
        let count_before = self.instances.committed.len();
        for (id, value) in commits {
            self.commit(ctx, id, value);
        }
        // A duplicate must not start a second chain of requests.
        if self.instances.committed.len() > count_before {
            self.catch_up.backoff = Backoff::default();
            self.fetch(ctx);
        }
    }

    pub(super) fn watch_gaps(&mut self, ctx: Ctx<'_, '_>) {
        let unwatched: Vec<_> = self.catch_up.mentioned.ahead_of(&self.catch_up.watched).collect();
        for (origin, first, last) in unwatched {
            let prefix = self.instances.committed_prefix.count(origin);
            let last = last.min(prefix + GAP_WINDOW);
            for number in first.max(prefix + 1)..=last {
                self.watch(ctx, Id { origin, number });
            }
            self.catch_up.watched.raise(origin, last);
        }
    }
}
