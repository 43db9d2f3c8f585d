//! The learner role of Multi-Paxos. Every message from the leader carries its commit index, the slot up to which all values are
//! chosen (a "decision" in "Paxos made moderately complex"). A lagging server receives the missing values, or a snapshot if
//! those values have been compacted away.

use super::marks;
use super::message::{Batch, HeartbeatResponse, Message, Record, SharedSnapshot, Slot, Snapshot, Value};
use super::monitor::Fact;
use super::options::ReadMode;
use super::server::{AfterSync, Ctx, MultiPaxos, Role};
use crate::paxos::ballot::{Ballot, Proposal};
use crate::paxos::monitor::ProtocolStep;
use crate::paxos::options::Mistake;
use quorate::machine::{Command, UPDATE_ORIGIN};
use quorate::retransmission::RepeatedRequest;
use quorate_engine::{NodeId, SharedContent};

impl MultiPaxos {
    /// Handles a heartbeat: learns chosen values, and confirms to the leader that this server is still a follower.
    pub(super) fn handle_heartbeat(&mut self, ctx: Ctx<'_, '_>, from: NodeId, ballot: Ballot, round: u64, leader_commit: Slot) {
        if !self.try_follow_leader(ctx, from, ballot) {
            return;
        }
        self.learn_upto(ctx, ballot, leader_commit);
        let (first_missing, interval) = (self.commit_index + 1, ctx.options().heartbeat_interval);
        let is_behind = first_missing <= leader_commit
            && (!ctx.options().tolerate_reordering
                || self.reorder_window.patience(ctx, first_missing, leader_commit, interval) == 0);
        let response = self.heartbeat_response(ballot, round, is_behind);
        if ctx.options().read_mode != ReadMode::Lease {
            return ctx.send(from, response);
        }
        // The response grants a lease, which must hold across a restart. Persist a promise for this ballot first, so that this
        // server rejects leaders with lower ballots even after a restart.
        if ballot > self.acceptor.promised_ballot() {
            self.acceptor.prepare(ballot);
            self.log_acceptor_state(ctx, Record::Promised(ballot));
        }
        self.when_durable(ctx, AfterSync::GrantLease(from, ballot, response));
    }

    fn heartbeat_response(&self, ballot: Ballot, round: u64, is_behind: bool) -> Message {
        Message::HeartbeatResponse(HeartbeatResponse { ballot, round, commit_index: self.commit_index, is_behind })
    }

    /// Applies values up to slot `upto`, the commit index of the leader of `ballot`. Stops at a value that was accepted in
    /// another ballot, because that value may not be the chosen one.
    pub(super) fn learn_upto(&mut self, ctx: Ctx<'_, '_>, ballot: Ballot, upto: Slot) {
        self.leader_commit = self.leader_commit.max((ballot, upto));
        let old_commit_index = self.commit_index;
        self.apply_while(ctx, |slot, accepted_ballot| slot <= upto && accepted_ballot == ballot);
        if self.commit_index > old_commit_index {
            self.log_commit_and_compact(ctx);
        }
    }

    /// Applies accepted values in slot order while `is_chosen(slot, accepted ballot)` holds.
    pub(super) fn apply_while(&mut self, ctx: Ctx<'_, '_>, is_chosen: impl Fn(Slot, Ballot) -> bool) {
        loop {
            let slot = self.commit_index + 1;
            let Some(proposal) = self.acceptor.accepted_proposal(slot).filter(|proposal| is_chosen(slot, proposal.ballot)) else {
                return;
            };
            let value = proposal.value.clone();
            self.commit_index = slot;
            ctx.fact(Fact::Step(ProtocolStep::Learned { instance: slot, value: value.digest() }));
            if let Value::Command(command) = &value {
                self.apply_command(ctx, command);
            }
            ctx.fact(Fact::Applied { slot, digest: self.machine.digest() });
        }
    }

    /// Logs the new commit index, and takes a snapshot if one is due. The record needs no fsync, because a restarted server can
    /// learn the chosen values again.
    pub(super) fn log_commit_and_compact(&mut self, ctx: Ctx<'_, '_>) {
        self.journal.append(ctx, Record::CommitIndex(self.commit_index));
        if ctx.options().mistake == Some(Mistake::ForceDecisions) {
            self.journal.sync_if_idle(ctx);
        }
        ctx.report_digest(self.machine.digest());
        self.redirect_lost_commands(ctx);
        let snapshot_interval = ctx.options().snapshot_every;
        if snapshot_interval > 0 && self.commit_index - self.snapshot_last_slot() >= snapshot_interval {
            let snapshot = SharedContent::new(Snapshot { last: self.commit_index, machine: self.machine.clone() });
            ctx.fact(Fact::Snapshot { slot: self.commit_index, digest: self.machine.digest() });
            self.journal.append(ctx, Record::Snapshot(snapshot.clone()));
            self.replace_log_prefix(snapshot, ctx.options().snapshot_tail);
        }
    }

