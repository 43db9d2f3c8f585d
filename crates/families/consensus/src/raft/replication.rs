//! Log replication (Raft paper, §5.3, §5.4.2) for leaders and followers, and the application of committed entries. AppendEntries
//! uses fast backtracking by term, batching and pipelining (Ongaro's thesis, §10.2.2), and runs in parallel with the leader's own
//! disk write (thesis §10.2.1).

use super::config::Server;
use super::leader::{Awaited, Progress};
use super::log::{Entries, Entry, Index, Payload, Position, Term};
use super::marks;
use super::message::{Append, AppendReason, AppendResult, Message, Record, Timer};
use super::monitor::Fact;
use super::options::{Mistake, Options};
use super::server::{AfterSync, Ctx, Raft, Role};
use quorate::machine::{Command, Request};
use quorate_engine::collections::CompactSort;
use quorate_engine::{NodeId, OpId, SharedContent};

/// The most recently sent batch, as (first index, entries). Cached because the next follower probably needs the same entries.
type CachedBatch = Option<(Index, SharedContent<Entries>)>;

impl Raft {
    /// Handles AppendEntries (figure 2).
    pub(super) fn handle_append(&mut self, ctx: Ctx<'_, '_>, from: NodeId, reason: AppendReason, append: Append) {
        let Append { term, previous, ref entries, commit, round } = append;
        let (generation, is_heartbeat) = (self.me.generation, reason == AppendReason::Heartbeat);
        let response = |term, result, round| Message::AppendResponse { term, result, is_heartbeat, round, generation };
        // 1. "Reply false if term < currentTerm."
        if term < self.term {
            let result = AppendResult::Conflicts { missing: previous.index, hint: self.log.last_position() };
            return self.when_durable(ctx, AfterSync::Send(from, response(self.term, result, 0)));
        }
        self.observe_term(ctx, term);
        if self.leading_term().is_some() {
            return; // happens only if the term has two leaders, which the monitor reports
        }
        self.handle_leader_contact(ctx, from);
        // 2. "Reply false if log doesn't contain an entry at prevLogIndex whose term matches prevLogTerm." Entries in the
        // snapshot are committed, so the leader has them too.
        if previous.index > self.snapshot_index() && self.log.term(previous.index) != Some(previous.term) {
            if self.hold_early_append(&append) {
                return self.report_overdue_gap(ctx, from, round);
            }
            let index = self.log.last_with_term_at_most(previous.term, previous.index.saturating_sub(1));
            let hint = Position { term: self.log.term(index).unwrap_or(0), index };
            let result = AppendResult::Conflicts { missing: previous.index, hint };
            return self.when_durable(ctx, AfterSync::Send(from, response(term, result, round)));
        }
        self.merge_entries(ctx, previous.index, &entries.0);
        let mut match_index = previous.index + entries.0.len() as u64;
        if self.early_appends.is_some() {
            if !is_heartbeat {
                match_index = self.merge_early_appends(ctx, match_index, reason == AppendReason::Retry);
            }
            self.report_overdue_gap(ctx, from, round);
        }
        // 5. "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)."
        let commit = commit_for_follower(ctx.options(), commit, match_index);
        if commit.max(self.commit_index) > self.last_applied {
            self.commit_and_apply(ctx, commit);
        }
        if entries.0.is_empty() && !self.journal.is_durable() {
            // Acknowledge the heartbeat without waiting for the disk. `Matches(0)` claims nothing about the log, which is not
            // durable yet.
            ctx.send(from, response(term, AppendResult::Matches(0), round));
        } else {
            self.when_durable(ctx, AfterSync::Send(from, response(term, AppendResult::Matches(match_index), round)));
        }
    }

    /// AppendEntries, steps 3 and 4 (figure 2): "If an existing entry conflicts with a new one (same index but different terms),
    /// delete the existing entry and all that follow it. Append any new entries not already in the log."
    pub(super) fn merge_entries(&mut self, ctx: Ctx<'_, '_>, previous_index: Index, entries: &[SharedContent<Entry>]) {
        let compacted = self.snapshot_index();
        if ctx.options().has_mistake(Mistake::TruncateAlways) && (compacted..self.log.last_index()).contains(&previous_index) {
            self.truncate_log(ctx, previous_index + 1);
        }
        for (entry, index) in entries.iter().zip(previous_index + 1..) {
            match self.log.term(index) {
                _ if index <= compacted => continue,
                Some(term) if term == entry.term => continue,
                Some(_) => {
                    ctx.reached(marks::OVERWRITE);
                    self.truncate_log(ctx, index);
                }
                None => {}
            }
            self.append_shared_entry(ctx, entry.clone());
        }
    }

