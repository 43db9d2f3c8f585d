//! Tracks the changes that a database has announced to caches and replicas, until they acknowledge them.

use super::Tier;
use quorate::prelude::*;

/// A recipient that acknowledged nothing for a whole period is probably down, and gets only this many repeats.
pub(super) const PROBES_MAX: usize = 8;

/// Tells one tier of a node that a key has reached a version.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Notice {
    pub key: u32,
    pub version: u32,
    pub tier: Tier,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Backlog {
    /// By key: the newest unacknowledged version, and the period in which it was announced.
    versions: ChunkMap<u32, (u32, u64)>,
    has_responded: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Feed {
    /// No backlog is empty.
    backlogs: ChunkMap<(NodeId, Tier), Backlog>,
    period: u64,
}

impl Feed {
    pub(crate) fn track(&mut self, to: NodeId, notice: Notice) {
        let tracked = self.backlogs.entry((to, notice.tier)).or_default().versions.entry(notice.key).or_default();
        *tracked = (notice.version, self.period).max(*tracked);
    }

    pub(crate) fn acknowledge(&mut self, from: NodeId, notice: Notice) {
        let Some(backlog) = self.backlogs.get_mut(&(from, notice.tier)) else { return };
        backlog.has_responded = true;
        if backlog.versions.get(&notice.key).is_some_and(|(version, _)| *version <= notice.version) {
            backlog.versions.remove(&notice.key);
        }
        if backlog.versions.is_empty() {
            self.backlogs.remove(&(from, notice.tier));
        }
    }

    /// Ends a period, and returns the notices that were unacknowledged throughout it.
    pub(crate) fn end_period(&mut self) -> Vec<(NodeId, Notice)> {
        let mut repeats = Vec::new();
        for (&(to, tier), backlog) in &mut self.backlogs {
            let limit = if std::mem::take(&mut backlog.has_responded) { usize::MAX } else { PROBES_MAX };
            let overdue = backlog.versions.iter().filter(|(_, (_, period))| *period < self.period);
            repeats.extend(overdue.take(limit).map(|(&key, &(version, _))| (to, Notice { key, version, tier })));
        }
        self.period += 1;
        repeats
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.backlogs.is_empty()
    }

    pub(crate) fn pending_keys(&self) -> impl Iterator<Item = u32> {
        self.backlogs.values().flat_map(|backlog| backlog.versions.keys().copied())
    }
}
