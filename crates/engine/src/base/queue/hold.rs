//! The hold model, the classic benchmark of event queues: fill a queue, then repeatedly pop one entry and push one.
//!
//! The caller measures the time of [`Hold::run`], which excludes the initial fill. That method returns a hash of all popped keys,
//! so all correct queues return the same value for the same parameters.

use super::entry::EarliestFirst;
use super::{Entry, Key, Payload, Tag, Wheel};
use std::collections::BinaryHeap;

/// A priority queue that the benchmark can measure.
pub trait Queue {
    fn push(&mut self, entry: Entry);
    /// Removes the entry with the smallest key.
    fn pop(&mut self) -> Option<Entry>;
}

impl Queue for Wheel {
    #[inline]
    fn push(&mut self, entry: Entry) {
        Wheel::push(self, entry);
    }

    #[inline]
    fn pop(&mut self) -> Option<Entry> {
        Wheel::pop(self)
    }
}

/// std's binary heap with the same 32-byte entries: the baseline for benchmarks, and the oracle for the wheel's tests.
#[derive(Clone, Default)]
pub struct Heap(BinaryHeap<EarliestFirst>);

impl Queue for Heap {
    #[inline]
    fn push(&mut self, entry: Entry) {
        self.0.push(EarliestFirst(entry));
    }

    #[inline]
    fn pop(&mut self) -> Option<Entry> {
        self.0.pop().map(|EarliestFirst(entry)| entry)
    }
}

/// The state of the benchmark: a filled queue and a random number generator.
#[derive(Clone)]
pub struct Hold<Q> {
    queue: Q,
    delta_max: u64,
    rng_state: u64,
    sequence: u32,
    digest: u64,
}

impl<Q: Queue> Hold<Q> {
    /// Fills `queue` with `pending` entries, at times drawn uniformly from 1 to `delta_max` ns.
    ///
    /// # Panics
    /// If `delta_max` is zero.
    pub fn new(mut queue: Q, pending: u32, delta_max: u64, seed: u64) -> Self {
        assert!(delta_max > 0, "delta_max must not be 0");
        let mut rng_state = seed;
        for destination in 0..pending {
            let key = Key::new(draw_delta(&mut rng_state, delta_max), destination, destination);
            queue.push(Entry { key, destination, tag: Tag::default(), payload: Payload::EMPTY });
        }
        Self { queue, delta_max, rng_state, sequence: pending, digest: 0 }
    }

    /// Pops an entry and pushes it 1 to `delta_max` ns later, `operations` times. Returns the hash of all keys popped so far.
    pub fn run(&mut self, operations: u64) -> u64 {
        for _ in 0..operations {
            let Some(mut entry) = self.queue.pop() else { break };
            let source_bits = u64::from(entry.key.sequence()) ^ u64::from(entry.key.rank()) << 32;
            self.digest = (self.digest.rotate_left(5) ^ entry.key.time() ^ source_bits).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let time = entry.key.time().saturating_add(draw_delta(&mut self.rng_state, self.delta_max));
            self.sequence = self.sequence.wrapping_add(1);
            entry.key = Key::new(time, entry.destination, self.sequence);
            self.queue.push(entry);
        }
        self.digest
    }

    pub fn queue(&self) -> &Q {
        &self.queue
    }
}

/// Draws a uniform delay in `1..=delta_max` with SplitMix64 and a multiply-shift range reduction.
#[inline]
fn draw_delta(rng_state: &mut u64, delta_max: u64) -> u64 {
    *rng_state = rng_state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *rng_state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^= z >> 31;
    ((u128::from(z) * u128::from(delta_max)) >> 64) as u64 + 1
}
