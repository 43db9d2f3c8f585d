//! The options and planted mistakes of `recovery`.

use super::checks::{LOSS_APPROVED, REDUNDANCY_RESTORED};
use super::placement::Layout;
use crate::group_size;
use crate::verdicts::WRITES_KEPT;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;

/// Every node learns the route of every chunk that has moved, so memory can grow with nodes × chunks.
const ROUTES_MAX: u64 = 100_000_000;
const HEARTBEATS_PER_TIMEOUT_MIN: u64 = 2;

#[derive(Clone, Debug, Options)]
#[options(finalize = complete)]
pub(crate) struct Options {
    /// Who repairs a chunk that has lost a copy.
    #[option(default = Strategy::Automatic)]
    pub(super) strategy: Strategy,
    /// The number of chunks. A key belongs to the chunk key mod chunks.
    #[option(default = 8, range = 1..=100_000_000)]
    pub(super) chunks: u32,
    /// The copies of each chunk. 0 means three, or as many as there are servers.
    #[option(default = 0, range = 0..=9)]
    pub(super) replicas: u32,
    /// Which servers hold a chunk.
    #[option(default = Placement::Random)]
    pub(super) placement: Placement,
    /// With copysets: the number of other servers with which a server shares chunks, rounded up to a multiple of replicas - 1.
    #[option(default = 2, range = 1..=1_000, when = is("placement", "copysets"))]
    pub(super) scatter_width: u32,
    /// Time between heartbeats, between the controller's inspections, and between shipments of the log.
    #[option(default = "200ms", range = "1ms"..="24h", tunes = Period)]
    pub(super) interval: Nanos,
    /// The controller suspects a server after this time without a heartbeat.
    #[option(default = "1s", range = "2ms"..="8760h", when = is_not("strategy", "restart").or(is_off("fencing")))]
    pub(super) suspect_after: Nanos,
    /// How long automatic recovery waits for a suspected server before it copies its chunks elsewhere.
    #[option(
        default = "2s", range = "0ns"..="8760h",
        when = is("strategy", "automatic").and(several_copies()).and(spare_server())
    )]
    pub(super) rereplicate_after: Nanos,
    /// Time from a page until the operator acts.
    #[option(default = "300s", when = is_any("strategy", &["manual", "mixed"]).and(several_copies()))]
    pub(super) operator_delay: RandomDuration,
    /// Time until governance accepts the loss of a chunk that has no reachable copy.
    #[option(default = "1h", range = "0ns"..="8760h", when = is_not("strategy", "restart"))]
    pub(super) governance_delay: Nanos,
    /// How such a chunk is then restored.
    #[option(default = Restore::Rollback)]
    pub(super) restore: Restore,
    /// For rollbacks: the time between two incremental backups of a server's chunks.
    #[option(default = "60s", range = "1ms"..="8760h", when = is("restore", "rollback"))]
    pub(super) backup_every: Nanos,
    /// Whether a primary needs all copies of its epoch. Otherwise it goes on without those that are silent for suspect-after.
    #[option(default = true)]
    pub(super) fencing: bool,
    #[option(computed)]
    pub(super) layout: Layout,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

/// A chunk with a single copy can only be restored, not repaired.
fn several_copies() -> Condition {
    custom("several replicas of a chunk", |scope| !matches!(replica_count(scope.job), Ok(1)))
}

fn spare_server() -> Condition {
    custom("more servers than replicas", |scope| {
        replica_count(scope.job).ok().is_none_or(|count| count + 1 < scope.job.setup.nodes)
    })
}

fn replica_count(job: &Job<'_>) -> Result<u32, OptionError> {
    group_size::resolve("replicas", job.options.integer("replicas") as u32, 1, job)
}

fn complete(options: &mut Options, job: &Job<'_>) -> Result<(), OptionError> {
    options.replicas = replica_count(job)?;
    if options.suspect_after < HEARTBEATS_PER_TIMEOUT_MIN * options.interval {
        let message = "the controller would suspect healthy servers; write at least twice the interval".to_string();
        return Err(OptionError { field: "suspect-after", message });
    }
    let chunks_max = ROUTES_MAX / u64::from(job.setup.nodes);
    if options.strategy != Strategy::Restart && u64::from(options.chunks) > chunks_max {
        let message =
            format!("this many nodes can track at most {chunks_max} moving chunks; write fewer, or strategy = \"restart\"");
        return Err(OptionError { field: "chunks", message });
    }
    options.layout = Layout::new(options, job.setup.nodes - 1, job.setup.seed);
    Ok(())
}

impl Options {
    /// `suspect-after` in intervals. Nodes count intervals, so that their own pause does not look like the silence of others.
    pub(super) fn timeout_ticks(&self) -> u64 {
        self.suspect_after.div_ceil(self.interval)
    }

    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Strategy {
    /// Nobody: a chunk waits until its servers restart.
    Restart,
    /// The controller fails over and re-replicates, as long as it hears a majority of the nodes.
    Automatic,
    /// An operator orders each failover and re-replication.
    Manual,
    /// The controller fails over if it hears a majority. An operator does the rest.
    Mixed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Placement {
    /// Any servers, drawn for each chunk.
    Random,
    /// One of a few fixed groups, cut from random permutations of the servers.
    Copysets,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Restore {
    /// The chunk returns to its last backup.
    Rollback,
    /// The chunk is rebuilt from a log of its writes, which the primary ships in the background.
    Reconstruction,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A primary answers reads without asking its copies, even from the minority side of a partition.
    #[variant(caught_by = "linearizable")]
    #[exempt(search = "needs three nodes")]
    UnfencedReads,
    /// The controller counts a new copy as complete as soon as it has ordered it.
    #[variant(caught_by = WRITES_KEPT.name)]
    #[exempt(search = "needs three nodes")]
    PromotesIncompleteCopy,
    /// A server that has lost its disk resumes its old roles.
    #[variant(caught_by = WRITES_KEPT.name)]
    #[exempt(worlds = "needs a lost disk", search = "needs a lost disk")]
    TrustsEmptyDisk,
    /// A server acknowledges writes before they are on its disk.
    #[variant(caught_by = "durable-promises")]
    #[exempt(search = "needs three nodes")]
    CopyAckBeforeSync,
    /// The controller restores an unreachable chunk from its backup without waiting for governance.
    #[variant(caught_by = LOSS_APPROVED.name)]
    #[exempt(search = "needs three nodes")]
    RestoresUnapproved,
    /// The controller considers a chunk repaired once it has failed over.
    #[variant(caught_by = REDUNDANCY_RESTORED.name)]
    #[exempt(search = "needs three nodes")]
    StopsAfterFailover,
}
