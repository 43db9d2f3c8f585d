//! Work that is promised for a later time.
//!
//! Node 0, the *registry*, logs each obligation and assigns it at once to a *worker*, which waits until it is due. The last node,
//! the *recipient*, stands for the world outside: the work takes effect there, and escalations go there. If no confirmation
//! arrives within the visibility timeout after the due time, the registry assigns the obligation to the next worker. If none
//! arrives within the grace period, it also escalates. Late work is still done.
//!
//! Waits use monotonic clocks. The wall clock only dates the entries of the registry's history, which clients can audit.

mod checks;
mod history;
mod invariants;
mod message;
mod node;
mod object;
mod options;
mod registry;
mod report;
mod timeline;

use crate::assumptions::intact_disks;
use node::Node;
pub(crate) use options::Mistake;
use quorate::options::OptionRules;
use quorate::options::conditions::is_on;
use quorate::prelude::*;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

const REGISTRY: NodeId = NodeId(0);

type Ctx<'a> = Context<'a, Node>;

impl Declaration for Node {
    type Actor = Node;
    type Object = object::Obligations;

    const NAME: &'static str = "obligations";
    const FAMILY: &'static str = "workflows";
    const SUMMARY: &'static str = "scheduled work is done once and on time, or escalated, with a history that only grows";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is always the registry");
    const CHECKS: &'static [CheckInfo] = checks::CHECKS;
    const TIMED_CHECKS: &'static [&'static str] =
        &["obligations-honoured", "never-early", "one-worker", "missed-escalates", "history-immutable", "steps-caused"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["scheduled"]), &["obligations-honoured", "never-early", "missed-escalates", "history-immutable"]),
        (Cases::Facts(&["took-effect"]), &["done-once"]),
        (Cases::Facts(&["assigned"]), &["one-worker"]),
        (Cases::Records, &["steps-caused"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "workflows/obligations-redelivery.toml",
        "workflows/obligations-missed.toml",
        "workflows/obligations-clock-jump.toml",
        "workflows/obligations-swarm.toml",
        "workflows/obligations-on-time-swarm.toml",
        "museum/timer-redelivered.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.assume(intact_disks());
        rules.promise(&["done-once"], is_on("idempotent-recipient"));
        rules.promise(&["never-early", "one-worker", "missed-escalates"], options::bounded_drift());
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}
