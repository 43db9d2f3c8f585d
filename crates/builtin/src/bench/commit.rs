//! Measures how many transactions per second two-phase commit completes with five participants and no faults, with all checks
//! enabled.

use super::table::{Column, DIGEST_LINE, number, text};
use super::{built_in_plan, round_to_thousandths, timed};
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::text::Override;
use serde_json::{Value, json};

/// Runs the transactions sequentially on one core. A single run is long enough for a stable measurement.
pub(super) fn measure(quick: bool) -> Result<Value, String> {
    let transactions: u64 = if quick { 1_000 } else { 1_000_000 };
    let transaction_count = Override { key: "parameters.transactions".to_string(), value: transactions.to_string() };
    let plan = built_in_plan("commit/bench.toml", &[transaction_count])?;
    let (report, spent) = timed(|| run_seed(&plan, 1, Verify::IfExpected).map_err(|failure| failure.to_string()));
    let report = report?;
    Ok(json!({
        "name": "commit",
        "participants": plan.nodes - 1,
        "transactions": transactions,
        "events": report.outcome.events,
        "transactions_per_second": round_to_thousandths(transactions as f64 / spent.as_secs_f64()),
        "seconds": round_to_thousandths(spent.as_secs_f64()),
        "digest": report.outcome.digest.to_string(),
    }))
}

pub(super) const COLUMNS: [Column<'_>; 7] = [
    ("transactions", 16, |row| text(&row["name"])),
    ("nodes", 9, |row| row["participants"].as_u64().map_or(String::new(), |participants| (participants + 1).to_string())),
    ("transactions", 14, |row| number(&row["transactions"], 1.0, 0)),
    ("events", 14, |row| number(&row["events"], 1.0, 0)),
    ("per s", 9, |row| number(&row["transactions_per_second"], 1.0, 0)),
    ("s", 9, |row| number(&row["seconds"], 1.0, 1)),
    DIGEST_LINE,
];
