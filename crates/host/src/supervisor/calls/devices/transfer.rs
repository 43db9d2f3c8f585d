//! Calls that move bytes between a program's memory and a simulated socket.

use std::mem::offset_of;

use libc::*;

use super::sockets::{read_address, wait, write_address};
use crate::supervisor::calls::Answer;
use crate::supervisor::machine::BUFFER_SIZE;
use crate::supervisor::machine::network::{Network, SocketId};
use crate::supervisor::node::Node;
use crate::supervisor::task::{Outcome, Thread};
use crate::supervisor::{Errno, signals};

/// The arguments of any call that reads or writes.
pub(super) struct Transfer {
    /// The address and size of each buffer.
    buffers: Vec<[u64; 2]>,
    flags: c_int,
    /// The address of the peer's address, and its size or the address of that.
    peer: [u64; 2],
}

impl Transfer {
    pub(super) fn of(thread: &Thread) -> Result<Transfer, Errno> {
        let [_, second, third, fourth, fifth, sixth] = thread.arguments();
        let list = |address, count: u64| match count <= UIO_MAXIOV as u64 {
            true => thread.tracee.read_all(address, count as usize),
            false => Err(Errno(EINVAL)),
        };
        let (buffers, flags, peer) = match thread.number() {
            SYS_readv | SYS_writev | SYS_pwritev => (list(second, third)?, 0, [0, 0]),
            SYS_recvfrom | SYS_sendto => (vec![[second, third]], fourth, [fifth, sixth]),
            call @ (SYS_recvmsg | SYS_sendmsg) => {
                let [name, name_size, buffers, count] = thread.tracee.read(second)?;
                let size = if call == SYS_sendmsg { name_size } else { second + offset_of!(msghdr, msg_namelen) as u64 };
                (list(buffers, count)?, third, [name, size])
            }
            _ => (vec![[second, third]], 0, [0, 0]),
        };
        Ok(Transfer { buffers, flags: flags as c_int, peer })
    }

    pub(super) fn size(&self) -> u64 {
        self.buffers.iter().fold(0, |sum, [_, size]| size.saturating_add(sum))
    }

    /// The address and size of each piece of memory that holds the `count` bytes after the first `skipped` ones.
    fn pieces(&self, mut skipped: u64, mut count: usize) -> impl Iterator<Item = (u64, usize)> {
        self.buffers.iter().filter_map(move |&[address, size]| {
            let start = skipped.min(size);
            let taken = count.min((size - start) as usize);
            (skipped, count) = (skipped - start, count - taken);
            (taken > 0).then_some((address.wrapping_add(start), taken))
        })
    }
}

pub(super) fn receive(node: &mut Node, network: &mut Network, thread: usize, socket: SocketId, blocks: bool) -> Answer {
    let (tracee, [_, header, ..]) = node.call(thread);
    let (transfer, done) = (Transfer::of(&node.threads[thread])?, node.threads[thread].written);
    let has = |flag: c_int| transfer.flags & flag != 0;
    if has(MSG_OOB | MSG_ERRQUEUE) {
        return Err(Errno(if has(MSG_OOB) { EINVAL } else { EAGAIN }));
    }
    let (room, blocks) = ((transfer.size() - done) as usize, blocks && !has(MSG_DONTWAIT));
    if blocks && network.is_below_low_water(socket, room) && !node.threads[thread].is_overdue {
        return wait(node, network, socket, SO_RCVTIMEO);
    }
    let (bytes, sender) = match network.read(socket, room, has(MSG_PEEK)) {
        Err(Errno(EAGAIN)) if blocks => return wait(node, network, socket, SO_RCVTIMEO),
        Err(_) if done > 0 => return Ok(Outcome::Return(done as i64)),
        result => result?,
    };
    let mut rest = &bytes[..];
    for (address, size) in transfer.pieces(done, bytes.len()) {
        tracee.write_all(address, &rest[..size])?;
        rest = &rest[size..];
    }
    write_address(tracee, transfer.peer, sender)?;
    if node.threads[thread].number() == SYS_recvmsg {
        tracee.write(header + offset_of!(msghdr, msg_controllen) as u64, 0_u64)?;
        tracee.write(header + offset_of!(msghdr, msg_flags) as u64, if rest.is_empty() { 0 } else { MSG_TRUNC })?;
    }
    node.note_progress(thread);
    if has(MSG_WAITALL) && !has(MSG_PEEK) && blocks && sender.is_none() && (1..room).contains(&bytes.len()) {
        node.threads[thread].written += bytes.len() as u64;
        return receive(node, network, thread, socket, blocks);
    }
    Ok(Outcome::Return(done as i64 + if has(MSG_TRUNC) { bytes.len() } else { bytes.len().min(room) } as i64))
}

pub(super) fn send(node: &mut Node, network: &mut Network, thread: usize, socket: SocketId, blocks: bool) -> Answer {
    let Thread { id, process, tracee, written: done, .. } = node.threads[thread];
    let transfer = Transfer::of(&node.threads[thread])?;
    if transfer.flags & (MSG_OOB | MSG_FASTOPEN) != 0 {
        return Err(Errno(EOPNOTSUPP));
    }
    let blocks = blocks && transfer.flags & MSG_DONTWAIT == 0;
    let [address, size] = transfer.peer;
    let peer = (address != 0 && !network.socket(socket).is_stream()).then(|| read_address(tracee, address, size)).transpose()?;
    let pieces = transfer.pieces(done, BUFFER_SIZE).map(|(address, size)| tracee.read_all::<u8>(address, size));
    match network.send(socket, &pieces.collect::<Result<Vec<_>, _>>()?.concat(), peer) {
        Ok(size) => {
            node.note_progress(thread);
            node.threads[thread].written += size as u64;
            match node.threads[thread].written {
                done if blocks && done < transfer.size() => wait(node, network, socket, SO_SNDTIMEO),
                done => Ok(Outcome::Return(done as i64)),
            }
        }
        Err(Errno(EAGAIN)) if blocks => wait(node, network, socket, SO_SNDTIMEO),
        Err(_) if done > 0 => Ok(Outcome::Return(done as i64)),
        Err(error) => {
            if error == Errno(EPIPE) && transfer.flags & MSG_NOSIGNAL == 0 {
                node.send(process, Some(id), signals::info(SIGPIPE, SI_USER, process, 0));
            }
            Err(error)
        }
    }
}
