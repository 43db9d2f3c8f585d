//! Calls that create, connect and configure simulated sockets.

use std::net::SocketAddrV4;
use std::os::unix::fs::MetadataExt;

use libc::*;

use super::{options, transfer};
use crate::supervisor::Errno;
use crate::supervisor::abi::{Unit, to_bytes};
use crate::supervisor::calls::{Answer, SUCCESS};
use crate::supervisor::descriptors::Channels;
use crate::supervisor::machine::Devices;
use crate::supervisor::machine::network::{Network, SocketId};
use crate::supervisor::node::Node;
use crate::supervisor::task::{Outcome, Wait};
use crate::supervisor::tracee::Tracee;

const FLAGS: c_int = SOCK_NONBLOCK | SOCK_CLOEXEC;
const OPTION_SIZE_MAX: usize = 256;

pub(super) fn read_address(tracee: Tracee, address: u64, size: u64) -> Result<SocketAddrV4, Errno> {
    if (size as u32 as usize) < size_of::<sockaddr_in>() {
        return Err(Errno(EINVAL));
    }
    let given = tracee.read_head::<sockaddr_in>(address, std::mem::offset_of!(sockaddr_in, sin_zero))?;
    let address = SocketAddrV4::new(u32::from_be(given.sin_addr.s_addr).into(), u16::from_be(given.sin_port));
    if c_int::from(given.sin_family) == AF_INET { Ok(address) } else { Err(Errno(EAFNOSUPPORT)) }
}

/// `place` has the addresses of the buffer and of its size. accept(2): a short buffer cuts the address, but not the size.
pub(super) fn write_address(tracee: Tracee, place: [u64; 2], address: Option<SocketAddrV4>) -> Result<(), Errno> {
    let encoded = address.map(|address| {
        let (sin_addr, sin_port) = (in_addr { s_addr: address.ip().to_bits().to_be() }, address.port().to_be());
        sockaddr_in { sin_family: AF_INET as sa_family_t, sin_port, sin_addr, sin_zero: [0; 8] }
    });
    let bytes = to_bytes(encoded.as_slice());
    if place[0] == 0 { Ok(()) } else { write_cut(tracee, place, bytes).and_then(|_| tracee.write(place[1], bytes.len() as u32)) }
}

/// Writes as many bytes as fit, and returns their number.
fn write_cut(tracee: Tracee, [buffer, size]: [u64; 2], bytes: &[u8]) -> Result<u32, Errno> {
    let size = tracee.read::<u32>(size)?.min(bytes.len() as u32);
    tracee.write_all(buffer, &bytes[..size as usize]).map(|()| size)
}

/// Gives a socket its placeholder, and returns the descriptor.
fn add_descriptor(node: &mut Node, thread: usize, flags: c_int, create: impl FnOnce() -> Result<SocketId, Errno>) -> Answer {
    let number = node.inject(thread, SYS_socket, &[AF_UNIX as u64, (SOCK_DGRAM | flags & FLAGS) as u64, 0])?;
    let placeholder =
        std::fs::metadata(format!("/proc/{}/fd/{number}", node.threads[thread].tracee.0)).map_err(|_| Errno(EIO))?;
    node.sockets.by_inode.insert(placeholder.ino(), create()?);
    node.note_progress(thread);
    Ok(Outcome::Return(number))
}

pub(super) fn open(node: &mut Node, devices: &Devices, thread: usize) -> Answer {
    let (_, [_, kind, protocol, ..]) = node.call(thread);
    let is_stream = match (kind as c_int & !FLAGS, protocol as c_int) {
        (SOCK_STREAM, 0 | IPPROTO_TCP) => true,
        (SOCK_DGRAM, 0 | IPPROTO_UDP) => false,
        _ => return Err(Errno(EPROTONOSUPPORT)),
    };
    add_descriptor(node, thread, kind as c_int, || Ok(devices.network.borrow_mut().open(is_stream)))
}

/// Waits for an event of a socket, at most for the time in the option. socket(7): a time of 0 is no limit.
pub(super) fn wait(node: &Node, network: &mut Network, socket: SocketId, option: c_int) -> Answer {
    let to_ns = |time: timeval| Unit::Micros.to_ns(time.tv_sec, (time.tv_usec as u32).into());
    let timeout = network.socket(socket).option(SOL_SOCKET, option).map(to_ns).filter(|&timeout| timeout > 0);
    Ok(Outcome::Block(Wait::Change(Channels::SOCKETS), timeout.map(|timeout| node.clock.after(timeout))))
}

pub(super) fn handle(node: &mut Node, devices: &Devices, thread: usize, socket: SocketId, blocks: bool) -> Answer {
    let (tracee, [_, second, third, fourth, fifth, _]) = node.call(thread);
    let network = &mut *devices.network.borrow_mut();
    match node.threads[thread].number() {
        SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg => transfer::receive(node, network, thread, socket, blocks),
        SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg => transfer::send(node, network, thread, socket, blocks),
        SYS_bind => network.bind(socket, read_address(tracee, second, third)?).and(SUCCESS),
        SYS_listen => network.listen(socket, second as u32 as usize).and(SUCCESS),
        SYS_connect => match network.connect(socket, read_address(tracee, second, third)?, node.clock.now) {
            Err(Errno(EINPROGRESS | EALREADY)) if blocks => wait(node, network, socket, SO_SNDTIMEO),
            result => result.and(SUCCESS),
        },
        // accept(2): EINVAL unless the socket listens, which `shutdown` ends.
        SYS_accept | SYS_accept4 if !network.socket(socket).is_listening() => Err(Errno(EINVAL)),
        SYS_accept | SYS_accept4 if network.readiness(socket) & POLLRDHUP != 0 => Err(Errno(EINVAL)),
        SYS_accept | SYS_accept4 if network.readiness(socket) & POLLIN == 0 => {
            if blocks {
                wait(node, network, socket, SO_RCVTIMEO)
            } else {
                Err(Errno(EAGAIN))
            }
        }
        call @ (SYS_accept | SYS_accept4) => {
            add_descriptor(node, thread, if call == SYS_accept { 0 } else { fourth as c_int }, || {
                let (accepted, peer) = network.accept(socket)?;
                write_address(tracee, [second, third], Some(peer)).inspect_err(|_| network.close(accepted)).map(|()| accepted)
            })
        }
        SYS_shutdown => {
            node.changed |= Channels::SOCKETS;
            network.shut_down(socket, second as c_int).and(SUCCESS)
        }
        SYS_getsockname => write_address(tracee, [second, third], Some(network.socket(socket).local)).and(SUCCESS),
        SYS_getpeername => write_address(tracee, [second, third], Some(network.peer(socket)?)).and(SUCCESS),
        SYS_setsockopt => {
            let value = tracee.read_all(fourth, OPTION_SIZE_MAX.min(fifth as u32 as usize))?;
            options::set(node, network, thread, socket, (second as c_int, third as c_int), value)
        }
        SYS_getsockopt => {
            let size = write_cut(tracee, [fourth, fifth], &options::get(network, socket, (second as c_int, third as c_int))?)?;
            tracee.write(fifth, size).and(SUCCESS)
        }
        SYS_ioctl => tracee.write(third, network.readable_size(socket) as i32).and(SUCCESS),
        _ => Err(Errno(ESPIPE)),
    }
}