    /// Applies a command, unless an earlier slot held the same command, and replies to the client.
    fn apply_command(&mut self, ctx: Ctx<'_, '_>, command: &Command) {
        if !self.machine.has_applied(command.operation) {
            self.machine.execute(ctx, command, UPDATE_ORIGIN);
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.pending_operations.remove(&command.operation);
        }
        let was_awaited = self.operations_awaiting_apply.remove(&command.operation);
        let was_abandoned = self.abandoned_commands.remove(&command.operation).is_some();
        if (was_awaited || was_abandoned)
            && let Some(answer) = self.machine.cached_response(command.operation)
        {
            ctx.reply(command.operation, answer.clone());
        }
    }

    pub(super) fn handle_heartbeat_response(&mut self, ctx: Ctx<'_, '_>, from: NodeId, response: HeartbeatResponse) {
        let HeartbeatResponse { ballot, round, commit_index, is_behind } = response;
        let Some(leader) = self.leader_in(ballot) else { return };
        leader.heard_from.insert(from);
        let Some(progress) = leader.followers.get_mut(&from) else { return };
        progress.acked_round = progress.acked_round.max(round);
        // Do not resend values that may still be in flight, however long a slow link takes.
        let is_catch_up_over = progress.round_after_catch_up.is_some_and(|later_round| round >= later_round);
        if is_behind && (commit_index >= progress.catch_up_sent_upto || is_catch_up_over) {
            // This leader has proposed the slots after the inherited ones itself, to all followers.
            let is_repeat = commit_index < progress.catch_up_sent_upto || commit_index >= leader.inherited_upto;
            ctx.repeating_if(is_repeat, |ctx| self.send_chosen(ctx, from, ballot, commit_index));
        }
        self.answer_reads(ctx);
    }

    /// Sends a lagging follower the next batch of chosen values after its commit index, or the snapshot if those values have been
    /// compacted away.
    fn send_chosen(&mut self, ctx: Ctx<'_, '_>, to: NodeId, ballot: Ballot, follower_commit: Slot) {
        let last_slot = if follower_commit < self.compacted_upto {
            self.send_snapshot(ctx, to, ballot);
            self.snapshot_last_slot()
        } else {
            let last_slot = self.commit_index.min(follower_commit + ctx.options().batch_max as Slot);
            let value_at = |slot| self.acceptor.accepted_proposal(slot).map(|proposal| proposal.value.clone());
            let values: Vec<Value> = (follower_commit + 1..=last_slot).map_while(value_at).collect();
            if values.is_empty() {
                return;
            }
            let values = SharedContent::new(values);
            let batch = Batch { ballot, first: follower_commit + 1, values, leader_commit: self.commit_index };
            ctx.send(to, Message::Chosen(batch));
            last_slot
        };
        if let Some(progress) = self.leader_in(ballot).and_then(|leader| leader.followers.get_mut(&to)) {
            progress.record_catch_up(last_slot);
        }
    }

    /// Handles catch-up values from the leader. They are chosen, so they overwrite any accepted proposals.
    pub(super) fn handle_chosen(&mut self, ctx: Ctx<'_, '_>, from: NodeId, batch: Batch) {
        let Batch { ballot, first, values, leader_commit } = batch;
        if first > self.commit_index + 1 || !self.try_follow_leader(ctx, from, ballot) {
            return;
        }
        self.leader_commit = self.leader_commit.max((ballot, leader_commit));
        self.learn_chosen(ctx, (first..).zip(values.iter().map(|value| Proposal { ballot, value: value.clone() })));
        ctx.send(from, self.heartbeat_response(ballot, 0, self.commit_index < leader_commit));
    }

