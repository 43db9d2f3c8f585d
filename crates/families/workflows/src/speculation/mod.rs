//! Transactions that run ahead of coordination if a predictor expects no conflict.
//!
//! Node 0 stores counters. A client's node is its *worker*, which computes a counter's new value from the old one. With a round
//! trip R to the store, work W and a rollback U, a transaction takes:
//!
//! | prediction | steps | time |
//! |---|---|---|
//! | conflict | lock and read, work, commit | 2R + W |
//! | no conflict, right | work on the cached value, commit | R + W |
//! | no conflict, wrong | the same; the store answers with the lock; roll back, work, commit | 2R + 2W + U |
//!
//! The store validates the version of every commit. Locks and predictions thus affect only the speed.

mod invariants;
mod message;
mod node;
mod options;
mod predictor;
mod report;
mod store;
mod worker;

use crate::assumptions::intact_disks;
use node::Node;
pub(crate) use options::Mistake;
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

const STORE: NodeId = NodeId(0);

type Ctx<'a> = Context<'a, Node>;

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::Counter;

    const NAME: &'static str = "speculation";
    const FAMILY: &'static str = "workflows";
    const SUMMARY: &'static str = "transactions skip the lock if they predict no conflict, and roll back if that was wrong";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is always the store");
    const CHECKS: &'static [CheckInfo] = &[report::SERIAL_COMMITS];
    const CASES: &'static [CasesOfChecks] =
        &[(Cases::Answers, &["serial-commits"]), (Cases::Messages(&["commit", "locked", "found"]), &["versions-true"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const UNTARGETED_EVENTS: &'static [&'static str] = &["release"];
    const SCENARIOS: &'static [&'static str] = &[
        "workflows/speculation-rollback.toml",
        "workflows/speculation-hot-keys.toml",
        "workflows/speculation-lost-locks.toml",
        "workflows/speculation-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.assume(intact_disks());
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}
