//! The counters of the state machine, one per key.

use super::paged_map::PagedMap;
use super::{Changes, Request, Response};
use quorate_derive::Wire;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{UpdateId, Wire};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Counters {
    pub(super) by_key: ChunkMap<u32, i64>,
    /// The ids of all additions. Not encoded, because [`super::ResponseCache`] lists the same operations.
    #[wire(skip)]
    pub(super) updates: PagedMap<UpdateId>,
    /// The wrapping sum of the digests of all counters, maintained incrementally.
    #[wire(skip)]
    pub(super) digest: u64,
}

impl Counters {
    pub(super) fn read(&self, request: &Request) -> Option<Response> {
        match request {
            Request::Read(key) => Some(Response::Count(self.by_key.get(key).copied().unwrap_or(0))),
            _ => None,
        }
    }

    pub(super) fn apply(&mut self, request: &Request, update: UpdateId, changes: &mut Changes) -> Option<Response> {
        let Request::Add(key, amount) = request else { return self.read(request) };
        let before = self.by_key.get(key).copied();
        // Sums wrap around, so that they do not depend on the order of the additions.
        let after = before.unwrap_or(0).wrapping_add(*amount);
        self.by_key.insert(*key, after);
        let old_digest = before.map_or(0, |sum| digest(*key, sum));
        self.digest = self.digest.wrapping_sub(old_digest).wrapping_add(digest(*key, after));
        self.updates.push(update);
        changes.has_changed = true;
        Some(Response::Done)
    }

    pub(super) fn compute_digest(&self) -> u64 {
        self.by_key.iter().map(|(key, sum)| digest(*key, *sum)).fold(0, u64::wrapping_add)
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }
}

fn digest(key: u32, sum: i64) -> u64 {
    (key, sum).wire_digest()
}
