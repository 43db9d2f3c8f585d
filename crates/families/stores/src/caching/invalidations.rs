//! The invariant that `cache` and `tao` share: invalidations reach each tier in order, and no tier goes back behind one.

use super::Tier;
use super::database::Record;
use super::feed::{Notice, PROBES_MAX};
use crate::steps::{Floors, require};
use quorate::invariants::NeverFalls;
use quorate::prelude::*;

pub(crate) const VERSIONS_RESPECTED: CheckInfo = CheckInfo::new(
    "versions-respected",
    "no tier answers with an older version than it knew of when it was asked; invalidations reach the tiers in order, and are \
     repeated until acknowledged",
);

/// Who has asked a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Asker {
    Client(OpId),
    /// With the id of its request.
    Node(NodeId, u64),
}

/// The versions that each tier of each node must reach.
#[derive(Default)]
pub(crate) struct KnownVersions {
    /// By key: the number of durable writes.
    counts: ChunkMap<u32, u32>,
    by_value: ChunkMap<(u32, u64), u32>,
    known: NeverFalls<(NodeId, Tier, u32), u32>,
    /// The key of each open read, and the version that it must reach.
    reads: Floors<(NodeId, Asker), (u32, u32)>,
    /// By database and key: the version that the shared cache has acknowledged.
    cleared: NeverFalls<(NodeId, u32), u32>,
}

impl KnownVersions {
    pub(crate) fn add_record(&mut self, record: &Record) {
        if let Record::Write(write) = record {
            let count = self.counts.entry(write.key).or_default();
            *count += 1;
            self.by_value.insert((write.key, write.value), *count);
        }
    }

    /// `None` if the value is not on the database's disk.
    pub(crate) fn version_of(&self, key: u32, value: Option<u64>) -> Option<u32> {
        value.map_or(Some(0), |value| self.by_value.get(&(key, value)).copied())
    }

    pub(crate) fn learn(&mut self, node: NodeId, Notice { key, version, tier }: Notice, at: Time) {
        self.known.raise((node, tier, key), version, at);
    }

    pub(crate) fn open_read(&mut self, node: NodeId, asker: Asker, Notice { key, version, tier }: Notice) {
        let known = self.known.highest(&(node, tier, key)).copied().unwrap_or(0);
        self.reads.open((node, asker), (key, version.max(known)));
    }

    /// Ends a read that gets no value.
    pub(crate) fn close_read(&mut self, node: NodeId, asker: Asker) {
        self.reads.close(&(node, asker));
    }

    pub(crate) fn check_answer(&mut self, node: NodeId, asker: Asker, value: Option<u64>) -> Result<(), String> {
        let Some((key, floor)) = self.reads.close(&(node, asker)) else { return Ok(()) };
        let Some(version) = self.version_of(key, value) else { return Ok(()) };
        require(
            version >= floor,
            format_args!("that is version {version} of key {key}, and it knew of version {floor} when asked"),
        )
    }

    pub(crate) fn note_acknowledgement(&mut self, database: NodeId, notice: Notice, at: Time) {
        if notice.tier == Tier::Shared {
            self.cleared.raise((database, notice.key), notice.version, at);
        }
    }

    /// A front cache could fetch the old value again from a shared cache that still has it.
    pub(crate) fn check_order(&self, database: NodeId, notice: Notice) -> Result<(), String> {
        let is_cleared = self.cleared.highest(&(database, notice.key)) >= Some(&notice.version);
        require(notice.tier != Tier::Front || is_cleared, "the shared cache has not acknowledged that version")
    }
}

/// The notices that each database must repeat. Time counts in its rounds of repeats, which a pause or a slow clock cannot cheat.
#[derive(Default)]
pub(crate) struct Repeats(ChunkMap<NodeId, Unacknowledged>);

#[derive(Default)]
struct Unacknowledged {
    /// By recipient. No backlog is empty.
    backlogs: ChunkMap<(NodeId, Tier), Backlog>,
    round: u64,
    round_at: Time,
}

#[derive(Default)]
struct Backlog {
    /// By key: the newest version, and the round after which it was last sent.
    versions: ChunkMap<u32, (u32, u64)>,
    /// The last round in which the backlog was so long that it may have got only some repeats.
    long_in: u64,
}

/// The first round after a notice skips it, and the second must repeat it.
const ROUNDS_MAX: u64 = 2;

impl Repeats {
    pub(crate) fn forget(&mut self, database: NodeId) {
        self.0.remove(&database);
    }

    pub(crate) fn note_acknowledgement(&mut self, database: NodeId, from: NodeId, notice: Notice) {
        let backlogs = &mut self.0.entry(database).or_default().backlogs;
        let Some(Backlog { versions, .. }) = backlogs.get_mut(&(from, notice.tier)) else { return };
        if versions.get(&notice.key).is_some_and(|(version, _)| *version <= notice.version) {
            versions.remove(&notice.key);
        }
        if versions.is_empty() {
            backlogs.remove(&(from, notice.tier));
        }
    }

    pub(crate) fn note_sent(&mut self, database: NodeId, to: NodeId, notice: Notice) {
        let sent = self.0.entry(database).or_default();
        let entry = sent.backlogs.entry((to, notice.tier)).or_default().versions.entry(notice.key).or_default();
        *entry = (notice.version, sent.round).max(*entry);
    }

    /// Judges the earlier rounds when the database repeats a notice.
    pub(crate) fn check_round(&mut self, database: NodeId, at: Time) -> Result<(), String> {
        let sent = self.0.entry(database).or_default();
        if std::mem::replace(&mut sent.round_at, at) == at {
            return Ok(());
        }
        sent.round += 1;
        for ((to, _), Backlog { versions, long_in }) in &mut sent.backlogs {
            if versions.len() > PROBES_MAX {
                *long_in = sent.round;
            } else if let Some((key, (version, _))) =
                versions.iter().find(|(_, (_, round))| sent.round - (*round).max(*long_in) > ROUNDS_MAX)
            {
                return Err(format!("it no longer repeats version {version} of key {key}, which {to} has not acknowledged"));
            }
        }
        Ok(())
    }
}
