//! What a caller does when a replica crashes, drains or returns.

use super::Ending;
use crate::services::Ctx;
use crate::services::agenda::Alarm;
use crate::services::messages::{Event, Msg};
use crate::services::options::Edge;
use crate::services::replica::{Replica, own_service};
use quorate::prelude::*;

/// The edge that leads to `callee`, its index, and the index of `callee` among its replicas.
fn locate<'a>(ctx: &Ctx<'a>, callee: NodeId) -> (&'a Edge, usize, usize) {
    let index = ctx.options().edge_between(ctx.node(), callee);
    let edge = &own_service(ctx).edges[index];
    (edge, index, edge.replica(callee))
}

impl Replica {
    /// The caller cannot tell whether its unanswered attempts have taken effect.
    pub(crate) fn handle_reset(&mut self, ctx: &mut Ctx<'_>, from: NodeId) {
        let (edge, index, replica) = locate(ctx, from);
        if edge.options.skip_disconnected {
            self.disconnect(ctx, from);
        }
        let attempts = self.caller.attempts.iter().filter(|(_, attempt)| (attempt.edge, attempt.replica) == (index, replica));
        for (call, number) in attempts.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.end_attempt(ctx, call, number, Ending::Reset);
        }
    }

    pub(crate) fn handle_connection_refused(&mut self, ctx: &mut Ctx<'_>, from: NodeId, call: u64, number: u32) {
        if locate(ctx, from).0.options.skip_disconnected {
            self.disconnect(ctx, from);
        }
        if self.awaits(ctx, from, call, number) {
            self.end_attempt(ctx, call, number, Ending::NotConnected);
        }
    }

    /// Like gRPC's transparent retry, the first resend of a declined attempt costs no attempt and no budget.
    pub(crate) fn handle_declined(&mut self, ctx: &mut Ctx<'_>, from: NodeId, call: u64, number: u32) {
        self.disconnect(ctx, from);
        if self.awaits(ctx, from, call, number) && !self.resend(ctx, call, number) {
            self.end_attempt(ctx, call, number, Ending::NotConnected);
        }
    }

    /// Returns whether the attempt has moved to another replica.
    fn resend(&mut self, ctx: &mut Ctx<'_>, id: u64, number: u32) -> bool {
        let attempt = self.caller.attempts.get_mut(&(id, number)).expect("only an unanswered attempt is resent");
        let (edge, pool) = (&own_service(ctx).edges[attempt.edge], &mut self.caller.upstreams[attempt.edge].pool);
        if attempt.is_resent || !pool.has_connection() || !self.caller.calls.contains_key(&id) {
            return false;
        }
        pool.release(attempt.replica);
        attempt.replica = pool.choose(ctx, edge, self.agenda.now, attempt.request.work.key, &[]);
        attempt.position = pool.record_attempt(&edge.options, attempt.replica);
        attempt.is_resent = true;
        attempt.request.access = edge.options.first_access();
        attempt.request.timeout = attempt.timeout.map(|(end, _)| end.saturating_sub(self.agenda.now));
        ctx.send(edge.node(attempt.replica), Msg::Resend(attempt.request));
        ctx.fact(Event::Sent);
        true
    }

    /// Whether the attempt is unanswered, and has not moved away from the replica `from`.
    pub(super) fn awaits(&self, ctx: &Ctx<'_>, from: NodeId, call: u64, number: u32) -> bool {
        let attempt = self.caller.attempts.get(&(call, number));
        attempt.is_some_and(|attempt| !attempt.is_resent || own_service(ctx).edges[attempt.edge].node(attempt.replica) == from)
    }

    /// Takes a replica out of the balancer until it answers an attempt to connect.
    pub(crate) fn disconnect(&mut self, ctx: &Ctx<'_>, callee: NodeId) {
        let (edge, index, replica) = locate(ctx, callee);
        let pool = self.caller.pool(index);
        if pool.hosts[replica].reconnect.is_none() {
            pool.hosts[replica].reconnect = Some(self.agenda.add(edge.options.reconnect_every, Alarm::Reconnect { callee }));
            pool.list_usable(&edge.options);
        }
    }

    pub(crate) fn reconnect(&mut self, ctx: &mut Ctx<'_>, callee: NodeId) {
        let (edge, index, replica) = locate(ctx, callee);
        ctx.send(callee, Msg::Connect);
        let alarm = self.agenda.add(edge.options.reconnect_every, Alarm::Reconnect { callee });
        self.caller.pool(index).hosts[replica].reconnect = Some(alarm);
    }

    pub(crate) fn handle_connected(&mut self, ctx: &Ctx<'_>, from: NodeId) {
        let (edge, index, replica) = locate(ctx, from);
        let pool = self.caller.pool(index);
        self.agenda.cancel(pool.hosts[replica].reconnect.take());
        pool.list_usable(&edge.options);
    }
}
