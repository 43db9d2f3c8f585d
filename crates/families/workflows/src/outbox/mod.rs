//! The transactional outbox, with an inbox at each consumer.
//!
//! A transaction changes an entity, and adds an event to the outbox table in the same commit. A relay fetches a batch of unmarked
//! events, delivers them, and only then marks them. A crash in between repeats the batch, so a consumer logs the idempotency key of
//! each event together with its effect. Events keep their order because the relay has only one request in flight to a consumer.
//!
//! A key is an entity. A write commits at the database, and a read returns the value that the entity's consumer has processed last.

mod actor;
mod audit;
mod consumer;
mod database;
mod invariants;
mod message;
mod options;
mod promises;
mod relay;
mod report;

use crate::assumptions::intact_disks;
use actor::OutboxNode;
pub(crate) use options::Mistake;
use quorate::assumptions::long_messages;
use quorate::options::OptionRules;
use quorate::options::conditions::{below, is_on};
use quorate::prelude::*;

/// The protocol's entry in the registry.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<OutboxNode>();

impl Declaration for OutboxNode {
    type Actor = OutboxNode;
    type Object = objects::Register;

    const NAME: &'static str = "outbox";
    const FAMILY: &'static str = "workflows";
    const SUMMARY: &'static str = "a database (node 0) commits an event with each write; a relay (node 1) delivers it at least once to the consumer of its key";
    const SOURCE: &'static str = "the transactional outbox pattern";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("its database is always node 0");
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["committed"]), &["at-least-once", "only-committed"]),
        (Cases::Facts(&["processed"]), &["processed-once", "entity-order"]),
        (Cases::Messages(&["batch"]), &["answers-complete"]),
        (Cases::Messages(&["deliver", "mark"]), &["relay-in-order"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[report::Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "workflows/outbox-relay-crash.toml",
        "workflows/outbox-dual-write.toml",
        "workflows/outbox-replay.toml",
        "workflows/outbox-stream.toml",
        "workflows/outbox-backlog.toml",
        "workflows/outbox-swarm.toml",
        "museum/outbox-sequence-gap.toml",
    ];

    fn counts_values(_: &options::Settings) -> bool {
        true
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.assume(intact_disks());
        // A batch travels as one message.
        rules.promise(&["at-least-once"], long_messages());
        rules.promise(&["processed-once"], is_on("deduplicate"));
        rules.promise(&["entity-order"], below("max-in-flight", 2));
    }

    fn report(run: &RunView<'_, OutboxNode>, report: &mut Report) {
        report::report(run, report);
    }
}
