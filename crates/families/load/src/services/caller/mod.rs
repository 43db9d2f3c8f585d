//! The calling side of a replica: the attempts of each call, their timeouts, retries and hedges.

mod balancer;
mod breaker;
mod connections;
mod outliers;
mod pool;
mod retry;

use super::Ctx;
use super::agenda::{Alarm, AlarmId};
use super::messages::{Access, Event, Msg, Request, Status, Work};
use super::metrics::Measure;
use super::options::{Balancer, CallOptions, Edge, Mistake, RetryAvoids, RetryOn, Settings};
use super::replica::{Replica, own_service};
use super::server::Task;
use breaker::{Breaker, Transition};
use pool::Pool;
use quorate::prelude::*;
use quorate_engine::waits::start_timeout;
use retry::{Backoff, RetryBudget};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Caller {
    /// One for each edge of the service.
    upstreams: Vec<Upstream>,
    calls: ChunkMap<u64, Call>,
    /// By call and number. The slower attempt of a hedged call outlives the call.
    attempts: ChunkMap<(u64, u32), Attempt>,
    ids: IdGenerator,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Upstream {
    pool: Pool,
    breaker: Breaker,
    budget: RetryBudget,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Call {
    task: u64,
    edge: usize,
    work: Work,
    started: Nanos,
    deadline: Option<Nanos>,
    progress: Progress,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Progress {
    attempt_count: u32,
    unanswered_count: u32,
    /// The replicas that the next attempt avoids, the latest last.
    avoided: Vec<usize>,
    hedge: Option<AlarmId>,
    backoff: Backoff,
    /// Whether the budget has granted this call a retry or a hedge.
    is_retrying: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Attempt {
    edge: usize,
    replica: usize,
    request: Request,
    /// A reading of [`Replica::stopwatch`].
    sent: i64,
    /// The replica's load, including this attempt.
    position: u32,
    breaker_epoch: u64,
    timeout: Option<AlarmId>,
    is_resent: bool,
}

/// How an attempt ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    Reply(Status),
    Timeout,
    /// The replica crashed, before or after it processed the request.
    Reset,
    /// The replica was down or draining, and did not take the request.
    NotConnected,
}

impl Ending {
    fn allows_retry(self, settings: &Settings, options: &CallOptions) -> bool {
        let is_safe = match self {
            Ending::Reply(Status::Refused) | Ending::NotConnected => true,
            Ending::Timeout if settings.has(Mistake::RetryUnsafe) => true,
            _ => options.idempotent,
        };
        let is_covered = match options.retry_on {
            RetryOn::Any => true,
            RetryOn::Error => self != Ending::Timeout,
            RetryOn::ConnectFailure => self == Ending::NotConnected,
        };
        is_safe && is_covered
    }
}

impl Upstream {
    fn grants_retry(&mut self, ctx: &mut Ctx<'_>, edge: usize, progress: &mut Progress) -> bool {
        let options = &own_service(ctx).edges[edge].options;
        let is_granted = self.budget.grants(options, self.pool.unanswered_count(), &mut progress.is_retrying);
        if !is_granted {
            report_denied_retry(ctx, edge, "budget");
        }
        is_granted
    }
}

fn report_denied_retry(ctx: &mut Ctx<'_>, edge: usize, limit: &'static str) {
    let service = ctx.options().services[own_service(ctx).edges[edge].callee].name;
    ctx.fact(Event::RetryDenied { edge, service, limit });
}

impl Caller {
    pub(super) fn operation_of(&self, call: u64) -> Option<OpId> {
        self.calls.get(&call).map(|call| call.work.operation)
    }

    pub(super) fn new(settings: &Settings, node: NodeId) -> Caller {
        let upstream = |edge: &Edge| Upstream {
            pool: Pool::new(&settings.services[edge.callee], &edge.options, node),
            breaker: Breaker::default(),
            budget: RetryBudget::new(&edge.options),
        };
        Caller { upstreams: settings.service_of(node).edges.iter().map(upstream).collect(), ..Caller::default() }
    }

    pub(super) fn has_open_breaker(&self) -> bool {
        self.upstreams.iter().any(|upstream| !upstream.breaker.is_closed())
    }

    pub(super) fn pool(&mut self, edge: usize) -> &mut Pool {
        &mut self.upstreams[edge].pool
    }
}

/// The earlier of `deadline` and the end of `limit`. A limit of 0 is none.
fn earliest(deadline: Option<Nanos>, now: Nanos, limit: Nanos) -> Option<Nanos> {
    deadline.into_iter().chain((limit > 0).then_some(now + limit)).min()
}

impl Replica {
    pub(super) fn start_call(&mut self, ctx: &mut Ctx<'_>, task: &Task, edge: usize) {
        let (options, now) = (&own_service(ctx).edges[edge].options, self.agenda.now);
        let (id, deadline) = (self.caller.ids.next(ctx), earliest(task.deadline, now, options.deadline));
        let call = Call { task: task.id, edge, work: task.work, started: now, deadline, progress: Progress::default() };
        self.caller.calls.insert(id, call);
        self.caller.upstreams[edge].budget.start_call(options);
        self.attempt(ctx, id);
    }

    /// Sends the next attempt, unless the deadline, the limit on requests, ejections or the breaker forbid it.
    pub(super) fn attempt(&mut self, ctx: &mut Ctx<'_>, id: u64) {
        let (call, now) = (&self.caller.calls[&id], self.agenda.now);
        let (edge, upstream) = (&own_service(ctx).edges[call.edge], &mut self.caller.upstreams[call.edge]);
        let has_time = call.deadline.is_none_or(|deadline| now < deadline);
        let has_room = edge.options.max_requests == 0 || upstream.pool.unanswered_count() < edge.options.max_requests;
        let has_replica = !upstream.pool.usable.is_empty();
        if has_time && !has_room && call.progress.attempt_count > 0 {
            report_denied_retry(ctx, call.edge, "max-requests");
        }
        if has_time && has_room && has_replica && upstream.breaker.admits(ctx.options(), &edge.options, now) {
            self.send_attempt(ctx, edge, id);
        } else if call.progress.unanswered_count == 0 {
            self.end_call(ctx, id, false);
        }
    }

    fn send_attempt(&mut self, ctx: &mut Ctx<'_>, edge: &Edge, id: u64) {
        let (options, now, sent) = (&edge.options, self.agenda.now, self.stopwatch(ctx, edge));
        let call = self.caller.calls.get_mut(&id).expect("only a call in progress makes attempts");
        let (Upstream { pool, breaker, .. }, progress) = (&mut self.caller.upstreams[call.edge], &mut call.progress);
        let replica = pool.choose(ctx, edge, now, call.work.key, &progress.avoided);
        if options.retry_avoids != RetryAvoids::None && options.attempts > 1 {
            progress.avoided.retain(|tried| options.retry_avoids == RetryAvoids::Tried && *tried != replica);
            progress.avoided.push(replica);
        }
        progress.attempt_count += 1;
        progress.unanswered_count += 1;
        let (attempt, timeout) = (progress.attempt_count, earliest(call.deadline, now, options.timeout).map(|end| end - now));
        let request = Request { call: id, attempt, work: call.work, access: options.first_access(), timeout };
        ctx.attribute_to(call.work.operation);
        ctx.send(edge.node(replica), Msg::Call(request));
        ctx.fact(Event::Sent);

        start_timeout(ctx, call.work.operation, "Timeout");
        let timeout = timeout.map(|timeout| self.agenda.add(timeout, Alarm::Timeout { call: id, attempt }));
        let (position, breaker_epoch) = (pool.record_attempt(options, replica), breaker.epoch());
        let pending = Attempt { edge: call.edge, replica, request, sent, position, breaker_epoch, timeout, is_resent: false };
        self.caller.attempts.insert((id, attempt), pending);
        if options.hedging_delay > 0 && attempt < options.attempts {
            start_timeout(ctx, call.work.operation, "Hedge");
            progress.hedge = Some(self.agenda.add(options.hedging_delay, Alarm::Hedge { call: id }));
        }
    }

    /// The clock on which the balancer measures response times.
    fn stopwatch(&self, ctx: &mut Ctx<'_>, edge: &Edge) -> i64 {
        let is_timed = matches!(edge.options.balancer, Balancer::LeastResponseTime | Balancer::Adaptive | Balancer::Predictive);
        if is_timed && ctx.options().has(Mistake::WallClockDuration) { ctx.wall_clock() } else { self.agenda.now as i64 }
    }

    pub(super) fn hedge(&mut self, ctx: &mut Ctx<'_>, id: u64) {
        let call = self.caller.calls.get_mut(&id).expect("the end of a call cancels its hedge");
        call.progress.hedge = None;
        if self.caller.upstreams[call.edge].grants_retry(ctx, call.edge, &mut call.progress) {
            self.attempt(ctx, id);
        } else if call.progress.unanswered_count == 0 {
            if !ctx.options().has(Mistake::HedgeHangs) {
                self.end_call(ctx, id, false);
            } else if let Some(deadline) = call.deadline {
                self.agenda.add(deadline.saturating_sub(self.agenda.now), Alarm::Retry { call: id });
            }
        }
    }

    /// gRFC A6: a failure cuts the hedging delay short, and one that allows no retry ends the whole call.
    fn hedge_after_failure(&mut self, ctx: &mut Ctx<'_>, id: u64, ending: Ending) {
        let call = self.caller.calls.get_mut(&id).expect("only a call in progress hedges");
        let (options, progress) = (&own_service(ctx).edges[call.edge].options, &mut call.progress);
        let is_exhausted = progress.attempt_count >= options.attempts;
        if !ending.allows_retry(ctx.options(), options) || is_exhausted && progress.unanswered_count == 0 {
            return self.end_call(ctx, id, false);
        }
        let waits = progress.hedge.is_some() && ctx.options().has(Mistake::HedgeWaits);
        if !is_exhausted && !waits {
            self.agenda.cancel(progress.hedge);
            self.hedge(ctx, id);
        }
    }

    pub(super) fn handle_reply(&mut self, ctx: &mut Ctx<'_>, from: NodeId, id: u64, number: u32, status: Status) {
        if !self.awaits(ctx, from, id, number) {
            return;
        }
        let Status::Version(version) = status else { return self.end_attempt(ctx, id, number, Ending::Reply(status)) };
        if let Some(attempt) = self.caller.attempts.get_mut(&(id, number))
            && attempt.request.access == Access::Read
        {
            attempt.request.access = Access::Write(version);
            attempt.request.timeout = attempt.timeout.map(|(end, _)| end.saturating_sub(self.agenda.now));
            ctx.send(own_service(ctx).edges[attempt.edge].node(attempt.replica), Msg::Call(attempt.request));
        }
    }

    pub(super) fn end_attempt(&mut self, ctx: &mut Ctx<'_>, id: u64, number: u32, ending: Ending) {
        let Some(attempt) = self.caller.attempts.remove(&(id, number)) else { return };
        self.agenda.cancel(attempt.timeout);
        if ending == Ending::Timeout {
            ctx.fact(Event::TimedOut { callee: own_service(ctx).edges[attempt.edge].node(attempt.replica) });
        }
        let is_success =
            ending == Ending::Reply(Status::Served) || ending == Ending::Timeout && ctx.options().has(Mistake::SilenceIsSuccess);
        self.record_result(ctx, &attempt, is_success);
        let Some(call) = self.caller.calls.get_mut(&id) else { return };
        call.progress.unanswered_count -= 1;
        if !is_success && own_service(ctx).edges[call.edge].options.hedges_on_failure() {
            self.hedge_after_failure(ctx, id, ending);
        } else if is_success || call.progress.unanswered_count == 0 && !self.schedule_retry(ctx, id, ending) {
            self.end_call(ctx, id, is_success);
        }
    }

    /// Tells the balancer, the budget and the breaker how an attempt ended.
    fn record_result(&mut self, ctx: &mut Ctx<'_>, attempt: &Attempt, is_success: bool) {
        let (edge, now) = (&own_service(ctx).edges[attempt.edge], self.agenda.now);
        let (options, callee) = (&edge.options, edge.node(attempt.replica));
        let response_time = self.stopwatch(ctx, edge) - attempt.sent;
        if !is_success && options.hedges_on_failure() {
            ctx.fact(Event::HedgeDue { call: attempt.request.call });
        }
        ctx.fact(Event::AttemptEnded { callee, is_success, response_time });
        let pool = self.caller.pool(attempt.edge);
        let penalty = if is_success || ctx.options().has(Mistake::Sinkhole) { 0 } else { options.error_penalty };
        pool.record_response(attempt, now, response_time, penalty);
        if pool.hosts[attempt.replica].health.record_result(options, is_success) {
            self.eject(ctx, attempt.edge, attempt.replica);
        }
        let Upstream { breaker, budget, .. } = &mut self.caller.upstreams[attempt.edge];
        budget.record_result(options, is_success);
        let service = ctx.options().services[edge.callee].name;
        match breaker.record_result(options, now, attempt.breaker_epoch, is_success) {
            Some(Transition::Opened) => ctx.fact(Event::BreakerOpened { edge: attempt.edge, service }),
            Some(Transition::Closed) => ctx.fact(Event::BreakerClosed { edge: attempt.edge, service }),
            None => {}
        }
    }

    /// Returns whether the call gets another attempt.
    fn schedule_retry(&mut self, ctx: &mut Ctx<'_>, id: u64, ending: Ending) -> bool {
        let (settings, call) = (ctx.options(), self.caller.calls.get_mut(&id).expect("only a call in progress retries"));
        let (options, progress) = (&own_service(ctx).edges[call.edge].options, &mut call.progress);
        self.agenda.cancel(progress.hedge.take());
        if !ending.allows_retry(settings, options) || progress.attempt_count >= options.attempts {
            return false;
        }
        let wait = progress.backoff.next_wait(ctx, options);
        let skips_budget = ending == Ending::Timeout && settings.has(Mistake::UnbudgetedRetries);
        let is_granted = call.deadline.is_none_or(|deadline| self.agenda.now + wait < deadline)
            && (skips_budget || self.caller.upstreams[call.edge].grants_retry(ctx, call.edge, progress));
        if is_granted {
            self.agenda.add(wait, Alarm::Retry { call: id });
        }
        is_granted
    }

    fn end_call(&mut self, ctx: &mut Ctx<'_>, id: u64, is_success: bool) {
        let call = self.caller.calls.remove(&id).expect("a call ends once");
        let edge = &own_service(ctx).edges[call.edge];
        self.agenda.cancel(call.progress.hedge);
        self.caller.upstreams[call.edge].budget.end_call(call.progress.is_retrying);
        ctx.fact(Event::CallEnded { edge: call.edge, call: id, is_success });
        if is_success {
            ctx.observe_as(ctx.options().services[edge.callee].name, Measure::Latency, self.agenda.now - call.started);
        }
        self.handle_call_result(ctx, call.task, is_success || edge.options.optional);
    }
}
