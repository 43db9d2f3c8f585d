//! Reading and writing.

use libc::*;

use super::{Answer, SUCCESS, wait_for_change};
use crate::supervisor::Errno;
use crate::supervisor::clock::Base;
use crate::supervisor::descriptors::{Channels, Descriptor, Kind};
use crate::supervisor::node::Node;
use crate::supervisor::streams::{PIPE_CAPACITY, Stream};
use crate::supervisor::task::{Outcome, Wait};
use crate::supervisor::tracee::Unit;
use crate::supervisor::vdso::SCRATCH;

/// One call moves at most so many bytes, and reports a partial transfer beyond.
pub(super) const TRANSFER_SIZE_MAX: usize = 32 << 20;
pub(super) const OUTPUT_BYTES_PER_NS: u64 = 4;

/// The address and size of each buffer of a call, cut to a total size.
fn buffers(node: &Node, thread: usize, mut room: usize) -> Result<Vec<(u64, usize)>, Errno> {
    let (tracee, [_, address, count, ..]) = node.call(thread);
    let buffers = match node.threads[thread].number() {
        SYS_read | SYS_write => vec![[address, count]],
        SYS_readv | SYS_writev if count > UIO_MAXIOV as u64 => return Err(Errno(EINVAL)),
        SYS_readv | SYS_writev => tracee.read_all(address, count as usize)?,
        SYS_pwrite64 | SYS_pwritev => return Err(Errno(ESPIPE)),
        _ => return Err(Errno(ENOTSOCK)),
    };
    let cut = |[address, size]: [u64; 2]| {
        let size = room.min(size as usize);
        room -= size;
        (size > 0).then_some((address, size))
    };
    Ok(buffers.into_iter().filter_map(cut).collect())
}

fn total(buffers: &[(u64, usize)]) -> usize {
    buffers.iter().map(|&(_, size)| size).sum()
}

pub(super) fn read(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [number, ..]) = node.call(thread);
    let descriptor = node.descriptor(thread, number)?;
    match descriptor.kind {
        Kind::Standard(Stream::Input) if node.streams.input.is_empty() => match total(&buffers(node, thread, 1)?) {
            0 => SUCCESS,
            _ if descriptor.blocks() => wait_for_change(Channels::INPUT),
            _ => Err(Errno(EAGAIN)),
        },
        Kind::Standard(Stream::Input) => {
            let buffers = buffers(node, thread, node.streams.input.len().min(PIPE_CAPACITY))?;
            for &(address, size) in &buffers {
                let bytes: Vec<u8> = node.streams.input.range(..size).copied().collect();
                tracee.write_all(address, &bytes)?;
                node.streams.input.drain(..size);
            }
            // A real pipe would now take more of the backlog, which is a new edge for epoll.
            node.streams.arrived = true;
            node.changed |= Channels::INPUT;
            node.note_progress(thread);
            Ok(Outcome::Return(total(&buffers) as i64))
        }
        Kind::Standard(_) => Err(Errno(EBADF)),
        Kind::Random => {
            let buffers = buffers(node, thread, TRANSFER_SIZE_MAX)?;
            for &(address, size) in &buffers {
                tracee.write_all(address, &node.entropy.bytes(size))?;
            }
            node.note_progress(thread);
            Ok(Outcome::Return(total(&buffers) as i64))
        }
        Kind::File(file) => {
            node.note_progress(thread);
            node.files.times.borrow_mut().note_read(file, node.clock.read(Base::Wall));
            Ok(Outcome::Execute)
        }
        Kind::Signals => read_signals(node, thread, descriptor),
        Kind::Socket | Kind::Network(_) | Kind::Channel => transfer(node, thread, descriptor, SO_RCVTIMEO),
    }
}

/// Reads from a signalfd, whose records name real senders.
fn read_signals(node: &mut Node, thread: usize, descriptor: Descriptor) -> Answer {
    let (tracee, [number, address, size, ..]) = node.call(thread);
    let outcome = match node.threads[thread].number() {
        SYS_read if descriptor.blocks() => transfer(node, thread, descriptor, SO_RCVTIMEO)?,
        SYS_read => Outcome::Return(node.inject(thread, SYS_read, &[number, address, size])?),
        _ => return Err(Errno(EINVAL)),
    };
    if let Outcome::Return(size) = outcome {
        for record in (address..address + size as u64).step_by(size_of::<signalfd_siginfo>()) {
            tracee.write(record, node.disguise_record(thread, tracee.read(record)?))?;
        }
    }
    Ok(outcome)
}

