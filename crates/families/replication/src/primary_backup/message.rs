//! The messages, log records and timers of primary-backup replication. The *view server* is the node that picks the primary. A
//! replica has *joined* a view once its log has caught up with the primary's. A view becomes *active*, and may serve clients,
//! once the backups have joined and the view server has recorded the activation.

use super::log::{Entry, Position, ViewEnds};
use quorate::machine::{Access, Request};
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::collections::CompactSort;
use quorate_engine::{NodeId, SharedContent};

/// A configuration: the primary and its backups. Every change of configuration starts a new view.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct View {
    /// Starts at 1; 0 means "no view yet".
    pub number: u32,
    pub primary: NodeId,
    /// The replicas that must have a command before the client gets a reply, in ascending order.
    pub backups: Vec<NodeId>,
    /// The last active view before this view, or 0. The primary of this view must have joined that view.
    pub last_active_view: u32,
    /// The end of the primary's log when the view server chose the primary. A primary whose log is now shorter must not lead.
    pub min_position: Position,
}

impl View {
    /// Creates a view that places no requirements on the primary's log.
    pub fn new(number: u32, primary: NodeId, backups: Vec<NodeId>) -> View {
        View { number, primary, backups, last_active_view: 0, min_position: Position::default() }
    }

    /// The placeholder used before the first view.
    pub fn none() -> View {
        View::new(0, NodeId(0), Vec::new())
    }
}

/// The state that a replica reports to the view server.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct ReplicaReport {
    /// The current view. 0 after a restart, until the replica learns of a view.
    pub view: u32,
    /// The latest view that the replica has joined. 0 if there is none, or if the log has been damaged since.
    pub joined_view: u32,
    /// Whether the tail of the log was unreadable, so that entries may be missing.
    pub has_torn_tail: bool,
    pub position: Position,
}

/// Entries that the primary sends to a backup.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Append {
    pub view: u32,
    /// Length of the primary's log when the view began.
    pub view_start_length: u32,
    /// Before serving reads, the primary has the backups confirm its role. This numbers those rounds; `Acked` echoes the number.
    pub read_round: u32,
    /// The view of the entry before `first_index`, for the log matching check.
    pub previous_view: u32,
    pub first_index: u32,
    pub committed_count: u32,
    pub entries: SharedContent<Vec<Entry>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AppendReason {
    /// A first transmission. An `Append` without entries asks the backup to confirm that it is still in the view.
    New,
    /// A retransmission of entries that may have been lost.
    Retry,
    /// The response to a backup's `LogMismatch`.
    CatchUp,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// From the primary to a backup. Statistics count four kinds: new entries, confirmation request, retransmission and catch-up.
    #[kind("append")]
    #[kind("confirm", 0: AppendReason::New, 1: append, if append.entries.is_empty())]
    #[kind("append-again", retry, 0: AppendReason::Retry)]
    #[kind("transfer", recovery, 0: AppendReason::CatchUp)]
    Append(#[wire(skip)] AppendReason, Append),
    /// From a backup to the primary: acknowledges entries that are on the backup's disk.
    Acked {
        view: u32,
        /// The highest [`Append::read_round`] that the backup has seen.
        read_round: u32,
        /// Number of entries that are on the backup's disk and match the primary's log.
        durable_count: u32,
    },
    /// From a backup to the primary: the entries sent do not continue the backup's log. `view_ends` summarises that log.
    #[kind("behind", recovery)]
    LogMismatch { view: u32, view_ends: ViewEnds },
    /// From the primary to its backups, at regular intervals.
    #[kind(heartbeat)]
    Heartbeat { view: u32, committed_count: u32 },
    /// From a replica to the view server, at regular intervals.
    #[kind(heartbeat)]
    Ping(ReplicaReport),
    /// The current view, from the view server to the replicas, or from a replica to a stale primary.
    View(View),
    /// From the primary to the view server: requests the activation of the given view.
    Activate(u32),
    /// From the view server to the primary: confirms that the given view is active.
    Activated(u32),
    /// Without a view server: a primary whose log may be incomplete requests the logs of all other replicas.
    #[kind("fetch", recovery)]
    FetchLog,
    /// The reply to `FetchLog`. `view` is the latest view that the sender knows of.
    #[kind("copied", recovery)]
    FetchedLog { view: u32, entries: SharedContent<Vec<Entry>> },
}

impl Message {
    /// Returns a tampered copy of this message for a byzantine node to send, or `None` to send the original. Changes a written
    /// value, an entry count, a view's primary, or a replica's claim to have joined a view.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Append(_, Append { entries, .. }) | Message::FetchedLog { entries, .. } => {
                *entries = forge_entries(entries, random)?;
            }
            Message::Acked { durable_count: count, .. } | Message::Heartbeat { committed_count: count, .. } => {
                *count = count.saturating_add(1 + (random % 8) as u32);
            }
            Message::LogMismatch { view_ends, .. } => _ = view_ends.pop()?,
            Message::Ping(report) => {
                report.joined_view = if report.joined_view == 0 { report.view } else { 0 };
                report.position.length = report.position.length.saturating_add((random % 8) as u32);
            }
            Message::View(view) => {
                let index = (random % view.backups.len().max(1) as u64) as usize;
                std::mem::swap(view.backups.get_mut(index)?, &mut view.primary);
                view.backups.compact_sort();
            }
            Message::Activate(_) | Message::Activated(_) | Message::FetchLog => return None,
        }
        (forged != *self).then_some(forged)
    }
}

/// Alters the command of one randomly chosen entry. Returns `None` if there is nothing to alter.
fn forge_entries(entries: &[Entry], random: u64) -> Option<SharedContent<Vec<Entry>>> {
    let mut entries = entries.to_vec();
    let index = (random % entries.len().max(1) as u64) as usize;
    let increment = 1 + random / 64 % 1024;
    match &mut entries.get_mut(index)?.command.request {
        Request::Write(_, value) | Request::Cas { value, .. } => *value = value.wrapping_add(increment),
        Request::Transaction(accesses) => {
            let value = accesses.iter_mut().find_map(|access| match access {
                Access::Write(_, value) => Some(value),
                Access::Read(_) => None,
            })?;
            *value = value.wrapping_add(increment);
        }
        Request::Add(_, amount) => *amount = amount.wrapping_add_unsigned(increment),
        Request::Acquire { owner, .. } | Request::Release { owner, .. } => *owner = owner.wrapping_add(1),
        Request::Read(_) | Request::Change(_) => return None,
    }
    Some(SharedContent::new(entries))
}

/// A record in the write-ahead log of a replica or of the view server.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// Replica: the next entry of the log.
    Entry(Entry),
    /// Replica: the log was truncated to this number of entries.
    Truncated(u32),
    /// Replica: the log has caught up with the primary's in this view.
    Joined(u32),
    /// Replica: the tail of the log was unreadable.
    TailTorn,
    /// Replica: a durable record could not be read, so entries are missing.
    RecordLost,
    /// View server: the next view.
    View(View),
    /// View server: the view with this number has become active.
    Active(u32),
    /// View server: earlier view records were lost.
    ViewsLost,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Replicas send a heartbeat; the view server checks for silent replicas.
    Heartbeat,
    /// Retransmits messages that may have been lost.
    Resend,
}
