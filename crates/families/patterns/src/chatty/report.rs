//! The report of the chatty protocol: messages, forced writes (fsyncs) and time per job. A *job* is a client's batch of items.

use super::node::Node;
use super::options::Mode;
use crate::sums::Request;
use quorate::measurements::units::without_repairs;
use quorate::measurements::{count_sent, metrics_as_json, sent_counts_as_json};
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use serde_json::json;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let outcome = &report.outcome;
    let operations = run.client_calls.iter().zip(&outcome.operations);
    let jobs =
        operations.filter(|((request, _), job)| matches!(request, Request::Add { .. }) && job.status != OperationStatus::Unsent);
    let requested_count = jobs.clone().count();
    let accepted = jobs.map(|(_, job)| job).filter(|job| job.status != OperationStatus::Refused);
    let waits = Waits::of(outcome, accepted.filter_map(|job| Some((job.invoked()?, job.completed()))));
    let ledger = &outcome.ledger;
    let mut metrics = measure(run, outcome, &waits);
    // The JSON details list `work.processed_again` first.
    metrics.values.rotate_right(1);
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
            "jobs": { "asked": requested_count as f64, "finished": waits.finished().len() },
            "items": { "processed": run.monitor.item_count(), "processed_again": run.monitor.reprocessed_count() },
            "sent": sent_counts_as_json(ledger),
            "measured": metrics_as_json(&metrics.values),
        })
    });
    report.add_metrics(metrics);
    report.set_closed_form(ClosedForm::new("job", messages_per_job as f64, waits.units().count()));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, outcome: &Outcome, waits: &Waits) -> MetricSet {
    let (ledger, jobs) = (&outcome.ledger, waits.units());
    let sent = count_sent(ledger, MessagePurpose::Protocol);
    let messages_per_job = without_repairs(jobs.per_unit(sent), sent, outcome);
    /// Messages per job, excluding retries
    number!("work.messages", messages_per_job);
    /// Messages per item, excluding retries
    number!("work.messages_per_item", messages_per_job.map(|messages| messages / f64::from(run.options.items_per_job)));
    /// Retransmissions and the replies to them, per job
    number!("work.retries", jobs.per_unit(count_sent(ledger, MessagePurpose::Retry)));
    /// Mean time from a client's request until the client learns that the job is finished
    latency!("work.time", waits.mean());
    /// Forced writes (fsyncs) by the worker per job
    number!("work.forced_writes", jobs.per_unit(ledger.forced_writes));
    /// Number of times that an item was processed again
    #[harm]
    count!("work.processed_again", run.monitor.reprocessed_count());
}
