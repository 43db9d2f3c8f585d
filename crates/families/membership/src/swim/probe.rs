//! Direct and indirect probes, and Lifeguard's estimate of the prober's own health.

use super::member_list::{Entry, Shuffle};
use super::messages::{Claim, Fact, Message, Status, Timer};
use super::options::{Mistake, ProbeOrder};
use super::{Ctx, Member};
use crate::detection::Name;
use quorate::prelude::*;

/// A probe that has no ack yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Probe {
    number: u32,
    /// The claim to make if the probe fails.
    suspicion: Claim,
    periods_left: u32,
    has_timed_out: bool,
    /// `None` unless other members were asked to help.
    nacks_missing: Option<u32>,
}

/// A ping on behalf of another member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Relay {
    prober: NodeId,
    probe_number: u32,
    deadline: Nanos,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Prober {
    last_number: u32,
    pass: Shuffle,
    pending: Option<Probe>,
    /// By the number of the ping, and therefore in the order of their deadlines.
    relays: ChunkMap<u32, Relay>,
    /// The further periods that a probe may take, because this member may be the slow one.
    health_penalty: u32,
}

impl Prober {
    pub(super) fn doubt_own_health(&mut self, ctx: &Ctx<'_>, penalty: u32) {
        self.health_penalty = (self.health_penalty + penalty).min(ctx.options().awareness_max_multiplier - 1);
    }

    pub(super) fn handle_nack(&mut self, number: u32) {
        if let Some(probe) = self.pending.as_mut().filter(|probe| probe.number == number) {
            probe.nacks_missing = probe.nacks_missing.map(|count| count.saturating_sub(1));
        }
    }

    fn next_number(&mut self) -> u32 {
        self.last_number += 1;
        self.last_number
    }
}

impl Member {
    pub(super) fn begin_period(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Timer::Probe, ctx.options().probe_interval);
        // As in memberlist, the end of a probe cuts a longer timeout short. The helpers are still asked, and their nacks are missed.
        let is_timeout_long = ctx.options().probe_timeout >= ctx.options().probe_interval;
        if is_timeout_long && self.prober.pending.is_some_and(|probe| probe.periods_left == 0 && !probe.has_timed_out) {
            self.probe_indirectly(ctx);
        }
        if let Some(probe) = self.prober.pending.take_if(|probe| probe.periods_left == 0) {
            self.fail_probe(ctx, probe);
        }
        match &mut self.prober.pending {
            Some(probe) => probe.periods_left -= 1,
            None => self.start_probe(ctx),
        }
    }

    fn start_probe(&mut self, ctx: &mut Ctx<'_>) {
        let Some((target, entry)) = self.next_target(ctx) else { return };
        let suspicion = Claim { member: target, incarnation: entry.incarnation, status: Status::Suspect, author: ctx.node() };
        let (number, mut news) = (self.prober.next_number(), self.take_news(ctx));
        if entry.status == Status::Suspect && ctx.options().lifeguard && !news.contains(&suspicion) {
            news.push(suspicion);
        }
        let periods_left = self.prober.health_penalty;
        self.prober.pending = Some(Probe { number, suspicion, periods_left, has_timed_out: false, nacks_missing: None });
        ctx.set_timer(Timer::ProbeTimeout, ctx.options().probe_timeout);
        ctx.send(target.address, Message::Ping { news, target, number });
    }

    fn next_target(&mut self, ctx: &mut Ctx<'_>) -> Option<(Name, Entry)> {
        let is_eligible = |member, entry: Entry| member != self.name && entry.status != Status::Dead;
        if ctx.options().probe_order == ProbeOrder::RoundRobin
            && let Some(target) = self.list.draw(ctx, &mut self.prober.pass, is_eligible)
        {
            return Some(target);
        }
        self.prober.pass = Shuffle::default();
        self.list.draw(ctx, &mut self.prober.pass, is_eligible)
    }

    pub(super) fn probe_indirectly(&mut self, ctx: &mut Ctx<'_>) {
        let Some(probe) = &mut self.prober.pending else { return };
        let (options, target, number) = (ctx.options(), probe.suspicion.member, probe.number);
        let helpers =
            self.list.sample(ctx, options.indirect_checks, |member, entry| member != target && entry.status == Status::Alive);
        probe.has_timed_out = true;
        probe.nacks_missing = (!helpers.is_empty()).then_some(helpers.len() as u32);
        for helper in helpers {
            ctx.send(helper, Message::PingReq { target, news: self.take_news(ctx), number });
        }
        if !options.disable_tcp_pings {
            ctx.send(target.address, Message::Ping { news: Vec::new(), target, number });
        }
    }

    fn fail_probe(&mut self, ctx: &mut Ctx<'_>, probe: Probe) {
        ctx.fact(Fact::ProbeFailed { member: probe.suspicion.member });
        self.prober.doubt_own_health(ctx, probe.nacks_missing.unwrap_or(1));
        let status = if ctx.options().mistake == Some(Mistake::NoSuspicion) { Status::Dead } else { Status::Suspect };
        self.handle_claim(ctx, Claim { status, ..probe.suspicion });
    }

    pub(super) fn handle_ping(&mut self, ctx: &mut Ctx<'_>, from: NodeId, target: Name, number: u32) {
        if target == self.name || ctx.options().mistake == Some(Mistake::PingWrongNode) {
            ctx.send(from, Message::Ack { news: self.take_news(ctx), number });
        }
    }

    pub(super) fn handle_ack(&mut self, ctx: &mut Ctx<'_>, number: u32) {
        if self.prober.pending.take_if(|probe| probe.number == number).is_some() {
            self.prober.health_penalty = self.prober.health_penalty.saturating_sub(1);
            ctx.cancel_timer(Timer::ProbeTimeout);
        } else if let Some(relay) = self.prober.relays.remove(&number) {
            ctx.send(relay.prober, Message::Ack { news: self.take_news(ctx), number: relay.probe_number });
        }
    }

    pub(super) fn handle_ping_req(&mut self, ctx: &mut Ctx<'_>, prober: NodeId, target: Name, probe_number: u32) {
        let (number, timeout) = (self.prober.next_number(), ctx.options().probe_timeout);
        if self.prober.relays.is_empty() {
            ctx.set_timer(Timer::RelayTimeout, timeout);
        }
        self.prober.relays.insert(number, Relay { prober, probe_number, deadline: ctx.monotonic_clock() + timeout });
        ctx.send(target.address, Message::Ping { news: self.take_news(ctx), target, number });
    }

    pub(super) fn expire_relays(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.monotonic_clock();
        while let Some((&number, &relay)) = self.prober.relays.first_key_value() {
            if relay.deadline > now {
                return ctx.set_timer(Timer::RelayTimeout, relay.deadline - now);
            }
            self.prober.relays.remove(&number);
            if ctx.options().lifeguard {
                ctx.send(relay.prober, Message::Nack { news: self.take_news(ctx), number: relay.probe_number });
            }
        }
    }
}
