//! Benchmarks the engine and its event queue. The baseline is the bare queue in the classic hold model, in which each step pops
//! the earliest event and schedules a new one. W1 to W3 are the synthetic workloads of `workloads.rs`.

use super::table::{Column, DIGEST_LINE, number, signed_percent, text};
use super::workloads::{Gossiper, HeartbeatNode, PingPongNode, start};
use super::{REPEATS, SEED, built_in_plan, median, round_to_thousandths, spread, timed};
use quorate_engine::actor::Actor;
use quorate_engine::ledger::{Ledger, NullObserver};
use quorate_engine::queue::{Heap, Hold, Wheel};
use quorate_scenario::text::Override;
use serde_json::{Value, json};
use std::time::Duration;

/// A workload for benchmarking the engine.
pub(super) struct EngineBenchmark {
    pub(super) name: &'static str,
    measure: fn(&EngineBenchmark, bool) -> Result<Value, String>,
    nodes: u32,
    /// Number of events to measure, or `u64::MAX` to run until the workload ends, as gossip does.
    events: u64,
    /// Only for the released JSON field `floor`. It judges nothing, because the bare queue gets faster with the engine.
    ratio_min: f64,
}

pub(super) const ENGINE_BENCHMARKS: [EngineBenchmark; 4] = [
    EngineBenchmark { name: "W1", measure: measure::<PingPongNode>, nodes: 1_000, events: 8_000_000, ratio_min: 0.55 },
    EngineBenchmark { name: "W2-1e5", measure: measure::<Gossiper>, nodes: 100_000, events: u64::MAX, ratio_min: 0.45 },
    EngineBenchmark { name: "W2-1e6", measure: measure::<Gossiper>, nodes: 1_000_000, events: u64::MAX, ratio_min: 0.28 },
    EngineBenchmark { name: "W3", measure: measure::<HeartbeatNode>, nodes: 1_000, events: 8_000_000, ratio_min: 0.42 },
];

/// Each entry is (number of pending events, minimum speedup of the timing wheel over the standard library's binary heap).
const QUEUE_BENCHMARKS: [(u32, f64); 3] = [(1_000, 1.5), (100_000, 3.5), (1_000_000, 12.0)];

/// The bare queue schedules events up to this far ahead.
const DELTA_MAX_NS: u64 = 9_000_000;

impl EngineBenchmark {
    /// With `quick`, the workload is tiny and the rates are not meaningful.
    pub(super) fn measure(&self, quick: bool) -> Result<Value, String> {
        (self.measure)(self, quick)
    }
}

/// Runs the workload in chunks, interleaved with two baselines: the bare queue handles the same number of events, and a second
/// simulation runs the same chunk without observers, which reveals the overhead of observing.
fn measure<A: Actor<Options = (), Request = ()>>(benchmark: &EngineBenchmark, quick: bool) -> Result<Value, String> {
    let nodes = if quick { benchmark.nodes.min(2_000) } else { benchmark.nodes };
    let (events_max, chunk_events) = match benchmark.events {
        u64::MAX => (u64::MAX, u64::from(nodes)),
        events => {
            let events = if quick { 40_000 } else { events };
            (events, events / 16)
        }
    };
    let pending = mean_pending::<A>(nodes, events_max, chunk_events)?;
    let (mut ratios, mut rates, mut queue_rates) = (Vec::new(), Vec::new(), Vec::new());
    let (mut bytes, mut digest, mut observer_overheads) = (0, String::new(), Vec::new());
    for _ in 0..REPEATS {
        let mut bare_queue = Hold::new(Wheel::new(), pending, DELTA_MAX_NS, SEED);
        bare_queue.run(chunk_events); // warm up, as the engine does
        let mut simulation = start::<A, Ledger>(nodes); // setup is not measured
        let mut unobserved = start::<A, NullObserver>(nodes);
        let (mut engine_time, mut unobserved_time, mut queue_time) = (Duration::ZERO, Duration::ZERO, Duration::ZERO);
        let mut has_ended = false;
        bytes = 0;
        while !has_ended && simulation.events() < events_max {
            let events_before = simulation.events();
            let (result, spent) = timed(|| simulation.run_events(chunk_events));
            has_ended = result.map_err(|error| error.to_string())?;
            engine_time += spent;
            bytes = bytes.max(simulation.footprint_bytes());
            queue_time += timed(|| bare_queue.run(simulation.events() - events_before)).1;
            let (result, spent) = timed(|| unobserved.run_events(chunk_events));
            result.map_err(|error| error.to_string())?;
            unobserved_time += spent;
        }
        observer_overheads.push(engine_time.as_secs_f64() / unobserved_time.as_secs_f64() - 1.0);
        rates.push(simulation.events() as f64 / engine_time.as_secs_f64());
        queue_rates.push(simulation.events() as f64 / queue_time.as_secs_f64());
        ratios.push(queue_time.as_secs_f64() / engine_time.as_secs_f64());
        digest = simulation.digest().to_string();
    }
    Ok(json!({
        "name": benchmark.name,
        "nodes": nodes,
        "events_per_second": median(&mut rates).round(),
        "hold_per_second": median(&mut queue_rates).round(),
        "engine_over_hold": round_to_thousandths(median(&mut ratios)),
        "spread": spread(&ratios),
        "floor": benchmark.ratio_min,
        "pending": pending,
        "observing": round_to_thousandths(median(&mut observer_overheads)),
        "bytes_per_node": bytes as f64 / f64::from(nodes),
        "digest": digest,
    }))
}

