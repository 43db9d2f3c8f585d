//! A node of `sharded-store`, which passes each event to its router, its shard or its controller.

use super::controller::{CONTROLLER, Controller};
use super::message::{Fact, Message, Record, Timer};
use super::options::Settings;
use super::router::Router;
use super::shard::Shard;
use quorate::lost_disk::is_disk_lost;
use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;

pub(super) type Ctx<'a> = Context<'a, Node>;
pub(super) type Log = Outbox<Message, Response>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Node {
    router: Router,
    pub(super) shard: Shard,
    /// Idle except on [`CONTROLLER`].
    pub(super) controller: Controller,
    log: Log,
    resend_timer: ResendTimer,
}

impl Node {
    pub(super) fn is_busy(&self) -> bool {
        self.router.is_busy() || self.shard.is_busy() || self.controller.is_busy()
    }

    fn arm_if_busy(&mut self, ctx: &mut Ctx<'_>) {
        if self.is_busy() {
            self.resend_timer.arm(ctx, Timer::Resend, ctx.options().resending.interval());
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("open operations", self.router.is_busy().into()),
            ("locks or moving keys", self.shard.is_busy().into()),
            ("changes of members", self.controller.is_busy().into()),
        ])
    }
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, options: &Settings) -> Node {
        Node { controller: Controller::new(options), ..Node::default() }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        if is_disk_lost(ctx) {
            return ctx.halt();
        }
        self.log = Outbox::recovered(records);
        for record in records {
            match record {
                Record::Shard(record) => self.shard.apply(ctx.options(), record),
                Record::Committed(attempt, response) => _ = self.router.committed.insert(*attempt, response.clone()),
                Record::Controller(record) => self.controller.apply(record),
            }
        }
        self.shard.resume(ctx, &mut self.log);
        self.arm_if_busy(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Change(_) if ctx.node() != CONTROLLER => ctx.redirect(operation, CONTROLLER),
            Request::Change(command) => self.controller.handle_change(ctx, &mut self.log, operation, command),
            request => self.router.handle_request(ctx, operation, request),
        }
        self.arm_if_busy(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        let Node { router, shard, controller, log, .. } = self;
        match message {
            Message::Call { call } => shard.handle_call(ctx, log, call),
            Message::Result { response, id } => router.handle_result(ctx, id.attempt, response),
            Message::Moved { owner, id } | Message::Located { owner, id } => router.redirect(ctx, id, owner, None),
            Message::Ask { target, epoch, id } => router.redirect(ctx, id, target, Some(epoch)),
            Message::Locate(id) => ctx.send(from, Message::Located { owner: controller.table.owner(ctx.options(), id.slot), id }),
            Message::Prepared { values, id } => router.handle_prepared(ctx, log, from, id, values),
            Message::Conflict(attempt) => router.handle_conflict(ctx, attempt),
            Message::Commit { response, attempt } => shard.resolve(ctx, log, attempt, Some(response)),
            Message::Abort(attempt) => shard.resolve(ctx, log, attempt, None),
            Message::Inquire(attempt) => router.send_decision(ctx, log, from, attempt),
            Message::Migrate(plan) => shard.handle_migrate(ctx, log, plan),
            Message::Import { step, id } => shard.handle_import(ctx, log, from, id, step),
            Message::Imported(id) => shard.handle_imported(ctx, log, id),
            Message::Migrated { epoch } => controller.handle_migrated(ctx, log, epoch),
        }
        self.arm_if_busy(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Backoff => self.router.retry_postponed(ctx),
            Timer::Resend => {
                self.resend_timer.fired();
                ctx.repeating(|ctx| self.router.resend(ctx));
                ctx.repeating(|ctx| self.shard.resend(ctx, &mut self.log));
                ctx.repeating(|ctx| self.controller.resend(ctx, &mut self.log));
            }
        }
        self.arm_if_busy(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.log.synced(ctx, upto);
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    fn summary(&self) -> StateSummary {
        let Shard { migrations, locks, entries, .. } = &self.shard;
        let states =
            [(migrations.is_exporting(), "migrating"), (migrations.is_importing(), "importing"), (!locks.is_empty(), "in doubt")];
        let state = states.into_iter().find_map(|(applies, name)| applies.then_some(name));
        StateSummary::new(state.unwrap_or("stable"), [("keys", entries.len() as u64)]).highlighted_if(state.is_some())
    }
}
