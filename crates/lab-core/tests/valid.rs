//! Tests that valid scenarios parse to the expected plans.

use crate::common::{EVERYTHING, TYPICAL, assert_round_trips, check_golden, parse_scenario, parse_valid};
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{StopCondition, TieBreak};
use quorate_engine::spread::Spread;
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use quorate_harness::job::ClientOperation;
use quorate_scenario::expect::{Claim, Comparator, Subject};

#[test]
fn a_typical_scenario_gives_the_expected_plan() {
    let plan = parse_valid(TYPICAL);
    assert_eq!((plan.name.as_str(), plan.seed, plan.nodes, plan.variant), ("gossip-push-pull-100", 42, 100, "right"));
    assert_eq!(plan.protocol.name, "gossip");
    assert_eq!((plan.options.choice("mode"), plan.options.integer("fanout")), ("push-pull", 3));
    assert_eq!(plan.network.link.latency, Distribution::Lognormal { median_ns: 5 * MILLISECOND, p99_ns: 40 * MILLISECOND });
    assert_eq!(plan.network.link.loss.to_f64(), 0.01);
    assert_eq!(plan.clocks[0].offset_ns, Spread::Uniform(-50_000_000, 50_000_000));
    assert_eq!(plan.clocks[0].drift_ppb, Spread::Normal(0.0, 20_000.0));
    let faults: Vec<_> = plan.timeline.iter().map(|scheduled| (scheduled.at, scheduled.fault.to_string())).collect();
    let partition = "partition {0..60} | {60..100}".to_string();
    assert_eq!(faults, [(Time(5 * SECOND), partition), (Time(15 * SECOND), "heal".to_string())]);
    let [operation] = &plan.workload[..] else { panic!("{:?}", plan.workload) };
    assert_eq!(
        (operation.at, operation.client, operation.to, operation.ask.clone()),
        (Time(6 * SECOND), 0, NodeId(0), ClientOperation::Update { key: 0, amount: 1 })
    );
    let claims: Vec<_> = plan.expectations.iter().map(|expectation| (expectation.name.as_str(), &expectation.claim)).collect();
    assert_eq!(claims[0], ("converges", &Claim::Check("converges")));
    let Claim::Compare(cheap) = claims[2].1 else { panic!("{claims:?}") };
    let Subject::EachRun(metric) = &cheap.subject else { panic!("{cheap:?}") };
    assert_eq!((&*metric.name, cheap.comparator, cheap.bound), ("messages.total", Comparator::AtMost, 40_000.0));
    assert_eq!(plan.ci.seeds, 368, "the p99 needs so many");
    let setup = plan.setup(43);
    assert_eq!((setup.seed, setup.clients, setup.round, setup.until), (43, 1, SECOND, StopCondition::Duration));
}

#[test]
fn every_key_of_the_format_is_parsed() {
    let plan = parse_valid(EVERYTHING);
    assert_eq!((plan.until, plan.ties, plan.ci.seeds, plan.ci.skip), (StopCondition::Converged, TieBreak::Source, 50, true));
    let setup = plan.setup(plan.seed);
    assert_eq!((setup.round, setup.clients), (500 * MILLISECOND, 4));
    let faults: Vec<_> = plan.timeline.iter().map(|scheduled| format!("{} {}", scheduled.at, scheduled.fault)).collect();
    let expected = [
        "5s partition {0..10} | {10..18} | {18..20}",
        "6s one-way partition {3} -/-> {4..8}",
        "15s heal",
        "20s heal",
        "21s crash {0, 5..7}",
        "22s crash {9}",
        "25s restart {0, 5..7}",
        "30s restart {9}", // "all" means all nodes that are down
        "31s pause {0..20}",
        "32s resume {0..20}",
        "33s wall clocks of {0..3} jump by -2s",
        "34s clocks of {4} drift at 100500 ppb",
    ];
    assert_eq!(faults, expected);
    assert!(matches!(plan.timeline[2].fault, Fault::Heal(0)) && matches!(plan.timeline[3].fault, Fault::Heal(1)));
    // Each operation is `(time in ms, node, client)`.
    let operations: Vec<_> =
        plan.workload.iter().map(|operation| (operation.at.0 / MILLISECOND, operation.to.0, operation.client)).collect();
    let requests_at = |at| [(at, 3, 1), (at, 4, 2), (at, 9, 3)];
    let expected = [&requests_at(500)[..], &[(1_000, 0, 0)], &requests_at(1_500), &[(1_500, 3, 1)], &requests_at(2_500)].concat();
    assert_eq!(operations, expected);
    let bounds = plan.expectations.iter().filter_map(|expectation| match &expectation.claim {
        Claim::Compare(comparison) => Some((comparison.bound, comparison.confidence)),
        Claim::Check(_) => None,
    });
    assert_eq!(bounds.collect::<Vec<_>>(), [(30.0, Some(0.99)), (8_040.0, None), (10_000.0, None), (0.995, None), (100.0, None)]);
}

#[test]
fn overrides_change_the_plan() {
    let flags = [
        "network.loss=0.05",
        "protocol.gossip.fanout=5",
        "variant=right",
        "faults[0].at=3s",
        "duration=90s",
        "seed=9",
        "clocks={offset=\"-1ms\"}",
        "workload.reads.at=1s",
        "workload.reads.from=5..8",
        "expect.extra=messages.total <= 1000",
        "network.latency={constant=\"2ms\"}",
        "faults[0].partition.groups=[\"0..50\", \"50..100\"]",
    ];
    let plan = parse_scenario(TYPICAL, &flags).unwrap();
    assert_eq!((plan.network.link.loss.to_f64(), plan.options.integer("fanout"), plan.seed), (0.05, 5, 9));
    assert_eq!((plan.timeline[0].at, plan.timeline[1].at, plan.duration), (Time(3 * SECOND), Time(13 * SECOND), 90 * SECOND));
    assert_eq!((plan.clocks[0].offset_ns, plan.workload.len()), (Spread::Constant(-1_000_000), 4));
    assert_eq!((plan.expectations.len(), plan.network.link.latency), (4, Distribution::Constant { ns: 2 * MILLISECOND }));
    let halves = Partition::Groups(vec![NodeSet::range(0, 50), NodeSet::range(50, 100)]);
    assert_eq!(plan.timeline[0].fault, Fault::Partition(0, halves));
}

#[test]
fn serialised_plans_match_the_golden_files() {
    for (text, name) in [(TYPICAL, "design"), (EVERYTHING, "everything")] {
        let plan = parse_valid(text);
        assert_round_trips(&plan);
        let scenario = serde_json::to_string_pretty(&plan.to_json()).unwrap();
        check_golden(&format!("{name}.json"), &format!("{scenario}\n"));
    }
}
