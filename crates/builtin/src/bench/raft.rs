//! Measures how many runs of Raft complete per second, with all checks enabled.

use super::table::{Column, DIGEST_LINE, number, percent, text};
use super::{REPEATS, built_in_plan, median, round_to_thousandths, spread, timed};
use quorate_engine::trace::TraceSelection;
use quorate_run::run::{Verify, run_seed, trace_seed};
use serde_json::{Value, json};

/// Runs five servers for ten simulated seconds, with a hundred operations per second, on one core.
pub(super) fn measure(quick: bool) -> Result<Value, String> {
    let plan = built_in_plan("raft/bench.toml", &[])?;
    let runs: u64 = if quick { 2 } else { 100 };
    let (mut rates, mut digest, mut events, mut tracing_overheads) = (Vec::new(), String::new(), 0, Vec::new());
    for _ in 0..REPEATS {
        events = 0;
        let (result, spent) = timed(|| {
            for seed in 1..=runs {
                let report = run_seed(&plan, seed, Verify::IfExpected).map_err(|failure| failure.to_string())?;
                events += report.outcome.events;
                digest = report.outcome.digest.to_string();
            }
            Ok::<(), String>(())
        });
        result?;
        rates.push(runs as f64 / spent.as_secs_f64());
        let (result, tracing_time) =
            timed(|| (1..=runs).try_for_each(|seed| trace_seed(&plan, seed, TraceSelection::default()).map(drop)));
        result.map_err(|failure| failure.to_string())?;
        tracing_overheads.push(tracing_time.as_secs_f64() / spent.as_secs_f64() - 1.0);
    }
    Ok(json!({
        "name": "raft",
        "nodes": plan.nodes,
        "runs": runs,
        "events_per_run": events / runs,
        "runs_per_second": round_to_thousandths(median(&mut rates)),
        "spread": spread(&rates),
        "recording": round_to_thousandths(median(&mut tracing_overheads)),
        "digest": digest,
    }))
}

pub(super) const COLUMNS: [Column<'_>; 7] = [
    ("protocols", 16, |row| text(&row["name"])),
    ("nodes", 9, |row| number(&row["nodes"], 1.0, 0)),
    ("runs", 9, |row| number(&row["runs"], 1.0, 0)),
    ("events/run", 14, |row| number(&row["events_per_run"], 1.0, 0)),
    ("runs/s", 12, |row| number(&row["runs_per_second"], 1.0, 0)),
    ("tracing", 11, |row| percent(&row["recording"], 0)),
    DIGEST_LINE,
];
