//! The balancers. Each chooses among `candidates`: indices of replicas in ascending order, at least one.

use super::pool::{Host, Pool, Timing};
use crate::services::Ctx;
use crate::services::options::{Balancer, CallOptions, Edge, LoadSignal, Mistake};
use quorate::prelude::*;
use quorate_engine::time::SECOND;
use std::borrow::Cow;

/// A response time of this age counts half, so that a replica that was slow once gets another chance.
const TIMING_HALF_AGE: Nanos = 10 * SECOND;

impl Pool {
    /// Chooses a replica, and none of `avoided` if it can. Later entries of `avoided` take precedence.
    pub(super) fn choose(&mut self, ctx: &mut Ctx<'_>, edge: &Edge, now: Nanos, key: u32, avoided: &[usize]) -> usize {
        self.expire_penalties(now);
        let mut candidates = Cow::from(&self.usable[..]);
        for avoided in avoided.iter().rev() {
            if candidates.len() > 1 {
                candidates.to_mut().retain(|replica| replica != avoided);
            }
        }
        let (options, candidates) = (&edge.options, &*candidates);
        let load = |replica: usize| f64::from(self.hosts[replica].load(options));
        let time = |replica: usize, average: fn(Timing) -> i64| {
            let timing = self.hosts[replica].timing.unwrap_or(self.latest_timing);
            average(timing).max(1) as f64 / (1.0 + (now - timing.updated) as f64 / TIMING_HALF_AGE as f64)
        };
        let response = |replica| time(replica, |timing| timing.response);
        let per_request = |replica| time(replica, |timing| timing.per_request);
        match options.balancer {
            Balancer::Random => any(ctx, candidates),
            Balancer::RoundRobin => {
                self.turn = candidates[candidates.partition_point(|replica| *replica <= self.turn) % candidates.len()];
                self.turn
            }
            Balancer::Weighted => weighted_round_robin(&mut self.hosts, candidates),
            Balancer::LeastConnections => lowest(ctx, candidates, load),
            Balancer::TwoChoices => {
                let choices = draw_choices(ctx, options, candidates);
                lowest(ctx, &choices, load)
            }
            Balancer::ConsistentHash => bounded_hash(edge, key, candidates, load),
            Balancer::LeastResponseTime => lowest(ctx, candidates, |replica| response(replica) * (load(replica) + 1.0)),
            Balancer::Predictive => lowest(ctx, candidates, |replica| per_request(replica) * (load(replica) + 1.0)),
            Balancer::Adaptive => weighted_random(ctx, candidates, |replica| 1.0 / response(replica)),
        }
    }
}

fn any(ctx: &mut Ctx<'_>, candidates: &[usize]) -> usize {
    if let [only] = candidates { *only } else { candidates[ctx.choose(candidates.len() as u64) as usize] }
}

/// Breaks ties at random.
fn lowest(ctx: &mut Ctx<'_>, candidates: &[usize], cost: impl Fn(usize) -> f64) -> usize {
    let cost_min = candidates.iter().map(|replica| cost(*replica)).fold(f64::INFINITY, f64::min);
    any(ctx, &candidates.iter().copied().filter(|replica| cost(*replica) == cost_min).collect::<Vec<_>>())
}

fn draw_choices(ctx: &mut Ctx<'_>, options: &CallOptions, candidates: &[usize]) -> Vec<usize> {
    if options.load == LoadSignal::Reports && ctx.options().has(Mistake::StaleHerd) {
        return candidates.to_vec();
    }
    if !options.distinct_choices || ctx.options().has(Mistake::SameHostTwice) {
        return (0..options.choice_count).map(|_| any(ctx, candidates)).collect();
    }
    // Floyd's sampling takes one draw for each choice.
    let mut choices = Vec::new();
    for last in candidates.len().saturating_sub(options.choice_count)..candidates.len() {
        let drawn = any(ctx, &candidates[..=last]);
        choices.push(if choices.contains(&drawn) { candidates[last] } else { drawn });
    }
    choices
}

/// Spreads the turns of a heavy replica evenly over the round.
fn weighted_round_robin(hosts: &mut [Host], candidates: &[usize]) -> usize {
    let (mut chosen, mut total) = (candidates[0], 0);
    for &replica in candidates {
        hosts[replica].credit += hosts[replica].weight;
        total += hosts[replica].weight;
        if hosts[replica].credit > hosts[chosen].credit {
            chosen = replica;
        }
    }
    hosts[chosen].credit -= total;
    chosen
}

fn weighted_random(ctx: &mut Ctx<'_>, candidates: &[usize], weight: impl Fn(usize) -> f64) -> usize {
    let mut remaining = ctx.draw_fraction() * candidates.iter().map(|replica| weight(*replica)).sum::<f64>();
    let chosen = candidates.iter().find(|replica| {
        remaining -= weight(**replica);
        remaining < 0.0
    });
    *chosen.unwrap_or(&candidates[0])
}

fn bounded_hash(edge: &Edge, key: u32, candidates: &[usize], load: impl Fn(usize) -> f64) -> usize {
    let total = 1.0 + candidates.iter().map(|replica| load(*replica)).sum::<f64>();
    let capacity = (edge.options.balance_factor * total / candidates.len() as f64).ceil();
    let has_room = |replica: &usize| candidates.binary_search(replica).is_ok() && load(*replica) < capacity;
    edge.ring.successors(key.into()).map(|node| edge.replica(node)).find(has_room).expect("some load is at most the mean")
}
