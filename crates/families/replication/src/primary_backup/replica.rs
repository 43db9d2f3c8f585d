//! The replica state and the view changes that primaries and backups share. A *view* is a numbered configuration of one primary
//! and its backups. A replica has *joined* a view once its log has caught up with the primary's. The *view server* picks the
//! primary. See `recovery.rs` for restarts, `primary.rs` for the primary role, and `backup.rs` for the backup role.

use super::actor::Ctx;
use super::backup::BackupState;
use super::log::{Entry, Log};
use super::message::{Message, Record, ReplicaReport, Timer, View};
use super::monitor::Fact;
use super::options::Mistake;
use super::primary::PrimaryState;
use quorate::backlog::Backlog;
use quorate::disk_watch::DiskWatch;
use quorate::journal::Journal;
use quorate::machine::{Machine, Object, Request};
use quorate::retransmission::{RepeatedRequest, SMALL_TRANSFER_ENTRIES_MAX};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{NodeId, OpId, SharedContent, StateSummary};
use std::collections::VecDeque;

/// A node that stores the data, as primary or backup.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    pub(super) id: NodeId,
    /// The write-ahead log on disk. Its records are numbered, and include the entries of `log`.
    pub(super) journal: Journal,
    disk_watch: DiskWatch,
    pub(super) log: Log,
    /// `(record number, log length after that record)` for each entry that is not durable yet.
    unsynced_entries: VecDeque<(u64, u32)>,
    /// Number of entries that are on disk. Invariant: at most the length of the log.
    pub(super) synced_entry_count: u32,
    machine: Machine,
    /// Number of applied entries. Invariant: `applied_count <= committed_count <= log.len()`.
    applied_count: u32,
    /// Number of entries that this replica knows to be committed.
    pub(super) committed_count: u32,
    pub(super) log_status: LogStatus,
    /// `(record number, view)` of a `Joined` record that is not durable yet.
    pending_join: Option<(u64, u32)>,
    /// The number of the record with which recovery marked the log as damaged, or 0. The replica sends no reports to the view
    /// server until that record is durable.
    pub(super) damage_record_number: u64,
    /// The highest view number seen. Messages from earlier views are rejected.
    pub(super) latest_view: u32,
    /// The current view. `None` after a restart, until the replica learns of a view.
    pub(super) view: Option<View>,
    pub(super) role: Role,
    /// Requests queued until there is an active primary.
    pub(super) queued_requests: Backlog<Request>,
    /// Operations that this primary has logged but not yet answered.
    pub(super) operations_awaiting_commit: ChunkSet<OpId>,
    /// The requests for this replica's log since it last entered a view.
    log_fetches: RepeatedRequest,
}

/// What is known about the completeness of a replica's log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum LogStatus {
    /// The log has never caught up with a primary's, because the disk is new or was replaced.
    Fresh,
    /// The log caught up with the primary's in this view and has not been damaged since.
    Joined(u32),
    /// The tail of the log was unreadable, so entries may be missing.
    Torn,
    /// A durable record could not be read, so the log is incomplete.
    Lost,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Role {
    /// Waiting for a view that includes this replica.
    Idle,
    /// Without a view server: the primary may have lost entries, and is fetching the other replicas' logs. Maps each replica that
    /// has replied to `(its latest view, its entries)`.
    CollectingLogs(ChunkMap<NodeId, (u32, SharedContent<Vec<Entry>>)>),
    Primary(PrimaryState),
    Backup(BackupState),
}

impl Replica {
    pub(super) fn summary(&self) -> StateSummary {
        let role = match self.role {
            Role::Idle => "idle",
            Role::CollectingLogs(_) => "recovers",
            Role::Primary(_) => "primary",
            Role::Backup(_) => "backup",
        };
        let values =
            [("view", self.latest_view.into()), ("committed", self.committed_count.into()), ("log", self.log.len().into())];
        StateSummary::new(role, values).highlighted_if(matches!(self.role, Role::Primary(_)))
    }

