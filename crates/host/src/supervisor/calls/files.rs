//! Opening files, and their metadata. Contents are real, but the times and inodes of the node's own files are not.

use std::collections::BTreeMap;
use std::time::SystemTime;

use libc::*;

use super::machine::{self, View};
use super::{Answer, SUCCESS, fifo};
use crate::supervisor::clock::{EPOCH, SECOND};
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;
use crate::supervisor::tracee::Tracee;
use crate::supervisor::{Errno, rdrand};

/// The kernel stamps files with a coarse clock.
const FILE_CLOCK_LAG_NS: i64 = 20_000_000;

pub(in crate::supervisor) struct Files {
    /// A file that has changed since this real time, in ns since 1970, counts as the node's own.
    fresh_since: i64,
    /// The virtual wall time of the last write, by real inode.
    written: BTreeMap<u64, i64>,
    /// Virtual inodes, by real device and inode.
    inodes: BTreeMap<(u64, u64), u64>,
    /// Whether the node has made a named pipe. Until then, `open` is not checked for one.
    has_fifos: bool,
}

impl Files {
    pub(in crate::supervisor) fn new() -> Files {
        static FIRST_START: std::sync::OnceLock<SystemTime> = std::sync::OnceLock::new();
        let since = FIRST_START.get_or_init(SystemTime::now).duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        Files {
            fresh_since: since.as_nanos() as i64 - FILE_CLOCK_LAG_NS,
            written: BTreeMap::new(),
            inodes: BTreeMap::new(),
            has_fifos: false,
        }
    }

    pub(super) fn note_write(&mut self, inode: u64, wall: i64) {
        self.written.insert(inode, wall);
    }

    pub(in crate::supervisor) fn virtual_inode(&mut self, device: u64, inode: u64) -> u64 {
        let next = self.inodes.len() as u64 + 2;
        *self.inodes.entry((device, inode)).or_insert(next)
    }

    fn disguise(&mut self, status: &mut stat) {
        let is_old_file =
            status.st_mode & S_IFMT == S_IFREG && status.st_ctime * SECOND + status.st_ctime_nsec < self.fresh_since;
        if !is_old_file {
            let time = self.written.get(&status.st_ino).copied().filter(|_| status.st_size > 0).unwrap_or(EPOCH);
            (status.st_mtime, status.st_mtime_nsec) = (time / SECOND, time % SECOND);
            status.st_blocks = (status.st_size + 511) / 512;
        }
        if status.st_mode & S_IFMT == S_IFDIR {
            (status.st_nlink, status.st_size, status.st_blocks) = (1, 4096, 8);
        }
        status.st_ino = self.virtual_inode(status.st_dev, status.st_ino);
        (status.st_atime, status.st_atime_nsec) = (status.st_mtime, status.st_mtime_nsec);
        (status.st_ctime, status.st_ctime_nsec) = (status.st_mtime, status.st_mtime_nsec);
    }
}

/// Java and .NET make files for their tools in a folder that all nodes and runs share. They do well without.
fn visible_path(tracee: Tracee, address: u64) -> Result<String, Errno> {
    let path = tracee.read_path(address)?;
    if ["/tmp/hsperfdata_", "/tmp/clr-debug-pipe-"].iter().any(|prefix| path.starts_with(prefix)) {
        Err(Errno(EACCES))
    } else {
        Ok(path)
    }
}

/// Makes a folder or a named pipe.
pub(super) fn make(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, ..]) = node.call(thread);
    let call = node.threads[thread].number();
    visible_path(tracee, if call == SYS_mknodat { second } else { first })?;
    node.files.has_fifos |= call != SYS_mkdir;
    Ok(Outcome::Execute)
}

pub(super) fn open(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, third, ..]) = node.call(thread);
    let (folder, address, flags) = match node.threads[thread].number() {
        SYS_openat => (first, second, third as c_int),
        SYS_open => (AT_FDCWD as u64, first, second as c_int),
        _ => (AT_FDCWD as u64, first, O_WRONLY),
    };
    let path = visible_path(tracee, address)?;
    node.threads[thread].loads_library |= rdrand::is_library(&path);
    match if path.starts_with('/') { machine::view(node, thread, &path) } else { View::Real } {
        View::Real if node.files.has_fifos => fifo::open(node, thread, [folder, address], flags),
        View::Real => Ok(Outcome::Execute),
        View::Hidden => Err(Errno(ENOENT)),
        View::Text(text) => {
            let flags = if flags & O_CLOEXEC == 0 { 0 } else { MFD_CLOEXEC };
            let number = node.inject(thread, SYS_memfd_create, &[address, flags.into()])?;
            std::fs::write(format!("/proc/{}/fd/{number}", tracee.0), text).map_err(|_| Errno(EIO))?;
            Ok(Outcome::Return(number))
        }
    }
}

pub(super) fn status(node: &mut Node, thread: usize) -> Answer {
    let (tracee, arguments) = node.call(thread);
    let call = node.threads[thread].number();
    let [path, address] = if call == SYS_newfstatat { [arguments[1], arguments[2]] } else { [arguments[0], arguments[1]] };
    if call != SYS_fstat && path != 0 {
        visible_path(tracee, path)?;
    }
    node.inject(thread, call, &arguments[..4])?;
    let mut status = tracee.read(address)?;
    node.files.disguise(&mut status);
    tracee.write(address, status).and(SUCCESS)
}

/// Every file system has 64 GiB, half of them free.
pub(super) fn file_system(node: &mut Node, thread: usize) -> Answer {
    const BLOCKS: u64 = 16 << 20;
    let (tracee, [file, address, ..]) = node.call(thread);
    node.inject(thread, node.threads[thread].number(), &[file, address])?;
    tracee
        .write(address + std::mem::offset_of!(statfs, f_blocks) as u64, [BLOCKS, BLOCKS / 2, BLOCKS / 2, BLOCKS, BLOCKS / 2])
        .and(SUCCESS)
}
