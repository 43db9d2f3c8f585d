//! Snapshots and log compaction (Raft paper, §7). Each server takes snapshots independently. The leader sends its snapshot in
//! chunks to followers that need compacted entries.

use super::config::Server;
use super::leader::SendState;
use super::log::{Log, Position};
use super::message::{AppendReason, Chunk, ChunkResponse, Message, Record, Snapshot};
use super::monitor::Fact;
use super::server::{AfterSync, Ctx, Raft, Role};
use quorate_engine::{NodeId, SharedContent, Wire};

impl Raft {
    /// Takes a snapshot if enough entries were applied since the last one.
    pub(super) fn take_snapshot_if_due(&mut self, ctx: Ctx<'_, '_>) {
        if !ctx.options().snapshots || self.last_applied - self.log.base().index < ctx.options().snapshot_every {
            return;
        }
        let Some(term) = self.log.term(self.last_applied) else { return };
        let last = Position { term, index: self.last_applied };
        let (configuration_index, configuration) = self.configuration_at(ctx.options(), self.last_applied);
        let snapshot = SharedContent::new(Snapshot { last, configuration, configuration_index, machine: self.machine.clone() });
        ctx.fact(Fact::Snapshot { last: last.index, digest: self.machine.digest() });
        self.journal.append(ctx, Record::Snapshot(snapshot.clone()));
        self.replace_log_prefix(snapshot);
    }

    /// Replaces the log up to the snapshot's last entry, or the whole log if the log does not contain that entry.
    pub(super) fn replace_log_prefix(&mut self, snapshot: SharedContent<Snapshot>) {
        if self.log.term(snapshot.last.index) == Some(snapshot.last.term) {
            self.log.discard_upto(snapshot.last.index);
        } else {
            self.log = Log::after_snapshot(snapshot.last);
        }
        self.snapshot = Some(snapshot);
    }

    /// Sends a follower the next chunk of the snapshot. Returns whether a chunk was sent.
    pub(super) fn send_snapshot(&mut self, ctx: Ctx<'_, '_>, to: NodeId) -> bool {
        let (Role::Leader(leader), Some(snapshot)) = (&mut self.role, &self.snapshot) else { return false };
        let Some(follower) = leader.followers.get_mut(to) else { return false };
        let offset = match &follower.send_state {
            SendState::Snapshot { is_in_flight: true, last, .. } if *last == snapshot.last.index => return false,
            SendState::Snapshot { bytes, last, .. } if *last == snapshot.last.index => *bytes,
            _ => 0,
        };
        let total_bytes = snapshot.wire_len();
        let length = ctx.options().chunk_bytes.min(total_bytes - offset);
        let is_last = offset + length == total_bytes;
        follower.send_state = SendState::Snapshot { last: snapshot.last.index, bytes: offset, is_in_flight: true };
        let (term, round) = (self.term, leader.reads.round());
        ctx.send(to, Message::InstallSnapshot(Chunk { term, snapshot: snapshot.clone(), offset, length, is_last, round }));
        true
    }

    /// Handles InstallSnapshot (figure 13).
    pub(super) fn handle_install_snapshot(&mut self, ctx: Ctx<'_, '_>, from: NodeId, chunk: Chunk) {
        let Chunk { term, snapshot, offset, length, is_last, round } = chunk;
        let last = snapshot.last.index;
        let generation = self.me.generation;
        let response =
            |term, bytes, round| Message::InstallSnapshotResponse(ChunkResponse { term, last, bytes, round, generation });
        // 1. "Reply immediately if term < currentTerm."
        if term < self.term {
            return self.when_durable(ctx, AfterSync::Send(from, response(self.term, 0, 0)));
        }
        self.observe_term(ctx, term);
        if self.leading_term().is_some() {
            return; // happens only if the term has two leaders, which the monitor reports
        }
        self.handle_leader_contact(ctx, from);
        let total_bytes = snapshot.wire_len();
        let received = match self.incoming_snapshot {
            _ if last <= self.commit_index => total_bytes,
            Some((incoming, bytes)) if incoming == last => bytes,
            _ => 0,
        };
        // Steps 2 to 4. Chunks are accepted only in order, and the response tells the leader how many bytes have arrived.
        let mut bytes = received;
        if offset == received && received < total_bytes {
            bytes += length;
            self.incoming_snapshot = Some((last, bytes));
            if is_last {
                self.incoming_snapshot = None;
                self.restore_snapshot(ctx, snapshot);
            }
        }
        self.when_durable(ctx, AfterSync::Send(from, response(term, bytes, round)));
    }

    /// Steps 5 to 8 of InstallSnapshot: "Reset state machine using snapshot contents."
    fn restore_snapshot(&mut self, ctx: Ctx<'_, '_>, snapshot: SharedContent<Snapshot>) {
        let last = snapshot.last.index;
        let keeps_suffix = self.log.term(last) == Some(snapshot.last.term);
        let old_machine = std::mem::replace(&mut self.machine, snapshot.machine.clone());
        self.journal.append(ctx, Record::Snapshot(snapshot.clone()));
        self.replace_log_prefix(snapshot);
        (self.commit_index, self.last_applied) = (last, last);
        ctx.fact(Fact::Installed { last: self.log.base(), digest: self.machine.digest(), keeps_suffix });
        self.machine.report_replaced(ctx, &old_machine);
        self.adopt_configuration(ctx);
        if self.is_member {
            self.machine.report_held(ctx);
            ctx.report_digest(self.machine.digest());
        }
        for operation in self.unanswered_operations.clone().into_keys() {
            self.answer_if_applied(ctx, operation);
        }
        self.redirect_lost_commands(ctx);
    }

    pub(super) fn handle_install_response(&mut self, ctx: Ctx<'_, '_>, node: NodeId, response: ChunkResponse) {
        let ChunkResponse { term, last, bytes, round, generation } = response;
        if !self.record_response(ctx, Server { node, generation }, term, round) {
            return;
        }
        let (Role::Leader(leader), Some(snapshot)) = (&mut self.role, &self.snapshot) else { return };
        let Some(follower) = leader.followers.get_mut(node) else { return };
        if let SendState::Snapshot { last: sent_last, bytes: received, is_in_flight } = &mut follower.send_state
            && *sent_last == last
        {
            *is_in_flight = false;
            *received = bytes;
            if last != snapshot.last.index {
                follower.send_state = SendState::Probe { is_in_flight: false }; // there is a newer snapshot by now
            } else if bytes == snapshot.wire_len() {
                follower.start_pipeline();
                follower.record_match(last);
            }
        }
        self.send_entries(ctx, node, AppendReason::New);
        self.advance_membership(ctx);
        self.answer_reads(ctx);
    }
}
