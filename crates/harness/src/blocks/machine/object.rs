//! The kinds of object that a scenario can choose, and the requests that each kind supports.

use super::{Access, Request};
use crate::jobs::job::ClientOperation;
use quorate_derive::Choice;

/// The type of value stored under each key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Choice)]
pub enum Object {
    /// Registers with reads, writes, compare-and-set, and transactions of reads and writes.
    Kv,
    /// Append-only lists; an update appends a value, a read returns the whole list, and a transaction combines several of these.
    ListAppend,
    /// Counters; an update adds its amount, and a read returns the sum.
    Counter,
    /// Locks; each acquisition returns an increasing fencing token, which the release must present.
    Lock,
}

/// Offset between successive values that a transaction writes to the same key. It exceeds every operation number, which keeps all
/// values unique.
const VALUE_STRIDE: u64 = 10_000_000_000;

impl Object {
    /// Whether clients write values, to which a scenario can give a size.
    pub fn has_values(self) -> bool {
        matches!(self, Object::Kv | Object::ListAppend)
    }

    /// Converts a scenario's operation into a request. Writes use `operation_number + 1` as their value, which makes values
    /// unique.
    pub fn request(self, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        let value = operation_number + 1;
        Ok(match (self, operation) {
            (Object::Kv | Object::ListAppend | Object::Counter, ClientOperation::Read { key }) => Request::Read(*key),
            (Object::Kv | Object::ListAppend, ClientOperation::Update { key, .. }) => Request::Write(*key, value),
            (Object::Kv | Object::ListAppend, ClientOperation::Transaction(operations)) => {
                Request::Transaction(build_accesses(value, operations)?)
            }
            (Object::Kv, ClientOperation::CompareAndSet { key, expected }) => {
                Request::Cas { key: *key, expected: *expected, value }
            }
            (Object::Counter, ClientOperation::Update { key, amount }) => Request::Add(*key, *amount),
            (Object::Lock, ClientOperation::Acquire { key, owner }) => Request::Acquire { key: *key, owner: *owner },
            (Object::Lock, ClientOperation::Release { key, owner, token }) => {
                Request::Release { key: *key, owner: *owner, token: *token }
            }
            (Object::Kv, _) => {
                return Err(format!("a register does not support {}; for locks set object = \"lock\"", operation.name()));
            }
            (Object::ListAppend, _) => {
                return Err(format!("a list does not support {}; use reads, updates and transactions", operation.name()));
            }
            (Object::Counter, _) => {
                return Err(format!("a counter does not support {}; use reads and updates", operation.name()));
            }
            (Object::Lock, _) => return Err(format!("a lock does not support {}; use lock operations", operation.name())),
        })
    }
}

/// The accesses of a transaction. Repeated writes to a key have different values, so that reads can tell them apart.
fn build_accesses(value: u64, operations: &[ClientOperation]) -> Result<Vec<Access>, String> {
    let mut accesses = Vec::with_capacity(operations.len());
    for operation in operations {
        accesses.push(match operation {
            ClientOperation::Read { key } => Access::Read(*key),
            ClientOperation::Update { key, .. } => {
                let is_same_key = |access: &&Access| matches!(access, Access::Write(written, _) if written == key);
                let earlier_writes = accesses.iter().filter(is_same_key).count();
                Access::Write(*key, value + earlier_writes as u64 * VALUE_STRIDE)
            }
            _ => {
                return Err(format!("a transaction may contain only reads and updates, not {}", operation.name()));
            }
        });
    }
    Ok(accesses)
}
