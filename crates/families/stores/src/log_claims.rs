//! The invariant of an [update log](crate::update_log): its version vectors and its answers to pulls are true.

use crate::steps::{WrongRecords, require};
use crate::update_log::Update;
use quorate::invariants::Unique;
use quorate::prelude::*;

pub(crate) const VERSIONS_TRUE: CheckInfo = CheckInfo::new(
    "versions-true",
    "an id names one update; a version vector never falls and counts only updates on disk, and a pull gets all of them that it lacks",
);

pub(crate) struct LogClaims<C: Wire> {
    updates: Unique<UpdateId, Update<C>>,
    durable: ChunkSet<(NodeId, UpdateId)>,
    /// The last version vector that each node has sent.
    versions: ChunkMap<NodeId, VersionVector>,
    /// The version vector of the last pull, which its receiver answers at once.
    pull: VersionVector,
    wrong_records: WrongRecords,
}

impl<C: Wire> Default for LogClaims<C> {
    fn default() -> Self {
        let (updates, durable, versions, pull, wrong_records) = Default::default();
        LogClaims { updates, durable, versions, pull, wrong_records }
    }
}

impl<C: Wire + Copy + PartialEq + std::fmt::Debug> LogClaims<C> {
    pub(crate) fn add_record(&mut self, node: NodeId, update: Update<C>, at: Time) {
        self.durable.insert((node, update.id));
        let result = self.updates.check(update.id, update, node, at, format_args!("its update {}", update.id));
        self.wrong_records.note(node, result);
    }

    pub(crate) fn note_pull(&mut self, version: &VersionVector) {
        self.pull.clone_from(version);
    }

    pub(crate) fn check_version(&mut self, node: NodeId, version: &VersionVector) -> Result<(), String> {
        self.wrong_records.check(node)?;
        let before = self.versions.entry(node).or_default();
        if before == version {
            return Ok(());
        }
        let before = std::mem::replace(before, version.clone());
        require(version.covers(&before), format_args!("it has sent the version {before:?} before"))?;
        ids_between(&before, version)
            .try_for_each(|id| require(self.durable.contains(&(node, id)), format_args!("the update {id} is not on its disk")))
    }

    pub(crate) fn check_missed(&self, node: NodeId, updates: &[Update<C>]) -> Result<(), String> {
        let Some(version) = self.versions.get(&node) else { return Ok(()) };
        let sent: ChunkSet<UpdateId> = updates.iter().map(|update| update.id).collect();
        ids_between(&self.pull, version)
            .try_for_each(|id| require(sent.contains(&id), format_args!("it also has the update {id}")))
    }
}

fn ids_between<'a>(older: &'a VersionVector, newer: &'a VersionVector) -> impl Iterator<Item = UpdateId> {
    newer.ahead_of(older).flat_map(|(origin, first, last)| (first..=last).map(move |number| UpdateId { origin, number }))
}
