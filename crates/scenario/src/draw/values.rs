//! Draws a value around a given one: mostly small or near, sometimes at a boundary, sometimes large.

use quorate_engine::latency::{Component, Distribution};
use quorate_engine::random::{Draw, Purpose, RandomStreams, StreamKey};
use quorate_engine::time::Nanos;
use quorate_engine::wire::Wire;
use serde_json::{Value, json};
use std::sync::Arc;

/// Lane 0 of an option's name chooses from `any`, and lane 1 decides on a group of clients.
const RANK_LANE: u32 = 2;

/// The random numbers of one key in one seed. They depend on nothing else.
#[derive(Clone)]
pub(super) struct Dice {
    stream: StreamKey,
    key: u32,
    lane: u32,
}

impl Dice {
    pub(super) fn new(seed: u64, key: &str) -> Dice {
        Dice { stream: RandomStreams::from_seed(seed).stream(Purpose::Options), key: key.wire_digest() as u32, lane: RANK_LANE }
    }

    /// Orders the keys of a seed at random.
    pub(super) fn rank(&self) -> u64 {
        self.stream.draw(self.key, RANK_LANE)
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.lane += 1;
        Draw(self.stream.draw(self.key, self.lane)).below(bound)
    }

    pub(super) fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len() as u64) as usize]
    }

    /// Both bounds are included.
    pub(super) fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low).saturating_add(1))
    }

    /// Like [`Dice::between`], but each doubling is equally likely.
    fn of_any_magnitude(&mut self, low: u64, high: u64) -> u64 {
        let bits = self.between(low.max(1).ilog2().into(), high.max(1).ilog2().into());
        self.between(low.max(1 << bits), high.min((1 << bits) | ((1 << bits) - 1)))
    }

    fn near(&mut self, value: u64) -> u64 {
        self.between(value / 2, value.saturating_add(value / 2 + 2))
    }
}

/// The messages of most protocols grow with the square of this, so it at most doubles.
pub(super) fn node_count(dice: &mut Dice, written: u64) -> u64 {
    match dice.below(8) {
        0..=1 => dice.between(1, 4),
        2..=6 => dice.between(written / 2 + 1, written + 2),
        _ => dice.between(written + 3, 2 * written + 3),
    }
}

/// A number of things, of at least 1. A large one is up to `growth` times the written one.
pub(super) fn count(dice: &mut Dice, written: u64, growth: u64) -> u64 {
    match dice.below(8) {
        0..=2 => dice.between(1, 3),
        3..=5 => dice.near(written).max(1),
        _ => dice.of_any_magnitude(written + 1, growth * (written + 1)),
    }
}

pub(super) fn integer(dice: &mut Dice, written: u64, (low, high): (u64, u64), nodes: u64) -> u64 {
    let large = written.saturating_add(1).saturating_mul(8);
    let value = match dice.below(8) {
        0..=1 => low.saturating_add(dice.below(4)),
        2..=3 => dice.near(written),
        4 => dice.of_any_magnitude(low, written),
        5..=6 => {
            let highest = if high <= large.max(64) { high } else { low };
            *dice.pick(&[
                low,
                highest,
                written.saturating_sub(1),
                written.saturating_add(1),
                nodes / 2,
                nodes / 2 + 1,
                nodes - 1,
                nodes,
            ])
        }
        _ => dice.of_any_magnitude(written.saturating_add(1), large),
    };
    value.clamp(low, high)
}

/// A factor from 1/8 to 8, as a numerator and a denominator.
pub(super) fn factor(dice: &mut Dice) -> (u64, u64) {
    *dice.pick(&[(1, 8), (1, 4), (1, 2), (1, 2), (3, 4), (3, 2), (2, 1), (2, 1), (4, 1), (8, 1)])
}