    /// Stores and applies the proposals that extend the chosen prefix of the log without a gap. `chosen` must be in slot order.
    pub(super) fn learn_chosen(&mut self, ctx: Ctx<'_, '_>, chosen: impl IntoIterator<Item = (Slot, Proposal<Value>)>) {
        let mut last_stored = self.commit_index;
        for (slot, proposal) in chosen {
            if slot == last_stored + 1 {
                self.acceptor.force_accept(slot, proposal.clone());
                self.journal.append(ctx, Record::Chosen(slot, proposal));
                last_stored = slot;
            }
        }
        if last_stored > self.commit_index {
            self.apply_while(ctx, |slot, _| slot <= last_stored);
            self.log_commit_and_compact(ctx);
        }
    }

    /// Answers a candidate or a leader whose message shows that it lacks the slots from `first_slot` on.
    pub(super) fn offer_snapshot(&mut self, ctx: Ctx<'_, '_>, to: NodeId, ballot: Ballot, first_slot: Slot) {
        if self.should_send_snapshot(to, first_slot) {
            self.send_snapshot(ctx, to, ballot);
        }
    }

    /// Decides whether to send the snapshot to a server that lacks `first_slot`. That server keeps asking during the transfer. A
    /// leader learns from heartbeats whether the transfer has failed; other servers back off.
    pub(super) fn should_send_snapshot(&mut self, to: NodeId, first_slot: Slot) -> bool {
        let last_slot = self.snapshot_last_slot();
        if let Role::Leader(leader) = &mut self.role {
            let progress = leader.followers.get_mut(&to).filter(|progress| progress.catch_up_sent_upto < first_slot);
            return progress.map(|progress| progress.record_catch_up(last_slot)).is_some();
        }
        let (sent_upto, requests) = self.snapshot_requests.entry(to).or_default();
        if first_slot > *sent_upto {
            (*sent_upto, *requests) = (last_slot, RepeatedRequest::default());
        }
        requests.deserves_answer()
    }

    fn send_snapshot(&self, ctx: Ctx<'_, '_>, to: NodeId, ballot: Ballot) {
        if let Some(snapshot) = &self.snapshot {
            ctx.send(to, Message::InstallSnapshot(ballot, snapshot.clone()));
        }
    }

    /// Installs another server's snapshot if it is ahead of the local state.
    pub(super) fn handle_install_snapshot(&mut self, ctx: Ctx<'_, '_>, from: NodeId, ballot: Ballot, snapshot: SharedSnapshot) {
        if snapshot.last > self.commit_index {
            // A leader needs a new ballot. The snapshot may hold values that a higher ballot chose instead of its proposals,
            // and followers would apply those losing proposals if the leader announced the new commit index in the old ballot.
            let was_leader = matches!(self.role, Role::Leader(_));
            if was_leader {
                self.become_follower(ctx, None);
            }
            self.restore_snapshot(ctx, snapshot);
            if was_leader {
                self.start_election(ctx);
            }
        }
        let may_lack_more = true; // the snapshot does not reveal the sender's commit index
        ctx.send(from, self.heartbeat_response(ballot, 0, may_lack_more));
    }

    /// Replaces the state machine with a snapshot of a later state, and answers the clients whose commands the snapshot includes.
    pub(super) fn restore_snapshot(&mut self, ctx: Ctx<'_, '_>, snapshot: SharedSnapshot) {
        ctx.reached(marks::SNAPSHOT);
        let old_machine = std::mem::replace(&mut self.machine, snapshot.machine.clone());
        self.commit_index = snapshot.last;
        ctx.fact(Fact::Installed { slot: self.commit_index, digest: self.machine.digest() });
        self.journal.append(ctx, Record::Snapshot(snapshot.clone()));
        self.replace_log_prefix(snapshot, 0);
        // Tell the simulator's convergence check which updates this replica now has.
        self.machine.report_superseded_updates(ctx, &old_machine);
        self.machine.report_applied_updates(ctx);
        ctx.report_digest(self.machine.digest());
        self.abandoned_commands.retain(|operation, _| {
            let Some(answer) = self.machine.cached_response(*operation) else { return true };
            ctx.reply(*operation, answer.clone());
            false
        });
        self.redirect_lost_commands(ctx);
    }

    /// Compacts the log by discarding the slots that the snapshot covers, except for the last `tail_length`.
    pub(super) fn replace_log_prefix(&mut self, snapshot: SharedSnapshot, tail_length: u64) {
        self.compacted_upto = self.compacted_upto.max(snapshot.last.saturating_sub(tail_length));
        self.acceptor.remove_below(self.compacted_upto + 1);
        self.snapshot = Some(snapshot);
    }
}
