//! Requests to the replicated state machine, and its responses. The unnamed `u32` in a request is the key.

use quorate_derive::Wire;
use quorate_engine::workload::AdminCommand;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// Return the object under a key.
    Read(u32),
    /// Set a register, or append to a list.
    Write(u32, #[wire(value)] u64),
    /// Set a register if it holds the expected value, or no value if `expected` is `None`.
    Cas {
        key: u32,
        #[wire(value)]
        expected: Option<u64>,
        #[wire(value)]
        value: u64,
    },
    /// Perform all accesses atomically.
    Transaction(Vec<Access>),
    /// Add to a counter.
    Add(u32, i64),
    /// Acquire a lock.
    Acquire { key: u32, owner: u32 },
    /// Release a lock.
    Release {
        key: u32,
        owner: u32,
        /// The token that came with the grant.
        token: u64,
    },
    /// An admin command, such as a membership change. It does not affect the state machine.
    Change(AdminCommand),
}

/// One access of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Access {
    /// Return the object under a key, including the transaction's own earlier writes.
    Read(u32),
    /// Set a register, or append to a list.
    Write(u32, #[wire(value)] u64),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The write, addition or release took effect.
    Done,
    /// The value of the register.
    Value(#[wire(value)] Option<u64>),
    /// The compare-and-set wrote its value.
    Swapped,
    /// The compare-and-set failed, because the register holds this value.
    Held(#[wire(value)] Option<u64>),
    /// The register values that a transaction read, in order.
    Values(#[wire(value)] Vec<Option<u64>>),
    /// The values of the list, in order.
    List(#[wire(value)] Vec<u64>),
    /// The lists that a transaction read, in order.
    Lists(#[wire(value)] Vec<Vec<u64>>),
    /// The value of the counter.
    Count(i64),
    /// The client holds the lock with this fencing token, which is higher than all earlier ones.
    Granted(u64),
    /// Another client holds the lock.
    Busy,
    /// The client does not hold the lock, or holds it with another token.
    NotHeld,
}

impl Access {
    /// Returns the key if this access is a read.
    pub(super) fn read_key(&self) -> Option<u32> {
        match self {
            Access::Read(key) => Some(*key),
            Access::Write(..) => None,
        }
    }
}

impl Request {
    /// Whether the request may change the state machine.
    pub fn may_change_state(&self) -> bool {
        match self {
            Request::Read(_) | Request::Change(_) => false,
            Request::Write(..) | Request::Cas { .. } | Request::Add(..) => true,
            Request::Acquire { .. } | Request::Release { .. } => true,
            Request::Transaction(accesses) => accesses.iter().any(|access| matches!(access, Access::Write(..))),
        }
    }

    /// The key and value that the client has observed through `response`. For a lock, the value is the token, or 0 if the client
    /// does not hold the lock.
    pub fn observed_value(&self, response: &Response) -> Option<(u32, u64)> {
        match (self, response) {
            (Request::Write(key, value), _) | (Request::Cas { key, value, .. }, Response::Swapped) => Some((*key, *value)),
            (Request::Read(key), Response::Value(value)) | (Request::Cas { key, .. }, Response::Held(value)) => {
                value.map(|value| (*key, value))
            }
            (Request::Acquire { key, .. }, Response::Granted(token)) => Some((*key, *token)),
            (Request::Acquire { key, .. } | Request::Release { key, .. }, _) => Some((*key, 0)),
            _ => None,
        }
    }
}
