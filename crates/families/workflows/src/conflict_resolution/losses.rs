//! Finds the edits that conflicts have undone.

use super::document::{Item, Items, Version};
use super::options::Strategy;
use super::specification::{Replay, specified_value};
use quorate::prelude::*;

#[derive(Default)]
pub(super) struct Losses<'a> {
    pub addition_count: u64,
    pub removal_count: u64,
    /// Items that are gone in the end although no edit removed them, each with the version that added it.
    pub additions: Vec<(Item, &'a Version)>,
    /// Items that came back, each with the version that removed it. They are there in the end, or were removed again later.
    pub removals: Vec<(Item, &'a Version)>,
    /// The number of versions in either list.
    pub edit_count: u64,
}

impl<'a> Losses<'a> {
    pub(super) fn of(replay: &Replay<'a>, strategy: Strategy) -> Losses<'a> {
        let last_values: ChunkMap<u32, Items> =
            replay.last_siblings.iter().map(|(key, siblings)| (*key, specified_value(strategy, siblings))).collect();
        let versions = || replay.writes.iter().map(|write| write.version);
        let mut removers: ChunkMap<Item, Vec<&Version>> = ChunkMap::new();
        for version in versions() {
            version.removed.iter().for_each(|item| removers.entry(*item).or_default().push(version));
        }
        let mut losses = Losses::default();
        for version in versions() {
            let remains = |item: &Item| last_values[&version.key].binary_search(item).is_ok();
            let is_later = |other: &&Version| other.dot != version.dot && other.includes(version.dot);
            let came_back = |item: &Item| remains(item) || removers[item].iter().rev().any(is_later);
            let vanished = version.added().filter(|item| !remains(item) && !removers.contains_key(item));
            let returned: Items = version.removed.iter().copied().filter(came_back).collect();
            losses.addition_count += u64::from(version.added().is_some());
            losses.removal_count += version.removed.len() as u64;
            losses.edit_count += u64::from(vanished.is_some() || !returned.is_empty());
            losses.additions.extend(vanished.map(|item| (item, version)));
            losses.removals.extend(returned.into_iter().map(|item| (item, version)));
        }
        losses
    }
}
