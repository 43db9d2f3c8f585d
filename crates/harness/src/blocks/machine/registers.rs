//! The registers of the state machine, one per key.

use super::paged_map::PagedMap;
use super::{Access, Changes, Request, Response};
use quorate_derive::Wire;
use quorate_engine::wire::Sink;
use quorate_engine::{UpdateId, Wire};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Registers {
    by_key: PagedMap<Register>,
    /// The wrapping sum of the digests of all registers, maintained incrementally.
    pub(super) digest: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
struct Register {
    #[wire(value)]
    value: u64,
    /// The id of the write that set the value.
    update: UpdateId,
    /// Caches [`Register::compute_digest`].
    #[wire(skip)]
    digest: u64,
}

impl Registers {
    pub(super) fn read(&self, request: &Request) -> Option<Response> {
        match request {
            Request::Read(key) => Some(Response::Value(self.value(*key))),
            Request::Transaction(accesses) => {
                let keys = accesses.iter().filter_map(Access::read_key);
                Some(Response::Values(keys.map(|key| self.value(key)).collect()))
            }
            _ => None,
        }
    }

    pub(super) fn apply(&mut self, request: &Request, update: UpdateId, changes: &mut Changes) -> Option<Response> {
        Some(match request {
            Request::Read(key) => Response::Value(self.value(*key)),
            Request::Write(key, value) => {
                changes.record(self.set(*key, *value, update));
                Response::Done
            }
            Request::Cas { key, expected, value } => match self.value(*key) {
                current if current == *expected => {
                    changes.record(self.set(*key, *value, update));
                    Response::Swapped
                }
                current => Response::Held(current),
            },
            Request::Transaction(accesses) => {
                let mut read_values = Vec::new();
                for access in accesses {
                    match *access {
                        Access::Read(key) => read_values.push(self.value(key)),
                        Access::Write(key, value) => changes.record(self.set(key, value, update)),
                    }
                }
                Response::Values(read_values)
            }
            _ => return None,
        })
    }

    /// For each key in both states, yields (its latest update in `previous`, its latest update in `self`).
    pub(super) fn replacements(&self, previous: &Registers) -> impl Iterator<Item = (UpdateId, UpdateId)> {
        let replacement = |(key, old): &(u32, Register)| self.by_key.get(*key).map(|new| (old.update, new.update));
        previous.by_key.iter().filter_map(replacement)
    }

    pub(super) fn updates(&self) -> impl Iterator<Item = UpdateId> {
        self.by_key.iter().map(|(_, register)| register.update)
    }

    /// Each key and value, in ascending order of keys.
    pub(super) fn values(&self) -> impl Iterator<Item = (u32, u64)> {
        self.by_key.iter().map(|(key, register)| (*key, register.value))
    }

    pub(super) fn compute_digest(&self) -> u64 {
        self.by_key.iter().fold(0, |sum, (key, register)| sum.wrapping_add(register.compute_digest(*key)))
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.len() as usize
    }

    fn value(&self, key: u32) -> Option<u64> {
        self.by_key.get(key).map(|register| register.value)
    }

    /// Writes a value and returns the superseded update, if any.
    fn set(&mut self, key: u32, value: u64, update: UpdateId) -> Option<UpdateId> {
        let mut register = Register { value, update, digest: 0 };
        register.digest = register.compute_digest(key);
        let old = self.by_key.insert(key, register);
        self.digest = self.digest.wrapping_add(register.digest);
        let old = old?;
        self.digest = self.digest.wrapping_sub(old.digest);
        Some(old.update)
    }
}

/// Like a `ChunkMap`. The encoding of a [`PagedMap`] has another digest, which would change the digests of runs.
impl Wire for Registers {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.by_key.len());
        self.by_key.iter().for_each(|entry| entry.encode(sink));
    }
}

impl Register {
    fn compute_digest(self, key: u32) -> u64 {
        (key, (self.value, self.update)).wire_digest()
    }
}
