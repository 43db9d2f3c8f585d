//! The metadata of files as a program sees it. Contents are real, but inodes and the times of the node's own files are not.

use quorate_collections::ChunkMap;
use std::sync::OnceLock;
use std::time::SystemTime;

use libc::{S_IFDIR, S_IFMT, S_IFREG, stat};

use super::clock::{EPOCH, SECOND};

/// The kernel stamps files with a coarse clock.
const FILE_CLOCK_LAG_NS: i64 = 20_000_000;

/// A real device and inode.
pub(super) type FileId = (u64, u64);

struct Known {
    inode: u64,
    /// The virtual wall time of the last write.
    written: i64,
}

pub(super) struct Files {
    /// A file that has changed since this real time, in ns since 1970, may be a node's. Older files keep their times, because
    /// runtimes check their caches against them.
    fresh_since: i64,
    known: ChunkMap<FileId, Known>,
    last_inode: u64,
    /// Whether the node has made a named pipe. Until then, `open` is not checked for one.
    pub(super) has_fifos: bool,
}

impl Files {
    pub(super) fn new() -> Files {
        static FIRST_START: OnceLock<SystemTime> = OnceLock::new();
        let since = FIRST_START.get_or_init(SystemTime::now).duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        Files {
            fresh_since: since.as_nanos() as i64 - FILE_CLOCK_LAG_NS,
            known: ChunkMap::new(),
            last_inode: 1000,
            has_fifos: false,
        }
    }

    fn entry(&mut self, file: FileId) -> &mut Known {
        self.known.entry(file).or_insert_with(|| {
            self.last_inode += 1;
            Known { inode: self.last_inode, written: EPOCH }
        })
    }

    pub(super) fn virtual_inode(&mut self, file: FileId) -> u64 {
        self.entry(file).inode
    }

    /// Whether a new file gets the inode of a deleted one depends on the rest of the machine.
    pub(super) fn note_creation(&mut self, file: FileId, wall: i64) {
        self.known.remove(&file);
        self.note_write(file, wall);
    }

    pub(super) fn note_write(&mut self, file: FileId, wall: i64) {
        self.entry(file).written = wall;
    }

    pub(super) fn disguise(&mut self, status: &mut stat) {
        let Known { inode, written } = *self.entry((status.st_dev, status.st_ino));
        let changed = status.st_ctime.saturating_mul(SECOND).saturating_add(status.st_ctime_nsec);
        if status.st_mode & S_IFMT != S_IFREG || changed >= self.fresh_since {
            (status.st_mtime, status.st_mtime_nsec) = (written / SECOND, written % SECOND);
            status.st_blocks = status.st_size.saturating_add(511) / 512;
        }
        if status.st_mode & S_IFMT == S_IFDIR {
            (status.st_nlink, status.st_size, status.st_blocks) = (1, 4096, 8);
        }
        status.st_ino = inode;
        (status.st_atime, status.st_atime_nsec) = (status.st_mtime, status.st_mtime_nsec);
        (status.st_ctime, status.st_ctime_nsec) = (status.st_mtime, status.st_mtime_nsec);
    }
}
