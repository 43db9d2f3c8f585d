//! Stores the connections of a run. A connection gets its state with its first message, and loses it again while it is idle and
//! cold, so memory follows the traffic and not the number of pairs.

use super::connection::{Connection, Phase};
use super::path::Path;
use crate::base::collections::{HashMap, HashSet};
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::time::Time;
use crate::config::transport::{Opening, Tcp};
use crate::devices::network::Links;
use slab::Slab;

/// A place in the table. It may be reused, so an event must check that it is still wanted.
pub(crate) type ConnectionId = u32;

/// A smaller table forgets nothing.
const SWEPT_COUNT_MIN: usize = 2_048;

/// No hash map is iterated.
#[derive(Clone, Default, Debug)]
pub(super) struct Table {
    connections: Slab<Connection>,
    /// Leaves out the orphaned connections.
    current: HashMap<Endpoints, ConnectionId>,
    /// The connections from and to each node, apart from `unindexed`. Only a crash needs them.
    by_node: HashMap<NodeId, Vec<ConnectionId>>,
    unindexed: Vec<ConnectionId>,
    ever_crashed: HashSet<NodeId>,
    /// With more connections than this, the forgettable ones are freed.
    count_max: usize,
}

impl Table {
    /// # Panics
    /// If the connection has been forgotten.
    #[inline]
    pub(super) fn at(&mut self, id: ConnectionId) -> &mut Connection {
        &mut self.connections[id as usize]
    }

    #[inline]
    pub(super) fn get(&self, id: ConnectionId) -> Option<&Connection> {
        self.connections.get(id as usize)
    }

    #[inline]
    pub(super) fn find(&self, endpoints: Endpoints) -> Option<ConnectionId> {
        self.current.get(&endpoints).copied()
    }

    /// # Panics
    /// If the path has neither a connection nor TCP.
    #[inline]
    pub(super) fn find_or_add(&mut self, links: &Links, path: Path) -> ConnectionId {
        self.find(path.endpoints).unwrap_or_else(|| {
            let tcp = *links.tcp_on(&path).expect("only a link with TCP gets a connection");
            self.add(Connection::new(links, path, tcp, first_phase(&self.ever_crashed, &tcp, path.endpoints)))
        })
    }

    pub(super) fn add(&mut self, connection: Connection) -> ConnectionId {
        let endpoints = connection.path.endpoints;
        let id = ConnectionId::try_from(self.connections.insert(connection)).expect("memory ends before 2^32 connections");
        let replaced = self.current.insert(endpoints, id);
        assert!(replaced.is_none(), "{endpoints:?} have two connections");
        self.unindexed.push(id);
        id
    }

    /// Makes room for a new connection between the same ends.
    pub(super) fn orphan(&mut self, id: ConnectionId) {
        let connection = &mut self.connections[id as usize];
        if std::mem::replace(&mut connection.phase, Phase::Orphaned) != Phase::Orphaned {
            self.current.remove(&connection.path.endpoints);
        }
    }

    /// Notes that new connections of the node need a handshake. Returns those that its crash may affect.
    pub(super) fn crash(&mut self, node: NodeId) -> Vec<ConnectionId> {
        self.ever_crashed.insert(node);
        for id in self.unindexed.drain(..) {
            let (from, to) = self.connections[id as usize].path.endpoints;
            self.by_node.entry(from).or_default().push(id);
            self.by_node.entry(to).or_default().push(id);
        }
        // After this crash, the connections to the node are empty orphans, and those from it no longer depend on it.
        self.by_node.remove(&node).unwrap_or_default()
    }

    /// Frees the forgettable connections, whenever the table has doubled. No id may be in use, except by events.
    #[inline]
    pub(super) fn sweep_if_grown(&mut self, now: Time) {
        if self.connections.len() > self.count_max.max(SWEPT_COUNT_MIN) {
            self.sweep(now);
        }
    }

    #[cold]
    fn sweep(&mut self, now: Time) {
        self.by_node.clear();
        self.unindexed.clear();
        self.connections.retain(|id, connection| {
            let endpoints = connection.path.endpoints;
            let is_kept = !connection.is_forgettable(now, first_phase(&self.ever_crashed, &connection.tcp, endpoints));
            if is_kept {
                self.unindexed.push(id as ConnectionId);
            } else if connection.phase != Phase::Orphaned {
                self.current.remove(&endpoints);
            }
            is_kept
        });
        // A sweep visits the whole capacity, so it must free a fixed share of that to take constant time for each connection.
        self.count_max = (2 * self.connections.len()).max(self.connections.capacity() / 2);
    }
}

fn first_phase(ever_crashed: &HashSet<NodeId>, tcp: &Tcp, (from, to): Endpoints) -> Phase {
    let was_reset = ever_crashed.contains(&from) || ever_crashed.contains(&to);
    if tcp.opening == Opening::AtStart && !was_reset { Phase::Open } else { Phase::Closed }
}