/// Samples the mean number of pending events in a separate run, so that the bare queue can be measured at the same size.
fn mean_pending<A: Actor<Options = (), Request = ()>>(nodes: u32, events_max: u64, chunk_events: u64) -> Result<u32, String> {
    let mut simulation = start::<A, Ledger>(nodes);
    let (mut sum, mut samples) = (0, 0);
    let mut has_ended = false;
    while !has_ended && simulation.events() < events_max.min(64 * chunk_events) {
        sum += simulation.pending() as u64;
        samples += 1;
        has_ended = simulation.run_events((chunk_events / 8).max(1)).map_err(|error| error.to_string())?;
    }
    Ok(u32::try_from(sum / samples).unwrap_or(u32::MAX).max(1))
}

/// Measures the timing wheel against the binary heap of the standard library, with different numbers of pending events.
pub(super) fn compare_queues(quick: bool) -> Vec<Value> {
    let operations = if quick { 20_000 } else { 1_000_000 };
    let compare = |(pending, ratio_min): (u32, f64)| {
        let pending = if quick { pending / 100 } else { pending };
        let mut wheel = Hold::new(Wheel::new(), pending, DELTA_MAX_NS, SEED);
        let mut heap = Hold::new(Heap::default(), pending, DELTA_MAX_NS, SEED);
        let (mut wheel_rates, mut heap_rates, mut ratios) = (Vec::new(), Vec::new(), Vec::new());
        let mut digest = 0;
        for _ in 0..REPEATS {
            let (wheel_digest, wheel_time) = timed(|| wheel.run(operations));
            let (heap_digest, heap_time) = timed(|| heap.run(operations));
            assert_eq!(wheel_digest, heap_digest, "the wheel and the heap pop events in different orders");
            digest = wheel_digest;
            wheel_rates.push(operations as f64 / wheel_time.as_secs_f64());
            heap_rates.push(operations as f64 / heap_time.as_secs_f64());
            ratios.push(heap_time.as_secs_f64() / wheel_time.as_secs_f64());
        }
        json!({
            "pending": pending,
            "wheel_per_second": median(&mut wheel_rates).round(),
            "heap_per_second": median(&mut heap_rates).round(),
            "wheel_over_heap": round_to_thousandths(median(&mut ratios)),
            "floor": ratio_min,
            "digest": format!("{digest:016x}"),
        })
    };
    QUEUE_BENCHMARKS.into_iter().map(compare).collect()
}

/// Compares the real gossip protocol, run from its scenario file, with the minimal gossip workload W2 at the same cluster size.
pub(super) fn compare_gossip(quick: bool) -> Result<Value, String> {
    let overrides: Vec<Override> = quick.then(|| Override::parse("nodes=2000")).flatten().into_iter().collect();
    let plan = built_in_plan("gossip/bench.toml", &overrides)?;
    let (mut rates, mut w2_rates, mut ratios) = (Vec::new(), Vec::new(), Vec::new());
    let mut digest = String::new();
    for _ in 0..3 {
        let (outcome, spent) = timed(|| quorate_run::run::simulate(&plan, plan.seed));
        let outcome = outcome.map_err(|error| error.to_string())?;
        let mut w2 = start::<Gossiper, Ledger>(plan.nodes);
        let (result, w2_time) = timed(|| w2.run_events(u64::MAX));
        result.map_err(|error| error.to_string())?;
        let rate = outcome.events as f64 / spent.as_secs_f64();
        let w2_rate = w2.events() as f64 / w2_time.as_secs_f64();
        rates.push(rate);
        w2_rates.push(w2_rate);
        ratios.push(rate / w2_rate);
        digest = outcome.digest.to_string();
    }
    Ok(json!({
        "name": "gossip",
        "nodes": plan.nodes,
        "events_per_second": median(&mut rates).round(),
        "w2_per_second": median(&mut w2_rates).round(),
        "gossip_over_w2": round_to_thousandths(median(&mut ratios)),
        "floor": 0.5,
        "digest": digest,
    }))
}

pub(super) const WORKLOAD_COLUMNS: [Column<'_>; 8] = [
    ("engine", 8, |row| text(&row["name"])),
    ("nodes", 9, |row| number(&row["nodes"], 1.0, 0)),
    ("M events/s", 11, |row| number(&row["events_per_second"], 1e6, 1)),
    ("M hold/s", 11, |row| number(&row["hold_per_second"], 1e6, 1)),
    ("ratio", 8, |row| number(&row["engine_over_hold"], 1.0, 2)),
    ("B/node", 8, |row| number(&row["bytes_per_node"], 1.0, 0)),
    ("observing", 11, |row| signed_percent(&row["observing"], 0)),
    DIGEST_LINE,
];

pub(super) const QUEUE_COLUMNS: [Column<'_>; 6] = [
    ("queue", 8, |_| "hold".to_string()),
    ("pending", 9, |row| number(&row["pending"], 1.0, 0)),
    ("M wheel/s", 11, |row| number(&row["wheel_per_second"], 1e6, 1)),
    ("M heap/s", 11, |row| number(&row["heap_per_second"], 1e6, 1)),
    ("ratio", 8, |row| number(&row["wheel_over_heap"], 1.0, 2)),
    ("floor", 7, |row| number(&row["floor"], 1.0, 1)),
];

pub(super) const GOSSIP_COLUMNS: [Column<'_>; 6] = [
    ("protocol", 8, |row| text(&row["name"])),
    ("nodes", 9, |row| number(&row["nodes"], 1.0, 0)),
    ("M events/s", 11, |row| number(&row["events_per_second"], 1e6, 1)),
    ("M W2/s", 11, |row| number(&row["w2_per_second"], 1e6, 1)),
    ("ratio", 8, |row| number(&row["gossip_over_w2"], 1.0, 2)),
    ("floor", 7, |row| number(&row["floor"], 1.0, 2)),
];
