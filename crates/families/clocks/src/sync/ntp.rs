//! NTP's stages between the samples and the clock: a filter for each server, selection, combining, and the poll interval. The
//! rate of the clock comes from the slope of recent offsets, not from the phase-locked loop of RFC 5905.

use super::actor::Ctx;
use super::discipline::{Discipline, TRILLION};
use super::message::Fact;
use super::options::{Mistake, Settings};
use super::round::Sample;
use crate::estimate::{Estimate, Interval};
use crate::marzullo::{best_intersection, tolerant_intersection};
use crate::ns::{MILLION, Ns};
use quorate::prelude::*;
use std::collections::VecDeque;

/// The filter keeps the samples of this many polls.
const FILTER_POLLS: u64 = 8;
/// The rate at which a sample loses its rank in the filter: NTP's frequency tolerance.
const AGEING_PPM: u32 = 15;
/// The rate of the clock is estimated over this many updates.
const TREND_UPDATES: usize = 16;
/// An offset is small if it is within this multiple of the jitter.
const POLL_GATE: i64 = 4;
const JITTER_MIN: Ns = Ns(1_000);
/// The poll interval doubles after this many small offsets in a row.
const CALM_POLLS: u32 = 8;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Ntp {
    poll_count: u64,
    /// The recent samples of each server, with the numbers of their polls. A server without any is unreachable.
    filters: ChunkMap<NodeId, Vec<(u64, Estimate)>>,
    /// The recent combined estimates, oldest first.
    trend: VecDeque<Estimate>,
    /// The exponent of the poll interval, minus `minpoll`.
    pub backoff: u32,
    calm_count: u32,
}

/// The output of one server's filter.
struct Candidate {
    source: NodeId,
    /// The narrowest interval that contains the true time now, if the server is right.
    interval: Interval,
    /// The sample that queueing has disturbed least, and its error including its age.
    best: Estimate,
    distance: Ns,
    /// The mean by which the samples' errors exceed the smallest.
    jitter: Ns,
}

/// The largest group of servers that agree.
struct Selection {
    survivors: Vec<Candidate>,
    /// The clock's new time must be in this interval.
    interval: Interval,
    /// Whether `interval` contains the true time even if a minority of all servers, reachable or not, is wrong.
    is_bound: bool,
}

impl Ntp {
    /// Ends a poll. The clock keeps its course if no server has answered, or if no majority agrees.
    pub(super) fn update(&mut self, ctx: &mut Ctx<'_>, clock: &mut Discipline, samples: &ChunkMap<NodeId, Sample>) {
        let (settings, now) = (ctx.options(), Ns::monotonic(ctx));
        self.shift_filters(settings, samples);
        let candidates = self.filters.iter().filter_map(|(source, filter)| Candidate::of(settings, now, *source, filter));
        let selection = if samples.is_empty() { None } else { select(ctx, candidates.collect()) };
        let Some(Selection { interval, is_bound, survivors }) = selection else { return self.adapt_poll(settings, false) };
        let combined = combine(&survivors);
        let frequency_ppt = self.estimate_frequency(settings, combined);
        let target = now + combined.offset() + (now - combined.taken).scale(frequency_ppt, TRILLION);
        if is_bound {
            clock.set_reference(ctx, Estimate { taken: now, remote: interval }, None);
        }
        let offset = clock.steer(ctx, target.clamp(interval.earliest(), interval.latest()), frequency_ppt);
        let jitter = survivors.iter().map(|survivor| survivor.jitter).fold(JITTER_MIN, Ns::max);
        self.adapt_poll(settings, offset.abs() <= jitter.scale(POLL_GATE, 1));
    }

    fn shift_filters(&mut self, settings: &Settings, samples: &ChunkMap<NodeId, Sample>) {
        self.poll_count += 1;
        for (source, Sample { estimate, .. }) in samples {
            let filter = self.filters.entry(*source).or_default();
            // Samples that contradict the new one date from before a jump of the server's clock.
            filter.retain(|(_, old)| old.at(estimate.taken, settings.drift_ppm).overlaps(estimate.remote));
            filter.push((self.poll_count, *estimate));
        }
        self.filters.values_mut().for_each(|filter| filter.retain(|(poll, _)| poll + FILTER_POLLS > self.poll_count));
    }

