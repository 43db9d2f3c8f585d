//! Sets of integers, which differ in how they resolve a concurrent addition and removal of the same element. A *dot* is the
//! unique id of an operation, and the *causal context* is the set of all dots that a replica has seen.
//!
//! | Set | Element after a concurrent add and remove | Metadata kept for a removed element |
//! |---|---|---|
//! | [`GrowSet`] | nothing is ever removed | |
//! | [`TwoPhaseSet`] | removed permanently | one tombstone, forever |
//! | [`TombstoneSet`] | present | a tombstone for each addition, forever |
//! | [`AddWinsSet`] | present | only a dot in the causal context |
//! | [`RemoveWinsSet`] | removed until it is added again | one dot |

mod observed_remove;
mod tombstones;
mod two_phase;

pub use observed_remove::{AddWinsSemantics, AddWinsSet, ElementUpdate, RemoveWinsSemantics, RemoveWinsSet};
pub use tombstones::{Operation as TombstoneOperation, TombstoneSet, TombstoneSetSemantics, all_tags};
pub use two_phase::{GrowSet, GrowSetSemantics, Operation as TwoPhaseOperation, TwoPhaseSet, TwoPhaseSetSemantics};

#[cfg(test)]
mod tests {
    use super::super::laws::tests::{ADD_REMOVE, assert_crdt_laws, assert_mistake_breaks};
    use super::super::laws::{execute_in_all_orders, results_converge};
    use super::super::test_support::Step::{Exchange, OnReplica};
    use super::super::test_support::{TestReplica, add, config_with, remove, replicas_after, two_replicas};
    use super::super::{Crdt, CrdtConfig, Mistake, Value};
    use super::*;
    use quorate_engine::Wire;

    const ALICE: u32 = 1;
    const BOB: u32 = 2;

    #[test]
    fn a_set_with_tombstones_obeys_the_crdt_laws() {
        assert_crdt_laws::<TombstoneSet>(&CrdtConfig::default(), &ADD_REMOVE);
    }

    #[test]
    #[ignore = "slow: the counterexamples are rare among the histories"]
    fn missing_tombstones_break_the_merge_laws() {
        for mistake in [Mistake::MissingTombstone, Mistake::EarlyTombstoneRemoval] {
            let broken_laws = ["merge is monotone", "merge is the union of operations", "delta"];
            assert_mistake_breaks::<TombstoneSet>(mistake, &ADD_REMOVE, &broken_laws);
        }
    }

    /// The final value after both replicas add Alice, replica 0 adds Bob, and replica 1 receives Bob and removes him.
    fn value_after_removing_bob<T: Crdt + Default>(mistake: Option<Mistake>) -> Value {
        let additions = [OnReplica(0, add(ALICE, 1)), OnReplica(1, add(ALICE, 1)), OnReplica(0, add(BOB, 1)), Exchange];
        let steps = additions.into_iter().chain([OnReplica(1, remove(BOB, 1)), Exchange]);
        replicas_after::<T>(&config_with(mistake), steps)[0].value()
    }

    #[test]
    fn a_removed_element_reappears_only_if_tombstones_are_missing() {
        let only_alice = Value::Elements(vec![ALICE]);
        assert_eq!(value_after_removing_bob::<TombstoneSet>(None), only_alice);
        assert_eq!(value_after_removing_bob::<AddWinsSet>(None), only_alice);
        assert_eq!(value_after_removing_bob::<RemoveWinsSet>(None), only_alice);
        assert_eq!(value_after_removing_bob::<TwoPhaseSet>(None), only_alice);
        let both = Value::Elements(vec![ALICE, BOB]);
        assert_eq!(value_after_removing_bob::<TombstoneSet>(Some(Mistake::MissingTombstone)), both);
    }

    /// Adds an element, removes it and adds it again. Returns whether the element ends up present in two cases: the second
    /// addition is concurrent with the removal, or follows the removal.
    fn is_present_after_adding_again<T: Crdt + Default>() -> [bool; 2] {
        let concurrent_steps =
            vec![OnReplica(0, add(ALICE, 1)), Exchange, OnReplica(0, add(ALICE, 1)), OnReplica(1, remove(ALICE, 1)), Exchange];
        let sequential_steps = vec![OnReplica(0, add(ALICE, 1)), OnReplica(0, remove(ALICE, 1)), OnReplica(0, add(ALICE, 1))];
        [concurrent_steps, sequential_steps]
            .map(|steps| replicas_after::<T>(&CrdtConfig::default(), steps)[0].read(ALICE) == Value::IsPresent(true))
    }

    #[test]
    fn each_set_resolves_a_concurrent_add_and_remove_as_specified() {
        assert_eq!(is_present_after_adding_again::<TombstoneSet>(), [true, true]);
        assert_eq!(is_present_after_adding_again::<AddWinsSet>(), [true, true]);
        assert_eq!(is_present_after_adding_again::<RemoveWinsSet>(), [false, true]);
        assert_eq!(is_present_after_adding_again::<TwoPhaseSet>(), [false, false]);
    }

    #[test]
    fn early_tombstone_removal_brings_an_element_back() {
        for (mistake, should_reappear) in [(None, false), (Some(Mistake::EarlyTombstoneRemoval), true)] {
            let [mut first, mut outdated] = two_replicas::<TombstoneSet>(&config_with(mistake));
            first.execute(add(ALICE, 1));
            outdated.merge(&first);
            first.execute(remove(ALICE, 1));
            // Further operations make the buggy replica discard its tombstone.
            (10..14).for_each(|element| first.execute(add(element, 1)));
            first.merge(&outdated);
            assert_eq!(first.read(ALICE), Value::IsPresent(should_reappear), "{mistake:?}");
        }
    }

    #[test]
    fn removed_elements_leave_only_a_small_context() {
        let mut replica = TestReplica::<AddWinsSet>::new(0, &CrdtConfig::default());
        for element in 0..100 {
            replica.execute(add(element, 1));
            replica.execute(remove(element, 1));
        }
        assert!(replica.state.dots().next().is_none() && replica.state.wire_len() < 40);
    }

    #[test]
    fn a_removal_depends_on_the_order_of_execution() {
        let requests = [(0, add(ALICE, 1)), (1, add(BOB, 1)), (0, remove(ALICE, 1))];
        let results = execute_in_all_orders(&AddWinsSet::default(), &CrdtConfig::default(), &requests);
        assert_eq!(results.len(), 6);
        // A removal that executes before the addition has no effect.
        assert!(!results_converge(&results));
        assert_eq!(results[0].values, vec![Value::Elements(vec![BOB]); 2]);
    }

    #[test]
    fn a_minimal_delta_between_large_sets_is_small() {
        let config = CrdtConfig::default();
        let [mut first, mut second] = two_replicas::<AddWinsSet>(&config);
        (0..20_000).for_each(|element| first.execute(add(element, 1)));
        second.merge(&first);
        second.execute(remove(7, 1));
        second.execute(add(20_000, 1));
        let delta =
            second.state.minimal_delta(&config, &first.state).expect("the second set has two updates that the first lacks");
        assert!(delta.wire_len() < 200, "{delta:?}");
        first.state.merge(&config, &delta);
        assert_eq!(first.state, second.state);
        assert_eq!(first.state.digest(), first.state.recompute_digest());
        assert_eq!(second.state.minimal_delta(&config, &first.state), None);
    }
}
