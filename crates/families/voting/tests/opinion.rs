use crate::{assert_mean, choice, integer, run};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{finding, metric};

fn setup(seed: u64, nodes: u32) -> Setup {
    Setup::plain(seed, nodes, SECOND, Distribution::Constant { ns: 1_000 })
}

#[test]
fn the_voter_rule_is_a_fair_random_walk() {
    let options = [("rule", choice("voter")), ("ones", OptionValue::Float(0.25))];
    let reports: Vec<_> =
        (0..effort(60, 500)).map(|seed| run("opinion-dynamics", &options, &setup(seed, 4), &[]).unwrap()).collect();
    assert_mean(reports.iter().map(|report| metric(report, "opinion.ones")), 0.25);
    // With a single 1, the walk takes n - 1 times the harmonic number H(n - 1).
    assert_mean(reports.iter().map(|report| metric(report, "opinion.polls_to_agree")), 5.5);
}

#[test]
fn unanimous_nodes_decide_their_opinion_after_beta_polls() {
    for ones in [0.0, 1.0] {
        let report = run("opinion-dynamics", &[("ones", OptionValue::Float(ones))], &setup(1, 30), &[]).unwrap();
        assert_eq!(["opinion.ones", "opinion.decided", "opinion.polls"].map(|name| metric(&report, name)), [ones, 1.0, 600.0]);
    }
}

#[test]
fn agreement_is_not_promised_with_weak_thresholds_or_too_many_liars() {
    let agreement = |options: &[_]| finding(&run("opinion-dynamics", options, &setup(1, 40), &[]).unwrap(), "agreement");
    let hasty = ["k", "alpha-preference", "alpha-confidence", "beta"].map(|name| (name, integer(1)));
    assert!(agreement(&hasty).starts_with("unpromised: with these k"));
    assert!(agreement(&[("liars", integer(36))]).starts_with("unpromised: "));
}
