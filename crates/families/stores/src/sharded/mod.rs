//! Registers that are partitioned over shards, without replication, after the Redis Cluster specification.
//!
//! A key belongs to a *slot*: one of Redis's hash slots, or an arc of a ring ([`placement`]). Every node has a [`router`], which
//! stands for the library of its clients, and a [`shard`], which may own no slot. Node 0 also runs the [`controller`], which moves
//! slots when an operator changes the members ([`migration`]).
//!
//! Nobody tells the routers of a move. A shard answers MOVED for a slot that it does not own, and ASK for a key that has already
//! left. The responses to writes stay with their key, so a repeated request takes effect once, wherever the key is by then.

mod actions;
mod actor;
mod by_shard;
mod controller;
mod invariants;
mod message;
mod migration;
mod options;
mod placement;
mod report;
mod router;
mod shard;

use crate::resending::enough_patience;
use crate::steps::excuse_lies_and_lost_disks;
use actor::Node;
pub(crate) use options::Mistake;
use options::Settings;
use quorate::machine::{self, Request};
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate_engine::workload::AdminCommand;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::KeyValue;

    const NAME: &'static str = "sharded-store";
    const FAMILY: &'static str = "stores";
    const SUMMARY: &'static str = "registers on hash slots or a ring, with resharding under load and transactions across shards";
    const SOURCE: &'static str = "Redis Cluster specification; Karger et al. 1997 (ring); Mohan et al. 1986 (presumed abort)";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    /// Empty because `report` builds the history once, for the check and for the metrics.
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Writes, &["keys-kept"]),
        (Cases::Records, &["keys-held-once"]),
        (Cases::Messages(&["commit", "abort"]), &["commits-unanimous"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const PARTS: &'static [PartTable] = &[by_shard::SHARDS];
    const SCENARIOS: &'static [&'static str] = &[
        "stores/sharded-store-redirects.toml",
        "stores/sharded-store-transaction.toml",
        "stores/sharded-store-resharding.toml",
        "stores/sharded-store-ring.toml",
        "stores/sharded-store-swarm.toml",
        "museum/slot-import-unasked.toml",
    ];

    fn counts_values(_: &Settings) -> bool {
        true
    }

    fn request(_: &Settings, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        use ClientOperation::{Administer, CompareAndSet, Read, Transaction, Update};
        match operation {
            Administer(AdminCommand::AddLearners(_) | AdminCommand::TransferLeadership(_)) => {
                Err("shards have neither learners nor a leader; use add, remove or members".to_string())
            }
            Administer(command) => Ok(Request::Change(command.clone())),
            Read { .. } | Update { .. } | CompareAndSet { .. } | Transaction(_) => machine::Object::Kv.request(number, operation),
            _ => Err(format!("the protocol does not support {}; use reads, updates, cas and transactions", operation.name())),
        }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(&["answered"], enough_patience());
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
        excuse_lies_and_lost_disks(report, &[invariants::KEYS_HELD_ONCE, invariants::COMMITS_UNANIMOUS]);
    }
}
