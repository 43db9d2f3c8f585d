//! Generates the operation histories on which the CRDT laws are checked. A *dot* is an operation's id. A set of operations is a
//! bitmask, in which bit `k` stands for `History::operations[k]`.

use super::{ChoiceSource, DescribeOperation, RequestKind, choose_request};
use crate::types::{Crdt, CrdtConfig, Dot, Origin, PrepareContext, Request};
use quorate_engine::NodeId;

/// Operations in a causal order, and the intermediate states that the replicas passed through.
pub(super) struct History<'a, T: Crdt> {
    pub(super) config: &'a CrdtConfig,
    pub(super) operations: Vec<AppliedOperation<T>>,
    /// `(state, bitmask of the operations applied to the state)`. `states[0]` is the initial state.
    pub(super) states: Vec<(T, u64)>,
}

pub(super) struct AppliedOperation<T: Crdt> {
    pub(super) dot: Dot,
    request: Request,
    pub(super) operation: T::Operation,
    /// The set of operations that the issuing replica had already applied.
    pub(super) causal_past: u64,
    /// The issuing replica's state just before the operation.
    pub(super) state_before: T,
}

#[derive(Clone, Copy)]
pub(super) struct HistorySpec<'a> {
    pub(super) kinds: &'a [RequestKind],
    pub(super) replica_count: u64,
    pub(super) operation_count: u32,
    /// If true, wall clock readings are random instead of increasing.
    pub(super) has_skewed_clocks: bool,
}

#[derive(Clone)]
struct SimulatedReplica<T> {
    state: T,
    applied_mask: u64,
    issued_count: u32,
}

impl<'a, T: Crdt> History<'a, T> {
    /// Generates a history. In each step, one replica receives all operations of one peer, and then executes a generated request.
    pub(super) fn generate(initial: &T, config: &'a CrdtConfig, spec: HistorySpec<'_>, choose: &mut ChoiceSource<'_>) -> Self {
        let mut history = History { config, operations: Vec::new(), states: vec![(initial.clone(), 0)] };
        let fresh_replica = SimulatedReplica { state: initial.clone(), applied_mask: 0, issued_count: 0 };
        let mut replicas = vec![fresh_replica; spec.replica_count as usize];
        for _ in 0..spec.operation_count {
            let (replica, peer) = (choose(spec.replica_count) as usize, choose(spec.replica_count) as usize);
            let received_mask = replicas[peer].applied_mask;
            let SimulatedReplica { state, applied_mask, issued_count } = &mut replicas[replica];
            history.deliver(state, applied_mask, received_mask);
            let request = choose_request(spec.kinds, choose);
            let dot = Origin::initial(NodeId(replica as u32)).dot(*issued_count + 1);
            let wall_clock = if spec.has_skewed_clocks { choose(5) as i64 } else { i64::from(dot.number) };
            let mut context = PrepareContext { dot, wall_clock, random_below: choose };
            let Ok(operation) = state.prepare(config, &request, &mut context) else { continue };
            let state_before = state.clone();
            history.operations.push(AppliedOperation { dot, request, operation, causal_past: *applied_mask, state_before });
            *issued_count = dot.number;
            history.deliver(state, applied_mask, *applied_mask | 1 << (history.operations.len() - 1));
            // `deliver` has already recorded this state. The second copy makes the law checker sample it twice as often.
            history.states.push((state.clone(), *applied_mask));
        }
        history
    }

    /// Applies the operations that are in `received_mask` but not in `applied_mask`, and records the resulting state.
    fn deliver(&mut self, state: &mut T, applied_mask: &mut u64, received_mask: u64) {
        if received_mask & !*applied_mask == 0 {
            return;
        }
        set_bits(received_mask & !*applied_mask).for_each(|index| self.apply(state, index));
        *applied_mask |= received_mask;
        self.states.push((state.clone(), *applied_mask));
    }

    pub(super) fn apply(&self, state: &mut T, index: usize) {
        state.apply(self.config, self.operations[index].dot, &self.operations[index].operation);
    }

    /// The state that results from applying the operations with these indices to the initial state, in the given order.
    pub(super) fn state_after(&self, operations: impl IntoIterator<Item = usize>) -> T {
        let mut state = self.states[0].0.clone();
        operations.into_iter().for_each(|index| self.apply(&mut state, index));
        state
    }

    /// Formats the history for a counterexample: each operation, followed by its causal past.
    pub(super) fn describe(&self, describe_operation: DescribeOperation<T>) -> String {
        let describe_applied = |applied: &AppliedOperation<T>| {
            let past = self.format_dots(set_bits(applied.causal_past));
            let past_text = if past.is_empty() { past } else { format!(" after {past}") };
            format!("{}: {}{past_text}", applied.dot, describe_operation(&applied.request, &applied.operation))
        };
        self.operations.iter().map(describe_applied).collect::<Vec<_>>().join("; ")
    }

    pub(super) fn format_dots(&self, operations: impl Iterator<Item = usize>) -> String {
        operations.map(|index| self.operations[index].dot.to_string()).collect::<Vec<_>>().join(", ")
    }
}

/// The indices of the bits that are set in `mask`, in ascending order.
pub(super) fn set_bits(mask: u64) -> impl Iterator<Item = usize> {
    (0..64).filter(move |index| mask >> index & 1 == 1)
}
