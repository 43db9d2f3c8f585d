//! Election by lease (Gray and Cheriton, "Leases", 1989): a node leads while a majority has granted it a lease.
//!
//! A node (the grantor) grants a lease to one holder at a time. The grant lasts `leader-timeout` on the grantor's clock, from the
//! arrival of the request. The holder counts from sending the request, and shortens the lease to allow for clock drift. The lease
//! therefore ends before any grant expires, whatever the message delays. Any two majorities intersect, so leases never overlap.
//!
//! Grants are not persisted, so a restarted node grants nothing for one `leader-timeout`. The protocol needs no terms, so every
//! leader reports term 0.

use super::clients::{Leader, Request};
use super::promises;
use super::report::{self, Guarantees, LEADER_AGREED, ONE_LEADER, UniqueLeader};
use super::role::{Fact, Role};
use super::timing::TimingOptions;
use quorate::job::Job;
use quorate::options::{OptionError, OptionRules};
use quorate::prelude::*;
use quorate_engine::time::format_duration;

type Ctx<'a> = Context<'a, LeaseNode>;

const MILLION: u128 = 1_000_000;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::validate)]
pub struct Options {
    #[option(group)]
    timing: TimingOptions,
    /// Maximum random delay before a node becomes a candidate, so that candidates rarely split the grants.
    #[option(default = "200ms")]
    jitter: Nanos,
    /// Assumed bound on clock drift, in parts per million. A leader shortens its lease by about twice this fraction.
    #[option(
        default = 1_000,
        range = 0..=500_000,
        when = custom("a variant other than \"no-drift-margin\"", |scope| scope.job.variant != "no-drift-margin")
    )]
    drift_ppm: u64,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A leader uses the whole lease, with no margin for clock drift.
    #[variant(caught_by = ONE_LEADER.name)]
    #[exempt(worlds = "needs large drift, late grants or a partial partition", search = "shows only at the end of a run")]
    NoDriftMargin,
    /// A leader counts its lease from when a grant arrives instead of from when the request was sent.
    #[variant(caught_by = ONE_LEADER.name)]
    #[exempt(search = "shows only at the end of a run")]
    CountsFromGrant,
    /// A restarted node grants a lease at once, although its last grant may still be valid.
    #[variant(caught_by = ONE_LEADER.name)]
    #[exempt(worlds = "needs large drift, late grants or a partial partition", search = "shows only at the end of a run")]
    GrantsAfterRestart,
    /// A candidate counts grants that arrive late from an earlier attempt, although it has already released those grants.
    #[variant(caught_by = ONE_LEADER.name)]
    #[exempt(worlds = "needs large drift, late grants or a partial partition", search = "shows only at the end of a run")]
    CountsReleased,
}

impl Options {
    /// How long a holder may use a lease, on its own clock. Assumes the worst drift: a slow holder and fast grantors.
    fn usable_lease_duration(&self) -> Nanos {
        let drift = if self.mistake == Some(Mistake::NoDriftMargin) { 0 } else { u128::from(self.drift_ppm) };
        (u128::from(self.timing.leader_timeout) * (MILLION - drift) / (MILLION + drift)) as Nanos
    }

    fn validate(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        // A renewal starts one heartbeat interval after the previous renewal, and must be answered before the lease ends.
        let renewal_time_max = self.timing.heartbeat_interval + self.timing.answer_timeout;
        if self.usable_lease_duration() <= renewal_time_max {
            let field = if self.timing.leader_timeout <= renewal_time_max { "leader-timeout" } else { "drift-ppm" };
            let (usable, renewal_time_max) = (format_duration(self.usable_lease_duration()), format_duration(renewal_time_max));
            let message = format!(
                "a leader can use {usable} of its lease, but a renewal may take {renewal_time_max} (heartbeat + answer-timeout); lengthen leader-timeout"
            );
            return Err(OptionError { field, message });
        }
        Ok(())
    }
}

/// `requested_at` is when the holder sent the request, on the holder's monotonic clock. That clock survives restarts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// A candidate asks for a grant.
    Acquire { requested_at: u64 },
    /// Answers `Acquire`. A node that cannot grant the lease stays silent.
    Grant { requested_at: u64 },
    /// The sender gives up all grants that it requested at or before `requested_at`.
    Release { requested_at: u64 },
    /// A leader asks to extend its grant.
    #[kind(heartbeat)]
    Renew { requested_at: u64 },
    /// Answers `Renew`.
    #[kind(heartbeat)]
    Renewed { requested_at: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    Heartbeat,
    /// Ends a leader's lease or a candidate's attempt. In any other role, starts an election.
    Timeout,
}

