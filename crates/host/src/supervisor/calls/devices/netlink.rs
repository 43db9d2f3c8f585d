//! The sockets of netlink(7), by which programs list [`interfaces`] and [sockets](socket_list). Neither can be changed this way.

use libc::*;

use super::addresses::write_bytes;
use super::{interfaces, socket_list};
use crate::supervisor::Errno;
use crate::supervisor::abi::{from_bytes, to_bytes};
use crate::supervisor::calls::io::Transfer;
use crate::supervisor::calls::{Answer, SUCCESS, lacking};
use crate::supervisor::channels::Channels;
use crate::supervisor::machine::BUFFER_SIZE;
use crate::supervisor::machine::network::{Family, Network, SocketId};
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;

const HEADER_SIZE: usize = size_of::<nlmsghdr>();

pub(super) enum Reply {
    /// Their type, and their contents.
    Messages(u16, Vec<Vec<u8>>),
    Error(c_int),
    /// The name of a request that is not simulated.
    Lacking(String),
}

pub(super) fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [to_bytes(&[4 + value.len() as u16, kind]), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// The type and the value of each attribute.
pub(super) fn attributes(mut bytes: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let [size, kind] = from_bytes::<[u16; 2]>(bytes);
        let value = bytes.get(4..size.into())?;
        bytes = bytes.get(usize::from(size).next_multiple_of(4)..).unwrap_or_default();
        Some((kind, value))
    })
}

/// Returns `None` for a call that works as for any socket of datagrams.
pub(super) fn handle(node: &mut Node, network: &mut Network, thread: usize, socket: SocketId) -> Option<Answer> {
    let Family::Netlink { protocol, port } = network.socket(socket).family else { return None };
    let (tracee, [_, second, third, ..]) = node.call(thread);
    let write_address = |port: u32| write_bytes(tracee, [second, third], to_bytes(&[AF_NETLINK as u32, port, 0])).and(SUCCESS);
    Some(match node.threads[thread].number() {
        // Interfaces never change, so the groups for such events stay silent.
        SYS_bind => tracee.read::<[u32; 2]>(second).and_then(|[_, wanted]| {
            network.socket(socket).family = Family::Netlink { protocol, port: if wanted == 0 { port } else { wanted } };
            SUCCESS
        }),
        SYS_connect => SUCCESS,
        SYS_getsockname => write_address(port),
        SYS_getpeername => write_address(0),
        // Without strict checks, a program filters the lists itself.
        SYS_setsockopt if second as c_int == SOL_NETLINK && third as c_int == NETLINK_GET_STRICT_CHK => Err(Errno(ENOPROTOOPT)),
        SYS_setsockopt if second as c_int == SOL_NETLINK => SUCCESS,
        SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg => send(node, network, thread, socket, protocol, port),
        _ => return None,
    })
}

fn send(node: &mut Node, network: &mut Network, thread: usize, socket: SocketId, protocol: c_int, port: u32) -> Answer {
    let bytes = Transfer::of(&node.threads[thread])?.gather(node.threads[thread].tracee, 0, BUFFER_SIZE)?;
    let mut rest = &bytes[..];
    loop {
        let ([size, _, sequence], [_, _, kind, flags]) = (from_bytes::<[u32; 3]>(rest), from_bytes::<[u16; 4]>(rest));
        let Some(request) = rest.get(HEADER_SIZE..size as usize) else { break };
        let is_dump = c_int::from(flags) & NLM_F_DUMP != 0;
        let reply = match protocol {
            NETLINK_ROUTE => interfaces::answer(network.address, kind, is_dump, request),
            _ => socket_list::answer(node, network, thread, kind, is_dump, request),
        };
        let mut deliver = |kind: u16, flags: c_int, content: &[u8]| {
            let size = (HEADER_SIZE + content.len()) as u32;
            let header = [&size.to_ne_bytes(), to_bytes(&[kind, flags as u16]), to_bytes(&[sequence, port])].concat();
            network.deliver(socket, [&header, content].concat());
        };
        let error = match reply {
            Reply::Messages(kind, messages) => {
                messages.iter().for_each(|content| deliver(kind, if is_dump { NLM_F_MULTI } else { 0 }, content));
                0
            }
            Reply::Error(error) => error,
            Reply::Lacking(name) => {
                let _ = lacking::refuse_use(node, thread, format!("sendmsg with {name}"), lacking::SWITCH_OFF);
                EOPNOTSUPP
            }
        };
        if error == 0 && is_dump {
            deliver(NLMSG_DONE as u16, NLM_F_MULTI, &[0; 4]);
        } else if error != 0 || c_int::from(flags) & NLM_F_ACK != 0 {
            deliver(NLMSG_ERROR as u16, NLM_F_CAPPED, &[&(-error).to_ne_bytes(), &rest[..HEADER_SIZE]].concat());
        }
        rest = rest.get((size as usize).next_multiple_of(4)..).unwrap_or_default();
    }
    node.changed |= Channels::NETWORK;
    node.note_progress(thread);
    Ok(Outcome::Return(bytes.len() as i64))
}
