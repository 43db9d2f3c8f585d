//! Replays the disks, and says which items each strategy must keep. It shares no merging code with the nodes.

use super::document::{Dot, Item, Items, Version};
use super::message::{Case, Record};
use super::options::Strategy;
use quorate::prelude::*;

pub(super) type Siblings<'a> = Vec<&'a Version>;

/// A version, as it reached its author's disk.
pub(super) struct Write<'a> {
    pub version: &'a Version,
    /// The siblings on that disk just before.
    pub replaced: Siblings<'a>,
    /// Counts the records of all disks.
    pub position: usize,
    /// Whether the operator's disk had an approval by then.
    pub was_approved: bool,
}

#[derive(Default)]
pub(super) struct Replay<'a> {
    pub writes: Vec<Write<'a>>,
    pub by_dot: ChunkMap<(u32, Dot), &'a Version>,
    /// By key: the siblings once all versions have arrived.
    pub last_siblings: ChunkMap<u32, Siblings<'a>>,
    /// By owner and key: each value, and the position of the last record that led to it.
    pub values: ChunkMap<(NodeId, u32), ChunkMap<Items, usize>>,
    pub approvals: ChunkSet<Case>,
}

impl<'a> Replay<'a> {
    pub(super) fn of(records: &'a [(NodeId, Record)], strategy: Strategy) -> Replay<'a> {
        let mut replay = Replay::default();
        let mut copies: ChunkMap<(NodeId, u32), Siblings<'a>> = ChunkMap::new();
        for (position, (node, record)) in records.iter().enumerate() {
            if let Record::Approved(case) = record {
                replay.approvals.insert(*case);
            }
            let Record::Version(version) = record else { continue };
            let siblings = copies.entry((*node, version.key)).or_default();
            if version.dot.author == *node {
                replay.add_write(version, siblings.clone(), position);
            }
            add_sibling(siblings, version);
            replay.values.entry((*node, version.key)).or_default().insert(specified_value(strategy, siblings), position);
        }
        replay
    }

    fn add_write(&mut self, version: &'a Version, replaced: Siblings<'a>, position: usize) {
        let Version { key, dot, origin, .. } = *version;
        let case = origin.map_or(Case::Merge { key, number: dot.number }, |(operation, _)| Case::Policy(operation));
        self.writes.push(Write { version, replaced, position, was_approved: self.approvals.contains(&case) });
        self.by_dot.insert((key, dot), version);
        add_sibling(self.last_siblings.entry(key).or_default(), version);
    }
}

fn add_sibling<'a>(siblings: &mut Siblings<'a>, version: &'a Version) {
    if !siblings.iter().any(|sibling| sibling.vector.covers(&version.vector)) {
        siblings.retain(|sibling| !version.vector.covers(&sibling.vector));
        siblings.push(version);
    }
}

pub(super) fn specified_value(strategy: Strategy, siblings: &[&Version]) -> Items {
    if let [only] = siblings {
        return only.items.clone();
    }
    let mut oldest_first = siblings.to_vec();
    oldest_first.compact_sort_by_key(|version| (version.stamp, version.dot));
    let candidates: ChunkSet<Item> = siblings.iter().flat_map(|version| &version.items).copied().collect();
    candidates.into_iter().filter(|item| must_keep(strategy, &oldest_first, item)).collect()
}

/// At least one of the versions has the item.
fn must_keep(strategy: Strategy, oldest_first: &[&Version], item: &Item) -> bool {
    let is_in_newest = oldest_first[oldest_first.len() - 1].has(item);
    let mut lacking = oldest_first.iter().filter(|version| !version.has(item));
    match strategy {
        Strategy::LastWriter => is_in_newest,
        Strategy::FirstWriter => oldest_first[0].has(item),
        Strategy::Union => true,
        Strategy::Intersection => lacking.next().is_none(),
        Strategy::Custom => {
            let is_just_added = oldest_first.iter().any(|version| version.dot == item.added_by);
            (is_in_newest || is_just_added) && !lacking.any(|version| version.removed.contains(item))
        }
        Strategy::Crdt | Strategy::Escalate | Strategy::Reject => !lacking.any(|version| version.includes(item.added_by)),
    }
}