    /// The rate at which the servers gain on the monotonic clock, in parts per trillion.
    fn estimate_frequency(&mut self, settings: &Settings, newest: Estimate) -> i64 {
        self.trend.retain(|old| old.taken < newest.taken && old.at(newest.taken, settings.drift_ppm).overlaps(newest.remote));
        let slope = self.trend.front().map(|old| (newest.offset() - old.offset()).scale(TRILLION, (newest.taken - old.taken).0));
        if self.trend.len() == TREND_UPDATES {
            self.trend.pop_front();
        }
        self.trend.push_back(newest);
        let limit_ppt = i64::from(settings.drift_ppm) * (TRILLION / MILLION);
        slope.map_or(0, |slope| slope.0.clamp(-limit_ppt, limit_ppt))
    }

    fn adapt_poll(&mut self, settings: &Settings, is_calm: bool) {
        (self.backoff, self.calm_count) = match self.calm_count + 1 {
            _ if !is_calm => (self.backoff.saturating_sub(1), 0),
            CALM_POLLS => ((self.backoff + 1).min(settings.maxpoll - settings.minpoll), 0),
            calm_count => (self.backoff, calm_count),
        };
    }
}

impl Candidate {
    fn of(settings: &Settings, now: Ns, source: NodeId, filter: &[(u64, Estimate)]) -> Option<Candidate> {
        let samples = || filter.iter().map(|(_, sample)| *sample);
        let interval = samples().map(|sample| sample.at(now, settings.drift_ppm)).min_by_key(|interval| interval.error)?;
        let best = samples().min_by_key(|sample| sample.at(now, AGEING_PPM).error)?;
        let error_min = samples().map(|sample| sample.remote.error).min()?;
        let jitter = Ns::weighted_mean(samples().map(|sample| (sample.remote.error - error_min, 1)));
        Some(Candidate { source, interval, best, distance: best.at(now, AGEING_PPM).error, jitter })
    }
}

/// As in chrony, the survivors must be a majority of the reachable servers, and at least `minsources`.
fn select(ctx: &mut Ctx<'_>, candidates: Vec<Candidate>) -> Option<Selection> {
    let settings = ctx.options();
    if settings.mistake == Some(Mistake::NoSelection) {
        return candidates.into_iter().min_by_key(|candidate| candidate.distance).map(|nearest| Selection {
            interval: nearest.interval,
            is_bound: true,
            survivors: vec![nearest],
        });
    }
    let intervals: Vec<Interval> = candidates.iter().map(|candidate| candidate.interval).collect();
    let is_enough = |count: usize| 2 * count > intervals.len() && count >= settings.minsources as usize;
    let (common, _) = best_intersection(&intervals).filter(|(_, count)| is_enough(*count))?;
    let (survivors, falsetickers): (Vec<_>, _) = candidates.into_iter().partition(|one| one.interval.contains(common.time));
    falsetickers.iter().for_each(|falseticker| ctx.fact(Fact::Discarded { source: falseticker.source }));
    let bound = match settings.mistake {
        Some(Mistake::TrustsIntersection) => Some(common),
        _ => tolerant_intersection(&intervals, settings.falsetickers_max()),
    };
    Some(Selection { survivors, interval: bound.unwrap_or(common), is_bound: bound.is_some() })
}

/// The mean of the survivors' best samples, each weighted by the inverse of its distance.
fn combine(survivors: &[Candidate]) -> Estimate {
    const WEIGHT_SCALE: i64 = 1 << 48;
    let mean = |part: fn(&Estimate) -> Ns| {
        Ns::weighted_mean(survivors.iter().map(|survivor| (part(&survivor.best), 1 + WEIGHT_SCALE / survivor.distance.0)))
    };
    let remote = Interval { time: mean(|best| best.remote.time), error: mean(|best| best.remote.error) };
    Estimate { taken: mean(|best| best.taken), remote }
}
