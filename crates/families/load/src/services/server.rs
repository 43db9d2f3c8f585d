//! The serving side of a replica: admits requests, gives them to workers, starts their calls, and answers.

use super::Ctx;
use super::agenda::Alarm;
use super::messages::{Access, Event, Msg, Request, Status, Work};
use super::metrics::Measure;
use super::options::{CallOrder, Discipline};
use super::queue::{Codel, Queue};
use super::replica::{Replica, own_service};
use super::scaling::Workers;
use super::shutdown::Phase;
use quorate::objects::job::Response;
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};

/// Over 30 years. It keeps a huge job from overflowing the clock.
const SERVICE_TIME_MAX: Nanos = 1 << 60;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Server {
    pub(super) queue: Queue,
    pub(super) workers: Workers,
    codel: Codel,
    /// The requests that have left the queue and have no answer yet.
    running: ChunkMap<u64, Task>,
    task_count: u64,
    /// By key, for optimistic calls.
    versions: ChunkMap<u32, u64>,
    /// The attempts that are not idempotent, so that a copy made by the network has no effect.
    seen: ChunkSet<(NodeId, u64, u32, bool)>,
}

impl Server {
    pub(super) fn operation_of(&self, task: u64) -> Option<OpId> {
        self.running.get(&task).map(|task| task.work.operation)
    }

    pub(super) fn request_count(&self) -> usize {
        self.queue.len() + self.running.len()
    }
}

/// A request at this replica.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Task {
    pub(super) id: u64,
    pub(super) work: Work,
    /// Set only if the service enforces deadlines.
    pub(super) deadline: Option<Nanos>,
    /// `None` for a client's request.
    origin: Option<(NodeId, Request)>,
    arrived: Nanos,
    next_edge: usize,
    pending_calls: u32,
}

/// Like [`Context::chance`], but a certain result takes no draw, which keeps recorded runs short.
fn happens(ctx: &mut Ctx<'_>, probability: f64) -> bool {
    probability >= 1.0 || probability > 0.0 && ctx.chance(probability)
}

impl Replica {
    pub(super) fn handle_call(&mut self, ctx: &mut Ctx<'_>, from: NodeId, request: Request) {
        let edge = &ctx.options().service_of(from).edges[ctx.options().edge_between(from, ctx.node())];
        let identity = (from, request.call, request.attempt, request.access == Access::Read);
        if !edge.options.idempotent && !self.server.seen.insert(identity) {
            return;
        }
        // A write continues an attempt that the replica has already taken.
        if self.phase == Phase::Serving || matches!(request.access, Access::Write(_)) {
            self.admit(ctx, request.work, Some((from, request)));
        } else {
            ctx.send(from, Msg::Declined { call: request.call, attempt: request.attempt });
        }
    }

    pub(super) fn admit(&mut self, ctx: &mut Ctx<'_>, work: Work, origin: Option<(NodeId, Request)>) {
        let (service, now) = (own_service(ctx), self.agenda.now);
        let queue_length = self.server.queue.len() as u64;
        ctx.fact(Event::Arrived { queue_length });
        ctx.observe_as(service.name, Measure::Queue, queue_length);
        let timeout = origin.and_then(|(_, request)| request.timeout).filter(|_| service.options.enforce_deadlines);
        let deadline = timeout.map(|timeout| now + timeout.saturating_sub(service.options.deadline_margin));
        self.server.task_count += 1;
        let task = Task { id: self.server.task_count, work, deadline, origin, arrived: now, next_edge: 0, pending_calls: 0 };
        let group_failure_rate = service.group_at(ctx.node(), now).map_or(0.0, |group| group.failure_rate);
        if happens(ctx, service.options.failure_rate.max(group_failure_rate)) {
            task.answer(ctx, Status::Refused);
        } else {
            begin_wait(ctx, work.operation, Delay::Queue);
            self.server.queue.push(service.options.queue, task);
        }
    }

    pub(super) fn shed_excess(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(task) = self.server.queue.pop_excess(own_service(ctx).options.queue_limit) {
            task.shed(ctx);
        }
    }

    /// Gives waiting requests to the idle workers.
    pub(super) fn dispatch(&mut self, ctx: &mut Ctx<'_>) {
        let (service, now) = (own_service(ctx), self.agenda.now);
        let options = &service.options;
        while self.server.workers.busy() < options.workers
            && let Some(task) = self.server.queue.pop()
        {
            let expected_time = service.mean_service_time.saturating_mul(task.work.size);
            let is_late = task.deadline.is_some_and(|deadline| deadline.saturating_sub(now) <= expected_time);
            if is_late || options.queue == Discipline::Codel && self.server.codel.sheds(options, now, now - task.arrived) {
                task.shed(ctx);
            } else {
                self.begin(ctx, task);
            }
        }
    }

