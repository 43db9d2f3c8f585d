//! Checks the CRDT laws, such as commutativity and idempotence, against one generated history of operations. A *dot* is an
//! operation's id, and an operation's *causal past* is the set of operations that its replica had already applied.

use super::LawId::*;
use super::history::{AppliedOperation, History, set_bits};
use super::orders::{random_topological_order, topological_orders};
use super::{ChoiceSource, DescribeOperation, Law, LawId};
use crate::types::Crdt;
use quorate_engine::collections::ChunkSet;
use std::fmt::Debug;

/// The maximum number of operation orders tested for a short history (up to 4 operations).
const ORDERS_MAX: usize = 24;
/// The number of random samples per history: of states to merge and, for a long history, of operation orders.
const SAMPLE_COUNT: usize = 6;

/// Checks one history and accumulates the results in `laws`.
pub(super) struct LawChecker<'a, T: Crdt> {
    pub(super) history: &'a History<'a, T>,
    pub(super) describe_operation: DescribeOperation<T>,
    pub(super) laws: &'a mut [Law],
}

impl<T: Crdt> LawChecker<'_, T> {
    /// Checks the per-operation laws on every operation, and the merge laws on randomly sampled states.
    pub(super) fn test_all_laws(&mut self, choose: &mut ChoiceSource<'_>) {
        let trial_counts_before: Vec<u64> = self.laws.iter().map(|law| law.tried).collect();
        let History { config, operations, states } = self.history;
        let causal_pasts: Vec<u64> = operations.iter().map(|applied| applied.causal_past).collect();
        self.check_orders(OperationsCommute, &causal_pasts, choose);
        // With empty causal pasts, every permutation is allowed.
        self.check_orders(OperationsInAnyOrder, &vec![0; operations.len()], choose);
        (0..operations.len()).for_each(|index| self.check_operation(index));
        // Deltas are elements of the lattice too, even those that no replica could have as its state.
        let deltas = operations.iter().map(|applied| applied.state_before.delta(config, applied.dot, &applied.operation));
        let states_and_deltas: Vec<T> = states.iter().map(|(state, _)| state.clone()).chain(deltas).collect();
        for _ in 0..SAMPLE_COUNT {
            let mut sample_state = || &states_and_deltas[choose(states_and_deltas.len() as u64) as usize];
            let (x, y, z) = (sample_state(), sample_state(), sample_state());
            self.check_lattice_laws(x, y, z);
            let mut sample_state = || &states[choose(states.len() as u64) as usize];
            let (x, y) = (sample_state(), sample_state());
            self.check_replica_merge(x, y);
        }
        // Count this history for each law that it exercised.
        for (law, trial_count_before) in self.laws.iter_mut().zip(trial_counts_before) {
            law.histories += u64::from(law.tried > trial_count_before);
        }
    }

    /// Checks that every order that respects `causal_pasts` leads to the same state. For long histories, only a random sample of
    /// the orders is checked. `causal_pasts[k]` is the bitmask of the operations that must precede operation `k`.
    fn check_orders(&mut self, law: LawId, causal_pasts: &[u64], choose: &mut ChoiceSource<'_>) {
        let history = self.history;
        let expected = history.state_after(0..causal_pasts.len());
        let orders = match causal_pasts.len() {
            0..=4 => topological_orders(causal_pasts, ORDERS_MAX),
            _ => (0..SAMPLE_COUNT).map(|_| random_topological_order(causal_pasts, choose)).collect(),
        };
        for order in orders {
            let state = history.state_after(order.iter().copied());
            let describe = || format!("the order {}", history.format_dots(order.into_iter()));
            self.expect_same_state(law, &state, &expected, describe);
        }
    }

    /// Checks the laws for the operation at `index`, in every recorded state that could receive the operation. Such a state
    /// includes the operation's causal past, but not the operation itself.
    fn check_operation(&mut self, index: usize) {
        let history = self.history;
        let config = history.config;
        let AppliedOperation { dot, operation, causal_past, state_before, .. } = &history.operations[index];
        let delta = state_before.delta(config, *dot, operation);
        let can_receive = |applied_mask: u64| causal_past & !applied_mask == 0 && applied_mask >> index & 1 == 0;
        for (state, _) in history.states.iter().filter(|(_, applied_mask)| can_receive(*applied_mask)) {
            let mut applied_once = state.clone();
            history.apply(&mut applied_once, index);
            let mut applied_twice = applied_once.clone();
            history.apply(&mut applied_twice, index);
            let value = || state.value(config);
            let mut expect_same_effect = |law, actual: T, describe: &dyn Fn() -> String| {
                self.expect_same_state(law, &actual, &applied_once, describe);
            };
            expect_same_effect(ApplyIdempotent, applied_twice, &|| format!("applying {dot} twice in state {}", value()));
            let merged = state.merged(config, &delta);
            expect_same_effect(DeltaEqualsApply, merged, &|| format!("merging the delta of {dot} in state {}", value()));
            // A delta computed from this state must have the same effect as the delta computed at the source replica.
            let merged = state.merged(config, &state.delta(config, *dot, operation));
            let describe = || format!("computing and merging the delta of {dot} in state {}", value());
            expect_same_effect(DeltaEqualsApply, merged, &describe);
            let merged = state.merged(config, &applied_once);
            expect_same_effect(MergeMonotone, merged, &|| format!("{} merged with its result after {dot}", value()));
            let merged = applied_once.merged(config, state);
            expect_same_effect(MergeMonotone, merged, &|| format!("{} merged into its result after {dot}", value()));
        }
    }

    /// Checks the semilattice laws and the digest on three arbitrary states or deltas.
    fn check_lattice_laws(&mut self, x: &T, y: &T, z: &T) {
        let config = self.history.config;
        let value_of = |state: &T| state.value(config);
        let (xy, yx) = (x.merged(config, y), y.merged(config, x));
        let describe_merge = || format!("{} merged with {}", value_of(x), value_of(y));
        self.expect_same_state(MergeCommutative, &xy, &yx, describe_merge);
        self.expect_same_state(MergeIdempotent, &x.merged(config, x), x, || format!("{} merged with itself", value_of(x)));
        let describe = || format!("{} merged with the result of ({})", value_of(x), describe_merge());
        self.expect_same_state(MergeMonotone, &x.merged(config, &xy), &xy, describe);
        let describe = || format!("({}) merged with {}", describe_merge(), value_of(z));
        self.expect_same_state(MergeAssociative, &xy.merged(config, z), &x.merged(config, &y.merged(config, z)), describe);
        let describe = || format!("the digest of {}", value_of(&xy));
        self.expect_equal(DigestIdentifiesState, xy.digest(), xy.recompute_digest(), describe);
        let describe = || format!("comparing the digests of {} and {}", value_of(x), value_of(y));
        self.expect_equal(DigestIdentifiesState, x.digest() == y.digest(), x == y, describe);
    }

    /// Checks the merge of two replica states, each paired with the bitmask of its operations. There are three ways to merge: the
    /// full state, the minimal delta, or only the differing Merkle tree pieces. Each must equal applying both sets of operations.
    fn check_replica_merge(&mut self, (x, x_operations): &(T, u64), (y, y_operations): &(T, u64)) {
        let config = self.history.config;
        let merged = y.merged(config, x);
        let describe_merge = || format!("{} merged with {}", y.value(config), x.value(config));
        let union = self.history.state_after(set_bits(x_operations | y_operations));
        self.expect_same_state(MergeIsUnion, &merged, &union, describe_merge);
        let delta = x.minimal_delta(config, y);
        let with_delta = delta.as_ref().map_or_else(|| y.clone(), |delta| y.merged(config, delta));
        self.expect_same_state(MinimalDeltaSuffices, &with_delta, &merged, || {
            format!("{} via a minimal delta", describe_merge())
        });
        let describe = || format!("testing for an empty minimal delta in {}", describe_merge());
        self.expect_equal(MinimalDeltaSuffices, delta.is_none(), merged == *y, describe);
        let differing = differing_pieces(x, y);
        let is_wanted = |piece_id: u64| differing.contains(&piece_id);
        let mut with_pieces = y.clone();
        with_pieces.merge_pieces(config, &x.extract_pieces(&is_wanted), &is_wanted);
        let describe = || format!("{} via the pieces {differing:x?}", describe_merge());
        self.expect_same_state(PiecewiseMerge, &with_pieces, &merged, describe);
        let describe = || format!("comparing all pieces in {}", describe_merge());
        self.expect_equal(PiecewiseMerge, differing.is_empty(), x == y, describe);
    }

    /// Records whether two states are equal. A counterexample shows the client-visible values or, if those are equal, the states.
    fn expect_same_state(&mut self, law: LawId, actual: &T, expected: &T, describe: impl FnOnce() -> String) {
        let config = self.history.config;
        self.record_trial(law, actual == expected, || match (actual.value(config), expected.value(config)) {
            (got, want) if got == want => {
                format!("{} gives {actual:?}, not {expected:?}", describe())
            }
            (got, want) => format!("{} gives {got}, not {want}", describe()),
        });
    }

    fn expect_equal<V: PartialEq + Debug>(&mut self, law: LawId, actual: V, expected: V, describe: impl FnOnce() -> String) {
        self.record_trial(law, actual == expected, || format!("{} gives {actual:?}, not {expected:?}", describe()));
    }

    /// Counts one trial of a law, and keeps the first failure as the law's counterexample.
    fn record_trial(&mut self, law: LawId, holds: bool, describe_failure: impl FnOnce() -> String) {
        let law = &mut self.laws[law as usize];
        law.tried += 1;
        if !holds && law.holds {
            law.holds = false;
            law.counterexample = Some(format!("{}: {}", self.history.describe(self.describe_operation), describe_failure()));
        }
    }
}

/// The ids of the Merkle tree pieces in which two states differ, in ascending order.
pub(in crate::types) fn differing_pieces<T: Crdt>(x: &T, y: &T) -> Vec<u64> {
    let pieces_of = |state: &T| {
        let mut pieces = ChunkSet::new();
        state.for_each_piece(&mut |piece_id, hash| pieces.extend([(piece_id, hash)]));
        pieces
    };
    let (x, y) = (pieces_of(x), pieces_of(y));
    let piece_ids: ChunkSet<u64> = x.difference(&y).chain(y.difference(&x)).map(|(piece_id, _)| *piece_id).collect();
    piece_ids.into_iter().collect()
}
