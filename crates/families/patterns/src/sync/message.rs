//! Messages, log records and the timer of state synchronisation. Nodes push their updates, and periodically announce a *version*
//! (a digest of their registers). If two versions differ, the nodes run anti-entropy with `Compare` and `Repair`.

use quorate::prelude::*;
use quorate::sorted_map::SortedMap;
use quorate_engine::SharedContent;
use quorate_epidemic::newest::{Entry, Timestamp};

/// All registers of a node, by key.
pub type State = SortedMap<u32, Entry>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// The sender's full state, sent after a change.
    State(SharedContent<State>),
    /// An entry that has changed.
    Delta(Entry),
    /// Announces the sender's version.
    Version {
        /// The digest of all registers.
        digest: u64,
        /// The highest Lamport time of any entry.
        highest_lamport_time: u64,
    },
    /// The reply to a `Version` that differs from the local version. Lists the key and timestamp of every local entry.
    #[kind(recovery)]
    Compare(SharedContent<Vec<(u32, Timestamp)>>),
    /// The reply to `Compare`, or to a `Repair` that requests keys. Carries the entries that the receiver lacks.
    #[kind(recovery)]
    Repair {
        entries: SharedContent<Vec<Entry>>,
        /// The keys whose entries are newer at the receiver. The receiver sends those entries back.
        requested_keys: Vec<u32>,
    },
}

impl Message {
    /// Returns a copy for a Byzantine node to send, with a value or a digest raised by a random number in `1..=1024`.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        match &mut corrupted {
            Message::Delta(entry) => entry.value = entry.value.wrapping_add(1 + random % 1024),
            Message::Version { digest, .. } => *digest = digest.wrapping_add(1 + random % 1024),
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

/// The timer for the periodic version announcement.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct AnnounceVersion;
