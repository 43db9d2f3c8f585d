//! The report of a chatty-protocol run: messages, forced writes and time per job.

use super::node::Node;
use super::options::Mode;
use super::{FORCED_WRITES_PER_JOB, MEAN_JOB_TIME, MESSAGES_PER_ITEM, MESSAGES_PER_JOB, REPROCESSED_COUNT, RETRIES_PER_JOB};
use crate::harness::RunView;
use crate::patterns::costs::{count_sent, metrics_as_json, sent_counts_as_json};
use crate::patterns::sums::Request;
use crate::registry::Report;
use quorate_engine::MessagePurpose;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::seconds;
use serde_json::json;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let outcome = &report.outcome;
    let items_per_job = f64::from(run.options.items_per_job);
    let (mut job_count, mut job_durations) = (0.0, Vec::new());
    for ((request, _), operation) in run.exchanges.iter().zip(&outcome.operations) {
        if !matches!(request, Request::Add { .. }) || operation.status == OperationStatus::Unsent {
            continue;
        }
        job_count += 1.0;
        if let (OperationStatus::Ok, Some(invoked), Some(completed)) =
            (operation.status, operation.invoked(), operation.completed())
        {
            job_durations.push(seconds(completed.0 - invoked.0));
        }
    }
    let ledger = &outcome.ledger;
    let message_count = count_sent(ledger, MessagePurpose::Protocol);
    let mut metrics = vec![(REPROCESSED_COUNT, run.monitor.reprocessed_count() as f64)];
    if job_count > 0.0 {
        metrics.push((MESSAGES_PER_JOB, message_count / job_count));
        metrics.push((MESSAGES_PER_ITEM, message_count / job_count / items_per_job));
        metrics.push((RETRIES_PER_JOB, count_sent(ledger, MessagePurpose::Retry) / job_count));
        metrics.push((FORCED_WRITES_PER_JOB, ledger.forced_writes as f64 / job_count));
    }
    if !job_durations.is_empty() {
        metrics.push((MEAN_JOB_TIME, job_durations.iter().sum::<f64>() / job_durations.len() as f64));
    }
    report.evidence = run.with_evidence(|| {
        json!({
            "mode": run.options.mode.name(),
            "items_of_a_job": run.options.items_per_job,
            "messages_a_job_closed_form": match run.options.mode {
                Mode::Chatty | Mode::Pipelined => 8 * u64::from(run.options.items_per_job),
                Mode::Batch => 2,
            },
            "jobs": { "asked": job_count, "finished": job_durations.len() },
            "items": { "processed": run.monitor.item_count(), "processed_again": run.monitor.reprocessed_count() },
            "sent": sent_counts_as_json(ledger),
            "measured": metrics_as_json(&metrics),
        })
    });
    report.metrics.extend(metrics);
}
