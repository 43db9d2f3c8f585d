//! Finds the assumptions of a protocol that a run has broken. A violation under a broken assumption fails only a scenario that
//! expects the check.

use crate::ns::Ns;
use quorate::liveness::drift_ppb_max;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::{ClockGroup, Setup};
use quorate_engine::spread::Spread;

const PPB_PER_PPM: i64 = 1_000;

/// Says so if a clock could drift faster than `drift_ppm` before `until`.
pub(crate) fn excess_drift(setup: &Setup, outcome: &Outcome, drift_ppm: u32, until: Time) -> Option<String> {
    let is_excess = drift_ppb_max(setup, outcome, until) > i64::from(drift_ppm) * PPB_PER_PPM;
    is_excess.then(|| format!("a clock drifts by more than drift-ppm = {drift_ppm}"))
}

/// Whether the scenario's `[clocks]` give a bound to each of the first `count` nodes. An option for that bound then has no effect.
pub(crate) fn all_have_bounds(setup: &Setup, count: u32) -> bool {
    let bounded = setup.clocks.iter().filter(|group| group.bound_ns.is_some());
    bounded.map(|group| group.nodes.count_below(NodeId(count))).sum::<u64>() == u64::from(count)
}

/// The most by which the node's clock can run fast or slow, in parts per billion.
fn planned_drift_ppb(setup: &Setup, node: NodeId) -> i64 {
    let injected = setup.faults.iter().filter_map(|scheduled| match &scheduled.fault {
        Fault::Drift(nodes, ppb) if nodes.contains(node) || scheduled.target.is_some() => Some(*ppb),
        _ => None,
    });
    let wander_ppb = group_of(setup, node).and_then(|group| group.wander).map_or(0, |wander| wander.amplitude_ppb);
    injected.map(i64::abs).fold(setup.usual_drift(node).abs(), i64::max) + wander_ppb
}

fn group_of(setup: &Setup, node: NodeId) -> Option<&ClockGroup> {
    setup.clocks.iter().find(|group| group.nodes.contains(node))
}

pub(crate) fn drift_within_bound() -> Condition {
    custom("clocks that drift by at most drift-ppm", |scope| {
        let (setup, limit_ppb) = (scope.job.setup, scope.number("drift-ppm") as i64 * PPB_PER_PPM);
        (0..setup.nodes).all(|node| planned_drift_ppb(setup, NodeId(node)) <= limit_ppb)
    })
}

/// Whether the scenario lets the node's wall clock be off by more than its bound, which is `default_bound` unless `[clocks]` gives one.
pub(crate) fn may_exceed_bound(setup: &Setup, node: NodeId, default_bound: Nanos) -> bool {
    const BILLION: i64 = 1_000_000_000;
    let group = group_of(setup, node);
    let offset_ns = match group.map_or(Spread::ZERO, |group| group.offset_ns) {
        Spread::Constant(offset) => offset.abs(),
        Spread::Uniform(low, high) => low.abs().max(high.abs()),
        Spread::Normal(..) => return true,
    };
    let jumps = group.is_some_and(|group| group.jumps.is_some())
        || setup.faults.iter().any(|scheduled| {
            matches!(&scheduled.fault, Fault::ClockJump(nodes, _) if nodes.contains(node) || scheduled.target.is_some())
        });
    let error = Ns(offset_ns) + Ns::of(setup.duration).scale(planned_drift_ppb(setup, node), BILLION);
    jumps || error > Ns::of(group.and_then(|group| group.bound_ns).unwrap_or(default_bound))
}
