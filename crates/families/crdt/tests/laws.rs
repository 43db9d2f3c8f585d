//! Tests the algebraic laws that the data types report. The protocols come from the registry, because naming their constants
//! would compile each of them a second time.

use quorate_crdt::FAMILY;
use quorate_harness::laws::Laws;
use quorate_testkit::sample;

const COUNTERS: &[&str] = &["g-counter", "pn-counter", "bounded-counter", "resettable-counter", "event-log", "read-add-write"];
const SETS: &[&str] = &["g-set", "two-phase-set", "or-set", "remove-wins-set"];
const OTHER_TYPES: &[&str] = &["lww-register", "mv-register", "or-map", "shopping-cart", "text", "replicated-tree"];

fn laws_of(name: &str, variant: &str) -> Laws {
    let protocol = FAMILY.protocols.iter().find(|protocol| protocol.name == name).expect("the protocol is not registered");
    protocol.laws.expect("the data type declares no laws")(variant)
}

/// Whether state-based, delta-based and operation-based replication, in this order, work without coordination.
fn safe_styles(laws: &Laws) -> Vec<bool> {
    laws.ways.iter().map(|style| style.works).collect()
}

#[test]
fn all_types_are_coordination_free() {
    for name in sample(1, [COUNTERS, SETS, OTHER_TYPES].concat()) {
        let laws = laws_of(name, "right");
        let broken: Vec<_> = laws.laws.iter().filter(|law| law.required && !law.holds).collect();
        assert!(laws.coordination_free, "{name}: {broken:#?}");
        assert_eq!(safe_styles(&laws), [true; 3], "{name}");
    }
}

#[test]
#[ignore = "slow: a protocol tests its laws on a fixed number of histories"]
fn a_summing_merge_is_safe_only_for_operation_based_replication() {
    let laws = laws_of("pn-counter", "right");
    assert_eq!(laws.ways[2].network, "a network that delivers each operation exactly once, in any order");
    let laws = laws_of("pn-counter", "sum-merge");
    assert_eq!((laws.coordination_free, safe_styles(&laws)), (false, vec![false, false, true]));
    let idempotent = laws.laws.iter().find(|law| law.name == "merge is idempotent").expect("the law is missing");
    assert_eq!(idempotent.counterexample.as_deref(), Some("n0#1: add 1: 1 merged with itself gives 2, not 1"));
}

#[test]
#[ignore = "slow: a protocol tests its laws on a fixed number of histories"]
fn only_some_mistakes_break_a_law() {
    assert!(laws_of("shopping-cart", "clamp").coordination_free);
    assert!(!laws_of("shopping-cart", "cart-id").coordination_free);
    assert_eq!(safe_styles(&laws_of("shopping-cart", "remove-first")), [false; 3]);
    assert!(!laws_of("text", "rga-no-skip").coordination_free);
}
