//! Which of a program's descriptors are simulated sockets, and which epoll sets watch them.
//!
//! Each simulated socket has a real placeholder: a Unix socket that is never bound or connected. The kernel thus numbers,
//! duplicates, inherits and closes the descriptors. An epoll set holds the placeholder without events, and with the key of an
//! [`Interest`] as its data.

use quorate_collections::{ChunkMap, ChunkSet};

use super::descriptors::hexadecimal_field;
use super::machine::network::SocketId;
use super::node::Node;

/// A simulated socket in an epoll set.
pub(super) struct Interest {
    pub(super) socket: SocketId,
    /// The descriptor by which it was added.
    pub(super) number: i32,
    pub(super) events: u32,
    pub(super) data: u64,
    /// The socket's count of edges at the last report.
    pub(super) reported_edges: u64,
    /// Orders the reports, so that a short list of events starves no socket.
    pub(super) turn: u64,
}

#[derive(Default)]
pub(super) struct Sockets {
    /// By the real inode of the placeholder.
    pub(super) by_inode: ChunkMap<u64, SocketId>,
    pub(super) interests: ChunkMap<u64, Interest>,
    /// A cache of the interests in each epoll set, by process and descriptor.
    pub(super) sets: ChunkMap<(super::task::Id, i32), Vec<u64>>,
    /// Whether the last descriptor of a socket may have gone since the last look.
    pub(super) may_have_closed: bool,
    /// Whether the program has bound or reached a named Unix socket, whose other end may be another program's.
    pub(super) uses_names: bool,
    /// Whether it may have changed a Unix socket since its machine last looked.
    pub(super) has_acted: bool,
}

impl Sockets {
    pub(super) fn owns_any(&self, sockets: &[SocketId]) -> bool {
        !sockets.is_empty() && self.by_inode.values().any(|socket| sockets.contains(socket))
    }
}

impl Node {
    /// The keys of the interests in an epoll set.
    pub(super) fn interests(&mut self, thread: usize, set: i32) -> Vec<u64> {
        let (thread, Sockets { by_inode, interests, sets, .. }) = (&self.threads[thread], &mut self.sockets);
        let key_in = |line: &str| {
            let field = |name: &str| hexadecimal_field(line, name);
            field(" data:")
                .filter(|key| interests.get(key).map(|interest| &interest.socket) == by_inode.get(&field(" ino:").unwrap_or(0)))
        };
        let read = || thread.tracee.describe(&format!("fdinfo/{set}")).lines().filter_map(key_in).collect();
        sets.entry((thread.process, set)).or_insert_with(read).iter().copied().filter(|key| interests.contains_key(key)).collect()
    }

    /// Closes the sockets to which no process has a descriptor any more.
    pub(super) fn close_abandoned_sockets(&mut self) {
        if !std::mem::take(&mut self.sockets.may_have_closed) || self.sockets.by_inode.is_empty() {
            return;
        }
        let folders = self.tasks.values().filter(|task| !task.zombie).map(|task| format!("/proc/{}/fd", task.pid));
        let links = folders.flat_map(std::fs::read_dir).flatten().flatten().flat_map(|entry| std::fs::read_link(entry.path()));
        let inode = |link: std::path::PathBuf| link.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok();
        let held: ChunkSet<u64> = links.filter_map(inode).collect();
        self.close_sockets(|inode| !held.contains(&inode));
    }

    pub(super) fn close_sockets(&mut self, is_selected: impl Fn(u64) -> bool) {
        let (Some(devices), Sockets { by_inode, interests, .. }) = (&self.devices, &mut self.sockets) else { return };
        by_inode.retain(|&inode, &mut socket| {
            if is_selected(inode) {
                devices.network.borrow_mut().close(socket);
                interests.retain(|_, interest| interest.socket != socket);
            }
            !is_selected(inode)
        });
    }
}
