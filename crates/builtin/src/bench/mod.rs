//! `quorate bench`: benchmarks the engine, the checkers and some protocols, in CPU time. Where possible, a benchmark alternates
//! with a baseline in the same process, because ratios are comparable between machines and absolute rates are not. Digests show
//! that a change in speed has not changed the results.

mod check;
mod commit;
mod coverage;
mod crdt;
mod engine;
mod raft;
mod swarms;
mod sweep;
mod table;
mod workloads;

use engine::ENGINE_BENCHMARKS;
use quorate_lab_core::bundle::BenchmarkRequest;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Override, Source};
use serde_json::{Value, json};
use std::time::Duration;
use table::append_table;

/// Runs the selected benchmark, or all of them.
pub(crate) fn run_benchmarks(request: &BenchmarkRequest<'_>) -> Result<(String, Value), String> {
    measure(request).map(|report| (report.to_text(), report.to_json()))
}

/// The results of the benchmarks. A field is empty if its benchmark did not run.
struct Report {
    swarms: Option<Value>,
    workloads: Vec<Value>,
    queues: Vec<Value>,
    gossip: Option<Value>,
    checkers: Vec<Value>,
    raft: Option<Value>,
    commit: Option<Value>,
    data_types: Vec<Value>,
    coverage: Vec<Value>,
    sweep: Option<Value>,
}

/// # Errors
/// If the name is unknown or a benchmark fails.
fn measure(request: &BenchmarkRequest<'_>) -> Result<Report, String> {
    let groups = ["swarms", "queue", "gossip", "check", "raft", "commit", "crdt", "sweep", "coverage"];
    let names: Vec<&str> = ENGINE_BENCHMARKS.iter().map(|benchmark| benchmark.name).chain(groups).collect();
    if let Some(name) = request.name.filter(|name| !names.contains(name)) {
        return Err(format!("unknown benchmark {name:?}; choose from {}, programs, python", names.join(", ")));
    }
    let quick = request.quick;
    let is_selected = |benchmark: &str| request.name.is_none_or(|name| name == benchmark);
    let workloads = ENGINE_BENCHMARKS.iter().filter(|benchmark| is_selected(benchmark.name));
    Ok(Report {
        swarms: is_selected("swarms").then(|| swarms::measure(quick)).transpose()?,
        workloads: workloads.map(|benchmark| benchmark.measure(quick)).collect::<Result<_, _>>()?,
        queues: if is_selected("queue") { engine::compare_queues(quick) } else { Vec::new() },
        gossip: is_selected("gossip").then(|| engine::compare_gossip(quick)).transpose()?,
        checkers: if is_selected("check") { check::measure(quick) } else { Vec::new() },
        raft: is_selected("raft").then(|| raft::measure(quick)).transpose()?,
        commit: is_selected("commit").then(|| commit::measure(quick)).transpose()?,
        data_types: is_selected("crdt").then(|| crdt::measure(quick)).transpose()?.unwrap_or_default(),
        coverage: if is_selected("coverage") { coverage::measure(quick) } else { Vec::new() },
        sweep: request.measure_sweep.filter(|_| is_selected("sweep")).map(|measure| measure()).transpose()?,
    })
}

impl Report {
    fn to_json(&self) -> Value {
        json!({ "quorate": env!("CARGO_PKG_VERSION"), "swarms": self.swarms, "workloads": self.workloads, "queues": self.queues, "gossip": self.gossip, "judges": self.checkers, "raft": self.raft, "commit": self.commit, "types": self.data_types, "sweep": self.sweep, "coverage": self.coverage })
    }

    fn to_text(&self) -> String {
        let mut text = String::new();
        self.swarms.iter().for_each(|report| swarms::append_text(&mut text, report));
        append_table(&mut text, &engine::WORKLOAD_COLUMNS, &self.workloads);
        append_table(&mut text, &engine::QUEUE_COLUMNS, &self.queues);
        append_table(&mut text, &engine::GOSSIP_COLUMNS, self.gossip.as_slice());
        append_table(&mut text, &check::COLUMNS, &self.checkers);
        append_table(&mut text, &raft::COLUMNS, self.raft.as_slice());
        append_table(&mut text, &commit::COLUMNS, self.commit.as_slice());
        crdt::append_text(&mut text, &self.data_types);
        append_table(&mut text, &coverage::COLUMNS, &self.coverage);
        sweep::append_text(&mut text, self.sweep.as_slice());
        text.trim_start_matches('\n').to_string()
    }
}

fn built_in_plan(name: &str, overrides: &[Override]) -> Result<Plan, String> {
    let source = Source { name: name.to_string(), bytes: crate::BUNDLE.file(name).expect("the scenario is built in") };
    let no_files = Files::default();
    parse_with(&crate::registry(), &source, overrides, &no_files).map_err(|errors| errors.plain(&source, &no_files))
}

const SEED: u64 = 1;

/// Number of repetitions of each measurement. The median is reported.
const REPEATS: usize = 5;

fn round_to_thousandths(value: f64) -> f64 {
    (value * 1_000.0).round() / 1_000.0
}

/// Sorts the values and returns the median.
fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Returns the minimum and maximum. The values must be sorted, which [`median`] does as a side effect.
fn spread(sorted: &[f64]) -> [f64; 2] {
    [sorted[0], sorted[sorted.len() - 1]].map(round_to_thousandths)
}

/// Runs a function and returns its result, with the CPU time that this thread spent on it.
fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = thread_cpu_time();
    let result = work();
    (result, thread_cpu_time().saturating_sub(start).max(Duration::from_nanos(1)))
}

#[cfg(unix)]
fn thread_cpu_time() -> Duration {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::new(now.tv_sec.unsigned_abs(), now.tv_nsec as u32)
}

/// Falls back to wall-clock time on systems without per-thread CPU time.
#[cfg(not(unix))]
fn thread_cpu_time() -> Duration {
    use std::sync::LazyLock;
    use std::time::Instant;
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed()
}
