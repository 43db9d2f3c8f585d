//! The checks and metrics of a run of `workflow`.

use super::actor::WorkflowNode;
use super::audit::{Audit, Workflow};
use super::code::Status;
use super::execution::{Execution, State};
use super::message::Event;
use super::options::SERVER;
use crate::service::verdicts::{first_down, unfinished};
use quorate::measurements::{ratio, sent_counts_as_json};
use quorate::prelude::*;
use quorate_engine::time::{format_duration, seconds};

const CHARGED_ONCE: CheckInfo =
    CheckInfo::new("charged-once", "the provider charges each step at most once; promised only with idempotency keys");
const HISTORY_TRUE: CheckInfo = CheckInfo::new(
    "history-true",
    "a history has its activities and sleeps in order, a checkpoint only for charged steps, and a cause for its final status",
);
const REPLAY_MATCHES: CheckInfo =
    CheckInfo::new("replay-matches", "a worker that replays a history issues the recorded commands");
const WAITS_KEPT: CheckInfo = CheckInfo::new(
    "waits-kept",
    "no sleep or backoff ends early on the server's clock, and an activity fails after exactly maximum-attempts, or when no retry fits into schedule-to-close-timeout",
);
const WORKFLOWS_CLOSE: CheckInfo =
    CheckInfo::new("workflows-close", "every workflow that has started completes, fails or is cancelled");

pub(super) const CHECKS: &[CheckInfo] = &[CHARGED_ONCE, HISTORY_TRUE, REPLAY_MATCHES, WAITS_KEPT, WORKFLOWS_CLOSE];

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Events that a worker replays to rebuild a workflow.
    #[metric("workflow.replay")]
    Replay,
}

/// An open workflow counts as stuck if its deadline precedes the last tenth of the run. The margin allows for the server's drift.
const MARGIN_DIVISOR: u64 = 10;

/// After this many timeouts in a run without faults, a longer run is no remedy.
const HOPELESS_TIMEOUTS: u32 = 3;

type Run<'a> = RunView<'a, WorkflowNode>;

pub(super) fn report(run: &Run<'_>, report: &mut Report) {
    let audit = Audit::new(run.options, &run.monitor.records);
    let repeated = audit.charge_counts.iter().find(|(_, count)| **count > 1);
    let repeated = repeated.map(|((id, step), count)| format!("step {step} of workflow {} was charged {count} times", id.0));
    let diverged = run.facts.iter().find_map(|(time, node, fact)| {
        let Event::Diverged { workflow, recorded, issued } = fact else { return None };
        let flaw = format!("the replay of workflow {workflow} issues {issued:?} where the history has {recorded:?}");
        Some(Finding::violated(format!("at {time} on {node}: {flaw}")).on(*node).at(*time))
    });
    let verdicts = [
        (CHARGED_ONCE, repeated.into_finding().unless((!run.options.idempotency_keys).then_some("idempotency-keys is off"))),
        (HISTORY_TRUE, audit.false_entry.clone().into_finding()),
        (REPLAY_MATCHES, diverged.into_finding()),
        (WAITS_KEPT, audit.broken_wait.clone().into_finding()),
        (WORKFLOWS_CLOSE, judge_liveness(run, &audit, !report.outcome.faults().changes().is_empty())),
    ];
    report.judge_all(verdicts);
    report.add_metrics(measure(run, &audit, report));
    report.evidence = run.details_if_requested(|| {
        json!({
            "worker_count": run.options.workers().len(),
            "activities_per_workflow": run.options.activity_count(),
            "messages": sent_counts_as_json(&report.outcome.ledger),
        })
    });
}

fn judge_liveness(run: &Run<'_>, audit: &Audit, has_faults: bool) -> Finding {
    let (options, duration) = (run.options, run.job.setup.duration);
    let open = audit.workflows.iter().filter(|(_, workflow)| workflow.status.is_none());
    let Some((id, workflow)) = open.min_by_key(|(_, workflow)| workflow.execution.deadline(options)) else {
        return Finding::default();
    };
    let evidence = format!("workflow {} {}", id.0, describe_wait(&workflow.execution));
    let has_no_worker = options.workers().all(|worker| run.replicas[worker as usize].is_none());
    let needed = [SERVER, options.provider()].into_iter().chain(has_no_worker.then(|| NodeId(options.workers().start)));
    let down = first_down(run.replicas, needed);
    if down.is_some() || workflow.execution.deadline(options) < duration - duration / MARGIN_DIVISOR {
        return unfinished(evidence, down).about(*id);
    }
    let finding = Finding::stalled(evidence).about(*id);
    let Some(count) = workflow.only_timeouts() else {
        return finding.because(quorate::judge::Status::TooShort, "it may still close; raise the duration");
    };
    let (activity, timeout) = (workflow.execution.activity, format_duration(options.start_to_close_timeout));
    let timeouts = format!("every attempt of activity {activity} timed out ({count} so far, after {timeout} each)");
    if count >= HOPELESS_TIMEOUTS && !has_faults {
        return finding.because(quorate::judge::Status::Undecided, format!("{timeouts}; raise start-to-close-timeout"));
    }
    finding.because(quorate::judge::Status::TooShort, format!("{timeouts}; raise the duration or start-to-close-timeout"))
}

fn describe_wait(Execution { state, since, activity, attempt_count, .. }: &Execution) -> String {
    let awaited = match state {
        State::AwaitingCommand => "its next command".to_string(),
        State::Scheduled => format!("attempt {} of activity {activity}", attempt_count + 1),
        State::Running(worker) => format!("attempt {attempt_count} of activity {activity} on {worker}"),
        State::Sleeping => "its timer".to_string(),
    };
    format!("has waited for {awaited} since {}", Time(*since))
}

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, audit: &Audit, report: &Report) -> MetricSet {
    let count = |status| audit.workflows.values().filter(|workflow| workflow.status == status).count();
    let requested_at = |workflow: u32| report.outcome.operations[workflow as usize].invoked();
    let completions = run.facts.iter().filter_map(|(time, _, fact)| {
        let Event::Closed { workflow, status: Status::Completed } = fact else { return None };
        Some((requested_at(*workflow)?, Some(*time)))
    });
    let mut durations = Waits::of(&report.outcome, completions);
    let open = audit.workflows.iter().filter(|(_, workflow)| workflow.status.is_none());
    durations.add_unfinished(open.filter_map(|(id, _)| requested_at(id.0)));
    /// Mean time from a request until its workflow has completed
    seconds!("workflow.duration", durations.mean());
    /// Workflows that ran all their steps
    count!("workflow.completed", count(Some(Status::Completed)));
    /// Workflows in which an activity used up its attempts
    #[harm]
    count!("workflow.failed", count(Some(Status::Failed)));
    /// Workflows that a signal stopped
    count!("workflow.cancelled", count(Some(Status::Cancelled)));
    /// Workflows that have started and not closed
    count!("workflow.open", count(None));
    /// Attempts per scheduled activity
    number!("workflow.attempts", ratio(audit.attempt_count, audit.activity_count));
    /// Charges for a step that was already paid
    #[harm]
    count!("workflow.double_charges", audit.charge_counts.values().map(|count| count - 1).sum::<u32>());
    /// Longest time by which a sleep ended late
    seconds!("workflow.timer_lateness", audit.timer_lateness_max.map(seconds));
    /// Failed or open workflows of whose last activity every attempt has timed out
    #[harm]
    count!("workflow.every_attempt_timed_out", audit.workflows.values().filter_map(Workflow::only_timeouts).count());
}
