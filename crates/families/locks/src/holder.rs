//! The lock client (holder). For each update, the holder acquires the lock, reads a counter from the protected resource, works,
//! writes the counter back, and releases the lock. "Step 1" to "Step 5" refer to "The Redlock algorithm" in the Redis
//! documentation. The other lock services use the same steps, but need a grant from only one server.

use super::clocks::Clock;
use super::fact::Fact;
use super::message::{Lease, LeaseId, Message, Timer};
use super::node::{Ctx, resource_node};
use super::options::{Mistake, Options, Service};
use quorate::machine::Response;
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};
use std::collections::VecDeque;

/// A client's update, which adds `amount` to the counter under `key`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Increment {
    pub(super) operation: OpId,
    pub(super) key: u32,
    pub(super) amount: i64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Holder {
    /// Queued updates; the first is in progress. Invariant: empty if and only if the phase is [`Phase::Idle`].
    pub(super) pending_updates: VecDeque<Increment>,
    phase: Phase,
    /// The server to ask next: the presumed leader or primary. Redlock asks all servers.
    pub(super) target_server: NodeId,
    lease_numbers: IdGenerator,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// No update is pending.
    Idle,
    /// Waits for grants.
    Acquiring(Attempt),
    /// Waits before the next attempt.
    BackingOff,
    /// Holds the lock until `valid_until`, in nanoseconds on the monotonic clock.
    Holding { lease: Lease, valid_until: u64, step: SectionStep },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Attempt {
    /// The requested lease. Only Redlock keeps this lease's random token; the other services' servers assign the token.
    lease: Lease,
    /// When the request was sent, in nanoseconds on the monotonic clock. No server can have started the lease earlier.
    requested_at: u64,
    granted_by: Vec<NodeId>,
    refused_by: ChunkSet<NodeId>,
}

/// Progress through the critical section. `Working` and `Writing` carry the value to write.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum SectionStep {
    Reading,
    Working(i64),
    Writing(i64),
}

fn is_redlock(options: &Options) -> bool {
    matches!(options.service, Service::Redlock(_))
}

/// The number of servers asked in one attempt. The holder needs grants from a majority of them.
pub(super) fn servers_per_attempt(options: &Options) -> usize {
    if is_redlock(options) { options.server_count as usize } else { 1 }
}

impl Holder {
    pub(super) fn new() -> Holder {
        Holder {
            pending_updates: VecDeque::new(),
            phase: Phase::Idle,
            target_server: NodeId(0),
            lease_numbers: IdGenerator::default(),
        }
    }

    /// Queues a client's update, unless the update is already queued. Starts acquiring the lock if the holder is idle.
    pub(super) fn enqueue(&mut self, ctx: &mut Ctx<'_>, increment: Increment) {
        if !self.pending_updates.contains(&increment) {
            self.pending_updates.push_back(increment);
            begin_wait(ctx, increment.operation, Delay::Queue);
        }
        if self.phase == Phase::Idle {
            self.start_attempt(ctx);
        }
    }

    /// Steps 1 and 2: records the time, then requests the lock for the first queued update.
    fn start_attempt(&mut self, ctx: &mut Ctx<'_>) {
        let Some(&Increment { operation, key, .. }) = self.pending_updates.front() else {
            self.phase = Phase::Idle;
            return ctx.cancel_timer(Timer::Holder);
        };
        let (id, requested_at) = (LeaseId { holder: ctx.node(), number: self.lease_numbers.next(ctx) }, ctx.monotonic_clock());
        // A hash stands in for Redlock's random value, because exhaustive exploration would branch on every random choice.
        let lease = Lease { key, id, token: (id, requested_at).wire_digest() };
        self.phase = Phase::Acquiring(Attempt { lease, requested_at, granted_by: Vec::new(), refused_by: ChunkSet::new() });
        end_wait(ctx, operation);
        ctx.attribute_to(operation);
        ctx.fact(Fact::Requested { key, elapsed: requested_at });
        self.send_to_servers(ctx, Message::Acquire { key, id });
        ctx.set_timer(Timer::Holder, ctx.options().reply_timeout);
    }

