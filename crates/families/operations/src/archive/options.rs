//! The options and planted mistakes of `archive`.

use super::checks::{CONFIRMED_BEFORE_REMOVAL, CORRUPTION_REPAIRED, TRANSITIONS_FINISH};
use crate::group_size;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use std::ops::Range;

#[derive(Clone, Debug, Options)]
#[options(finalize = complete)]
pub(crate) struct Options {
    /// The first nodes, which hold the mutable data. Node 0 is their primary. 0 means three, or as many as fit.
    #[option(default = 0, range = 0..=100)]
    pub(super) replicas: u32,
    /// The next nodes, each with a full copy of the archive. All further nodes are dependents.
    #[option(default = 1, range = 1..=100)]
    pub(super) archives: u32,
    /// A key moves to the archive after this time without a write, a rollback or a restart of the primary.
    #[option(default = "5s", range = "1ms"..="87600h")]
    pub(super) archive_after: Nanos,
    /// A transition is rolled back unless all archives confirm it within this time.
    #[option(default = "2s", range = "1ms"..="8760h", tunes = Timeout)]
    pub(super) transition_timeout: Nanos,
    /// Time between two reconciliations, which copy mutable keys to the archive, or 0 for none.
    #[option(default = "1h", range = "0ns"..="8760h")]
    pub(super) reconcile_every: Nanos,
    /// Whether a reconciliation sends only the keys that have changed.
    #[option(default = true, when = above("reconcile-every", 0))]
    pub(super) incremental: bool,
    /// Time between two steps of a node's scrubber, or 0 for no scrubbing.
    #[option(default = "1s", range = "0ns"..="8760h")]
    pub(super) scrub_every: Nanos,
    /// The number of copies whose checksums one step of the scrubber verifies.
    #[option(default = 100, range = 1..=1_000_000, when = above("scrub-every", 0).and(above("rot-count", 0)))]
    pub(super) scrub_batch: u32,
    /// How many times each replica and archive suffers bit rot, which silently changes one of its copies.
    #[option(default = 0, range = 0..=1_000_000_000)]
    pub(super) rot_count: u32,
    /// Time between two cases of bit rot at one node.
    #[option(default = exponential("5s"), when = above("rot-count", 0))]
    pub(super) rot_every: RandomDuration,
    /// Time between repetitions of a message that has no answer.
    #[option(default = "200ms", range = "1ms"..="24h", tunes = Period)]
    pub(super) interval: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

pub(super) fn spare_copies() -> Condition {
    custom("more replicas than lost disks", |scope| {
        let lost_counts = scope.job.setup.faults.iter().map(|planned| match &planned.fault {
            Fault::Wipe(nodes) | Fault::Corrupt(nodes, _) | Fault::Leave(nodes) => nodes.len(),
            _ => 0,
        });
        let replicas =
            group_size::resolve("replicas", scope.number("replicas") as u32, scope.number("archives") as u32, scope.job);
        replicas.is_ok_and(|replicas| lost_counts.sum::<u64>() < replicas.into())
    })
}

fn complete(options: &mut Options, job: &Job<'_>) -> Result<(), OptionError> {
    options.replicas = group_size::resolve("replicas", options.replicas, options.archives, job)?;
    Ok(())
}

impl Options {
    pub(super) fn archive_nodes(&self) -> Range<u32> {
        self.replicas..self.storage_nodes().end
    }

    /// The replicas and the archives.
    pub(super) fn storage_nodes(&self) -> Range<u32> {
        0..self.replicas + self.archives
    }

    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The primary sends an item to the archive, and removes it without waiting for the confirmation.
    #[variant(caught_by = CONFIRMED_BEFORE_REMOVAL.name)]
    #[exempt(search = "shows only at the end of a run")]
    RemoveBeforeConfirm,
    /// An archive confirms an item before it is on disk.
    #[variant(caught_by = "durable-promises")]
    ConfirmBeforeSync,
    /// An archive confirms but discards a new version if the previous one has a later timestamp.
    #[variant(caught_by = "durable-promises")]
    #[exempt(worlds = "the primary's clock must jump back", search = "the primary's clock must jump back")]
    LatestTimestampWins,
    /// A delete leaves no tombstone, so reads find the archived value again.
    #[variant(caught_by = "linearizable")]
    #[exempt(worlds = "needs a delete", search = "needs a delete")]
    HardDelete,
    /// The primary answers a read without verifying the checksum.
    #[variant(caught_by = "linearizable")]
    #[exempt(worlds = "needs bit rot", search = "needs bit rot")]
    UnverifiedRead,
    /// Only the replicas scrub their copies.
    #[variant(caught_by = CORRUPTION_REPAIRED.name)]
    #[exempt(worlds = "needs bit rot", search = "needs bit rot")]
    ArchiveNotScrubbed,
    /// The primary does not repeat a notice to a dependent.
    #[variant(caught_by = TRANSITIONS_FINISH.name)]
    #[exempt(search = "needs a dependent")]
    NoticeOnce,
}
