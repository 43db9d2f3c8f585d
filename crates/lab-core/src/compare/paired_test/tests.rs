//! Measures how often the verdicts err, on samples whose true change is known.

use super::*;
use quorate_effort::effort;
use quorate_engine::random::mix;

const MARGIN: Rule = Rule { comparator: Comparator::AtMost, factor: 1.1, offset: 0.0, level: 0.95 };
const P90: Statistic = Statistic::Quantile(Quantile::P90);

/// Turns a standard normal value into one with a spread of about 20 %.
type Shape = (&'static str, fn(f64) -> f64);
const SHAPES: [Shape; 3] = [
    ("normal", |normal| 1.0 + 0.2 * normal),
    ("lognormal", |normal| libm::exp(0.2 * normal)),
    ("whole", |normal| libm::round(10.0 + 2.0 * normal)),
];

fn normal(block: u64, index: u64) -> f64 {
    let [radius, angle] = [0, 1].map(|half| ((mix(mix(block, 1), 2 * index + half) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64);
    libm::sqrt(-2.0 * libm::log(radius)) * libm::cos(std::f64::consts::TAU * angle)
}

fn decide(statistic: Statistic, shape: Shape, correlation: f64, factor: f64, seeds: u64, block: u64) -> Decision {
    let pair = |seed: u64| {
        let [shared, own] = [0, 1].map(|side| normal(block, 2 * seed + side));
        [shape.1(shared), factor * shape.1(correlation * shared + libm::sqrt(1.0 - correlation * correlation) * own)]
    };
    super::decide(&MARGIN, contrast_of(statistic, &(0..seeds).map(pair).collect::<Vec<_>>(), MARGIN.level), seeds, false, None)
}

/// The shares of the blocks that hold, and that fail.
fn shares(blocks: u64, decide: impl Fn(u64) -> Decision) -> [f64; 2] {
    let verdicts: Vec<VerdictStatus> = (0..blocks).map(|block| decide(block).verdict).collect();
    [VerdictStatus::Held, VerdictStatus::Failed]
        .map(|one| verdicts.iter().filter(|it| **it == one).count() as f64 / blocks as f64)
}

#[test]
fn a_change_of_exactly_the_margin_is_rarely_decided() {
    for shape in effort(&SHAPES[1..2], &SHAPES) {
        for correlation in effort(&[0.5][..], &[0.0, 0.5, 0.9, 0.99]) {
            for seeds in effort(&[40][..], &[10, 20, 40, 100, 400]) {
                for statistic in [Statistic::Mean, P90] {
                    let shares_at = |factor| {
                        shares(effort(600, 2_000), |block| decide(statistic, *shape, *correlation, factor, *seeds, block))
                    };
                    let [mut held, failed] = shares_at(1.1);
                    // Whole numbers can lie exactly on the bound, and so keep it. Just beyond it, "held" is an error.
                    if shape.0 == "whole" {
                        held = shares_at(1.100_001)[0];
                    }
                    println!("{statistic}, {}, correlation {correlation}, {seeds} seeds: held {held}, failed {failed}", shape.0);
                    assert!(held <= 0.05 && failed <= 0.05);
                }
            }
        }
    }
}

#[test]
fn a_hundred_seeds_decide_a_mean_even_if_pairing_does_not_help() {
    for shape in effort(&SHAPES[1..2], &SHAPES) {
        let shares_at = |factor| shares(effort(400, 2_000), |block| decide(Statistic::Mean, *shape, 0.0, factor, 100, block));
        let ([held, _], [_, failed]) = (shares_at(1.0), shares_at(1.3));
        println!("{}: no change held in {held}, and +30 % failed in {failed}", shape.0);
        assert!(held >= 0.8 && failed >= 0.8);
    }
}

#[test]
fn the_estimated_seeds_decide_four_times_in_five() {
    // Without a change, the difference has the mean -0.1 and the deviation 0.2 * sqrt(1 + 1.21).
    let reach = 2.093 * 0.2973 / libm::sqrt(20.0);
    let seeds = pairs_to_decide(20, -0.1, Interval { low: -0.1 - reach, high: -0.1 + reach }).unwrap();
    let [held, _] = shares(effort(400, 2_000), |block| decide(Statistic::Mean, SHAPES[0], 0.0, 1.0, seeds, block));
    assert!((0.75..0.9).contains(&held), "{seeds} seeds held in {held}");
}

#[test]
fn the_interval_of_the_ratio_agrees_with_the_verdict() {
    for (block, statistic) in (0..30).zip([Statistic::Mean, P90, Statistic::StandardDeviation].into_iter().cycle()) {
        let Decision { verdict, contrast, .. } = decide(statistic, SHAPES[1], 0.8, 0.8 + 0.02 * block as f64, 50, block);
        let Interval { low, high } = contrast.ratio_interval().unwrap();
        assert_eq!([verdict == VerdictStatus::Held, verdict == VerdictStatus::Failed], [high <= 1.1, low > 1.1], "{block}");
    }
}

#[test]
fn constants_need_six_seeds_and_may_lie_on_the_bound() {
    use VerdictStatus::{Failed, Held, Undecided};
    for (comparator, after, seeds, expected) in [
        (Comparator::AtMost, 33.0, 5, (Undecided, Some(6))),
        (Comparator::AtMost, 33.0, 6, (Held, None)),
        (Comparator::Less, 33.0, 6, (Failed, None)),
        (Comparator::Equal, 33.0, 6, (Held, None)),
        (Comparator::Equal, 34.0, 6, (Failed, None)),
        (Comparator::Greater, 34.0, 6, (Held, None)),
    ] {
        let contrast = contrast_of(P90, &vec![[30.0, after]; seeds], 0.95);
        let decision = super::decide(&Rule { comparator, ..MARGIN }, contrast, seeds as u64, true, Some(Quantile::P90));
        assert_eq!((decision.verdict, decision.pairs_needed), expected, "{after} {comparator} 33");
    }
}
