//! The requests that clients send to a CRDT, and the values that clients read. All data types share these two enums.

use super::TextEdit;
use quorate_derive::Wire;
use std::fmt;

/// A client request. [`super::Crdt::prepare`] turns a request into a type-specific operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    /// The generic update, whose meaning depends on the data type:
    /// - a counter, or the entry `key` of a map or cart, grows by `amount`;
    /// - the register `key` is set to `value`;
    /// - a set gains the element `key`;
    /// - a text gains one letter at a random position.
    Add {
        key: u32,
        /// Negative only for types that can decrease.
        amount: i64,
        /// The value to write to a register. No other request has the same value.
        #[wire(value)]
        value: u64,
    },
    /// Subtracts `amount` (at least 1) from a counter or an entry, removes the element `key` from a set, or deletes a character.
    Remove { key: u32, amount: i64 },
    /// Removes the entry `key` from a map, resets a counter to zero, or deletes a whole text.
    Clear { key: u32 },
    /// Applies a sequence of edits to a text.
    Edit(Vec<TextEdit>),
    /// Moves a tree node other than the root (node 0) and its subtree to a new parent. Creates the node if it does not exist.
    /// If `parent` is `None`, the replica picks a parent at random.
    Move { node: u32, parent: Option<u32> },
    /// Reads the value. Types without keys ignore the key.
    Read { key: u32 },
    /// Writes `value`, which is unique to this request, to a multi-value register. The write supersedes the values in `replaced`,
    /// which the client has read; concurrent values remain as siblings.
    Write {
        key: u32,
        #[wire(value)]
        value: u64,
        replaced: Vec<u64>,
    },
    /// Asks a replica of a bounded counter to give half of its decrement rights to the replica with the fewest known rights.
    TransferRights,
}

/// The client-visible value of a data type, or of one of its keys.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub enum Value {
    Number(i64),
    /// The value of a register; `None` before the first write.
    Register(#[wire(value)] Option<u64>),
    /// The siblings (concurrent values) of a multi-value register, in ascending order.
    Siblings(#[wire(value)] Vec<u64>),
    /// Whether a set contains the element that was read.
    IsPresent(bool),
    /// The elements of a set, in ascending order.
    Elements(Vec<u32>),
    /// `(key, value)` for each entry of a map, cart or set of registers, sorted by key.
    Entries(Vec<(u32, Value)>),
    Text(String),
    /// `(node, parent)` for every tree node except the root, sorted by node.
    Tree(Vec<(u32, u32)>),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Number(number) => write!(f, "{number}"),
            Value::Register(Some(value)) => write!(f, "{value}"),
            Value::Register(None) => f.write_str("nothing"),
            Value::Siblings(values) => write!(f, "{values:?}"),
            Value::IsPresent(is_present) => write!(f, "{is_present}"),
            Value::Elements(elements) => write!(f, "{elements:?}"),
            Value::Entries(entries) => write_in_braces(f, entries.iter().map(|(key, value)| format!("{key}: {value}"))),
            Value::Text(text) => write!(f, "{text:?}"),
            Value::Tree(parents) => write_in_braces(f, parents.iter().map(|(node, parent)| format!("{node} below {parent}"))),
        }
    }
}

fn write_in_braces(f: &mut fmt::Formatter<'_>, items: impl Iterator<Item = String>) -> fmt::Result {
    write!(f, "{{{}}}", items.collect::<Vec<_>>().join(", "))
}