/// The last lease that a node has granted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
struct OutgoingGrant {
    /// `None` after a restart, when the holder is unknown.
    holder: Option<NodeId>,
    /// The time of the holder's latest request, on the holder's monotonic clock.
    requested_at: u64,
    /// In nanoseconds on the grantor's monotonic clock.
    expires_at: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct LeaseNode {
    role: Role,
    outgoing_grant: OutgoingGrant,
    /// When this node last became a candidate. This node may have released any grant that it requested before then.
    candidate_since: u64,
    /// For each grantor, the time until which this node may rely on the grant.
    grant_expiries: ChunkMap<NodeId, u64>,
    /// The end of this node's lease: the time until which a majority of the grants is valid.
    lease_expiry: u64,
}

impl LeaseNode {
    fn start_election(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        if !self.can_grant(ctx.node(), now) {
            self.role.become_waiting(ctx);
            return schedule_candidacy(ctx, self.outgoing_grant.expires_at - now);
        }
        self.role.become_candidate(ctx);
        self.candidate_since = now;
        self.grant_expiries.clear();
        ctx.set_timer(Timer::Timeout, ctx.options().timing.answer_timeout);
        self.request_grants(ctx, now, Message::Acquire { requested_at: now });
    }

    /// Sends `request` to the other nodes, and asks this node for its own grant.
    fn request_grants(&mut self, ctx: &mut Ctx<'_>, now: u64, request: Message) {
        ctx.broadcast(request);
        if self.try_grant(ctx, ctx.node(), now) {
            self.handle_grant(ctx, ctx.node(), now);
        }
    }

    fn renew(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        ctx.set_timer(Timer::Heartbeat, ctx.options().timing.heartbeat_interval);
        self.request_grants(ctx, now, Message::Renew { requested_at: now });
    }

    fn can_grant(&self, holder: NodeId, now: u64) -> bool {
        self.outgoing_grant.holder == Some(holder) || now >= self.outgoing_grant.expires_at
    }

    /// Grants `holder` a lease unless another holder's grant is still valid. Returns whether the lease was granted.
    fn try_grant(&mut self, ctx: &mut Ctx<'_>, holder: NodeId, requested_at: u64) -> bool {
        let now = ctx.monotonic_clock();
        if !self.can_grant(holder, now) {
            return false;
        }
        // Keep the newest request time. Otherwise a delayed request would let a stale release cancel a newer grant.
        let previous = self.outgoing_grant;
        let requested_at = if previous.holder == Some(holder) { requested_at.max(previous.requested_at) } else { requested_at };
        let expires_at = now + ctx.options().timing.leader_timeout;
        self.outgoing_grant = OutgoingGrant { holder: Some(holder), requested_at, expires_at };
        true
    }

    /// Records a grant. With valid grants from a majority, this node becomes the leader or extends its lease.
    fn handle_grant(&mut self, ctx: &mut Ctx<'_>, grantor: NodeId, requested_at: u64) {
        let (options, now) = (ctx.options(), ctx.monotonic_clock());
        let is_released = requested_at < self.candidate_since && options.mistake != Some(Mistake::CountsReleased);
        if !self.is_requesting_grants() || is_released {
            return;
        }
        let lease_start = if options.mistake == Some(Mistake::CountsFromGrant) { now } else { requested_at };
        let valid_until = self.grant_expiries.entry(grantor).or_default();
        *valid_until = (*valid_until).max(lease_start + options.usable_lease_duration());

        // The lease lasts while a majority of grants is valid. In ascending order of expiry, that majority starts at this index.
        let Some(majority_index) = self.grant_expiries.len().checked_sub(majority(ctx.nodes()) as usize) else { return };
        let mut expiries: Vec<u64> = self.grant_expiries.values().copied().collect();
        let lease_expiry = *expiries.select_nth_unstable(majority_index).1;
        if lease_expiry <= now || (self.role.is_leader() && lease_expiry == self.lease_expiry) {
            return;
        }
        self.lease_expiry = lease_expiry;
        ctx.set_timer(Timer::Timeout, lease_expiry - now);
        if !self.role.is_leader() {
            self.role.become_leader(ctx, 0);
            self.renew(ctx);
        }
    }

    /// Renews the sender's grant and follows the sender. A leader ignores the renewal, which can only be stale.
    fn handle_renew(&mut self, ctx: &mut Ctx<'_>, leader: NodeId, requested_at: u64) {
        match self.role {
            Role::Leader => return,
            Role::Candidate => self.release_grants(ctx),
            Role::Waiting | Role::Follower { .. } => {}
        }
        if self.try_grant(ctx, leader, requested_at) {
            ctx.send(leader, Message::Renewed { requested_at });
        } else if self.role.followed_leader().is_some_and(|current| current != leader) {
            return;
        }
        self.role.become_follower(ctx, leader, 0);
        schedule_candidacy(ctx, ctx.options().timing.leader_timeout);
    }

