//! A chunk: the servers that hold it, and one copy of its data.

use super::options::Options;
use quorate::prelude::*;
use std::fmt;

/// A server with a particular disk. After the loss of its disk, a server is another member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
pub(super) struct Member {
    pub(super) node: NodeId,
    pub(super) disk: u32,
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.fmt(f)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Config {
    pub(super) chunk: u32,
    /// Counts the controller's decisions over all chunks.
    pub(super) epoch: u32,
    /// Never empty. The first is the primary.
    pub(super) members: Vec<Member>,
    /// This many members, from the first, are known to have every acknowledged write. 0 during a restore.
    pub(super) complete: u32,
}

impl Config {
    pub(super) fn primary(&self) -> Member {
        self.members[0]
    }

    pub(super) fn complete_members(&self) -> &[Member] {
        &self.members[..self.complete as usize]
    }
}

/// The latest known configuration of each chunk. Only those after the first are stored.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Configs(ChunkMap<u32, Config>);

impl Configs {
    pub(super) fn get(&self, options: &Options, chunk: u32) -> Config {
        self.0.get(&chunk).cloned().unwrap_or_else(|| options.layout.first_config(chunk))
    }

    pub(super) fn primary(&self, options: &Options, chunk: u32) -> Member {
        self.0.get(&chunk).map_or_else(|| Member { node: options.layout.candidate(chunk, 0), disk: 0 }, Config::primary)
    }

    /// Returns false, and changes nothing, if a later epoch is known.
    pub(super) fn update(&mut self, config: &Config) -> bool {
        let is_current = self.0.get(&config.chunk).is_none_or(|known| known.epoch <= config.epoch);
        if is_current {
            self.0.insert(config.chunk, config.clone());
        }
        is_current
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Write {
    pub(super) key: u32,
    #[wire(value)]
    pub(super) value: u64,
    pub(super) operation: OpId,
}

/// Consecutive writes of a chunk's log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Segment {
    pub(super) start: u32,
    pub(super) writes: Vec<Write>,
}

impl Segment {
    pub(super) fn end(&self) -> u32 {
        self.start + self.writes.len() as u32
    }

    /// The writes that a log of this length lacks, or `None` if they would leave a gap.
    pub(super) fn beyond(&self, length: u32) -> Option<&[Write]> {
        Some(self.writes.get(length.checked_sub(self.start)? as usize..).unwrap_or_default())
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Replica {
    pub(super) epoch: u32,
    pub(super) log: Vec<Write>,
    pub(super) values: ChunkMap<u32, u64>,
    pub(super) operations: ChunkSet<OpId>,
}

impl Replica {
    pub(super) fn length(&self) -> u32 {
        self.log.len() as u32
    }

    pub(super) fn extend(&mut self, writes: &[Write]) {
        for write in writes {
            self.log.push(*write);
            self.values.insert(write.key, write.value);
            self.operations.insert(write.operation);
        }
    }

    pub(super) fn segment(&self, start: u32, end: u32) -> Segment {
        Segment { start, writes: self.log[start as usize..end as usize].to_vec() }
    }
}
