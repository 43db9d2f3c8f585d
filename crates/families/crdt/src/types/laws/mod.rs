//! Tests the algebraic laws of a data type on generated histories of operations: exhaustively on short histories, and randomly on
//! longer ones. Short histories run first, so that counterexamples are short.
//!
//! These tests are not a proof. They also do not cover the replication protocol, which the monitors check during a run.

mod checker;
mod choices;
mod history;
mod orders;
#[cfg(test)]
pub(super) mod tests;

use super::{Crdt, CrdtConfig, Request};
use LawId::*;
use checker::LawChecker;
pub use choices::RequestKind;
use choices::{ChoiceEnumerator, ChoiceSource, choose_request, random_choices};
use history::{History, HistorySpec};
pub use orders::{ExecutionResult, ReplicaRequest, execute_in_all_orders, results_converge};
use quorate::laws::{Law, Way as Style};

/// The name and description of each law, in the order of [`LawId`] and of the report.
const LAWS: [(&str, &str); 12] = [
    ("operations commute", "concurrent operations may be applied in either order"),
    ("operations need no order", "operations may be applied in any order, even against causal order"),
    ("operations are idempotent", "applying an operation twice has the same effect as applying it once"),
    ("merge is commutative", "merging a into b gives the same state as merging b into a"),
    ("merge is associative", "the grouping of several merges does not affect the result"),
    ("merge is idempotent", "merging a state again changes nothing"),
    ("merge is monotone", "states only grow: merging an earlier state changes nothing"),
    ("merge is the union of operations", "merging two states gives the same state as applying the operations of both"),
    ("delta", "merging an operation's delta gives the same state as applying the operation"),
    // A minimal delta is the part of a state that goes "beyond" what the receiver has.
    ("beyond", "merging a minimal delta gives the same state as merging the whole state"),
    ("pieces", "states can be compared and merged piece by piece (Merkle trees)"),
    ("digest", "states have equal digests if and only if they are equal"),
];

/// An index into `LAWS`.
#[derive(Clone, Copy)]
enum LawId {
    OperationsCommute,
    OperationsInAnyOrder,
    ApplyIdempotent,
    MergeCommutative,
    MergeAssociative,
    MergeIdempotent,
    MergeMonotone,
    MergeIsUnion,
    DeltaEqualsApply,
    MinimalDeltaSuffices,
    PiecewiseMerge,
    DigestIdentifiesState,
}

/// The maximum number of operations in a short history. Short histories have two replicas.
pub const SHORT_HISTORY_LENGTH_MAX: u32 = 3;
/// The maximum number of short histories enumerated per length. If more exist, this many random ones are tested in addition.
pub const SHORT_HISTORIES_MAX: u64 = 2_000;
/// The number of long histories. They are random and have three replicas.
pub const LONG_HISTORY_COUNT: u64 = 1_000;
/// The maximum number of operations in a long history. Must not exceed 64, because sets of operations are `u64` bitmasks.
pub const LONG_HISTORY_LENGTH_MAX: u32 = 9;
const SEED: u64 = 1;

/// Formats an operation for counterexamples.
pub type DescribeOperation<T> = fn(&Request, &<T as Crdt>::Operation) -> String;

/// Tests all laws on histories of requests of the given kinds.
pub fn test_laws<T: Crdt>(initial: &T, config: &CrdtConfig, kinds: &[RequestKind], describe: DescribeOperation<T>) -> Vec<Law> {
    test_laws_on_share(1, initial, config, kinds, describe)
}

/// Like [`test_laws`], with the numbers of histories divided by `divisor`.
fn test_laws_on_share<T: Crdt>(
    divisor: u64,
    initial: &T,
    config: &CrdtConfig,
    kinds: &[RequestKind],
    describe: DescribeOperation<T>,
) -> Vec<Law> {
    let untested_law = |(index, (name, summary))| {
        // These two laws are optional: only some types tolerate duplicated or causally reordered operations.
        let required = ![OperationsInAnyOrder as usize, ApplyIdempotent as usize].contains(&index);
        Law { name, summary, required, holds: true, tried: 0, histories: 0, counterexample: None }
    };
    let mut laws: Vec<Law> = LAWS.into_iter().enumerate().map(untested_law).collect();
    let generate = |spec, choose: &mut ChoiceSource<'_>| History::generate(initial, config, spec, choose);
    let mut check_history = |history: &History<'_, T>, choose: &mut ChoiceSource<'_>| {
        LawChecker { history, describe_operation: describe, laws: &mut laws }.test_all_laws(choose);
    };
    'lengths: for operation_count in 1..=SHORT_HISTORY_LENGTH_MAX {
        let spec = HistorySpec { kinds, replica_count: 2, operation_count, has_skewed_clocks: false };
        let mut sequences = ChoiceEnumerator::default();
        for history_number in 0..SHORT_HISTORIES_MAX / divisor {
            let history = generate(spec, &mut |bound| sequences.choose(bound));
            check_history(&history, &mut random_choices(SEED, history_number));
            if !sequences.advance() {
                continue 'lengths;
            }
        }
        // The enumeration was cut off, so add random histories of the same length.
        for history_number in 0..SHORT_HISTORIES_MAX / divisor {
            let mut choose = random_choices(SEED ^ u64::from(operation_count) << 32, history_number);
            check_history(&generate(spec, &mut choose), &mut choose);
        }
    }
    for history_number in 0..LONG_HISTORY_COUNT / divisor {
        // Complement the seed, so that long histories do not repeat the random choices of the short ones.
        let mut choose = random_choices(!SEED, history_number);
        let operation_count = 2 + choose(u64::from(LONG_HISTORY_LENGTH_MAX) - 1) as u32;
        let spec = HistorySpec { kinds, replica_count: 3, operation_count, has_skewed_clocks: true };
        check_history(&generate(spec, &mut choose), &mut choose);
    }
    laws
}

/// For each replication style, derives whether replicas converge without coordination, and what the network must guarantee.
pub fn replication_styles(laws: &[Law]) -> Vec<Style> {
    let all_hold = |ids: &[LawId]| ids.iter().all(|id| laws[*id as usize].holds);
    let broken: Vec<&str> = laws.iter().filter(|law| law.required && !law.holds).map(|law| law.name).collect();
    let failure = format!("replicas may differ on any network, because these laws do not hold: {}", broken.join(", "));
    let style = |sends, works, network: &str| Style { sends, works, network: if works { network } else { &failure }.to_string() };
    let states_work = all_hold(&[MergeCommutative, MergeAssociative, MergeIdempotent, MergeMonotone, MergeIsUnion]);
    let deltas_work = states_work && all_hold(&[DeltaEqualsApply, MinimalDeltaSuffices]);
    let delivery_guarantee = if all_hold(&[ApplyIdempotent]) { "at least once" } else { "exactly once" };
    let delivery_order = if all_hold(&[OperationsCommute, OperationsInAnyOrder]) { "in any order" } else { "in causal order" };
    let operations_network = format!("a network that delivers each operation {delivery_guarantee}, {delivery_order}");
    vec![
        style("states", states_work, "a network that may lose, duplicate and reorder states, but keeps delivering some"),
        style("deltas", deltas_work, "a network that may duplicate and reorder deltas; lost deltas must be resent"),
        style("operations", all_hold(&[OperationsCommute]), &operations_network),
    ]
}
