//! Calls that change descriptors without moving bytes: closing, flags, locks and the network guard.

use libc::*;

use super::{Answer, SUCCESS, lacking, wait_for_change};
use crate::supervisor::channels::Channels;
use crate::supervisor::descriptors::Kind;
use crate::supervisor::node::Node;
use crate::supervisor::streams::{PIPE_CAPACITY, Stream};
use crate::supervisor::task::Outcome;
use crate::supervisor::{Errno, rdrand};

pub(super) fn close(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [first, second, flags, ..]) = node.call(thread);
    if std::mem::take(&mut node.threads[thread].loads_library) {
        rdrand::hide(tracee);
    }
    let closed = match node.threads[thread].number() {
        SYS_close => first as u32..=first as u32,
        SYS_close_range if flags as c_uint & CLOSE_RANGE_CLOEXEC != 0 => return Ok(Outcome::Execute),
        SYS_close_range => first as u32..=second as u32,
        _ => second as u32..=second as u32,
    };
    let number = *closed.start();
    let kind = (number == *closed.end()).then(|| node.descriptor(thread, number.into()).map(|descriptor| descriptor.kind));
    node.sockets.may_have_closed |= matches!(kind, None | Some(Ok(Kind::Network(_))));
    if let Some(Ok(Kind::Network(_))) = kind {
        node.task(thread).descriptors.remove(&(number as i32));
    } else if let Some(Ok(Kind::File(_) | Kind::Random) | Err(_)) = kind {
        node.task(thread).descriptors.remove(&(number as i32));
        node.changed |= Channels::LOCKS;
    } else {
        node.task(thread).timers.retain(|timer| !timer.descriptor().is_some_and(|number| closed.contains(&number)));
        node.forget_descriptors();
    }
    Ok(Outcome::Execute)
}

/// The commands of `fcntl` and `ioctl` that the filter stops.
pub(super) fn command(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [number, command, argument, ..]) = node.call(thread);
    match (node.threads[thread].number(), command as c_int) {
        (SYS_ioctl, command) if command == FIONREAD as c_int => {
            if node.descriptor(thread, number)?.kind == Kind::Standard(Stream::Input) {
                return tracee.write(argument, node.streams.input.len().min(PIPE_CAPACITY) as i32).and(SUCCESS);
            }
        }
        (SYS_fcntl, F_SETLKW) => return try_lock(node, thread, &[number, F_SETLK as u64, argument]),
        (SYS_fcntl, F_OFD_SETLKW) => return try_lock(node, thread, &[number, F_OFD_SETLK as u64, argument]),
        (SYS_fcntl, F_SETLK | F_OFD_SETLK) => node.changed |= Channels::LOCKS,
        _ => node.forget_flags(thread, number as c_int),
    }
    Ok(Outcome::Execute)
}

pub(super) fn lock(node: &mut Node, thread: usize) -> Answer {
    let (_, [number, operation, ..]) = node.call(thread);
    if operation as c_int & LOCK_NB == 0 {
        return try_lock(node, thread, &[number, operation | LOCK_NB as u64]);
    }
    node.changed |= Channels::LOCKS;
    Ok(Outcome::Execute)
}

/// fcntl(2), flock(2): without blocking, a lock that another holds is EAGAIN or EACCES.
fn try_lock(node: &mut Node, thread: usize, arguments: &[u64]) -> Answer {
    match node.inject(thread, node.threads[thread].number(), arguments) {
        Err(Errno(EAGAIN | EACCES)) => wait_for_change(Channels::LOCKS),
        result => {
            node.changed |= Channels::LOCKS;
            result.map(Outcome::Return)
        }
    }
}

pub(super) fn is_about_unix_socket(node: &mut Node, thread: usize) -> bool {
    let (_, [number, ..]) = node.call(thread);
    node.descriptor(thread, number).is_ok_and(|descriptor| descriptor.kind == Kind::Socket)
}

/// The network guard. Without a machine, a program can have Unix sockets, but cannot name or connect them, so only `socketpair` is
/// of use. The sockets of a machine get here only to be made or shut down.
pub(super) fn socket(node: &mut Node, thread: usize) -> Answer {
    let (_, [first, ..]) = node.call(thread);
    match node.threads[thread].number() {
        SYS_socket if first as c_int == AF_UNIX => Ok(Outcome::Execute),
        SYS_socket => lacking::refuse_family(node, thread, first as c_int),
        SYS_shutdown => {
            node.changed |= Channels::SOCKETS;
            Ok(Outcome::Execute)
        }
        _ if !is_about_unix_socket(node, thread) => node.descriptor(thread, first).and(Err(Errno(ENOTSOCK))),
        SYS_bind => lacking::refuse_with(node, thread, "bind to a Unix socket".into(), EACCES, lacking::USE_MACHINES),
        // The C library tries this as a matter of course.
        _ => Err(Errno(EACCES)),
    }
}
