//! The times of files, by the node's wall clock. The kernel's own times are real, so they would not repeat.

use quorate_collections::ChunkMap;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::SystemTime;

use libc::{S_IFMT, S_IFREG, stat};
use walkdir::{DirEntry, WalkDir};

use super::abi::Unit::Nanos;
use super::aliases::Area;
use super::clock::{EPOCH, SECOND};
use super::files::FileId;
use super::machine::disk::file_id;
use crate::FileTimes;

/// The kernel stamps files with a coarse clock.
const FILE_CLOCK_LAG_NS: i64 = 20_000_000;
/// The unit of `st_blocks` in inode(7).
pub(super) const BLOCK_SIZE: i64 = 512;

/// The last access, the last modification and the last change of the inode, in ns since 1970.
type Stamps = [i64; 3];

/// The programs of a machine share one table.
pub(super) struct TimeTable {
    /// A file that has changed since this real time, in ns since 1970, may be a node's. Older files keep their times, because
    /// runtimes check their caches against them.
    fresh_since: i64,
    /// The files that the node has changed.
    stamps: ChunkMap<FileId, Stamps>,
}

impl TimeTable {
    pub(super) fn new() -> TimeTable {
        static FIRST_START: OnceLock<SystemTime> = OnceLock::new();
        let since = FIRST_START.get_or_init(SystemTime::now).duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        TimeTable { fresh_since: since.as_nanos() as i64 - FILE_CLOCK_LAG_NS, stamps: ChunkMap::new() }
    }

    pub(super) fn note_creation(&mut self, file: FileId, now: i64) {
        self.stamps.insert(file, [now; 3]);
    }

    pub(super) fn note_write(&mut self, file: FileId, now: i64) {
        self.stamps.entry(file).or_insert([EPOCH; 3])[1..].fill(now);
    }

    /// mount(8), on the default `relatime`: "Access time is only updated if the previous access time was earlier than or equal to
    /// the current modify or change time."
    pub(super) fn note_read(&mut self, file: FileId, now: i64) {
        if let Some([accessed, modified, changed]) = self.stamps.get_mut(&file)
            && *accessed <= *modified.max(changed)
        {
            *accessed = now;
        }
    }

    /// Notes a change of the inode. `before` is its real state before that, and `given` has new times of access and modification.
    pub(super) fn note_change(&mut self, before: &Metadata, given: [Option<i64>; 2], now: i64) {
        let is_old = before.is_file() && Nanos.to_ns(before.ctime(), before.ctime_nsec()) < self.fresh_since;
        let initial = if is_old { Nanos.to_ns(before.mtime(), before.mtime_nsec()) } else { EPOCH };
        let stamps = self.stamps.entry(file_id(before)).or_insert([initial; 3]);
        *stamps = [given[0].unwrap_or(stamps[0]), given[1].unwrap_or(stamps[1]), now];
    }

    pub(super) fn disguise(&self, status: &mut stat, area: Area) {
        let is_old = status.st_mode & S_IFMT == S_IFREG && Nanos.to_ns(status.st_ctime, status.st_ctime_nsec) < self.fresh_since;
        // Each checkout gives the scenario's files other times.
        let stamps = match is_old && area != Area::Scenario {
            true => [Nanos.to_ns(status.st_mtime, status.st_mtime_nsec); 3],
            false => {
                status.st_blocks = status.st_size.saturating_add(BLOCK_SIZE - 1) / BLOCK_SIZE;
                self.stamps.get(&(status.st_dev, status.st_ino)).copied().unwrap_or([EPOCH; 3])
            }
        };
        [
            (status.st_atime, status.st_atime_nsec),
            (status.st_mtime, status.st_mtime_nsec),
            (status.st_ctime, status.st_ctime_nsec),
        ] = stamps.map(|time| (time.div_euclid(SECOND), time.rem_euclid(SECOND)));
    }

    /// The result names files by path, because undoing changes after a crash gives some of them other inodes.
    pub(super) fn save(&self, folder: &Path) -> FileTimes {
        let paths = WalkDir::new(folder).into_iter().flatten().map(DirEntry::into_path);
        let with_stamps = |path: PathBuf| self.stamps.get(&file_id(&path.symlink_metadata().ok()?)).map(|stamps| (path, *stamps));
        FileTimes(paths.filter_map(with_stamps).collect())
    }

    pub(super) fn restore(&mut self, FileTimes(saved): FileTimes) {
        self.stamps
            .extend(saved.into_iter().filter_map(|(path, stamps)| Some((file_id(&path.symlink_metadata().ok()?), stamps))));
    }
}