    pub(super) fn new(id: NodeId, object: Object) -> Replica {
        Replica {
            id,
            journal: Journal::recovered(0),
            disk_watch: DiskWatch::default(),
            log: Log::default(),
            unsynced_entries: VecDeque::new(),
            synced_entry_count: 0,
            machine: Machine::new(object),
            applied_count: 0,
            committed_count: 0,
            log_status: LogStatus::Fresh,
            pending_join: None,
            damage_record_number: 0,
            latest_view: 0,
            view: None,
            role: Role::Idle,
            queued_requests: Backlog::default(),
            operations_awaiting_commit: ChunkSet::new(),
            log_fetches: RepeatedRequest::default(),
        }
    }

    pub fn log(&self) -> &Log {
        &self.log
    }

    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// The latest view that this replica has joined. 0 if there is none, or if the log has been damaged since.
    pub fn joined_view(&self) -> u32 {
        match self.log_status {
            LogStatus::Joined(view) => view,
            LogStatus::Fresh | LogStatus::Torn | LogStatus::Lost => 0,
        }
    }

    /// The current view number if this replica is the active primary, and `None` otherwise.
    pub fn active_primary_view(&self) -> Option<u32> {
        match &self.role {
            Role::Primary(primary) if primary.is_active => self.view.as_ref().map(|view| view.number),
            _ => None,
        }
    }

    /// Appends an entry to the in-memory log and to the journal, without syncing the journal.
    pub(super) fn append_entry(&mut self, ctx: Ctx<'_, '_>, entry: Entry) {
        let record = self.journal.append(ctx, Record::Entry(entry.clone()));
        self.log.push(entry);
        self.unsynced_entries.push_back((record, self.log.len()));
    }

    /// Removes all entries after the first `length`.
    pub(super) fn truncate(&mut self, ctx: Ctx<'_, '_>, length: u32) {
        if length >= self.log.len() {
            return;
        }
        self.journal.append(ctx, Record::Truncated(length));
        self.log.truncate(length);
        self.synced_entry_count = self.synced_entry_count.min(length);
        for (_, length_after_record) in &mut self.unsynced_entries {
            *length_after_record = length.min(*length_after_record);
        }
        self.committed_count = self.committed_count.min(length);
        if self.applied_count > length {
            self.rebuild_state_machine(ctx);
        }
    }

    /// Rebuilds the state machine after applied commands were truncated from the log. This happens to a former primary that
    /// applied commands before its backups had received them (asynchronous mode).
    fn rebuild_state_machine(&mut self, ctx: Ctx<'_, '_>) {
        let old_machine = std::mem::replace(&mut self.machine, Machine::new(ctx.options().object));
        // The replica no longer holds the truncated updates. It reports the others again as it applies them.
        ctx.exclude_from_convergence();
        ctx.report_digest(self.machine.digest());
        self.applied_count = 0;
        self.log.mark_all_unapplied();
        self.apply_committed(ctx);
        self.machine.report_superseded_updates(ctx, &old_machine);
        ctx.report_digest(self.machine.digest());
    }

    /// Applies the committed entries and replies to their waiting clients. Returns whether any client was answered.
    fn apply_committed(&mut self, ctx: Ctx<'_, '_>) -> bool {
        let (applied_before, mut has_answered) = (self.applied_count, false);
        while self.applied_count < self.committed_count {
            let Entry { primary, command, .. } = self.log.entry(self.applied_count).clone();
            self.applied_count += 1;
            self.log.mark_applied(command.operation);
            let response = self.machine.execute(ctx, &command, primary);
            if self.operations_awaiting_commit.remove(&command.operation) {
                ctx.reply(command.operation, response);
                has_answered = true;
            }
        }
        if self.applied_count > applied_before {
            ctx.report_digest(self.machine.digest());
        }
        has_answered
    }

    /// Advances the commit index to `entry_count` and applies the entries. Returns whether any client was answered.
    pub(super) fn commit(&mut self, ctx: Ctx<'_, '_>, entry_count: u32) -> bool {
        self.committed_count = self.committed_count.max(entry_count.min(self.log.len()));
        self.apply_committed(ctx)
    }

