//! Quick statistical tests of the mixer: avalanche effect, and independence of neighbouring inputs. `scripts/dieharder` is more
//! thorough.
//!
//! Each test counts how often each output bit is set or flipped over many inputs, and compares the count with a fair coin. The
//! limit of 6.7 standard deviations gives a significance level of 1e-6 for the worst of up to 16,384 counts.

use super::{Hasher64, StreamKey, lane, mix};
use quorate_effort::effort;

const DEVIATIONS_MAX: f64 = 6.7;

fn sample_count() -> u32 {
    effort(256, 4_096)
}

/// How often each of the 64 bits was set.
struct BitCounts([u32; 64]);

impl BitCounts {
    fn count(words: impl Iterator<Item = u64>) -> BitCounts {
        let mut counts = [0; 64];
        for word in words {
            for (bit, count) in counts.iter_mut().enumerate() {
                *count += (word >> bit) as u32 & 1;
            }
        }
        BitCounts(counts)
    }

    fn assert_fair(&self, total: u32, subject: &str) {
        let allowed = DEVIATIONS_MAX * f64::from(total).sqrt() / 2.0;
        for (bit, &count) in self.0.iter().enumerate() {
            let excess = f64::from(count) - f64::from(total) / 2.0;
            assert!(excess.abs() <= allowed, "{subject}: output bit {bit} is set in {count} of {total}");
        }
    }
}

/// Flips each bit of each input word, and checks that each output bit flips half of the time.
fn assert_avalanche<const WORDS: usize>(
    subject: &str,
    widths: [u32; WORDS],
    input: impl Fn(u32) -> [u64; WORDS],
    output: impl Fn([u64; WORDS]) -> u64,
) {
    for word in 0..WORDS {
        for bit in 0..widths[word] {
            let flips = (0..sample_count()).map(|sample| {
                let mut changed = input(sample);
                changed[word] ^= 1 << bit;
                output(input(sample)) ^ output(changed)
            });
            BitCounts::count(flips).assert_fair(sample_count(), &format!("{subject}: word {word}, bit {bit} flipped"));
        }
    }
}

/// Returns the `number`th test key, generated without using the mixer under test.
fn test_key(number: u32) -> [u64; 2] {
    // The middle bits of a linear congruential generator (Knuth's MMIX), at distant positions.
    let step = |state: u64| state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    let start = step(step(u64::from(number) << 20 | 7));
    let (low, high) = (step(start), step(step(step(start))));
    [low ^ high >> 31, high ^ low >> 27]
}

fn draw([low, high, node, counter]: [u64; 4]) -> u64 {
    StreamKey::new(low, high).draw(node as u32, counter as u32)
}

#[test]
fn all_inputs_of_a_draw_have_an_avalanche_effect() {
    let widths = [64, 64, 32, 32];
    let over_keys = |sample| [test_key(sample)[0], test_key(sample)[1], 3, 5];
    assert_avalanche("over keys", widths, over_keys, draw);
    let over_nodes = |sample| [test_key(1)[0], test_key(1)[1], u64::from(sample), 5];
    assert_avalanche("over nodes", widths, over_nodes, draw);
    let over_counters = |sample| [test_key(2)[0], test_key(2)[1], 3, u64::from(sample)];
    assert_avalanche("over counters", widths, over_counters, draw);
}

#[test]
fn both_words_of_a_mix_have_an_avalanche_effect() {
    let mix_words = |[a, b]: [u64; 2]| mix(a, b);
    assert_avalanche("mix of random words", [64, 64], test_key, mix_words);
    assert_avalanche("mix of small words", [64, 64], |sample| [u64::from(sample) / 64, u64::from(sample) % 64], mix_words);
}

#[test]
fn all_words_of_a_hash_have_an_avalanche_effect() {
    let hash = |words: [u64; 2]| {
        let mut hasher = Hasher64::default();
        words.into_iter().for_each(|word| hasher.write_u64(word));
        hasher.finish64()
    };
    assert_avalanche("hash of random words", [64, 64], test_key, hash);
}

