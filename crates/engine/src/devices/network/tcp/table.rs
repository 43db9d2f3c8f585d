//! Stores the connections of a run. A connection gets its state with its first message, and loses it again while it is idle and
//! cold, so memory follows the traffic and not the number of pairs.

use super::connection::{Connection, Phase};
use super::path::Path;
use super::shortcut::SmallMessage;
use crate::base::collections::{HashMap, HashSet};
use crate::base::id::NodeId;
use crate::base::link::Endpoints;
use crate::base::time::Time;
use crate::config::transport::{Opening, Tcp};
use crate::devices::network::Links;
use slab::Slab;
use std::collections::hash_map::Entry;

/// A place in the table. It may be reused, so an event must check that it is still wanted.
pub(crate) type ConnectionId = u32;

/// A smaller table forgets nothing.
const SWEPT_COUNT_MIN: usize = 2_048;

#[derive(Clone, Copy, Debug)]
enum State {
    /// The connection is new, but for this message. Gossip among many nodes rarely needs more.
    Lone(SmallMessage),
    Full(ConnectionId),
}

/// See [`Table::slot`].
pub(super) enum Slot {
    Lone,
    Connection(ConnectionId),
    Missing,
}

/// The order of a hash map affects nothing.
#[derive(Clone, Default, Debug)]
pub(super) struct Table {
    connections: Slab<Connection>,
    /// Leaves out the orphaned connections.
    current: HashMap<Endpoints, State>,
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

    pub(super) fn iter(&self) -> impl Iterator<Item = &Connection> {
        self.connections.iter().map(|(_, connection)| connection)
    }

    #[inline]
    pub(super) fn find(&self, endpoints: Endpoints) -> Option<ConnectionId> {
        match self.current.get(&endpoints)? {
            State::Lone(_) => None,
            State::Full(id) => Some(*id),
        }
    }

    /// Finds a connection. If that would be new, and a `lone` message is given, remembers only the message instead.
    #[inline]
    pub(super) fn slot(&mut self, endpoints: Endpoints, lone: Option<SmallMessage>) -> Slot {
        match (self.current.entry(endpoints), lone) {
            (Entry::Occupied(mut entry), _) => match (*entry.get(), lone) {
                (State::Full(id), _) => Slot::Connection(id),
                (State::Lone(earlier), Some(message)) if earlier.acknowledged_at() < message.sent_at => {
                    entry.insert(State::Lone(message));
                    Slot::Lone
                }
                (State::Lone(_), _) => Slot::Missing,
            },
            (Entry::Vacant(entry), Some(message)) => {
                entry.insert(State::Lone(message));
                Slot::Lone
            }
            (Entry::Vacant(_), None) => Slot::Missing,
        }
    }

    #[inline]
    pub(super) fn opens_at_start(&self, tcp: &Tcp, endpoints: Endpoints) -> bool {
        first_phase(&self.ever_crashed, tcp, endpoints) == Phase::Open
    }

    /// # Panics
    /// If the path has neither a connection nor TCP.
    #[inline]
    pub(super) fn find_or_add(&mut self, links: &Links, path: Path) -> ConnectionId {
        self.find(path.endpoints).unwrap_or_else(|| {
            let tcp = *links.tcp_on(&path).expect("only a link with TCP gets a connection");
            let mut connection = Connection::new(links, path, tcp, first_phase(&self.ever_crashed, &tcp, path.endpoints));
            if let Some(State::Lone(message)) = self.current.remove(&path.endpoints) {
                // This does nothing if a crash has closed the connection since.
                connection.send_small(message);
            }
            self.add(connection)
        })
    }

    pub(super) fn add(&mut self, connection: Connection) -> ConnectionId {
        let endpoints = connection.path.endpoints;
        let id = ConnectionId::try_from(self.connections.insert(connection)).expect("memory ends before 2^32 connections");
        let replaced = self.current.insert(endpoints, State::Full(id));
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
        // They are about to become orphans, which a further crash of this node leaves as they are.
        self.by_node.remove(&node).unwrap_or_default()
    }

    /// Frees the forgettable connections, whenever the table has doubled. No id may be in use, except by events.
    #[inline]
    pub(super) fn sweep_if_grown(&mut self, now: Time) {
        if self.connections.len() > self.count_max.max(SWEPT_COUNT_MIN) {
            self.sweep(now);
        }
        if self.current.len() == self.current.capacity() {
            self.sweep_lone_messages(now);
        }
    }

    #[cold]
    fn sweep_lone_messages(&mut self, now: Time) {
        let is_needed = |(_, state): &(Endpoints, State)| !matches!(state, State::Lone(lone) if lone.acknowledged_at() < now);
        let needed: Vec<(Endpoints, State)> = self.current.drain().filter(is_needed).collect();
        // Leave room for twice as many again, so that sweeping takes constant time for each message.
        self.current.reserve(3 * needed.len() + 64);
        self.current.extend(needed);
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

#[inline(always)]
fn first_phase(ever_crashed: &HashSet<NodeId>, tcp: &Tcp, (from, to): Endpoints) -> Phase {
    let was_reset = ever_crashed.contains(&from) || ever_crashed.contains(&to);
    if tcp.opening == Opening::AtStart && !was_reset { Phase::Open } else { Phase::Closed }
}