    /// Number of entries that this replica treats as durable. With `Mistake::AnswerBeforeSync`, includes unsynced entries.
    pub(super) fn durable_entry_count(&self, ctx: Ctx<'_, '_>) -> u32 {
        if ctx.options().mistake == Some(Mistake::AnswerBeforeSync) { self.log.len() } else { self.synced_entry_count }
    }

    /// Appends a `Joined` record, which states that this replica has caught up with the primary of `view`. The replica counts as
    /// joined only once the record is durable.
    pub(super) fn append_joined_record(&mut self, ctx: Ctx<'_, '_>, view: u32) {
        if self.joined_view() < view && self.pending_join.is_none_or(|(_, pending_view)| pending_view < view) {
            let record = self.journal.append(ctx, Record::Joined(view));
            self.pending_join = Some((record, view));
        }
    }

    /// Handles a completed fsync of the first `upto` records: finishes joining a view, and acknowledges or commits the entries
    /// that are now durable.
    pub(super) fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.journal.synced(upto);
        while let Some((_, length)) = self.unsynced_entries.front().copied().filter(|(record, _)| *record <= upto) {
            self.unsynced_entries.pop_front();
            self.synced_entry_count = length;
        }
        if let Some((_, view)) = self.pending_join.take_if(|(record, _)| *record <= upto) {
            self.log_status = LogStatus::Joined(view);
            match self.role {
                Role::Primary(_) => self.probe_backups(ctx),
                _ => ctx.fact(Fact::CaughtUp(view)),
            }
        }
        let has_started_sync = self.journal.sync_if_idle(ctx);
        match self.role {
            Role::Primary(_) => self.handle_durable_entries(ctx, has_started_sync),
            Role::Backup(_) => self.acknowledge(ctx),
            Role::Idle | Role::CollectingLogs(_) => {}
        }
    }

    /// Leaves the current view, and takes the role that `view` assigns to this replica.
    pub(super) fn enter_view(&mut self, ctx: Ctx<'_, '_>, view: View) {
        self.step_down(ctx);
        self.latest_view = self.latest_view.max(view.number);
        self.log_fetches = RepeatedRequest::default();
        if view.primary == self.id {
            self.role = Role::Primary(PrimaryState::new(&view, self.log.len()));
            self.append_joined_record(ctx, view.number);
            self.journal.sync_if_idle(ctx);
        } else if view.backups.contains(&self.id) {
            ctx.fact(Fact::Backup(view.number));
            self.role = Role::Backup(BackupState::default());
        } else {
            self.role = Role::Idle;
        }
        self.view = Some(view);
        self.redirect_queued_requests(ctx);
    }

    /// Redirects queued clients if another node is the primary. Clients whose commands are already logged get no reply, because
    /// those commands may still take effect.
    fn redirect_queued_requests(&mut self, ctx: Ctx<'_, '_>) {
        let Some(primary) = self.view.as_ref().map(|view| view.primary).filter(|primary| *primary != self.id) else { return };
        self.operations_awaiting_commit.clear();
        for (operation, _) in self.queued_requests.take() {
            ctx.redirect(operation, primary);
        }
    }

    pub(super) fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        match &self.view {
            Some(view) if view.primary != self.id => ctx.redirect(operation, view.primary),
            _ if self.active_primary_view().is_some() => self.handle_request(ctx, operation, request),
            _ => self.queued_requests.push(operation, request),
        }
    }

    /// Reports this replica's state to the view server. A replica whose disk is hung stays silent, so that the view server drops
    /// the replica from the view.
    pub(super) fn send_report(&self, ctx: Ctx<'_, '_>) {
        let Some(server) = ctx.options().view_server else { return };
        if self.journal.durable_count() < self.damage_record_number
            || self.disk_watch.is_hung(ctx.options().missed_heartbeats_max())
        {
            return;
        }
        let view = self.view.as_ref().map_or(0, |view| view.number);
        let has_torn_tail = self.log_status == LogStatus::Torn;
        let report = ReplicaReport { view, joined_view: self.joined_view(), has_torn_tail, position: self.log.position() };
        ctx.send(server, Message::Ping(report));
    }

    /// Enters a newer view announced by the view server or by another replica.
    pub(super) fn handle_view(&mut self, ctx: Ctx<'_, '_>, from: NodeId, view: View) {
        let is_from_view_server = ctx.options().view_server == Some(from);
        let is_newer = match &self.view {
            Some(current) => view.number > current.number,
            // After a restart, trust only the view server: another replica's view may be outdated.
            None => is_from_view_server && view.number >= self.latest_view,
        };
        if !is_newer || view.primary == self.id && !(is_from_view_server && self.may_lead(&view)) {
            return;
        }
        self.enter_view(ctx, view);
        self.send_report(ctx);
    }

    /// Whether this replica may become the primary of `view`. The log must be as complete as when the view server chose this
    /// replica, and this replica must not have been in `view` before a restart.
    fn may_lead(&self, view: &View) -> bool {
        view.number > self.latest_view && self.joined_view() >= view.last_active_view && self.log.position() >= view.min_position
    }

    /// Returns whether to accept `from` as the primary of `view_number`. Enters that view if that view is new to this replica.
    pub(super) fn accept_primary(&mut self, ctx: Ctx<'_, '_>, from: NodeId, view_number: u32) -> bool {
        let has_view_server = ctx.options().view_server.is_some();
        let current_view = self.view.as_ref().map(|view| view.number);
        if current_view.is_none() && has_view_server {
            return false; // only the view server knows whether the sender is still the primary
        }
        if current_view == Some(view_number) {
            return self.view.as_ref().is_some_and(|view| view.primary == from);
        }
        if view_number < self.latest_view {
            if let Some(view) = self.view.as_ref().filter(|_| has_view_server) {
                ctx.send(from, Message::View(view.clone()));
            }
            return false;
        }
        self.enter_view(ctx, View::new(view_number, from, vec![self.id]));
        true
    }

    pub(super) fn timer(&mut self, ctx: Ctx<'_, '_>, timer: Timer) {
        match timer {
            Timer::Heartbeat => {
                if ctx.options().view_server.is_some() {
                    self.disk_watch.check(&self.journal);
                    self.send_report(ctx);
                }
                if let Role::Primary(primary) = &self.role {
                    primary.send_heartbeat(ctx, self.committed_count);
                }
                ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat_interval);
            }
            Timer::Resend => match &self.role {
                Role::Primary(_) => self.handle_resend_timer(ctx),
                Role::CollectingLogs(fetched_logs) => {
                    ctx.repeating(|ctx| {
                        ctx.multicast(ctx.others().iter().filter(|node| !fetched_logs.contains_key(node)), Message::FetchLog)
                    });
                    ctx.set_timer(Timer::Resend, ctx.options().resend_interval);
                }
                Role::Backup(_) | Role::Idle => {}
            },
        }
    }

    pub(super) fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::Append(_, append) => self.handle_append(ctx, from, append),
            Message::Heartbeat { view, committed_count } => self.handle_heartbeat(ctx, from, view, committed_count),
            Message::Acked { view, read_round, durable_count } => self.handle_acked(ctx, from, view, read_round, durable_count),
            Message::LogMismatch { view, view_ends } => self.handle_log_mismatch(ctx, from, view, &view_ends),
            Message::View(view) => self.handle_view(ctx, from, view),
            Message::Activated(view) => self.handle_activated(ctx, view),
            Message::FetchLog
                if u64::from(self.log.len()) > SMALL_TRANSFER_ENTRIES_MAX && !self.log_fetches.deserves_answer() => {}
            Message::FetchLog => {
                let entries = SharedContent::new(self.log.entries().to_vec());
                ctx.send(from, Message::FetchedLog { view: self.latest_view, entries });
            }
            Message::FetchedLog { view, entries } => self.handle_fetched_log(ctx, from, view, entries),
            Message::Ping(_) | Message::Activate(_) => {} // meant for a view server
        }
    }
}
