//! The registry entry and the metrics of `recovery`.

use super::checks::{self, LOSS_APPROVED, REDUNDANCY_RESTORED};
use super::messages::Fact;
use super::options::Options;
use super::{Node, chunk_of};
use crate::verdicts::{WRITES_KEPT, bounded_drift};
use quorate::assumptions::long_messages;
use quorate::measurements::limits::loss;
use quorate::measurements::sent_counts_as_json;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom, is_not, is_on};
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::seconds;

/// A replicated store with automatic, manual or mixed recovery.
pub const RECOVERY: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::Register;

    const NAME: &'static str = "recovery";
    const FAMILY: &'static str = "operations";
    const SUMMARY: &'static str =
        "a controller or an operator fails chunks over, re-replicates them and restores them from backups";
    const SOURCE: &'static str = "Cidon et al., Copysets: reducing the frequency of data loss in cloud storage, 2013";
    const CHECKS: &'static [CheckInfo] = &[WRITES_KEPT, LOSS_APPROVED, REDUNDANCY_RESTORED];
    const TIMED_CHECKS: &'static [&'static str] = &["loss-approved"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Writes, &["writes-kept", "loss-approved"]),
        (Cases::Answers, &["rounds-confirmed"]),
        (Cases::Records, &["copies-complete"]),
        (Cases::Facts(&["suspected", "degraded", "restored"]), &["loss-approved"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("each chunk has a primary of its own");
    const SCENARIOS: &'static [&'static str] = &[
        "operations/recovery-failover.toml",
        "operations/recovery-fencing.toml",
        "operations/recovery-restore.toml",
        "operations/recovery-strategies.toml",
        "operations/recovery-copysets.toml",
        "operations/recovery-swarm.toml",
    ];

    fn counts_values(_: &Options) -> bool {
        true
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&["linearizable", "writes-kept"], is_on("fencing"));
        rules.promise(&["loss-approved"], bounded_drift());
        // A new epoch sends its whole log as one message.
        rules.promise(&["redundancy-restored"], is_not("strategy", "restart").and(long_messages()));
        let is_lossless = |scope: &Scope<'_>| scope.job.setup.network.links.iter().all(|link| link.loss.is_never());
        rules.promise(&["redundancy-restored"], custom("links that lose no heartbeats after the last fault", is_lossless));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let lost_writes = checks::lost_writes(run);
        checks::judge(run, &lost_writes, report);
        report.add_metrics(measure(run, lost_writes.len(), &report.outcome));
        report.evidence = run.details_if_requested(|| json!({ "messages": sent_counts_as_json(&report.outcome.ledger) }));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Node>, lost_write_count: usize, outcome: &Outcome) -> MetricSet {
    /// Longest time from a request until its chunk next answered one; no value if a chunk has not recovered at the end
    seconds!("recovery.outage", longest_outage(run, outcome).map(seconds));
    /// Longest time from the detection of a failure until all chunks had all copies; no value if they lack some at the end
    seconds!("recovery.repair_time", longest_repair(run.facts).map(seconds));
    /// Acknowledged writes that their chunk's running servers lack at the end
    #[harm]
    count!("recovery.lost_writes", loss(lost_write_count, outcome));
    /// Chunks without a complete copy on a running server at the end
    #[harm]
    count!("recovery.lost_chunks", loss((0..run.options.chunks).filter(|chunk| checks::is_lost(run, *chunk)).count(), outcome));
    /// Times that a chunk got another primary
    fact_count!("recovery.failovers", outcome, "failed-over");
    /// New copies of chunks that the controller ordered
    fact_count!("recovery.copies", outcome, "copy-ordered");
    /// Times that the controller paged the operator
    fact_count!("recovery.pages", outcome, "paged");
    /// Times that a chunk was rolled back or reconstructed
    count!("recovery.restores", run.monitor.restores.len());
}

fn longest_outage(run: &RunView<'_, Node>, outcome: &Outcome) -> Option<Nanos> {
    let calls = || run.client_calls.iter().zip(&outcome.operations);
    let answers: ChunkSet<(u32, Time)> = calls()
        .filter_map(|((request, response), operation)| {
            Some((chunk_of(run.options, *request), response.and(operation.completed())?))
        })
        .collect();
    let (mut longest, mut unanswered) = (None, ChunkMap::new());
    for ((request, _), operation) in calls() {
        let (chunk, Some(invoked)) = (chunk_of(run.options, *request), operation.invoked()) else { continue };
        if let Some((_, answered)) = answers.range((chunk, invoked)..=(chunk, Time::NEVER)).next() {
            longest = longest.max(Some(answered.since(invoked)));
        } else {
            let (first, last) = unanswered.entry(chunk).or_insert((invoked, invoked));
            (*first, *last) = (invoked.min(*first), invoked.max(*last));
        }
    }
    // The last requests may just have gone to a dead server, unless they failed for longer than any outage that ended.
    let is_open =
        |(chunk, (first, last)): (u32, (Time, Time))| checks::is_blocked(run, chunk) || Some(last.since(first)) > longest;
    longest.filter(|_| !unanswered.into_iter().any(is_open))
}

fn longest_repair(facts: &[(Time, NodeId, Fact)]) -> Option<Nanos> {
    let (mut longest, mut degraded_since) = (None, None);
    for &(at, _, fact) in facts {
        match fact {
            Fact::Degraded => _ = degraded_since.get_or_insert(at),
            Fact::Healed => longest = longest.max(degraded_since.take().map(|since| at.since(since))),
            _ => {}
        }
    }
    longest.filter(|_| degraded_since.is_none())
}
