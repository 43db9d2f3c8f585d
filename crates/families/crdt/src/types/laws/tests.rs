//! Tests the law checker itself, and provides assertions for the tests of the individual data types.

use super::super::{Mistake, PnCounter, Text, TextOrder};
pub(in super::super) use super::checker::differing_pieces;
pub(in super::super) use super::choices::random_choices;
use super::orders::topological_orders;
use super::*;
use quorate_effort::effort;

pub(in super::super) const ADD_REMOVE: [RequestKind; 2] = [RequestKind::Add, RequestKind::Remove];

/// Tests all laws, and returns those that do not hold. Asserts that every other law was tried many times. The small size begins with
/// few histories, and takes more until `expected_count` required laws are broken.
fn broken_laws<T: Crdt + Default>(config: &CrdtConfig, kinds: &[RequestKind], expected_count: usize) -> Vec<Law> {
    let mut divisor = effort(64, 1);
    loop {
        let mut laws = test_laws_on_share(divisor, &T::default(), config, kinds, |request, _| format!("{request:?}"));
        assert!(laws.iter().all(|law| law.tried > 1_000 / divisor || !law.holds), "{laws:?}");
        laws.retain(|law| !law.holds);
        if divisor == 1 || laws.iter().filter(|law| law.required).count() >= expected_count {
            return laws;
        }
        divisor /= 4;
    }
}

/// Asserts that all required laws hold.
#[track_caller]
pub(in super::super) fn assert_crdt_laws<T: Crdt + Default>(config: &CrdtConfig, kinds: &[RequestKind]) {
    assert_broken_laws::<T>(config, kinds, &[]);
}

/// Asserts that the deliberate bug `mistake` breaks the required laws named in `expected`, and no other required law.
#[track_caller]
pub(in super::super) fn assert_mistake_breaks<T: Crdt + Default>(mistake: Mistake, kinds: &[RequestKind], expected: &[&str]) {
    assert_broken_laws::<T>(&CrdtConfig { mistake: Some(mistake), ..CrdtConfig::default() }, kinds, expected);
}

#[track_caller]
fn assert_broken_laws<T: Crdt + Default>(config: &CrdtConfig, kinds: &[RequestKind], expected: &[&str]) {
    let broken = broken_laws::<T>(config, kinds, expected.len());
    let names: Vec<&str> = broken.iter().filter(|law| law.required).map(|law| law.name).collect();
    assert_eq!(names, expected, "{broken:#?}");
}

#[test]
fn the_counter_obeys_the_crdt_laws_but_its_operations_are_not_idempotent() {
    let broken = broken_laws::<PnCounter>(&CrdtConfig::default(), &ADD_REMOVE, 0);
    let [broken] = &broken[..] else { panic!("expected exactly one broken law") };
    assert_eq!((broken.name, broken.required), (LAWS[ApplyIdempotent as usize].0, false));
    let counterexample = broken.counterexample.as_deref().expect("every broken law has a counterexample");
    let expected = "n0#1: Add { key: 0, amount: 1, value: 1 }: applying n0#1 twice in state 0 gives 2, not 1";
    assert!(counterexample.starts_with(expected), "{counterexample}");
}

#[test]
fn rga_and_fugue_obey_the_crdt_laws() {
    for order in [TextOrder::Rga, TextOrder::Fugue] {
        assert_crdt_laws::<Text>(&CrdtConfig { text_order: order, ..CrdtConfig::default() }, &[RequestKind::Edit]);
    }
}

#[test]
fn a_summing_merge_breaks_the_merge_laws() {
    let expected_broken = [MergeIdempotent, MergeMonotone, MergeIsUnion, DeltaEqualsApply, MinimalDeltaSuffices];
    assert_mistake_breaks::<PnCounter>(Mistake::SumMerge, &ADD_REMOVE, &expected_broken.map(|law| LAWS[law as usize].0));
}

#[test]
fn topological_orders_and_choice_sequences_are_enumerated_completely() {
    assert_eq!(topological_orders(&[0, 0, 0], usize::MAX).len(), 6);
    assert_eq!(topological_orders(&[0, 0, 1], usize::MAX), [[0, 1, 2], [0, 2, 1], [1, 0, 2]]);
    let mut choices = ChoiceEnumerator::default();
    let mut sequences = vec![(choices.choose(2), choices.choose(3))];
    while choices.advance() {
        sequences.push((choices.choose(2), choices.choose(3)));
    }
    assert_eq!(sequences, [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2)]);
}
