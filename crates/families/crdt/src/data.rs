//! Wraps all data types of [`super::types`] in one enum, so that a single non-generic actor can replicate any of them.

use super::types::numbers::{BoundedCounter, EventLog, ReadModifyWrite, ResettableCounter};
use super::types::registers::{LwwRegisters, MvRegisters};
use super::types::sets::{AddWinsSet, GrowSet, RemoveWinsSet, TombstoneSet, TwoPhaseSet};
use super::types::text::Text;
use super::types::{Cart, CounterMap, Crdt, CrdtConfig, Dot, PnCounter, PrepareContext, Request, Tree, Value};
use quorate_derive::Wire;

/// Generates the enums `CrdtKind`, `AnyCrdt` and `AnyOperation` with one variant per data type, and implements [`Crdt`] for
/// `AnyCrdt` by delegation. All replicas of a run use the same type, so mismatched variants are a bug and cause a panic.
macro_rules! define_crdt_enums {
    ($($name:ident: $type:ty, $summary:literal;)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum CrdtKind {
            $(#[doc = $summary] $name,)*
        }

        /// The state of any one data type. The encoding has no type tag, because all replicas of a run use the same type.
        #[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
        #[wire(untagged)]
        pub enum AnyCrdt {
            $(#[doc = $summary] $name($type),)*
        }

        #[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
        #[wire(untagged)]
        pub enum AnyOperation {
            $(#[doc = $summary] $name(<$type as Crdt>::Operation),)*
        }

        impl AnyCrdt {
            pub fn new(kind: CrdtKind) -> AnyCrdt {
                match kind {
                    $(CrdtKind::$name => AnyCrdt::$name(Default::default()),)*
                }
            }
        }

        impl Crdt for AnyCrdt {
            type Operation = AnyOperation;

            fn prepare(&self, config: &CrdtConfig, request: &Request, context: &mut PrepareContext<'_>) -> Result<AnyOperation, &'static str> {
                match self {
                    $(AnyCrdt::$name(state) => state.prepare(config, request, context).map(AnyOperation::$name),)*
                }
            }

            fn apply(&mut self, config: &CrdtConfig, dot: Dot, operation: &AnyOperation) {
                match (self, operation) {
                    $((AnyCrdt::$name(state), AnyOperation::$name(operation)) => state.apply(config, dot, operation),)*
                    (state, operation) => panic!("cannot apply {operation:?} to {state:?}: the data types differ"),
                }
            }

            fn delta(&self, config: &CrdtConfig, dot: Dot, operation: &AnyOperation) -> AnyCrdt {
                match (self, operation) {
                    $((AnyCrdt::$name(state), AnyOperation::$name(operation)) => AnyCrdt::$name(state.delta(config, dot, operation)),)*
                    (state, operation) => panic!("cannot apply {operation:?} to {state:?}: the data types differ"),
                }
            }

            fn merge(&mut self, config: &CrdtConfig, other: &AnyCrdt) {
                match (self, other) {
                    $((AnyCrdt::$name(ours), AnyCrdt::$name(theirs)) => ours.merge(config, theirs),)*
                    (ours, theirs) => panic!("cannot merge {theirs:?} into {ours:?}: the data types differ"),
                }
            }

            fn minimal_delta(&self, config: &CrdtConfig, known: &AnyCrdt) -> Option<AnyCrdt> {
                match (self, known) {
                    $((AnyCrdt::$name(state), AnyCrdt::$name(known)) => state.minimal_delta(config, known).map(AnyCrdt::$name),)*
                    (state, known) => panic!("cannot compare {state:?} with {known:?}: the data types differ"),
                }
            }

            fn value(&self, config: &CrdtConfig) -> Value {
                match self {
                    $(AnyCrdt::$name(state) => state.value(config),)*
                }
            }

            fn read(&self, config: &CrdtConfig, key: u32) -> Value {
                match self {
                    $(AnyCrdt::$name(state) => state.read(config, key),)*
                }
            }

            fn digest(&self) -> u64 {
                match self {
                    $(AnyCrdt::$name(state) => state.digest(),)*
                }
            }

            fn recompute_digest(&self) -> u64 {
                match self {
                    $(AnyCrdt::$name(state) => state.recompute_digest(),)*
                }
            }

            fn for_each_piece(&self, visit: &mut dyn FnMut(u64, u64)) {
                match self {
                    $(AnyCrdt::$name(state) => state.for_each_piece(visit),)*
                }
            }

            fn extract_pieces(&self, is_wanted: &dyn Fn(u64) -> bool) -> AnyCrdt {
                match self {
                    $(AnyCrdt::$name(state) => AnyCrdt::$name(state.extract_pieces(is_wanted)),)*
                }
            }

            fn merge_pieces(&mut self, config: &CrdtConfig, other: &AnyCrdt, is_wanted: &dyn Fn(u64) -> bool) {
                match (self, other) {
                    $((AnyCrdt::$name(ours), AnyCrdt::$name(theirs)) => ours.merge_pieces(config, theirs, is_wanted),)*
                    (ours, theirs) => panic!("cannot merge {theirs:?} into {ours:?}: the data types differ"),
                }
            }
        }
    };
}

define_crdt_enums! {
    Counter: PnCounter, "A counter with increments and decrements (PN-Counter).";
    Bounded: BoundedCounter, "A counter that never goes below zero.";
    Resettable: ResettableCounter, "A counter that can be reset.";
    Log: EventLog, "An account, stored as a log of deposits and withdrawals.";
    ReadModifyWrite: ReadModifyWrite, "A naive counter: read-modify-write on a last-writer-wins register.";
    LastWriterWins: LwwRegisters, "Last-writer-wins (or first-writer-wins) registers.";
    MultiValue: MvRegisters, "Multi-value registers, which keep all concurrent writes.";
    GrowSet: GrowSet, "A grow-only set (G-Set).";
    TwoPhaseSet: TwoPhaseSet, "A set whose removed elements cannot be added again (2P-Set).";
    TombstoneSet: TombstoneSet, "A set in which additions win over concurrent removals, with tombstones.";
    AddWinsSet: AddWinsSet, "A set in which additions win over concurrent removals, without tombstones.";
    RemoveWinsSet: RemoveWinsSet, "A set in which removals win over concurrent additions.";
    Map: CounterMap, "A map of counters, whose entries can be removed.";
    Cart: Cart, "A shopping cart.";
    Text: Text, "Collaboratively edited text.";
    Tree: Tree, "A tree whose nodes can be moved.";
}