    pub(super) fn handle_append_result(&mut self, ctx: Ctx<'_, '_>, from: Server, term: Term, result: AppendResult, round: u64) {
        if !self.record_response(ctx, from, term, round) {
            return;
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(follower) = leader.followers.get_mut(from.node) else { return };
        match result {
            AppendResult::Matches(index) => {
                let index = if ctx.options().has_mistake(Mistake::MatchFromNext) { follower.next_index - 1 } else { index };
                follower.record_match(index);
                if index > 0 {
                    self.round_trips.answered_upto(ctx, from.node, index);
                }
            }
            AppendResult::Conflicts { missing, hint } => {
                if !follower.record_conflict(missing) {
                    return self.answer_reads(ctx);
                }
                self.round_trips.retain(|peer, _| peer != from.node);
                let last_common_index = self.log.last_with_term_at_most(hint.term, hint.index);
                follower.next_index = (last_common_index + 1).max(follower.match_index + 1);
            }
        }
        // Most responses need none of the following steps. Each condition only saves a call that would do nothing.
        if follower.next_index <= self.log.last_index() || follower.is_probing() {
            self.send_entries(ctx, from.node, AppendReason::New);
            self.report_backlog(ctx);
        }
        if self.commit_index < self.log.last_index() {
            self.advance_leader_commit(ctx);
        }
        if matches!(&self.role, Role::Leader(leader) if !leader.has_settled_membership || leader.transfer.is_some()) {
            self.advance_membership(ctx);
            self.send_timeout_now_if_ready(ctx);
        }
        self.answer_reads(ctx);
    }

    /// Records a follower's response to heartbeat round `round`. Returns `false` if the caller should ignore the response: this
    /// server no longer leads, the sender is unknown, or the response is from an older term or from a replaced disk.
    #[inline]
    pub(super) fn record_response(&mut self, ctx: Ctx<'_, '_>, from: Server, term: Term, round: u64) -> bool {
        self.observe_term(ctx, term);
        let Role::Leader(leader) = &mut self.role else { return false };
        let Some(follower) = leader.followers.get_mut(from.node) else { return false };
        if term < self.term || follower.generation > Some(from.generation) {
            return false;
        }
        if follower.generation < Some(from.generation) {
            // The node is new or has a new disk, so its progress starts from scratch.
            *follower = Progress::new(Some(from.generation), self.log.last_index());
            (leader.has_settled_membership, leader.awaited) = (false, Awaited::Unknown);
        }
        if !std::mem::replace(&mut follower.is_recently_active, true) {
            leader.heard_from.insert(from);
        }
        follower.acked_round = follower.acked_round.max(round);
        if ctx.options().has_mistake(Mistake::LeaseStartsAtResponse) {
            self.restart_lease(ctx);
        }
        true
    }

    /// Called once the leader's own log is durable up to `index`. Does nothing if this server no longer leads `term`.
    pub(super) fn handle_log_durable(&mut self, ctx: Ctx<'_, '_>, term: Term, index: Index) {
        if let Role::Leader(leader) = &mut self.role
            && leader.term == term
        {
            leader.durable_index = leader.durable_index.max(index);
            if ctx.options().has_mistake(Mistake::StoreBeforeSend) {
                self.send_to_followers(ctx);
            }
            self.advance_leader_commit(ctx);
        }
    }

    /// "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and log[N].term == currentTerm: set
    /// commitIndex = N" (figure 2).
    fn advance_leader_commit(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &self.role else { return };
        let has_uncommitted = |progress: &Progress| progress.match_index > self.commit_index;
        if self.commit_index >= self.log.last_index() || !leader.may_have_quorum(&self.configuration, has_uncommitted) {
            return;
        }
        let majority_index =
            self.configuration.reached_by_quorum(|server| leader.match_index_of(self.me, server)).min(self.log.last_index());
        if majority_index <= self.commit_index {
            return;
        }
        let is_own_term = self.log.term(majority_index) == Some(self.term);
        if !is_own_term {
            ctx.reached(marks::EARLIER_TERM);
        }
        if is_own_term || ctx.options().has_mistake(Mistake::CommitEarlierTerm) {
            self.commit_and_apply(ctx, majority_index);
            self.advance_membership(ctx);
            self.answer_reads(ctx);
        }
    }

    /// Sends each follower a heartbeat, or a retransmission if its unacknowledged entries may have been lost.
    pub(super) fn send_heartbeats(&mut self, ctx: Ctx<'_, '_>) {
        let rate = if ctx.options().has_mistake(Mistake::DoubleHeartbeats) { 2 } else { 1 };
        ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat_interval / rate);
        self.begin_round(ctx);
        self.compact_log(ctx);
        let no_entries = SharedContent::new(Entries::default());
        for follower in ctx.others().iter() {
            let Role::Leader(leader) = &mut self.role else { return };
            let (round, last_index) = (leader.reads.latest_round(), self.log.last_index());
            let Some(progress) = leader.followers.get_mut(follower) else { continue };
            let (options, repeats_chunk) = (ctx.options(), progress.is_receiving_snapshot());
            let is_overdue = |index| self.round_trips.try_resend(ctx, follower, index);
            let must_resend = progress.prepare_retransmission(options, round, last_index, is_overdue);
            if !(must_resend && ctx.repeating_if(repeats_chunk, |ctx| self.send_entries(ctx, follower, AppendReason::Retry))) {
                self.send_heartbeat(ctx, follower, &no_entries);
            }
        }
    }

