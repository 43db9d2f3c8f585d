//! The report of the chatty protocol: messages, forced writes (fsyncs) and time per job. A *job* is a client's batch of items.

use super::node::Node;
use super::options::Mode;
use crate::sums::Request;
use quorate::measurements::{count_sent, mean, metrics_as_json, ratio, sent_counts_as_json};
use quorate::prelude::*;
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::time::seconds;
use serde_json::json;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let outcome = &report.outcome;
    let operations = run.client_calls.iter().zip(&outcome.operations);
    let jobs =
        operations.filter(|((request, _), job)| matches!(request, Request::Add { .. }) && job.status != OperationStatus::Unsent);
    let job_count = jobs.clone().count() as u64;
    let finished_jobs = jobs.filter(|(_, job)| job.status == OperationStatus::Ok);
    let job_durations: Vec<f64> =
        finished_jobs.filter_map(|(_, job)| Some(seconds(job.completed()?.0 - job.invoked()?.0))).collect();
    let ledger = &outcome.ledger;
    let mut metrics = measure(run, ledger, job_count, &job_durations);
    // The JSON details list `work.processed_again` first.
    metrics.rotate_right(1);
    let messages_per_job = match run.options.mode {
        Mode::Chatty | Mode::Pipelined => 8 * u64::from(run.options.items_per_job),
        Mode::Batch => 2,
    };
    report.evidence = run.details_if_requested(|| {
        json!({
            "mode": run.options.mode.name(),
            "items_of_a_job": run.options.items_per_job,
            // The expected number of messages per job, if none is lost.
            "messages_a_job_closed_form": messages_per_job,
            // `asked` counts the jobs that clients submitted, and `processed_again` the duplicate executions.
            "jobs": { "asked": job_count as f64, "finished": job_durations.len() },
            "items": { "processed": run.monitor.item_count(), "processed_again": run.monitor.reprocessed_count() },
            "sent": sent_counts_as_json(ledger),
            "measured": metrics_as_json(&metrics),
        })
    });
    report.metrics.extend(metrics);
    report.set_closed_form(ClosedForm::new("job", messages_per_job as f64, job_count));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, ledger: &Ledger, job_count: u64, job_durations: &[f64]) -> Measurements {
    let messages_per_job = ratio(count_sent(ledger, MessagePurpose::Protocol), job_count);
    /// Messages per job, excluding retries
    number!("work.messages", messages_per_job);
    /// Messages per item, excluding retries
    number!("work.messages_per_item", messages_per_job.map(|messages| messages / f64::from(run.options.items_per_job)));
    /// Retransmissions and the replies to them, per job
    number!("work.retries", ratio(count_sent(ledger, MessagePurpose::Retry), job_count));
    /// Mean time from a client's request until the client learns that the job is finished
    latency!("work.time", mean(job_durations.iter().copied()));
    /// Forced writes (fsyncs) by the worker per job
    number!("work.forced_writes", ratio(ledger.forced_writes, job_count));
    /// Number of times that an item was processed again
    #[harm]
    count!("work.processed_again", run.monitor.reprocessed_count());
}
