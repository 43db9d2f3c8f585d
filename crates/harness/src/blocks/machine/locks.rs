//! The locks of the state machine, one per key. Each grant carries a fencing token greater than all earlier ones, so that a
//! resource can reject a client that has lost the lock without knowing it (Burrows, "The Chubby lock service for loosely-coupled
//! distributed systems", OSDI 2006, §2.4, "sequencers"; Kleppmann, "How to do distributed locking", 2016).
//!
//! Acquiring is idempotent: a client that already holds the lock gets the same token again. A release names the token of its
//! grant, so a delayed release cannot end a later grant. Locks do not expire.

use super::{Changes, Request, Response};
use quorate_derive::Wire;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{UpdateId, Wire};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Locks {
    by_key: ChunkMap<u32, Lock>,
    /// The wrapping sum of the digests of all locks, maintained incrementally.
    #[wire(skip)]
    pub(super) digest: u64,
}

/// A lock that was granted at least once.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
struct Lock {
    /// The token of the latest grant.
    token: u64,
    /// The client that holds the lock, or `None` if it is free.
    owner: Option<u32>,
    /// The id of the latest grant or release.
    update: UpdateId,
}

impl Locks {
    /// The token of each lock that is held.
    pub(super) fn tokens(&self) -> impl Iterator<Item = (u32, u64)> {
        self.by_key.iter().filter(|(_, lock)| lock.owner.is_some()).map(|(key, lock)| (*key, lock.token))
    }

    pub(super) fn describe(&self) -> String {
        let describe_lock = |lock: &Lock| lock.owner.map_or("free".to_string(), |_| format!("held with token {}", lock.token));
        quorate_engine::trace::list_entries_briefly(self.by_key.iter().map(|(key, lock)| (key, describe_lock(lock))))
    }

    pub(super) fn apply(&mut self, request: &Request, update: UpdateId, changes: &mut Changes) -> Option<Response> {
        match *request {
            Request::Acquire { key, owner } => {
                let lock = self.by_key.get(&key);
                Some(match lock {
                    Some(Lock { owner: Some(holder), token, .. }) if *holder == owner => Response::Granted(*token),
                    Some(Lock { owner: Some(_), .. }) => Response::Busy,
                    _ => {
                        let token = lock.map_or(0, |lock| lock.token) + 1;
                        changes.record(self.set(key, Lock { token, owner: Some(owner), update }));
                        Response::Granted(token)
                    }
                })
            }
            Request::Release { key, owner, token } => Some(match self.by_key.get(&key) {
                Some(lock) if lock.owner == Some(owner) && lock.token == token => {
                    changes.record(self.set(key, Lock { token, owner: None, update }));
                    Response::Done
                }
                _ => Response::NotHeld,
            }),
            _ => None,
        }
    }

    /// For each lock in both states, yields (its latest update in `previous`, its latest update in `self`). The two are equal if
    /// the lock has not changed.
    pub(super) fn replacements(&self, previous: &Locks) -> impl Iterator<Item = (UpdateId, UpdateId)> {
        let replacement = |(key, old): (&u32, &Lock)| self.by_key.get(key).map(|new| (old.update, new.update));
        previous.by_key.iter().filter_map(replacement)
    }

    pub(super) fn updates(&self) -> impl Iterator<Item = UpdateId> {
        self.by_key.values().map(|lock| lock.update)
    }

    pub(super) fn compute_digest(&self) -> u64 {
        self.by_key.iter().map(|(key, lock)| lock.digest(*key)).fold(0, u64::wrapping_add)
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }

    /// Stores a lock's new state and returns the superseded update, if any.
    fn set(&mut self, key: u32, lock: Lock) -> Option<UpdateId> {
        let old = self.by_key.insert(key, lock);
        self.digest = self.digest.wrapping_add(lock.digest(key));
        let old = old?;
        self.digest = self.digest.wrapping_sub(old.digest(key));
        Some(old.update)
    }
}

impl Lock {
    fn digest(self, key: u32) -> u64 {
        ((key, self.token), (self.owner, self.update)).wire_digest()
    }
}
