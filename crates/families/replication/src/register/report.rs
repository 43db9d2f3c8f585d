//! Builds the report of a single-node register run: checks the client history, and measures the effect of group commit.

use super::actor::{RECOVERS_ACKED_WRITES, RegisterNode};
use quorate::job::Report;
use quorate::judge;
use quorate::judge::measuring::unless_measuring;
use quorate::machine::Object;
use quorate::measurements::{Measurements, ratio};
use quorate::run::is_refuted;
use quorate::run_view::RunView;
use quorate_derive::metrics;
use serde_json::json;

pub(super) fn report(run: &RunView<'_, RegisterNode>, report: &mut Report) {
    let history = judge::history(Object::Kv, run, report);
    let writes = judge::possible_writes(run, report);
    let applied_operations = match &run.replicas[0] {
        Some(node) => node
            .applied_operations()
            .ok_or("n0 reported a damaged log and refuses requests; there is no second copy to restore it from"),
        None => Err("n0 is down at the end, so its log cannot be read"),
    };
    report.judge(judge::LINEARIZABLE, unless_measuring(run.job, || judge::judge_linearizable(&history)));
    report.judge(judge::READS_WERE_WRITTEN, judge::judge_written(Object::Kv, &history));
    report.judge(judge::NOTHING_LOST, judge::check_nothing_lost(&writes, applied_operations.map_err(str::to_string)));
    let ledger = &report.outcome.ledger;
    let logged_count = applied_operations.map_or(0, <[_]>::len);
    report.metrics.extend(measure(applied_operations.ok().map(<[_]>::len), ledger.forced_writes));
    report.evidence = run.details_if_requested(|| {
        json!({
            "copies": 1,
            "acknowledged_writes": writes.iter().filter(|write| write.acknowledged.is_some()).count(),
            "logged_writes": logged_count,
            // The theoretical cost of a write that shares its fsync with no other write.
            "per_write_alone": { "messages_between_replicas": 0, "forced_writes": 1 },
            "measured": {
                "messages_between_replicas": ledger.between_replicas().sent,
                "forced_writes": ledger.forced_writes,
            },
            // The failure that the data survives; null if this run lost an acknowledged write.
            "survives": (!is_refuted(report, &[RECOVERS_ACKED_WRITES, judge::NOTHING_LOST.name])).then_some("a crash, but not the loss of its disk"),
        })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(logged_count: Option<usize>, forced_write_count: u64) -> Measurements {
    /// Records per forced write: the effect of group commit
    number!("replication.per_force", logged_count.and_then(|count| ratio(count as u64, forced_write_count)));
}
