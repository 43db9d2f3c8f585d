//! What the messages and replies of primary-backup replication promise to be on disk, and which only an active primary may send.

use super::actor::PrimaryBackupNode;
use super::message::{Message, Record, ReplicaReport, View};
use super::options::{Mode, Options};
use quorate_engine::actions::{ActionCheck, DurableState, LeaderActions, LeaderClaim, PromiseResult, Reply, require_durable};
use quorate_engine::collections::ChunkSet;
use quorate_engine::{NodeId, OpId};

pub(super) const CHECKS: &[ActionCheck<PrimaryBackupNode>] =
    &[ActionCheck::durable_promises::<OnDisk>(), ActionCheck::leader_actions::<Claims>()];

#[derive(Clone, Default)]
struct OnDisk {
    entry_count: u32,
    /// The operations of all entries, including truncated ones.
    operations: ChunkSet<OpId>,
    joined_view: u32,
    /// On the view server: the latest view, and the latest active one.
    started_view: u32,
    active_view: u32,
}

impl OnDisk {
    fn require_joined(&self, view: u32) -> PromiseResult {
        require_durable(self.joined_view >= view, format_args!("the record that it has joined view {view}"))
    }
}

impl DurableState<PrimaryBackupNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Entry(entry) => {
                self.entry_count += 1;
                self.operations.insert(entry.command.operation);
            }
            Record::Truncated(length) => self.entry_count = self.entry_count.min(*length),
            Record::Joined(view) => self.joined_view = self.joined_view.max(*view),
            Record::View(view) => self.started_view = self.started_view.max(view.number),
            Record::Active(view) => self.active_view = self.active_view.max(*view),
            Record::TailTorn | Record::RecordLost | Record::ViewsLost => {}
        }
    }

    fn check_message(&self, options: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match *message {
            Message::Acked { view, durable_count, .. } => {
                self.require_joined(view)?;
                require_durable(self.entry_count >= durable_count, format_args!("entry {durable_count}"))
            }
            Message::Ping(ReplicaReport { joined_view: view, .. }) | Message::Activate(view) => self.require_joined(view),
            Message::View(View { number, .. }) if options.view_server == Some(from) => {
                require_durable(self.started_view >= number, format_args!("view {number}"))
            }
            Message::Activated(view) => require_durable(self.active_view >= view, format_args!("the activation of view {view}")),
            _ => Ok(()),
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, PrimaryBackupNode>) -> PromiseResult {
        require_durable(!reply.request.may_change_state() || self.operations.contains(&reply.operation), "the command")
    }
}

struct Claims;

impl LeaderActions<PrimaryBackupNode> for Claims {
    /// A primary also sends entries before its view is active, but no heartbeats.
    fn claim_of_message(_: &Options, message: &Message) -> Option<LeaderClaim> {
        if let Message::Heartbeat { view, .. } = *message { Some(LeaderClaim::LeaderOf(view.into())) } else { None }
    }

    /// In asynchronous mode, a primary serves clients until it learns of its successor.
    fn claim_of_reply(options: &Options, _: &Reply<'_, PrimaryBackupNode>) -> Option<LeaderClaim> {
        Some(if options.mode == Mode::Synchronous { LeaderClaim::LatestLeader } else { LeaderClaim::Leader })
    }
}
