//! Shows the declared variables of every state of a search to a watcher.
//!
//! The reductions cannot hide a value: the watched variables are part of each node's fingerprint, so states that differ in them
//! are never merged, and a step that changes one is never idle.

use super::parts::hash_of;
use super::space::{FIRST_NODE, HAS_BEGUN, Space};
use super::step::SearchWorld;
use crate::base::collections::{HashMap, HashSet};
use crate::base::id::NodeId;
use crate::config::moment_watcher::WatcherRef;
use crate::config::state::State;
use crate::config::state::log::Snapshot;
use crate::protocol::actor::Actor;
use crate::world::NodeStatus;

/// The watched variables of a node that is up.
#[derive(Clone)]
pub(super) struct Watched {
    state: State,
    pub(super) hash: u64,
}

impl WatcherRef {
    pub(super) fn read(&self, world: &SearchWorld, id: NodeId) -> Option<Box<Watched>> {
        let node = Some(&world.nodes[id.index()]).filter(|node| node.status != NodeStatus::Down)?;
        let declared = node.actor.declared_state(&world.options);
        let state: State =
            declared.iter().filter(|(name, _)| self.0.reads(name)).map(|(name, value)| (name, value.clone())).collect();
        Some(Box::new(Watched { hash: hash_of(format!("{state:?}")), state }))
    }
}

/// Remembers the watcher's answers, because most states look the same to it.
pub(super) struct Moments {
    pub(super) watcher: WatcherRef,
    beginnings: HashMap<u64, bool>,
    declined: HashSet<u64>,
}

impl Moments {
    pub(super) fn new(watcher: WatcherRef) -> Moments {
        Moments { watcher, beginnings: HashMap::default(), declined: HashSet::default() }
    }

    /// Sets the slot [`HAS_BEGUN`] if the watcher begins at this state. Returns whether that has changed the state.
    pub(super) fn mark_beginning(&mut self, space: &Space, state: &mut [u32]) -> bool {
        if state[HAS_BEGUN] != 0 {
            return false;
        }
        let ask = || self.watcher.0.begins_at(&snapshot(space, state));
        let begins = *self.beginnings.entry(view_hash(space, state)).or_insert_with(ask);
        state[HAS_BEGUN] = begins.into();
        begins
    }

    pub(super) fn needs_path(&mut self, space: &Space, state: &[u32], is_lasting: bool) -> bool {
        let key = hash_of((view_hash(space, state), is_lasting));
        if state[HAS_BEGUN] == 0 || self.declined.contains(&key) {
            return false;
        }
        let is_needed = self.watcher.0.needs_path(&snapshot(space, state), is_lasting);
        if !is_needed {
            self.declined.insert(key);
        }
        is_needed
    }
}

fn watched_nodes<'s>(space: &'s Space, state: &'s [u32]) -> impl Iterator<Item = Option<&'s Watched>> {
    state[FIRST_NODE..space.first_message].iter().map(|part| space.parts.node(*part).watched.as_deref())
}

fn view_hash(space: &Space, state: &[u32]) -> u64 {
    watched_nodes(space, state).fold(0, |hash, node| hash_of((hash, node.map(|watched| watched.hash))))
}

fn snapshot(space: &Space, state: &[u32]) -> Snapshot {
    let states = watched_nodes(space, state).map(|node| node.map(|watched| watched.state.clone()));
    Snapshot { leader: None, states: (0..).map(NodeId).zip(states).collect() }
}
