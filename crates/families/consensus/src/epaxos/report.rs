//! The checks of the clients' history, the metrics and the closed form.

use super::replica::Replica;
use quorate::endings::{counted, describe_leftovers, report_ending, with_exception};
use quorate::judge;
use quorate::liveness::{self, UNANSWERED_OPERATIONS};
use quorate::measurements::mean_of;
use quorate::prelude::*;

/// The facts with which a round ends.
pub(super) const COMMITS: &[&str] = &["fast-commit", "slow-commit", "recovered", "aborted"];
const RECOVERY_KINDS: &[&str] = &["recover", "recover-ok", "validate", "validate-ok", "waiting", "catch-up", "caught-up"];

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Time from the arrival of a request until its command is committed. The client also waits for the execution.
    #[metric("epaxos.commit_latency", latency)]
    CommitLatency,
}

pub(super) fn report(run: &RunView<'_, Replica>, report: &mut Report) {
    report_ending(run, report, || describe_instances(run));
    report.judge_all(judge::consistency_findings(run.options.object, run, report));
    let commit_count = Cases::Facts(COMMITS).count(run.job, &report.outcome);
    let fast_count = Cases::Facts(&["fast-commit"]).count(run.job, &report.outcome);
    let fast_share = (commit_count > 0).then(|| fast_count as f64 / commit_count as f64);
    report.add_metrics(measure(run, report, fast_share));
    // The fast path saves `Accept` and its answer.
    let messages_per_peer = 5.0 - 2.0 * fast_share.unwrap_or(1.0);
    let closed_form = ClosedForm::new("command", messages_per_peer * f64::from(run.job.setup.nodes - 1), commit_count);
    report.set_closed_form(closed_form.without(RECOVERY_KINDS));
    note_bounded_chains(report);
}

/// Commands wait for chains of dependencies that grow until a full pipeline ends them, although few wait for the pipeline itself.
fn note_bounded_chains(report: &mut Report) {
    let has_filled = report.outcome.observations.stalls.by_option.contains_key("pipeline");
    let commit = report.metrics.iter().find(|(name, _)| *name == "epaxos.commit_latency").map(|(_, seconds)| *seconds);
    let latencies = report.outcome.operations.iter().filter_map(|it| Some(it.completed()?.since(it.invoked()?) as f64 / 1e9));
    if has_filled && mean_of(latencies) > commit.map(|seconds| 2.0 * seconds) {
        report.outcome.bounding_option = Some(("pipeline", "bounds the chains of dependencies, and so the latency"));
    }
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Replica>, report: &Report, fast_share: Option<f64>) -> MetricSet {
    /// Share of the commits that took the fast path
    share!("epaxos.fast_path", fast_share);
    /// Ballots that replicas started in order to recover an instance
    fact_count!("epaxos.recoveries", &report.outcome, "recovering");
    let unexecuted = run.live().map(|(_, replica)| replica.instances.open.len() + replica.executor.unexecuted().count());
    /// The most instances that a live replica has stored but not executed when the run ends
    count!("epaxos.unexecuted", unexecuted.max().unwrap_or(0));
    shared!(UNANSWERED_OPERATIONS, liveness::unanswered_metric(run, report).1);
}

fn describe_instances(run: &RunView<'_, Replica>) -> Option<String> {
    let count_at_each =
        |count: fn(&Replica) -> usize| run.live().map(move |(id, replica)| (quorate_engine::NodeId(id), count(replica)));
    let committed = || count_at_each(|replica| replica.instances.committed.len()).map(|(_, count)| count);
    let most = committed().max()?;
    let knowers = if committed().all(|count| count == most) { "each live node knows" } else { "a live node knows up to" };
    let open = count_at_each(|replica| replica.instances.open.len());
    let unexecuted = count_at_each(|replica| replica.executor.unexecuted().count());
    let exception = describe_leftovers(unexecuted, ["cannot execute"; 2], ["yet"; 2])
        .or_else(|| describe_leftovers(open, ["holds", "hold"], ["without its commit", "without their commits"]));
    Some(with_exception(format!("{knowers} {}", counted(most, ["committed instance", "committed instances"])), exception))
}
