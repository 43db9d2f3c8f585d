//! Compares quantiles and means with arbitrary-precision reference values, and samples with the exact CDF.

use super::distribution::Tail;
use super::parts::{self, Shape};
use super::{Distribution, Sampler};
use crate::base::random::{Purpose, RandomStreams, StreamKey, TWO_POW_64};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_effort::effort;

const MS: u64 = 1_000_000;

fn normal(mean_ns: u64, stddev_ns: u64) -> Distribution {
    Distribution::Normal { mean_ns, stddev_ns }
}

fn lognormal() -> Distribution {
    Distribution::Lognormal { median_ns: 5 * MS, p99_ns: 40 * MS }
}

fn exponential(mean_ns: u64) -> Distribution {
    Distribution::Exponential { mean_ns }
}

fn pareto(scale_ns: u64, shape: f64) -> Distribution {
    Distribution::Pareto { scale_ns, shape }
}

fn constant(ns: u64) -> Distribution {
    Distribution::Constant { ns }
}

/// LinkedIn's solid-state disks, from "Probabilistically Bounded Staleness for Practical Partial Quorums" (Bailis et al., PVLDB
/// 5(8), 2012, table 3: one-way delays).
fn ssd() -> Distribution {
    Distribution::mixture([(91.22, pareto(235_000, 10.0)), (8.78, exponential(602_410))])
}

/// LinkedIn's spinning disks, for writes, from the same table.
fn hdd() -> Distribution {
    Distribution::mixture([(38.0, pareto(1_050_000, 1.51)), (62.0, exponential(5_464_481))])
}

/// Yammer, for writes, from the same table.
fn yammer() -> Distribution {
    Distribution::mixture([(93.9, pareto(3_000_000, 3.35)), (6.1, exponential(357_142_857))])
}

/// The quantiles at [`PROBABILITIES`] and the means, computed independently by mpmath with 60 digits.
#[rustfmt::skip]
fn references() -> Vec<(Distribution, [f64; 7], f64)> {
    vec![
        (normal(5 * MS, 5 * MS), [1.58118010026474e-5, 16.579_847_559_043_7, 170_931.408_865_311, 6_000_868.430_834_45, 16_952_342.238_764_7, 28_988_650.730_643_3, 40_358_533.083_088], 6_437_999.854_696),
        (normal(5 * MS, 2 * MS).truncated(Some(12 * MS), Some(13 * MS)), [12_000_000.000_000_4, 12_000_000.439_216_7, 12_004_624.182_924_3, 12_295_979.225_482, 12_970_834.569_165_8, 12_999_997.135_956_7, 12_999_999.999_997_3], 12_353_308.331_41),
        (lognormal().truncated(Some(MS), Some(50 * MS)), [1_000_000.000_009_89, 1_000_010.365_911_44, 1_103_491.373_249_2, 5_176_103.976_582_55, 35_128_990.083_724_5, 49_997_171.993_052_1, 49_999_999.997_302_7], 7_386_096.060_707),
        (lognormal().truncated(Some(80 * MS), None), [80_000_000.000_019_3, 80_000_020.189_198_3, 80_212_960.206_061_5, 95_633_164.945_112, 228_024_357.988_613, 1_078_369_219.439_74, 6_141_075_755.994_16], 105_615_814.065_6),
        (pareto(235_000, 10.0), [235_000.000_000_021, 235_000.022_411_358, 235_236.301_618_198, 251_866.763_696_029, 372_449.900_228_362, 940_000.0, 3_760_000.0], 261_111.111_111_1),
        (pareto(1_050_000, 1.51), [1_050_000.000_000_63, 1_050_000.663_151_54, 1_057_011.953_511_41, 1_661_678.161_026_76, 22_166_269.561_046_9, 10_193_927_945.793_6, 98_967_778_060_982.7], 3_108_823.529_412),
        (pareto(3_000_000, 3.35), [3_000_000.000_000_81, 3_000_000.854_037_23, 3_009_013.815_178_12, 3_689_614.181_790_02, 11_861_406.235_295_7, 188_068_152.683_987, 11_789_876_684.655_8], 4_276_595.744_681),
        (pareto(1_050_000, 1.51).truncated(None, Some(50 * MS)), [1_050_000.000_000_63, 1_050_000.661_209_92, 1_056_991.251_706_24, 1_658_464.014_036_23, 18_727_762.729_053_8, 49_989_248.937_688_5, 49_999_999.989_744_2], 2_683_240.772_719),
        (exponential(5 * MS).truncated(Some(60 * MS), None), [60_000_000.000_004_5, 60_000_004.768_373_9, 60_050_251.679_267_5, 63_465_735.902_799_7, 83_025_850.929_940_5, 129_314_718.055_995, 198_629_436.111_989], 65_000_000.0),
        (exponential(5 * MS).truncated(None, Some(MS)), [8.24317098349789e-7, 0.864_359_200_430_835, 9_071.686_921_657_77, 475_041.555_891_767, 988_942.098_829_001, 999_998.944_269_491, 999_999.999_998_993], 483_344.433_873),
        (ssd(), [6.24019024257252e-6, 6.543_349_260_410_07, 72_843.459_041_425_7, 252_643.156_004_662, 1_308_723.427_792_41, 6_885_696.803_047_22, 15_236_873.122_787_3], 291_077.153_555_6),
        (ssd().truncated(Some(300_000), Some(2 * MS)), [300_000.000_000_043, 300_000.045_191_375, 300_477.897_395_191, 346_878.422_363_561, 1_793_834.112_953_57, 1_999_976.555_479_24, 1_999_999.999_977_64], 512_149.399_176_6),
    ]
}

