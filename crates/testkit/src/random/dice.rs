//! The random choices of the generator.

use quorate_engine::time::{Nanos, format_duration};
use serde_json::{Value, json};

/// SplitMix64.
pub(super) struct Dice(u64);

impl Dice {
    pub(super) fn new(protocol: &str, number: u64) -> Dice {
        protocol.bytes().fold(Dice(number), |mut dice, byte| Dice(dice.next() ^ u64::from(byte)))
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound
    }

    pub(super) fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len() as u64) as usize].clone()
    }

    /// From 1/4 to 4 times the value.
    pub(super) fn around(&mut self, value: u64) -> u64 {
        (value.saturating_mul(self.pick(&[1, 2, 4, 4, 8, 16])) / 4).max(1)
    }

    /// A distribution of durations with an upper bound of twice the typical value.
    pub(super) fn bounded(&mut self, typical: Nanos) -> Value {
        match self.below(4) {
            0 => time(typical),
            1 => json!({ "empirical": { "samples": [time(typical / 2), time(typical), time(typical * 2)] } }),
            _ => json!({ "uniform": [time(typical / 4), time(typical * 2 + 1)] }),
        }
    }

    /// Any distribution of durations.
    pub(super) fn distribution(&mut self, typical: Nanos) -> Value {
        match self.below(10) {
            0 => json!({ "exponential": { "mean": time(typical) } }),
            1 => json!({ "lognormal": { "median": time(typical), "p99": time(typical * 10 + 2) } }),
            2 => json!({ "normal": { "mean": time(typical), "stddev": time(typical / 2) } }),
            3 => json!({ "pareto": { "scale": time(typical / 2), "shape": 2.0 } }),
            4 => {
                json!({ "mixture": [{ "weight": 19, "latency": time(typical) }, { "weight": 1, "latency": time(typical * 30) }] })
            }
            _ => self.bounded(typical),
        }
    }
}

/// A duration above 0, as a scenario writes it.
pub(super) fn time(nanos: Nanos) -> Value {
    format_duration(nanos.max(1)).into()
}
