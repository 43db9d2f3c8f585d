//! Finds conflicting commands. Two commands conflict if they share a key, and at least one of them may change it.

use super::message::{Id, Value};
use quorate::machine::{Access, Request};
use quorate::prelude::{ChunkSet, NodeId, VersionVector};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct KeyUse {
    pub(super) key: u32,
    pub(super) is_write: bool,
}

impl KeyUse {
    pub(super) fn conflicting(self) -> impl Iterator<Item = KeyUse> {
        let reads = self.is_write.then_some(KeyUse { is_write: false, ..self });
        reads.into_iter().chain([KeyUse { is_write: true, ..self }])
    }
}

/// A transaction may use a key several times.
pub(super) fn key_uses(value: &Value) -> impl Iterator<Item = KeyUse> {
    let (single, accesses): (_, &[Access]) = match value.command.as_ref().map(|command| &command.request) {
        None | Some(Request::Change(_)) => (None, &[]),
        Some(Request::Transaction(accesses)) => (None, accesses),
        Some(Request::Read(key)) => (Some(KeyUse { key: *key, is_write: false }), &[]),
        Some(
            Request::Write(key, _)
            | Request::Add(key, _)
            | Request::Cas { key, .. }
            | Request::Acquire { key, .. }
            | Request::Release { key, .. },
        ) => (Some(KeyUse { key: *key, is_write: true }), &[]),
    };
    single.into_iter().chain(accesses.iter().map(|access| match *access {
        Access::Read(key) => KeyUse { key, is_write: false },
        Access::Write(key, _) => KeyUse { key, is_write: true },
    }))
}

/// Instances by the keys of their commands.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct KeyIndex(ChunkSet<(KeyUse, Id)>);

impl KeyIndex {
    pub(super) fn insert(&mut self, id: Id, value: &Value) {
        for key_use in key_uses(value) {
            self.0.insert((key_use, id));
        }
    }

    pub(super) fn remove(&mut self, id: Id, value: &Value) {
        for key_use in key_uses(value) {
            self.0.remove(&(key_use, id));
        }
    }

    /// The instances that read or write a key.
    pub(super) fn users(&self, key: u32) -> impl Iterator<Item = Id> {
        let first = (KeyUse { key, is_write: false }, Id { origin: NodeId(0), number: 0 });
        self.0.range(first..).take_while(move |(key_use, _)| key_use.key == key).map(|(_, id)| *id)
    }

    /// The instances of one coordinator with numbers above `after`, up to `last`.
    pub(super) fn between(&self, key_use: KeyUse, origin: NodeId, after: u32, last: u32) -> impl DoubleEndedIterator<Item = Id> {
        let entry = |number| (key_use, Id { origin, number });
        self.0.range(entry(after)..=entry(last)).map(|(_, id)| *id).filter(move |id| id.number > after)
    }

    /// The last conflicting instance of each coordinator.
    pub(super) fn latest_conflicts(&self, value: &Value) -> VersionVector {
        let mut latest = VersionVector::default();
        for key_use in key_uses(value).flat_map(KeyUse::conflicting) {
            self.latest(key_use).for_each(|id| latest.raise(id.origin, id.number));
        }
        latest
    }

    /// The conflicting instances on which `value` does not depend. Some may appear twice.
    pub(super) fn missed_by(&self, value: &Value) -> impl Iterator<Item = Id> {
        key_uses(value).flat_map(KeyUse::conflicting).flat_map(move |key_use| {
            let missed = self.latest(key_use).filter(move |last| !value.depends_on(*last));
            missed.flat_map(move |last| self.between(key_use, last.origin, value.deps.count(last.origin), last.number))
        })
    }

    fn latest(&self, key_use: KeyUse) -> impl Iterator<Item = Id> {
        let last_below = move |origin| {
            let (found, id) = self.0.range(..(key_use, Id { origin, number: 0 })).next_back()?;
            (*found == key_use).then_some(*id)
        };
        std::iter::successors(last_below(NodeId(u32::MAX)), move |id| last_below(id.origin))
    }
}
