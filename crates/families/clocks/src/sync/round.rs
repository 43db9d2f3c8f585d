//! One poll: a series of round trips to each source, of which the most precise counts.

use super::actor::Ctx;
use super::discipline::Discipline;
use super::message::{Fact, Measure, Message};
use super::options::Mistake;
use crate::estimate::{Estimate, Interval};
use crate::ns::Ns;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Round {
    ids: IdGenerator,
    /// The unanswered request to each source.
    probes: ChunkMap<NodeId, Probe>,
    best: ChunkMap<NodeId, Sample>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Probe {
    id: u64,
    sent: Ns,
    /// The position in the series, from 1.
    number: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Sample {
    pub estimate: Estimate,
    /// The source's answer, by the source's own monotonic clock.
    pub answer: Estimate,
}

impl Round {
    pub(super) fn begin(&mut self, ctx: &mut Ctx<'_>, clock: &Discipline, sources: impl Iterator<Item = NodeId>) {
        sources.for_each(|source| self.send_probe(ctx, clock, source, 1));
    }

    /// Returns whether the answer completes the round.
    pub(super) fn handle_answer(
        &mut self,
        ctx: &mut Ctx<'_>,
        clock: &Discipline,
        source: NodeId,
        id: u64,
        answer: Estimate,
    ) -> bool {
        let is_awaited = |probe: &&Probe| probe.id == id || ctx.options().mistake == Some(Mistake::AcceptsStaleAnswer);
        let Some(&probe) = self.probes.get(&source).filter(is_awaited) else { return false };
        self.probes.remove(&source);
        let round_trip = read_stopwatch(ctx) - probe.sent;
        ctx.fact(Fact::Measured { source, round_trip });
        let estimate = estimate(ctx, answer.remote, round_trip.max(Ns::ZERO));
        if self.best.get(&source).is_none_or(|best| best.estimate.refined_by(estimate, ctx.options().drift_ppm) == estimate) {
            self.best.insert(source, Sample { estimate, answer });
        }
        if probe.number < ctx.options().probes {
            self.send_probe(ctx, clock, source, probe.number + 1);
        }
        self.probes.is_empty()
    }

    /// Returns the best sample of each source that has answered, or `None` if no round is in progress.
    pub(super) fn finish(&mut self) -> Option<ChunkMap<NodeId, Sample>> {
        let (probes, best) = (std::mem::take(&mut self.probes), std::mem::take(&mut self.best));
        (!probes.is_empty() || !best.is_empty()).then_some(best)
    }

    fn send_probe(&mut self, ctx: &mut Ctx<'_>, clock: &Discipline, source: NodeId, number: u32) {
        let probe = Probe { id: self.ids.next(ctx), sent: read_stopwatch(ctx), number };
        self.probes.insert(source, probe);
        let time = clock.read(ctx).time;
        ctx.send(source, Message::AskTime { time, probe: probe.id });
    }
}

fn read_stopwatch(ctx: &mut Ctx<'_>) -> Ns {
    if ctx.options().mistake == Some(Mistake::WallClockDuration) { Ns::wall(ctx) } else { Ns::monotonic(ctx) }
}

fn estimate(ctx: &mut Ctx<'_>, answer: Interval, round_trip: Ns) -> Estimate {
    let settings = ctx.options();
    ctx.observe(Measure::RoundTrip, round_trip.0);
    let mut estimate = Estimate::from_round_trip(answer, round_trip, Ns::monotonic(ctx), settings.drift_ppm);
    estimate.remote.error = (estimate.remote.error - Ns::of(settings.min_delay)).max(answer.error);
    if settings.mistake == Some(Mistake::IgnoresDelay) {
        estimate.remote.time = answer.time;
    }
    estimate
}
