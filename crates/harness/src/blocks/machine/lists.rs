//! The append-only lists of the state machine, one per key.

use super::paged_map::PagedMap;
use super::{Access, Changes, Request, Response};
use quorate_derive::Wire;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{UpdateId, Wire};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Lists {
    by_key: ChunkMap<u32, List>,
    /// The ids of all updates that appended a value. Not encoded, because [`super::ResponseCache`] lists the same operations.
    #[wire(skip)]
    pub(super) updates: PagedMap<UpdateId>,
    /// The wrapping sum of the digests of all lists, maintained incrementally.
    #[wire(skip)]
    pub(super) digest: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
struct List {
    #[wire(value)]
    values: Vec<u64>,
    /// Hash chain over `values`.
    #[wire(skip)]
    values_digest: u64,
}

impl Lists {
    pub(super) fn read(&self, request: &Request) -> Option<Response> {
        match request {
            Request::Read(key) => Some(Response::List(self.values(*key))),
            Request::Transaction(accesses) => {
                let keys = accesses.iter().filter_map(Access::read_key);
                Some(Response::Lists(keys.map(|key| self.values(key)).collect()))
            }
            _ => None,
        }
    }

    pub(super) fn apply(&mut self, request: &Request, update: UpdateId, changes: &mut Changes) -> Option<Response> {
        let response = match request {
            Request::Read(_) => return self.read(request),
            Request::Write(key, value) => {
                self.append(*key, *value, changes);
                Response::Done
            }
            Request::Transaction(accesses) => {
                let mut read_values = Vec::new();
                for access in accesses {
                    match *access {
                        Access::Read(key) => read_values.push(self.values(key)),
                        Access::Write(key, value) => self.append(key, value, changes),
                    }
                }
                Response::Lists(read_values)
            }
            _ => return None,
        };
        if changes.has_changed {
            self.updates.push(update);
        }
        Some(response)
    }

    /// The digest of all lists, computed from scratch.
    pub(super) fn compute_digest(&self) -> u64 {
        let digest = |(key, list): (&u32, &List)| {
            (*key, list.values.iter().fold(0, |chain, value| chain_digest(chain, *value))).wire_digest()
        };
        self.by_key.iter().map(digest).fold(0, u64::wrapping_add)
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }

    /// Each key with its values, in ascending order of keys.
    pub(super) fn entries(&self) -> impl Iterator<Item = (u32, &[u64])> {
        self.by_key.iter().map(|(key, list)| (*key, list.values.as_slice()))
    }

    fn values(&self, key: u32) -> Vec<u64> {
        self.by_key.get(&key).map_or_else(Vec::new, |list| list.values.clone())
    }

    fn append(&mut self, key: u32, value: u64, changes: &mut Changes) {
        let list = self.by_key.entry(key).or_default();
        let old_digest = if list.values.is_empty() { 0 } else { (key, list.values_digest).wire_digest() };
        list.values.push(value);
        list.values_digest = chain_digest(list.values_digest, value);
        self.digest = self.digest.wrapping_sub(old_digest).wrapping_add((key, list.values_digest).wire_digest());
        changes.has_changed = true;
    }
}

fn chain_digest(chain: u64, value: u64) -> u64 {
    (chain, value).wire_digest()
}
