//! Benchmarks the CRDTs in isolation, without the simulator. It measures operations per second, and the time to merge two states
//! that differ in 1 % of their operations, both by full state and by delta. The two merges must give the same result. The ratio
//! of their times is nearly independent of the machine.

use super::table::{Column, append_table, number, text};
use super::{REPEATS, median, round_to_thousandths, spread, timed};
use quorate_crdt::data::{AnyCrdt, CrdtKind};
use quorate_crdt::types::dot::Origin;
use quorate_crdt::types::{Crdt, CrdtConfig, PrepareContext, Request, TextEdit};
use quorate_engine::{NodeId, Wire};
use serde_json::{Value, json};
use std::time::Duration;

/// A data type, and a function that returns the request of its k-th operation.
struct DataTypeBenchmark {
    name: &'static str,
    kind: CrdtKind,
    request: fn(u32) -> Request,
}

const BENCHMARKS: [DataTypeBenchmark; 16] = [
    DataTypeBenchmark { name: "pn-counter", kind: CrdtKind::Counter, request: add_to_same_key },
    DataTypeBenchmark { name: "bounded-counter", kind: CrdtKind::Bounded, request: add_to_same_key },
    DataTypeBenchmark { name: "resettable", kind: CrdtKind::Resettable, request: add_to_same_key },
    DataTypeBenchmark { name: "event-log", kind: CrdtKind::Log, request: add_to_same_key },
    DataTypeBenchmark { name: "read-add-write", kind: CrdtKind::ReadModifyWrite, request: add_to_same_key },
    DataTypeBenchmark { name: "lww-register", kind: CrdtKind::LastWriterWins, request: add_to_distinct_key },
    DataTypeBenchmark { name: "mv-register", kind: CrdtKind::MultiValue, request: add_to_distinct_key },
    DataTypeBenchmark { name: "g-set", kind: CrdtKind::GrowSet, request: add_to_distinct_key },
    DataTypeBenchmark { name: "two-phase-set", kind: CrdtKind::TwoPhaseSet, request: add_to_distinct_key },
    DataTypeBenchmark { name: "or-set, tombst.", kind: CrdtKind::TombstoneSet, request: add_to_distinct_key },
    DataTypeBenchmark { name: "or-set", kind: CrdtKind::AddWinsSet, request: add_to_distinct_key },
    DataTypeBenchmark { name: "remove-wins-set", kind: CrdtKind::RemoveWinsSet, request: add_to_distinct_key },
    DataTypeBenchmark { name: "or-map", kind: CrdtKind::Map, request: add_to_distinct_key },
    DataTypeBenchmark { name: "shopping-cart", kind: CrdtKind::Cart, request: add_to_distinct_key },
    DataTypeBenchmark { name: "text", kind: CrdtKind::Text, request: insert_letter },
    DataTypeBenchmark { name: "replicated-tree", kind: CrdtKind::Tree, request: add_tree_node },
];

/// All operations use the same key.
fn add_to_same_key(index: u32) -> Request {
    Request::Add { key: 0, amount: 1, value: u64::from(index) }
}

/// Each operation has its own key. The keys are not in order.
fn add_to_distinct_key(index: u32) -> Request {
    Request::Add { key: scatter(index), amount: 1, value: u64::from(index) }
}

/// Inserts a letter at a pseudo-random position in the first half of the text, whose length is about `index`.
fn insert_letter(index: u32) -> Request {
    let position = Some(scatter(index) % (index / 2 + 1));
    Request::Edit(vec![TextEdit { place: position, deleted: 0, inserted: "x".to_string() }])
}

/// Adds a node to a growing binary tree.
fn add_tree_node(index: u32) -> Request {
    Request::Move { node: index + 1, parent: Some(index.div_ceil(2)) }
}

/// A multiplicative hash. It is a bijection on `u32`, because the multiplier is odd.
fn scatter(index: u32) -> u32 {
    index.wrapping_mul(0x9E37_79B1)
}

/// Number of replicas that issue operations, round robin. After the states diverge, each side uses half of the replicas.
const ORIGINS: u32 = 64;

pub(super) fn measure(quick: bool) -> Result<Vec<Value>, String> {
    let operations = if quick { 400 } else { 10_000 };
    BENCHMARKS.iter().map(|benchmark| benchmark.measure(operations, if quick { 1 } else { REPEATS })).collect()
}

/// One of two diverging states, with the number of operations that each replica has done.
#[derive(Clone)]
struct Side {
    state: AnyCrdt,
    operations_done: [u32; ORIGINS as usize],
}

