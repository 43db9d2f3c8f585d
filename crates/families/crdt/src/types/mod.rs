//! The CRDTs as plain values, independent of messages, disks and clocks. Each type has a state, operations and a merge function.
//!
//! [`Crdt`] supports the three equivalent replication styles of the literature:
//!
//! - **operation-based** (Shapiro et al. 2011, §2.2): the *source* replica *prepares* an operation from a client request. Every
//!   replica *applies* the operation exactly once, in causal order. Concurrent operations commute.
//! - **state-based** (Shapiro et al. 2011, §2.1): states form a semilattice, and *merge* is its join.
//! - **delta-based** (Almeida, Shoker and Baquero 2018, §4): a *delta* is a small state of the same lattice. Merging an
//!   operation's delta has the same effect as applying the operation.
//!
//! | Type | Description |
//! |---|---|
//! | [`numbers`] | counters, an event log, and a naive read-modify-write counter |
//! | [`sets`] | grow-only, two-phase, observed-remove with and without tombstones, remove-wins |
//! | [`registers`] | last-writer-wins, first-writer-wins, multi-value |
//! | [`CounterMap`], [`Cart`] | one counter per key; only the map can remove keys |
//! | [`Text`] | a collaboratively edited text (RGA or Fugue) |
//! | [`Tree`] | a tree with concurrent moves |
//!
//! Most types are built on one of two stores. In a [`lattice_map::LatticeMap`], entries merge independently of each other. In a
//! [`causal::CausalStore`], a removed entry leaves only its operation id (its *dot*) in the set of all dots seen.
//!
//! [`laws`] tests the algebraic laws on every type.

mod cart;
pub mod causal;
mod config;
mod counter_map;
pub mod digested_map;
pub mod dot;
pub mod lattice_map;
pub mod laws;
pub mod numbers;
mod pairing;
pub mod registers;
mod request;
pub mod sets;
#[cfg(test)]
mod test_support;
pub mod text;
mod tree;

pub use super::mistakes::Mistake;
pub use cart::{Cart, CartSemantics};
pub use config::{Clock, CrdtConfig, SetForm, TextOrder, Winner};
pub use counter_map::{CounterMap, CounterMapSemantics};
pub use dot::{Dot, Origin, VersionVector};
use lattice_map::{LatticeMap, MapSemantics};
pub use numbers::{PnCounter, Tally};
use quorate_engine::Wire;
pub use quorate_engine::workload::TextEdit;
pub use request::{Request, Value};
use std::fmt::Debug;
use std::hash::Hash;
pub use text::Text;
pub use tree::{Operation as TreeOperation, ROOT, Tree};

/// A prepared operation, or a short reason why the request was refused.
pub type PrepareResult<O> = Result<O, &'static str>;

/// A conflict-free replicated data type.
pub trait Crdt: Wire + Clone + Eq + Hash + Debug + 'static {
    /// An update that the source replica has prepared from a request, and that every replica can apply.
    type Operation: Wire + Clone + Eq + Hash + Debug + 'static;

    /// Turns a request into the operation with the id `context.dot`. The result depends only on this state and `context`.
    fn prepare(&self, config: &CrdtConfig, request: &Request, context: &mut PrepareContext<'_>)
    -> PrepareResult<Self::Operation>;

    /// Applies an operation. The caller must apply each operation exactly once and in causal order.
    fn apply(&mut self, config: &CrdtConfig, dot: Dot, operation: &Self::Operation) {
        self.merge(config, &self.delta(config, dot, operation));
    }

    /// The operation's delta: a small state. Merging the delta into this state has the same effect as applying the operation.
    fn delta(&self, config: &CrdtConfig, dot: Dot, operation: &Self::Operation) -> Self;

    /// Joins another state into this one. The join is commutative, associative and idempotent.
    fn merge(&mut self, config: &CrdtConfig, other: &Self);

    #[must_use]
    fn merged(&self, config: &CrdtConfig, other: &Self) -> Self {
        let mut merged = self.clone();
        merged.merge(config, other);
        merged
    }

    /// The smallest state that brings `known` up to date: merging the result into `known` has the same effect as merging `self`
    /// (the Δ of Enes, Almeida, Baquero and Leitão 2019, §4). Returns `None` if `known` already includes `self`.
    fn minimal_delta(&self, config: &CrdtConfig, known: &Self) -> Option<Self>;

    /// The whole value as users see it.
    fn value(&self, config: &CrdtConfig) -> Value;

    /// The value that a client reads under a key. Types without keys return the whole value.
    fn read(&self, config: &CrdtConfig, _key: u32) -> Value {
        self.value(config)
    }

    /// A hash of the state. Types with large states update the hash incrementally.
    fn digest(&self) -> u64 {
        self.wire_digest()
    }

    /// Computes [`Crdt::digest`] from scratch, without incrementally maintained values.
    fn recompute_digest(&self) -> u64 {
        self.wire_digest()
    }

    /// Calls `visit(id, hash)` for each *piece*: a part of the state that Merkle trees compare and transfer as a unit. A piece
    /// has the same id in every state, and ids are uniformly distributed over `u64`. By default the whole state is one piece.
    fn for_each_piece(&self, visit: &mut dyn FnMut(u64, u64)) {
        visit(0, self.digest());
    }

    /// The pieces whose ids `is_wanted` accepts, plus any metadata that [`Crdt::merge_pieces`] needs.
    fn extract_pieces(&self, _is_wanted: &dyn Fn(u64) -> bool) -> Self {
        self.clone()
    }

    /// Merges the pieces of `other` whose ids `is_wanted` accepts. The two states must already be equal in all other pieces.
    fn merge_pieces(&mut self, config: &CrdtConfig, other: &Self, _is_wanted: &dyn Fn(u64) -> bool) {
        self.merge(config, other);
    }
}

/// The inputs to [`Crdt::prepare`] other than the state and the request.
pub struct PrepareContext<'a> {
    /// The id of the new operation.
    pub dot: Dot,
    /// The source replica's wall clock in ns, which may be skewed.
    pub wall_clock: i64,
    /// Given `bound`, draws a uniformly random number in `0..bound`.
    pub random_below: &'a mut dyn FnMut(u64) -> u64,
}