pub(super) fn write(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [number, _, count, ..]) = node.call(thread);
    let descriptor = node.descriptor(thread, number)?;
    node.note_progress(thread);
    match descriptor.kind {
        Kind::Standard(Stream::Input) => Err(Errno(EBADF)),
        Kind::Standard(stream) => {
            let buffers = buffers(node, thread, TRANSFER_SIZE_MAX)?;
            let sink = if stream == Stream::Output { &mut node.streams.output } else { &mut node.streams.errors };
            for &(address, size) in &buffers {
                sink.extend(tracee.read_all::<u8>(address, size)?);
            }
            // The time that this takes bounds the output of a slice.
            node.clock.now += total(&buffers) as u64 / OUTPUT_BYTES_PER_NS;
            Ok(Outcome::Return(total(&buffers) as i64))
        }
        Kind::Random => Ok(Outcome::Execute),
        // The third argument counts bytes or buffers.
        Kind::File(_) if count == 0 => Ok(Outcome::Execute),
        Kind::File(file) => {
            node.files.note_write(file, node.clock.read(Base::Wall));
            Ok(Outcome::Execute)
        }
        Kind::Socket | Kind::Network(_) | Kind::Signals | Kind::Channel => transfer(node, thread, descriptor, SO_SNDTIMEO),
    }
}

/// Moves bytes through a pipe or socket within the node. A blocking call is tried without blocking.
fn transfer(node: &mut Node, thread: usize, descriptor: Descriptor, timeout_option: c_int) -> Answer {
    let (tracee, mut arguments) = node.call(thread);
    let (call, number) = (node.threads[thread].number(), arguments[0]);
    let flags = match call {
        SYS_recvfrom | SYS_sendto => arguments[3] as c_int,
        SYS_recvmsg | SYS_sendmsg => arguments[2] as c_int,
        _ => 0,
    };
    if call == SYS_sendto && arguments[4] != 0 || call == SYS_sendmsg && tracee.read::<u64>(arguments[1])? != 0 {
        return Err(Errno(EACCES));
    }
    if !descriptor.blocks() || flags & MSG_DONTWAIT != 0 {
        node.changed |= descriptor.channels;
        return Ok(Outcome::Execute);
    }
    let completes = matches!(call, SYS_write | SYS_sendto) || call == SYS_recvfrom && flags & MSG_WAITALL != 0;
    let done = node.threads[thread].written;
    if completes {
        (arguments[1], arguments[2]) = (arguments[1] + done, arguments[2] - done);
    }
    node.inject(thread, SYS_fcntl, &[number, F_SETFL as u64, (descriptor.flags | O_NONBLOCK) as u64])?;
    let result = node.inject(thread, call, &arguments);
    node.inject(thread, SYS_fcntl, &[number, F_SETFL as u64, descriptor.flags as u64])?;
    match result {
        Ok(size) => {
            node.changed |= descriptor.channels;
            node.note_progress(thread);
            if !completes || size == 0 || size as u64 == arguments[2] {
                return Ok(Outcome::Return(done as i64 + size));
            }
            node.threads[thread].written += size as u64;
        }
        Err(Errno(EAGAIN)) => {}
        Err(_) if done > 0 => return Ok(Outcome::Return(done as i64)),
        Err(error) => return Err(error),
    }
    let mut timeout = 0;
    if descriptor.kind == Kind::Socket {
        tracee.write(SCRATCH + 16, 16_u32)?;
        node.inject(thread, SYS_getsockopt, &[number, SOL_SOCKET as u64, timeout_option as u64, SCRATCH, SCRATCH + 16])?;
        timeout = tracee.read_time(SCRATCH, Unit::Micros)?;
    }
    Ok(Outcome::Block(Wait::Change(descriptor.channels), (timeout > 0).then(|| node.clock.after(timeout))))
}

pub(super) fn send_file(node: &mut Node, thread: usize) -> Answer {
    let (_, [target, source, ..]) = node.call(thread);
    match (node.descriptor(thread, target)?.kind, node.descriptor(thread, source)?.kind) {
        (Kind::File(target), Kind::File(source)) => {
            let (mut times, now) = (node.files.times.borrow_mut(), node.clock.read(Base::Wall));
            times.note_read(source, now);
            times.note_write(target, now);
            Ok(Outcome::Execute)
        }
        _ => Err(Errno(EINVAL)),
    }
}
