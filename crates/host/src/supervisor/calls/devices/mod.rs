//! The calls that reach the network and the disk of a machine.

mod addresses;
mod disk;
mod interfaces;
mod netlink;
mod options;
mod packet_info;
pub(super) mod readiness;
mod shared_memory;
mod socket_list;
mod sockets;
mod transfer;
pub(super) mod unix;

use libc::*;

pub(in crate::supervisor) use self::shared_memory::Segment;
pub(in crate::supervisor) use self::unix::UnixNames;
use super::{Answer, SUCCESS, io};
use crate::supervisor::abi::from_bytes;
use crate::supervisor::descriptors::{Descriptor, Kind};
use crate::supervisor::machine::Devices;
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;

/// The requests of `ioctl` that concern interfaces, routes and bridges.
const INTERFACE_REQUESTS: std::ops::RangeInclusive<u32> = SIOCADDRT as u32..=0x89ff;

/// Returns `None` for a call that is the same without a machine.
pub(super) fn dispatch(node: &mut Node, devices: &Devices, thread: usize, call: c_long) -> Option<Answer> {
    let (_, [first, second, third, ..]) = node.call(thread);
    Some(match call {
        SYS_socket if devices.has_network && matches!(first as c_int, AF_INET | AF_INET6 | AF_NETLINK) => {
            sockets::open(node, devices, thread)
        }
        SYS_epoll_ctl => return readiness::control(node, thread, third),
        SYS_shmget | SYS_shmat | SYS_shmdt | SYS_shmctl => shared_memory::handle(node, devices, thread),
        SYS_ioctl if INTERFACE_REQUESTS.contains(&(second as u32)) => {
            interfaces::control(node, devices.network.borrow().address, thread)
        }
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
                Kind::Socket if call == SYS_bind => unix::bind(node, devices, thread),
                Kind::Socket if call == SYS_connect => io::transfer(node, thread, descriptor, SO_SNDTIMEO),
                Kind::File(file) if matches!(call, SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev) => {
                    disk::write(node, devices, thread, file)
                }
                _ => return None,
            }
        }
        SYS_listen | SYS_getsockname | SYS_getpeername | SYS_getsockopt | SYS_setsockopt => {
            match node.descriptor(thread, first) {
                Ok(Descriptor { kind: Kind::Network(socket), .. }) => sockets::handle(node, devices, thread, socket, false),
                Ok(Descriptor { kind: Kind::Socket, .. }) if matches!(call, SYS_getsockname | SYS_getpeername) => {
                    unix::inject(node, devices, thread, node.threads[thread].arguments(), None).map(Outcome::Return)
                }
                Ok(_) if (call, second as c_int, third as c_int) == (SYS_getsockopt, SOL_SOCKET, SO_PEERCRED) => {
                    unix::peer_credentials(node, thread)
                }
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

/// The files by which a program finds the names of machines, and its own interfaces and sockets. No name server exists.
pub(super) fn file(node: &mut Node, devices: &Devices, thread: usize, path: &[&str]) -> Option<String> {
    Some(match path {
        ["etc", "hosts"] => devices.hosts.clone(),
        ["etc", "hostname"] | ["proc", "sys", "kernel", "hostname"] => format!("{}\n", devices.name),
        ["etc", "nsswitch.conf"] => "passwd: files\ngroup: files\nhosts: files\n".to_string(),
        ["proc", "net", name] => {
            let network = &mut *devices.network.borrow_mut();
            interfaces::file(network.address, name).or_else(|| socket_list::file(node, network, thread, name))?
        }
        ["etc", "resolv.conf"] => "nameserver 192.0.2.1\n".to_string(),
        _ => return None,
    })
}
