//! Groups the versions of each key into *chains*. Within a chain, each version is known to directly follow the previous one; the
//! solver decides the order between chains. Version numbers are unique across all keys. An *update* is a transaction's read of a
//! version followed by its write of the same key.

use super::Level;
use super::groups::Groups;
use super::read::{NONE, Read, TracedHistory};
use std::cmp::Ordering;

/// A sequence of consecutive versions of a key, from `head` to `tail`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Chain {
    pub(super) key: u32,
    pub(super) head: u32,
    pub(super) tail: u32,
}

/// Two committed transactions that read the same version and both wrote the key.
#[derive(Clone, Copy)]
pub(super) struct LostUpdate {
    pub(super) key: u32,
    /// The index of the version that both read; 0 is the initial version.
    pub(super) version: u32,
    pub(super) first: u32,
    pub(super) second: u32,
}

/// Marks a version that several transactions updated.
const SEVERAL_UPDATERS: u32 = NONE - 1;

pub(super) struct Versions {
    /// The number of each key's initial version. A final entry holds the total number of versions.
    offsets: Vec<u32>,
    /// The writer of each version; [`NONE`] for initial versions.
    pub(super) writer: Vec<u32>,
    /// The next version in the chain; [`NONE`] at its tail.
    pub(super) next: Vec<u32>,
    /// The transactions that read each version. May contain duplicates.
    readers: Groups,
    /// The tail of each key's first chain, which starts with the initial version.
    pub(super) initial_tails: Vec<u32>,
    /// All other chains, sorted by key. They follow their key's first chain in an unknown order.
    pub(super) unordered_chains: Vec<Chain>,
    /// Each version's position in the known order of its key, starting with 0 for the initial version. A version whose position
    /// does not follow from reads has [`NONE`], which sorts last.
    known_ranks: Vec<u32>,
    /// Collected only at levels that forbid lost updates.
    pub(super) lost_updates: Vec<LostUpdate>,
}

impl Versions {
    pub(super) fn new(trace: &TracedHistory<'_>, level: Level) -> Versions {
        let (mut offsets, mut writer, mut known_ranks) = (Vec::with_capacity(trace.keys.len() + 1), Vec::new(), Vec::new());
        for key in &trace.keys {
            offsets.push(writer.len() as u32);
            writer.push(NONE);
            writer.extend(key.observed.iter().chain(&key.unobserved));
            known_ranks.extend(0..=key.observed.len() as u32);
            known_ranks.resize(writer.len(), NONE);
        }
        offsets.push(writer.len() as u32);
        let reads = trace.reads.iter().map(|read| (offsets[read.key as usize] + read.version, read.reader));
        let mut versions = Versions {
            readers: Groups::new(writer.len(), reads),
            next: vec![NONE; writer.len()],
            offsets,
            writer,
            initial_tails: Vec::new(),
            unordered_chains: Vec::new(),
            lost_updates: Vec::new(),
            known_ranks,
        };
        let mut has_predecessor = versions.link_observed(trace);
        if level.forbids_lost_updates() {
            versions.link_updates(trace, &mut has_predecessor);
        }
        versions.collect_chains(trace, &has_predecessor);
        versions
    }

    pub(super) fn readers(&self, version: u32) -> &[u32] {
        self.readers.group(version)
    }

    /// Converts a read's per-key version index into the global version number.
    pub(super) fn version_of(&self, read: &Read) -> u32 {
        self.offsets[read.key as usize] + read.version
    }

    /// Compares two versions of a key. Returns `None` if their order is unknown. For registers, only the initial version is known
    /// to be first; for lists, versions that were never read come last.
    pub(super) fn compare(&self, version: u32, other: u32) -> Option<Ordering> {
        let rank = |version: u32| self.known_ranks[version as usize];
        match (version == other, rank(version), rank(other)) {
            (true, ..) => Some(Ordering::Equal),
            (false, NONE, NONE) => None,
            (false, rank, other) => Some(rank.cmp(&other)),
        }
    }

