//! Multi-Paxos: a log of instances under one stable leader ("Paxos made simple", §3; Chandra, Griesemer and Redstone, "Paxos made
//! live: an engineering perspective", PODC 2007; van Renesse and Altinbuken, "Paxos made moderately complex", ACM Computing
//! Surveys 2015).
//!
//! | papers | implementation |
//! |---|---|
//! | phase 1 for all instances at once (§3) | module `election`; an acceptor has one promise for all slots |
//! | "no-op" command for a gap (§3) | [`message::Value::Noop`] |
//! | phase 2 for each command (§3) | module `proposing` |
//! | master lease ("Paxos made live", §5.2) | options `reads` and `check-quorum`; acceptors refuse candidates while a leader is live |
//! | snapshots, catch-up ("Paxos made live", §5.5) | module `learning` |
//! | decision ("Paxos made moderately complex") | the leader's messages carry its commit index, the end of the chosen prefix |
//!
//! Multi-Paxos shares its requests, responses and state machine with Raft: see [`quorate::machine`].

mod actions;
mod catch_up;
mod costs;
mod election;
mod leader;
mod learning;
mod lemmas;
mod marks;
pub mod message;
pub mod monitor;
mod options;
mod proposing;
mod report;
pub mod server;
mod state;

use super::options::Mistake;
use crate::assumptions::{elections_can_finish, unlimited_queues};
use crate::log_tail::SNAPSHOT_TAIL;
use crate::paxos::quorums::{self};
use crate::tuning::{self, NETWORK_AND_DISKS};
use crate::{PROGRESS, reads};
use monitor::Rule;
use options::Options;
use quorate::judge::{self, history_adapter};
use quorate::machine::Request;
use quorate::options::conditions::above;
use quorate::prelude::*;
use quorate_harness::objects::KeyValue;
use server::MultiPaxos;

pub const PROTOCOL: Protocol = Protocol::fast::<MultiPaxos>();

impl Declaration for MultiPaxos {
    type Actor = MultiPaxos;
    type Object = KeyValue;

    const NAME: &'static str = "multi-paxos";
    const FAMILY: &'static str = "consensus";
    const SUMMARY: &'static str = "a log of Paxos instances with a stable leader that runs phase 1 once for all instances";
    const SOURCE: &'static str = "Lamport 2001, §3; Chandra, Griesemer and Redstone, PODC 2007; van Renesse and Altinbuken 2015";
    /// Empty, because the option `object` determines which consistency checks apply. `report` runs those checks.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = judge::CONSISTENCY_CHECKS;
    const MARKS: &'static [&'static str] = marks::ALL;
    const VARIANTS: &'static [Variant] = &[
        Mistake::AcceptNoPromise.variant(),
        Mistake::AcceptorAmnesia.variant(),
        Mistake::BallotReuse.variant(),
        Mistake::StateTtl.variant(),
        Mistake::ForceDecisions.variant(),
        Mistake::WaitForExtraAcceptor.variant(),
        Mistake::PostponeEndlessly.variant(),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "paxos/steady.toml",
        "paxos/leader-failure.toml",
        "paxos/multi-swarm.toml",
        "paxos/handover-swarm.toml",
        "paxos/healthy-swarm.toml",
        "paxos/leader-swarm.toml",
        "paxos/once-swarm.toml",
        "paxos/lost-disk-swarm.toml",
        "paxos/multi-flexible-swarm.toml",
        "paxos/multi-cost-swarm.toml",
        "paxos/multi-recovery-cost-swarm.toml",
        "paxos/multi-distance-cost-swarm.toml",
        "paxos/multi-election-cost-swarm.toml",
        "paxos/multi-stress-swarm.toml",
        "paxos/multi-initial-swarm.toml",
        "paxos/multi-loss-swarm.toml",
        "paxos/multi-far-swarm.toml",
        "paxos/multi-lock-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.require(SNAPSHOT_TAIL.name, above("snapshot-every", 0));
        tuning::declare_rules(NETWORK_AND_DISKS, rules);
        rules.require("reclaim-space", above("snapshot-every", 0));
        rules.tunes("group-commit", Tuning::GroupCommit);
        quorums::declare_rules(rules);
        reads::declare_promise(rules);
        rules.promise(PROGRESS, elections_can_finish());
        rules.promise(PROGRESS, unlimited_queues());
    }

    fn leader_quorum(options: &Options, run: &Setup) -> LeaderQuorum {
        LeaderQuorum::Nodes(options.quorums.phase_2(run.nodes) as u32)
    }

    fn request(options: &Options, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        options.object.request(operation_number, operation)
    }

    fn history(options: &Options) -> HistoryAdapter<MultiPaxos> {
        history_adapter(options.object)
    }

    fn report(run: &RunView<'_, MultiPaxos>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(options: &Options) -> bool {
        options.object.has_values()
    }

    fn needs_past(check: &str) -> bool {
        !super::initial::CHECKS_WITHOUT_PAST.contains(&check) && check != Rule::StateMachineSafety.name()
    }
}