const PROBABILITIES: [f64; 7] = {
    let (once_in_2_pow_40, once_in_2_pow_20) = (1.0 / (1_u64 << 40) as f64, 1.0 / (1 << 20) as f64);
    [once_in_2_pow_40, once_in_2_pow_20, 0.01, 0.5, 0.99, 1.0 - once_in_2_pow_20, 1.0 - once_in_2_pow_40]
};

#[test]
fn quantiles_and_means_agree_with_arbitrary_precision() {
    for (distribution, quantiles, mean) in references() {
        for (p, expected) in PROBABILITIES.into_iter().zip(quantiles) {
            let quantile = distribution.quantile(p);
            assert!(
                (quantile - expected).abs() <= 1e-9 * expected + 1e-6,
                "{distribution:?} at {p}: {quantile}, expected {expected}"
            );
        }
        assert!((distribution.mean() / mean - 1.0).abs() < 1e-8, "{distribution:?}: {}, expected {mean}", distribution.mean());
    }
}

#[test]
fn samples_agree_with_arbitrary_precision() {
    for (distribution, quantiles, _) in references() {
        if is_mixture(&distribution) {
            continue;
        }
        let sampler = Sampler::new(&distribution);
        for (p, expected) in PROBABILITIES.into_iter().zip(quantiles) {
            let sampled = sampler.sample((p * TWO_POW_64) as u64) as f64;
            assert!(
                (sampled - expected).abs() <= 1e-3 * expected + 1.0,
                "{distribution:?} at {p}: {sampled}, expected {expected}"
            );
        }
    }
}

fn is_mixture(distribution: &Distribution) -> bool {
    distribution.valid_parts().len() > 1
}

/// One example of each kind of distribution, and some combinations.
fn examples() -> Vec<Distribution> {
    let empirical = || Distribution::empirical(vec![5 * MS, MS, MS, 9 * MS]);
    let mut distributions: Vec<_> = references().into_iter().map(|(distribution, ..)| distribution).collect();
    distributions.extend([hdd(), yammer(), lognormal(), normal(5 * MS, MS), exponential(5 * MS), pareto(1, 0.5)]);
    distributions.extend([empirical(), empirical().shifted(MS), empirical().truncated(Some(2 * MS), None)]);
    distributions.extend([ssd().shifted(75 * MS), constant(3), constant(3).shifted(4)]);
    distributions.push(Distribution::mixture([
        (1.0, constant(MS)),
        (2.0, empirical().shifted(10)),
        (0.5, Distribution::Uniform { low_ns: 2 * MS, high_ns: 4 * MS }),
        (3.0, hdd().truncated(Some(MS), Some(100 * MS)).shifted(MS)),
    ]));
    distributions
}

/// Returns `2 * count` sorted draws whose distances from 0 and from `u64::MAX` cover all orders of magnitude.
pub(super) fn draws_of_all_magnitudes(count: u32) -> Vec<u64> {
    let key = StreamKey::new(1, 2);
    let mut draws: Vec<u64> = (0..count).map(|n| key.draw(0, n) >> (n % 64)).flat_map(|draw| [draw, !draw]).collect();
    draws.sort_unstable();
    draws
}

#[test]
fn greater_draws_never_give_lower_latencies() {
    let draws = draws_of_all_magnitudes(20_000);
    for distribution in examples().into_iter().filter(|distribution| !is_mixture(distribution)) {
        let sampler = Sampler::new(&distribution);
        assert!(draws.windows(2).all(|pair| sampler.sample(pair[0]) <= sampler.sample(pair[1])), "{distribution:?}");
    }
}

