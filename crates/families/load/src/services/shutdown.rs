//! How a replica stops, as its callers see it: by draining, or by a crash that its machine reports.

use super::Ctx;
use super::agenda::Alarm;
use super::messages::{Event, Msg, Request};
use super::options::Service;
use super::replica::{Replica, own_service};
use quorate::prelude::*;

/// Only a restart leads back to `Serving`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Phase {
    #[default]
    Serving,
    Draining,
    Drained,
}

impl Replica {
    /// A replica that starts after its time to drain is the new process, and does not drain.
    pub(super) fn schedule_drain(&mut self, ctx: &Ctx<'_>) {
        if let Some(at) = own_service(ctx).drain_time(ctx.node()).filter(|at| *at > self.agenda.now) {
            self.agenda.add(at - self.agenda.now, Alarm::Drain);
        }
    }

    pub(super) fn drain(&mut self, ctx: &mut Ctx<'_>) {
        self.phase = Phase::Draining;
        ctx.multicast(own_service(ctx).callers.iter(), Msg::Draining);
        ctx.fact(Event::Draining);
    }

    pub(super) fn finish_draining(&mut self, ctx: &mut Ctx<'_>) {
        if self.phase == Phase::Draining && self.server.request_count() == 0 {
            self.phase = Phase::Drained;
            ctx.fact(Event::Drained);
        }
    }
}

/// See [`Actor::messages_while_down`].
pub(super) fn messages_while_down(service: &Service, arrived: Option<(NodeId, &Msg)>) -> Vec<(NodeId, Msg)> {
    match arrived {
        _ if !service.options.connections => Vec::new(),
        None => service.callers.iter().map(|caller| (caller, Msg::Reset)).collect(),
        Some((from, &(Msg::Call(Request { call, attempt, .. }) | Msg::Resend(Request { call, attempt, .. })))) => {
            vec![(from, Msg::ConnectionRefused { call, attempt })]
        }
        Some(_) => Vec::new(),
    }
}
