//! Tests that every latency syntax parses to the expected distribution and round-trips. `errors.rs` covers invalid latencies.

use crate::common::{TYPICAL, assert_round_trips, parse_scenario, parse_valid};
use quorate_engine::latency::Distribution;
use quorate_engine::time::MILLISECOND;

const LATENCY: &str = "{ lognormal = { median = \"5ms\", p99 = \"40ms\" } }";

fn ms(count: u64) -> u64 {
    count * MILLISECOND
}

fn constant(ns: u64) -> Distribution {
    Distribution::Constant { ns }
}

/// Returns examples of every latency syntax, each with the distribution that it describes.
fn latency_forms() -> Vec<(&'static str, Distribution)> {
    let exponential = |mean_ns| Distribution::Exponential { mean_ns };
    let pareto = |scale_ns, shape| Distribution::Pareto { scale_ns, shape };
    vec![
        ("\"5ms\"", constant(ms(5))),
        ("{ constant = \"5ms\" }", constant(ms(5))),
        ("{ uniform = [\"1ms\", \"10ms\"] }", Distribution::Uniform { low_ns: ms(1), high_ns: ms(10) }),
        (LATENCY, Distribution::Lognormal { median_ns: ms(5), p99_ns: ms(40) }),
        ("{ exponential = { mean = \"602.41us\" } }", exponential(602_410)),
        ("{ normal = { mean = \"5ms\", stddev = \"1ms\" } }", Distribution::Normal { mean_ns: ms(5), stddev_ns: ms(1) }),
        ("{ normal = { mean = \"0s\", stddev = \"0s\" } }", Distribution::Normal { mean_ns: 0, stddev_ns: 0 }),
        ("{ pareto = { scale = \"235us\", shape = 10 } }", pareto(235_000, 10.0)),
        ("{ pareto = { scale = \"1.05ms\", shape = 1.51 } }", pareto(1_050_000, 1.51)),
        ("{ pareto = { scale = \"1ns\", shape = 1e-300 } }", pareto(1, 1e-300)),
        (
            "{ mixture = [{ weight = 91.22, latency = { pareto = { scale = \"235us\", shape = 10 } } }, \
             { weight = 8.78, latency = { exponential = { mean = \"602us\" } } }] }",
            Distribution::mixture([(91.22, pareto(235_000, 10.0)), (8.78, exponential(602_000))]),
        ),
        (
            "{ mixture = [{ weight = 1, latency = \"1ms\" }, { weight = 0.1, latency = { mixture = \
             [{ weight = 1e300, latency = \"2ms\" }] } }] }",
            Distribution::mixture([(1.0, constant(ms(1))), (0.1, Distribution::mixture([(1e300, constant(ms(2)))]))]),
        ),
        ("{ empirical = { samples = [\"9ms\", \"1ms\", \"1ms\"] } }", Distribution::empirical(vec![ms(1), ms(1), ms(9)])),
        ("{ shifted = { by = \"75ms\", latency = \"1ms\" } }", constant(ms(1)).shifted(ms(75))),
        (
            "{ shifted = { by = \"2ms\", latency = { pareto = { scale = \"3ms\", shape = 3.35 } } } }",
            pareto(ms(3), 3.35).shifted(ms(2)),
        ),
        (
            "{ truncated = { low = \"1ms\", high = \"50ms\", latency = { exponential = { mean = \"5ms\" } } } }",
            exponential(ms(5)).truncated(Some(ms(1)), Some(ms(50))),
        ),
        (
            "{ truncated = { high = \"50ms\", latency = { shifted = { by = \"1ms\", latency = { truncated = \
             { low = \"2ms\", latency = { normal = { mean = \"5ms\", stddev = \"2ms\" } } } } } } } }",
            Distribution::Normal { mean_ns: ms(5), stddev_ns: ms(2) }
                .truncated(Some(ms(2)), None)
                .shifted(ms(1))
                .truncated(None, Some(ms(50))),
        ),
    ]
}

#[test]
fn every_form_parses_and_round_trips() {
    for (form, expected) in latency_forms() {
        let plan = parse_valid(TYPICAL.replace(LATENCY, form));
        assert_eq!(plan.network.link.latency, expected, "{form}");
        assert_round_trips(&plan);
    }
}

#[test]
fn a_latency_can_have_its_own_sections() {
    let text = TYPICAL.replace(&format!("latency = {LATENCY}\n"), "").replace(
        "[clocks]",
        "[[network.latency.mixture]]\nweight = 3\nlatency = \"1ms\"\n\
         [[network.latency.mixture]]\nweight = 1\nlatency.exponential.mean = \"9ms\"\n[clocks]",
    );
    let expected = Distribution::mixture([(3.0, constant(ms(1))), (1.0, Distribution::Exponential { mean_ns: ms(9) })]);
    assert_eq!(parse_valid(&text).network.link.latency, expected);
    let expected = Distribution::mixture([(3.0, constant(ms(1))), (5.0, Distribution::Exponential { mean_ns: ms(9) })]);
    let plan = parse_scenario(text, &["network.latency.mixture[1].weight=5"]).unwrap();
    assert_eq!(plan.network.link.latency, expected);
}

#[test]
#[ignore = "slow: the limit is 100,000 samples"]
fn the_number_of_samples_is_limited() {
    let scenario_with_samples = |count: usize| {
        let samples: String = (0..count).rev().map(|ns| format!("\"{ns}ns\",")).collect();
        TYPICAL.replace(LATENCY, &format!("{{ empirical = {{ samples = [{samples}] }} }}"))
    };
    let plan = parse_valid(scenario_with_samples(100_000));
    assert_eq!(plan.network.link.latency, Distribution::empirical((0..100_000).collect()));
    assert!(parse_scenario(scenario_with_samples(100_001), &[]).is_err());
}

#[test]
fn the_size_and_depth_of_a_latency_are_limited() {
    let components = "{ weight = 1, latency = \"1ms\" },".repeat(65);
    assert!(parse_scenario(TYPICAL.replace(LATENCY, &format!("{{ mixture = [{components}] }}")), &[]).is_err());
    let nested = |depth| {
        (0..depth).fold("\"1ms\"".to_string(), |inner, _| format!("{{ shifted = {{ by = \"1ms\", latency = {inner} }} }}"))
    };
    let plan = parse_valid(TYPICAL.replace(LATENCY, &nested(10)));
    assert_eq!(plan.network.link.latency.mean(), 11.0 * MILLISECOND as f64);
    assert!(parse_scenario(TYPICAL.replace(LATENCY, &nested(40)), &[]).is_err());
}
