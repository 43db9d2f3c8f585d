//! The digests of the nodes' replicated states. Two are equal exactly if the states have the same *form* (`_equality.py`).
//!
//! The digest of a run includes them, and recordings store that. So each is the digest of the state as a message, unless that
//! would join unequal states or part equal ones.

use crate::value::{Collection, Value};
use quorate_engine::NodeId;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::random::mix;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Compared {
    /// See [`Value::form_digest`].
    pub(crate) form: u64,
    /// Normalised.
    pub(crate) value: Value,
}

#[derive(Default)]
pub(crate) struct Agreement {
    /// The latest state of each node. Only the value of a set is kept.
    states: ChunkMap<NodeId, Compared>,
    /// For each of their forms: its digest, and the number of its nodes.
    groups: ChunkMap<u64, (u64, u32)>,
    digests: ChunkSet<u64>,
}

impl Agreement {
    /// Returns the digest.
    pub(crate) fn replace(&mut self, node: NodeId, mut state: Compared) -> u64 {
        self.take(node);
        let (digest, count) = self.groups.entry(state.form).or_insert_with(|| {
            let mut digest = state.value.digest();
            while !self.digests.insert(digest) {
                digest = mix(digest, state.form);
            }
            (digest, 0)
        });
        *count += 1;
        if !matches!(state.value, Value::Items(Collection::Set, _)) {
            state.value = Value::None;
        }
        self.states.insert(node, state);
        *digest
    }

    /// Like [`Agreement::replace`], for a state that is a set.
    pub(crate) fn change(&mut self, node: NodeId, gained: &Compared, lost: &Compared) -> u64 {
        let mut state = self.take(node).expect("the first state of a node is whole");
        state.form = state.form.wrapping_add(gained.form).wrapping_sub(lost.form);
        if let (Value::Items(_, items), Some(lost)) = (&mut state.value, lost.value.as_items()) {
            if !lost.is_empty() {
                items.retain(|item| lost.binary_search(item).is_err());
            }
            for item in gained.value.parts() {
                items.insert(items.partition_point(|other| other < item), item.clone());
            }
        }
        self.replace(node, state)
    }

    fn take(&mut self, node: NodeId) -> Option<Compared> {
        let state = self.states.remove(&node)?;
        let (digest, count) = self.groups.get_mut(&state.form)?;
        *count -= 1;
        if *count == 0 {
            self.digests.remove(digest);
            self.groups.remove(&state.form);
        }
        Some(state)
    }
}
