//! A clock that returns an interval, like Spanner's TrueTime, and tests that interval against those of its peers.
//!
//! Two intervals that both contain the true time overlap. If a node's interval misses those of a majority, and only a minority of
//! the clocks is bad, its own clock is bad. The converse fails: an error of up to 3ε and a round trip can go unnoticed.

use super::actor::Ctx;
use super::message::{Fact, Message, Timer};
use super::options::{Mistake, OnViolation};
use crate::estimate::{Estimate, Interval};
use crate::marzullo::tolerant_intersection;
use crate::ns::Ns;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct BoundedClock {
    pub status: Status,
    /// The true time according to each peer's wall clock.
    peers: ChunkMap<NodeId, Estimate>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Status {
    #[default]
    Trusted,
    Stopped,
    /// The node uses this estimate instead of its wall clock.
    Corrected(Estimate),
}

impl BoundedClock {
    /// An interval that should contain the true time. `None` while the node is stopped.
    pub(super) fn now(&self, ctx: &mut Ctx<'_>) -> Option<Interval> {
        let corrected = match self.status {
            Status::Trusted => None,
            Status::Stopped => return None,
            Status::Corrected(estimate) => Some(estimate.at(Ns::monotonic(ctx), ctx.options().drift_ppm)),
        };
        let clock = wall_interval(ctx);
        ctx.fact(Fact::ReadClock { clock, corrected });
        Some(corrected.unwrap_or(clock))
    }

    /// Handles a peer's answer. Returns whether the node has lost or regained the trust in its clock.
    pub(super) fn handle_time(&mut self, ctx: &mut Ctx<'_>, peer: NodeId, answer: Interval, sent: Ns) -> bool {
        let (settings, now, clock) = (ctx.options(), Ns::monotonic(ctx), wall_interval(ctx));
        let round_trip = if settings.mistake == Some(Mistake::IgnoresRoundTrip) { Ns::ZERO } else { now - sent };
        let estimate = Estimate::from_round_trip(answer, round_trip, now, settings.drift_ppm);
        self.peers.entry(peer).and_modify(|known| *known = known.refined_by(estimate, settings.drift_ppm)).or_insert(estimate);
        let was_trusted = self.status == Status::Trusted;
        self.status = self.judge(ctx, clock, now);
        let has_changed = was_trusted != (self.status == Status::Trusted);
        if has_changed {
            ctx.fact(if was_trusted { Fact::Alarm { clock } } else { Fact::Trusted });
        }
        has_changed
    }

    fn judge(&self, ctx: &Ctx<'_>, clock: Interval, now: Ns) -> Status {
        let settings = ctx.options();
        let intervals: Vec<Interval> = self.peers.values().map(|peer| peer.at(now, settings.drift_ppm)).collect();
        if intervals.iter().filter(|peer| !peer.overlaps(clock)).count() <= settings.bad_clocks_max() {
            return Status::Trusted;
        }
        // This node has one of the bad clocks, which leaves one fewer among its peers.
        match tolerant_intersection(&intervals, settings.bad_clocks_max() - 1) {
            Some(remote) if settings.on_violation == OnViolation::Correct => Status::Corrected(Estimate { taken: now, remote }),
            _ => Status::Stopped,
        }
    }
}

fn wall_interval(ctx: &mut Ctx<'_>) -> Interval {
    Interval { time: Ns::wall(ctx), error: Ns::of(ctx.clock_bound().unwrap_or(ctx.options().epsilon)) }
}

/// Asks the peers for their time, now and periodically.
pub(super) fn probe(ctx: &mut Ctx<'_>) {
    let (settings, node, nodes) = (ctx.options(), ctx.node(), ctx.nodes());
    if settings.on_violation != OnViolation::Ignore && settings.bad_clocks_max() > 0 {
        let sent = Ns::monotonic(ctx);
        ctx.set_timer(Timer::Probe, settings.probe_interval);
        ctx.multicast((1..=settings.peers).map(|distance| NodeId((node.0 + distance) % nodes)), Message::AskTime { sent });
    }
}

/// Answers with the uncorrected clock, so that no node's time returns to it as a second opinion.
pub(super) fn tell_time(ctx: &mut Ctx<'_>, to: NodeId, sent: Ns) {
    let clock = wall_interval(ctx);
    ctx.fact(Fact::ReadClock { clock, corrected: None });
    ctx.send(to, Message::TellTime { time: clock.time, error: clock.error, sent });
}
