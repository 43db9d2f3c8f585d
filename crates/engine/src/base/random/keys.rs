//! Derives a separate key for each purpose from the seed of a run, so that the random draws of one part of the engine never
//! affect those of another.
//!
//! The seed is the key of a ChaCha20 generator. Each purpose's fixed number selects two of the 2^64 ChaCha streams: one for the
//! purpose's [`StreamKey`] and one for its sequential generator. Adding a purpose therefore changes no existing key. ChaCha20 is
//! preferred to faster variants because consecutive seeds must give unrelated keys.

use super::StreamKey;
use rand_chacha::ChaCha20Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// What a random draw is used for. Each purpose has its own key. *Counter* below names the counter that selects a draw (see
/// [`StreamKey::draw`]). Never change the numbers: published results depend on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u32)]
pub enum Purpose {
    /// Loss, latency, duplication, reordering and corruption of messages. Counter: index of the message at its sender.
    Network = 0,
    /// Random choices of protocols. Counter: index of the choice at its node.
    Actor = 1,
    /// Timers with a random range. Counter: index of the choice at its node.
    Timer = 2,
    /// Operations of clients and their times.
    Workload = 3,
    /// Random faults and their times.
    Nemesis = 4,
    /// Random graphs.
    Topology = 5,
    /// Initial state and random jumps of clocks. Counter: per clock.
    Clock = 6,
    /// The order of nodes for events at the same time.
    Order = 7,
    /// The per-node keys with which the digest of a run is computed.
    Digest = 8,
    /// Service times of hosts. Counter: number of requests served by the host.
    Service = 9,
    /// Duration of forced writes, position of torn writes after a crash, and corrupted bits. Counter: per disk.
    Disk = 10,
    /// Behaviour of byzantine nodes. Counter: per node.
    Byzantine = 11,
    /// Random values of protocol options.
    Options = 12,
}

impl Purpose {
    /// All purposes, in the order of their numbers.
    pub const ALL: [Purpose; 13] = {
        use Purpose::*;
        [Network, Actor, Timer, Workload, Nemesis, Topology, Clock, Order, Digest, Service, Disk, Byzantine, Options]
    };
}

/// Derives the per-purpose keys from a run's seed. Derivation is slow, so callers should cache the keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RandomStreams {
    seed: u64,
}

/// Domain separation: fills the rest of the ChaCha key, so that other programs get different streams from the same seed.
const DOMAIN: [u8; 24] = *b"quorate randomness v1\0\0\0";

impl RandomStreams {
    pub const fn from_seed(seed: u64) -> RandomStreams {
        RandomStreams { seed }
    }

    /// The key for a purpose's counter-based draws. Takes about 100 ns, so call it once at the start of a run.
    pub fn stream(&self, purpose: Purpose) -> StreamKey {
        let [low, high] = first_words(&self.key(), purpose as u64);
        StreamKey::new(low, high)
    }

    /// Returns a conventional, stateful generator for infrequent draws.
    ///
    /// For an unbiased choice, use `Draw(generator.next_u64()).below(bound)`.
    pub fn sequential_generator(&self, purpose: Purpose) -> impl Rng + Clone + use<> {
        let mut generator = ChaCha20Rng::from_seed(self.key());
        generator.set_stream(1 << 32 | purpose as u64);
        generator
    }

    fn key(&self) -> [u8; 32] {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&self.seed.to_le_bytes());
        key[8..].copy_from_slice(&DOMAIN);
        key
    }
}