    /// Steps 3 and 4: the holder has the lock if enough servers granted it and the lease has not expired yet.
    pub(super) fn handle_granted(&mut self, ctx: &mut Ctx<'_>, from: NodeId, granted: Lease) {
        let options = ctx.options();
        let attempt = match &mut self.phase {
            Phase::Acquiring(attempt) if attempt.lease.id == granted.id => attempt,
            Phase::Holding { lease, .. } if lease.id == granted.id => return,
            // The grant is for an abandoned attempt. Release it, or the lock would stay taken until the lease expires.
            _ => return ctx.send(from, Message::Release(granted)),
        };
        if !attempt.granted_by.contains(&from) || options.has_mistake(Mistake::CountsDuplicateGrants) {
            attempt.granted_by.push(from);
        }
        if 2 * attempt.granted_by.len() <= servers_per_attempt(options) {
            return;
        }
        let lease = if is_redlock(options) { attempt.lease } else { granted };
        let now = ctx.monotonic_clock();
        let valid_until = options.usable_lease_duration()
            + if options.has_mistake(Mistake::CountsLeaseFromGrant) { now } else { attempt.requested_at };
        if now >= valid_until {
            self.send_to_servers(ctx, Message::Release(lease));
            return self.back_off(ctx);
        }
        ctx.fact(Fact::Acquired { lease, valid_until });
        self.phase = Phase::Holding { lease, valid_until, step: SectionStep::Reading };
        send_to_resource_with_timeout(ctx, Message::Read(lease));
    }

    /// Abandons the attempt once so many servers have refused that a majority is impossible.
    pub(super) fn handle_busy(&mut self, ctx: &mut Ctx<'_>, from: NodeId, id: LeaseId) {
        let Some(attempt) = self.current_attempt(id) else { return };
        attempt.refused_by.insert(from);
        if 2 * attempt.refused_by.len() >= servers_per_attempt(ctx.options()) {
            begin_wait(ctx, self.pending_updates[0].operation, Delay::Lock);
            self.abandon_attempt(ctx);
        }
    }

    pub(super) fn handle_not_leader(&mut self, ctx: &mut Ctx<'_>, id: LeaseId, leader: Option<NodeId>) {
        if self.current_attempt(id).is_some() {
            self.target_server = leader.unwrap_or(self.next_server(ctx.options()));
            self.abandon_attempt(ctx);
        }
    }

    /// Handles the resource's reply to the read, and starts the work if the lease is valid. Without renewals, the rest of the
    /// lease must cover the work, unless not even a whole lease would.
    pub(super) fn handle_value(&mut self, ctx: &mut Ctx<'_>, id: LeaseId, value: i64) {
        let Phase::Holding { lease, valid_until, step: step @ SectionStep::Reading } = &mut self.phase else { return };
        if lease.id != id {
            return;
        }
        // Checking the lease again just before the write would not make the write safe: a pause can follow any check.
        let elapsed = ctx.monotonic_clock();
        let fits_one_lease = ctx.options().work_duration < ctx.options().usable_lease_duration();
        let needed_time = if fits_one_lease && ctx.options().renew_interval == 0 { ctx.options().work_duration } else { 0 };
        if elapsed + needed_time >= *valid_until {
            return self.release_and_retry(ctx);
        }
        *step = SectionStep::Working(value.wrapping_add(self.pending_updates[0].amount));
        ctx.set_timer(Timer::Holder, ctx.options().work_duration);
        ctx.fact(Fact::Working { elapsed });
    }

    /// Completes the current update, and starts on the next.
    pub(super) fn handle_written(&mut self, ctx: &mut Ctx<'_>, id: LeaseId) {
        if self.holds_lease(id) {
            self.release(ctx);
            if let Some(Increment { operation, .. }) = self.pending_updates.pop_front() {
                ctx.reply(operation, Response::Done);
            }
            self.start_attempt(ctx);
        }
    }

    pub(super) fn handle_rejected(&mut self, ctx: &mut Ctx<'_>, id: LeaseId) {
        if self.holds_lease(id) {
            self.release_and_retry(ctx);
        }
    }

