//! The random numbers of the search methods. They are independent of those in the runs.

use quorate_engine::random::mix;

pub(super) struct Random {
    seed: u64,
    draws: u64,
}

impl Random {
    pub(super) fn new(seed: u64) -> Random {
        Random { seed: mix(seed, u64::from_be_bytes(*b"searches")), draws: 0 }
    }

    /// At least 0 and below 1.
    pub(super) fn uniform(&mut self) -> f64 {
        self.draws += 1;
        (mix(self.seed, self.draws) >> 11) as f64 / (1u64 << 53) as f64
    }

    pub(super) fn below(&mut self, count: usize) -> usize {
        (self.uniform() * count as f64) as usize
    }

    /// A standard normal number, by the Box-Muller transform.
    pub(super) fn normal(&mut self) -> f64 {
        libm::sqrt(-2.0 * libm::log(1.0 - self.uniform())) * libm::cos(std::f64::consts::TAU * self.uniform())
    }

    pub(super) fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last + 1));
        }
    }
}
