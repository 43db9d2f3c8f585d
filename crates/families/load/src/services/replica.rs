//! The actor. It passes each event to the replica's serving side, its calling side or its autoscaler.

use super::Ctx;
use super::agenda::{Agenda, Alarm, Wake};
use super::caller::{Caller, Ending};
use super::checks::{INVARIANTS, Observer};
use super::messages::{Event, Msg, Work};
use super::options::{Service, Settings};
use super::scaling::Autoscaler;
use super::server::Server;
use super::shutdown::{self, Phase};
use quorate::objects::job::{Request, Response};
use quorate::prelude::*;
use quorate_engine::waits::name_timeout;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Replica {
    service_name: &'static str,
    pub(super) phase: Phase,
    pub(super) agenda: Agenda,
    pub(super) server: Server,
    pub(super) caller: Caller,
    pub(super) autoscaler: Autoscaler,
}

pub(super) fn own_service<'a>(ctx: &Ctx<'a>) -> &'a Service {
    ctx.options().service_of(ctx.node())
}

/// A byzantine node may send any message to any replica.
fn follows_graph(settings: &Settings, from: NodeId, to: NodeId, message: &Msg) -> bool {
    match *message {
        Msg::Call(_) | Msg::Resend(_) | Msg::Connect => settings.find_edge(from, to).is_some(),
        Msg::Usage { .. } => settings.index_of(from) == settings.index_of(to),
        Msg::Scale { replicas } => {
            settings.find_edge(to, from).is_some_and(|edge| (1..=edge.nodes.len()).contains(&(replicas as usize)))
        }
        _ => settings.find_edge(to, from).is_some(),
    }
}

impl Actor for Replica {
    type Options = Settings;
    type Message = Msg;
    type Timer = Wake;
    type Record = ();
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = Observer;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = INVARIANTS;

    quorate_engine::show_fields!();

    fn new(node: NodeId, _: u32, settings: &Settings) -> Replica {
        Replica { service_name: settings.service_of(node).name, caller: Caller::new(settings, node), ..Replica::default() }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, _: &[()]) {
        self.agenda.read_clock(ctx);
        ctx.fact(Event::Booted);
        if !own_service(ctx).subscribers.is_empty() {
            self.report_load(ctx);
        }
        self.start_scaling(ctx);
        self.start_sweeps(ctx);
        self.schedule_drain(ctx);
        self.settle(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.agenda.read_clock(ctx);
        if self.phase != Phase::Serving {
            return ctx.refuse(operation);
        }
        self.admit(ctx, Work { operation, key: request.key, size: request.size }, None);
        self.settle(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Msg) {
        if !follows_graph(ctx.options(), from, ctx.node(), &message) {
            return;
        }
        self.agenda.read_clock(ctx);
        match message {
            Msg::Call(request) | Msg::Resend(request) => self.handle_call(ctx, from, request),
            Msg::Reply { call, attempt, status } => self.handle_reply(ctx, from, call, attempt, status),
            Msg::Load { requests } => {
                let edge = ctx.options().edge_between(ctx.node(), from);
                self.caller.pool(edge).record_report(own_service(ctx).edges[edge].replica(from), requests);
            }
            Msg::Usage { permille } => self.autoscaler.record_usage(from, permille),
            Msg::Scale { replicas } => {
                let edge = ctx.options().edge_between(ctx.node(), from);
                self.caller.pool(edge).scale(&own_service(ctx).edges[edge].options, replicas);
            }
            Msg::Reset => self.handle_reset(ctx, from),
            Msg::ConnectionRefused { call, attempt } => self.handle_connection_refused(ctx, from, call, attempt),
            Msg::Draining => self.disconnect(ctx, from),
            Msg::Declined { call, attempt } => self.handle_declined(ctx, from, call, attempt),
            Msg::Connect if self.phase == Phase::Serving => ctx.send(from, Msg::Connected),
            Msg::Connect => {}
            Msg::Connected => self.handle_connected(ctx, from),
        }
        self.settle(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Wake) {
        self.agenda.timer_fired();
        self.agenda.read_clock(ctx);
        self.settle(ctx);
    }

    fn summary(&self) -> StateSummary {
        let waiting = self.server.queue.len() as u64;
        let role = match self.phase {
            Phase::Serving if self.caller.has_open_breaker() => "breaker open",
            Phase::Serving => self.service_name,
            Phase::Draining => "draining",
            Phase::Drained => "drained",
        };
        // Diagrams name only highlighted roles.
        StateSummary::new(role, (waiting > 0).then_some(("queue", waiting))).highlighted_if(true)
    }

    fn messages_while_down(&self, settings: &Settings, node: NodeId, arrived: Option<(NodeId, &Msg)>) -> Vec<(NodeId, Msg)> {
        shutdown::messages_while_down(settings.service_of(node), arrived)
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl Replica {
    /// Does all work that needs no further time. Every handler ends with it.
    fn settle(&mut self, ctx: &mut Ctx<'_>) {
        self.dispatch(ctx);
        while let Some(alarm) = self.agenda.pop_due() {
            self.handle_alarm(ctx, alarm);
            self.dispatch(ctx);
        }
        self.shed_excess(ctx);
        self.finish_draining(ctx);
        self.agenda.arm(ctx);
    }

    fn handle_alarm(&mut self, ctx: &mut Ctx<'_>, alarm: Alarm) {
        name_timeout(ctx, || match alarm {
            Alarm::Processed { task } => Some((self.server.operation_of(task)?, "ServiceTime")),
            Alarm::Timeout { call, .. } => Some((self.caller.operation_of(call)?, "Timeout")),
            Alarm::Retry { call } => Some((self.caller.operation_of(call)?, "Retry")),
            Alarm::Hedge { call } => Some((self.caller.operation_of(call)?, "Hedge")),
            _ => None,
        });
        match alarm {
            Alarm::Processed { task } => self.handle_processed(ctx, task),
            Alarm::Timeout { call, attempt } => self.end_attempt(ctx, call, attempt, Ending::Timeout),
            Alarm::Retry { call } => self.attempt(ctx, call),
            Alarm::Hedge { call } => self.hedge(ctx, call),
            Alarm::Readmit { edge, replica } => self.caller.pool(edge).readmit(&own_service(ctx).edges[edge].options, replica),
            Alarm::Sweep { edge } => self.sweep(ctx, edge),
            Alarm::Reconnect { callee } => self.reconnect(ctx, callee),
            Alarm::Drain => self.drain(ctx),
            Alarm::ReportLoad => self.report_load(ctx),
            Alarm::ReportUsage => self.report_usage(ctx),
            Alarm::DecideScale => self.decide_scale(ctx),
            Alarm::Scale { replicas } => self.scale(ctx, replicas),
        }
    }
}
