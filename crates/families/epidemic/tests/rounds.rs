//! Measures how many synchronous rounds gossip needs to spread an update to all nodes, when each node contacts one peer per
//! round. This is the model of Pittel (1987), Frieze and Grimmett (1985) and Karp et al. (2000). The expected values come from
//! independent simulations of that model. At the full size, each test averages 400 runs and allows ±0.15 rounds.

use crate::SUITE;
use quorate_engine::setup::{Setup, StopCondition};
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::{FaultFree, Key, Overrides, ToNode, write_at};
use quorate_testkit::{effort, sample};

/// The number of runs for each mean at the full size.
const RUN_COUNT: u64 = 400;
/// The maximum deviation from the expected mean of [`RUN_COUNT`] runs.
const TOLERANCE_ROUNDS: f64 = 0.15;

/// Runs a protocol on a single update, which node 0 receives before the first round. Every message takes 1 ms.
pub(crate) fn spread_update(
    protocol: &str,
    node_count: u32,
    seed: u64,
    duration_sec: u64,
    until: StopCondition,
    options: &Overrides,
) -> Report {
    let setup = Setup { until, ..FaultFree { seed, node_count, duration_sec, latency_ms: 1 }.setup() };
    SUITE.run_protocol(protocol, options, &setup, &[write_at(500, ToNode(0), Key(0))])
}

/// Runs gossip with one peer per round, until all nodes have the update. All nodes start their rounds at the same time.
/// `reply` selects the state that a reply carries: that at the start of the round ("round-start") or the current one ("live").
fn run_gossip(node_count: u32, seed: u64, mode: &'static str, reply: &'static str) -> Report {
    let choices =
        [("mode", mode), ("reply", reply), ("start", "together")].map(|(name, choice)| (name, OptionValue::Choice(choice)));
    let options = [&choices[..], &[("fanout", OptionValue::Integer(1))]].concat();
    spread_update("gossip", node_count, seed, 200, StopCondition::Converged, &options)
}

/// Checks the mean number of rounds until all nodes have the update.
fn assert_mean_rounds(node_count: u32, mode: &'static str, reply: &'static str, expected: f64) {
    let count_rounds = |seed| {
        let report = run_gossip(node_count, seed, mode, reply);
        let rounds = report.outcome.convergence.rounds.expect("gossip converges within 200 rounds") as f64;
        assert_eq!(report.metrics, [("gossip.rounds", rounds)], "the gossip.rounds metric differs from convergence.rounds");
        rounds
    };
    let run_count = effort(4, RUN_COUNT);
    let tolerance = TOLERANCE_ROUNDS * (RUN_COUNT as f64 / run_count as f64).sqrt();
    let mean = (0..run_count).map(count_rounds).sum::<f64>() / run_count as f64;
    let summary = format!("{mode}, {reply}, {node_count} nodes: {mean:.3} rounds, expected {expected} ± {tolerance}");
    println!("{summary}");
    assert!((mean - expected).abs() <= tolerance, "{summary}");
}

#[test]
fn push_takes_the_expected_number_of_rounds() {
    for (node_count, expected) in sample(1, [(256, 14.66), (1024, 18.09)]) {
        assert_mean_rounds(node_count, "push", "round-start", expected);
    }
}

#[test]
fn push_pull_with_round_start_replies_takes_the_expected_number_of_rounds() {
    for (node_count, expected) in sample(1, [(256, 7.64), (1024, 9.17)]) {
        assert_mean_rounds(node_count, "push-pull", "round-start", expected);
    }
}

#[test]
fn push_pull_with_live_replies_takes_the_expected_number_of_rounds() {
    for (node_count, expected) in sample(1, [(256, 6.92), (1024, 8.22)]) {
        assert_mean_rounds(node_count, "push-pull", "live", expected);
    }
}

/// The number of nodes without the update after each round. Replies carry the state at the start of the round.
fn count_susceptible(node_count: u32, mode: &'static str, seed: u64) -> Vec<f64> {
    let report = run_gossip(node_count, seed, mode, "round-start");
    report.outcome.convergence.updates[0].by_round.iter().map(|updated_count| f64::from(node_count - updated_count)).collect()
}

/// Demers et al. (1987, §1.3): if a fraction `p` of the nodes is susceptible (lacks the update), one round leaves `p^2` with pull
/// and `p * exp(-(1 - p))` with push. This test uses the exact forms for a finite number of nodes. With pull, a node stays
/// susceptible if it contacts another susceptible node. With push, a node stays susceptible if no updated node contacts it.
#[test]
fn the_tail_of_anti_entropy_follows_the_formulas() {
    let node_count: u32 = effort(400, 1_000);
    let peers = f64::from(node_count - 1);
    let after_pull = |susceptible: f64| susceptible * (susceptible - 1.0) / peers;
    let after_push =
        |susceptible: f64| (0..node_count - susceptible as u32).fold(susceptible, |remaining, _| remaining * (1.0 - 1.0 / peers));
    for (mode, formula) in [("pull", &after_pull as &dyn Fn(f64) -> f64), ("push", &after_push)] {
        let (mut observed, mut expected) = (0.0, 0.0);
        for counts in (0..effort(1, 100)).map(|seed| count_susceptible(node_count, mode, seed)) {
            // The tail consists of the rounds that start with at most half of the nodes susceptible.
            for pair in counts.windows(2).filter(|pair| pair[0] <= f64::from(node_count) / 2.0) {
                observed += pair[1];
                expected += formula(pair[0]);
            }
        }
        println!("{mode}: {observed} susceptible nodes, summed over the tail rounds, expected {expected:.1}");
        // The variance of `observed` is at most `expected` (the Poisson bound), so 4.9 standard deviations give a two-sided
        // significance level of 1e-6.
        assert!((observed - expected).abs() <= 4.9 * expected.sqrt(), "{mode}: {observed}, expected {expected:.1}");
    }
}