    /// Sends a heartbeat: an empty append whose `prevLogIndex` is the follower's match index. Does nothing if `to` is no follower.
    pub(super) fn send_heartbeat(&self, ctx: Ctx<'_, '_>, to: NodeId, no_entries: &SharedContent<Entries>) {
        let Role::Leader(leader) = &self.role else { return };
        let Some(follower) = leader.followers.get(to) else { return };
        let index = follower.match_index;
        let previous = self.log.term(index).map_or_else(Position::default, |term| Position { term, index });
        let commit = commit_for_follower(ctx.options(), self.commit_index, index);
        let append =
            Append { term: self.term, previous, entries: no_entries.clone(), commit, round: leader.reads.latest_round() };
        ctx.send(to, Message::Append(AppendReason::Heartbeat, append));
    }

    /// "If last log index >= nextIndex for a follower: send AppendEntries RPC with log entries starting at nextIndex" (figure 2).
    /// Returns whether anything was sent.
    pub(super) fn send_entries(&mut self, ctx: Ctx<'_, '_>, to: NodeId, reason: AppendReason) -> bool {
        self.send_entries_cached(ctx, to, reason, &mut None)
    }

    /// Implements [`Raft::send_entries`]. `cache` lets followers that need the same entries share one allocation.
    fn send_entries_cached(&mut self, ctx: Ctx<'_, '_>, to: NodeId, reason: AppendReason, cache: &mut CachedBatch) -> bool {
        let options = ctx.options();
        let mut has_sent = false;
        loop {
            let Role::Leader(leader) = &mut self.role else { return has_sent };
            let last_index =
                if options.has_mistake(Mistake::StoreBeforeSend) { leader.durable_index } else { self.log.last_index() };
            let Some(follower) = leader.followers.get_mut(to) else { return has_sent };
            if follower.next_index <= self.log.base().index || follower.is_receiving_snapshot() {
                return self.send_snapshot(ctx, to) || has_sent;
            }
            if !follower.can_send(options.pipeline_max)
                || (follower.next_index > last_index && (has_sent || !follower.is_probing()))
            {
                return has_sent;
            }
            let index = follower.next_index - 1;
            let previous = Position { term: self.log.term(index).unwrap_or(0), index };
            let entries = match cache {
                Some((first, entries)) if *first == follower.next_index => entries.clone(),
                _ => {
                    let batch_max =
                        if ctx.options().has_mistake(Mistake::OneEntryPerAppend) { 1 } else { options.batch_max as u64 };
                    let count = (last_index + 1).saturating_sub(follower.next_index).min(batch_max);
                    let entries = SharedContent::new(self.log.entries_from(follower.next_index, count as usize));
                    *cache = Some((follower.next_index, entries.clone()));
                    entries
                }
            };
            let reason = if follower.is_probing() { AppendReason::Retry } else { reason };
            let is_repeat = follower.sent_indices.record(index, entries.0.len() as u64);
            follower.record_sent(entries.0.len() as u64, leader.reads.latest_round());
            self.round_trips.sent(ctx, to, follower.next_index - 1);
            let append =
                Append { term: self.term, previous, entries, commit: self.commit_index, round: leader.reads.latest_round() };
            let message = Message::Append(reason, append);
            match (reason, is_repeat) {
                (AppendReason::New, true) => ctx.resend(to, message),
                (AppendReason::Retry, false) => ctx.sending_first(|ctx| ctx.send(to, message)),
                _ => ctx.send(to, message),
            }
            has_sent = true;
        }
    }

