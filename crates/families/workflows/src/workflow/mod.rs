//! Durable workflows, after the design of Temporal.
//!
//! A server logs the history of each workflow, and runs none of its code. When the workflow can go on, the server gives a worker a
//! *workflow task*: the worker replays the history through the code, and returns the code's next command. The command starts a
//! timer, closes the workflow, or schedules an *activity*: steps that do work and charge a provider outside. The result of an
//! activity is a checkpoint in the history. The server retries a failed or silent activity, so steps run at least once, and only
//! idempotency keys make them charge once.

mod actor;
mod audit;
mod code;
mod execution;
mod invariants;
mod message;
mod object;
mod options;
mod promises;
mod report;
mod server;
mod worker;
mod worker_pool;

use crate::assumptions::intact_disks;
use actor::WorkflowNode;
pub(crate) use options::Mistake;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, below, is_on};
use quorate::prelude::*;

/// The protocol's entry in the registry.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<WorkflowNode>();

impl Declaration for WorkflowNode {
    type Actor = WorkflowNode;
    type Object = object::Workflows;

    const NAME: &'static str = "workflow";
    const FAMILY: &'static str = "workflows";
    const SUMMARY: &'static str = "a server (node 0) logs each workflow's history; workers (from node 2) replay it and run steps that charge a provider (node 1)";
    const SOURCE: &'static str = "Temporal's durable execution";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("its server is always node 0");
    const UNTARGETED_EVENTS: &'static [&'static str] = &["heartbeat", "attempt-unknown"];
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const TIMED_CHECKS: &'static [&'static str] = &["waits-kept", "changes-caused"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["charged"]), &["charged-once"]),
        (
            Cases::Messages(&["workflow-task"]),
            &["history-true", "replay-matches", "waits-kept", "workflows-close", "changes-caused"],
        ),
        (Cases::Messages(&["charge"]), &["charges-in-order"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[report::Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "workflows/workflow-resume.toml",
        "workflows/workflow-retries.toml",
        "workflows/workflow-timer.toml",
        "workflows/workflow-checkpoints.toml",
        "workflows/workflow-swarm.toml",
        "museum/workflow-replay-order.toml",
        "museum/charge-before-record.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.assume(intact_disks());
        rules.promise(&["charged-once"], is_on("idempotency-keys"));
        let is_limited = above("maximum-attempts", 0).or(above("schedule-to-close-timeout", 0));
        let can_succeed = below("decline-probability", 1).and(options::attempts_in_time());
        rules.promise(&["workflows-close", "workflow.open"], is_limited.or(can_succeed));
    }

    fn report(run: &RunView<'_, WorkflowNode>, report: &mut Report) {
        report::report(run, report);
    }
}