/// A duration of 0, or one that outlasts the run, switches something off. The length of the run then gives the scale.
pub(super) fn duration(dice: &mut Dice, written: Nanos, (low, high): (Nanos, Nanos), run: Nanos) -> Nanos {
    let is_off = written == 0 || written >= run;
    let value = match dice.below(8) {
        0 if low == 0 => 0,
        _ if is_off => with_two_digits(dice.of_any_magnitude(run / 256, run / 4)),
        _ => multiply(written, factor(dice)),
    };
    value.clamp(low, high)
}

fn with_two_digits(number: u64) -> u64 {
    let unit = 10u64.pow(number.max(10).ilog10() - 1);
    number / unit * unit
}

fn multiply(nanos: Nanos, (numerator, denominator): (u64, u64)) -> Nanos {
    nanos.saturating_mul(numerator) / denominator
}

pub(super) fn float(dice: &mut Dice, written: f64, (low, high): (f64, f64)) -> f64 {
    let reach = (8.0 * written.abs()).max(1.0);
    let (lowest, highest) = (low.max(written - reach), high.min(written + reach));
    let (numerator, denominator) = factor(dice);
    let value = match dice.below(8) {
        0 => lowest,
        1 => highest,
        2..=5 if written != 0.0 => written * numerator as f64 / denominator as f64,
        // The square favours small values.
        _ => lowest + (highest - lowest) * dice.between(1, 10).pow(2) as f64 / 100.0,
    };
    // Rounding keeps digits such as those of 0.1 * 3 out of reports.
    format!("{value:.3e}").parse().unwrap_or(value).clamp(low, high)
}

pub(super) fn scale(distribution: &Distribution, factor: (u64, u64)) -> Distribution {
    use Distribution::{Constant, Empirical, Exponential, Lognormal, Mixture, Normal, Pareto, Shifted, Truncated, Uniform};
    let scaled = |nanos: &Nanos| multiply(*nanos, factor).max((*nanos).min(1));
    let inner = |latency: &Distribution| Arc::new(scale(latency, factor));
    match distribution {
        Constant { ns } => Constant { ns: scaled(ns) },
        Uniform { low_ns, high_ns } => Uniform { low_ns: scaled(low_ns), high_ns: scaled(high_ns) },
        Lognormal { median_ns, p99_ns } => Lognormal { median_ns: scaled(median_ns), p99_ns: scaled(p99_ns) },
        Exponential { mean_ns } => Exponential { mean_ns: scaled(mean_ns) },
        Normal { mean_ns, stddev_ns } => Normal { mean_ns: scaled(mean_ns), stddev_ns: scaled(stddev_ns) },
        Pareto { scale_ns, shape } => Pareto { scale_ns: scaled(scale_ns), shape: *shape },
        Mixture { components } => {
            let component = |part: &Component| Component { weight: part.weight, latency: scale(&part.latency, factor) };
            Mixture { components: components.iter().map(component).collect() }
        }
        Empirical { samples_ns } => Empirical { samples_ns: samples_ns.iter().map(scaled).collect() },
        Shifted { by_ns, latency } => Shifted { by_ns: scaled(by_ns), latency: inner(latency) },
        Truncated { latency, low_ns, high_ns } => {
            Truncated { latency: inner(latency), low_ns: low_ns.as_ref().map(scaled), high_ns: high_ns.as_ref().map(scaled) }
        }
    }
}

/// A connected graph.
pub(super) fn topology(dice: &mut Dice) -> Value {
    match dice.below(9) {
        0 => json!("mesh"),
        1 => json!("line"),
        2 => json!("star"),
        3 => json!({ "ring": { "reach": dice.between(1, 2) } }),
        4 => json!({ "tree": { "branching": dice.between(2, 4) } }),
        5 => json!({ "grid": { "wraps": dice.below(2) == 0 } }),
        6 => json!({ "two-level": { "groups": dice.between(2, 3) } }),
        7 => json!({ "scale-free": { "edges": dice.between(1, 2) } }),
        _ => json!({ "random-regular": { "degree": 4, "connected": true } }),
    }
}