/// The exclusive or of draws with neighbouring inputs must be as random as a single draw.
#[test]
fn draws_with_neighbouring_inputs_are_independent() {
    let [low, high] = test_key(0);
    let draw = |node, counter| StreamKey::new(low, high).draw(node, counter);
    let draw_count = 64 * sample_count();
    let draw_with_key = |low, high| StreamKey::new(low, high).draw(1, 1);
    let checks: [(&str, &dyn Fn(u32) -> u64); 9] = [
        ("alone, over counters", &|n| draw(0, n)),
        ("alone, over nodes", &|n| draw(n, 0)),
        ("next counter", &|n| draw(0, n) ^ draw(0, n + 1)),
        ("next node", &|n| draw(n, 0) ^ draw(n + 1, 0)),
        ("node and counter swapped", &|n| draw(n, 1 << 31) ^ draw(1 << 31, n)),
        ("own lane", &|n| draw(0, n) ^ lane(draw(0, n), 0)),
        ("next lane", &|n| lane(draw(0, n), 0) ^ lane(draw(0, n), 1)),
        ("next key, low", &|n| draw_with_key(u64::from(n), high) ^ draw_with_key(u64::from(n) + 1, high)),
        ("next key, high", &|n| draw_with_key(low, u64::from(n)) ^ draw_with_key(low, u64::from(n) + 1)),
    ];
    for (subject, word) in checks {
        BitCounts::count((0..draw_count).map(word)).assert_fair(draw_count, subject);
    }
}

/// Lanes must stay uniform when conditioned on another lane, for example among the 1 in 16 messages that a link loses.
#[test]
fn lanes_are_independent() {
    let [low, high] = test_key(3);
    let draws = || (0..64 * sample_count()).map(|counter| StreamKey::new(low, high).draw(9, counter));
    for condition_lane in [0, 1] {
        let selected: Vec<u64> = draws().filter(|&draw| lane(draw, condition_lane) < 1 << 60).collect();
        for other in [0, 1, 2, 3].into_iter().filter(|&other| other != condition_lane) {
            BitCounts::count(selected.iter().map(|&draw| lane(draw, other)))
                .assert_fair(selected.len() as u32, &format!("lane {other} selected by lane {condition_lane}"));
        }
    }
}

/// A function that returns the `n`th pair of draws.
type PairSource<'a> = &'a dyn Fn(u32) -> (u64, u64);

/// Counts pairs of draws in a 64 × 64 grid, by their high bits and by their low bits. Chi-square with 4,095 degrees of freedom
/// (standard deviation 90.5) must be within 5.5 deviations.
#[test]
fn pairs_of_draws_are_uniform() {
    let [low, high] = test_key(4);
    let draw = |node, counter| StreamKey::new(low, high).draw(node, counter);
    let pairs: [(&str, PairSource<'_>); 4] = [
        ("counters", &|n| (draw(0, 2 * n), draw(0, 2 * n + 1))),
        ("nodes", &|n| (draw(2 * n, 0), draw(2 * n + 1, 0))),
        ("lanes", &|n| (lane(draw(1, n), 0), lane(draw(1, n), 1))),
        ("draw and lane", &|n| (draw(1, n), lane(draw(1, n), 0))),
    ];
    for (subject, pair) in pairs {
        for shift in [58, 0] {
            let mut cells = vec![0_u32; 4_096];
            let samples = 64 * 4_096;
            for (x, y) in (0..samples).map(pair) {
                cells[((x >> shift & 63) << 6 | (y >> shift & 63)) as usize] += 1;
            }
            let expected = f64::from(samples) / 4_096.0;
            let chi_square: f64 = cells.iter().map(|&n| (f64::from(n) - expected) * (f64::from(n) - expected) / expected).sum();
            assert!((chi_square - 4_095.0).abs() < 5.5 * 90.5, "{subject}, shift {shift}: chi-square {chi_square}");
        }
    }
}
