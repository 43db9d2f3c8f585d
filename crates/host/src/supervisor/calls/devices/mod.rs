//! The calls that reach the network and the disk of a machine.

mod disk;
mod options;
pub(super) mod readiness;
mod sockets;
mod transfer;

use libc::*;

use super::{Answer, SUCCESS};
use crate::supervisor::abi::from_bytes;
use crate::supervisor::descriptors::{Descriptor, Kind};
use crate::supervisor::machine::Devices;
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;

/// Returns `None` for a call that is the same without a machine.
pub(super) fn dispatch(node: &mut Node, devices: &Devices, thread: usize, call: c_long) -> Option<Answer> {
    let (_, [first, second, third, ..]) = node.call(thread);
    Some(match call {
        SYS_socket if first as c_int == AF_INET => sockets::open(node, devices, thread),
        SYS_epoll_ctl => return readiness::control(node, thread, third),
        SYS_uname => host_name(node, devices, thread),

        SYS_open | SYS_openat | SYS_creat => disk::open(node, devices, thread),
        SYS_rename | SYS_renameat | SYS_renameat2 | SYS_unlink | SYS_unlinkat | SYS_rmdir => {
            disk::change_name(node, devices, thread)
        }
        SYS_mkdir | SYS_mkdirat | SYS_link | SYS_linkat | SYS_symlink | SYS_symlinkat => disk::change_name(node, devices, thread),
        SYS_truncate | SYS_ftruncate | SYS_fallocate => disk::resize(node, devices, thread),
        SYS_mmap => disk::map(node, devices, thread),
        SYS_fsync | SYS_fdatasync | SYS_sync | SYS_syncfs | SYS_msync => disk::sync(node, devices, thread),
        // The bytes would pass the disk and the network. Callers fall back to `read` and `write`.
        SYS_sendfile => Err(crate::supervisor::Errno(EINVAL)),

        SYS_ioctl if second != FIONREAD => return None,
        SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg | SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg | SYS_pwrite64
        | SYS_pwritev | SYS_bind | SYS_connect | SYS_accept | SYS_accept4 | SYS_shutdown | SYS_ioctl => {
            let descriptor = node.descriptor(thread, first).ok()?;
            match descriptor.kind {
                Kind::Network(socket) => sockets::handle(node, devices, thread, socket, descriptor.blocks()),
                Kind::File(file) if matches!(call, SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev) => {
                    disk::write(node, devices, thread, file)
                }
                _ => return None,
            }
        }
        SYS_listen | SYS_getsockname | SYS_getpeername | SYS_getsockopt | SYS_setsockopt => {
            match node.descriptor(thread, first) {
                Ok(Descriptor { kind: Kind::Network(socket), .. }) => sockets::handle(node, devices, thread, socket, false),
                _ => Ok(Outcome::Execute),
            }
        }
        _ => return None,
    })
}

fn host_name(node: &mut Node, devices: &Devices, thread: usize) -> Answer {
    let (tracee, [address, ..]) = node.call(thread);
    node.inject(thread, SYS_uname, &[address])?;
    let mut names = tracee.read::<utsname>(address)?;
    names.nodename = from_bytes(&devices.name.as_bytes()[..devices.name.len().min(names.nodename.len() - 1)]);
    tracee.write(address, names).and(SUCCESS)
}

/// The files by which a program finds the names of machines. No name server exists.
pub(super) fn name_file(devices: &Devices, path: &[&str]) -> Option<String> {
    Some(match path {
        ["etc", "hosts"] => devices.hosts.clone(),
        ["etc", "hostname"] | ["proc", "sys", "kernel", "hostname"] => format!("{}\n", devices.name),
        ["etc", "nsswitch.conf"] => "passwd: files\ngroup: files\nhosts: files\n".to_string(),
        ["etc", "resolv.conf"] => "nameserver 192.0.2.1\n".to_string(),
        _ => return None,
    })
}
