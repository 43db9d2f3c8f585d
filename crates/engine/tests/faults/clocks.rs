//! Tests of clock jumps and drift, and of how a run reports a clock that exceeds its error bound.

use super::counter::{
    DEFAULT_OPTIONS, Event, assert_same_except, cluster_setup, events_of_node, is_received_from, run_checked, run_with_faults,
};
use crate::support::{fault_at, single_node};
use quorate_engine::fault::Fault;
use quorate_engine::setup::{ClockGroup, Setup};
use quorate_engine::spread::Spread;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

#[test]
fn clock_jumps_do_not_affect_timers() {
    let (base, _) = run_with_faults(Vec::new());
    let (faulty, run) = run_with_faults(vec![fault_at(2_000, Fault::ClockJump(single_node(1), 5_000_000_000))]);
    assert_same_except(&base, &faulty, |_| false);
    assert_eq!(run.outcome.strikes[0].touched, 1);
}

#[test]
fn clock_drift_only_affects_timers_of_its_nodes() {
    let (base, _) = run_with_faults(Vec::new());
    let (faulty, _) = run_with_faults(vec![fault_at(2_000, Fault::Drift(single_node(1), 500_000_000))]);
    assert_same_except(&base, &faulty, |fact| fact.0 >= Time(2 * SECOND) && (fact.1 == NodeId(1) || is_received_from(fact, 1)));
    let is_tick_after_fault = |time: Time, event: &Event| time.0 > 2 * SECOND && matches!(event, Event::Counted(_));
    let count_ticks = |facts| events_of_node(facts, 1).filter(|(time, event)| is_tick_after_fault(*time, event)).count();
    let ratio = count_ticks(&faulty) as f64 / count_ticks(&base) as f64;
    assert!((ratio - 1.5).abs() < 0.1, "{ratio}");
}

#[test]
fn violations_of_clock_bounds_are_reported_with_their_time() {
    let bounded_clocks = |nodes, drift_ppb| ClockGroup {
        nodes,
        offset_ns: Spread::ZERO,
        drift_ppb: Spread::Constant(drift_ppb),
        wander: None,
        jumps: None,
        bound_ns: Some(10 * MILLISECOND),
    };
    // Node 0 drifts by 2 ms per second, and exceeds the bound of 10 ms after 5 s. Node 1 jumps by 9 ms twice. Node 2 is accurate,
    // and node 3 has no bound.
    let clocks = vec![bounded_clocks(single_node(0), 2_000_000), bounded_clocks(NodeSet::range(1, 3), 0)];
    let jump = |at_ms| fault_at(at_ms, Fault::ClockJump(single_node(1), 9 * MILLISECOND as i64));
    let run = run_checked(&Setup { clocks, ..cluster_setup(4, vec![jump(1_000), jump(3_000)]) }, DEFAULT_OPTIONS);
    let clock_bounds = run.outcome.clock_bounds.iter();
    let reported_bounds: Vec<_> = clock_bounds.map(|bound| (bound.node.0, bound.most_ns / MILLISECOND, bound.broken)).collect();
    assert_eq!(reported_bounds[1..], [(1, 18, Some(Time(3 * SECOND))), (2, 0, None)]);
    let (0, 20, Some(exceeded_at)) = reported_bounds[0] else { panic!("{:?}", reported_bounds[0]) };
    assert!(exceeded_at.0.abs_diff(5 * SECOND) < 1_000, "{exceeded_at}");
}
