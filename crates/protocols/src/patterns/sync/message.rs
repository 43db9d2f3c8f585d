//! Messages, log records and the timer of state synchronisation.

use crate::epidemic::newest::{Entry, Timestamp};
use crate::sorted::Sorted;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::{OpId, SharedContent};

/// All registers of a node, by key.
pub type State = Sorted<u32, Entry>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::corrupt)]
pub enum Message {
    /// The full state of a node that has changed.
    State(SharedContent<State>),
    /// An entry that has changed.
    Delta(Entry),
    /// Announces the version of the sender.
    Version {
        /// The digest of all registers.
        digest: u64,
        /// The greatest counter of all timestamps.
        newest: u64,
    },
    /// The receiver has another version than the sender. Contains the timestamp of each entry of the sender.
    #[kind(recovery)]
    Compare(SharedContent<Vec<(u32, Timestamp)>>),
    /// Entries that the receiver lacks.
    #[kind(recovery)]
    Repair {
        entries: SharedContent<Vec<Entry>>,
        /// The keys whose entries the sender lacks.
        wanted: Vec<u32>,
    },
}

impl Message {
    /// Returns the message as a Byzantine node would send it: increases a value or a digest by 1 to 1024.
    fn corrupt(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        match &mut corrupted {
            Message::Delta(entry) => entry.value = entry.value.wrapping_add(1 + choice % 1024),
            Message::Version { digest, .. } => *digest = digest.wrapping_add(1 + choice % 1024),
            Message::State(_) | Message::Compare(_) | Message::Repair { .. } => return None,
        }
        Some(corrupted)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Record {
    pub entry: Entry,
    /// The client's operation if the write originated at this node; `None` if it came from a peer.
    pub operation: Option<OpId>,
}

/// Announces the version of the node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Interval;
