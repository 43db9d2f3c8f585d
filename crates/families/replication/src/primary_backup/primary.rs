//! The primary role. A *view* is a numbered configuration with one primary and its backups. In a new view, the primary first
//! brings its backups up to date and asks the view server (the coordinator) to activate the view. The primary then orders client
//! commands, replicates them, and replies once they are durable.

use super::actor::Ctx;
use super::log::{Entry, Log, Position};
use super::message::{Append, AppendReason, Message, Timer, View};
use super::monitor::Fact;
use super::options::{Mistake, Mode};
use super::replica::{Replica, Role};
use quorate::machine::{Command, Request};
use quorate::retransmission::{ResendTimer, SMALL_TRANSFER_ENTRIES_MAX};
use quorate_engine::{NodeId, OpId, SharedContent};
use std::collections::VecDeque;
use std::ops::Range;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct PrimaryState {
    /// Whether the view has been activated. Only then does the primary serve clients.
    pub(super) is_active: bool,
    view: u32,
    /// Length of the log when the view began.
    view_start: u32,
    /// The number of the latest confirmation round. Before the primary serves a read, all backups must confirm in a new round
    /// that they are still in this view.
    read_round: u32,
    backups: Vec<BackupProgress>,
    /// Reads that are waiting for confirmation, in order of arrival.
    pending_reads: VecDeque<PendingRead>,
    resend_timer: ResendTimer,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingRead {
    /// The confirmation round that all backups must answer before this read is served.
    round: u32,
    operation: OpId,
    request: Request,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct BackupProgress {
    node: NodeId,
    /// Number of entries that are durable at the backup. `None` until the backup has caught up.
    durable_count: Option<u32>,
    /// Number of entries that were sent to the backup.
    sent_count: u32,
    /// The latest confirmation round that the backup has answered.
    read_round: u32,
    /// How often the resend timer has fired since the backup's last reply. Retransmission starts at the second tick, because at
    /// the first tick the reply may still be in flight.
    unanswered_tick_count: u32,
    /// The latest large catch-up, until the backup has acknowledged it.
    catch_up: Option<CatchUp>,
}

/// Every message that was ahead of a catch-up on the link causes another `LogMismatch`. The primary ignores those for a while.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct CatchUp {
    /// The length of the log at the time of sending.
    end: u32,
    /// The length of the wait, in ticks of the resend timer. It doubles with each repetition.
    wait_ticks: u32,
    remaining_ticks: u32,
}

const CATCH_UP_WAIT_TICKS_MAX: u32 = 32;

fn is_large(indices: &Range<u32>) -> bool {
    indices.len() as u64 > SMALL_TRANSFER_ENTRIES_MAX
}

impl PrimaryState {
    pub(super) fn new(view: &View, view_start: u32) -> PrimaryState {
        let initial_progress = |&node: &NodeId| BackupProgress {
            node,
            durable_count: None,
            sent_count: view_start,
            read_round: 0,
            unanswered_tick_count: 0,
            catch_up: None,
        };
        let backups = view.backups.iter().map(initial_progress).collect();
        PrimaryState { view: view.number, view_start, backups, ..PrimaryState::default() }
    }

    /// Number of entries that are durable at every backup; `u32::MAX` if there are no backups.
    fn durable_count_at_backups(&self) -> u32 {
        self.backups.iter().map(|backup| backup.durable_count.unwrap_or(0)).min().unwrap_or(u32::MAX)
    }

    /// The latest round that every backup has confirmed.
    fn confirmed_round(&self) -> u32 {
        self.backups.iter().map(|backup| backup.read_round).min().unwrap_or(self.read_round)
    }

    /// Sends the log entries at `indices` to one backup. An empty range probes the backup without sending entries.
    fn send_entries(&self, ctx: Ctx<'_, '_>, log: &Log, committed: u32, to: NodeId, reason: AppendReason, indices: Range<u32>) {
        let first_index = indices.start.min(indices.end);
        let append = Append {
            view: self.view,
            view_start_length: self.view_start,
            read_round: self.read_round,
            previous_view: log.view_before(first_index),
            first_index,
            committed_count: committed,
            entries: SharedContent::new(log.range(first_index..indices.end).to_vec()),
        };
        ctx.send(to, Message::Append(reason, append));
    }

    fn set_resend_timer(&mut self, ctx: Ctx<'_, '_>) {
        self.resend_timer.arm(ctx, Timer::Resend, ctx.options().resend_interval);
    }

    /// Sends the commit index to all backups, if the view is active.
    pub(super) fn send_heartbeat(&self, ctx: Ctx<'_, '_>, committed_count: u32) {
        if self.is_active {
            let backups = self.backups.iter().map(|backup| backup.node);
            ctx.multicast(backups, Message::Heartbeat { view: self.view, committed_count });
        }
    }
}

impl Replica {
    fn primary_state(&mut self) -> Option<&mut PrimaryState> {
        match &mut self.role {
            Role::Primary(primary) => Some(primary),
            _ => None,
        }
    }

    /// Sends each backup an empty `Append` to find out how much of the backup's log matches. Runs once the primary's log is
    /// durable, so that a restart cannot change the entries with which the view starts.
    pub(super) fn probe_backups(&mut self, ctx: Ctx<'_, '_>) {
        let (log, committed) = (&self.log, self.committed_count);
        let Role::Primary(primary) = &mut self.role else { return };
        for backup in &primary.backups {
            primary.send_entries(ctx, log, committed, backup.node, AppendReason::New, primary.view_start..primary.view_start);
        }
        primary.set_resend_timer(ctx);
        self.try_activate(ctx);
    }

    /// Activates the view, or asks the view server to do so. Does nothing until the primary's `Joined` record is durable and, in
    /// synchronous mode, all backups have caught up.
    fn try_activate(&mut self, ctx: Ctx<'_, '_>) {
        let (options, joined_view) = (ctx.options(), self.joined_view());
        let Role::Primary(primary) = &mut self.role else { return };
        let are_backups_ready =
            options.mode == Mode::Asynchronous || primary.backups.iter().all(|backup| backup.durable_count.is_some());
        if primary.is_active || joined_view != primary.view || !are_backups_ready {
            return;
        }
        match options.view_server {
            None => self.activate(ctx),
            Some(server) => {
                ctx.send(server, Message::Activate(primary.view));
                primary.set_resend_timer(ctx);
            }
        }
    }

    /// Handles `Activated`: the view server has recorded the view as active.
    pub(super) fn handle_activated(&mut self, ctx: Ctx<'_, '_>, view: u32) {
        if self.primary_state().is_some_and(|primary| primary.view == view && !primary.is_active) {
            self.activate(ctx);
        }
    }

    fn activate(&mut self, ctx: Ctx<'_, '_>) {
        let Some(primary) = self.primary_state() else { return };
        primary.is_active = true;
        let (view, view_start) = (primary.view, primary.view_start);
        ctx.fact(Fact::Primary { view, entry_count: view_start });
        // Commit the entries inherited from earlier views. They include every acknowledged entry, and are durable by now.
        if self.commit(ctx, view_start) {
            ctx.fact(Fact::Acknowledged { view, entry_count: self.committed_count });
        }
        for (operation, request) in self.queued_requests.take() {
            self.request(ctx, operation, request);
        }
        self.send_new_entries(ctx);
    }

    /// Handles a client's request as the active primary.
    pub(super) fn handle_request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        if let Some(answer) = self.machine().cached_response(operation) {
            return ctx.reply(operation, answer.clone());
        }
        if !request.may_change_state() {
            return self.handle_read(ctx, operation, request);
        }
        self.operations_awaiting_commit.insert(operation);
        if !self.log.has_unapplied(operation) {
            let (view, primary) = (self.latest_view, self.id);
            self.append_entry(ctx, Entry { view, primary, command: Command { operation, request } });
            if self.journal.sync_if_idle(ctx) {
                self.send_new_entries(ctx);
            }
            self.commit_and_answer(ctx);
        }
    }

    /// Serves a read. To rule out writes by a newer primary, every backup must first confirm that it is still in this view, in a
    /// round that starts after the read arrived. Skips the confirmation in asynchronous mode, and if no newer primary can exist
    /// (there is no view server or no backup).
    fn handle_read(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        let options = ctx.options();
        let has_no_backups = self.primary_state().is_none_or(|primary| primary.backups.is_empty());
        if options.mode == Mode::Asynchronous || options.view_server.is_none() || has_no_backups {
            return ctx.reply(operation, self.machine().read(&request));
        }
        let Some(primary) = self.primary_state() else { return };
        primary.pending_reads.push_back(PendingRead { round: primary.read_round + 1, operation, request });
        // If a round is in flight, this read's round starts when the current round completes.
        if primary.confirmed_round() == primary.read_round {
            self.start_confirmation_round(ctx);
        }
    }

    /// Asks every backup, with an empty `Append`, to confirm that it is still in this view.
    fn start_confirmation_round(&mut self, ctx: Ctx<'_, '_>) {
        let (log, committed) = (&self.log, self.committed_count);
        let Role::Primary(primary) = &mut self.role else { return };
        primary.read_round += 1;
        for backup in &primary.backups {
            primary.send_entries(ctx, log, committed, backup.node, AppendReason::New, backup.sent_count..backup.sent_count);
        }
        primary.set_resend_timer(ctx);
    }

    /// Replicates unsent entries to the backups that have caught up.
    fn send_new_entries(&mut self, ctx: Ctx<'_, '_>) {
        let sendable_len = self.sendable_entry_count(ctx);
        let (log, committed) = (&self.log, self.committed_count);
        let Role::Primary(primary) = &mut self.role else { return };
        let mut has_sent = false;
        for index in 0..primary.backups.len() {
            let BackupProgress { node, durable_count, sent_count, .. } = primary.backups[index];
            if durable_count.is_some() && sent_count < sendable_len {
                primary.send_entries(ctx, log, committed, node, AppendReason::New, sent_count..sendable_len);
                primary.backups[index].sent_count = sendable_len;
                has_sent = true;
            }
        }
        if has_sent {
            primary.set_resend_timer(ctx);
        }
    }

    /// Length of the log prefix that may be replicated: the whole log in synchronous mode, and only the locally durable ones in
    /// asynchronous mode.
    fn sendable_entry_count(&self, ctx: Ctx<'_, '_>) -> u32 {
        match ctx.options().mode {
            Mode::Synchronous => self.log.len(),
            Mode::Asynchronous => self.durable_entry_count(ctx),
        }
    }

    /// Runs when more of the log has become durable. `has_started_sync` is true if the next fsync has just started. Synchronous
    /// mode sends entries to the backups when their local fsync starts, so that the fsync and the replication overlap.
    pub(super) fn handle_durable_entries(&mut self, ctx: Ctx<'_, '_>, has_started_sync: bool) {
        self.try_activate(ctx);
        self.commit_and_answer(ctx);
        if has_started_sync || ctx.options().mode == Mode::Asynchronous {
            self.send_new_entries(ctx);
        }
    }

    /// Commits the entries that are durable and answers their clients, then answers the reads whose round is confirmed.
    fn commit_and_answer(&mut self, ctx: Ctx<'_, '_>) {
        let local_durable_count = self.durable_entry_count(ctx);
        let Some(primary) = self.primary_state().filter(|primary| primary.is_active) else { return };
        let view = primary.view;
        let commit_count = match ctx.options().mode {
            Mode::Synchronous => local_durable_count.min(primary.durable_count_at_backups()),
            Mode::Asynchronous => local_durable_count,
        };
        if self.commit(ctx, commit_count) {
            ctx.fact(Fact::Acknowledged { view, entry_count: self.committed_count });
        }
        let Some(primary) = self.primary_state() else { return };
        let last_confirmed_round = primary.confirmed_round();
        let ready_count = primary.pending_reads.iter().take_while(|read| read.round <= last_confirmed_round).count();
        let ready_reads: Vec<_> = primary.pending_reads.drain(..ready_count).collect();
        let needs_round = !primary.pending_reads.is_empty() && last_confirmed_round == primary.read_round;
        for PendingRead { operation, request, .. } in ready_reads {
            ctx.reply(operation, self.machine().read(&request));
        }
        if needs_round {
            self.start_confirmation_round(ctx);
        }
    }

    /// Handles `Acked`: records how many entries are durable at a backup.
    pub(super) fn handle_acked(&mut self, ctx: Ctx<'_, '_>, from: NodeId, view: u32, read_round: u32, durable_count: u32) {
        let durable_count = durable_count.min(self.log.len());
        let Some(primary) = self.primary_state().filter(|primary| primary.view == view) else { return };
        let Some(backup) = primary.backups.iter_mut().find(|backup| backup.node == from) else { return };
        let is_first_ack = backup.durable_count.is_none();
        backup.durable_count = Some(durable_count.max(backup.durable_count.unwrap_or(0)));
        backup.sent_count = backup.sent_count.max(durable_count);
        backup.read_round = backup.read_round.max(read_round);
        backup.unanswered_tick_count = 0;
        backup.catch_up.take_if(|catch_up| durable_count >= catch_up.end);
        if primary.is_active {
            self.commit_and_answer(ctx);
            if is_first_ack {
                self.send_new_entries(ctx);
            }
        } else {
            self.try_activate(ctx);
        }
    }

    /// Handles `LogMismatch`: sends the backup all entries after the prefix that the two logs share.
    pub(super) fn handle_log_mismatch(&mut self, ctx: Ctx<'_, '_>, from: NodeId, view: u32, view_ends: &[Position]) {
        let sendable_len = self.sendable_entry_count(ctx);
        let (log, committed) = (&self.log, self.committed_count);
        let Role::Primary(primary) = &mut self.role else { return };
        if primary.view != view {
            return;
        }
        let Some(index) = primary.backups.iter().position(|backup| backup.node == from) else { return };
        let (backup, missing) = (&mut primary.backups[index], log.common_prefix_len(view_ends)..sendable_len);
        if is_large(&missing) {
            if backup.catch_up.is_some_and(|catch_up| catch_up.remaining_ticks > 0) {
                return;
            }
            let wait_ticks = backup.catch_up.map_or(2, |catch_up| (2 * catch_up.wait_ticks).min(CATCH_UP_WAIT_TICKS_MAX));
            backup.catch_up = Some(CatchUp { end: sendable_len, wait_ticks, remaining_ticks: wait_ticks });
        }
        let is_repeat = backup.durable_count.is_some() && missing.start < backup.sent_count;
        (backup.sent_count, backup.unanswered_tick_count) = (sendable_len, 0);
        ctx.repeating_if(is_repeat, |ctx| primary.send_entries(ctx, log, committed, from, AppendReason::CatchUp, missing));
        primary.set_resend_timer(ctx);
    }

    /// Retransmits the messages that have gone unanswered.
    pub(super) fn handle_resend_timer(&mut self, ctx: Ctx<'_, '_>) {
        let options = ctx.options();
        let sendable_len = self.sendable_entry_count(ctx);
        let (log, committed, joined_view) = (&self.log, self.committed_count, self.joined_view());
        let Role::Primary(primary) = &mut self.role else { return };
        primary.resend_timer.fired();
        if joined_view != primary.view {
            return; // the backups are not probed until the primary's `Joined` record is durable
        }
        let mut awaits_answers = !primary.is_active;
        for index in 0..primary.backups.len() {
            if let Some(CatchUp { remaining_ticks: ticks @ 1.., .. }) = &mut primary.backups[index].catch_up {
                *ticks -= 1;
                awaits_answers = true;
            }
            let BackupProgress { node, durable_count, sent_count, read_round, .. } = primary.backups[index];
            if durable_count.is_none_or(|durable_count| durable_count < sent_count) || read_round < primary.read_round {
                primary.backups[index].unanswered_tick_count += 1;
                awaits_answers = true;
                if primary.backups[index].unanswered_tick_count > 1 {
                    let mut unacknowledged_entries = match durable_count {
                        Some(durable_count) => durable_count..sent_count,
                        // The backup's position is unknown, so resend from the start of this view.
                        None => primary.view_start..sendable_len,
                    };
                    if is_large(&unacknowledged_entries) {
                        // The entries may still be on a slow link, so only probe. `LogMismatch` shows that they were lost.
                        unacknowledged_entries.start = unacknowledged_entries.end;
                    }
                    primary.backups[index].sent_count = unacknowledged_entries.end;
                    primary.send_entries(ctx, log, committed, node, AppendReason::Retry, unacknowledged_entries);
                }
            }
        }
        // This planted mistake drops unresponsive backups without a view change, so a deposed primary keeps serving clients.
        if options.mistake == Some(Mistake::TwoPrimaries) && primary.is_active {
            let ticks_max = options.failure_timeout.div_ceil(options.resend_interval);
            primary.backups.retain(|backup| u64::from(backup.unanswered_tick_count) < ticks_max);
        }
        if awaits_answers {
            primary.set_resend_timer(ctx);
        }
        self.try_activate(ctx);
        self.commit_and_answer(ctx);
    }

    /// Steps down as primary. Requeues the pending reads, which the next view serves or redirects.
    pub(super) fn step_down(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Primary(primary) = std::mem::replace(&mut self.role, Role::Idle) else { return };
        ctx.cancel_timer(Timer::Resend);
        if primary.is_active {
            ctx.fact(Fact::Deposed(primary.view));
        }
        self.queued_requests.extend(primary.pending_reads.into_iter().map(|read| (read.operation, read.request)));
    }
}
