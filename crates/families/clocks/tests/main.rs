//! Tests the family's protocols through the registry, as users run them.

mod commit_wait;
mod logical;
mod sync;

use quorate_engine::setup::{ClockGroup, Setup};
use quorate_engine::spread::Spread;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue::{self, Choice, Integer};
use quorate_testkit::script::{FaultFree, Overrides, metric, single_node};
use quorate_testkit::{Suite, family_tests};

/// Berkeley needs no server, so the wide `server-error` hides nothing.
const BERKELEY: &Overrides = &[("algorithm", Choice("berkeley")), ("probes", Integer(3))];
const READ_RESTART: &Overrides = &[("uncertainty", Choice("read-restart"))];
/// Covers the offsets of the shared worlds, but not their clock jump.
const TIGHT_BOUND: &Overrides = &[("epsilon", ms(302))];

const SUITE: Suite = Suite {
    // The clocks of the shared worlds are off by up to 551 ms.
    options: &[("minpoll", Integer(0)), ("server-error", ms(560)), ("epsilon", ms(560))],
    options_for_mistakes: &[
        ("ticks-sender", &[("clock", Choice("vector"))]),
        ("hlc-unbounded", &[("max-offset", ms(50))]),
        ("ignores-delay", BERKELEY),
        ("accepts-stale-answer", BERKELEY),
        ("half-wait", TIGHT_BOUND),
        ("read-no-uncertainty", READ_RESTART),
        ("answer-before-sync", READ_RESTART),
    ],
    conditional_checks: &["exact-causality"],
    ..Suite::of(&quorate_clocks::FAMILY)
};

family_tests!(SUITE);

const MS: i64 = MILLISECOND as i64;

const fn ms(milliseconds: u64) -> OptionValue {
    OptionValue::Duration(milliseconds * MILLISECOND)
}

/// One node for each offset. Every message takes 10 ms.
fn with_offsets(offsets_ms: &[i64], duration_sec: u64) -> Setup {
    let clock = |(node, offset_ms): (u32, &i64)| ClockGroup {
        nodes: single_node(node),
        ..ClockGroup::of_all(1, Spread::Constant(offset_ms * MS), Spread::ZERO).remove(0)
    };
    let setup = FaultFree { seed: 1, node_count: offsets_ms.len() as u32, duration_sec, latency_ms: 10 }.setup();
    Setup { clocks: (0..).zip(offsets_ms).map(clock).collect(), ..setup }
}

/// Asserts that a duration is as expected, within a microsecond.
#[track_caller]
fn assert_ms(report: &Report, name: &str, expected_ms: f64) {
    let measured_ms = 1e3 * metric(report, name);
    assert!((measured_ms - expected_ms).abs() < 1e-3, "{name} is {measured_ms} ms, not {expected_ms} ms");
}
