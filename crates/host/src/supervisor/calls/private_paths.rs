//! Leads calls to the machine's private files: those of `/dev/shm` and `/proc`, and Unix sockets outside its folder.

use std::path::{Path, PathBuf};

use libc::*;

use super::devices::unix;
use super::paths::{LOOKUPS, SLOTS, put_path, set_arguments};
use super::{Answer, files, metadata, processes, status};
use crate::supervisor::Errno;
use crate::supervisor::machine::Devices;
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;

/// The indices of the arguments that are paths.
fn path_arguments(call: c_long) -> &'static [usize] {
    match call {
        SYS_open | SYS_creat | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_truncate | SYS_utime | SYS_utimes => &[0],
        SYS_unlink | SYS_mknod | SYS_chmod | SYS_chown | SYS_lchown => &[0],
        SYS_openat | SYS_newfstatat | SYS_faccessat | SYS_faccessat2 | SYS_readlinkat | SYS_utimensat => &[1],
        SYS_unlinkat | SYS_mknodat | SYS_fchmodat | SYS_fchownat => &[1],
        SYS_rename | SYS_link => &[0, 1],
        SYS_renameat | SYS_renameat2 | SYS_linkat => &[1, 3],
        _ => &[],
    }
}

/// The real file for an object of shm_overview(7). Those lie directly in `/dev/shm`, and its folders stay as they are.
pub(super) fn in_shared_memory(devices: &Devices, path: &Path) -> Result<Option<PathBuf>, Errno> {
    let name = path.file_name().filter(|_| path.parent() == Some(Path::new("/dev/shm")) && !path.is_dir());
    name.map(|name| Ok(devices.private.part("shm")?.join(name))).transpose()
}

fn private_path(node: &mut Node, devices: &Devices, thread: usize, path: &str) -> Result<Option<PathBuf>, Errno> {
    let parts: Vec<&str> = path.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    match (path.starts_with('/'), &parts[..]) {
        (true, ["proc", rest @ ..]) => processes::real_path(node, devices, thread, rest),
        (true, ["dev", "shm", _]) => in_shared_memory(devices, Path::new(path)),
        (true, _) => Ok(unix::outside_socket(devices, Path::new(path))),
        (false, _) => Ok(None),
    }
}

/// Returns `None` unless the thread's call names a private file. The machine's own paths come first, and are real by now.
pub(super) fn dispatch(node: &mut Node, thread: usize, call: c_long) -> Option<Answer> {
    let devices = node.devices.clone().filter(|_| !path_arguments(call).is_empty())?;
    let given = node.threads[thread].arguments();
    let arguments = match real_arguments(node, &devices, thread, call) {
        Ok(arguments) if arguments == given => return None,
        Ok(arguments) => arguments,
        Err(error) => return Some(Err(error)),
    };
    set_arguments(node, thread, arguments);
    let answer = match call {
        SYS_open | SYS_openat | SYS_creat => {
            let (place, flags) = files::open_arguments(node, thread);
            files::open_real(node, thread, place, flags)
        }
        SYS_stat | SYS_lstat | SYS_newfstatat => status::status(node, thread),
        SYS_mknod | SYS_mknodat => files::make(node, thread),
        _ if LOOKUPS.contains(&call) => Ok(Outcome::Execute),
        _ => metadata::change(node, thread).map(Outcome::Return),
    };
    // The program must get its registers back.
    let answer = match answer {
        Ok(Outcome::Execute) => node.inject(thread, call, &arguments[..5]).map(Outcome::Return),
        answer => answer,
    };
    set_arguments(node, thread, given);
    Some(answer)
}

fn real_arguments(node: &mut Node, devices: &Devices, thread: usize, call: c_long) -> Result<[u64; 6], Errno> {
    let ((tracee, mut arguments), mut moves_socket) = (node.call(thread), false);
    for (&index, slot) in path_arguments(call).iter().zip(SLOTS) {
        let Ok(path) = tracee.read_path(arguments[index]) else { continue };
        if moves_socket && path.starts_with('/') {
            unix::place_for_socket(devices, Path::new(&path))?;
        }
        let Some(real) = private_path(node, devices, thread, &path)? else { continue };
        moves_socket = unix::is_socket(&real);
        put_path(tracee, slot, &real)?;
        arguments[index] = slot;
    }
    Ok(arguments)
}
