//! One level of a cache. A fetch takes a lease before it asks for a value, and presents it with the value. The lease lets the
//! cache refuse a value that an invalidation has overtaken (Nishtala et al., "Scaling Memcache at Facebook", NSDI 2013, §3.2.1).

use super::eviction::{Eviction, EvictionOrder};
use super::{CachingActor, Event, Row};
use quorate::prelude::*;

/// A cached row. `T` holds the times from which the protocol derives its expiry.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Entry<T> {
    pub row: Row,
    pub times: T,
}

/// The fetches of a key since its last fill. They share one token, which the first fill spends.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Lease {
    token: u64,
    /// The newest version that an invalidation has named.
    version_min: u32,
    holder_count: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Level<T> {
    capacity: u32,
    checks_leases: bool,
    entries: ChunkMap<u32, Entry<T>>,
    order: EvictionOrder,
    leases: ChunkMap<u32, Lease>,
    tokens: IdGenerator,
}

impl<T: Copy + Default> Level<T> {
    pub(crate) fn new(capacity: u32, eviction: Eviction, checks_leases: bool) -> Level<T> {
        Level { capacity, checks_leases, order: EvictionOrder::new(eviction), ..Level::default() }
    }

    /// Looks a key up, and counts that as a use.
    pub(crate) fn read(&mut self, key: u32) -> Option<Entry<T>> {
        self.order.note_read(key);
        self.peek(key)
    }

    pub(crate) fn peek(&self, key: u32) -> Option<Entry<T>> {
        self.entries.get(&key).copied()
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = (u32, Row)> {
        self.entries.iter().map(|(key, entry)| (*key, entry.row))
    }

    /// Returns the token for [`Level::fill`].
    pub(crate) fn grant_lease<A: Actor>(&mut self, ctx: &Context<'_, A>, key: u32) -> u64 {
        let new_lease = || Lease { token: self.tokens.next(ctx), version_min: 0, holder_count: 0 };
        let lease = self.leases.entry(key).or_insert_with(new_lease);
        lease.holder_count += 1;
        lease.token
    }

    /// Stores an entry if its lease allows that. If this spends the token, returns the number of fetches that held it.
    pub(crate) fn fill<A: CachingActor>(
        &mut self,
        ctx: &mut Context<'_, A>,
        key: u32,
        token: u64,
        entry: Entry<T>,
    ) -> Option<u32> {
        let lease = self.leases.get(&key).copied().filter(|lease| lease.token == token);
        if self.checks_leases {
            let cached_version = self.peek(key).map_or(0, |cached| cached.row.version);
            if entry.row.version < lease?.version_min.max(cached_version) {
                ctx.fact(Event::FillRefused { key, version: entry.row.version });
                return None;
            }
        }
        self.entries.insert(key, entry);
        self.order.insert(key);
        if self.entries.len() > self.capacity as usize
            && let Some(victim) = self.order.victim()
        {
            self.remove(victim);
        }
        let holder_count = lease?.holder_count;
        self.leases.remove(&key);
        Some(holder_count)
    }

    /// Drops the key's entry if it is older than `version`, and bars the current fetches from storing such an entry.
    pub(crate) fn invalidate(&mut self, key: u32, version: u32) {
        if self.peek(key).is_some_and(|entry| entry.row.version < version) {
            self.remove(key);
        }
        if let Some(lease) = self.leases.get_mut(&key) {
            lease.version_min = lease.version_min.max(version);
        }
    }

    pub(crate) fn remove(&mut self, key: u32) {
        self.entries.remove(&key);
        self.order.remove(key);
    }
}
