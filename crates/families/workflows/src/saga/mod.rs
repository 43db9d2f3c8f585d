//! Sagas (Garcia-Molina and Salem, "Sagas", SIGMOD 1987).
//!
//! Each access of a transaction is a step, which commits at once at the service that stores its key. If a step fails, compensations
//! undo the earlier steps in reverse order. An orchestrator commands each step, or the services pass the saga on as events.
//!
//! Senders repeat every message until it is answered. A service therefore remembers the outcome of each step. It also remembers a
//! compensation that has overtaken its step, and then refuses the step.

mod actor;
mod audit;
mod invariants;
mod message;
mod options;
mod progress;
mod promises;
mod report;
mod steps;
mod store;

use crate::assumptions::intact_disks;
use actor::SagaNode;
pub(crate) use options::Mistake;
use options::{Content, Settings};
use quorate::options::OptionRules;
use quorate::options::conditions::is_on;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use steps::{Sagas, Steps};

/// The protocol's entry in the registry.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<SagaNode>();

impl Declaration for SagaNode {
    type Actor = SagaNode;
    type Object = Sagas;

    const NAME: &'static str = "saga";
    const FAMILY: &'static str = "workflows";
    const SUMMARY: &'static str =
        "each step of a transaction commits at once; after a failure, compensations undo the earlier steps";
    const SOURCE: &'static str = "Garcia-Molina and Salem 1987";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    const IS_QUIESCENT: bool = true;
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (
            Cases::Facts(&["executed", "refused", "overtaken", "ended"]),
            &["all-or-compensated", "money-conserved", "no-overdraft"],
        ),
        (Cases::Facts(&["ended"]), &["answers-true"]),
        (Cases::Records, &["steps-in-order", "services-true"]),
        (Cases::Answers, &["read-committed", "read-atomic"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "workflows/saga-order.toml",
        "workflows/saga-compensation.toml",
        "workflows/saga-choreography.toml",
        "workflows/saga-overtaken.toml",
        "workflows/saga-dirty-read.toml",
        "workflows/saga-refusals.toml",
        "workflows/saga-shop.toml",
        "workflows/saga-swarm.toml",
        "workflows/saga-healthy-swarm.toml",
        "museum/saga-lost-compensation.toml",
        "museum/saga-credit-first.toml",
    ];

    fn request(options: &Settings, number: u64, operation: &ClientOperation) -> Result<Steps, String> {
        match options.object {
            Content::Bank => Steps::of_bank(operation),
            Content::ListAppend => Sagas::request(number, operation),
        }
    }

    fn history(options: &Settings) -> HistoryAdapter<SagaNode> {
        let lists = HistoryAdapter::of::<Sagas>();
        match options.object {
            Content::Bank => HistoryAdapter { is_in_history: |_| false, ..lists },
            Content::ListAppend => lists,
        }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.assume(intact_disks());
        rules.promise(&["read-committed", "read-atomic", "strict-serializable"], is_on("semantic-locks"));
    }

    fn report(run: &RunView<'_, SagaNode>, report: &mut Report) {
        report::report(run, report);
    }
}
