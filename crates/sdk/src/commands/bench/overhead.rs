//! Measures the CPU overhead of writing a sweep's results. The same runs execute on the same threads, alternately without output
//! and with output to a temporary folder. Also measures merge time, peak memory and bytes per row.

use crate::loading::{Loader, Permission};
use crate::resources::parallel::thread_pool;
use crate::sweeps::{self, merge};
use quorate_engine::collections::CompactSort;
use quorate_harness::registry::Registry;
use quorate_lab_core::sweep::{Axis, Shard, Sweep};
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};
use rayon::prelude::*;
use serde_json::{Value, json};
use std::time::Instant;

/// Short runs make the overhead most visible.
const SCENARIO: &str = "name = \"sweep-bench\"\nduration = \"1s\"\nnodes = 3\n\n[protocol.gossip]\nfanout = 1\n\
    interval = \"100ms\"\n\n[network]\nlatency = { uniform = [\"1ms\", \"10ms\"] }\nloss = 0.1\n\n\
    [workload.updates]\nat = \"0s\"\nfrom = 0\n\n[expect]\nconverges = \"converges\"\n";

/// Number of rounds. Each round runs a different shard of the sweep, first without output and then with output.
const ROUNDS: u64 = 16;
const RUNS_DEFAULT: u64 = 200_000;

pub(crate) fn measure(quick: bool, runs: Option<u64>) -> Result<Value, String> {
    let (source, no_files) = (Source { name: "sweep-bench".to_string(), bytes: SCENARIO.as_bytes() }, Files::default());
    let plan = parse_with(&crate::built_in::bundle::registry(), &source, &[], &no_files)
        .map_err(|errors| errors.plain(&source, &no_files))?;
    let axis = Axis::parse("protocol.gossip.fanout=1,2")?;
    // The grid has two points.
    let seeds = (runs.unwrap_or(if quick { 2_000 } else { RUNS_DEFAULT }) / 2).max(1);
    let sweep = Sweep::new("sweep-bench", &[], vec![axis], vec![plan.clone(), plan], seeds, 1)?.with_sized_parts();
    let (rows, metrics) = (sweep.manifest.rows(), sweep.manifest.columns.len());
    let pool = thread_pool(None).map_err(|error| error.text())?;
    let folder = tempfile::tempdir().map_err(|error| format!("cannot create a temporary folder: {error}"))?;
    let partitioning = sweep.manifest.partitioning;
    let (mut bare_rates, mut swept_rates, mut overheads, mut wall_overheads, mut bare_cpu_seconds) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new(), 0.0);
    for round in 1..=ROUNDS {
        let parts = partitioning.parts_of(Shard { number: round, of: ROUNDS });
        if parts.is_empty() {
            continue;
        }
        let range = partitioning.rows_of(parts.start).start..partitioning.rows_of(parts.end - 1).end;
        let run_count = (range.end - range.start) as f64;
        let without_output = measure_time(|| {
            let run = |row: u64| sweep.run(row).map(drop).map_err(|failure| failure.to_string());
            pool.install(|| range.into_par_iter().try_for_each(run))
        })?;
        let with_output = measure_time(|| sweeps::run_parts(&sweep, folder.path(), parts, &pool).map_err(|error| error.text()))?;
        bare_rates.push(run_count / without_output.cpu);
        swept_rates.push(run_count / with_output.cpu);
        overheads.push(with_output.cpu / without_output.cpu - 1.0);
        wall_overheads.push(with_output.wall / without_output.wall - 1.0);
        bare_cpu_seconds += without_output.cpu;
    }
    let bytes = sweeps::total_part_size_bytes(&sweep, folder.path());
    let (mut digest, loader) = (
        String::new(),
        Loader { registry: Registry::new(), permission: Permission::Missing, runs_seeds: true, stored_code: None },
    );
    let merging = measure_time(|| {
        digest = merge::merge_folder(&loader, folder.path(), None).map_err(|error| error.text())?.digest.to_string();
        Ok(())
    })?;
    let (write_overhead, merge) = (median(&mut overheads), merging.cpu / bare_cpu_seconds);
    Ok(json!({
        "name": "sweep",
        "runs": rows,
        "metrics": metrics,
        "threads": pool.current_num_threads(),
        "bare_per_second": median(&mut bare_rates).round(),
        "swept_per_second": median(&mut swept_rates).round(),
        "cost": round_to_thousandths(write_overhead),
        "spread": [round_to_thousandths(overheads[overheads.len() / 4]), round_to_thousandths(overheads[overheads.len() * 3 / 4])],
        "cost_by_the_wall": round_to_thousandths(median(&mut wall_overheads)),
        "merge": round_to_thousandths(merge),
        "all": round_to_thousandths(write_overhead + merge),
        "limit": 0.1,
        "bytes": bytes,
        "bytes_per_run_and_metric": round_to_thousandths(bytes as f64 / (rows * metrics as u64) as f64),
        "resident_bytes_max": peak_memory_bytes(),
        "digest": digest,
    }))
}

fn round_to_thousandths(value: f64) -> f64 {
    (value * 1_000.0).round() / 1_000.0
}

/// Sorts the values and returns the median.
fn median(values: &mut [f64]) -> f64 {
    values.compact_sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Times in seconds.
struct TimeSpent {
    /// Sum over all threads.
    cpu: f64,
    wall: f64,
}

fn measure_time(work: impl FnOnce() -> Result<(), String>) -> Result<TimeSpent, String> {
    let (cpu, wall) = (process_cpu_seconds(), Instant::now());
    work()?;
    let wall = wall.elapsed().as_secs_f64().max(1e-9);
    Ok(TimeSpent { cpu: cpu.zip(process_cpu_seconds()).map_or(wall, |(start, end)| (end - start).max(1e-9)), wall })
}

#[cfg(unix)]
fn process_cpu_seconds() -> Option<f64> {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    Some(now.tv_sec as f64 + now.tv_nsec as f64 / 1e9)
}

#[cfg(not(unix))]
fn process_cpu_seconds() -> Option<f64> {
    None
}

/// The peak memory use of this process, if the system reports it.
fn peak_memory_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()? * 1_024)
}