#[test]
fn samples_of_truncated_distributions_are_within_the_bounds() {
    let draws = draws_of_all_magnitudes(20_000);
    let huge_normal = normal(1 << 60, 1 << 59);
    for (distribution, low_ns, high_ns) in [
        (lognormal(), 4_999_001, 5_001_001),
        (hdd(), 2 * MS, 3 * MS),
        (yammer().shifted(MS), 2 * MS, 9 * MS),
        (pareto(7, 0.1), 8, u64::MAX),
        // Floats of this size are 128 apart.
        (huge_normal, (1 << 60) + 77, (1 << 60) + (1 << 45) + 77),
        (Distribution::empirical(vec![1, 2, 3, 4, 5]), 2, 4),
        (Distribution::Uniform { low_ns: 0, high_ns: 9 }, 2, 4),
    ] {
        let sampler = Sampler::new(&distribution.clone().truncated(Some(low_ns), Some(high_ns)));
        let outside = draws.iter().map(|&draw| sampler.sample(draw)).find(|ns| !(low_ns..=high_ns).contains(ns));
        assert_eq!(outside, None, "{distribution:?} within {low_ns} to {high_ns}");
    }
}

#[test]
fn shifts_add_to_every_sample() {
    let key = StreamKey::new(7, 8);
    for distribution in examples() {
        let (plain, shifted) = (Sampler::new(&distribution), Sampler::new(&distribution.clone().shifted(1 << 40)));
        for draw in (0..1_000).map(|n| key.draw(0, n)) {
            assert!(shifted.sample(draw).abs_diff(plain.sample(draw).saturating_add(1 << 40)) <= 1, "{distribution:?}");
        }
        assert!(
            (distribution.clone().shifted(MS).mean() - distribution.mean() - MS as f64).abs() < 1e-3
                || distribution.mean().is_infinite()
        );
    }
    let nearly_overflowing = Sampler::new(&exponential(1 << 40).shifted(u64::MAX - 5));
    assert_eq!((nearly_overflowing.sample(0), nearly_overflowing.sample(u64::MAX / 2)), (u64::MAX - 5, u64::MAX));
}

#[test]
fn empirical_samples_are_equally_likely() {
    let empirical = Sampler::new(&Distribution::empirical(vec![40, 10, 30, 10, 20]));
    let mut counts = crate::base::collections::ChunkMap::new();
    for n in 0..5_000 {
        *counts.entry(empirical.sample(n * (u64::MAX / 5_000) + (1 << 50))).or_insert(0) += 1;
    }
    assert_eq!(counts.into_iter().collect::<Vec<_>>(), [(10, 2_000), (20, 1_000), (30, 1_000), (40, 1_000)]);
    assert_eq!((empirical.sample(0), empirical.sample(u64::MAX)), (10, 40));
}

/// The largest gap between the empirical and the exact CDF that `count` samples may show at significance level 1e-6, by the
/// Dvoretzky-Kiefer-Wolfowitz inequality with Massart's constant (The Annals of Probability 18(3), 1990).
fn dkw_bound(count: usize) -> f64 {
    (libm::log(2.0 / 1e-6) / (2.0 * count as f64)).sqrt()
}

/// The probability of a latency of at most `ns` after rounding to nanoseconds.
fn cdf(distribution: &Distribution, ns: f64) -> f64 {
    distribution.valid_parts().iter().map(|part| part.share * part.shape.tail_probability(Tail::Lower, ns + 0.5)).sum()
}

#[test]
fn samples_have_the_exact_distribution_function() {
    let sample_count: usize = effort(1 << 11, 1 << 18);
    for distribution in examples() {
        let sampler = Sampler::new(&distribution);
        for seed in [42, 43] {
            let key = RandomStreams::from_seed(seed).stream(Purpose::Network);
            let mut samples: Vec<u64> = (0..sample_count as u32).map(|n| sampler.sample(key.draw(7, n))).collect();
            samples.sort_unstable();
            let (_, largest_gap) =
                samples.chunk_by(|a, b| a == b).fold((0_usize, 0.0_f64), |(count_below, largest_gap), ties| {
                    let (ns, count_up_to) = (ties[0] as f64, count_below + ties.len());
                    let share = |count: usize| count as f64 / sample_count as f64;
                    let (gap_before, gap_after) =
                        (cdf(&distribution, ns - 1.0) - share(count_below), cdf(&distribution, ns) - share(count_up_to));
                    (count_up_to, largest_gap.max(gap_before.abs()).max(gap_after.abs()))
                });
            assert!(largest_gap <= dkw_bound(sample_count), "{distribution:?}, seed {seed}: off by {largest_gap}");
        }
    }
}

