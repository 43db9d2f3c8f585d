//! Enumerates the orders in which requests or operations can be executed.

use super::ChoiceSource;
use crate::types::{Crdt, CrdtConfig, Origin, PrepareContext, Request, Value};
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;

/// `(replica index, request for that replica to execute)`.
pub type ReplicaRequest = (u32, Request);

/// The result of executing requests in one order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExecutionResult {
    /// The indices of the requests in the order of execution.
    pub order: Vec<usize>,
    /// The value at each replica after it has merged the states of all other replicas.
    pub values: Vec<Value>,
}

/// Executes the requests in every order. Each request runs on its own replica, and the replicas merge their states at the end.
/// A request that its replica refuses is skipped.
pub fn execute_in_all_orders<T: Crdt>(initial: &T, config: &CrdtConfig, requests: &[ReplicaRequest]) -> Vec<ExecutionResult> {
    let execute_in_order = |order: Vec<usize>| {
        // Per replica: its state and the number of operations that it has issued.
        let mut replicas: ChunkMap<u32, (T, u32)> = ChunkMap::new();
        for request_index in &order {
            let (replica, request) = &requests[*request_index];
            let (state, operation_count) = replicas.entry(*replica).or_insert_with(|| (initial.clone(), 0));
            let dot = Origin::initial(NodeId(*replica)).dot(*operation_count + 1);
            let mut context = PrepareContext { dot, wall_clock: i64::from(dot.number), random_below: &mut |_| 0 };
            if let Ok(operation) = state.prepare(config, request, &mut context) {
                state.apply(config, dot, &operation);
                *operation_count += 1;
            }
        }
        let merged_value = |replica: &u32| {
            let others = replicas.iter().filter(|(other, _)| *other != replica);
            others.fold(replicas[replica].0.clone(), |merged, (_, (state, _))| merged.merged(config, state)).value(config)
        };
        ExecutionResult { order, values: replicas.keys().map(merged_value).collect() }
    };
    topological_orders(&vec![0; requests.len()], usize::MAX).into_iter().map(execute_in_order).collect()
}

/// Whether all orders lead to the same value at all replicas.
pub fn results_converge(results: &[ExecutionResult]) -> bool {
    let mut values = results.iter().flat_map(|result| &result.values);
    let first = values.next();
    values.all(|value| Some(value) == first)
}

// The functions below represent a set of operations as a bitmask, in which bit `k` stands for operation `k`. `causal_pasts[k]` is
// the *causal past* of operation `k`: the set of operations that must precede it.

/// The operations that can run next: those that are not done yet, and whose whole causal past is done.
fn ready_operations(causal_pasts: &[u64], done_mask: u64) -> Vec<usize> {
    (0..causal_pasts.len()).filter(|index| done_mask >> index & 1 == 0 && causal_pasts[*index] & !done_mask == 0).collect()
}

/// Enumerates up to `orders_max` topological orders, in which each operation follows its causal past.
pub(super) fn topological_orders(causal_pasts: &[u64], orders_max: usize) -> Vec<Vec<usize>> {
    let mut complete_orders = Vec::new();
    // The stack of a depth-first search. Each entry is (prefix of an order, bitmask of the operations in the prefix).
    let mut prefixes = vec![(Vec::new(), 0)];
    while complete_orders.len() < orders_max
        && let Some((order, done_mask)) = prefixes.pop()
    {
        if order.len() == causal_pasts.len() {
            complete_orders.push(order);
            continue;
        }
        for index in ready_operations(causal_pasts, done_mask).into_iter().rev() {
            prefixes.push(([order.as_slice(), &[index]].concat(), done_mask | 1 << index));
        }
    }
    complete_orders
}

/// A random order in which each operation follows its causal past.
pub(super) fn random_topological_order(causal_pasts: &[u64], choose: &mut ChoiceSource<'_>) -> Vec<usize> {
    let (mut order, mut done_mask) = (Vec::new(), 0);
    while order.len() < causal_pasts.len() {
        let ready = ready_operations(causal_pasts, done_mask);
        let index = ready[choose(ready.len() as u64) as usize];
        order.push(index);
        done_mask |= 1 << index;
    }
    order
}
