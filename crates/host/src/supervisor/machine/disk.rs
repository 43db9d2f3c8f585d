//! The changes in a machine's folder that are not durable yet. The files are real and always up to date, as a page cache is, so
//! the disk records how to undo each change, and a power failure undoes some.
//!
//! The changes of one file reach the disk in order, and so do all changes of names, as in the journal of ext4. Nothing orders
//! these sequences among each other.

mod corruption;
mod journal;
mod unwritten;

use quorate_collections::{ChunkMap, ChunkSet, CompactSort};
use std::collections::VecDeque;
use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use self::unwritten::UnwrittenFile;
use super::layout::Layout;
use super::mapped::MappedFile;
use crate::storage::PowerLoss;
use crate::supervisor::files::FileId;
use crate::supervisor::random::Random;

const SECTOR_SIZE: u64 = 512;
const CHUNK_SIZE: u64 = 64 << 10;
/// Linux looks every 5 s for changes that are 30 s old, and writes them back.
const WRITEBACK_AGE_NS: u64 = 30_000_000_000;
const WRITEBACK_INTERVAL_NS: u64 = 5_000_000_000;
const NAMED_FILES_MAX: usize = 3;

/// A change, with its number among all changes, and the time at which it becomes durable by itself.
struct Pending<T> {
    number: u64,
    written_back_at: u64,
    undo: T,
}

/// What a file held before a change.
struct Before {
    size: u64,
    /// Bytes with their offsets.
    parts: Vec<(u64, Vec<u8>)>,
    /// Empty unless the change was a write.
    written: std::ops::Range<u64>,
    /// The new size, if the change made the file shorter.
    cut_at: Option<u64>,
}

struct DirtyFile {
    file: File,
    path: PathBuf,
    changes: VecDeque<Pending<Before>>,
}

/// What had a name that is about to go.
pub(in crate::supervisor) enum Entry {
    File(File),
    Folder,
    Link(PathBuf),
    /// With its mode. It comes back as a socket at which nothing listens.
    Socket(u32),
}

impl Entry {
    pub(in crate::supervisor) fn at(path: &Path) -> Option<Entry> {
        let metadata = fs::symlink_metadata(path).ok()?;
        match metadata.file_type() {
            kind if kind.is_socket() => Some(Entry::Socket(metadata.mode())),
            kind if kind.is_dir() => Some(Entry::Folder),
            kind if kind.is_file() => File::open(path).ok().map(Entry::File),
            _ => fs::read_link(path).ok().map(Entry::Link),
        }
    }

    fn restore(self, path: &Path) -> io::Result<()> {
        match self {
            Entry::File(mut file) => {
                let mut copy = File::create(path)?;
                io::copy(&mut file, &mut copy)?;
                copy.set_permissions(file.metadata()?.permissions())
            }
            Entry::Folder => fs::create_dir(path),
            Entry::Link(target) => std::os::unix::fs::symlink(target, path),
            Entry::Socket(mode) => {
                let path = CString::new(path.as_os_str().as_bytes())?;
                // SAFETY: the path ends with a zero, and outlives the call.
                if unsafe { libc::mknod(path.as_ptr(), mode, 0) } == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
            }
        }
    }
}

/// A creation has no `from`, and a removal no `to`. `gone` had the last of the two paths before.
pub(in crate::supervisor) struct NameChange {
    pub(in crate::supervisor) from: Option<PathBuf>,
    pub(in crate::supervisor) to: Option<PathBuf>,
    pub(in crate::supervisor) gone: Option<Entry>,
}

impl NameChange {
    fn undo(self) -> io::Result<()> {
        match (&self.from, &self.to) {
            (Some(from), Some(to)) => fs::rename(to, from)?,
            (None, Some(to)) => fs::remove_file(to).or_else(|_| fs::remove_dir_all(to))?,
            (_, None) => {}
        }
        self.gone.zip(self.to.or(self.from)).map_or(Ok(()), |(gone, path)| gone.restore(&path))
    }
}

/// What a forced write makes durable.
#[derive(Clone, Copy)]
pub(in crate::supervisor) enum Scope {
    /// Its content, and the changes of names up to the last of its own.
    File(FileId),
    Names,
    Everything,
    Nothing,
}