    fn begin(&mut self, ctx: &mut Ctx<'_>, task: Task) {
        end_wait(ctx, task.work.operation);
        let (service, now) = (own_service(ctx), self.agenda.now);
        let factor = task.work.size as f64 * service.group_at(ctx.node(), now).map_or(1.0, |group| group.slowdown);
        let recorded = ctx.recorded_service_time(task.work.operation).filter(|_| task.origin.is_none());
        let drawn = match (recorded, service.options.service_time.distribution()) {
            (Some(ns), _) | (None, &Distribution::Constant { ns }) => ns,
            _ => ctx.draw(&service.options.service_time),
        };
        let service_time = ((drawn as f64 * factor) as Nanos).min(SERVICE_TIME_MAX);
        ctx.fact(Event::Began { wait: now - task.arrived, service_time, is_urgent: task.work.key == 0 });
        ctx.meter_job(now - task.arrived, service_time / u64::from(service.options.workers));
        self.server.workers.acquire(now);
        self.server.running.insert(task.id, task);
        self.agenda.add(service_time, Alarm::Processed { task: task.id });
    }

    pub(super) fn handle_processed(&mut self, ctx: &mut Ctx<'_>, id: u64) {
        if !own_service(ctx).options.blocking {
            self.server.workers.release(self.agenda.now);
        }
        let Task { work, origin, .. } = self.server.running[&id];
        let version = self.server.versions.get(&work.key).copied().unwrap_or(0);
        match origin.map_or(Access::Plain, |(_, request)| request.access) {
            Access::Plain => self.start_next_calls(ctx, id),
            Access::Read => self.finish(ctx, id, Status::Version(version)),
            Access::Write(expected) if expected != version => self.finish(ctx, id, Status::Refused),
            Access::Write(_) => {
                self.server.versions.insert(work.key, version + 1);
                self.start_next_calls(ctx, id);
            }
        }
    }

    /// Answers the request if no call is left.
    fn start_next_calls(&mut self, ctx: &mut Ctx<'_>, id: u64) {
        let service = own_service(ctx);
        let task = self.server.running.get_mut(&id).expect("only a running request makes calls");
        let mut edges = Vec::new();
        while let Some(edge) = service.edges.get(task.next_edge)
            && (edges.is_empty() || service.options.calls == CallOrder::Parallel)
        {
            if happens(ctx, edge.options.probability) {
                edges.extend(std::iter::repeat_n(task.next_edge, edge.options.fanout as usize));
            }
            task.next_edge += 1;
        }
        if edges.is_empty() {
            return self.finish(ctx, id, Status::Served);
        }
        task.pending_calls = edges.len() as u32;
        let task = *task;
        for edge in edges {
            self.start_call(ctx, &task, edge);
        }
    }

    /// A request fails with its first required call that fails. Its other calls run on, and their results are ignored.
    pub(super) fn handle_call_result(&mut self, ctx: &mut Ctx<'_>, id: u64, may_continue: bool) {
        let Some(task) = self.server.running.get_mut(&id) else { return };
        task.pending_calls -= 1;
        if !may_continue {
            self.finish(ctx, id, Status::Failed);
        } else if task.pending_calls == 0 {
            self.start_next_calls(ctx, id);
        }
    }

    fn finish(&mut self, ctx: &mut Ctx<'_>, id: u64, status: Status) {
        if own_service(ctx).options.blocking {
            self.server.workers.release(self.agenda.now);
        }
        self.server.running.remove(&id).expect("a request finishes once").answer(ctx, status);
    }

    pub(super) fn report_load(&mut self, ctx: &mut Ctx<'_>) {
        let service = own_service(ctx);
        let requests = self.server.request_count() as u32;
        ctx.multicast(service.subscribers.iter(), Msg::Load { requests });
        self.agenda.add(service.options.report_every, Alarm::ReportLoad);
    }
}

impl Task {
    fn shed(self, ctx: &mut Ctx<'_>) {
        end_wait(ctx, self.work.operation);
        ctx.fact(Event::Shed);
        ctx.meter_drop();
        self.answer(ctx, Status::Refused);
    }

    fn answer(self, ctx: &mut Ctx<'_>, status: Status) {
        match self.origin {
            Some((caller, Request { call, attempt, .. })) => {
                ctx.attribute_to(self.work.operation);
                ctx.send(caller, Msg::Reply { call, attempt, status });
                ctx.fact(Event::Sent);
            }
            None if status == Status::Served => ctx.reply(self.work.operation, Response::Done),
            None => ctx.refuse(self.work.operation),
        }
    }
}
