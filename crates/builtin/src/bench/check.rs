//! Benchmarks the history checkers. The times depend on the machine, but the verdicts do not.

use super::table::{Column, number, text};
use super::{REPEATS, median, timed};
use quorate_check::budget::Budget;
use quorate_check::checks;
use quorate_check::history::{History, Model};
use quorate_check::loads::{cas_register, hard_and_wrong, list_append, serial_transactions};
use serde_json::{Value, json};

/// (name, number of operations, history generator, checks to run).
type HistoryBenchmark = (&'static str, usize, fn(usize) -> History, &'static [&'static str]);

const CLIENTS: u64 = 10;
const SEED: u64 = 1;

const LINEARIZABLE: &[&str] = &["linearizable"];

const ISOLATION_LEVELS: &[&str] = &[
    "snapshot-isolation",
    "strong-session-snapshot-isolation",
    "strong-snapshot-isolation",
    "serializable",
    "strong-session-serializable",
    "strict-serializable",
];

/// The `right` histories are linearizable. Each `wrong` history contains a stale read.
const BENCHMARKS: [HistoryBenchmark; 8] = [
    ("cas, right", 5_000, |operations| cas_register(CLIENTS, operations, false, SEED), LINEARIZABLE),
    ("cas, wrong", 5_000, |operations| cas_register(CLIENTS, operations, true, SEED), LINEARIZABLE),
    ("cas 10x, right", 50_000, |operations| cas_register(CLIENTS, operations, false, SEED), LINEARIZABLE),
    ("cas 10x, wrong", 50_000, |operations| cas_register(CLIENTS, operations, true, SEED), LINEARIZABLE),
    ("kv, hard key", 20, |clients| hard_and_wrong(clients as i64), LINEARIZABLE),
    ("append 1e4", 10_000, |transactions| list_append(transactions, SEED), ISOLATION_LEVELS),
    ("append 1e6", 1_000_000, |transactions| list_append(transactions, SEED), ISOLATION_LEVELS),
    ("registers 1e5", 100_000, |transactions| serial_transactions(Model::RwRegister, 16, transactions, SEED), ISOLATION_LEVELS),
];

/// Runs all benchmarks. With `quick`, the histories are tiny and the times are not meaningful.
pub(super) fn measure(quick: bool) -> Vec<Value> {
    let measure_checks = |(name, operations, generate, checks): HistoryBenchmark| {
        let history = generate(if quick { operations.min(500) } else { operations });
        let repeats = if quick || operations > 100_000 { 1 } else { REPEATS };
        let mut seconds = Vec::new();
        let mut verdicts = Vec::new();
        for _ in 0..repeats {
            let (latest_verdicts, spent) = timed(|| run_checks(checks, &history));
            verdicts = latest_verdicts;
            seconds.push(spent.as_secs_f64());
        }
        verdicts.dedup();
        json!({
            "name": name,
            "operations": history.operations.len(),
            "checks": checks.len(),
            "verdict": verdicts.join(", "),
            "seconds": median(&mut seconds),
        })
    };
    BENCHMARKS.into_iter().map(measure_checks).collect()
}

/// The verdict of each check, without limits on steps or memory.
fn run_checks(names: &[&str], history: &History) -> Vec<&'static str> {
    let checks = names.iter().filter_map(|name| checks::find_check(name));
    checks.map(|check| (check.judge)(history, &mut Budget::new(u64::MAX, u64::MAX)).verdict.name()).collect()
}

pub(super) const COLUMNS: [Column<'_>; 5] = [
    ("checkers", 16, |row| text(&row["name"])),
    ("operations", 12, |row| number(&row["operations"], 1.0, 0)),
    ("checks", 8, |row| number(&row["checks"], 1.0, 0)),
    ("verdict", 12, |row| text(&row["verdict"])),
    ("ms", 14, |row| number(&row["seconds"], 1e-3, 2)),
];