impl Scope {
    fn covers(self, file: FileId) -> bool {
        matches!(self, Scope::Everything) || matches!(self, Scope::File(synced) if synced == file)
    }
}

pub(in crate::supervisor) struct Disk {
    pub(in crate::supervisor) layout: Layout,
    pub(super) is_ext4: bool,
    /// When the journal of ext4 commits by itself.
    commit_at: Option<u64>,
    files: ChunkMap<FileId, DirtyFile>,
    unwritten: ChunkMap<FileId, UnwrittenFile>,
    /// The files that a program can write to through `mmap`, in the order of their first mapping.
    mapped: Vec<(FileId, MappedFile)>,
    /// When the next periodic search for changes of `mapped` is due.
    next_search_at: u64,
    /// Each change with the file that got a name by it.
    names: VecDeque<Pending<(Option<FileId>, NameChange)>>,
    /// The number of changes so far.
    pub(in crate::supervisor) change_count: u64,
}

pub(in crate::supervisor) fn file_id(metadata: &fs::Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

impl Disk {
    pub(super) fn new(layout: Layout) -> Disk {
        let (is_ext4, commit_at, files, unwritten, mapped, names) = Default::default();
        Disk { layout, is_ext4, commit_at, files, unwritten, mapped, next_search_at: 0, names, change_count: 0 }
    }

    fn pending<T>(&mut self, undo: T, now: u64) -> Pending<T> {
        self.change_count += 1;
        self.begin_transaction(now);
        Pending {
            number: self.change_count,
            written_back_at: (now + WRITEBACK_AGE_NS).next_multiple_of(WRITEBACK_INTERVAL_NS),
            undo,
        }
    }

    /// Call this before a write to a file. `link` is the file's descriptor in `/proc`.
    pub(in crate::supervisor) fn before_write(
        &mut self,
        link: &Path,
        offset: Option<u64>,
        count: u64,
        now: u64,
    ) -> io::Result<()> {
        self.before_change(link, now, |file, size| {
            let start = offset.unwrap_or(size);
            let written = start..start.saturating_add(count);
            let parts = vec![(start, read(file, start, written.end.min(size))?)];
            Ok((count > 0).then_some(Before { size, parts, written, cut_at: None }))
        })
    }

    /// Call this before a file gets another size. `link` is any path that leads to the file.
    pub(in crate::supervisor) fn before_resize(&mut self, link: &Path, new_size: u64, now: u64) -> io::Result<()> {
        self.before_change(link, now, |file, size| {
            static ZEROS: [u8; CHUNK_SIZE as usize] = [0; CHUNK_SIZE as usize];
            let mut parts = Vec::new();
            for start in (new_size..size).step_by(CHUNK_SIZE as usize) {
                let bytes = read(file, start, size.min(start + CHUNK_SIZE))?;
                parts.extend((!ZEROS.starts_with(&bytes)).then_some((start, bytes)));
            }
            let cut_at = (new_size < size).then_some(new_size);
            Ok((new_size != size).then_some(Before { size, parts, written: 0..0, cut_at }))
        })
    }

    fn before_change(
        &mut self,
        link: &Path,
        now: u64,
        save: impl FnOnce(&File, u64) -> io::Result<Option<Before>>,
    ) -> io::Result<()> {
        let Some(metadata) = fs::metadata(link).ok().filter(fs::Metadata::is_file) else { return Ok(()) };
        let id = file_id(&metadata);
        self.find_mapped_writes(Scope::File(id), now)?;
        let mut dirty = match self.files.remove(&id) {
            Some(dirty) => dirty,
            None => {
                let Some(path) = link.canonicalize().ok().filter(|path| self.layout.note_change(path)) else { return Ok(()) };
                DirtyFile { file: open_for_undo(&path)?, path, changes: VecDeque::new() }
            }
        };
        if let Some(before) = save(&dirty.file, metadata.len())? {
            if let Some(mapped) = self.mapped_file(id) {
                mapped.changed_by_call = before.written.clone();
            }
            dirty.changes.push_back(self.pending(before, now));
        }
        if !dirty.changes.is_empty() {
            self.files.insert(id, dirty);
        }
        Ok(())
    }

    /// Call this before a file is mapped for shared writing. `link` is the file's descriptor in `/proc`.
    pub(in crate::supervisor) fn before_mapping(&mut self, link: &Path, now: u64) -> io::Result<()> {
        let Some(metadata) = fs::metadata(link).ok().filter(fs::Metadata::is_file) else { return Ok(()) };
        let Some(path) = link.canonicalize().ok().filter(|path| self.layout.note_change(path)) else { return Ok(()) };
        if self.mapped_file(file_id(&metadata)).is_none() {
            self.mapped.push((file_id(&metadata), MappedFile::new(open_for_undo(&path)?, path)?));
            self.next_search_at = (now + 1).next_multiple_of(WRITEBACK_INTERVAL_NS);
        }
        Ok(())
    }

    fn mapped_file(&mut self, id: FileId) -> Option<&mut MappedFile> {
        self.mapped.iter_mut().find(|(other, _)| *other == id).map(|(_, mapped)| mapped)
    }

    /// Notes each page that was written through `mmap` as a change. Call this when a forced write of `scope` begins.
    pub(in crate::supervisor) fn find_mapped_writes(&mut self, scope: Scope, now: u64) -> io::Result<()> {
        for index in 0..self.mapped.len() {
            let (id, mapped) = &mut self.mapped[index];
            let (id, changes) = (*id, if scope.covers(*id) { mapped.take_changes()? } else { continue });
            let size = mapped.file.metadata()?.len();
            if !changes.is_empty() && !self.files.contains_key(&id) {
                let (file, path) = (mapped.file.try_clone()?, mapped.path.clone());
                self.files.insert(id, DirtyFile { file, path, changes: VecDeque::new() });
            }
            for (offset, bytes) in changes {
                let written = offset..offset + bytes.len() as u64;
                let pending = self.pending(Before { size, parts: vec![(offset, bytes)], written, cut_at: None }, now);
                self.files.entry(id).and_modify(|dirty| dirty.changes.push_back(pending));
            }
        }
        Ok(())
    }

    /// Call this when all programs have been killed.
    pub(super) fn end_mappings(&mut self, now: u64) -> io::Result<()> {
        self.find_mapped_writes(Scope::Everything, now).map(|()| self.mapped.clear())
    }

    /// Call this after a change of names within the folder.
    pub(in crate::supervisor) fn after_naming(&mut self, change: NameChange, now: u64) {
        let named = change.to.as_ref().and_then(|path| Some((file_id(&fs::symlink_metadata(path).ok()?), path)));
        if let Some((id, path)) = named {
            self.files.entry(id).and_modify(|dirty| dirty.path.clone_from(path));
            self.mapped_file(id).into_iter().for_each(|mapped| mapped.path.clone_from(path));
            self.unwritten.entry(id).and_modify(|unwritten| unwritten.path.clone_from(path));
            self.save_replacement(&change, id);
        }
        let pending = self.pending((named.map(|(id, _)| id), change), now);
        self.names.push_back(pending);
    }

    /// Completes a forced write that began after `count` changes.
    pub(super) fn sync(&mut self, scope: Scope, count: u64) {
        if self.needs_commit(scope, count) {
            self.commit(count);
        }
        let last_name = match scope {
            Scope::File(id) => {
                let own = self.names.iter().rfind(|change| change.number <= count && change.undo.0 == Some(id));
                own.map_or(0, |change| change.number)
            }
            Scope::Names | Scope::Everything => count,
            Scope::Nothing => 0,
        };
        self.names.retain(|change| change.number > last_name);
        self.sync_content(scope, count);
    }

    fn sync_content(&mut self, scope: Scope, count: u64) {
        self.files.retain(|id, dirty| {
            if scope.covers(*id) {
                if let Some(unwritten) = self.unwritten.get_mut(id) {
                    let durable = dirty.changes.iter().take_while(|change| change.number <= count);
                    durable.for_each(|change| unwritten.note_durable(&change.undo));
                }
                dirty.changes.retain(|change| change.number > count);
            }
            !dirty.changes.is_empty()
        });
    }

    /// When [`Disk::write_back`] has work.
    pub(super) fn deadline(&self) -> Option<u64> {
        let files = self.files.values().filter_map(|dirty| Some(dirty.changes.front()?.written_back_at));
        let search = self.mapped.first().map(|_| self.next_search_at);
        files.chain(self.names.front().map(|change| change.written_back_at)).chain(search).chain(self.commit_at).min()
    }

    pub(super) fn write_back(&mut self, now: u64) -> io::Result<()> {
        if self.next_search_at <= now {
            self.find_mapped_writes(Scope::Everything, now)?;
            self.mapped.retain(|(_, mapped)| mapped.file.metadata().is_ok_and(|metadata| metadata.nlink() > 0));
            self.next_search_at = (now + 1).next_multiple_of(WRITEBACK_INTERVAL_NS);
        }
        if self.commit_at.is_some_and(|at| at <= now) {
            self.commit(self.change_count);
        }
        if self.deadline().is_some_and(|deadline| deadline <= now) {
            let files =
                self.files.values().flat_map(|dirty| &dirty.changes).map(|change| (change.written_back_at, change.number));
            let all = files.chain(self.names.iter().map(|change| (change.written_back_at, change.number)));
            let count = all.filter(|(at, _)| *at <= now).map(|(_, number)| number).max();
            self.sync(Scope::Everything, count.unwrap_or(0));
        }
        Ok(())
    }

    /// Undoes a random part of the pending changes. Returns `None` if it undid none.
    pub(super) fn lose_changes(&mut self, random: &mut Random) -> io::Result<Option<PowerLoss>> {
        self.find_mapped_writes(Scope::Everything, self.next_search_at)?;
        // Real inodes must not decide the order of the draws.
        let mut files: Vec<(FileId, DirtyFile)> = std::mem::take(&mut self.files).into_iter().collect();
        files.compact_sort_by_key(|(_, dirty)| dirty.changes.front().map(|change| change.number));
        let (mut lost_count, mut paths, mut torn) = (0, ChunkSet::new(), ChunkSet::new());
        for (id, DirtyFile { file, path, mut changes }) in files {
            let file = reopen_for_writing(&file)?;
            let lost = changes.split_off(surviving(changes.len(), random));
            for (index, Pending { undo: before, .. }) in lost.iter().enumerate().rev() {
                let torn_at = (index == 0 && !before.written.is_empty()).then(|| random.within(before.written.clone()));
                let kept_until = torn_at.map(|at| at - at % SECTOR_SIZE).filter(|&at| at > before.written.start).unwrap_or(0);
                torn.extend((kept_until > 0).then(|| path.clone()));
                file.set_len(before.size.max(kept_until))?;
                for (offset, bytes) in &before.parts {
                    let kept = kept_until.saturating_sub(*offset).min(bytes.len() as u64);
                    file.write_all_at(&bytes[kept as usize..], offset + kept)?;
                }
            }
            lost_count += lost.len();
            paths.extend((!lost.is_empty()).then_some(path));
            if let Some(unwritten) = self.unwritten.get_mut(&id) {
                changes.iter().for_each(|change| unwritten.note_durable(&change.undo));
            }
        }
        for unwritten in std::mem::take(&mut self.unwritten).into_values() {
            let page_count = unwritten.revert()?;
            lost_count += page_count;
            paths.extend((page_count > 0).then_some(unwritten.path));
        }
        let mut removed = ChunkSet::new();
        for Pending { undo: (_, change), .. } in self.names.split_off(surviving(self.names.len(), random)).into_iter().rev() {
            lost_count += 1;
            paths.extend(change.to.clone().or(change.from.clone()));
            match &change.to {
                None => removed.extend(change.from.clone()),
                Some(created) => drop(removed.remove(created)),
            }
            change.undo()?;
        }
        self.layout.erase_memory()?;
        let list = |paths: &ChunkSet<PathBuf>| {
            let names = paths.iter().take(NAMED_FILES_MAX).map(|path| self.layout.shown(path).display().to_string());
            names.collect::<Vec<_>>().join(", ") + if paths.len() > NAMED_FILES_MAX { " and others" } else { "" }
        };
        let plural = if lost_count == 1 { "" } else { "s" };
        let removal = if removed.is_empty() { String::new() } else { format!("; this undoes the removal of {}", list(&removed)) };
        let tear =
            if torn.is_empty() { String::new() } else { format!("; a write to {} is torn, so its start remains", list(&torn)) };
        let words = format!("has lost {lost_count} unsynced change{plural} of {}{tear}{removal}", list(&paths));
        Ok((lost_count > 0).then_some(PowerLoss { change_count: lost_count as u64, torn_count: torn.len() as u64, words }))
    }
}

/// How many of a sequence of changes survive: none in half of the cases, and otherwise any number.
fn surviving(count: usize, random: &mut Random) -> usize {
    if random.one_in(2) { 0 } else { random.within(0..count as u64 + 1) as usize }
}

/// Only for reading, because no program can execute a file that is open for writing.
fn open_for_undo(path: &Path) -> io::Result<File> {
    force_open(path, false)
}

/// The file may have lost its name.
fn reopen_for_writing(file: &File) -> io::Result<File> {
    force_open(Path::new(&format!("/proc/self/fd/{}", file.as_raw_fd())), true)
}

/// A program can write to a file that it has created without the permission to open it again.
fn force_open(path: &Path, writes: bool) -> io::Result<File> {
    let open = || File::options().read(true).write(writes).open(path);
    open().or_else(|_| {
        let metadata = path.metadata()?;
        fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
        let file = open();
        fs::set_permissions(path, metadata.permissions()).and(file)
    })
}

fn read(file: &File, start: u64, end: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; end.saturating_sub(start) as usize];
    file.read_exact_at(&mut bytes, start).map(|()| bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_torn_only_between_sectors() {
        let outcome = |seed: u64| {
            let folder = tempfile::tempdir().unwrap();
            let (path, mut disk) = (folder.path().join("file"), Disk::new(Layout::new(folder.path(), None).unwrap()));
            fs::write(&path, [1; 1000]).unwrap();
            disk.before_write(&path, Some(100), 1200, 0).unwrap();
            File::options().write(true).open(&path).unwrap().write_all_at(&[2; 1200], 100).unwrap();
            disk.lose_changes(&mut Random::new(seed)).unwrap();
            fs::read(&path).unwrap()
        };
        let written_until = |end: usize| (0..end.max(1000)).map(|at| 1 + u8::from((100..end).contains(&at))).collect::<Vec<_>>();
        assert_eq!((0..100).map(outcome).collect::<ChunkSet<_>>(), [0, 512, 1024, 1300].map(written_until).into());
    }

    /// The test's own writes stand for those through a mapping: the disk is not told of them.
    #[test]
    fn mapped_writes_are_lost_in_order_with_other_changes() {
        let outcome = |seed: u64| {
            let folder = tempfile::tempdir().unwrap();
            let (path, mut disk) = (folder.path().join("file"), Disk::new(Layout::new(folder.path(), None).unwrap()));
            let file = File::create(&path).unwrap();
            file.set_len(1 << 36).unwrap();
            let offsets = [0, 1, 2, 1 << 35];
            disk.before_mapping(&path, 0).unwrap();
            file.write_all_at(b"a", offsets[0]).unwrap();
            disk.find_mapped_writes(Scope::Everything, 0).unwrap();
            disk.sync(Scope::Everything, disk.change_count);
            file.write_all_at(b"b", offsets[1]).unwrap();
            disk.before_write(&path, Some(offsets[2]), 1, 0).unwrap();
            file.write_all_at(b"c", offsets[2]).unwrap();
            file.write_all_at(b"d", offsets[3]).unwrap();
            disk.lose_changes(&mut Random::new(seed)).unwrap();
            let file = File::open(&path).unwrap();
            String::from_utf8(offsets.map(|at| read(&file, at, at + 1).unwrap()).concat()).unwrap().replace('\0', "-")
        };
        assert_eq!((0..100).map(outcome).collect::<ChunkSet<_>>(), ["a---", "ab--", "abc-", "abcd"].map(String::from).into());
    }
}
