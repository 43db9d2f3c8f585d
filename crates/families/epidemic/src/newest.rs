//! Last-writer-wins registers, in which the newest entry of a key wins. Rumor mongering and `state-sync` share the entry type,
//! and a monitor that checks that nodes neither roll back nor forget entries.

use quorate::prelude::*;
use quorate::sorted_map::SortedMap;

/// A value that a client wrote under a key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Entry {
    pub key: u32,
    #[wire(value)]
    pub value: u64,
    /// The Lamport time (Lamport 1978): the highest Lamport time that the writing node had seen for any key, plus 1.
    pub lamport_time: u64,
    /// The writing node and its sequence number. Breaks ties between equal Lamport times.
    pub write_id: UpdateId,
}

/// `(Lamport time, write id)`. Timestamps are unique. For each key, the entry with the greatest timestamp wins.
pub type Timestamp = (u64, UpdateId);

pub type EntriesByKey = SortedMap<u32, Entry>;

impl Entry {
    pub fn timestamp(&self) -> Timestamp {
        (self.lamport_time, self.write_id)
    }
}

/// Applies a durable entry, and reports it to the engine, which tracks convergence. `operation` is the client's write, or `None`
/// if the entry came from another node.
pub fn apply_entry<A: Actor>(ctx: &mut Context<'_, A>, entries: &mut EntriesByKey, entry: Entry, operation: Option<OpId>) {
    let old = entries.get(entry.key).copied();
    entries.insert(entry.key, entry);
    match operation {
        Some(operation) => ctx.report_accepted(operation, entry.write_id),
        None => ctx.report_applied(entry.write_id),
    }
    if let Some(old) = old {
        ctx.report_superseded(old.write_id, entry.write_id);
    }
}

/// The property that a node never replaces an entry with an older entry.
pub const NEWEST_WINS: &str = "newest-wins";
/// The durability property: a node keeps an entry until a newer entry replaces it, even across restarts.
pub const NO_FORGETTING: &str = "no-forgetting";

/// A monitor that tracks each node's newest entry for each key.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct NewestEntryMonitor {
    newest: ChunkMap<(NodeId, u32), Entry>,
}

impl NewestEntryMonitor {
    /// Records a node's new entry. Reports a violation unless the entry is newer than the node's previous entry for the key.
    pub fn record(&mut self, node: NodeId, entry: &Entry) -> Result<(), PropertyViolation> {
        match self.newest.insert((node, entry.key), *entry) {
            Some(old) if entry.timestamp() <= old.timestamp() => Err(PropertyViolation {
                property: NEWEST_WINS,
                evidence: format!(
                    "{node} replaced {} ({}, stamp {}) under key {} with {} ({}, stamp {}), which is not newer",
                    old.value, old.write_id, old.lamport_time, entry.key, entry.value, entry.write_id, entry.lamport_time
                ),
            }),
            _ => Ok(()),
        }
    }

    /// Records a node's recovered `entries` (sorted by key). A missing entry is a violation unless the disk was replaced.
    pub fn record_restart(&mut self, node: NodeId, entries: &[Entry], disk_is_new: bool) -> Result<(), PropertyViolation> {
        let find_recovered = |key: u32| entries.binary_search_by_key(&key, |entry| entry.key).ok().map(|index| entries[index]);
        let forgotten = self.describe_forgotten(node, find_recovered).filter(|_| !disk_is_new);
        self.newest.retain(|(other, _), _| *other != node);
        self.newest.extend(entries.iter().map(|entry| ((node, entry.key), *entry)));
        forgotten.map_or(Ok(()), |evidence| Err(PropertyViolation { property: NO_FORGETTING, evidence }))
    }

    /// Describes the first entry that the node has lost or rolled back, if any. `current` returns the node's entry for a key.
    pub fn describe_forgotten(&self, node: NodeId, current: impl Fn(u32) -> Option<Entry>) -> Option<String> {
        let mut entries = self.newest.range((node, 0)..=(node, u32::MAX)).map(|(_, entry)| entry);
        let Entry { key, value, write_id, .. } =
            entries.find(|earlier| current(earlier.key).is_none_or(|current| current.timestamp() < earlier.timestamp()))?;
        Some(format!("{node} had {value} under key {key} ({write_id}), but has forgotten it"))
    }
}