    /// Queues a client's command, and appends the queue to the log unless a leadership transfer is in progress.
    pub(super) fn handle_command(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        let Role::Leader(leader) = &mut self.role else { return };
        self.unanswered_operations.insert(operation, self.term);
        // A retry does not append the command again.
        if leader.unapplied_operations.insert(operation) {
            leader.queued_commands.push_back((operation, request));
            self.append_queued_commands(ctx);
        } else if leader.queued_commands.is_empty() {
            // The command may be in an entry from an earlier term, which commits only together with an entry of this term.
            self.ensure_entry_of_own_term(ctx);
        }
    }

    /// "If command received from client: append entry to local log, respond after entry applied to state machine" (figure 2).
    pub(super) fn append_queued_commands(&mut self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.queued_commands.is_empty() || leader.transfer.is_some() {
            return;
        }
        while let Role::Leader(leader) = &mut self.role
            && let Some((operation, request)) = leader.queued_commands.pop_front()
        {
            ctx.attribute_to(operation);
            self.append_entry(ctx, Payload::Command(Command { operation, request }));
        }
        self.replicate_to_all(ctx);
    }

    /// Appends a no-op unless the log has an entry of the current term, without which entries of earlier terms cannot commit.
    pub(super) fn ensure_entry_of_own_term(&mut self, ctx: Ctx<'_, '_>) {
        if self.log.last_position().term != self.term {
            self.append_noop(ctx);
        }
    }

    pub(super) fn has_committed_own_term(&self) -> bool {
        self.log.term(self.commit_index) == Some(self.term)
    }

    pub(super) fn append_noop(&mut self, ctx: Ctx<'_, '_>) {
        self.append_entry(ctx, Payload::Noop);
        self.replicate_to_all(ctx);
    }

    /// Sends new entries to all followers while writing the entries to the leader's disk. An entry commits once a majority has
    /// stored it, even if that majority excludes the leader (thesis §10.2.1).
    pub(super) fn replicate_to_all(&mut self, ctx: Ctx<'_, '_>) {
        self.send_to_followers(ctx);
        self.when_durable(ctx, AfterSync::LogDurable(self.term, self.log.last_index()));
    }

    fn send_to_followers(&mut self, ctx: Ctx<'_, '_>) {
        let mut cache = None;
        for follower in ctx.others().iter() {
            self.send_entries_cached(ctx, follower, AppendReason::New, &mut cache);
        }
        self.report_backlog(ctx);
    }

    /// Reports the entries that a full pipeline keeps from the follower which completes the majority.
    fn report_backlog(&self, ctx: Ctx<'_, '_>) {
        let Role::Leader(leader) = &self.role else { return };
        let (pipeline_max, last_index) = (ctx.options().pipeline_max, self.log.last_index());
        let followers = || ctx.others().iter().filter_map(|node| leader.followers.get(node));
        let unsent = |follower: &Progress| {
            if follower.can_send(pipeline_max) { 0 } else { (last_index + 1).saturating_sub(follower.next_index) }
        };
        let may_be_full = last_index.saturating_sub(self.commit_index) > pipeline_max as u64;
        let mut backlog = 0;
        if may_be_full && followers().any(|follower| unsent(follower) > 0) {
            let by_progress = followers().map(|follower| (follower.match_index, unsent(follower)));
            backlog = upper_median(by_progress, ctx.others().len() as usize).1;
        }
        ctx.report_backlog("pipeline", (self.me.node, self.term), backlog as usize);
    }

    /// Appends a new entry of the current term.
    pub(super) fn append_entry(&mut self, ctx: Ctx<'_, '_>, payload: Payload) {
        self.append_shared_entry(ctx, SharedContent::new(Entry { term: self.term, payload }));
    }

    /// Appends an entry to the in-memory log and the on-disk journal. A configuration entry takes effect immediately.
    pub(super) fn append_shared_entry(&mut self, ctx: Ctx<'_, '_>, entry: SharedContent<Entry>) {
        let previous = self.log.last_position();
        let index = self.log.push(entry.clone());
        let is_configuration = matches!(entry.payload, Payload::Configuration(_));
        ctx.fact(Fact::Stored { index, term: entry.term, digest: entry.digest(), previous_term: previous.term });
        self.journal.append(ctx, Record::Entry(index, entry));
        if is_configuration {
            self.adopt_configuration(ctx);
        }
    }

