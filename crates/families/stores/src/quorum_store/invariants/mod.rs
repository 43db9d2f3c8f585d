//! The invariants of the quorum store. Overlapping quorums prove nothing unless replicas keep what they have, and coordinators
//! wait for their quorums and use every answer.

pub(super) mod coordinators;
pub(super) mod grace;
pub(super) mod replicas;

use super::row::Row;
use quorate::prelude::*;

pub(super) const NOTHING_FORGOTTEN: CheckInfo = CheckInfo::new(
    "nothing-forgotten",
    "a replica's rows and ballots never fall, it answers with what it has, and it keeps a hint until that is delivered or expires",
);
pub(super) const QUORUMS_HEARD: CheckInfo = CheckInfo::new(
    "quorums-heard",
    "a coordinator takes each step only after a quorum has answered the step before, \
     builds on all of their answers, and gives each write a new version",
);
pub(super) const GRACE_KEPT: CheckInfo =
    CheckInfo::new("grace-kept", "no tombstone or hint is dropped before gc-grace has passed, and no hint is delivered later");

/// Whether `new` holds or has replaced all writes of `old`. This does not use [`Row::merge`], which it judges.
fn covers(new: &Row, old: &Row) -> bool {
    if old.vector.is_empty() { new.versions.last() >= old.versions.last() } else { new.vector.covers(&old.vector) }
}