    pub(super) fn key_of(&self, version: u32) -> u32 {
        self.offsets.partition_point(|offset| *offset <= version) as u32 - 1
    }

    /// The versions that each transaction wrote.
    pub(super) fn by_writer(&self, transaction_count: usize) -> Groups {
        let written = self.writer.iter().copied().zip(0..).filter(|(writer, _)| *writer != NONE);
        Groups::new(transaction_count, written)
    }

    /// Yields the unordered chains of each key that has more than one.
    pub(super) fn chains_to_order(&self) -> impl Iterator<Item = &[Chain]> {
        self.unordered_chains.chunk_by(|chain, next| chain.key == next.key).filter(|chains| chains.len() > 1)
    }

    pub(super) fn versions_of(&self, key: u32) -> std::ops::Range<u32> {
        self.offsets[key as usize]..self.offsets[key as usize + 1]
    }

    pub(super) fn unordered_chains_of(&self, key: u32) -> &[Chain] {
        let start = self.unordered_chains.partition_point(|chain| chain.key < key);
        let count = self.unordered_chains[start..].partition_point(|chain| chain.key == key);
        &self.unordered_chains[start..start + count]
    }

    /// Links versions whose order follows from reads. Returns whether each version has a predecessor in its chain.
    fn link_observed(&mut self, trace: &TracedHistory<'_>) -> Vec<bool> {
        let mut has_predecessor = vec![false; self.writer.len()];
        for (key, index) in trace.keys.iter().zip(0..) {
            let initial = self.offsets[index];
            for version in initial..initial + key.observed.len() as u32 {
                self.next[version as usize] = version + 1;
                has_predecessor[version as usize + 1] = true;
            }
        }
        has_predecessor
    }

    /// Links each version to the version written by the transaction that read and overwrote it. If several transactions did so,
    /// records a lost update.
    fn link_updates(&mut self, trace: &TracedHistory<'_>, has_predecessor: &mut [bool]) {
        // The transaction that read and replaced each version.
        let mut updater = vec![NONE; self.writer.len()];
        for read in trace.reads.iter().filter(|read| read.is_update) {
            let version = self.offsets[read.key as usize] + read.version;
            match updater[version as usize] {
                NONE => updater[version as usize] = read.reader,
                first if first == read.reader || first == SEVERAL_UPDATERS => {}
                first => {
                    updater[version as usize] = SEVERAL_UPDATERS;
                    self.lost_updates.push(LostUpdate { key: read.key, version: read.version, first, second: read.reader });
                }
            }
        }
        for read in trace.reads.iter().filter(|read| read.is_update) {
            let (key, initial) = (&trace.keys[read.key as usize], self.offsets[read.key as usize]);
            let version = (initial + read.version) as usize;
            let Ok(index) = key.unobserved.binary_search(&read.reader) else { continue };
            let own_version = initial + 1 + (key.observed.len() + index) as u32;
            // A transaction that read two versions and wrote a third causes a cycle, which is found later.
            if updater[version] != SEVERAL_UPDATERS && self.next[version] == NONE && !has_predecessor[own_version as usize] {
                self.next[version] = own_version;
                has_predecessor[own_version as usize] = true;
            }
        }
    }

    fn collect_chains(&mut self, trace: &TracedHistory<'_>, has_predecessor: &[bool]) {
        for key in 0..trace.keys.len() {
            let initial = self.offsets[key];
            let tail = self.find_tail(initial);
            self.initial_tails.push(tail);
            for head in initial + 1..self.offsets[key + 1] {
                if !has_predecessor[head as usize] {
                    self.unordered_chains.push(Chain { key: key as u32, head, tail: self.find_tail(head) });
                }
            }
            // Versions that belong to no chain form a ring of updates. The solver finds that ring later, as a cycle of wr edges.
        }
    }

    fn find_tail(&self, head: u32) -> u32 {
        let mut version = head;
        while self.next[version as usize] != NONE {
            version = self.next[version as usize];
        }
        version
    }
}