impl DataTypeBenchmark {
    fn measure(&self, operations: u32, repeats: usize) -> Result<Value, String> {
        let (mut rates, mut state_rates, mut delta_rates, mut ratios) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let mut sizes_and_digest = (0, 0, 0);
        let config = CrdtConfig::default();
        for _ in 0..repeats {
            let (diverged, spent) = timed(|| self.diverged_states(&config, operations));
            let [left, right] = diverged.map_err(|reason| format!("{}: {reason}", self.name))?;
            rates.push(f64::from(operations) / spent.as_secs_f64());
            let delta =
                right.minimal_delta(&config, &left).ok_or_else(|| format!("{}: the two states did not diverge", self.name))?;
            let (state_merge_time, delta_merge_time) = time_merges(&config, &left, &right, &delta)
                .ok_or_else(|| format!("{}: merging the delta and merging the full state give different results", self.name))?;
            state_rates.push(1.0 / state_merge_time.as_secs_f64());
            delta_rates.push(1.0 / delta_merge_time.as_secs_f64());
            ratios.push(state_merge_time.as_secs_f64() / delta_merge_time.as_secs_f64());
            let mut merged = left;
            merged.merge(&config, &right);
            sizes_and_digest = (merged.wire_len(), delta.wire_len(), merged.recompute_digest());
        }
        let (bytes, delta_bytes, digest) = sizes_and_digest;
        Ok(json!({
            "name": self.name,
            "operations": operations,
            "operations_per_second": median(&mut rates).round(),
            "merges_per_second": round_to_thousandths(median(&mut state_rates)),
            "delta_merges_per_second": round_to_thousandths(median(&mut delta_rates)),
            "delta_over_state": round_to_thousandths(median(&mut ratios)),
            "spread": spread(&ratios),
            "bytes_per_operation": round_to_thousandths(bytes as f64 / f64::from(operations)),
            "delta_bytes": delta_bytes,
            "digest": format!("{digest:016x}"),
        }))
    }

    /// Builds two states that share 99 % of the operations and split the remaining 1 % evenly.
    fn diverged_states(&self, config: &CrdtConfig, operations: u32) -> Result<[AnyCrdt; 2], &'static str> {
        let operations_per_side = operations / 200;
        let shared_operations = operations - 2 * operations_per_side;
        let mut left = Side { state: AnyCrdt::new(self.kind), operations_done: [0; ORIGINS as usize] };
        for index in 0..shared_operations {
            left.perform(config, index % ORIGINS, &(self.request)(index))?;
        }
        let mut right = left.clone();
        for index in shared_operations..shared_operations + operations_per_side {
            left.perform(config, index % (ORIGINS / 2), &(self.request)(index))?;
            right.perform(config, ORIGINS / 2 + index % (ORIGINS / 2), &(self.request)(index + operations_per_side))?;
        }
        Ok([left.state, right.state])
    }
}

impl Side {
    /// Performs an operation as the replica `origin`.
    fn perform(&mut self, config: &CrdtConfig, origin: u32, request: &Request) -> Result<(), &'static str> {
        let done = &mut self.operations_done[origin as usize];
        *done += 1;
        let dot = Origin { node: NodeId(origin), generation: 0 }.dot(*done);
        let operation =
            self.state.prepare(config, request, &mut PrepareContext { dot, wall_clock: 0, random_below: &mut |_| 0 })?;
        self.state.apply(config, dot, &operation);
        Ok(())
    }
}

/// Returns the durations of (full-state merge, delta merge), or `None` if the two results differ.
fn time_merges(config: &CrdtConfig, left: &AnyCrdt, right: &AnyCrdt, delta: &AnyCrdt) -> Option<(Duration, Duration)> {
    let timed_merge = |source: &AnyCrdt| {
        let mut state = left.clone();
        let ((), spent) = timed(|| state.merge(config, source));
        (state, spent)
    };
    let ((merged_state, state_merge_time), (merged_delta, delta_merge_time)) = (timed_merge(right), timed_merge(delta));
    (merged_state == merged_delta).then_some((state_merge_time, delta_merge_time))
}

pub(super) fn append_text(output: &mut String, rows: &[Value]) {
    let title = format!("{} operations", rows.first().map_or(&Value::Null, |row| &row["operations"]));
    let columns: [Column<'_>; 7] = [
        (title.as_str(), 18, |row| text(&row["name"])),
        ("k ops/s", 8, |row| number(&row["operations_per_second"], 1e3, 0)),
        ("merges/s", 11, |row| number(&row["merges_per_second"], 1.0, 0)),
        ("deltas/s", 11, |row| number(&row["delta_merges_per_second"], 1.0, 0)),
        ("ratio", 7, |row| number(&row["delta_over_state"], 1.0, 1)),
        ("B/op", 7, |row| number(&row["bytes_per_operation"], 1.0, 1)),
        ("digest", 18, |row| text(&row["digest"])),
    ];
    append_table(output, &columns, rows);
}