/// The CDF test above has little power in the tails, so this test counts the samples beyond extreme quantiles.
#[test]
fn samples_have_the_exact_tails() {
    let sample_count: u32 = effort(1 << 17, 1 << 20);
    for distribution in [ssd(), hdd(), yammer(), hdd().truncated(Some(MS), Some(100 * MS)).shifted(MS)] {
        let (sampler, key) = (Sampler::new(&distribution), RandomStreams::from_seed(44).stream(Purpose::Network));
        let samples: Vec<u64> = (0..sample_count).map(|n| sampler.sample(key.draw(7, n))).collect();
        for p in [0.05, 0.01, 1e-3, 2e-4] {
            let (low, high) = (distribution.quantile(p), distribution.quantile(1.0 - p));
            let expected = f64::from(sample_count) * p;
            // A two-sided significance level of 1e-6 is 4.9 standard deviations. The added 5 allows for skewness.
            let tolerance = 4.9 * expected.sqrt() + 5.0;
            let below = samples.iter().filter(|&&ns| (ns as f64) < low).count() as f64;
            let above = samples.iter().filter(|&&ns| ns as f64 > high).count() as f64;
            assert!((below - expected).abs() < tolerance, "{distribution:?}: {below} below {low}, {expected} expected");
            assert!((above - expected).abs() < tolerance, "{distribution:?}: {above} above {high}, {expected} expected");
        }
    }
}

/// The component must be independent of the latency, although both come from the same draw.
#[test]
fn components_and_latencies_are_independent() {
    const COUNT: u32 = 1 << 18;
    let uniform = |low_ns| Distribution::Uniform { low_ns, high_ns: low_ns + 999_999 };
    let sampler = Sampler::new(&Distribution::mixture([(1.0, uniform(0)), (9.0, uniform(MS))]));
    let key = RandomStreams::from_seed(45).stream(Purpose::Network);
    let (mut first_samples, mut second_samples): (Vec<u64>, Vec<u64>) =
        (0..COUNT).map(|n| sampler.sample(key.draw(7, n))).partition(|&ns| ns < MS);
    second_samples.iter_mut().for_each(|ns| *ns -= MS);
    let tenth = f64::from(COUNT) / 10.0;
    assert!((first_samples.len() as f64 - tenth).abs() < 4.9 * (tenth * 0.9).sqrt(), "{}", first_samples.len());
    for samples in [&mut first_samples, &mut second_samples] {
        samples.sort_unstable();
        let count = samples.len();
        let difference = |(index, &ns): (usize, &u64)| (index as f64 / count as f64 - ns as f64 / 1e6).abs();
        let worst = samples.iter().enumerate().map(difference).fold(0.0, f64::max);
        assert!(worst <= dkw_bound(count), "off by {worst} in {count} samples");
    }
}

#[test]
fn nested_mixtures_are_flattened() {
    let inner = Distribution::mixture([(1.0, constant(1)), (3.0, constant(2))]);
    let nested = Distribution::mixture([(10.0, inner), (30.0, constant(3))]);
    let flat = Distribution::mixture([(1.0, constant(1)), (3.0, constant(2)), (12.0, constant(3))]);
    assert_eq!(Sampler::new(&nested), Sampler::new(&flat));
    let single_component = Distribution::mixture([(0.1, lognormal())]);
    assert_eq!(Sampler::new(&single_component), Sampler::new(&lognormal()));
}

#[test]
fn truncations_apply_to_the_components() {
    let mixed = Distribution::mixture([(1.0, constant(5)), (1.0, Distribution::Uniform { low_ns: 1, high_ns: 10 })]);
    let truncated = mixed.truncated(Some(6), Some(7));
    assert_eq!(truncated.valid_parts(), [parts::Part { share: 1.0, shape: Shape::Uniform { low_ns: 6, high_ns: 7 } }]);
    let truncated_twice = lognormal().shifted(MS).truncated(Some(4 * MS), None).truncated(None, Some(9 * MS));
    let truncated_once = lognormal().truncated(Some(3 * MS), Some(8 * MS)).shifted(MS);
    assert_eq!(Sampler::new(&truncated_twice), Sampler::new(&truncated_once));
}

