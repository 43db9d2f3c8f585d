//! Raft (Ongaro and Ousterhout, "In search of an understandable consensus algorithm", USENIX ATC 2014, extended version; Ongaro's
//! thesis, "Consensus: bridging theory and practice", Stanford 2014): a leader replicates a log of commands to a majority.
//!
//! | paper | implementation (lowercase names are modules) |
//! |---|---|
//! | `currentTerm`, `votedFor`, `log[]`, `commitIndex`, `lastApplied` (figure 2) | fields of [`server::Raft`] |
//! | `nextIndex[]`, `matchIndex[]` (figure 2) | `leader::Progress`, one per follower |
//! | AppendEntries (figure 2, §5.3) | [`message::Message::Append`], [`message::Message::AppendResponse`]; `replication` |
//! | RequestVote (figure 2, §5.2, §5.4.1) | [`message::Message::RequestVote`], [`message::Message::Vote`]; `election` |
//! | InstallSnapshot (figure 13, §7) | [`message::Message::InstallSnapshot`], [`message::Message::InstallSnapshotResponse`]; `snapshots` |
//! | `readIndex`, leases (thesis §6.4) | `reads` |
//! | PreVote (thesis §9.6), CheckQuorum (thesis §6.2), leader stickiness (thesis §4.2.3) | [`options`], `election` |
//! | the safety properties (figure 3) | [`monitor`] |
//! | the steps on which their proof relies (§5.4.3) | `lemmas` |
//!
//! Figure 2 requires some state to be on stable storage before a server responds. The server appends that state to its on-disk
//! journal, and defers the response until the write is durable (see `server::AfterSync`).

pub mod actions;
mod admin_check;
mod by_index;
#[cfg(test)]
mod cases;
pub mod config;
mod costs;
mod disks;
mod election;
pub mod embedded;
mod followers;
pub mod host_options;
mod leader;
mod lemmas;
pub mod log;
mod marks;
mod membership;
pub mod message;
pub mod monitor;
pub mod options;
mod promises;
mod reads;
mod reordering;
mod replication;
mod report;
mod schedule;
pub mod server;
mod snapshot_check;
mod snapshots;
mod state;
mod transfer;

use crate::log_tail::SNAPSHOT_TAIL;
use crate::tuning::{self, NETWORK_AND_DISKS};
use options::Options;
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::judge::{self, history_adapter};
use quorate::machine::Request;
use quorate::options::conditions::is_on;
use quorate::prelude::*;
use quorate_harness::objects::KeyValue;
use server::Raft;

/// Raft's entry in the protocol registry. Each run first validates the scenario's scheduled membership changes.
pub const PROTOCOL: Protocol = Protocol {
    validate: Some(|job| {
        schedule::validate(job)?;
        quorate::run::validate::<RaftDeclaration>(job)
    }),
    run: &|job| {
        schedule::validate(job)?;
        (UNVALIDATED_PROTOCOL.run)(job)
    },
    ..UNVALIDATED_PROTOCOL
};

const UNVALIDATED_PROTOCOL: Protocol = Protocol::fast::<RaftDeclaration>();

/// Carries Raft's declaration: its name, checks, metrics and scenarios.
struct RaftDeclaration;

impl Declaration for RaftDeclaration {
    type Actor = Raft;
    /// The default replicated data type. `request` and `history` below use the data type that the option `object` selects.
    type Object = KeyValue;