/// The first 16 bytes of a ChaCha20 stream. [`ChaCha20Rng`] would compute four blocks, too slow for a short run's nine keys.
fn first_words(key: &[u8; 32], stream: u64) -> [u64; 2] {
    // The words are: four constants, the key, a 64-bit block counter, and the number of the stream.
    let mut input = [0_u32; 16];
    let (constants, key) = (b"expand 32-byte k".as_chunks::<4>().0, key.as_chunks::<4>().0);
    input.iter_mut().zip(constants.iter().chain(key)).for_each(|(word, bytes)| *word = u32::from_le_bytes(*bytes));
    (input[14], input[15]) = (stream as u32, (stream >> 32) as u32);
    let mut state = input;
    for _ in 0..10 {
        quarter_round(&mut state, [0, 4, 8, 12]);
        quarter_round(&mut state, [1, 5, 9, 13]);
        quarter_round(&mut state, [2, 6, 10, 14]);
        quarter_round(&mut state, [3, 7, 11, 15]);
        quarter_round(&mut state, [0, 5, 10, 15]);
        quarter_round(&mut state, [1, 6, 11, 12]);
        quarter_round(&mut state, [2, 7, 8, 13]);
        quarter_round(&mut state, [3, 4, 9, 14]);
    }
    let output = |index: usize| u64::from(state[index].wrapping_add(input[index]));
    [output(0) | output(1) << 32, output(2) | output(3) << 32]
}

#[inline(always)]
fn quarter_round(state: &mut [u32; 16], [a, b, c, d]: [usize; 4]) {
    let mut step = |sum: usize, addend: usize, rotated: usize, bits: u32| {
        state[sum] = state[sum].wrapping_add(state[addend]);
        state[rotated] = (state[rotated] ^ state[sum]).rotate_left(bits);
    };
    step(a, b, d, 16);
    step(c, d, b, 12);
    step(a, b, d, 8);
    step(c, d, b, 7);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_match_golden_values() {
        for (seed, purpose, low, high, first) in GOLDEN {
            let streams = RandomStreams::from_seed(seed);
            let actual = (streams.stream(purpose), streams.sequential_generator(purpose).next_u64());
            assert_eq!(actual, (StreamKey::new(low, high), first), "seed {seed}, {purpose:?}: {actual:#x?}");
        }
    }

    /// (seed, purpose, low and high half of the stream key, first value of the sequential generator)
    const GOLDEN: [(u64, Purpose, u64, u64, u64); 4] = [
        (0, Purpose::Network, 0x6403_387d_ab60_21c1, 0x2cd1_43f4_f67c_958a, 0x4afb_52ca_ea67_c0c0),
        (42, Purpose::Network, 0xca30_42b2_ff49_2526, 0xc5e0_7a46_b43d_554a, 0xbebd_9084_e71e_6410),
        (42, Purpose::Digest, 0x54c1_4281_cb40_1e0b, 0x25ba_1f92_88fc_ca56, 0x05ac_e230_c9c0_42ba),
        (u64::MAX, Purpose::Order, 0x8198_0607_93e6_a67b, 0x36dd_9d51_7992_ae41, 0x22ce_0bce_8bcd_eeea),
    ];

    #[test]
    fn first_words_match_chacha20() {
        for (seed, stream) in [(0, 0), (1, 12), (u64::MAX, 7 << 32 | 3)] {
            let key = RandomStreams::from_seed(seed).key();
            let mut generator = ChaCha20Rng::from_seed(key);
            generator.set_stream(stream);
            assert_eq!(first_words(&key, stream), [generator.next_u64(), generator.next_u64()]);
        }
    }

    #[test]
    fn keys_and_generators_are_distinct() {
        let mut words = crate::base::collections::ChunkSet::new();
        let mut expected = 0;
        for seed in (0..100).chain([u64::MAX - 1, u64::MAX]) {
            let streams = RandomStreams::from_seed(seed);
            for purpose in Purpose::ALL {
                let stream = streams.stream(purpose);
                words.extend([stream.low, stream.high, streams.sequential_generator(purpose).next_u64()]);
                expected += 3;
            }
        }
        assert_eq!(words.len(), expected);
    }

    #[test]
    fn purposes_are_listed_in_order() {
        for (index, purpose) in Purpose::ALL.into_iter().enumerate() {
            assert_eq!(purpose as usize, index);
        }
    }
}
