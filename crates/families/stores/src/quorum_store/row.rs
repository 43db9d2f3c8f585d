//! The versions of one key, and how two copies merge.

use super::options::Versioning;
use quorate::prelude::*;
use std::cmp::Ordering;
use std::fmt;
use std::rc::Rc;

/// A writer in version vectors: a coordinator, and a number that it never uses again once it has forgotten its counter.
pub(super) type Writer = (NodeId, u64);

/// One write. Versions are ordered by timestamp, and the operation breaks ties.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub(super) struct Version {
    /// In ns. Invariant: a version never replaces one with a higher timestamp.
    pub timestamp: i64,
    pub operation: OpId,
    /// `None` in a tombstone.
    #[wire(value)]
    pub value: Option<u64>,
    /// The write's own event in the version vector; only with [`Versioning::Dotted`].
    pub dot: Option<(Writer, u32)>,
}

/// The state of one key. Clones share their memory.
#[derive(Clone, PartialEq, Eq, Hash, Default, Wire)]
pub(super) struct Row {
    /// The siblings, in ascending order. At most one if the last writer wins.
    pub versions: Rc<[Version]>,
    /// The writes that this row holds or has replaced. Empty if the last writer wins.
    pub vector: VersionVector<Writer>,
}

impl Row {
    pub(super) fn single(version: Version) -> Row {
        Row { versions: Rc::new([version]), vector: VersionVector::default() }
    }

    /// The highest timestamp; `None` if the row is empty.
    pub(super) fn timestamp(&self) -> Option<i64> {
        self.versions.last().map(|version| version.timestamp)
    }

    /// The time of the removal, if the row has only tombstones.
    pub(super) fn removed_at(&self) -> Option<i64> {
        self.timestamp().filter(|_| self.versions.iter().all(|version| version.value.is_none()))
    }

    /// What a read returns: the siblings, the latest first, or a single `None` if there is no value.
    pub(super) fn values(&self) -> Vec<Option<u64>> {
        if self.versions.iter().all(|version| version.value.is_none()) {
            return vec![None];
        }
        self.versions.iter().rev().map(|version| version.value).collect()
    }

    /// A version that follows all of this row. `now` is the coordinator's wall clock.
    pub(super) fn next_version(&self, now: i64, operation: OpId, value: Option<u64>) -> Version {
        Version { timestamp: self.timestamp().map_or(now, |latest| now.max(latest + 1)), operation, value, dot: None }
    }

    fn has_seen(&self, version: &Version) -> bool {
        version.dot.is_some_and(|(writer, count)| self.vector.count(writer) >= count)
    }

    pub(super) fn merge(&self, other: &Row, versioning: Versioning) -> Row {
        if !versioning.has_siblings() {
            return if other.versions.last() > self.versions.last() { other } else { self }.clone();
        }
        match (versioning, self.vector.partial_cmp(&other.vector)) {
            (Versioning::VersionVector, Some(Ordering::Less)) => return other.clone(),
            (Versioning::VersionVector, Some(Ordering::Greater)) => return self.clone(),
            _ => {}
        }
        // A row that has seen a version, but does not hold it, has replaced it.
        let survives =
            |version: &Version| [self, other].iter().all(|row| !row.has_seen(version) || row.versions.contains(version));
        let mut versions: Vec<Version> = self.versions.iter().chain(&*other.versions).copied().filter(survives).collect();
        versions.compact_sort();
        versions.dedup();
        let mut vector = self.vector.clone();
        vector.merge(&other.vector);
        Row { versions: versions.into(), vector }
    }

    /// Adds a version that replaces what its writer has `read`. This row must include `read` and all earlier writes of `writer`.
    pub(super) fn with_write(&self, read: &Row, writer: Writer, version: Version, versioning: Versioning) -> Row {
        // Without dots, a writer that missed one sibling cannot prove that it has read any.
        let has_read_all = read.vector.covers(&self.vector);
        let siblings = self.versions.iter().filter(|sibling| !has_read_all && !read.has_seen(sibling));
        let mut vector = self.vector.clone();
        let counter = vector.increment(writer);
        let dot = (versioning == Versioning::Dotted).then_some((writer, counter));
        Row { versions: siblings.copied().chain([Version { dot, ..version }]).collect(), vector }
    }
}

/// Shows only the values, since diagrams take the contents of messages from this text.
impl fmt::Debug for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |version: &Version| version.value.map_or("tombstone".to_string(), |value| value.to_string());
        match &*self.versions {
            [] => f.write_str("nothing"),
            [version] => f.write_str(&describe(version)),
            versions => write!(f, "[{}]", versions.iter().map(describe).collect::<Vec<_>>().join(", ")),
        }
    }
}