    const NAME: &'static str = "raft";
    const FAMILY: &'static str = "consensus";
    const SUMMARY: &'static str = "an elected leader replicates a log of commands to a majority";
    const SOURCE: &'static str = "Ongaro and Ousterhout, USENIX ATC 2014; Ongaro's thesis, 2014";
    const CONVERGES: bool = true;
    /// Empty, because the option `object` determines which consistency checks apply. [`report`] runs those checks.
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = judge::CONSISTENCY_CHECKS;
    const MARKS: &'static [&'static str] = marks::ALL;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "order/consensus-load.toml",
        "raft/bench.toml",
        "raft/bridge-partition.toml",
        "raft/client-distance.toml",
        "raft/clock-drift.toml",
        "raft/counter.toml",
        "raft/disk-loss.toml",
        "raft/downtime.toml",
        "raft/elections.toml",
        "raft/flapping-link-without-pre-vote.toml",
        "raft/flapping-link.toml",
        "raft/healthy-swarm.toml",
        "raft/hung-disk.toml",
        "raft/late-swarm.toml",
        "raft/leader-crash.toml",
        "raft/by-hand.toml",
        "raft/leader-swarm.toml",
        "raft/lease-swarm.toml",
        "raft/lock.toml",
        "raft/majority-partition.toml",
        "raft/membership.toml",
        "raft/minority-partition.toml",
        "raft/one-way-partition.toml",
        "raft/operator-swarm.toml",
        "raft/partial-partition.toml",
        "raft/regions.toml",
        "raft/removed-leader.toml",
        "raft/restart-swarm.toml",
        "raft/lagging-swarm.toml",
        "raft/deposed-swarm.toml",
        "raft/rolling-restart.toml",
        "raft/slow-disk.toml",
        "raft/split-votes.toml",
        "raft/steady.toml",
        "raft/swarm.toml",
        "raft/tcp-swarm.toml",
        "raft/timeout.toml",
        "raft/transactions.toml",
        "raft/wan-failover.toml",
        "museum/raft-ack-before-fsync.toml",
        "museum/raft-commit-past-match.toml",
        "museum/raft-config-on-commit.toml",
        "museum/raft-cut-link.toml",
        "museum/raft-deaf-follower.toml",
        "museum/raft-fig8.toml",
        "museum/raft-hung-disk.toml",
        "museum/raft-lease-drift.toml",
        "museum/raft-lease-pause.toml",
        "museum/raft-local-read.toml",
        "museum/raft-match-from-next.toml",
        "museum/raft-minority-leader.toml",
        "museum/raft-own-entry-relabelled.toml",
        "museum/raft-prevote-deadlock.toml",
        "museum/raft-readindex-new-leader.toml",
        "museum/raft-single-server-change.toml",
        "museum/raft-stuck-transfer.toml",
        "museum/raft-truncate-always.toml",
        "museum/raft-vote-amnesia.toml",
        "museum/raft-vote-no-uptodate.toml",
        "course/booking.toml",
        "raft/removed-learner.toml",
        "raft/cost-swarm.toml",
        "raft/recovery-cost-swarm.toml",
        "raft/distance-cost-swarm.toml",
        "raft/election-cost-swarm.toml",
        "raft/operator-cost-swarm.toml",
        "raft/stress-swarm.toml",
        "raft/initial-swarm.toml",
        "raft/loss-swarm.toml",
        "raft/far-swarm.toml",
        "raft/lock-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.require(SNAPSHOT_TAIL.name, is_on("snapshots"));
        tuning::declare_rules(NETWORK_AND_DISKS, rules);
        rules.require("reclaim-space", is_on("snapshots"));
        rules.require("keep-backoff", is_on(CANDIDATE_BACKOFF.name));
        // Drawing it would change the runs of existing swarms.
        rules.never_draw(&["keep-backoff"]);
        rules.tunes("group-commit", Tuning::GroupCommit);
        promises::declare(rules);
    }

    /// Converts a client operation into a request: an admin command for Raft itself, or an operation on the replicated data type.
    fn request(options: &Options, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match operation {
            ClientOperation::Administer(change) => Ok(Request::Change(change.clone())),
            operation => options.object.request(operation_number, operation),
        }
    }

    fn history(options: &Options) -> HistoryAdapter<Raft> {
        history_adapter(options.object)
    }

    fn report(run: &RunView<'_, Raft>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(options: &Options) -> bool {
        options.object.has_values()
    }

    fn needs_past(check: &str) -> bool {
        !state::CHECKS_WITHOUT_PAST.contains(&check)
    }
}