    /// Removes the entries at `from` and above. If they held the current configuration, reverts to the previous one.
    pub(super) fn truncate_log(&mut self, ctx: Ctx<'_, '_>, from: Index) {
        self.log.truncate_from(from);
        ctx.fact(Fact::Truncated { from, term: self.term });
        if self.configuration_index >= from {
            ctx.reached(marks::UNDONE_CHANGE);
            self.adopt_configuration(ctx);
        }
    }

    /// "If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] to state machine" (figure 2).
    pub(super) fn commit_and_apply(&mut self, ctx: Ctx<'_, '_>, commit: Index) {
        self.commit_index = self.commit_index.max(commit);
        let previously_applied = self.last_applied;
        while self.last_applied < self.commit_index {
            let index = self.last_applied + 1;
            let Some(entry) = self.log.get(index).cloned() else { break };
            self.last_applied = index;
            match &entry.payload {
                Payload::Command(command) => self.apply_command(ctx, command),
                Payload::Configuration(_) => self.handle_configuration_committed(ctx, index),
                Payload::Noop => {}
            }
            ctx.fact(Fact::Applied { index, term: entry.term, commit_term: self.term, digest: self.machine.digest() });
        }
        if self.last_applied > previously_applied {
            if self.is_member {
                ctx.report_digest(self.machine.digest());
            }
            // Applying an entry of a new term can make waiting commands obsolete. Check before the snapshot compacts the log.
            if self.log.term(self.last_applied) != self.log.term(previously_applied) {
                self.redirect_lost_commands(ctx);
            }
            self.take_snapshot_if_due(ctx);
        }
    }

    /// Applies a command unless it duplicates an earlier entry (thesis §6.3), and answers its client.
    fn apply_command(&mut self, ctx: Ctx<'_, '_>, command: &Command) {
        if !self.machine.has_applied(command.operation) {
            // The log applies each operation once, whichever leader appended it, so every update can have the origin node 0.
            self.machine.execute(ctx, command, NodeId(0));
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.unapplied_operations.remove(&command.operation);
        }
        self.answer_if_applied(ctx, command.operation);
    }

    /// Answers the client that waits for a command, if the state machine has a cached response.
    #[inline]
    pub(super) fn answer_if_applied(&mut self, ctx: Ctx<'_, '_>, operation: OpId) {
        if !self.unanswered_operations.is_empty()
            && let Some(answer) = self.machine.cached_response(operation)
            && self.unanswered_operations.remove(&operation).is_some()
        {
            ctx.reply(operation, answer.clone());
        }
    }

    /// Redirects the clients of commands that this server appended as leader and that can no longer commit. Terms never decrease
    /// along a log, so an unapplied command is lost once an entry of a later term has been applied.
    pub(super) fn redirect_lost_commands(&mut self, ctx: Ctx<'_, '_>) {
        let (Some(leader), Some(applied_term)) = (self.leader, self.log.term(self.last_applied)) else { return };
        self.unanswered_operations.retain(|operation, accepted_term| {
            let is_lost = *accepted_term < applied_term;
            if is_lost {
                ctx.reached(marks::LOST_COMMAND);
                ctx.redirect(*operation, leader);
            }
            !is_lost
        });
    }
}

/// The median of 1 to `count_max` pairs. A few need no allocation.
fn upper_median(pairs: impl Iterator<Item = (Index, u64)>, count_max: usize) -> (Index, u64) {
    let mut few = [(0, 0); 8];
    let mut many = Vec::new();
    let buffer = if count_max <= few.len() {
        &mut few[..]
    } else {
        many.resize(count_max, (0, 0));
        &mut many[..]
    };
    let mut count = 0;
    for pair in pairs {
        buffer[count] = pair;
        count += 1;
    }
    assert!(count > 0, "an empty list has no median");
    buffer[..count].compact_sort();
    buffer[count / 2]
}

/// Caps the commit index for a follower at the last entry that is known to match the leader's log.
fn commit_for_follower(options: &Options, commit: Index, match_index: Index) -> Index {
    if options.has_mistake(Mistake::CommitPastMatch) { commit } else { commit.min(match_index) }
}
