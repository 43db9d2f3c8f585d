//! Chord and Kademlia: the length of lookups, and networks that are built by joins or split by partitions.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_engine::setup::Setup;
use quorate_engine::time::SECOND;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{FaultFree, Key, Overrides, ToNode, assert_passed, fault_at, finding, metric, read_at};

fn lookup_count() -> u32 {
    effort(100, 2_000)
}

/// Ends with [`lookup_count`] lookups.
fn run(protocol: &str, options: &Overrides, node_count: u32, duration_sec: u64, faults: Vec<ScheduledFault>) -> Report {
    let setup = Setup { faults, ..FaultFree { seed: 1, node_count, duration_sec, latency_ms: 2 }.setup() };
    let lookups: Vec<_> =
        (0..lookup_count()).map(|key| read_at(duration_sec * 1_000 - 500, ToNode(key % node_count), Key(key))).collect();
    SUITE.run_protocol(protocol, options, &setup, &lookups)
}

#[test]
fn each_doubling_adds_half_a_hop() {
    let tolerance = 0.03 * (2_000.0 / f64::from(lookup_count())).sqrt();
    let idle = ("interval", OptionValue::Duration(3_600 * SECOND));
    for (protocol, options) in [("chord", vec![idle.clone()]), ("kademlia", vec![idle, ("k", OptionValue::Integer(1))])] {
        let [small, large] =
            effort([3, 10], [7, 14]).map(|bits| metric(&run(protocol, &options, 1 << bits, 1, Vec::new()), "lookup.hops"));
        assert!(((large - small) / 7.0 - 0.5).abs() <= tolerance, "{protocol}: {small} and {large} hops");
    }
}

#[test]
fn kademlia_needs_at_most_log_n_hops() {
    let bits = effort(7, 9);
    assert!(metric(&run("kademlia", &[], 1 << bits, 1, Vec::new()), "lookup.hops_max") <= f64::from(bits));
}

#[test]
fn a_ring_built_by_joins_routes_like_the_ideal_ring() {
    let ideal = run("chord", &[], 64, 1, Vec::new());
    let joined = run("chord", &[], 64, 40, vec![fault_at(100, Fault::Join(NodeSet::range(1, 64)))]);
    assert_passed(&joined, "after the joins");
    assert_eq!(metric(&joined, "lookup.hops"), metric(&ideal, "lookup.hops"));
}

#[test]
fn only_zaves_chord_stays_split_after_a_partition() {
    let halves = Partition::Groups(vec![NodeSet::range(0, 8), NodeSet::range(8, 16)]);
    let faults = || vec![fault_at(1_000, Fault::Partition(0, halves.clone())), fault_at(30_000, Fault::Heal(0))];
    for protocol in ["chord", "kademlia"] {
        let healed = run(protocol, &[("interval", OptionValue::Duration(2 * SECOND))], 16, 70, faults());
        assert_passed(&healed, protocol);
        assert_eq!(metric(&healed, "lookup.correct"), 1.0, "{protocol}");
    }
    let split = run("chord", &[("merge-every", OptionValue::Integer(0))], 16, 70, faults());
    assert!(finding(&split, "ring-converges").starts_with("unpromised: "));
    assert!(metric(&split, "lookup.correct") < 0.7);
}