#[test]
fn truncation_makes_infinite_means_finite() {
    for shape in [0.5, 1.0] {
        assert_eq!(pareto(MS, shape).mean(), f64::INFINITY);
        assert!(pareto(MS, shape).truncated(None, Some(1_000 * MS)).mean().is_finite());
    }
    // The mean has a separate formula for shape 1, which must agree with the general formula close to 1.
    let bounded = |shape| pareto(MS, shape).truncated(None, Some(1_000 * MS)).mean();
    let exact = MS as f64 * libm::log(1_000.0) / (1.0 - 1e-3);
    assert!([1.0, 1.0 + 1e-12, 1.0 - 1e-12].iter().all(|&shape| (bounded(shape) / exact - 1.0).abs() < 1e-9));
}

/// Generates durations of all magnitudes, with a bias towards extreme values.
fn any_ns() -> impl Strategy<Value = u64> {
    prop_oneof![
        1 => Just(0),
        1 => Just(1),
        1 => Just(u64::MAX),
        4 => (0..64_u32, any::<u64>()).prop_map(|(shift, ns)| ns >> shift),
        8 => 0..100 * MS,
    ]
}

/// An ordered pair. Reversed bounds are covered by a separate test.
fn any_pair() -> impl Strategy<Value = (u64, u64)> {
    (any_ns(), any_ns()).prop_map(|(one, other)| (one.min(other), one.max(other)))
}

fn any_float() -> impl Strategy<Value = f64> {
    prop_oneof![
        36 => 0.0..20.0,
        4 => (-320.0..320.0).prop_map(|exponent| libm::pow(10.0, exponent)),
        1 => Just(-1.0),
        1 => Just(f64::NAN),
        1 => Just(f64::INFINITY),
        1 => Just(f64::MIN_POSITIVE / 2.0),
    ]
}

/// Any distribution, including invalid ones.
fn any_distribution() -> impl Strategy<Value = Distribution> {
    let simple = prop_oneof![
        any_ns().prop_map(constant),
        any_pair().prop_map(|(low_ns, high_ns)| Distribution::Uniform { low_ns, high_ns }),
        any_pair().prop_map(|(median_ns, p99_ns)| Distribution::Lognormal { median_ns, p99_ns }),
        any_ns().prop_map(exponential),
        (any_ns(), any_ns()).prop_map(|(mean_ns, stddev_ns)| normal(mean_ns, stddev_ns)),
        (any_ns(), any_float()).prop_map(|(scale_ns, shape)| pareto(scale_ns, shape)),
        prop::collection::vec(any_ns(), 0..5).prop_map(Distribution::empirical),
    ];
    simple.prop_recursive(4, 12, 3, |inner| {
        prop_oneof![
            prop::collection::vec((any_float(), inner.clone()), 0..4).prop_map(Distribution::mixture),
            (inner.clone(), any_ns()).prop_map(|(inner, by_ns)| inner.shifted(by_ns)),
            (inner, any_pair(), any::<(bool, bool)>()).prop_map(|(inner, (low_ns, high_ns), (has_low, has_high))| {
                inner.truncated(has_low.then_some(low_ns), has_high.then_some(high_ns))
            }),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: effort(50, 3_000),
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    /// Any parameters either fail validation or yield a working sampler.
    #[test]
    fn valid_distributions_can_be_sampled(distribution in any_distribution()) {
        let Ok(()) = distribution.validate() else { return Ok(()) };
        let sampler = Sampler::new(&distribution);
        let samples: Vec<u64> = draws_of_all_magnitudes(200).into_iter().map(|draw| sampler.sample(draw)).collect();
        prop_assert!(is_mixture(&distribution) || samples.is_sorted());
        let (min, max) = (distribution.quantile(0.0), distribution.quantile(1.0));
        // Allow some slack: bisection is less precise within a low-probability part of a distribution.
        let support = min * (1.0 - 1e-9) - 1.0..=max * (1.0 + 1e-9) + 1.0;
        prop_assert!(samples.iter().all(|&ns| support.contains(&(ns as f64)) || ns == u64::MAX), "{support:?}");
        let mean = distribution.mean();
        prop_assert!(support.contains(&mean), "mean {mean}, {support:?}");
        let quantiles: Vec<f64> = (0..=64).map(|n| distribution.quantile(f64::from(n) / 64.0)).collect();
        prop_assert!(quantiles.windows(2).all(|pair| pair[0] <= pair[1] * (1.0 + 1e-9)), "{quantiles:?}");
        if let Distribution::Truncated { low_ns, high_ns, .. } = distribution {
            let bounds = low_ns.unwrap_or(0)..=high_ns.unwrap_or(u64::MAX);
            prop_assert!(samples.iter().all(|ns| bounds.contains(ns)));
        }
    }
}