    /// Handles the holder's only timer. Depending on the phase, the timer ends a backoff, an attempt to acquire, the work, or the
    /// wait for the resource's reply.
    pub(super) fn handle_timer(&mut self, ctx: &mut Ctx<'_>) {
        let (lease, valid_until, step) = match &mut self.phase {
            Phase::Idle | Phase::BackingOff => return self.start_attempt(ctx),
            Phase::Acquiring(_) => {
                self.target_server = self.next_server(ctx.options());
                return self.abandon_attempt(ctx);
            }
            Phase::Holding { lease, valid_until, step } => (*lease, *valid_until, step),
        };
        let now = ctx.monotonic_clock();
        // The checks count the following access as a use of the lease, and need this reading to notice a slow clock.
        ctx.fact(Fact::ClockRead(Clock::Elapsed, now.cast_signed()));
        let (operation, has_expired) = (self.pending_updates[0].operation, now >= valid_until);
        match *step {
            SectionStep::Working(value) => {
                *step = SectionStep::Writing(value);
                send_to_resource_with_timeout(ctx, Message::Write { lease, operation, value });
            }
            // Retry under a new lease. If the write has already been applied, the resource deduplicates the retry.
            _ if has_expired => self.release_and_retry(ctx),
            SectionStep::Reading => ctx.repeating(|ctx| send_to_resource_with_timeout(ctx, Message::Read(lease))),
            SectionStep::Writing(value) => {
                ctx.repeating(|ctx| send_to_resource_with_timeout(ctx, Message::Write { lease, operation, value }))
            }
        }
    }

    /// Step 5: backs off. Redlock first releases the lock on all servers, because some grants may have been lost or delayed.
    fn abandon_attempt(&mut self, ctx: &mut Ctx<'_>) {
        if let Phase::Acquiring(attempt) = &self.phase
            && is_redlock(ctx.options())
        {
            self.send_to_servers(ctx, Message::Release(attempt.lease));
        }
        self.back_off(ctx);
    }

    fn release(&mut self, ctx: &mut Ctx<'_>) {
        if let Phase::Holding { lease, .. } = self.phase {
            let elapsed = ctx.monotonic_clock();
            ctx.fact(Fact::Released { elapsed });
            self.send_to_servers(ctx, Message::Release(lease));
        }
    }

    fn release_and_retry(&mut self, ctx: &mut Ctx<'_>) {
        self.release(ctx);
        self.back_off(ctx);
    }

    /// Waits before the next attempt. The delay is random, so that competing holders that each won a minority of Redlock's
    /// servers do not collide again.
    fn back_off(&mut self, ctx: &mut Ctx<'_>) {
        self.phase = Phase::BackingOff;
        ctx.set_timer_within(Timer::Holder, ctx.options().backoff_max / 2, ctx.options().backoff_max);
    }

    fn send_to_servers(&self, ctx: &mut Ctx<'_>, message: Message) {
        if is_redlock(ctx.options()) {
            (0..ctx.options().server_count).for_each(|server| ctx.send(NodeId(server), message.clone()));
        } else {
            ctx.send(self.target_server, message);
        }
    }

    fn next_server(&self, options: &Options) -> NodeId {
        NodeId((self.target_server.0 + 1) % options.server_count)
    }

    /// The current attempt, if it has this id.
    fn current_attempt(&mut self, id: LeaseId) -> Option<&mut Attempt> {
        match &mut self.phase {
            Phase::Acquiring(attempt) if attempt.lease.id == id => Some(attempt),
            _ => None,
        }
    }

    /// The lease of the current critical section and its end, which may have passed.
    pub(super) fn held_lease(&self) -> Option<(Lease, u64)> {
        match self.phase {
            Phase::Holding { lease, valid_until, .. } => Some((lease, valid_until)),
            _ => None,
        }
    }

    /// Records a renewal. The `server` that confirmed it may have replaced the one that granted the lease.
    pub(super) fn extend_lease(&mut self, server: NodeId, renewed_until: u64) {
        if let Phase::Holding { valid_until, .. } = &mut self.phase {
            (*valid_until, self.target_server) = (renewed_until, server);
        }
    }

    fn holds_lease(&self, id: LeaseId) -> bool {
        matches!(self.phase, Phase::Holding { lease, .. } if lease.id == id)
    }

    pub(super) fn summary(&self) -> StateSummary {
        let (role, token) = match self.phase {
            Phase::Idle => return StateSummary::default(),
            Phase::Acquiring(_) | Phase::BackingOff => ("waiting for the lock", None),
            Phase::Holding { lease, .. } => ("holding the lock", Some(("token", lease.token))),
        };
        StateSummary::new(role, token).highlighted_if(token.is_some())
    }
}

fn send_to_resource_with_timeout(ctx: &mut Ctx<'_>, message: Message) {
    ctx.send(resource_node(ctx.nodes()), message);
    ctx.set_timer(Timer::Holder, ctx.options().reply_timeout);
}