    /// Ends this node's candidacy or leadership, and releases its grants so that other candidates need not wait for their expiry.
    fn release_grants(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        self.role.become_waiting(ctx);
        self.handle_release(ctx.node(), now);
        ctx.broadcast(Message::Release { requested_at: now });
    }

    fn handle_release(&mut self, holder: NodeId, requested_at: u64) {
        if self.outgoing_grant.holder == Some(holder) && self.outgoing_grant.requested_at <= requested_at {
            self.outgoing_grant.expires_at = 0;
        }
    }

    fn is_requesting_grants(&self) -> bool {
        matches!(self.role, Role::Candidate | Role::Leader)
    }
}

/// Sets the timer that starts a candidacy after `delay` plus a random jitter. `delay` is never 0, so the new requests have a
/// later `requested_at` than the last `Release`. A delayed `Release` therefore cannot cancel the new grants.
fn schedule_candidacy(ctx: &mut Ctx<'_>, delay: Nanos) {
    ctx.set_timer_within(Timer::Timeout, delay, delay + ctx.options().jitter);
}

impl Actor for LeaseNode {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = ();
    type Fact = Fact;
    type Request = Request;
    type Response = Leader;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[ActionCheck::leader_actions::<crate::actions::Claims>()];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Options) -> LeaseNode {
        LeaseNode::default()
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, _: &[()]) {
        ctx.fact(Fact::Started);
        let lease_duration = ctx.options().timing.leader_timeout;
        if ctx.restarts() > 0 && ctx.options().mistake != Some(Mistake::GrantsAfterRestart) {
            self.outgoing_grant.expires_at = ctx.monotonic_clock() + lease_duration;
        }
        if ctx.restarts() == 0 && ctx.first_leader() == Some(ctx.node()) {
            return self.start_election(ctx);
        }
        schedule_candidacy(ctx, lease_duration);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Acquire { requested_at } => {
                if self.try_grant(ctx, from, requested_at) {
                    ctx.send(from, Message::Grant { requested_at });
                }
            }
            Message::Renew { requested_at } => self.handle_renew(ctx, from, requested_at),
            Message::Grant { requested_at } | Message::Renewed { requested_at } => self.handle_grant(ctx, from, requested_at),
            Message::Release { requested_at } => self.handle_release(from, requested_at),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Heartbeat if self.role.is_leader() => self.renew(ctx),
            Timer::Heartbeat => {}
            Timer::Timeout if self.is_requesting_grants() => {
                self.release_grants(ctx);
                schedule_candidacy(ctx, ctx.options().timing.answer_timeout);
            }
            Timer::Timeout => self.start_election(ctx),
        }
    }

    /// Refuses the request if the lease has expired. After a pause, a request may be handled before the lease timer fires.
    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if self.role.is_leader() && ctx.monotonic_clock() >= self.lease_expiry {
            return ctx.refuse(operation);
        }
        self.role.handle_request(ctx, operation, request);
    }

    fn summary(&self) -> StateSummary {
        self.role.summary(&[])
    }

    fn reads_clocks(_: &Options) -> bool {
        true
    }
}

impl Declaration for LeaseNode {
    type Actor = LeaseNode;
    type Object = Leader;

    const NAME: &'static str = "lease-election";
    const FAMILY: &'static str = "election";
    const SUMMARY: &'static str = "a node leads while a majority grants it a lease; needs a bound on clock drift";
    const SOURCE: &'static str =
        "Gray and Cheriton, \"Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency\", 1989";
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::Majority;
    const CHECKS: &'static [CheckInfo] = &[ONE_LEADER, LEADER_AGREED];
    const TIMED_CHECKS: &'static [&'static str] = &["one-leader", "leader-actions"];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["elected"]), &["one-leader", "leader-agreed", "leader-actions"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["election/lease-partition.toml", "election/lease-drift.toml", "election/lease-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        promises::declare_lease(rules);
    }

    fn report(run: &RunView<'_, LeaseNode>, report: &mut Report) {
        let Options { timing, jitter, .. } = run.options;
        let attempt_duration_max = timing.leader_timeout + timing.answer_timeout + jitter;
        let guarantees =
            Guarantees { unique_leader: UniqueLeader::Always, needs_majority: true, non_voter_count: 0, attempt_duration_max };
        report::report(run.job, run.facts, &guarantees, report);
    }
}
