//! Snapshots and log compaction (Raft paper, §7). Each server takes snapshots independently, and keeps a tail of the entries
//! that they include (thesis §5.1). The leader sends its snapshot in chunks to followers that need compacted entries.

use super::config::Server;
use super::leader::SendState;
use super::log::{Index, Log, Position};
use super::marks;
use super::message::{AppendReason, Chunk, ChunkResponse, Message, Record, Snapshot};
use super::monitor::Fact;
use super::options::Mistake;
use super::server::{AfterSync, Ctx, Raft, Role};
use quorate_engine::{NodeId, SharedContent};

impl Raft {
    /// The index of the last entry that the snapshot includes; 0 without a snapshot.
    #[inline]
    pub(super) fn snapshot_index(&self) -> Index {
        self.snapshot.as_ref().map_or(0, |snapshot| snapshot.last.index)
    }

    /// Takes a snapshot if `snapshot_every` entries were applied since the previous snapshot.
    pub(super) fn take_snapshot_if_due(&mut self, ctx: Ctx<'_, '_>) {
        if !ctx.options().takes_snapshots || self.last_applied - self.snapshot_index() < ctx.options().snapshot_every {
            return;
        }
        let Some(term) = self.log.term(self.last_applied) else { return };
        let last = Position { term, index: self.last_applied };
        let (configuration_index, configuration) = self.configuration_at(ctx.options(), self.last_applied);
        let snapshot = SharedContent::new(Snapshot { last, configuration, configuration_index, machine: self.machine.clone() });
        ctx.fact(Fact::Snapshot { last: last.index, digest: self.machine.digest() });
        self.journal.append(ctx, Record::Snapshot(snapshot.clone()));
        self.snapshot = Some(snapshot);
        self.compact_log(ctx);
    }

    /// Discards the entries that the snapshot includes, except for the tail. A leader also keeps the entries that a follower needs
    /// after its snapshot transfer, for as long as they are smaller than another snapshot.
    pub(super) fn compact_log(&mut self, ctx: Ctx<'_, '_>) {
        let Some(snapshot) = &self.snapshot else { return };
        let tail = if ctx.options().has_mistake(Mistake::CompactWithoutTail) { 0 } else { ctx.options().snapshot_tail };
        let before_tail = snapshot.last.index.saturating_sub(tail);
        let mut upto = before_tail;
        if let Role::Leader(leader) = &mut self.role {
            // One entry stands for the size of all.
            let entry_bytes = self.log.get(snapshot.last.index).map_or(0, |entry| ctx.value_size().wire_len(entry));
            for follower in leader.followers.iter_mut().filter(|follower| follower.is_catching_up) {
                let needed_after = follower.needs_entries_after();
                let needed_bytes = snapshot.last.index.saturating_sub(needed_after) * entry_bytes;
                if needed_bytes <= ctx.value_size().wire_len(snapshot) {
                    upto = upto.min(needed_after);
                }
                follower.is_catching_up = follower.is_receiving_snapshot() || needed_after < before_tail;
            }
        }
        if upto > self.log.base().index {
            self.log.discard_upto(upto);
        }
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
        let (Role::Leader(leader), Some(latest)) = (&mut self.role, &self.snapshot) else { return false };
        let Some(follower) = leader.followers.get_mut(to) else { return false };
        let (snapshot, offset) = match &follower.send_state {
            SendState::Snapshot { is_in_flight: true, .. } => return false,
            SendState::Snapshot { snapshot, acked_bytes, .. } if *acked_bytes > 0 => (snapshot.clone(), *acked_bytes),
            _ => (latest.clone(), 0),
        };
        let total_bytes = ctx.value_size().wire_len(&snapshot);
        let length = ctx.options().chunk_bytes.min(total_bytes - offset);
        let is_last = offset + length == total_bytes;
        follower.send_state = SendState::Snapshot { snapshot: snapshot.clone(), acked_bytes: offset, is_in_flight: true };
        let (term, round) = (self.term, leader.reads.latest_round());
        follower.round_after_send = round + 1;
        ctx.send(to, Message::InstallSnapshot(Chunk { term, snapshot, offset, length, is_last, round }));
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
        let total_bytes = ctx.value_size().wire_len(&snapshot);
        let previously_received = match self.incoming_snapshot {
            // This server already has every entry of the snapshot, so report the transfer as complete.
            _ if last <= self.commit_index => total_bytes,
            Some((incoming_last, bytes)) if incoming_last == last => bytes,
            _ => 0,
        };
        // Steps 2 to 4 of figure 13. Accept chunks only in order, and tell the leader how many bytes have arrived.
        let mut bytes = previously_received;
        if offset == previously_received && previously_received < total_bytes {
            bytes += length;
            self.incoming_snapshot = Some((last, bytes));
            if is_last {
                self.incoming_snapshot = None;
                self.restore_snapshot(ctx, snapshot);
            }
        }
        self.when_durable(ctx, AfterSync::Send(from, response(term, bytes, round)));
    }

    /// Steps 5 to 8 of InstallSnapshot: "Reset state machine using snapshot contents." Also answers waiting clients.
    fn restore_snapshot(&mut self, ctx: Ctx<'_, '_>, snapshot: SharedContent<Snapshot>) {
        let last = snapshot.last.index;
        ctx.reached(marks::SNAPSHOT);
        let keeps_suffix = self.log.term(last) == Some(snapshot.last.term);
        let old_machine = std::mem::replace(&mut self.machine, snapshot.machine.clone());
        self.journal.append(ctx, Record::Snapshot(snapshot.clone()));
        self.replace_log_prefix(snapshot);
        (self.commit_index, self.last_applied) = (last, last);
        ctx.fact(Fact::Installed { last: self.log.base(), digest: self.machine.digest(), keeps_suffix });
        // The `report_*` calls tell the simulator's convergence check which updates this replica now has.
        self.machine.report_superseded_updates(ctx, &old_machine);
        self.adopt_configuration(ctx);
        if self.is_member {
            self.machine.report_applied_updates(ctx);
            ctx.report_digest(self.machine.digest());
        }
        for operation in self.unanswered_operations.clone().into_keys() {
            self.answer_if_applied(ctx, operation);
        }
        self.redirect_lost_commands(ctx);
    }

    /// Records a follower's progress in receiving the snapshot, and sends the next chunk or the entries after the snapshot.
    pub(super) fn handle_chunk_response(&mut self, ctx: Ctx<'_, '_>, node: NodeId, response: ChunkResponse) {
        let ChunkResponse { term, last, bytes, round, generation } = response;
        if !self.record_response(ctx, Server { node, generation }, term, round) {
            return;
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(follower) = leader.followers.get_mut(node) else { return };
        if let SendState::Snapshot { snapshot, acked_bytes, is_in_flight } = &mut follower.send_state
            && snapshot.last.index == last
        {
            // Only progress releases the next chunk. Otherwise one duplicate would double all the remaining chunks.
            if bytes > std::mem::replace(acked_bytes, bytes) {
                (*is_in_flight, follower.is_catching_up) = (false, true);
            }
            if bytes == ctx.value_size().wire_len(snapshot) {
                follower.start_pipeline();
                follower.record_match(last);
                self.round_trips.retain(|peer, _| peer != node);
            }
        }
        self.send_entries(ctx, node, AppendReason::New);
        self.advance_membership(ctx);
        self.answer_reads(ctx);
    }
}
