//! The allocator's results and metrics against values that are worked out without it.

use crate::SUITE;
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::*;

/// The number of rounds that count. As many rounds of warm-up precede them.
fn round_count() -> u64 {
    effort(10, 100)
}

/// `tables` has the paths and values of options.
#[track_caller]
fn check(choice: (&'static str, &'static str), node_count: u32, tables: &[(&'static str, u64)], expected: &[(&str, f64)]) {
    // The market needs more rounds to converge.
    let round_count = if choice.1 == "market" { 100 } else { round_count() };
    let overrides = [(choice.0, OptionValue::Choice(choice.1)), ("warm-up-rounds", OptionValue::Integer(round_count))];
    let mut options = SUITE.options_with("allocator", &overrides);
    for (path, value) in tables {
        if !options.is_in_table(path) {
            options.add_table(path.rsplit_once('.').expect("the option must be in a table").0);
        }
        options.set_value(path, OptionValue::Integer(*value));
    }
    let setup = FaultFree { seed: 1, node_count, duration_sec: 2 * round_count, latency_ms: 1 }.setup();
    let report = (SUITE.protocol_named("allocator").run)(&job(&setup, &options, &[])).expect("the job must be valid");
    assert_no_violation(&report);
    for (name, value) in expected {
        assert!((metric(&report, name) - value).abs() <= 0.005 * value, "{choice:?}: {name} is {}", metric(&report, name));
    }
}

#[test]
fn each_sharing_divides_the_example_of_drf_as_calculated() {
    let tables = [
        ("machine.m.cpu", 900),
        ("machine.m.memory", 1_800),
        ("tenant.a.memory", 4),
        ("tenant.a.demand", 1_000),
        ("tenant.b.cpu", 3),
        ("tenant.b.demand", 1_000),
        ("tenant.b.priority", 1),
    ];
    for (sharing, a, b) in [
        ("dominant-resource", 300.0, 200.0),
        ("asset", 252.0, 216.0),
        ("market", 4_500.0 / 11.0, 1_800.0 / 11.0),
        ("equal-split", 225.0, 150.0),
        ("max-min", 415.0, 140.0),
        ("demand", 225.0, 225.0),
        ("priority", 0.0, 300.0),
    ] {
        check(("sharing", sharing), 4, &tables, &[("tenant.tasks(a)", a), ("tenant.tasks(b)", b)]);
    }
}

#[test]
fn an_indivisible_item_is_envied_or_wasted() {
    let tables = [("machine.m.cpu", 1), ("tenant.a.demand", 1), ("tenant.a.priority", 1), ("tenant.b.demand", 1)];
    let names = ["allocation.utilisation", "allocation.envy", "allocation.starvation", "allocation.jain", "tenant.oscillation"];
    let cases: [(_, &[f64]); 3] = [
        ("max-min", &[1.0, 0.5, 1.0, 1.0, 1.0]),
        ("priority", &[1.0, 0.5, round_count() as f64, 0.5, 0.0]),
        ("equal-split", &[0.0, 0.0, round_count() as f64]),
    ];
    for (sharing, values) in cases {
        check(("sharing", sharing), 4, &tables, &names.into_iter().zip(values.iter().copied()).collect::<Vec<_>>());
    }
}

#[test]
fn weights_divide_what_modest_tenants_leave() {
    let tables = [("tenant.a.demand", 1), ("tenant.b.demand", 9), ("tenant.c.demand", 9), ("tenant.c.weight", 3)];
    check(("sharing", "max-min"), 5, &tables, &[("tenant.tasks(a)", 1.0), ("tenant.tasks(b)", 2.0), ("tenant.tasks(c)", 6.0)]);
}

#[test]
fn placements_load_unequal_machines_as_calculated() {
    let tables = [("machine.small.cpu", 8), ("machine.large.cpu", 16), ("tenant.a.demand", 6)];
    for (placement, imbalance, oscillation) in [
        ("best-fit", 6.0 / 8.0, 0.0),
        ("round-robin", 3.0 / 16.0, 0.0),
        ("weighted-round-robin", 0.0, 0.0),
        ("least-loaded", 0.0, 0.0),
        ("least-loaded-stale", 9.0 / 16.0, 1.0),
    ] {
        let expected = [("allocation.imbalance", imbalance), ("allocation.machine_oscillation", oscillation)];
        check(("placement", placement), 4, &tables, &expected);
    }
}

#[test]
fn tenants_without_demand_do_not_bias_ties() {
    let tables = [("machine.m.cpu", 3), ("tenant.a.demand", 3), ("tenant.b.demand", 3), ("tenant.idle.count", 5)];
    check(("sharing", "max-min"), 9, &tables, &[("tenant.tasks(a)", 1.5), ("tenant.tasks(b)", 1.5)]);
}
