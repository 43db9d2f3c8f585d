//! Evaluates operations against the cached policy, and forwards changes to the leader.

use super::messages::{AskedAt, Decision, Health, Message, Response, Timer};
use super::plan::{Change, Policy};
use super::{Ctx, Mistake};
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Enforcer {
    pub(super) policy: Policy,
    /// The policy includes all that was committed by then. A push does not move this, because it may have been delayed.
    fresh_as_of: Option<AskedAt>,
    pub(super) health: Health,
    /// The operations that wait for a policy: (arrival, operation, user).
    accesses: VecDeque<(Nanos, OpId, u32)>,
    /// The changes that wait for agreement, with their arrival.
    changes: ChunkMap<OpId, (Nanos, Change)>,
    leader: Option<NodeId>,
}

impl Enforcer {
    pub(super) fn access(&mut self, ctx: &mut Ctx<'_>, operation: OpId, user: u32) {
        let now = ctx.monotonic_clock();
        if self.is_fresh_for(ctx, now) {
            if ctx.options().has(Mistake::SlidingExpiry) {
                self.fresh_as_of = Some(AskedAt(now));
            }
            return self.evaluate(ctx, operation, user);
        }
        self.arm_if_idle(ctx);
        self.accesses.push_back((now, operation, user));
        if self.accesses.len() == 1 {
            self.fetch_if_needed(ctx);
        }
    }

    pub(super) fn submit(&mut self, ctx: &mut Ctx<'_>, change: Change) {
        self.arm_if_idle(ctx);
        self.changes.insert(change.operation, (ctx.monotonic_clock(), change));
        self.send_to_leader(ctx, Message::Submit(change));
    }

    pub(super) fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        self.leader = Some(from);
        match message {
            Message::Agreed(operation) if self.changes.remove(&operation).is_some() => ctx.reply(operation, Response::Agreed),
            Message::Fetched(policy, asked_at) => {
                self.adopt(ctx, policy);
                self.fresh_as_of = self.fresh_as_of.max(Some(asked_at));
                self.evaluate_waiting(ctx);
            }
            Message::Push(policy) => self.adopt(ctx, policy),
            Message::Poll(policy) => {
                policy.into_iter().for_each(|policy| self.adopt(ctx, policy));
                ctx.send(from, Message::Health(self.health));
            }
            _ => {}
        }
    }

    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>) {
        let oldest_kept = ctx.monotonic_clock().saturating_sub(ctx.options().request_timeout);
        let expired_count = self.accesses.partition_point(|(arrival, ..)| *arrival < oldest_kept);
        self.accesses.drain(..expired_count).for_each(|(_, operation, _)| ctx.refuse(operation));
        self.changes.retain(|_, (arrival, _)| *arrival >= oldest_kept);
        if !self.is_idle() {
            self.leader = None;
            self.fetch_if_needed(ctx);
            self.changes.values().for_each(|(_, change)| self.send_to_leader(ctx, Message::Submit(*change)));
            ctx.set_timer(Timer::Resend, ctx.options().interval);
        }
    }

    fn is_idle(&self) -> bool {
        self.accesses.is_empty() && self.changes.is_empty()
    }

    fn arm_if_idle(&self, ctx: &mut Ctx<'_>) {
        if self.is_idle() {
            ctx.set_timer(Timer::Resend, ctx.options().interval);
        }
    }

    fn is_fresh_for(&self, ctx: &Ctx<'_>, arrival: Nanos) -> bool {
        self.fresh_as_of.is_some_and(|AskedAt(asked_at)| arrival <= asked_at + ctx.options().cache_ttl)
    }

    fn fetch_if_needed(&self, ctx: &mut Ctx<'_>) {
        if !self.accesses.is_empty() {
            let now = ctx.monotonic_clock();
            self.send_to_leader(ctx, Message::Fetch(AskedAt(now)));
        }
    }

    fn send_to_leader(&self, ctx: &mut Ctx<'_>, message: Message) {
        match self.leader {
            Some(leader) => ctx.send(leader, message),
            None => (0..ctx.options().voters).for_each(|voter| ctx.send(NodeId(voter), message.clone())),
        }
    }

    fn adopt(&mut self, ctx: &Ctx<'_>, mut policy: Policy) {
        if policy.revision <= self.policy.revision {
            return;
        }
        if ctx.options().has(Mistake::HighestVersionWins) {
            policy.rules = policy.rules.max(self.policy.rules);
        }
        if policy.rules != self.policy.rules {
            self.health = Health { rules: policy.rules, ..Health::default() };
        }
        self.policy = policy;
    }

    fn evaluate_waiting(&mut self, ctx: &mut Ctx<'_>) {
        let waiting_count = self.accesses.len();
        while let Some(&(_, operation, user)) = self.accesses.front().filter(|(arrival, ..)| self.is_fresh_for(ctx, *arrival)) {
            self.accesses.pop_front();
            self.evaluate(ctx, operation, user);
        }
        // A duplicate answer must not start a second chain of fetches.
        if self.accesses.len() < waiting_count {
            self.fetch_if_needed(ctx);
        }
    }

    fn evaluate(&mut self, ctx: &mut Ctx<'_>, operation: OpId, user: u32) {
        let (settings, rules) = (ctx.options(), self.policy.rules);
        let decision = if settings.is_bad(rules) && ctx.chance(settings.harm_rate) {
            Decision::Harmed
        } else if settings.background_errors > 0.0 && ctx.chance(settings.background_errors) {
            Decision::Failed
        } else if self.policy.denied.contains(&user) {
            Decision::Denied
        } else {
            Decision::Allowed
        };
        self.health.operations += 1;
        self.health.errors += u64::from(matches!(decision, Decision::Harmed | Decision::Failed));
        ctx.reply(operation, Response::Evaluated { decision, rules, node: ctx.node() });
    }
}
