//! The file to which programs write records. It looks like a regular file, but stays empty: the supervisor takes the bytes at each
//! write, so neither a crash nor a truncation loses them.

use super::metadata::{HERE, link};
use libc::*;
use quorate_collections::ChunkSet;

use super::io::{OUTPUT_BYTES_PER_NS, TRANSFER_SIZE_MAX, Transfer};
use super::{Answer, SUCCESS, files};
use crate::records::{FALLBACK_FILE, FILE, Records, SDK_LIBRARY, is_source};
use crate::supervisor::Errno;
use crate::supervisor::descriptors::Kind;
use crate::supervisor::files::FileId;
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;

#[derive(Default)]
pub(in crate::supervisor) struct RecordFiles {
    /// Each `open` makes a new file.
    opened: ChunkSet<FileId>,
    /// What the present slice has brought.
    pub(in crate::supervisor) new: Records,
}

/// Returns `None` for a call that does not concern the file. Such a call must take its usual course, in the usual time.
pub(super) fn dispatch(node: &mut Node, thread: usize, call: c_long) -> Option<Answer> {
    let (_, [first, second, third, ..]) = node.call(thread);
    match call {
        SYS_open | SYS_creat | SYS_openat => {
            let ([_, path], flags) = files::open_arguments(node, thread);
            look_up(node, thread, path, Some(flags))
        }
        SYS_stat | SYS_lstat => look_up(node, thread, first, None),
        SYS_newfstatat => look_up(node, thread, second, None),
        SYS_access | SYS_faccessat | SYS_faccessat2 => {
            let path = node.threads[thread].tracee.read_path(if call == SYS_access { first } else { second }).ok();
            node.records.new.sources.extend(path.filter(|path| path == SDK_LIBRARY));
            None
        }
        SYS_execve => {
            let tracee = node.threads[thread].tracee;
            let program = std::fs::read_link(link(tracee, HERE)).ok()?.join(tracee.read_path(first).ok()?);
            node.records.new.sources.push(program.to_string_lossy().into_owned());
            None
        }
        SYS_write | SYS_pwrite64 if is_record_file(node, thread, first) => Some(write(node, thread)),
        SYS_writev | SYS_pwritev if third <= UIO_MAXIOV as u64 && is_record_file(node, thread, first) => {
            Some(write(node, thread))
        }
        SYS_fsync | SYS_fdatasync if is_record_file(node, thread, first) => Some(SUCCESS),
        // Callers fall back to `write`.
        SYS_sendfile if is_record_file(node, thread, first) => Some(Err(Errno(EINVAL))),
        _ => None,
    }
}

/// `open_flags` is `None` if the call only asks for a status.
fn look_up(node: &mut Node, thread: usize, address: u64, open_flags: Option<c_int>) -> Option<Answer> {
    let path = node.threads[thread].tracee.read_path(address).ok()?;
    if path == FILE || path.ends_with(FALLBACK_FILE) {
        return open_flags.map(|flags| open(node, thread, address, flags));
    }
    node.records.new.sources.extend(is_source(&path).then_some(path));
    None
}

fn open(node: &mut Node, thread: usize, name: u64, flags: c_int) -> Answer {
    let flags = if flags & O_CLOEXEC == 0 { 0 } else { MFD_CLOEXEC };
    let number = node.inject(thread, SYS_memfd_create, &[name, flags.into()])?;
    let Kind::File(file) = node.descriptor(thread, number as u64)?.kind else { return Err(Errno(EIO)) };
    node.records.opened.insert(file);
    Ok(Outcome::Return(number))
}

fn is_record_file(node: &mut Node, thread: usize, number: u64) -> bool {
    !node.records.opened.is_empty()
        && matches!(node.descriptor(thread, number).map(|descriptor| descriptor.kind), Ok(Kind::File(file)) if node.records.opened.contains(&file))
}

fn write(node: &mut Node, thread: usize) -> Answer {
    let bytes = Transfer::of(&node.threads[thread])?.gather(node.threads[thread].tracee, 0, TRANSFER_SIZE_MAX)?;
    let size = bytes.len() as u64;
    node.note_progress(thread);
    node.clock.now += size / OUTPUT_BYTES_PER_NS;
    node.records.new.writes.push((node.threads[thread].process, bytes));
    Ok(Outcome::Return(size as i64))
}
