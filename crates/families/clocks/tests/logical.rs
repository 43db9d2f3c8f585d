//! Tests `logical-clocks` against the transitive closure of its events, and against closed forms.

use crate::{MS, SUITE, assert_ms, with_offsets};
use quorate_engine::fault::Fault;
use quorate_engine::setup::{ClockGroup, Setup};
use quorate_engine::spread::Spread;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue::{Choice, Integer};
use quorate_testkit::effort;
use quorate_testkit::script::*;
use quorate_testkit::worlds::World;

/// `events` are (time in ms, node).
fn run(options: &Overrides, setup: &Setup, events: &[(u64, u32)]) -> Report {
    let workload: Vec<_> = events.iter().map(|(at_ms, node)| write_at(*at_ms, ToNode(*node), Key(0))).collect();
    SUITE.run_protocol("logical-clocks", options, setup, &workload)
}

fn stamps(report: &Report) -> Vec<&str> {
    report.evidence["first_events"].as_array().unwrap().iter().map(|event| event["timestamp"].as_str().unwrap()).collect()
}

#[test]
fn each_clock_stamps_a_message_and_its_answer() {
    for (clock, expected) in [
        ("lamport", ["1", "2", "3", "4"]),
        ("vector", ["[1, 0]", "[1, 1]", "[1, 2]", "[2, 2]"]),
        ("hybrid", ["200ms+0", "200ms+1", "200ms+2", "230ms+0"]),
        ("physical", ["200ms", "110ms", "120ms", "230ms"]),
    ] {
        let report = run(&[("clock", Choice(clock))], &with_offsets(&[100, 0], 1), &[(100, 0), (120, 1)]);
        assert_eq!(stamps(&report), expected);
        assert_eq!(finding(&report, "clock-condition").starts_with("unpromised: "), clock == "physical");
    }
}

#[test]
fn vectors_order_exactly_the_events_that_a_chain_connects() {
    for seed in 0..effort(7, 50) {
        let events: Vec<_> = (0..20).map(|index| (3 * index, ((index * index + seed) % 7 % 5) as u32)).collect();
        let report = run(&[("clock", Choice("vector"))], &World::FaultFree.setup(seed), &events);
        // The causal past of each event, as one bit per event.
        let (mut pasts, mut by_node) = (Vec::<u64>::new(), vec![Vec::<u64>::new(); 5]);
        for event in report.evidence["first_events"].as_array().unwrap() {
            let field = |name: &str| event[name].as_u64().map(|number| number as usize);
            let received = field("sender").zip(field("sender_event")).map_or(0, |(sender, index)| by_node[sender][index]);
            let own = &mut by_node[field("node").unwrap()];
            own.push(1 << pasts.len() | received | own.last().unwrap_or(&0));
            pasts.extend(own.last());
        }
        let vectors: Vec<Vec<u32>> = stamps(&report).iter().map(|stamp| serde_json::from_str(stamp).unwrap()).collect();
        for (first, second) in (0..40).flat_map(|first| (0..40).map(move |second| (first, second))) {
            let is_covered = vectors[first].iter().zip(&vectors[second]).all(|(first, second)| first <= second);
            assert_eq!(is_covered, pasts[second] >> first & 1 == 1, "seed {seed}: events {first} and {second}");
        }
    }
}

#[test]
fn a_hybrid_clock_accepts_exactly_max_offset() {
    for (offset_ms, rejected, lead_ms) in [(510, 0.0, 500.0), (511, 1.0, 0.0)] {
        let report = run(&[], &with_offsets(&[offset_ms, 0], 1), &[(100, 0)]);
        assert_eq!(metric(&report, "timestamp.rejected"), rejected);
        assert_ms(&report, "timestamp.lead_max", lead_ms);
    }
}

#[test]
fn normal_errors_invert_the_predicted_share() {
    let run_count: f64 = effort(200.0, 4_000.0);
    let clocks = ClockGroup::of_all(2, Spread::Normal(0.0, 3.0 * MS as f64), Spread::ZERO);
    for gap_ms in [1, 3, 6] {
        let inverted = (0..run_count as u64).map(|seed| {
            let setup = Setup { seed, clocks: clocks.clone(), ..with_offsets(&[0, 0], 1) };
            metric(&run(&[("clock", Choice("physical"))], &setup, &[(100, 0), (100 + gap_ms, 1)]), "timestamp.inverted")
        });
        let (share, expected) = (inverted.sum::<f64>() / run_count, libm::erfc(gap_ms as f64 / 6.0) / 2.0);
        assert!(
            (share - expected).abs() < 4.9 * (expected * (1.0 - expected) / run_count).sqrt(),
            "{share} instead of {expected}"
        );
    }
}

#[test]
fn a_lost_message_misleads_only_the_repair_by_arrival() {
    let faults = LinkFault { id: 0, from: 1, to: 0, during_ms: 50..200 }.drop_messages().to_vec();
    let setup = Setup { faults, ..with_offsets(&[7, 50, -50], 2) };
    for (repair, unrepaired) in [("arrival", 1.0), ("round-trip", 0.0)] {
        let report = run(&[("repair", Choice(repair)), ("probes", Integer(3))], &setup, &[(100, 1), (101, 2)]);
        assert_eq!((metric(&report, "timestamp.inverted"), metric(&report, "timestamp.unrepaired")), (1.0, unrepaired));
    }
}

#[test]
fn a_wiped_disk_leaves_the_order_unjudged() {
    let faults = vec![fault_at(200, Fault::Wipe(single_node(0))), crash_at(300, 0), restart_at(400, 0)];
    let report = run(&[("clock", Choice("lamport"))], &Setup { faults, ..with_offsets(&[0, 0], 1) }, &[(100, 0), (500, 0)]);
    assert_eq!(verdict(&report, "clock-condition"), "not-judged: a disk lost durable records");
    assert!(report.metrics.is_empty(), "events at one node form no pair: {:?}", report.metrics);
}
